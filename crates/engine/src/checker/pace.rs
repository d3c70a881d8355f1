//! The size of batches of checks.
//!
//! An entry that is checked alone also costs a frame to each member and several switches between threads. While earlier
//! entries are being ordered, new ones would have to wait anyway, so they gather here and share all of that.

use std::{
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicIsize, AtomicUsize, Ordering::SeqCst},
    },
    time::{Duration, Instant},
};

use tokio::{
    sync::Notify,
    time::{timeout, timeout_at},
};

use super::{
    BATCH,
    returning_clients::{Count, Outcome, Returns},
};

/// Target size of a batch for each entry in progress.
const GROWTH: usize = 4;
/// Maximum wait for a full batch. Smaller batches wait less, so a distant council with few entries loses little.
const MAX_WAIT: Duration = Duration::from_millis(50);

/// The council's need for entries that are not checked yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Demand {
    /// Number of entries that the council can order without them.
    pub(crate) busy: usize,
    /// True if they are needed at once.
    pub(crate) is_urgent: bool,
}

/// Decides when the queued entries are worth a batch.
#[derive(Debug, Default)]
pub(super) struct Pace {
    /// Number of queued entries. It is negative for a moment if entries are taken before they are counted.
    queued: AtomicIsize,
    /// Number of entries with which the council is busy.
    busy: AtomicUsize,
    /// Number of entries that have left the queues, and have not reached the council yet. Without them, a straggler
    /// would overtake a large batch, and be proposed alone.
    checking: AtomicUsize,
    /// True if the council needs queued entries at once.
    is_urgent: AtomicBool,
    /// True if a batch became due, even if the council has been busy again since.
    is_due: AtomicBool,
    returns: Mutex<Returns>,
    changed: Notify,
}

impl Pace {
    /// Counts entries after they were queued.
    pub(super) fn add(&self, entries: Count) {
        let (mut returns, now) = (self.returns(), Instant::now());
        let before = self.queued.fetch_add(entries.all.cast_signed(), SeqCst);
        if returns.arrive(now, entries) {
            self.is_due.store(true, SeqCst);
        }
        if before.saturating_add_unsigned(entries.all) >= BATCH.cast_signed() {
            returns.give_up();
        }
        let is_waiting = returns.deadline(now).is_some();
        drop(returns);
        if before <= 0 || (!is_waiting && self.is_enough()) {
            self.changed.notify_one();
        }
    }

    /// Expects the clients of an executed batch to return. Returns the outcome of the previous wait for clients.
    pub(super) fn expect(&self, sequence: u64, executed: Count) -> Option<Outcome> {
        let (mut returns, now) = (self.returns(), Instant::now());
        let outcome = returns.expect(now, sequence, executed);
        if self.queued.load(SeqCst) >= BATCH.cast_signed() {
            returns.give_up();
        }
        outcome
    }

    /// Stops waiting for clients to return.
    pub(super) fn hurry(&self) {
        self.returns().give_up();
        self.changed.notify_one();
    }

    fn returns(&self) -> MutexGuard<'_, Returns> {
        self.returns.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts entries that have left the queues. If more are expected for their batch, returns the time
    /// until which its proposal may be deferred.
    pub(super) fn remove(&self, entries: usize) -> Option<Instant> {
        self.is_due.store(false, SeqCst);
        self.queued.fetch_sub(entries.cast_signed(), SeqCst);
        self.returns().take(Instant::now())
    }

    /// Counts entries whose check is worth waiting for.
    pub(super) fn begin(&self, entries: usize) {
        self.checking.fetch_add(entries, SeqCst);
    }

    /// Counts entries that the council has received after their check.
    pub(super) fn finish(&self, entries: usize) {
        if self.checking.fetch_sub(entries, SeqCst) == entries && entries > 0 {
            self.changed.notify_one();
        }
    }

    /// Records the council's need for queued entries.
    pub(super) fn set_demand(&self, Demand { busy, is_urgent }: Demand) {
        self.busy.store(busy, SeqCst);
        self.is_urgent.store(is_urgent, SeqCst);
        if self.is_enough() {
            self.is_due.store(true, SeqCst);
            self.changed.notify_one();
        }
    }

