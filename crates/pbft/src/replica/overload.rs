//! Tells an overloaded lane from a throttled one.
//!
//! Both look alike to a backup, so it tries another primary. If f others were late with the same lane, then either one
//! of them was honest and the lane is overloaded, or the present primary is honest. A new view helps in neither case.
//! The present primary must still reach half of their pace, because it may have caused the overload by a flood. So
//! the maximum wait holds for as many requests as they executed in a timeout, and the lane's member accepts no more.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use super::Replica;
use crate::{
    ReplicaId,
    requests::{Amount, Lane, Source},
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
    /// Number of times that each later primary has missed the pace.
    misses: BTreeMap<ReplicaId, u32>,
    /// The last pace of each primary that was late while it gave the lane less than [its share](super::shares).
    shortfalls: BTreeMap<ReplicaId, Amount>,
    /// Time at which they are forgotten.
    until: u64,
}

impl Lateness {
    /// Returns the pace for a primary, halved for each miss that can't be its own or an accomplice's.
    fn pace_for(&self, primary: ReplicaId, max_faulty: usize) -> Amount {
        let others = self.misses.iter().filter(|(member, _)| **member != primary);
        let mut misses: Vec<_> = others.map(|(_, misses)| *misses).collect();
        misses.sort_unstable();

        let halvings = misses.iter().rev().skip(max_faulty.saturating_sub(1)).sum();
        self.pace.scaled(1, 2_u64.saturating_pow(halvings))
    }

    /// Returns the best pace among the f slowest other primaries with a shortfall. They can't all be accomplices.
    fn short_pace_for(&self, primary: ReplicaId, max_faulty: usize) -> Option<Amount> {
        let others = self.shortfalls.iter().filter(|(member, _)| **member != primary);
        let mut paces: Vec<_> = others.map(|(_, pace)| *pace).collect();
        paces.sort_unstable_by_key(|pace| pace.requests);
        paces.get(..max_faulty)?.iter().copied().reduce(Amount::at_least)
    }
}

impl Replica {
    /// Returns the time within which the primary must execute each [timed](Self::timed_places) request of a lane.
    fn max_wait(&self, lane: &Lane) -> u64 {
        self.config.view_change_timeout.saturating_mul(2).max(self.timeout()) - self.wait_for_new_view(lane)
    }

    /// Returns the time at which the primary will have failed a lane.
    pub(super) fn lane_deadline(&self, source: Source) -> Option<u64> {
        let lane = self.requests.lanes.get(&source)?;
        let is_timed =
            self.primary() != self.voter.id && self.timed_places(source, lane) > 0 && self.is_up_to_date();
        let max_wait = if is_timed { self.max_wait(lane) } else { u64::MAX };
        Some(self.progress.watches.get(&source)?.deadline(self.timeout(), max_wait))
    }

    /// Returns the number of places at the front of a lane whose requests have a maximum wait once they are forwarded.
    pub(super) fn timed_places(&self, source: Source, lane: &Lane) -> u64 {
        if self.is_strict(source) {
            return u64::MAX;
        }
        let pace = self.overload_pace(source).filter(|_| !self.progress.primary_lacks_lanes);
        pace.map_or(0, |pace| lane.places_in(pace))
    }

    /// Returns true if any late request in this lane is a reason to replace the primary.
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
        let max_faulty = self.council.max_faulty();
        let pace = (others.count() >= max_faulty).then(|| lateness.pace_for(primary, max_faulty));
        pace.into_iter().chain(lateness.short_pace_for(primary, max_faulty)).min_by_key(|pace| pace.requests)
    }

    /// Records the pace of a lane that gets less than its share, if it is late. A flooder can cut its own lane to the
    /// pace of a relay, and halving would take several views to get there.
    pub(super) fn note_shortfall(&mut self, source: Source, pace: Amount) {
        let primary = self.primary();
        let is_late = |lane: &Lane| lane.wait(self.now.elapsed) >= self.max_wait(lane);
        if self.is_active()
            && self.requests.lanes.get(&source).is_some_and(is_late)
            && let Some(lateness) = self.progress.lateness.get_mut(&source)
        {
            lateness.shortfalls.insert(primary, pace);
        }
    }

    /// Records the lanes with which the primary is late. A council that stands still shows nothing about its pace.
    pub(super) fn note_late_lanes(&mut self) {
        let now = self.now.elapsed;
        let timeout = self.config.view_change_timeout;
        self.progress.lateness.retain(|_, lateness| now < lateness.until);
        self.requests.lanes.values_mut().for_each(|lane| lane.measure_after(timeout, now));
        if !self.is_active() || now.saturating_sub(self.progress.delivered_at) >= self.timeout() {
            return;
        }

        // The lane's member received its requests earlier, and may end the view before they are late here.
        let late = self.requests.lanes.iter().filter(|(source, lane)| {
            lane.wait(now) >= self.max_wait(lane).saturating_sub(timeout / 8) && self.is_strict(**source)
        });
        let late: Vec<_> = late.map(|(source, lane)| (*source, lane.pace(timeout, now))).collect();
        for (source, pace) in late {
            self.note_late(source, pace);
        }
    }

    /// Records that the primary is late with a [strict](Self::is_strict) lane, which it serves at this pace.
    pub(super) fn note_late(&mut self, source: Source, pace: Amount) {
        let primary = self.primary();
        let memory = self.config.view_change_timeout.saturating_mul(MEMORY_TIMEOUTS);

        let lateness = self.progress.lateness.entry(source).or_default();
        lateness.primaries.insert(primary);
        lateness.pace = lateness.pace.at_least(pace);
        lateness.until = self.now.elapsed.saturating_add(memory);
    }

    /// Records the lanes whose pace the primary has missed. The council may have become slower.
    pub(super) fn note_missed_paces(&mut self) {
        let is_missed =
            |source: &Source| self.lane_deadline(*source).is_some_and(|at| at <= self.now.elapsed);
        let missed: Vec<_> = self.progress.watches.keys().copied().filter(is_missed).collect();
        for source in missed {
            self.note_miss(source);
        }
    }

    /// Records that the primary has missed a lane's pace, if the lane is overloaded.
    pub(super) fn note_miss(&mut self, source: Source) {
        let primary = self.primary();
        if self.overload_pace(source).is_some()
            && let Some(lateness) = self.progress.lateness.get_mut(&source)
        {
            *lateness.misses.entry(primary).or_default() += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faulty_primaries_cannot_lower_their_own_pace() {
        let pace = Amount { requests: 64, bytes: 64 };
        let misses = [(ReplicaId(0), 3), (ReplicaId(1), 2)].into();
        let lateness = Lateness { pace, misses, ..Lateness::default() };
        assert_eq!([0, 1, 2].map(|primary| lateness.pace_for(ReplicaId(primary), 2).requests), [64, 64, 16]);
    }

    #[test]
    fn faulty_primaries_cannot_excuse_each_other_by_shortfalls() {
        let paces = |lateness: &Lateness| {
            [0, 1, 2].map(|primary| lateness.short_pace_for(ReplicaId(primary), 2).map(|pace| pace.requests))
        };
        let shortfalls = [0, 1].map(|id| (ReplicaId(id), Amount::default())).into();
        let mut lateness = Lateness { shortfalls, ..Lateness::default() };
        assert_eq!(paces(&lateness), [None, None, Some(0)]);

        lateness.shortfalls.insert(ReplicaId(3), Amount { requests: 9, bytes: 9 });
        assert_eq!(paces(&lateness), [Some(9), Some(9), Some(0)]);
    }
}
