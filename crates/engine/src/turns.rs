//! Turns for clients' work outside the batches: finding payers and checking operations.
//!
//! A large request can hold its turn for seconds. Each class of size has its own queue, so that a revocation waits only
//! for requests that are about as cheap as itself.

use std::sync::Arc;

use jurat_codec::EntryBytes;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Largest requests of each class but the last, in bytes. The first holds an operation with over a dozen signatures.
const CLASSES: [usize; 2] = [2 << 10, 64 << 10];
/// Number of requests of each class that are worked on at once.
const AT_ONCE: [usize; 3] = [2, 1, 1];

/// A queue for each class.
pub(crate) struct Turns([Arc<Semaphore>; 3]);

impl Turns {
    pub(crate) fn new() -> Self {
        Self(AT_ONCE.map(|turns| Arc::new(Semaphore::new(turns))))
    }

    /// Waits for the turn of a request with these entries. It lasts until the result is dropped.
    pub(crate) async fn take(&self, entries: &[EntryBytes]) -> Option<OwnedSemaphorePermit> {
        let bytes: usize = entries.iter().map(|entry| entry.0.len()).sum();
        let class = CLASSES.partition_point(|largest| *largest < bytes);
        self.0[class].clone().acquire_owned().await.ok()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_small_request_does_not_wait_for_larger_ones() {
        let turns = Turns::new();
        let mut held = Vec::new();
        for (count, gets_turn) in [(1_000, true), (1_000, false), (50, true), (50, false), (1, true)] {
            let entries = vec![EntryBytes([0; 300].into()); count];
            let turn = tokio::time::timeout(Duration::from_secs(1), turns.take(&entries)).await;
            assert_eq!(turn.is_ok(), gets_turn, "{count} entries");
            held.push(turn);
        }
    }
}
