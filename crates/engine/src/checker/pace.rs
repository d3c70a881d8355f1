//! The size of batches of checks.
//!
//! An entry that is checked alone also costs a frame to each member and several switches between threads. While earlier
//! entries are being ordered, new ones would have to wait anyway, so they gather here and share all of that.

use std::{
    sync::atomic::{AtomicBool, AtomicIsize, Ordering::SeqCst},
    time::Duration,
};

use tokio::{sync::Notify, time::timeout};

use super::BATCH;

/// Target size of a batch for each entry in progress.
const GROWTH: usize = 4;
/// Maximum wait for a full batch. Smaller batches wait less, so a distant council with few entries loses little.
const MAX_WAIT: Duration = Duration::from_millis(50);

/// Decides when the queued entries are worth a batch.
#[derive(Debug, Default)]
pub(super) struct Pace {
    /// Number of queued entries. It is negative for a moment if entries are taken before they are counted.
    queued: AtomicIsize,
    /// Number of entries that are worth waiting for.
    wanted: AtomicIsize,
    /// True if a batch became due, even if the council has been busy again since.
    is_due: AtomicBool,
    changed: Notify,
}

impl Pace {
    /// Counts entries after they were queued.
    pub(super) fn add(&self, entries: usize) {
        if self.queued.fetch_add(entries.cast_signed(), SeqCst) <= 0 || self.is_enough() {
            self.changed.notify_one();
        }
    }

    /// Counts entries that have left the queues.
    pub(super) fn remove(&self, entries: usize) {
        self.is_due.store(false, SeqCst);
        self.queued.fetch_sub(entries.cast_signed(), SeqCst);
    }

    /// Sets the number of entries with which the council is busy.
    pub(super) fn set_busy(&self, entries: usize) {
        self.wanted.store(entries.saturating_mul(GROWTH).min(BATCH).cast_signed(), SeqCst);
        if self.is_enough() {
            self.is_due.store(true, SeqCst);
            self.changed.notify_one();
        }
    }

    fn is_enough(&self) -> bool {
        self.is_due.load(SeqCst) || self.queued.load(SeqCst) >= self.wanted.load(SeqCst).max(1)
    }

    /// Waits until a batch is due.
    pub(super) async fn wait(&self) {
        while self.queued.load(SeqCst) <= 0 {
            self.changed.notified().await;
        }
        let enough = async {
            while !self.is_enough() {
                self.changed.notified().await;
            }
        };
        let micros = MAX_WAIT.as_micros() * self.wanted.load(SeqCst).unsigned_abs() as u128 / BATCH as u128;
        let _ = timeout(u64::try_from(micros).map_or(MAX_WAIT, Duration::from_micros), enough).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn entries_wait_only_for_a_busy_council_and_not_for_ever() {
        let pace = Pace::default();
        assert!(!pace.is_enough());
        pace.add(1);
        assert!(pace.is_enough(), "an idle council needs the entry at once");
        pace.set_busy(usize::MAX);
        assert!(!pace.is_enough());
        pace.wait().await;
        pace.add(BATCH - 1);
        assert!(pace.is_enough(), "a full batch never waits");
        pace.remove(BATCH - 1);
        pace.set_busy(0);
        pace.set_busy(9);
        assert!(pace.is_enough());
    }
}
