//! A member refuses what its lane can't clear in time, and a primary answers for making it do so.
//!
//! Refusals keep waits short, so the timers of requests don't show a primary that feigns an overload. But all members
//! see that the lane is *congested*: nearly so long and old that its member refuses. Lasting congestion counts as
//! [lateness](super::overload), whatever its cause. The member appeals for other primaries, and holds later ones to their pace.

use alloc::vec::Vec;

use super::Replica;
use crate::{
    ReplicaId,
    requests::{Amount, Lane, Source},
};

/// Number of initial timeouts within which a primary has executed a request or is replaced.
const TURN_TIMEOUTS: u64 = 4;
/// Number of initial timeouts of congestion after which the primary is judged.
const TRIAL_TIMEOUTS: u64 = 10;
/// A trial lapses after this many times its length, so that rare bursts don't add up.
const LAPSE: u64 = 6;

/// The congestion of one lane under the present primary.
#[derive(Clone, Copy, Hash, Debug, Default)]
pub(super) struct Trial {
    began: u64,
    /// Time of the last step, if the lane was congested then.
    congested_at: Option<u64>,
    /// Total time of congestion.
    lasted: u64,
    /// The amount that was executed in that time.
    served: Amount,
}

impl Trial {
    pub(super) fn credit(&mut self, amount: Amount) {
        if self.congested_at.is_some() {
            self.served += amount;
        }
    }
}

impl Replica {
    /// Returns true if a further request in this replica's own lane might not be executed in time. The application
    /// should then refuse its clients' requests.
    #[doc(hidden)]
    #[must_use]
    pub fn is_overloaded(&self) -> bool {
        let own = Source::Member(self.voter.id);
        let Some(lane) = self.requests.lanes.get(&own) else { return false };
        let now = self.now.elapsed;
        let batch = self.full_batch();

        let is_full = lane.exceeds(batch) && lane.age(now) >= self.max_backlog();
        let is_slow = lane.span() > batch.requests as u64
            && (self.is_served_slowly(own, lane) || self.exceeds_share(lane));
        (is_full || is_slow) && self.has_quorum()
    }

    /// Returns the longest time whose requests a lane clears within [the bound](super::fairness) after faulty primaries.
    /// It is sure of an equal share, or of [half of each batch](Self::backlog) if only one member can be faulty.
    fn max_backlog(&self) -> u64 {
        let timeout = self.config.view_change_timeout;
        match self.council.max_faulty() as u64 {
            0 => timeout.saturating_mul(TURN_TIMEOUTS),
            // The half is certain only under the next primary, which a flood may replace after two timeouts.
            1 => timeout.saturating_mul(3) / 2,
            faulty => timeout.saturating_mul(3 * faulty) / (self.council.size() as u64 - 1),
        }
    }

    /// Returns the time whose requests a lane clears in one timeout, if they arrive at half of the council's rate.
    /// Beside f flooders and their relays, it gets more than 1/(f + 2) of that rate.
    fn short_backlog(&self) -> u64 {
        self.config.view_change_timeout.saturating_mul(2) / (self.council.max_faulty() as u64 + 2)
    }

    /// Returns true if this replica's `own` lane is behind while it shares full batches, or has more than is timed.
    fn is_served_slowly(&self, own: Source, lane: &Lane) -> bool {
        let now = self.now.elapsed;
        let turn = self.config.view_change_timeout.saturating_mul(TURN_TIMEOUTS);

        let is_crowded = self.progress.is_crowded && lane.age(now) >= self.short_backlog();
        // The pace may be that of a faulty primary, whose backlog this one is clearing.
        let is_untimed = self.is_active()
            && lane.wait(now) >= self.short_backlog()
            && !lane.is_recovering(turn, now)
            && self.overload_pace(own).is_some_and(|pace| lane.span() >= lane.places_in(pace));
        is_crowded || is_untimed
    }

