//! A primary's turn: it begins when a quorum calls for the view, and it continues in the next epoch.
//!
//! Every view and epoch restarts the timers of waiting requests. A faulty member must not gain time by sending its
//! NewView late. Nor must it gain time or the lead by a new epoch, which returns the council to view 0. The members
//! *pass over* a primary whose turn it is not: they complain at once.

use alloc::collections::BTreeMap;

use super::{Mode, Replica, ViewChangeReason};
use crate::{
    Council, ReplicaId, View,
    requests::{Lane, Source},
};

/// Number of initial timeouts by which a faulty member can delay a request. An older backlog is an overload.
const DELAY_TIMEOUTS: u64 = 5;

/// The time that primaries have had.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Turns {
    /// Time between a quorum's calls for this view and its NewView.
    pub(super) delay: u64,
    /// The end of each member's last turn in which a request waited for a timeout.
    slow: BTreeMap<ReplicaId, u64>,
    /// Time until which the primary is passed over.
    passed_until: u64,
    /// Number of primaries that have yielded since the last decision.
    pub(super) yielded: usize,
    /// The way back to the turn that the end of the last epoch interrupted.
    way_back: Option<WayBack>,
}

/// The first view of an epoch that is not passed over.
#[derive(Clone, Copy, Hash, Debug)]
struct WayBack {
    view: View,
    /// True if its primary continues a turn.
    continues: bool,
    /// Time after which the others evidently went elsewhere.
    until: u64,
}

impl Replica {
    fn way_back(&self) -> Option<WayBack> {
        self.progress.turns.way_back.filter(|way| self.view <= way.view && self.now.elapsed < way.until)
    }

    fn continues_turn(&self) -> bool {
        self.way_back().is_some_and(|way| way.continues)
    }

    /// Forgets the findings about the last primary, unless its turn continues.
    pub(super) fn note_new_view(&mut self) {
        let is_new_turn = !self.continues_turn();
        let is_on_the_way = self.way_back().is_some_and(|way| self.view < way.view);
        let yields = is_new_turn && self.primary_yields();
        self.progress.turns.yielded += usize::from(yields);
        self.progress.turns.passed_until =
            if yields || is_on_the_way { self.now.elapsed.saturating_add(self.timeout()) } else { 0 };
        if is_new_turn {
            self.progress.trials.clear();
            self.appeals.late.clear();
        }
    }

    /// Returns true if the primary of a new view must yield, or would get a yielded turn without having a link. Members
    /// may disagree on both, so this ends after one round without a decision.
    fn primary_yields(&self) -> bool {
        let now = self.now.elapsed;
        let turns = &self.progress.turns;
        let size = self.council.size();
        let is_away = |member| member != self.voter.id && !self.is_connected(member);
        let is_due = self.must_yield(self.primary()) || (is_away(self.primary()) && now < turns.passed_until);

        // A faulty primary must not come round again before the backlog of its last turn is cleared.
        let mut later =
            (1..size as u64).map(|ahead| self.council.primary(View(self.view.0.saturating_add(ahead))));
        let heir = later.find(|member| !self.must_yield(*member) && !is_away(*member));
        is_due && turns.yielded < size && heir.is_some_and(|heir| !self.was_just_slow(heir))
    }

    fn was_just_slow(&self, member: ReplicaId) -> bool {
        let ended = self.progress.turns.slow.get(&member);
        ended.is_some_and(|ended| self.now.elapsed.saturating_sub(*ended) < self.max_delay())
    }

    /// Records how long the primary took to begin a view.
    pub(super) fn begin_turn(&mut self, view: View) {
        self.progress.turns.delay = if view == self.view { self.time_since_calls() } else { 0 };
    }

    /// Returns the time for which a quorum has been waiting for the NewView.
    fn time_since_calls(&self) -> u64 {
        let Mode::Changing { deadline: Some(deadline) } = self.mode else { return 0 };
        self.timeout().saturating_sub(deadline.saturating_sub(self.now.elapsed))
    }

    /// Returns the time for which a lane's oldest request waited for the NewView, or in the last epoch in this turn. The
    /// limit leaves every primary half a timeout to execute it.
    pub(super) fn wait_for_new_view(&self, lane: &Lane) -> u64 {
        let before_view = lane.age(self.now.elapsed).saturating_sub(lane.wait(self.now.elapsed));
        let delay = if self.continues_turn() { u64::MAX } else { self.progress.turns.delay };
        before_view.min(delay).min(self.config.view_change_timeout.saturating_mul(3) / 2)
    }

    /// Ends the primary's turn. Returns false if it was passed over, which shows nothing about the network.
    pub(super) fn end_turn(&mut self) -> bool {
        if self.is_passed_over() {
            return false;
        }
        if self.is_turn_slow() {
            self.progress.turns.slow.insert(self.primary(), self.now.elapsed);
        }

        self.progress.turns.delay = 0;
        true
    }

    /// Returns true if a request has been waiting for a timeout in this turn.
    fn is_turn_slow(&self) -> bool {
        let now = self.now.elapsed;
        let longest = self.requests.busy().map(|lane| lane.wait(now) + self.wait_for_new_view(lane)).max();
        // Until a view begins, the lanes show the waits under the previous primary.
        let used = if self.is_changing_view() { self.time_since_calls() } else { longest.unwrap_or(0) };
        used >= self.config.view_change_timeout
    }

    /// Ends the last view of an epoch. The same primary leads the `next` council, unless it is on its way out. A primary
    /// that orders its own rejoin is faulty. A slow one could add a late NewView to its turn, so it stays only through a
    /// rejoin, by which a flooder could otherwise end views without a charge.
    pub(super) fn end_turns(&mut self, rejoined: Option<ReplicaId>, next: &Council) {
        let may_stay = rejoined.map_or_else(|| !self.is_turn_slow(), |member| member != self.primary());
        let stays = may_stay && self.own_complaint().is_none();
        let (view, stays) = match self.way_back().filter(|way| self.view < way.view) {
            Some(earlier) => (earlier.view, earlier.continues),
            None => (if stays { self.view } else { self.view.next() }, stays),
        };
        let place = |view| next.members().position(|member| member == self.council.primary(view));
        let way_back = place(view).or_else(|| place(view.next())).map(|found| WayBack {
            view: View(found as u64),
            continues: stays && place(view).is_some(),
            until: self.now.elapsed.saturating_add(self.max_delay()),
        });

        self.end_turn();
        self.progress.turns.delay = 0;
        // Applications without lanes are promised that an epoch stays in view 0.
        self.progress.turns.way_back = way_back.filter(|_| self.limits_proposals);
    }

    /// Returns true if it is not the primary's turn. A primary that stays for a timeout is judged like any other.
    pub(super) fn is_passed_over(&self) -> bool {
        self.now.elapsed < self.progress.turns.passed_until
    }

    /// Complains about a primary whose turn it is not.
    pub(super) fn pass_over(&mut self) {
        let votes = self.is_active() || self.is_changing_view();
        if votes && self.is_passed_over() && self.can_complain() && self.own_complaint().is_none() {
            self.give_up_on_primary(ViewChangeReason::Starvation);
        }
    }

    /// Returns the lane that a slow primary has kept waiting longest, if only one member can be faulty. An accomplice
    /// could pose as that lane's member, so larger councils keep to equal shares and accept shorter backlogs.
    pub(super) fn backlog(&self) -> Option<Source> {
        if self.council.max_faulty() != 1 {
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

    const fn max_delay(&self) -> u64 {
        self.config.view_change_timeout.saturating_mul(DELAY_TIMEOUTS)
    }
}
