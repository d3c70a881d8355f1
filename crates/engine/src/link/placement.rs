//! The thread that reads a link.
//!
//! A frame that one of Tokio's workers reads must wake the driver's thread too, and waits behind clients' requests. So the
//! driver's thread reads *quiet* links itself. A link that carries more goes back to the workers before its frame is decoded.

use std::{
    future::poll_fn,
    panic::resume_unwind,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::Poll,
    time::Duration,
};

use tokio::{
    runtime::Handle,
    sync::{OwnedSemaphorePermit, Semaphore},
    task::{JoinSet, yield_now},
    time::Instant,
};

/// Maximum number of links that the driver's thread reads.
const PLACES: usize = 6;
/// Maximum traffic of a quiet link in a period, in bytes.
const QUIET_BYTES: usize = 1 << 20;
const PERIOD: Duration = Duration::from_millis(250);
/// Minimum traffic that a frame or an encrypted message counts as, in bytes.
const MIN_BYTES: usize = 2 << 10;
/// Time for which a link must be quiet to get a place. A frame's size is known only after its decryption, so this also
/// limits how often a member can make the driver's thread decrypt a large one.
const PROBATION: Duration = Duration::from_secs(1);

/// The places for links on the driver's thread.
pub(crate) struct DriverPlaces {
    runtime: Handle,
    free: Arc<Semaphore>,
}

impl DriverPlaces {
    pub(crate) fn new(runtime: Handle) -> Self {
        Self { runtime, free: Arc::new(Semaphore::new(PLACES)) }
    }

    /// Runs the future that `read` creates on the thread that its [`Placement`] chooses, until it or `ended` is
    /// ready. It is not running any more when this returns. Returns `None` if the driver's thread has stopped.
    pub(super) async fn run<F>(
        &self,
        read: impl FnOnce(Placement) -> F,
        ended: impl Future<Output = F::Output>,
    ) -> Option<F::Output>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let (moves, now, mut on_driver) = (Arc::new(AtomicBool::new(false)), Instant::now(), JoinSet::new());
        let (free, place) = (self.free.clone(), None);
        let placement =
            Placement { free, place, moves: moves.clone(), period: now, bytes: 0, quiet_since: now };
        let mut reader = Reader { future: Box::pin(read(placement)), moves };
        let reading = async {
            loop {
                if let Some(output) = reader.until_it_moves().await {
                    return Some(output);
                }
                on_driver.spawn_on(async move { reader.until_it_moves().await.ok_or(reader) }, &self.runtime);
                match on_driver.join_next().await? {
                    Ok(Ok(output)) => return Some(output),
                    Ok(Err(moved)) => reader = moved,
                    Err(error) => resume_unwind(error.try_into_panic().ok()?),
                }
            }
        };
        let output = tokio::select! {
            output = reading => output,
            output = ended => Some(output),
        };
        on_driver.shutdown().await;
        output
    }
}

/// The future that reads a link.
struct Reader<F> {
    future: Pin<Box<F>>,
    moves: Arc<AtomicBool>,
}

impl<F: Future> Reader<F> {
    /// Returns the future's output, or `None` once it is to continue on the other thread.
    async fn until_it_moves(&mut self) -> Option<F::Output> {
        poll_fn(|context| match self.future.as_mut().poll(context) {
            Poll::Pending if self.moves.swap(false, Relaxed) => Poll::Ready(None),
            polled => polled.map(Some),
        })
        .await
    }
}

/// Chooses the thread for one link by its traffic.
pub(super) struct Placement {
    free: Arc<Semaphore>,
    place: Option<OwnedSemaphorePermit>,
    /// True while the reader pauses to change its thread.
    moves: Arc<AtomicBool>,
    /// Start of the current period, and the traffic in it.
    period: Instant,
    bytes: usize,
    quiet_since: Instant,
}

