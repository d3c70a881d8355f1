//! The way of clients' entries to the checker. It has its own limit in bytes, because the entries stay in it when a
//! client hangs up and its request's memory is released.

use std::sync::Arc;

use jurat_member::EntryBytes;
use tokio::sync::{Semaphore, mpsc, oneshot};

use super::{Asker, Job, member_queues::bytes_of};
use crate::{Stopping, admission::Refusals};

/// Maximum size of the entries that wait or are being checked, in bytes. A larger submission waits alone.
const MAX_BYTES: u32 = 64 << 20;

/// The clients' end of the queue.
pub(crate) struct ClientQueue {
    jobs: mpsc::Sender<Job>,
    room: Arc<Semaphore>,
}

impl ClientQueue {
    pub(crate) fn new(jobs: mpsc::Sender<Job>) -> Self {
        Self { jobs, room: Arc::new(Semaphore::new(MAX_BYTES as usize)) }
    }

    /// Waits for room, and then until the core has the admitted entries.
    pub(crate) async fn check(&self, entries: Vec<EntryBytes>) -> Result<Refusals, Stopping> {
        let bytes = u32::try_from(bytes_of(&entries)).map_or(MAX_BYTES, |bytes| bytes.min(MAX_BYTES));
        let room = self.room.clone().acquire_many_owned(bytes).await.map_err(|_| Stopping)?;

        let (reply, refusals) = oneshot::channel();
        let asker = Asker::Client(reply, room);
        self.jobs.send(Job { entries, asker }).await.map_err(|_| Stopping)?;
        refusals.await.map_err(|_| Stopping)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{Duration, timeout};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn clients_that_hang_up_leave_no_more_than_the_limit() {
        let (sender, mut jobs) = mpsc::channel(100);
        let queue = ClientQueue::new(sender);
        for (mebibytes, fitting) in [(1, 63), (70, 1), (1, 63)] {
            let entries = vec![EntryBytes(vec![0; 1 << 20].into()); mebibytes];
            for _ in 0..100 {
                assert!(timeout(Duration::from_secs(1), queue.check(entries.clone())).await.is_err());
            }
            assert_eq!(std::iter::from_fn(|| jobs.try_recv().ok()).count(), fitting);
        }
    }
}
