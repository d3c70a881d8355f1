//! The timer for progress: a replica gives up on a primary that executes nothing (section 4.4 of the TOCS paper).
//!
//! While requests wait here, the primary must execute one of them within [about a timeout](Replica::max_idle), so it
//! gains nothing by ordering old requests again. Its [term](super::term) limits the wait of each single request.
//!
//! The timer stands still while this replica copies batches that were decided without it. The term runs on, and is
//! judged afterwards: a primary could otherwise stop the backups' clocks in turn.

use super::{Mode, Replica, ViewChangeReason, timeout::Timeout};
use crate::{Epoch, RequestDigest, Sequence, View, slot::Proposal};

/// The progress timer, and the occasions on which this replica has given up on a primary.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Progress {
    /// Time since which requests are waiting and none of them was executed, or `None` while the timer is stopped.
    idle_since: Option<u64>,
    /// Time at which the application received its latest decision.
    delivered_at: u64,
    pub(super) timeout: Timeout,
    /// Number of this replica's calls for a new view.
    pub(super) calls: u64,
    /// The reason for the last of these calls.
    pub(super) last_call: Option<ViewChangeReason>,
    /// Number of views about which this replica has complained.
    pub(super) complaints: u64,
    /// The last of these complaints.
    pub(super) complaint: Option<(Epoch, View, ViewChangeReason)>,
}

impl Progress {
    /// Stops the timer. It starts from zero once requests are waiting.
    pub(super) const fn stop(&mut self) {
        self.idle_since = None;
    }

    /// Takes the time from `from` to `now` off the timer, because the primary is not responsible for it.
    fn forgive(&mut self, from: u64, now: u64) {
        if let Some(since) = &mut self.idle_since {
            let counted_from = from.max(*since);
            *since += now.saturating_sub(counted_from);
        }
    }
}

/// The timer's inputs.
impl Replica {
    /// Extends all deadlines before a step at `now`, if that is late because this replica was stopped or lacked processor
    /// time.
    pub(super) fn forgive_lateness(&mut self, now: u64) {
        let due = self.next_deadline();
        let lateness = now.saturating_sub(due);

        // While this replica copies batches, none of the time since its last step counts.
        let forgiven_from = if self.is_copying() { self.now.elapsed } else { due };
        self.progress.forgive(forgiven_from, now);
        self.stop_term_clock(due, now);
        if let Some(fetching) = &mut self.lag.fetching {
            fetching.grant(lateness);
        }
        if let Mode::Changing { deadline: Some(deadline) } = &mut self.mode {
            *deadline = deadline.saturating_add(lateness);
        }
    }

    /// Removes the requests of a decision that is passed to the application.
    pub(super) fn note_delivery(&mut self, requests: &[RequestDigest]) {
        self.progress.delivered_at = self.now.elapsed;
        let has_served_any = self.requests.remove(requests);
        if has_served_any || self.requests.is_empty() {
            self.progress.stop();
        }
    }

    /// Shortens the timeout after a batch, and takes the duration of its execution off the timer.
    pub(super) fn note_execution(&mut self, sequence: Sequence) {
        let now = self.now.elapsed;
        // A batch that was learned from its proof does not show how long agreement takes. The time before a proposal
        // doesn't count either, or a primary could keep the timeout long by proposing late.
        if let Some(proposal) = self.proposal_at(sequence) {
            let took = now.saturating_sub(proposal.since);
            self.progress.timeout.note_batch(&self.config, took);
        }
        self.progress.timeout.decay(&self.config, now);
        self.progress.forgive(self.progress.delivered_at, now);
    }

    /// Records a call for a new view, which may lengthen the timeout.
    pub(super) fn note_call(&mut self, reason: ViewChangeReason) {
        if self.ends_without_progress(reason) {
            self.progress.timeout.note_failed_view(&self.config, self.council.max_faulty(), self.now.elapsed);
        }
        self.progress.calls += 1;
        self.progress.last_call = Some(reason);
        self.progress.stop();
    }

    /// Returns true if the view ends for lack of progress. No other end suggests that the timeout is too short.
    fn ends_without_progress(&self, reason: ViewChangeReason) -> bool {
        match reason {
            ViewChangeReason::NoProgress | ViewChangeReason::NewViewTimeout => true,
            ViewChangeReason::Starvation | ViewChangeReason::Joined => {
                let has_stalled = self.now.elapsed - self.progress.delivered_at >= self.timeout();
                has_stalled && !self.is_passed_over()
            }
        }
    }

