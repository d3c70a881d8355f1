//! Supervision of the primary: the progress that it must make to remain primary (section 4.4 of the TOCS
//! paper, with additions).
//!
//! Only requests that are waiting here and were [forwarded](super::fairness) count, so a primary gains nothing by
//! ordering old requests again. It must execute one of them within [about a timeout](Replica::max_idle), and from every lane
//!
//! - within two timeouts all that were waiting at the beginning of that time, or a fair share of a full
//!   batch,
//! - the oldest one within eight timeouts of its becoming the oldest,
//! - each one within [a maximum wait](super::deadlines) if the lane is a member's, or before too many later ones if its
//!   source is unknown.
//!
//! A member's lane that falls short leads to an [appeal](super::appeals), and anything else to a complaint.
//!
//! These clocks stand still while this replica copies batches that were decided without it. Only the maximum wait
//! runs on, and is judged once the replica is up to date: a primary could otherwise stop the backups' clocks in turn.

use alloc::collections::{BTreeMap, VecDeque};

use super::{
    Mode, Replica, ViewChangeReason, congestion::Trial, overload::Lateness, turns::Turns, watch::Watch,
};
use crate::{
    Epoch, RequestDigest, Sequence, View,
    requests::{Amount, Lane, Source},
};

/// Number of timeouts after which a doubled timeout is halved, however long batches take.
const DECAY_TIMEOUTS: u64 = 32;
/// Maximum number of times that this period is doubled, on a network that needs the longer timeout.
const MAX_FAILED_DECAYS: u32 = 6;

/// The progress timer and the current timeout.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Progress {
    /// Start of the current wait: time since which requests are waiting and none of them was executed.
    pub(super) idle_since: Option<u64>,
    pub(super) watches: BTreeMap<Source, Watch>,
    pub(super) lateness: Option<Lateness>,
    pub(super) turns: Turns,
    pub(super) trials: BTreeMap<Source, Trial>,
    /// Times and lengths of the latest batches.
    pub(super) recent: VecDeque<(u64, usize)>,
    /// True if this replica's own lane has to share full batches with others.
    pub(super) is_crowded: bool,
    /// True if the primary orders requests as they arrive, so that one lane may wait for another.
    pub(super) primary_lacks_lanes: bool,
    /// Time at which the application received the decision that it is executing. The primary is not
    /// responsible for the duration of the execution.
    pub(super) delivered_at: u64,
    /// Number of times that the timeout is doubled. It increases with view changes, and decreases
    /// as far as the execution times of batches allow.
    doublings: u32,
    /// Number of views that were called for since the timeout was last doubled, or a batch was fast.
    tries: usize,
    /// Time at which the timeout was last doubled, or halved because of its age.
    doubled_at: u64,
    /// True if the timeout was halved because of its age since the last view change.
    has_decayed: bool,
    /// Number of such halvings that a view change followed, since a batch was last fast.
    failed_decays: u32,
    /// Number of this replica's calls for a new view, and the reason for the last one.
    pub(super) calls: (u64, Option<ViewChangeReason>),
    /// This replica's last complaint.
    pub(super) complaint: Option<(Epoch, View, ViewChangeReason)>,
    /// Number of views about which this replica has complained.
    pub(super) complaints: u64,
}

impl Progress {
    /// Resets the expectations when a view or epoch ends. The timeout is kept.
    pub(super) fn stop(&mut self) {
        self.idle_since = None;
        self.watches.clear();
    }

    /// Resets the expectations and the timeout.
    pub(super) fn reset(&mut self) {
        self.stop();
        self.doublings = 0;
        self.tries = 0;
    }

    /// Extends the deadlines by the time since `from`, and the maximum waits by the time since `waits_from`.
    fn grant(&mut self, from: u64, waits_from: u64, now: u64) {
        postpone(self.watches.values_mut().flat_map(Watch::starts).chain(&mut self.idle_since), from, now);
        postpone(self.watches.values_mut().flat_map(Watch::starts_of_waits), waits_from, now);
    }
}

/// Takes the time from `from` to `now` off running timers.
fn postpone<'a>(starts: impl Iterator<Item = &'a mut u64>, from: u64, now: u64) {
    if from < now {
        for since in starts {
            *since += now.saturating_sub(from.max(*since));
        }
    }
}

impl Replica {
    pub(super) fn timeout(&self) -> u64 {
        self.timeout_doubled(self.progress.doublings)
    }

