//! The timer for progress, and the length of the timeout (section 4.4 of the TOCS paper).
//!
//! While requests wait here, the primary must execute one of them within [about a timeout](Replica::max_idle), so it
//! gains nothing by ordering old requests again. Its [term](super::term) limits the wait of each single request.
//!
//! The timer stands still while this replica copies batches that were decided without it. The term runs on, and is
//! judged afterwards: a primary could otherwise stop the backups' clocks in turn.

use super::{Mode, Replica, ViewChangeReason};
use crate::{Epoch, RequestDigest, Sequence, View};

/// Number of timeouts after which a doubled timeout is halved, however long batches take.
const DECAY_TIMEOUTS: u64 = 32;
/// Maximum number of times that this period is doubled, on a network that needs the longer timeout.
const MAX_FAILED_DECAYS: u32 = 6;

/// The progress timer and the current timeout.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Progress {
    /// Start of the current wait: time since which requests are waiting and none of them was executed.
    idle_since: Option<u64>,
    /// Time at which the application received the decision that it is executing. The primary is not
    /// responsible for the duration of the execution.
    delivered_at: u64,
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
    }

    /// Resets the expectations and the timeout.
    pub(super) fn reset(&mut self) {
        self.stop();
        self.doublings = 0;
        self.tries = 0;
    }

    /// Takes the time from `from` to `now` off the timer.
    fn grant(&mut self, from: u64, now: u64) {
        if let Some(since) = &mut self.idle_since {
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

    /// Returns true if the view ends for lack of progress. No other end suggests that the timeout is too short.
    pub(super) fn ends_without_progress(&self, reason: ViewChangeReason) -> bool {
        match reason {
            ViewChangeReason::NoProgress | ViewChangeReason::NewViewTimeout => true,
            ViewChangeReason::Starvation | ViewChangeReason::Joined => {
                self.now.elapsed - self.progress.delivered_at >= self.timeout() && !self.is_passed_over()
            }
        }
    }

    /// Doubles the timeout with every fth call, so that faulty primaries in a row cost the same time each.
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

    /// Removes the requests of a decision that is passed to the application.
    pub(super) fn note_delivery(&mut self, requests: &[RequestDigest]) {
        self.progress.delivered_at = self.now.elapsed;
        if self.requests.remove(requests) || self.requests.is_empty() {
            self.progress.stop();
        }
    }

    pub(super) fn note_execution(&mut self, sequence: Sequence) {
        self.shorten_timeout(sequence);
        self.decay_timeout();
        self.progress.grant(self.progress.delivered_at, self.now.elapsed);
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

    fn is_waiting_for_progress(&self) -> bool {
        // At the end of an epoch, the primary has nothing left to do.
        if self.epoch.ending.is_some() {
            return false;
        }
        !self.requests.is_empty()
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
            Mode::Changing { deadline } => Some(deadline?.min(self.term_deadline().unwrap_or(u64::MAX))),
            Mode::Active if self.epoch.ending.is_some() || self.delivered != self.executed => None,
            Mode::Active if self.is_copying() => None,
            Mode::Active => self.idle_deadline().into_iter().chain(self.term_deadline()).min(),
        }
    }

    /// Returns the time for which requests have been waiting in this view while none was executed, in milliseconds.
    #[doc(hidden)]
    #[must_use]
    pub fn stalled_for(&self) -> u64 {
        self.stall_at(self.now.elapsed)
    }

    /// Like [`stalled_for`](Self::stalled_for), at a time after the replica's last step.
    #[doc(hidden)]
    #[must_use]
    pub fn stall_at(&self, now: u64) -> u64 {
        self.progress.idle_since.map_or(0, |since| now.saturating_sub(since))
    }

    /// Returns the time at which the primary will have executed nothing for too long.
    pub(super) fn idle_deadline(&self) -> Option<u64> {
        self.progress.idle_since.map(|since| since.saturating_add(self.max_idle()))
    }

    /// Returns the time within which some request must be executed. A proposed batch gets half a timeout more, because
    /// backups wait that long before they ask for a missing body.
    fn max_idle(&self) -> u64 {
        let is_proposed = self.slots.get(&self.delivered.next()).is_some_and(|slot| slot.proposal.is_some());
        let for_bodies = if self.limits_proposals && is_proposed { self.timeout() / 2 } else { 0 };
        self.timeout().saturating_add(for_bodies)
    }

    /// Extends all deadlines if this replica is stepped late, because it was stopped or lacked processor
    /// time. This delay is not the primary's fault.
    pub(super) fn forgive_lateness(&mut self, now: u64) {
        let due = self.next_deadline();
        self.progress.grant(if self.is_copying() { self.now.elapsed } else { due }, now);
        self.stop_term_clock(due, now);
        if let Some(fetching) = &mut self.lag.fetching {
            fetching.grant(now.saturating_sub(due));
        }
        if let Mode::Changing { deadline: Some(deadline) } = &mut self.mode {
            *deadline = deadline.saturating_add(now.saturating_sub(due));
        }
    }

    pub(super) fn watch_progress(&mut self) {
        let now = self.now.elapsed;
        if !self.is_waiting_for_progress() || !self.has_quorum() {
            self.progress.stop();
        } else if self.progress.idle_since.is_none() {
            self.progress.idle_since = Some(now);
            self.next_status = self.next_status.min(now + self.config.status_interval);
        }
        if self.progress_deadline().is_some_and(|deadline| deadline <= now) {
            let is_due = |deadline: Option<u64>| deadline.is_some_and(|deadline| deadline <= now);
            let reason = match self.mode {
                Mode::Changing { deadline } if is_due(deadline) => ViewChangeReason::NewViewTimeout,
                Mode::Active if is_due(self.idle_deadline()) => ViewChangeReason::NoProgress,
                _ => ViewChangeReason::Starvation,
            };
            self.give_up_on_primary(reason);
        }
    }
}
