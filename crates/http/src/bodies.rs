//! Bodies of requests, which are limited in size, in time, and in the memory of all together.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use axum::{
    body::{Body, Bytes},
    http::{HeaderMap, StatusCode, header},
};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};

use crate::Problem;

/// Maximum size of a body in bytes: some thousand attestations.
const MAX_BODY_BYTES: usize = 16 << 20;
/// Maximum time for a body to arrive.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);
/// Total size in KiB of the bodies that are read or parsed at a time.
const BODY_ROOM_KIB: usize = 256 << 10;

/// Memory for the bodies of all requests.
#[derive(Debug)]
pub struct Bodies {
    /// Remaining memory in KiB.
    room: Arc<Semaphore>,
    /// Number of requests that were refused for lack of memory.
    refused: AtomicU64,
}

impl Default for Bodies {
    fn default() -> Self {
        Self { room: Arc::new(Semaphore::new(BODY_ROOM_KIB)), refused: AtomicU64::default() }
    }
}

impl Bodies {
    /// Reads a body if there is room for its stated size. Dropping the permit releases the room.
    pub async fn read(
        &self,
        headers: &HeaderMap,
        body: Body,
    ) -> Result<(Bytes, OwnedSemaphorePermit), Problem> {
        let stated = headers.get(header::CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse().ok());
        let too_large = || {
            let detail =
                format!("a body has at most {MAX_BODY_BYTES} bytes; send fewer attestations at once");
            Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "the body is too large", detail)
        };
        let length: usize = stated.unwrap_or(MAX_BODY_BYTES);
        if length > MAX_BODY_BYTES {
            return Err(too_large());
        }
        let kib = u32::try_from(length.div_ceil(1024)).unwrap_or(u32::MAX);
        let Ok(room) = self.room.clone().try_acquire_many_owned(kib) else {
            self.refused.fetch_add(1, Ordering::Relaxed);
            let detail = "too many bodies are being read; nothing of this request was taken";
            return Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "overloaded", detail).retry_after(1));
        };
        match timeout(BODY_TIMEOUT, axum::body::to_bytes(body, MAX_BODY_BYTES)).await {
            Ok(Ok(body)) => Ok((body, room)),
            Ok(Err(_)) if stated.is_none() => Err(too_large()),
            Ok(Err(error)) => {
                Err(Problem::new(StatusCode::BAD_REQUEST, "the body can't be read", error.to_string()))
            }
            Err(_) => {
                let detail = format!("the body took more than {} s", BODY_TIMEOUT.as_secs());
                Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "too slow", detail))
            }
        }
    }

    /// Returns the number of requests that were refused for lack of memory.
    pub fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }
}