    fn timeout_doubled(&self, times: u32) -> u64 {
        let factor = 1_u64.checked_shl(times).unwrap_or(u64::MAX);
        let doubled = self.config.view_change_timeout.saturating_mul(factor);
        doubled.clamp(self.config.view_change_timeout, self.config.max_view_change_timeout)
    }

    /// Doubles the timeout with every fth view change, so that faulty primaries in a row cost the same time each.
    pub(super) fn lengthen_timeout(&mut self) {
        if core::mem::take(&mut self.progress.has_decayed) {
            self.progress.failed_decays = MAX_FAILED_DECAYS.min(self.progress.failed_decays + 1);
        }
        self.progress.doubled_at = self.now.elapsed;
        self.progress.tries += 1;
        let is_due = self.progress.tries >= self.council.max_faulty();
        if is_due && self.timeout() < self.config.max_view_change_timeout {
            self.progress.tries = 0;
            self.progress.doublings += 1;
        }
    }

    /// Shortens the timeout after a batch was executed, to the shortest that is at least twice as long as the
    /// batch took since its proposal. On a healthy network this is the initial timeout, after the first
    /// batch. On a network that is slower than the configured timeout it stays long enough; resetting it
    /// completely would cause a view change for every batch.
    ///
    /// A primary can't keep the timeout long by delaying proposals, because that time does not count. A batch
    /// that was learned from its proof does not show how long agreement takes.
    fn shorten_timeout(&mut self, sequence: Sequence) {
        let Some(proposal) = self.slots.get(&sequence).and_then(|slot| slot.proposal.as_ref()) else {
            return;
        };
        // Two rounds of messages follow a proposal, and up to two messages lie between a request's arrival
        // and its proposal.
        let needed = 2 * self.now.elapsed.saturating_sub(proposal.since);
        let enough = (0..self.progress.doublings).find(|times| self.timeout_doubled(*times) >= needed);
        self.progress.doublings = enough.unwrap_or(self.progress.doublings);
        if needed <= self.config.view_change_timeout {
            self.progress.has_decayed = false;
            self.progress.failed_decays = 0;
            self.progress.tries = 0;
        }
    }

    /// Halves a timeout that has been doubled for long. A faulty primary can make every batch look slow, by proposing
    /// it early and withholding a body or a vote.
    fn decay_timeout(&mut self) {
        let age = self.now.elapsed.saturating_sub(self.progress.doubled_at);
        let period = self.timeout().saturating_mul(DECAY_TIMEOUTS << self.progress.failed_decays);
        if self.progress.doublings > 0 && age >= period {
            self.progress.has_decayed = true;
            self.progress.doublings -= 1;
            self.progress.doubled_at = self.now.elapsed;
        }
    }

    /// Removes the requests of a decision that is passed to the application, and credits them to their lanes.
    pub(super) fn note_delivery(&mut self, requests: &[RequestDigest], was_copied: bool) {
        let removed = self.requests.remove(requests, was_copied);
        let mut total = Amount::default();
        for (_, amount) in &removed {
            total += *amount;
        }
        for (source, amount) in removed {
            if let Some(trial) = self.progress.trials.get_mut(&source) {
                trial.credit(amount);
            }
            if source == self.own_lane() {
                // A request that waited in several lanes takes only one place in the batch.
                let places = total.requests.min(requests.len());
                self.note_crowding(amount, total.scaled(places as u64, total.requests as u64));
            }
            if let Some(watch) = self.progress.watches.get_mut(&source) {
                watch.executed += if self.progress.primary_lacks_lanes { total } else { amount };
            }
        }

        self.progress.delivered_at = self.now.elapsed;
        self.progress.turns.yielded = 0;
        if self.limits_proposals {
            self.note_rate(requests.len());
        }
        if total.requests > 0 || !self.requests.any_forwarded() {
            self.progress.idle_since = None;
        }
    }

    pub(super) fn note_execution(&mut self, sequence: Sequence) {
        self.shorten_timeout(sequence);
        self.decay_timeout();
        self.progress.grant(self.progress.delivered_at, self.progress.delivered_at, self.now.elapsed);
    }

    /// Returns true if an honest member has executed the next batch, and this replica has not voted for it.
    ///
    /// Waiting requests may then be executed everywhere else, in a view that works. A faulty primary gains
    /// little by leaving members out: the f + 1 honest members that voted for its latest batch hold all earlier
    /// ones, so their clocks run.
    pub(super) fn is_copying(&self) -> bool {
        self.slots.get(&self.delivered.next()).is_none_or(|slot| slot.accepted_batch().is_none())
            && self.members_ahead().count() > self.council.max_faulty()
    }

