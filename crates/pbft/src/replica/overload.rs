//! Tells an overloaded lane from a throttled one.
//!
//! Both look alike to a backup, so it tries another primary. If f others were late with the same lane, then either one
//! of them was honest and the lane is overloaded, or the present primary is honest. A new view helps in neither case.
//! The present primary must still reach half of their pace, because it may have caused the overload by a flood.

use alloc::collections::BTreeSet;

use super::{Replica, watch::MARK_INTERVAL};
use crate::{
    ReplicaId,
    requests::{Amount, Source},
};

/// Number of initial timeouts for which late primaries are remembered. Their trouble may have been a passing one.
const MEMORY_TIMEOUTS: u64 = 600;

/// The primaries that were late with a lane.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Lateness {
    /// There are at most f of them.
    primaries: BTreeSet<ReplicaId>,
    /// The most that one of them executed in an initial timeout.
    pace: Amount,
    /// Time at which they are forgotten.
    until: u64,
}

impl Replica {
    /// Returns the time within which the primary must execute each forwarded request of a
    /// [strict](Self::is_strict) lane.
    pub(super) fn max_wait(&self) -> u64 {
        self.config.view_change_timeout.saturating_mul(2).max(self.timeout())
    }

    /// Returns true if a late request in this lane is a reason to replace the primary.
    pub(super) fn is_strict(&self, source: Source) -> bool {
        matches!(source, Source::Member(_))
            && self.council.max_faulty() > 0
            && !self.progress.primary_lacks_lanes
            && self.overload_pace(source).is_none()
    }

    /// If f other primaries were late with a lane, returns the amount that this one must execute in two timeouts.
    pub(super) fn overload_pace(&self, source: Source) -> Option<Amount> {
        let lateness = self.progress.lateness.get(&source)?;
        let primary = self.primary();
        let others = lateness.primaries.iter().filter(|late| **late != primary);
        (others.count() >= self.council.max_faulty()).then_some(lateness.pace)
    }

    /// Records the lanes with which the primary is late. A council that stands still shows nothing about its pace.
    pub(super) fn note_late_lanes(&mut self) {
        let now = self.now.elapsed;
        let timeout = self.config.view_change_timeout;
        let late = self.max_wait().saturating_sub(MARK_INTERVAL);
        self.progress.lateness.retain(|_, lateness| now < lateness.until);
        self.requests.lanes.values_mut().for_each(|lane| lane.measure_after(timeout, now));
        if !self.is_active() || now.saturating_sub(self.progress.delivered_at) >= self.timeout() {
            return;
        }

        for (source, lane) in &self.requests.lanes {
            if lane.wait(now) >= late && self.is_strict(*source) {
                let primary = self.primary();
                let lateness = self.progress.lateness.entry(*source).or_default();
                lateness.primaries.insert(primary);
                lateness.pace = lateness.pace.at_least(lane.pace(timeout, now));
                lateness.until = now.saturating_add(timeout.saturating_mul(MEMORY_TIMEOUTS));
            }
        }
    }

    /// Asks half as much of the next primary if this one has missed a lane's pace. The council may have become slower.
    pub(super) fn lower_missed_paces(&mut self) {
        for (source, watch) in &self.progress.watches {
            if watch.deadline(self.timeout(), u64::MAX) <= self.now.elapsed
                && self.overload_pace(*source).is_some()
                && let Some(lateness) = self.progress.lateness.get_mut(source)
            {
                lateness.pace = lateness.pace.scaled(1, 2);
            }
        }
    }

    /// Returns true if this replica's own lane is late and long, and a new view would not help. The application should
    /// then refuse its clients' requests.
    #[doc(hidden)]
    #[must_use]
    pub fn is_overloaded(&self) -> bool {
        let own = Source::Member(self.voter.id);
        self.overload_pace(own).zip(self.requests.lanes.get(&own)).is_some_and(|(pace, lane)| {
            lane.wait(self.now.elapsed) >= self.max_wait()
                && lane.len() > pace.requests.max(self.config.max_batch_requests)
                && self.is_active()
                && self.has_quorum()
        })
    }
}
