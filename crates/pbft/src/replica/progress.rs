//! Supervision of the primary: the progress that it must make to remain primary (section 4.4 of the TOCS
//! paper, with additions).
//!
//! Only requests that are waiting here count, so a primary gains nothing by ordering old requests again.
//! While some are waiting, it must execute
//!
//! - one of them within each timeout,
//! - within two timeouts all that were waiting at the beginning of that time, or a fair share of a full
//!   batch,
//! - the oldest one within eight timeouts of its becoming the oldest, and before too many later ones.
//!
//! These clocks stand still while this replica copies batches that were decided without it.

use super::{Mode, Replica, ViewChangeReason};
use crate::{Config, Epoch, Sequence, View, requests::Removed};

/// A primary whose queue exceeds one batch must execute at least the full batch divided by this number within
/// two timeouts. A full batch is not required, because members may have different batch limits.
const FAIR_SHARE: usize = 4;
/// Number of timeouts for which the oldest request may wait, however many others are executed meanwhile.
/// Members receive requests in different orders, so it need not be the primary's oldest.
const OLDEST_TIMEOUTS: u64 = 8;

/// The progress timer and the current timeout.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Progress {
    /// Start of the current wait: time since which requests are waiting and none of them was executed.
    idle_since: Option<u64>,
    goal: Option<Goal>,
    /// Arrival number of the oldest waiting request, and the time at which it became the oldest.
    oldest: Option<(u64, u64)>,
    /// Time at which the application received the decision that it is executing. The primary is not
    /// responsible for the duration of the execution.
    delivered_at: u64,
    /// Number of times that the timeout is doubled. It increases by one with each view change, and decreases
    /// as far as the execution times of batches allow.
    doublings: u32,
    /// Number of this replica's calls for a new view, and the reason for the last one.
    pub(super) calls: (u64, Option<ViewChangeReason>),
    /// This replica's last complaint.
    pub(super) complaint: Option<(Epoch, View, ViewChangeReason)>,
    /// Number of views about which this replica has complained.
    pub(super) complaints: u64,
}

/// Requests that must be executed within two timeouts.
#[derive(Clone, Hash, Debug)]
struct Goal {
    since: u64,
    /// Arrival number below which all requests belong to the goal.
    before: u64,
    /// All requests executed since the goal was set, of those that were waiting here.
    executed: Removed,
}

impl Progress {
    /// Resets the expectations when a view or epoch ends. The timeout is kept.
    pub(super) const fn stop(&mut self) {
        self.idle_since = None;
        self.goal = None;
        self.oldest = None;
    }

    /// Resets the expectations and the timeout.
    pub(super) const fn reset(&mut self) {
        self.stop();
        self.doublings = 0;
    }

    /// Extends all deadlines by the time from `from` to `now`, which the primary could not use.
    fn grant(&mut self, from: u64, now: u64) {
        let oldest = self.oldest.iter_mut().map(|(_, since)| since);
        let since = self.idle_since.iter_mut().chain(self.goal.iter_mut().map(|goal| &mut goal.since));
        since.chain(oldest).for_each(|since| *since += now.saturating_sub(from.max(*since)));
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

    pub(super) fn lengthen_timeout(&mut self) {
        if self.timeout() < self.config.max_view_change_timeout {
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
    }

    /// Records that a decision was passed to the application. `removed` are its requests that were waiting
    /// here.
    pub(super) fn note_delivery(&mut self, removed: Removed, was_copied: bool) {
        if was_copied {
            self.requests.excuse_overtaking(removed.requests);
        }
        self.progress.delivered_at = self.now.elapsed;
        if removed.requests > 0 || self.requests.is_empty() {
            self.progress.idle_since = None;
        }
        if let Some(goal) = &mut self.progress.goal {
            goal.executed += removed;
        }
    }

    pub(super) fn note_execution(&mut self, sequence: Sequence) {
        self.shorten_timeout(sequence);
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
            Mode::Changing { deadline } => deadline,
            Mode::Active if self.epoch.ending.is_some() || self.delivered != self.executed => None,
            Mode::Active if self.is_copying() => None,
            Mode::Active => self.execution_deadline(),
        }
    }

    /// Returns the time at which the primary will have executed too little.
    pub(super) fn execution_deadline(&self) -> Option<u64> {
        let stuck = self.progress.idle_since.map(|since| since.saturating_add(self.timeout()));
        [stuck, self.starvation_deadline()].into_iter().flatten().min()
    }

    /// Returns the time at which the primary will have left out a request, or all but a few, for too long.
    fn starvation_deadline(&self) -> Option<u64> {
        let after = |since: u64, timeouts: u64| since.saturating_add(timeouts.saturating_mul(self.timeout()));
        let overtaken = self.requests.starved_since().map(|since| after(since, 2));
        let goal = self.progress.goal.as_ref().map(|goal| after(goal.since, 2));
        let oldest = self.progress.oldest.map(|(_, since)| after(since, OLDEST_TIMEOUTS));
        [overtaken, goal, oldest].into_iter().flatten().min()
    }

    /// Extends all deadlines if this replica is stepped late, because it was stopped or lacked processor
    /// time. This delay is not the primary's fault.
    pub(super) fn forgive_lateness(&mut self, now: u64) {
        let due = self.next_deadline();
        self.progress.grant(if self.is_copying() { self.now.elapsed } else { due }, now);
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
        self.set_goal();
        if self.progress_deadline().is_some_and(|deadline| deadline <= now) {
            let is_starved = self.starvation_deadline().is_some_and(|deadline| deadline <= now);
            let reason = match self.mode {
                Mode::Changing { .. } => ViewChangeReason::NewViewTimeout,
                Mode::Active if is_starved => ViewChangeReason::Starvation,
                Mode::Active | Mode::Following | Mode::Retired => ViewChangeReason::NoProgress,
            };
            self.give_up_on_primary(reason);
        }
    }

    /// Sets the next goal if there is none or the last one is reached.
    fn set_goal(&mut self) {
        let oldest = self.requests.oldest().filter(|_| self.progress.idle_since.is_some());
        if self.progress.oldest.map(|(arrival, _)| arrival) != oldest {
            self.progress.oldest = oldest.map(|arrival| (arrival, self.now.elapsed));
        }
        let is_open = |goal: &Goal| {
            oldest.is_some_and(|oldest| oldest < goal.before) && !is_fair_share(&self.config, goal.executed)
        };
        if !self.progress.goal.as_ref().is_some_and(is_open) {
            self.progress.goal = oldest.map(|_| Goal {
                since: self.now.elapsed,
                before: self.requests.next_arrival(),
                executed: Removed::default(),
            });
        }
    }
}

const fn is_fair_share(config: &Config, executed: Removed) -> bool {
    executed.requests > 0
        && (executed.requests >= config.max_batch_requests / FAIR_SHARE
            || executed.bytes >= config.max_batch_bytes / FAIR_SHARE)
}