    /// Returns the number of entries that are being ordered, or whose check is worth waiting for.
    pub(super) fn in_progress(&self) -> usize {
        self.busy.load(SeqCst).saturating_add(self.checking.load(SeqCst))
    }

    /// Returns the number of entries that are worth waiting for.
    fn wanted(&self) -> usize {
        // The entries that are being checked may be the needed ones.
        if self.checking.load(SeqCst) == 0 && self.is_urgent.load(SeqCst) {
            return 0;
        }
        self.in_progress().saturating_mul(GROWTH).min(BATCH)
    }

    fn is_enough(&self) -> bool {
        self.is_due.load(SeqCst) || self.queued.load(SeqCst) >= self.wanted().max(1).cast_signed()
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
        let micros = MAX_WAIT.as_micros() * self.wanted() as u128 / BATCH as u128;
        let deadline = || self.returns().deadline(Instant::now());
        if deadline().is_none() {
            let _ = timeout(u64::try_from(micros).map_or(MAX_WAIT, Duration::from_micros), enough).await;
        }
        // A later batch may begin another wait, which must not hold these entries again.
        if let Some(until) = deadline() {
            self.wait_while(until, || deadline().is_some()).await;
        }
    }

    /// Waits until the council has received the entries that are being checked, or until this time.
    pub(super) async fn wait_for_checks(&self, until: Instant) {
        self.wait_while(until, || self.checking.load(SeqCst) > 0).await;
    }

    async fn wait_while(&self, until: Instant, holds: impl Fn() -> bool) {
        while holds() && timeout_at(until.into(), self.changed.notified()).await.is_ok() {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(all: usize) -> Count {
        Count { all, own: 0 }
    }

    fn busy(busy: usize) -> Demand {
        Demand { busy, is_urgent: false }
    }

    #[tokio::test]
    async fn entries_wait_only_for_a_busy_council_and_not_for_ever() {
        let pace = Pace::default();
        assert!(!pace.is_enough());
        pace.add(count(1));
        assert!(pace.is_enough(), "an idle council needs the entry at once");
        pace.set_demand(busy(usize::MAX));
        assert!(!pace.is_enough());
        pace.wait().await;
        pace.add(count(BATCH - 1));
        assert!(pace.is_enough(), "a full batch never waits");
        pace.remove(BATCH - 1);
        pace.set_demand(busy(0));
        pace.set_demand(busy(9));
        assert!(pace.is_enough());
    }

    #[tokio::test]
    async fn a_wait_for_clients_ends_by_itself_with_a_full_queue_or_on_demand() {
        let waiting = || {
            let pace = Pace { returns: Returns::trying().into(), ..Pace::default() };
            pace.expect(0, count(BATCH / 2));
            pace.add(count(1));
            pace
        };
        let (patient, full, hurried) = (waiting(), waiting(), waiting());
        patient.wait().await;
        full.add(count(BATCH));
        hurried.hurry();
        for pace in [patient, full, hurried] {
            assert_eq!(pace.remove(1), None);
            assert_eq!(pace.expect(1, count(1)), Some(Outcome::Failed));
        }
    }

    #[tokio::test]
    async fn the_end_of_a_check_is_noticed() {
        let pace = Pace::default();
        pace.begin(7);
        pace.wait_for_checks(Instant::now()).await;
        let waited = pace.wait_for_checks(Instant::now() + Duration::from_hours(24));
        let both = async { tokio::join!(biased; waited, async { pace.finish(7) }) };
        assert!(timeout(Duration::from_mins(1), both).await.is_ok());
    }

    #[tokio::test]
    async fn a_straggler_waits_for_the_batch_that_is_being_checked() {
        for is_urgent in [false, true] {
            let pace = Pace::default();
            pace.add(count(101));
            pace.remove(100);
            pace.begin(100);
            pace.set_demand(Demand { busy: 0, is_urgent });
            assert!(!pace.is_enough());
            pace.wait().await;
            pace.finish(100);
            pace.set_demand(Demand { busy: 100, is_urgent });
            assert_eq!(pace.is_enough(), is_urgent);
        }
    }
}
