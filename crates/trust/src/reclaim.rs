//! The way to the fourth rules for a council whose recorded votes belong to former members.
//!
//! Earlier rules refuse a `registry.rules` proposal of the present members, and that has to stay so: anyone can make
//! a proposal that names them, and programs must agree on whether it exists. So the members use a type that earlier
//! programs only record. All programs then agree until a quorum of the members has approved it.

use alloc::vec::Vec;

use crate::{
    Draft, Event, Outcome, Registry, Rejection, RulesVersion, federation::Federation, proposal::Proposal,
    table::Index,
};

/// Type of proposals by which the members that order the log adopt the fourth rules. The payload is ignored.
pub const RECLAIM_VOTES: &str = "registry.adopt-rules-4";

impl Registry {
    pub(crate) fn reclaims_votes(&self, draft: &Draft) -> bool {
        !self.rules.are_fourth() && draft.action.as_str() == RECLAIM_VOTES
    }

    /// Checks that these federations answer for a quorum of the members that order the log.
    pub(crate) fn check_reclaim(&self, affected: &[Index<Federation>]) -> Result<(), Rejection> {
        let votes = self.votes_of_members().unwrap_or_else(|| self.votes());
        votes.require_quorum(RulesVersion::FOURTH.adoption().name(), affected, None)
    }

    /// Adopts the fourth rules if this approved proposal reclaims the votes. Without a quorum, it leaves no trace
    /// that an earlier program would not leave.
    pub(crate) fn complete_reclaim(&mut self, index: Index<Proposal>, events: &mut Vec<Event>) {
        let proposal = self.proposals.at(index);
        let reclaims = proposal.draft().is_some_and(|draft| self.reclaims_votes(&draft));
        if !reclaims || self.check_reclaim(&proposal.affected).is_err() {
            return;
        }

        events
            .push(Event::ActionCarriedOut { proposal: proposal.id, action: RulesVersion::FOURTH.adoption() });
        self.proposals.at_mut(index).outcome = Outcome::Done;
        self.adopt(RulesVersion::FOURTH);
    }
}
