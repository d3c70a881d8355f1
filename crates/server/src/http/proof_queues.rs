//! Limits on the threads and processor time that strangers can occupy with proofs about files.
//!
//! A proof takes between microseconds and minutes. Each is tried with little work first, and moves to a slower queue
//! if that is not enough. So cheap proofs never wait for costly ones. The queues serve the whole process.

use std::time::Duration;

use axum::http::StatusCode;
use jurat_http::Problem;
use tokio::{
    sync::{Semaphore, oneshot},
    task::spawn_blocking,
    time::{Instant, sleep, timeout},
};

/// Maximum time for which a request waits in one queue.
const MAX_WAIT: Duration = Duration::from_secs(8);
/// Number of later entries beyond which a checkpoint's proofs skip the queue for recent ones.
const RECENT_ENTRIES: u64 = 20_000;

static QUICK: Queue = Queue { rows: 1 << 12, turns: Semaphore::const_new(4), rests: false };
static RECENT: Queue = Queue { rows: 1 << 21, turns: Semaphore::const_new(1), rests: true };
static OLD: Queue = Queue { rows: u64::MAX, turns: Semaphore::const_new(1), rests: true };

pub(super) struct Queue {
    /// Maximum work for a proof, in rows of the subject map.
    pub(super) rows: u64,
    turns: Semaphore,
    /// If true, a turn stays unused for as long as its last proof took.
    rests: bool,
}

/// Returns the queues to try, for a checkpoint after which the log has this many entries.
pub(super) fn for_age(entries: u64) -> Vec<&'static Queue> {
    if entries <= RECENT_ENTRIES { vec![&QUICK, &RECENT, &OLD] } else { vec![&QUICK, &OLD] }
}

impl Queue {
    /// Runs blocking work when its turn comes.
    pub(super) async fn run<T: Send + 'static>(
        &'static self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Problem> {
        let Ok(Ok(turn)) = timeout(MAX_WAIT, self.turns.acquire()).await else {
            return Err(overloaded());
        };

        // The work continues if the client hangs up, so a task of its own keeps the turn.
        let (sender, result) = oneshot::channel();
        tokio::spawn(async move {
            let start = Instant::now();
            drop(sender.send(spawn_blocking(work).await));
            if self.rests {
                sleep(start.elapsed()).await;
            }
            drop(turn);
        });
        result.await.map_err(|_| overloaded())?.map_err(|error| Problem::internal(&error))
    }
}

pub(super) fn overloaded() -> Problem {
    let detail = "other proofs are in progress: try again later, or ask for the latest checkpoint";
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "overloaded", detail).retry_after(5)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_abandoned_old_proof_keeps_its_turn_and_delays_only_old_ones() {
        let (begin, has_begun) = oneshot::channel();
        let (finish, may_finish) = oneshot::channel::<()>();
        let work = move || {
            begin.send(()).unwrap();
            may_finish.blocking_recv().unwrap();
        };
        tokio::select! {
            _ = OLD.run(work) => unreachable!(),
            _ = has_begun => {}
        }

        assert_eq!(QUICK.run(|| 1).await.unwrap(), 1);
        assert_eq!(RECENT.run(|| 2).await.unwrap(), 2);
        assert_eq!(OLD.turns.available_permits(), 0);

        finish.send(()).unwrap();
        drop(OLD.turns.acquire().await.unwrap());
    }
}