    /// Returns true unless f + 1 members have executed a batch that this replica has yet to vote for. Every decision
    /// takes f + 1 honest members that are up to date.
    pub(super) fn is_up_to_date(&self) -> bool {
        let is_unseen =
            |sequence| self.slots.get(&sequence).is_none_or(|slot| slot.accepted_batch().is_none());
        self.members_ahead().filter(|(_, executed)| is_unseen(*executed)).count() <= self.council.max_faulty()
    }

    fn is_waiting_for_progress(&self) -> bool {
        // At the end of an epoch, the primary has nothing left to do.
        if self.epoch.ending.is_some() {
            return false;
        }
        self.requests.any_forwarded()
            || self.slots.range(self.delivered.next()..).any(|(_, slot)| slot.proposal.is_some())
    }

    /// Returns the time at which to give up on the primary. Without links to a quorum, a call for a new view
    /// could not succeed, so none is made.
    pub(super) fn progress_deadline(&self) -> Option<u64> {
        if !self.has_quorum() || (self.own_complaint().is_some() && self.can_complain()) {
            return None;
        }
        match self.mode {
            Mode::Following | Mode::Retired => None,
            Mode::Changing { deadline } => deadline,
            Mode::Active if self.epoch.ending.is_some() || self.delivered != self.executed => None,
            Mode::Active if self.is_copying() => None,
            Mode::Active => self.execution_deadline(),
        }
    }

    /// Returns the time at which the primary will have executed too little.
    pub(super) fn execution_deadline(&self) -> Option<u64> {
        let stuck = self.progress.idle_since.map(|since| since.saturating_add(self.max_idle()));
        [stuck, self.starvation_deadline()].into_iter().flatten().min()
    }

    /// Returns the time within which some request must be executed. The timeout covers four messages, but a member that
    /// hides its request makes backups ask for the body, which takes two more. Lanes limit what a primary gains by that.
    fn max_idle(&self) -> u64 {
        let is_proposed = self.slots.get(&self.delivered.next()).is_some_and(|slot| slot.proposal.is_some());
        let round_trip = if self.limits_proposals && is_proposed { self.timeout() / 2 } else { 0 };
        self.timeout().saturating_add(round_trip)
    }

    /// Returns the time at which the primary will have left out a request of unknown source, or all but a few, for too long.
    fn starvation_deadline(&self) -> Option<u64> {
        let timeout = self.timeout();
        let overtaken = self.requests.lanes.get(&Source::Unknown).and_then(Lane::starved_since);
        let overtaken = overtaken.map(|since| since.saturating_add(timeout.saturating_mul(2)));
        self.lane_deadline(Source::Unknown).into_iter().chain(overtaken).min()
    }

    /// Extends all deadlines if this replica is stepped late, because it was stopped or lacked processor
    /// time. This delay is not the primary's fault.
    pub(super) fn forgive_lateness(&mut self, now: u64) {
        let due = self.next_deadline();
        self.progress.grant(if self.is_copying() { self.now.elapsed } else { due }, due, now);
        if let Some(fetching) = &mut self.lag.fetching {
            fetching.grant(now.saturating_sub(due));
        }
        if let Mode::Changing { deadline: Some(deadline) } = &mut self.mode {
            *deadline = deadline.saturating_add(now.saturating_sub(due));
        }
    }

    pub(super) fn watch_progress(&mut self) {
        let now = self.now.elapsed;
        self.skip_needless_forwarding();
        if !self.is_waiting_for_progress() || !self.has_quorum() {
            self.progress.stop();
        } else if self.progress.idle_since.is_none() {
            self.progress.idle_since = Some(now);
            self.next_status = self.next_status.min(now + self.config.status_interval);
        }
        self.measure_lateness();
        self.watch_lanes();
        if self.progress_deadline().is_some_and(|deadline| deadline <= now) {
            let is_starved = self.starvation_deadline().is_some_and(|deadline| deadline <= now);
            let reason = match self.mode {
                Mode::Changing { .. } => ViewChangeReason::NewViewTimeout,
                Mode::Active if is_starved => ViewChangeReason::Starvation,
                Mode::Active | Mode::Following | Mode::Retired => ViewChangeReason::NoProgress,
            };
            self.give_up_on_primary(reason);
        }
        self.watch_congestion();
    }
}
