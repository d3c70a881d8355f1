//! The rule for when queued entries are checked. It reads no clock, so the simulator runs it too.
//!
//! An entry that is checked alone costs several times as much, and a frame to each member. While earlier entries
//! are being ordered, new ones would have to wait anyway, so they gather. An idle council never waits.

use std::time::Duration;

use jurat_member::{Core, Ledger};

use super::BATCH;

/// Target size of a batch for each entry in progress.
const GROWTH: usize = 4;
/// Maximum wait for each entry of the target size: about 50 ms for a full batch.
const WAIT_PER_ENTRY: Duration = Duration::from_micros(97);

/// The council's need for entries that are not checked yet.
#[derive(Clone, Copy, Debug, Default)]
pub struct Demand {
    /// Number of entries that the council can order without them.
    busy: usize,
    /// True if they are needed at once.
    is_urgent: bool,
}

impl Demand {
    /// Returns a member's demand after a step. `has_executed` is true if that step executed a batch.
    pub fn of<L: Ledger>(core: &Core<L>, has_executed: bool) -> Self {
        let replica = core.replica();
        let view = core.view();
        // Backups pass on their clients' entries while a batch is cosigned, in time for the next proposal.
        if replica.primary() != replica.id() {
            return Self { busy: view.waiting_entries, is_urgent: has_executed || replica.wants_bodies() };
        }

        let uncertified = view.head.0.value().saturating_sub(view.certified.value());
        let busy = view.waiting_entries.saturating_add(usize::try_from(uncertified).unwrap_or(usize::MAX));
        Self { busy, is_urgent: replica.wants_bodies() }
    }
}

/// Decides when the queued entries are worth a batch. Times count from any fixed start.
#[derive(Debug, Default)]
pub struct Batcher {
    /// Number of entries that wait for a check.
    queued: usize,
    /// Time since which entries have been waiting without a break.
    since: Duration,
    /// Number of entries in running checks. Stragglers wait for these, or they would be proposed alone.
    checking: usize,
    demand: Demand,
}

impl Batcher {
    /// Counts entries that were queued.
    pub const fn push(&mut self, now: Duration, entries: usize) {
        if self.queued == 0 {
            self.since = now;
        }
        self.queued += entries;
    }

    /// Counts queued entries whose check begins.
    pub const fn begin(&mut self, entries: usize) {
        self.queued -= entries;
        self.checking += entries;
    }

    /// Counts entries whose check has ended.
    pub const fn finish(&mut self, entries: usize) {
        self.checking -= entries;
    }

    /// Records the council's need for queued entries.
    pub const fn set_demand(&mut self, demand: Demand) {
        self.demand = demand;
    }

    /// Returns the time at which a batch is due, or `None` if no entry is queued.
    pub fn deadline(&self) -> Option<Duration> {
        let target = self.target();
        let awaited = if self.queued < target { u32::try_from(target).ok()? } else { 0 };
        (self.queued > 0).then(|| self.since + WAIT_PER_ENTRY * awaited)
    }

    /// Returns true if a check should begin.
    pub fn is_due(&self, now: Duration) -> bool {
        self.deadline().is_some_and(|deadline| deadline <= now)
    }

    /// Returns the number of entries that are worth waiting for.
    fn target(&self) -> usize {
        // The entries in a running check may be the needed ones.
        if self.demand.is_urgent && self.checking == 0 {
            return 0;
        }
        self.demand.busy.saturating_add(self.checking).saturating_mul(GROWTH).min(BATCH)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Duration = Duration::from_secs(7);

    #[test]
    fn entries_wait_only_for_a_busy_council_and_not_for_ever() {
        let mut batcher = Batcher::default();
        assert_eq!(batcher.deadline(), None);
        batcher.push(START, 1);
        assert!(batcher.is_due(START), "an idle council needs the entry at once");

        batcher.set_demand(Demand { busy: usize::MAX, is_urgent: false });
        let later = START + Duration::from_millis(40);
        batcher.push(later, 1);
        assert!(!batcher.is_due(later));
        assert!(batcher.is_due(START + Duration::from_millis(50)), "later entries don't prolong the wait");

        batcher.push(later, BATCH - 2);
        assert!(batcher.is_due(later), "a full batch never waits");
    }

    #[test]
    fn a_straggler_waits_for_the_batch_that_is_being_checked() {
        for is_urgent in [false, true] {
            let mut batcher = Batcher::default();
            batcher.push(START, 101);
            batcher.begin(100);
            batcher.set_demand(Demand { busy: 0, is_urgent });
            assert!(!batcher.is_due(START));

            batcher.finish(100);
            batcher.set_demand(Demand { busy: 100, is_urgent });
            assert_eq!(batcher.is_due(START), is_urgent);
        }
    }
}
