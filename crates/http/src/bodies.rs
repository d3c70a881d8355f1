//! Bodies of requests, which are limited in size, in time, and in the memory of all together.

use std::{
    future::poll_fn,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use axum::{
    body::{Body, Bytes, HttpBody as _},
    http::{HeaderMap, StatusCode, header},
};
use tokio::time::timeout;

use crate::Problem;

/// Maximum size of a body in bytes: some thousand attestations.
const MAX_BODY_BYTES: usize = 16 << 20;
/// Maximum time for a body to arrive.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);
/// Bytes that each request may take for itself, so that large requests can't keep out small ones. The limit on
/// connections bounds their sum.
const OWN_BYTES: usize = 64 << 10;
/// Bytes that all requests together may take beyond their own.
const SHARED_BYTES: usize = 256 << 20;

/// Memory for the bodies of all requests.
#[derive(Debug, Default)]
pub struct Bodies(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    /// Bytes that are in use.
    taken: AtomicUsize,
    /// Number of requests that were refused for lack of memory.
    refused: AtomicU64,
}

/// The memory of one request. Dropping it releases the memory.
#[derive(Debug)]
pub struct Room {
    shared: Arc<Shared>,
    bytes: usize,
}

impl Bodies {
    /// Reads a body. It takes memory as it arrives, so a client that only announces one takes none.
    pub async fn read(&self, headers: &HeaderMap, body: Body) -> Result<(Bytes, Room), Problem> {
        let stated = headers.get(header::CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse().ok());
        let mut room = Room { shared: self.0.clone(), bytes: 0 };
        match stated {
            Some(length) if length > MAX_BODY_BYTES => return Err(too_large()),
            // A refusal in the middle of a body may not reach the client.
            Some(length) if self.0.taken.load(Relaxed) + shared_part(length) > SHARED_BYTES => {
                return Err(self.0.refuse());
            }
            _ => {}
        }
        let Ok(body) = timeout(BODY_TIMEOUT, collect(body, stated, &mut room)).await else {
            let detail = format!("the body took more than {} s", BODY_TIMEOUT.as_secs());
            return Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "too slow", detail));
        };
        Ok((body?, room))
    }

    /// Returns the number of requests that were refused for lack of memory.
    pub fn refused(&self) -> u64 {
        self.0.refused.load(Relaxed)
    }
}

/// Joins the parts of a body, and takes room for them.
async fn collect(mut body: Body, stated: Option<usize>, room: &mut Room) -> Result<Bytes, Problem> {
    let mut whole = Vec::new();
    while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
        let unreadable = |error: axum::Error| {
            Problem::new(StatusCode::BAD_REQUEST, "the body can't be read", error.to_string())
        };
        let Ok(part) = frame.map_err(unreadable)?.into_data() else { continue };
        let length = whole.len() + part.len();
        if length > MAX_BODY_BYTES {
            return Err(too_large());
        }
        if whole.is_empty() && stated == Some(length) {
            return room.take(length).map(|()| part);
        }
        if length > whole.capacity() {
            let capacity = (length + length / 4).min(stated.unwrap_or(MAX_BODY_BYTES)).max(length);
            room.take(capacity - whole.capacity())?;
            whole.reserve_exact(capacity - whole.len());
        }
        whole.extend_from_slice(&part);
    }
    Ok(whole.into())
}

impl Room {
    /// Takes more memory, if there is enough.
    pub(crate) fn take(&mut self, bytes: usize) -> Result<(), Problem> {
        let more = shared_part(self.bytes + bytes) - shared_part(self.bytes);
        let add = |taken: usize| Some(taken + more).filter(|taken| *taken <= SHARED_BYTES);
        self.shared.taken.fetch_update(Relaxed, Relaxed, add).map_err(|_| self.shared.refuse())?;
        self.bytes += bytes;
        Ok(())
    }

    /// Does the work of a request with its memory. That of a large request goes on if the client hangs up: its data
    /// would stay in the queues of other threads, and must count until it has left them.
    pub async fn spend_on<T: Send + 'static, F>(mut self, work: impl FnOnce(Self) -> F) -> Result<T, Problem>
    where
        F: Future<Output = Result<T, Problem>> + Send + 'static,
    {
        if self.bytes <= OWN_BYTES {
            return work(self).await;
        }
        // The limit on connections does not bound such work, so its own bytes count against the memory of all.
        self.take(OWN_BYTES)?;
        tokio::spawn(work(self)).await.map_err(|error| Problem::internal(&error))?
    }
}

impl Drop for Room {
    fn drop(&mut self) {
        self.shared.taken.fetch_sub(shared_part(self.bytes), Relaxed);
    }
}

impl Shared {
    fn refuse(&self) -> Problem {
        self.refused.fetch_add(1, Relaxed);
        let detail = "too many large requests are under way; nothing of this one was taken";
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "overloaded", detail).retry_after(1)
    }
}

/// Returns the part of a request's bytes that counts against the memory of all.
const fn shared_part(bytes: usize) -> usize {
    bytes.saturating_sub(OWN_BYTES)
}

fn too_large() -> Problem {
    let detail = format!("a body has at most {MAX_BODY_BYTES} bytes; send fewer attestations at once");
    Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "the body is too large", detail)
}

/// Returns true if a request's body has this media type, in any case and with any parameters.
pub fn has_media_type(headers: &HeaderMap, wanted: &str) -> bool {
    let start = headers.get(header::CONTENT_TYPE).and_then(|value| value.as_bytes().get(..wanted.len()));
    start.is_some_and(|start| start.eq_ignore_ascii_case(wanted.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn read(bodies: &Bodies, length: usize, is_stated: bool) -> Result<Room, u16> {
        let headers = is_stated.then(|| (header::CONTENT_LENGTH, length.into())).into_iter().collect();
        let read = bodies.read(&headers, vec![7; length].into()).await.map_err(|problem| problem.status)?;
        assert!(read.0 == vec![7; length]);
        Ok(read.1)
    }

    #[tokio::test]
    async fn a_large_request_keeps_its_memory_until_its_work_is_done() {
        let (bodies, (finish, finished)) = (Bodies::default(), tokio::sync::oneshot::channel::<()>());
        let room = read(&bodies, 2 * OWN_BYTES, true).await.unwrap();
        let work = room.spend_on(|room| async move { Ok((finished.await, room)) });
        assert!(timeout(Duration::ZERO, work).await.is_err(), "the client hangs up");
        assert_eq!(bodies.0.taken.load(Relaxed), 2 * OWN_BYTES);
        finish.send(()).unwrap();
        tokio::task::yield_now().await;
        assert_eq!(bodies.0.taken.load(Relaxed), 0);
    }

    #[tokio::test]
    async fn large_bodies_fill_the_memory_and_keep_out_only_large_ones() {
        for is_stated in [true, false] {
            let (bodies, mut held) = (Bodies::default(), Vec::new());
            for _ in 0..SHARED_BYTES / MAX_BODY_BYTES {
                held.push(read(&bodies, MAX_BODY_BYTES, is_stated).await.unwrap());
            }
            let rest = SHARED_BYTES - bodies.0.taken.load(Relaxed);
            held[0].take(rest).unwrap();
            assert_eq!(read(&bodies, OWN_BYTES + 1, is_stated).await.err(), Some(503));
            assert_eq!(read(&bodies, OWN_BYTES / 2, is_stated).await.err(), None);
            drop(held);
            assert_eq!((bodies.0.taken.load(Relaxed), bodies.refused()), (0, 1));
            assert_eq!(read(&bodies, MAX_BODY_BYTES + 1, is_stated).await.err(), Some(413));
        }
    }
}
