//! The limits on all public reads: on their connections, their threads and their waiting.
//!
//! Each kind of read has a [`Lane`], so a flood of one kind delays only that kind. A handler bounds the work of one
//! turn, and [`places`](crate::places) bounds the memory of the answers.

use std::{
    net::IpAddr,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use axum::{
    extract::FromRequestParts,
    http::{StatusCode, request::Parts},
};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, oneshot},
    task::spawn_blocking,
    time::{Instant, sleep, timeout},
};

use crate::{
    HttpStats, Problem,
    places::{Place, Places},
};

/// Maximum time for which a request waits for its turn.
const MAX_WAIT: Duration = Duration::from_secs(8);
/// Least number of requests for which a lane has seats. It exceeds the readers that the manual's proxy lets through.
const MIN_SEATS: usize = 320;

/// A kind of work with a queue of its own.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lane {
    /// One entry, checkpoint or quick proof.
    Lookup,
    /// A page of entries, or another list or document.
    Page,
    /// A tile, or a bundle of ordinary size.
    Tile,
    /// The pieces of a large bundle.
    Download,
    /// A query to the registry.
    Registry,
    /// Bulletins, answers and sealed files, which may wait for a write to the disk.
    Mail,
    /// Uploads and visits of guests, which must not wait behind readers.
    Delivery,
    /// The node's metrics.
    Metrics,
    /// A costly proof for a recent checkpoint.
    RecentProof,
    /// A proof of any cost.
    OldProof,
}

impl Lane {
    const ALL: [Self; 10] = [
        Self::Lookup,
        Self::Page,
        Self::Tile,
        Self::Download,
        Self::Registry,
        Self::Mail,
        Self::Delivery,
        Self::Metrics,
        Self::RecentProof,
        Self::OldProof,
    ];

    /// Maximum number of threads that work in the lane.
    const fn threads(self) -> usize {
        match self {
            Self::Lookup | Self::Tile | Self::Delivery => 4,
            Self::Page | Self::Download | Self::Registry | Self::Mail => 2,
            Self::Metrics | Self::RecentProof | Self::OldProof => 1,
        }
    }

    /// Maximum number of requests in the lane.
    fn seats(self, connections: usize) -> usize {
        match self {
            // Metrics are served beyond the readers' share of the connections, so few may wait for them.
            Self::Metrics => (connections / 32).max(2),
            // Downloads last long, so their limit is one at which the slowest gives way.
            Self::Download => usize::MAX,
            _ => (connections / 4).max(MIN_SEATS),
        }
    }

    /// Returns true if a turn stays unused for as long as its last work took.
    const fn rests(self) -> bool {
        matches!(self, Self::RecentProof | Self::OldProof)
    }
}

/// The limiter of one server. A handler gets it as an argument.
#[derive(Clone, Debug)]
pub struct Reads(Arc<Limits>);

#[derive(Debug)]
struct Limits {
    connections: Arc<Semaphore>,
    downloads: Places,
    seats: [Arc<Semaphore>; Lane::ALL.len()],
    turns: [Arc<Semaphore>; Lane::ALL.len()],
    stats: Arc<HttpStats>,
}

/// The extension of an answer that is made in [`Lane::Download`], as its client takes it.
#[derive(Clone, Copy, Debug)]
pub struct IsDownload;

/// A request's right to take turns in a lane.
#[derive(Debug)]
pub struct Seat {
    reads: Reads,
    lane: Lane,
    _taken: OwnedSemaphorePermit,
}

impl Reads {
    /// Creates the limiter for a server with this many connections. A quarter of them is kept for writers.
    pub(crate) fn new(connections: usize, stats: Arc<HttpStats>) -> Self {
        let permits = |count: usize| Arc::new(Semaphore::new(count.min(Semaphore::MAX_PERMITS)));
        Self(Arc::new(Limits {
            connections: permits((connections - connections.div_ceil(4)).max(1)),
            downloads: Places::new(Lane::Tile.seats(connections)),
            seats: Lane::ALL.map(|lane| permits(lane.seats(connections))),
            turns: Lane::ALL.map(|lane| permits(lane.threads())),
            stats,
        }))
    }

    /// Counts a connection as a reader's until the result is dropped.
    pub(crate) fn admit(&self) -> Result<OwnedSemaphorePermit, Problem> {
        self.0.connections.clone().try_acquire_owned().map_err(|_| self.refuse())
    }

