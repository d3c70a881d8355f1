//! A primary's turn: it begins when a quorum calls for the view, and a rejoin doesn't grant a second one.
//!
//! Every view and epoch restarts the timers of waiting requests. A faulty member must not gain time by sending its
//! NewView late, nor by rejoining, which returns the council to view 0.

use alloc::collections::{BTreeMap, BTreeSet};

use super::{Mode, Replica, ViewChangeReason};
use crate::{
    ReplicaId, View,
    requests::{Lane, Source},
};

/// Number of initial timeouts by which a faulty member can delay a request. An older backlog is an overload.
const DELAY_TIMEOUTS: u64 = 5;

/// The time that primaries have had.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Turns {
    /// Time between a quorum's calls for this view and its NewView.
    delay: u64,
    /// The end of each member's last turn in which a request waited for a timeout.
    slow: BTreeMap<ReplicaId, u64>,
    /// Members that had such a turn with the requests that waited at the last rejoin.
    skipped: BTreeSet<ReplicaId>,
    /// Time of the last rejoin.
    rejoined_at: u64,
}

impl Replica {
    /// Records how long the primary took to begin a view.
    pub(super) fn begin_turn(&mut self, view: View) {
        self.progress.trials.clear();
        self.progress.turns.delay = if view == self.view { self.time_since_calls() } else { 0 };
    }

    /// Returns the time for which a quorum has been waiting for the NewView.
    fn time_since_calls(&self) -> u64 {
        let Mode::Changing { deadline: Some(deadline) } = self.mode else { return 0 };
        self.timeout().saturating_sub(deadline.saturating_sub(self.now.elapsed))
    }

    /// Returns the time for which a lane's oldest request waited for the NewView. The limit leaves every primary half
    /// a timeout to execute it.
    pub(super) fn wait_for_new_view(&self, lane: &Lane) -> u64 {
        let before_view = lane.age(self.now.elapsed).saturating_sub(lane.wait(self.now.elapsed));
        before_view.min(self.progress.turns.delay).min(self.config.view_change_timeout.saturating_mul(3) / 2)
    }

    /// Ends the primary's turn. Returns false if it was skipped, which shows nothing about the network.
    pub(super) fn end_turn(&mut self) -> bool {
        let now = self.now.elapsed;
        let primary = self.primary();
        let longest = self.requests.busy().map(|lane| lane.wait(now) + self.wait_for_new_view(lane)).max();
        // Until a view begins, the lanes show the waits under the previous primary.
        let used = if self.is_changing_view() { self.time_since_calls() } else { longest.unwrap_or(0) };
        if used >= self.config.view_change_timeout {
            self.progress.turns.slow.insert(primary, now);
        }

        self.progress.turns.delay = 0;
        self.progress.trials.clear();
        !self.progress.turns.skipped.remove(&primary)
    }

    /// Ends the last turn of an epoch.
    pub(super) fn end_turns(&mut self, is_rejoin: bool) {
        self.end_turn();

        let oldest = self.oldest_arrival();
        let turns = &mut self.progress.turns;
        turns.slow.retain(|_, ended| is_rejoin && *ended > oldest);
        turns.skipped = turns.slow.keys().copied().collect();
        turns.rejoined_at = self.now.elapsed;
    }

    /// Complains at once about a primary that had its turn before a rejoin, while requests from then still wait.
    pub(super) fn skip_second_turn(&mut self) {
        if self.progress.turns.skipped.is_empty() {
            return;
        }
        if self.oldest_arrival() >= self.progress.turns.rejoined_at {
            return self.progress.turns.skipped.clear();
        }

        let votes = self.is_active() || self.is_changing_view();
        let is_skipped = self.progress.turns.skipped.contains(&self.primary());
        if votes && is_skipped && self.own_complaint().is_none() {
            self.give_up_on_primary(ViewChangeReason::Starvation);
        }
    }

    /// Returns the lane that a slow primary has kept waiting longest, if only one member can be faulty. An accomplice
    /// could pose as that lane's member, so larger councils keep to equal shares and accept shorter backlogs.
    pub(super) fn backlog(&self) -> Option<Source> {
        if !self.may_have_backlog() {
            return None;
        }
        let lanes = self.requests.lanes.iter().filter(|(_, lane)| lane.unproposed() > 0);
        let neglected =
            lanes.filter_map(|(source, lane)| Some((self.neglected_since(*source, lane)?, *source)));
        neglected.min().map(|(_, source)| source)
    }

    /// If a lane holds requests from another member's slow turn, returns the time since which others are to blame.
    fn neglected_since(&self, source: Source, lane: &Lane) -> Option<u64> {
        let Source::Member(member) = source else { return None };
        let slow = &self.progress.turns.slow;
        let age = lane.age(self.now.elapsed);

        let since = (self.now.elapsed - age).max(slow.get(&member).copied().unwrap_or(0));
        (age < self.max_delay() && slow.values().any(|ended| since < *ended)).then_some(since)
    }

    /// Returns true if a slow turn is so recent that the primary may reserve a share for its backlog.
    pub(super) fn may_have_backlog(&self) -> bool {
        let is_recent = |ended: &u64| self.now.elapsed.saturating_sub(*ended) < self.max_delay();
        self.council.max_faulty() == 1 && self.progress.turns.slow.values().any(is_recent)
    }

    const fn max_delay(&self) -> u64 {
        self.config.view_change_timeout.saturating_mul(DELAY_TIMEOUTS)
    }

    /// Returns the time at which the oldest waiting request arrived, or else the present time.
    fn oldest_arrival(&self) -> u64 {
        let now = self.now.elapsed;
        now - self.requests.busy().map(|lane| lane.age(now)).max().unwrap_or(0)
    }
}
