//! A primary's term: it ends once any request has waited that long in its view.
//!
//! The primary may be leaving the request out, or be overloaded, or never have been sent it. The replica does not try
//! to tell these apart, because replacing an honest primary costs only a few messages. "Fair ordering" in
//! `docs/internals/consensus.md` derives the longest wait from this rule.
//!
//! A term begins when a quorum calls for the view, so a late NewView gains no time. Nor does a new epoch, which begins
//! in view 0: the members *pass over* primaries until the same one leads, and its term continues.

use super::{Mode, Replica, ViewChangeReason};
use crate::{Council, ReplicaId, View, requests::Lane};

/// Minimum length of a term, in initial timeouts.
const TERM_TIMEOUTS: u64 = 4;

/// The present primary's term.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Term {
    /// Total time for which the [clock of terms](Replica::term_clock) has stood still.
    stopped_for: u64,
    /// Beginning of the term, on that clock.
    began: u64,
    way_back: Option<WayBack>,
}

/// The view of a new epoch in which the last epoch's primary, or its successor, leads.
#[derive(Clone, Copy, Hash, Debug)]
struct WayBack {
    view: View,
    /// Time after which the others evidently went elsewhere.
    until: u64,
}

impl Replica {
    /// Returns the time for which a request may wait under one primary, in milliseconds.
    #[must_use]
    pub fn term_length(&self) -> u64 {
        self.config.view_change_timeout.saturating_mul(TERM_TIMEOUTS).max(self.timeout().saturating_mul(2))
    }

    /// Returns the elapsed time without the periods in which this replica could not have seen a request executed.
    pub(super) const fn term_clock(&self) -> u64 {
        self.now.elapsed - self.term.stopped_for
    }

    /// Takes such a period off the clock of terms, before a step at `now` that was `due` at some time.
    pub(super) fn stop_term_clock(&mut self, due: u64, now: u64) {
        let was_ready = self.has_quorum() && !self.is_held && self.delivered == self.executed;
        let ran_until = if was_ready { due.max(self.now.elapsed) } else { self.now.elapsed };
        self.term.stopped_for += now.saturating_sub(ran_until);
    }

    /// Returns the time at which the oldest request of a lane will have waited for a term.
    pub(super) fn term_deadline_of(&self, lane: &Lane) -> Option<u64> {
        let since = lane.oldest_arrival()?.max(self.term.began);
        Some((since + self.term.stopped_for).saturating_add(self.term_length()))
    }

    /// Returns the time at which the term ends, unless the oldest request is executed first.
    pub(super) fn term_deadline(&self) -> Option<u64> {
        self.requests.busy().filter_map(|lane| self.term_deadline_of(lane)).min()
    }

    /// Begins the term of the current view's primary, unless one continues from the last epoch.
    pub(super) fn begin_term(&mut self) {
        if self.way_back().is_none() {
            self.term.began = self.term_clock();
        }
    }

    fn way_back(&self) -> Option<View> {
        let way = self.term.way_back?;
        (self.view <= way.view && self.now.elapsed < way.until).then_some(way.view)
    }

    /// Chooses the primary that leads the `next` council: the present one, unless it leaves or has `rejoined`.
    pub(super) fn carry_term_over(&mut self, rejoined: Option<ReplicaId>, next: &Council) {
        let view = self.way_back().unwrap_or(self.view);
        let place_of = |view| {
            let primary = self.council.primary(view);
            let place = next.members().position(|member| member == primary && Some(member) != rejoined);
            place.map(|place| View(place as u64))
        };
        let (same, successor) = (place_of(view), place_of(view.next()));

        let until = self.now.elapsed.saturating_add(self.term_length());
        self.term.way_back = same.or(successor).map(|view| WayBack { view, until });
        if same.is_none() {
            self.term.began = self.term_clock();
        }
    }

    /// Returns true if the primary is not worth waiting for: it is not its turn, or it has no link to begin its view on.
    pub(super) fn is_passed_over(&self) -> bool {
        let is_awaited = matches!(self.mode, Mode::Changing { deadline: Some(_) });
        let is_away = || self.primary() != self.voter.id && !self.is_connected(self.primary());
        let is_on_the_way = self.way_back().is_some_and(|view| self.view < view);
        is_on_the_way || (is_awaited && is_away() && self.has_quorum())
    }

    /// Complains at once about a primary that is passed over.
    pub(super) fn pass_over(&mut self) {
        let votes = self.is_active() || self.is_changing_view();
        if votes && self.is_passed_over() && self.own_complaint().is_none() {
            self.give_up_on_primary(ViewChangeReason::Starvation);
        }
    }
}