    /// Returns true if another lane is far behind, and this replica's holds more than an equal share clears in one and a
    /// half timeouts. Clients that were refused elsewhere come at once, so the lane's age would show that too late.
    fn exceeds_share(&self, own: &Lane) -> bool {
        let others = self.requests.lanes.iter().filter(|(source, lane)| {
            matches!(source, Source::Member(id) if *id != self.voter.id)
                && lane.len() > self.config.max_batch_requests
        });
        let executed = || self.progress.recent.iter().map(|(_, len)| len).sum::<usize>();
        others.clone().any(|(_, lane)| lane.age(self.now.elapsed) >= self.max_backlog())
            && own.len() * (others.count() + 1) > executed() * 3 / 2
    }

    /// Records the length of a delivered batch, and forgets those that are a timeout older.
    pub(super) fn note_rate(&mut self, len: usize) {
        let now = self.now.elapsed;
        let recent = &mut self.progress.recent;
        while recent.pop_front_if(|(at, _)| now - *at >= self.config.view_change_timeout).is_some() {}
        match recent.back_mut() {
            Some((at, sum)) if *at == now => *sum += len,
            _ => recent.push_back((now, len)),
        }
    }

    /// Records whether other lanes took a third or more of a full batch while this replica's `own` lane was busy.
    pub(super) fn note_crowding(&mut self, own: Amount, total: Amount) {
        let Amount { requests, bytes } = total.scaled(2, 3);
        self.progress.is_crowded = (total.requests >= self.config.max_batch_requests
            && own.requests <= requests)
            || (total.bytes >= self.config.max_batch_bytes / 2 && own.bytes <= bytes);
    }

    /// Returns true if a lane's member may be refusing requests. It sees them earlier, hence the margins.
    fn is_congested(&self, lane: &Lane) -> bool {
        lane.exceeds(self.full_batch().scaled(1, 2))
            && lane.age(self.now.elapsed) >= self.short_backlog() / 4 * 3
    }

    /// Returns true if this replica's own lane may be congested only here, since the primary sends it proposals late.
    pub(super) fn is_kept_behind(&self) -> bool {
        let own = Source::Member(self.voter.id);
        self.requests.lanes.get(&own).is_some_and(|lane| self.is_congested(lane)) && !self.is_up_to_date()
    }

    /// Adds the time since the last step to the trials, and judges those that are over.
    pub(super) fn watch_congestion(&mut self) {
        if !self.has_quorum() {
            return self.progress.trials.clear();
        }
        let now = self.now.elapsed;
        let length = self.config.view_change_timeout.saturating_mul(TRIAL_TIMEOUTS).max(self.timeout());

        self.progress.trials.retain(|_, trial| {
            // A longer pause between two steps is not the primary's fault.
            trial.lasted +=
                trial.congested_at.take().map_or(0, |at| (now - at).min(self.config.status_interval));
            now - trial.began < length.saturating_mul(LAPSE)
        });

        let congested = self.requests.lanes.iter().filter(|(source, lane)| {
            self.is_active() && self.is_congested(lane) && self.has_credit(**source)
        });
        // A primary learns the pace of its own lane too, which saves it an appeal against its successor.
        let member =
            |source| if source == self.own_lane() { Some(self.voter.id) } else { self.judged_member(source) };
        let congested: Vec<_> = congested.filter_map(|(source, _)| member(*source)).collect();
        for lane in congested {
            self.continue_trial(lane, length);
        }
    }

    fn continue_trial(&mut self, lane: ReplicaId, length: u64) {
        let now = self.now.elapsed;
        let source = Source::Member(lane);
        let trial = self.progress.trials.entry(source).or_insert(Trial { began: now, ..Trial::default() });
        trial.congested_at = Some(now);
        let lasted = trial.lasted;
        let pace = trial.served.scaled(self.config.view_change_timeout, lasted);

        // The appeal of another member may end the view a little earlier.
        if lane == self.voter.id && lasted >= length / 4 * 3 {
            self.note_pace(pace);
        }
        if lasted < length {
            return;
        }

        // Flooders can cut a lane from half of the council's rate to about 1/(f + 2) of it, under any primary.
        self.progress.trials.remove(&source);
        let due = self.overload_pace(source).map(|due| due.scaled(2, self.council.max_faulty() as u64 + 2));
        let is_missed = due.is_none_or(|due| pace.requests < due.requests && pace.bytes < due.bytes);
        if is_missed && self.primary() != lane {
            self.note_late(lane);
        } else {
            self.confirm_overload(pace);
        }
    }
}
