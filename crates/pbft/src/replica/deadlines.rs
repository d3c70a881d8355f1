//! The deadline of each lane. A member's lane that misses it is late, which may lead to an [appeal](super::appeals).

use alloc::vec::Vec;

use super::{Replica, watch::Watch};
use crate::{
    ReplicaId,
    requests::{Lane, Source},
};

/// A primary whose queue exceeds one batch must execute at least the full batch divided by this number within
/// two timeouts. A full batch is not required, because members may have different batch limits.
const FAIR_SHARE: usize = 4;

impl Replica {
    pub(super) const fn own_lane(&self) -> Source {
        Source::Member(self.voter.id)
    }

    /// Returns the time within which the primary must execute each [timed](Self::timed_places) request of a lane.
    pub(super) fn max_wait(&self, source: Source) -> u64 {
        let used = self.requests.lanes.get(&source).map_or(0, |lane| self.wait_for_new_view(lane));
        self.config.view_change_timeout.saturating_mul(2).max(self.timeout()) - used
    }

    /// Returns the number of places at the front of a lane whose requests have a maximum wait once they are forwarded.
    fn timed_places(&self, source: Source, lane: &Lane) -> u64 {
        if !self.has_credit(source) {
            return 0;
        }
        self.overload_pace(source).map_or(u64::MAX, |pace| lane.places_in(pace))
    }

    /// Returns the time at which the primary will have failed a lane.
    pub(super) fn lane_deadline(&self, source: Source) -> Option<u64> {
        let watch = self.progress.watches.get(&source)?;
        let is_timed = self.timed_places(source, self.requests.lanes.get(&source)?) > 0;
        let max_wait = if is_timed { self.max_wait(source) } else { u64::MAX };
        Some(watch.deadline(self.lane_timeout(source), max_wait))
    }

    /// Returns true if the oldest request of a member's lane has been the oldest for far too long.
    pub(super) fn is_stuck(&self, lane: ReplicaId) -> bool {
        let source = Source::Member(lane);
        let is_stuck = |watch: &Watch| watch.stuck_at(self.lane_timeout(source)) <= self.now.elapsed;
        self.progress.watches.get(&source).is_some_and(is_stuck)
    }

    /// Returns the member of a lane, if this replica has yet to judge the primary by that lane. A backup that is behind
    /// judges only its own, since the others wait for its appeal.
    pub(super) fn judged_member(&self, source: Source) -> Option<ReplicaId> {
        let Source::Member(member) = source else { return None };
        let is_open =
            ![member, self.voter.id].contains(&self.primary()) && !self.appeals.late.contains(&member);
        let can_tell = || member == self.voter.id || (self.is_up_to_date() && !self.is_copying());
        (is_open && !self.is_passed_over() && can_tell()).then_some(member)
    }

    /// Returns the deadlines of the members' lanes that are not late yet.
    pub(super) fn open_deadlines(&self) -> impl Iterator<Item = (ReplicaId, u64)> {
        let is_waiting = self.is_active() && self.epoch.ending.is_none() && self.delivered == self.executed;
        let sources = self.progress.watches.keys().filter(move |_| is_waiting);
        sources.filter_map(|source| Some((self.judged_member(*source)?, self.lane_deadline(*source)?)))
    }

    /// Brings the timers of all lanes up to date, and records the lanes that are late. A relayed request is timed in
    /// the lane of its submitter.
    pub(super) fn watch_lanes(&mut self) {
        let now = self.now.elapsed;
        let parts = FAIR_SHARE * self.requests.busy().count().max(1);
        let share = self.full_batch().scaled(1, parts as u64);

        for (source, lane) in &self.requests.lanes {
            let is_watched = self.progress.idle_since.is_some() && !matches!(source, Source::Relay(_));
            if let Some(oldest) = lane.oldest_forwarded().filter(|_| is_watched) {
                let pace = self.overload_pace(*source).unwrap_or_default();
                let timed = self.timed_places(*source, lane);
                let watch = self.progress.watches.entry(*source).or_insert_with(|| Watch::new(now));
                watch.update(lane, oldest, share.at_least(pace), timed, now);
            } else {
                self.progress.watches.remove(source);
            }
        }

        let missed: Vec<_> = self.open_deadlines().filter(|(_, deadline)| *deadline <= now).collect();
        for (lane, _) in missed {
            self.note_late(lane);
        }
    }
}
