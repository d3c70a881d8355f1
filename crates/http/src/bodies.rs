//! Bodies of requests, which are limited in size, in time, and in the memory of all together.

use std::{
    collections::HashMap,
    future::poll_fn,
    net::{IpAddr, Ipv4Addr},
    pin::Pin,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use axum::{
    body::{Body, Bytes, HttpBody as _},
    http::{HeaderMap, StatusCode, header, request::Parts},
};
use tokio::time::timeout;

use crate::{ClientAddress, Problem, delay::Delay, places::owner_of};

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
    taken: Mutex<BytesInUse>,
    /// Number of requests that were refused for lack of memory.
    refused: AtomicU64,
}

/// The bytes that are in use.
#[derive(Debug, Default)]
struct BytesInUse {
    all: usize,
    by_address: HashMap<IpAddr, usize>,
}

impl BytesInUse {
    /// Returns true if an address may take more bytes. It gets at most three quarters of what the other addresses leave,
    /// so that it can't keep out their large requests.
    fn allows(&self, address: IpAddr, more: usize) -> bool {
        let own = self.by_address.get(&address).copied().unwrap_or_default();
        own + more <= (SHARED_BYTES - (self.all - own)) / 4 * 3
    }
}

/// The memory of one request. Dropping it releases the memory.
#[derive(Debug)]
pub struct Room {
    shared: Arc<Shared>,
    address: IpAddr,
    bytes: usize,
}

impl Bodies {
    /// Reads a body. It takes memory as it arrives, so a client that only announces one takes none.
    pub async fn read(&self, request: &Parts, body: Body) -> Result<(Bytes, Room), Problem> {
        let stated = request.headers.get(header::CONTENT_LENGTH);
        let stated = stated.and_then(|value| value.to_str().ok()?.parse().ok());
        let client = request.extensions.get::<ClientAddress>();
        let address = client.map_or(Ipv4Addr::UNSPECIFIED.into(), |client| owner_of(client.0));
        let mut room = Room { shared: self.0.clone(), address, bytes: 0 };
        match stated {
            Some(length) if length > MAX_BODY_BYTES => return Err(too_large()),
            // A refusal in the middle of a body may not reach the client.
            Some(length) if length > OWN_BYTES && !self.0.taken().allows(address, shared_part(length)) => {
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
        if more > 0 {
            let mut taken = self.shared.taken();
            if !taken.allows(self.address, more) {
                return Err(self.shared.refuse());
            }
            taken.all += more;
            *taken.by_address.entry(self.address).or_default() += more;
        }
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
        tokio::spawn(Delay::current().scope(work(self))).await.map_err(|error| Problem::internal(&error))?
    }
}

impl Drop for Room {
    fn drop(&mut self) {
        let bytes = shared_part(self.bytes);
        if bytes > 0 {
            let mut taken = self.shared.taken();
            taken.all -= bytes;
            let rest = taken.by_address.remove(&self.address).unwrap_or(bytes) - bytes;
            taken.by_address.extend((rest > 0).then_some((self.address, rest)));
        }
    }
}

impl Shared {
    fn taken(&self) -> MutexGuard<'_, BytesInUse> {
        self.taken.lock().unwrap_or_else(PoisonError::into_inner)
    }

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
    headers.get(header::CONTENT_TYPE).is_some_and(|value| is_media_type(value.as_bytes(), wanted))
}

/// Like [`has_media_type`], for the value of the header's field.
fn is_media_type(value: &[u8], wanted: &str) -> bool {
    value.get(..wanted.len()).is_some_and(|start| start.eq_ignore_ascii_case(wanted.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a body from the address 192.0.2.`from`.
    async fn read(bodies: &Bodies, from: u8, length: usize, is_stated: bool) -> Result<Room, u16> {
        let (mut request, ()) = axum::http::Request::new(()).into_parts();
        request.headers.extend(is_stated.then(|| (header::CONTENT_LENGTH, length.into())));
        request.extensions.insert(ClientAddress([192, 0, 2, from].into()));
        let read = bodies.read(&request, vec![7; length].into()).await.map_err(|problem| problem.status)?;
        assert!(read.0 == vec![7; length]);
        Ok(read.1)
    }

    #[tokio::test]
    async fn a_large_request_keeps_its_memory_until_its_work_is_done() {
        let (bodies, (finish, finished)) = (Bodies::default(), tokio::sync::oneshot::channel::<()>());
        let room = read(&bodies, 1, 2 * OWN_BYTES, true).await.unwrap();
        let work = room.spend_on(|room| async move { Ok((finished.await, room)) });
        assert!(timeout(Duration::ZERO, work).await.is_err(), "the client hangs up");
        assert_eq!(bodies.0.taken().all, 2 * OWN_BYTES);
        finish.send(()).unwrap();
        tokio::task::yield_now().await;
        assert_eq!(bodies.0.taken().all, 0);
    }

    #[tokio::test]
    async fn an_address_that_fills_its_share_keeps_out_only_its_own_large_bodies() {
        const SHARE: usize = 192 << 20;
        for is_stated in [true, false] {
            let (bodies, mut held) = (Bodies::default(), Vec::new());
            for _ in 0..SHARE / MAX_BODY_BYTES {
                held.push(read(&bodies, 1, MAX_BODY_BYTES, is_stated).await.unwrap());
            }
            let rest = SHARE - bodies.0.taken().all;
            held[0].take(rest).unwrap();
            assert_eq!(read(&bodies, 1, OWN_BYTES + 1, is_stated).await.err(), Some(503));
            assert_eq!(read(&bodies, 1, OWN_BYTES / 2, is_stated).await.err(), None);
            assert_eq!(read(&bodies, 2, MAX_BODY_BYTES, is_stated).await.err(), None);
            drop(held);
            assert!(bodies.0.taken().by_address.is_empty());
            assert_eq!((bodies.0.taken().all, bodies.refused()), (0, 1));
            assert_eq!(read(&bodies, 1, MAX_BODY_BYTES + 1, is_stated).await.err(), Some(413));
        }
    }

    #[test]
    fn all_addresses_together_stay_within_the_limit() {
        let (shared, mut held) = (Arc::<Shared>::default(), Vec::new());
        for from in 0..32 {
            let mut room = Room { shared: shared.clone(), address: [192, 0, 2, from].into(), bytes: 0 };
            while room.take(OWN_BYTES).is_ok() {}
            held.push(room);
        }
        assert!((SHARED_BYTES - 2 * OWN_BYTES..=SHARED_BYTES).contains(&shared.taken().all));
    }
}
