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

use super::{Replica, watch::MARK_INTERVAL};
use crate::{
    ReplicaId,
    requests::{Amount, Lane, Source},
};

/// Number of initial timeouts for which late primaries are remembered. Their trouble may have been a passing one.
const MEMORY_TIMEOUTS: u64 = 600;
/// Number of initial timeouts within which a primary has executed a request or is replaced.
const TURN_TIMEOUTS: u64 = 4;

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

        for (source, lane) in &self.requests.lanes {
            let late = self.max_wait(lane).saturating_sub(MARK_INTERVAL);
            if lane.wait(now) >= late && self.is_strict(*source) {
                let primary = self.primary();
                let lateness = self.progress.lateness.entry(*source).or_default();
                lateness.primaries.insert(primary);
                lateness.pace = lateness.pace.at_least(lane.pace(timeout, now));
                lateness.until = now.saturating_add(timeout.saturating_mul(MEMORY_TIMEOUTS));
            }
        }
    }

    /// Records the lanes whose pace the primary has missed. The council may have become slower.
    pub(super) fn note_missed_paces(&mut self) {
        let primary = self.primary();
        for source in self.progress.watches.keys() {
            if self.lane_deadline(*source).is_some_and(|deadline| deadline <= self.now.elapsed)
                && self.overload_pace(*source).is_some()
                && let Some(lateness) = self.progress.lateness.get_mut(source)
            {
                *lateness.misses.entry(primary).or_default() += 1;
            }
        }
    }

    /// Records whether other lanes took a third or more of a full batch while this replica's `own` lane was busy.
    pub(super) fn note_crowding(&mut self, own: Amount, total: Amount) {
        let Amount { requests, bytes } = total.scaled(2, 3);
        self.progress.is_crowded = (total.requests >= self.config.max_batch_requests
            && own.requests <= requests)
            || (total.bytes >= self.config.max_batch_bytes / 2 && own.bytes <= bytes);
    }

    /// Returns true if a further request in this replica's own lane might not be executed in time. The application
    /// should then refuse its clients' requests.
    ///
    /// Beside f flooders and their relays, a lane gets more than 1/(f + 2) of the council's rate. One timeout then
    /// clears the requests that arrive in 2/(f + 2) timeouts at half of that rate.
    #[doc(hidden)]
    #[must_use]
    pub fn is_overloaded(&self) -> bool {
        let own = Source::Member(self.voter.id);
        let Some(lane) = self.requests.lanes.get(&own) else { return false };
        let timeout = self.config.view_change_timeout;
        let now = self.now.elapsed;
        let turn = timeout.saturating_mul(TURN_TIMEOUTS);
        let short = timeout.saturating_mul(2) / (self.council.max_faulty() as u64 + 2);

        let max_age = if self.progress.is_crowded {
            short.saturating_add(self.progress.withheld).min(turn)
        } else {
            turn
        };
        // The pace may be that of a faulty primary, whose backlog this one is clearing.
        let is_untimed = self.is_active()
            && lane.wait(now) >= short
            && !lane.is_recovering(turn, now)
            && self.overload_pace(own).is_some_and(|pace| lane.span() >= lane.places_in(pace));
        lane.span() > self.config.max_batch_requests as u64
            && (lane.age(now) >= max_age || is_untimed)
            && self.has_quorum()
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