    /// Starts or stops the timer at the end of a step, and gives up on the primary if its time is up.
    pub(super) fn watch_progress(&mut self) {
        let now = self.now.elapsed;
        if !self.is_waiting_for_progress() || !self.has_quorum() {
            self.progress.stop();
        } else if self.progress.idle_since.is_none() {
            self.progress.idle_since = Some(now);
            // An idle replica sends its status rarely, but only a status brings back lost messages.
            self.next_status = self.next_status.min(now + self.config.status_interval);
        }

        if !has_passed(self.progress_deadline(), now) {
            return;
        }
        let reason = match self.mode {
            Mode::Changing { deadline } if has_passed(deadline, now) => ViewChangeReason::NewViewTimeout,
            Mode::Active if has_passed(self.idle_deadline(), now) => ViewChangeReason::NoProgress,
            // The only other deadline is the end of the term.
            _ => ViewChangeReason::Starvation,
        };
        self.give_up_on_primary(reason);
    }

    fn is_waiting_for_progress(&self) -> bool {
        // At the end of an epoch, the primary has nothing left to do.
        if self.epoch.ending.is_some() {
            return false;
        }
        let mut open_slots = self.slots.range(self.delivered.next()..);
        !self.requests.is_empty() || open_slots.any(|(_, slot)| slot.proposal.is_some())
    }
}

/// The timer's deadlines. All times are in milliseconds.
impl Replica {
    pub(super) fn timeout(&self) -> u64 {
        self.progress.timeout.length(&self.config)
    }

    /// Returns the time at which to give up on the primary, if there is one.
    pub(super) fn progress_deadline(&self) -> Option<u64> {
        // Without links to a quorum, a call for a new view could not succeed. An epoch that is over needs none.
        if !self.has_quorum() || self.is_epoch_over() {
            return None;
        }
        // A complaint holds until the view ends.
        if self.own_complaint().is_some() {
            return None;
        }

        match self.mode {
            // No time runs before a quorum has called for the view.
            Mode::Changing { deadline: None } | Mode::Following | Mode::Retired => None,
            Mode::Changing { deadline } => earlier(deadline, self.term_deadline()),
            Mode::Active => {
                let is_executing = self.delivered != self.executed;
                if self.epoch.ending.is_some() || is_executing || self.is_copying() {
                    return None;
                }
                self.primary_deadline()
            }
        }
    }

    /// Returns the time at which an active primary will have been idle for too long, or will have served its term.
    pub(super) fn primary_deadline(&self) -> Option<u64> {
        earlier(self.idle_deadline(), self.term_deadline())
    }

    /// Returns the time at which the primary will have executed nothing for too long.
    pub(super) fn idle_deadline(&self) -> Option<u64> {
        let since = self.progress.idle_since?;
        Some(since.saturating_add(self.max_idle()))
    }

    /// Returns the time within which some request must be executed.
    fn max_idle(&self) -> u64 {
        let timeout = self.timeout();
        // Backups wait for half a timeout before they ask for a body that a proposed batch lacks.
        let may_wait_for_bodies = self.proposal_at(self.delivered.next()).is_some();
        if may_wait_for_bodies { timeout.saturating_add(timeout / 2) } else { timeout }
    }

    /// Returns true if an honest member has executed the next batch, and this replica has not voted for it.
    ///
    /// Waiting requests may then be executed everywhere else, in a view that works. A faulty primary gains
    /// little by leaving members out: the f + 1 honest members that voted for its latest batch hold all earlier
    /// ones, so their clocks run.
    pub(super) fn is_copying(&self) -> bool {
        let next = self.slots.get(&self.delivered.next());
        let has_voted = next.is_some_and(|slot| slot.accepted_batch().is_some());
        !has_voted && self.members_ahead().count() > self.council.max_faulty()
    }

    fn proposal_at(&self, sequence: Sequence) -> Option<&Proposal> {
        self.slots.get(&sequence)?.proposal.as_ref()
    }

    /// Returns the time for which requests have been waiting in this view while none was executed, in milliseconds. `now` is on
    /// the clock of [`Now::elapsed`](crate::Now::elapsed).
    #[must_use]
    pub fn stalled_for(&self, now: u64) -> u64 {
        self.progress.idle_since.map_or(0, |since| now.saturating_sub(since))
    }
}

/// Returns the earlier of two deadlines, where `None` means never.
fn earlier(one: Option<u64>, other: Option<u64>) -> Option<u64> {
    match (one, other) {
        (Some(one), Some(other)) => Some(one.min(other)),
        _ => one.or(other),
    }
}

pub(super) fn has_passed(deadline: Option<u64>, now: u64) -> bool {
    deadline.is_some_and(|deadline| deadline <= now)
}