impl Placement {
    /// Counts a frame that arrived in a number of encrypted messages, and returns on the thread that is to decode it.
    pub(super) async fn count(&mut self, bytes: usize, messages: usize) {
        let (now, had_place) = (Instant::now(), self.place.is_some());
        if now >= self.period + PERIOD {
            (self.period, self.bytes) = (now, 0);
        }
        let least = messages.max(1).saturating_mul(MIN_BYTES);
        self.bytes = self.bytes.saturating_add(bytes.max(least));
        if self.bytes > QUIET_BYTES {
            (self.place, self.quiet_since) = (None, now);
        } else if !had_place && now >= self.quiet_since + PROBATION {
            self.place = self.free.clone().try_acquire_owned().ok();
        }
        if had_place != self.place.is_some() {
            self.moves.store(true, Relaxed);
            yield_now().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{future::pending, thread};

    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::{TcpListener, TcpStream},
        sync::oneshot,
    };

    use super::*;
    use crate::{driver_thread::DriverThread, link::socket};

    fn is_on_driver() -> bool {
        thread::current().name() == Some("driver")
    }

    impl Placement {
        /// Counts a small frame as if the link had been silent for its probation.
        async fn rest(&mut self) {
            (self.quiet_since, self.bytes) = (self.quiet_since - PROBATION, 0);
            self.count(1, 1).await;
        }
    }

    #[tokio::test]
    async fn a_link_is_read_on_either_thread_and_leaves_the_driver_before_it_decodes_too_much() {
        let (driver, listener) =
            (DriverThread::start().unwrap(), TcpListener::bind("127.0.0.1:0").await.unwrap());
        let near = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let ((mut read, mut write), (mut far, _)) =
            (socket::split(near).unwrap(), listener.accept().await.unwrap());
        let reader = move |mut placement: Placement| async move {
            for (bytes, messages) in [(QUIET_BYTES + 1, 1), (0, QUIET_BYTES / MIN_BYTES + 1)] {
                write.write_all(&[1, 2]).await.unwrap();
                assert_eq!((read.read_u8().await.unwrap(), is_on_driver()), (1, false));
                placement.rest().await;
                write.write_all(&[3]).await.unwrap();
                assert_eq!((read.read_u16().await.unwrap(), is_on_driver()), (0x203, true));
                placement.count(bytes, messages).await;
            }
            !is_on_driver()
        };
        let echo = async {
            let (mut from, mut to) = far.split();
            tokio::io::copy(&mut from, &mut to).await.unwrap();
            pending().await
        };
        assert_eq!(DriverPlaces::new(driver.runtime().clone()).run(reader, echo).await, Some(true));
    }

    #[tokio::test(start_paused = true)]
    async fn a_link_gets_a_free_place_after_a_quiet_second() {
        let reader = |mut placement: Placement| async move {
            let mut places = Vec::new();
            for bytes in [1, 1, 1, QUIET_BYTES, QUIET_BYTES + 1, 1, 1, QUIET_BYTES + 1] {
                placement.count(bytes, 1).await;
                places.push(u8::from(placement.place.is_some()));
                tokio::time::advance(PROBATION / 2).await;
            }
            places
        };
        let places = DriverPlaces::new(Handle::current());
        assert_eq!(places.run(reader, pending()).await.unwrap(), [0, 0, 1, 1, 0, 0, 1, 0]);
        places.free.forget_permits(PLACES);
        assert_eq!(places.run(reader, pending()).await.unwrap(), [0; 8]);
    }

    #[tokio::test]
    async fn a_link_that_has_ended_is_gone_from_the_driver() {
        let (driver, (arrived, ended)) = (DriverThread::start().unwrap(), oneshot::channel());
        let places = DriverPlaces::new(driver.runtime().clone());
        let reader = |mut placement: Placement| async move {
            placement.rest().await;
            arrived.send(is_on_driver()).unwrap();
            thread::sleep(PERIOD);
            pending().await
        };
        assert_eq!(places.run(reader, ended).await, Some(Ok(true)));
        assert_eq!(places.free.available_permits(), PLACES);
    }
}