    /// Counts a connection among the downloads. If there are too many, the slowest of the greediest address gives way.
    pub(crate) fn begin_download(&self, address: IpAddr, connection: &Place) -> Result<Place, Problem> {
        let place = self.0.downloads.take_beside(address, connection).ok_or_else(|| self.refuse())?;
        self.0.stats.connections_refused.fetch_add(place.displaces.into(), Relaxed);
        Ok(place)
    }

    /// Takes a seat in a lane, unless the lane is full.
    pub fn seat(&self, lane: Lane) -> Result<Seat, Problem> {
        let taken = self.0.seats[lane as usize].clone().try_acquire_owned().map_err(|_| self.refuse())?;
        Ok(Seat { reads: self.clone(), lane, _taken: taken })
    }

    /// Runs short blocking work when its turn comes. It never begins if the client leaves before that.
    pub async fn run<T: Send + 'static>(
        &self,
        lane: Lane,
        work: impl FnOnce() -> Result<T, Problem> + Send + 'static,
    ) -> Result<T, Problem> {
        self.seat(lane)?.run(|_| work()).await
    }

    fn refuse(&self) -> Problem {
        self.0.stats.overloaded.fetch_add(1, Relaxed);
        let detail = "too many requests of this kind are under way: try again, or ask another node";
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "overloaded", detail).retry_after(1)
    }
}

impl Seat {
    /// Runs blocking work when its turn comes. The work gets a function that returns false once the client has left.
    pub async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&dyn Fn() -> bool) -> Result<T, Problem> + Send + 'static,
    ) -> Result<T, Problem> {
        let (sender, result) = oneshot::channel();
        self.start(Box::new(move || {
            let done = work(&|| !sender.is_closed());
            drop(sender.send(done));
        }))
        .await?;
        result.await.map_err(|error| Problem::internal(&error))?
    }

    async fn start(&self, work: Box<dyn FnOnce() + Send>) -> Result<(), Problem> {
        let lane = self.lane;
        let Ok(Ok(turn)) = timeout(MAX_WAIT, self.reads.0.turns[lane as usize].clone().acquire_owned()).await
        else {
            return Err(self.reads.refuse());
        };

        // The turn outlasts a client that leaves. A task releases it, so threads make answers no faster than the
        // runtime takes them and counts their memory.
        let (began, working) = (Instant::now(), spawn_blocking(work));
        tokio::spawn(async move {
            drop(working.await);
            if lane.rests() {
                sleep(began.elapsed()).await;
            }
            drop(turn);
        });
        Ok(())
    }
}

impl<S: Sync> FromRequestParts<S> for Reads {
    type Rejection = StatusCode;

    fn from_request_parts(request: &mut Parts, _: &S) -> impl Future<Output = Result<Self, StatusCode>> {
        std::future::ready(request.extensions.get().cloned().ok_or(StatusCode::INTERNAL_SERVER_ERROR))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn abandoned_work_is_told_and_delays_only_its_own_lane_until_it_ends() {
        let reads = Reads::new(1024, Arc::default());
        let (begin, has_begun) = oneshot::channel();
        let (finish, may_finish) = oneshot::channel::<()>();
        let (report, reported) = oneshot::channel();
        let seat = reads.seat(Lane::OldProof).unwrap();
        let work = seat.run(move |is_wanted| {
            begin.send(is_wanted()).unwrap();
            may_finish.blocking_recv().unwrap();
            report.send(is_wanted()).unwrap();
            Ok(())
        });
        tokio::select! {
            _ = work => unreachable!(),
            was_wanted = has_begun => assert!(was_wanted.unwrap()),
        }

        let (run, has_run) = oneshot::channel();
        assert!(timeout(Duration::ZERO, reads.run(Lane::OldProof, || Ok(run.send(())))).await.is_err());
        for lane in Lane::ALL.into_iter().filter(|lane| *lane != Lane::OldProof) {
            reads.run(lane, || Ok(())).await.unwrap();
        }

        finish.send(()).unwrap();
        assert!(!reported.await.unwrap() && has_run.await.is_err());
        reads.run(Lane::OldProof, || Ok(())).await.unwrap();
    }

    #[test]
    fn a_full_lane_refuses_and_counts() {
        let reads = Reads::new(1024, Arc::default());
        let held = [Lane::Page, Lane::Metrics]
            .map(|lane| std::iter::from_fn(|| reads.seat(lane).ok()).collect::<Vec<_>>());
        assert_eq!(held.each_ref().map(Vec::len), [320, 32]);
        assert_eq!(reads.0.stats.overloaded.load(Relaxed), 2);
        assert_eq!(reads.seat(Lane::Page).unwrap_err().retry_after, Some(1));
        drop(held);
        assert!(reads.seat(Lane::Page).is_ok());
    }
}
