//! A member tells whether its own lane is overloaded or throttled. Only it knows what it has sent to the primary.
//!
//! Both look alike at first, so it [appeals](super::appeals) for another primary. If f others were late too, then either
//! one of them was honest and the lane is overloaded, or the present primary is honest. A new view helps in neither case.
//! The present primary must still reach half of their pace, because it may have caused the overload by a flood. So
//! the maximum wait holds for as many requests as they executed in a timeout, and the member accepts no more.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use super::Replica;
use crate::{
    ReplicaId,
    requests::{Amount, Source},
};

/// The primaries that were late with this replica's own lane.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Lateness {
    primaries: BTreeSet<ReplicaId>,
    /// The most that one of them executed in an initial timeout.
    pace: Amount,
    /// Number of times that each later primary has missed the pace.
    misses: BTreeMap<ReplicaId, u32>,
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
}

impl Replica {
    /// If a lane is this replica's and f other primaries were late with it, returns the amount that the present one must
    /// execute in two timeouts.
    pub(super) fn overload_pace(&self, source: Source) -> Option<Amount> {
        let lateness = self.progress.lateness.as_ref().filter(|_| source == self.own_lane())?;
        let primary = self.primary();
        let others = lateness.primaries.iter().filter(|late| **late != primary);
        let max_faulty = self.council.max_faulty();
        (others.count() >= max_faulty).then(|| lateness.pace_for(primary, max_faulty))
    }

    /// Returns true if any late request in this lane counts against the primary.
    pub(super) fn is_strict(&self, source: Source) -> bool {
        self.has_credit(source) && self.overload_pace(source).is_none()
    }

    /// Measures the pace of this replica's lane while it is late. A council that stands still shows nothing about it.
    pub(super) fn measure_lateness(&mut self) {
        let now = self.now.elapsed;
        let timeout = self.config.view_change_timeout;
        let own = self.own_lane();
        let is_open = self.appeals.late.contains(&self.voter.id);
        self.progress.lateness.take_if(|lateness| lateness.until <= now && !is_open);

        let Some(lane) = self.requests.lanes.get_mut(&own) else { return };
        lane.measure_after(timeout, now);
        let pace = lane.pace(timeout, now);

        // After a rejoin or a pause of this replica, a lane is late before its pace is known. An honest primary would
        // be recorded with a pace of zero, which excuses any other.
        let observed = self.progress.turns.delay + lane.wait(now).min(timeout) + lane.measured_for(now);
        let is_measured = observed >= timeout.saturating_mul(7) / 4;

        // The appeal of another member may end the view a little earlier.
        let is_late = lane.wait(now) >= self.max_wait(own).saturating_sub(timeout / 8);
        let is_moving = self.is_active() && now.saturating_sub(self.progress.delivered_at) < self.timeout();
        if is_late && is_moving && is_measured {
            self.note_pace(pace);
        }
    }

    /// Records the pace of a primary that is late with this replica's lane, unless f others were late already.
    pub(super) fn note_pace(&mut self, pace: Amount) {
        if !self.is_strict(self.own_lane()) {
            return;
        }
        let primary = self.primary();
        let until = self.end_of_memory();

        let lateness = self.progress.lateness.get_or_insert_default();
        lateness.primaries.insert(primary);
        lateness.pace = lateness.pace.at_least(pace);
        lateness.until = until;
    }

    /// Records that an overload has lasted under a further primary, which excuses the first f too.
    pub(super) fn confirm_overload(&mut self, pace: Amount) {
        let primary = self.primary();
        if let Some(lateness) = &mut self.progress.lateness
            && lateness.primaries.insert(primary)
        {
            lateness.pace = lateness.pace.at_least(pace);
        }
    }

    /// Records that the primary has failed a lane. If it has missed a pace, the council may have become slower.
    pub(super) fn note_late(&mut self, lane: ReplicaId) {
        let primary = self.primary();
        if self.appeals.late.insert(lane)
            && self.overload_pace(Source::Member(lane)).is_some()
            && let Some(lateness) = &mut self.progress.lateness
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
}
