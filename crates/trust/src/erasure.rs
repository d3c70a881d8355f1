//! Proposals to erase entries of the log. The registry counts the votes; members compare the payload with their log.

use alloc::vec::Vec;

use crate::{
    ActionError, Draft, Outcome, ProposalId, Registry, Rejection, federation::Federation, proposal::Proposal,
    table::Index,
};

/// Type of proposals that erase entries, under the fourth rules. The payload is their tombstones.
pub const ERASE: &str = "log.erase";

impl Registry {
    /// Returns true if a draft proposes an erasure. Earlier rules only record this type.
    #[doc(hidden)]
    #[must_use]
    pub fn erases(&self, draft: &Draft) -> bool {
        self.rules.are_fourth() && draft.action.as_str() == ERASE
    }

    /// Returns the payload of a proposal if it is an erasure that a quorum has approved.
    #[doc(hidden)]
    #[must_use]
    pub fn decided_erasure(&self, proposal: &ProposalId) -> Option<Vec<u8>> {
        let proposal = self.proposals.at(*self.indexes.proposals.get(proposal)?);
        let draft =
            proposal.draft().filter(|draft| proposal.outcome == Outcome::Done && self.erases(draft))?;
        Some(draft.payload().to_vec())
    }

    /// Checks the votes for an erasure. Its proposer needs a seat, since each proposal makes members read their disks.
    pub(crate) fn check_erasure(
        &self,
        proposer: Index<Federation>,
        affected: &[Index<Federation>],
    ) -> Result<(), Rejection> {
        if !self.is_on_council(proposer) {
            let federation = self.federations.at(proposer).id.clone();
            return Err(ActionError::Membership { federation, member: false }.into());
        }
        self.votes().require_quorum(ERASE, affected, None)
    }

    /// Sets the outcome of an approved proposal if it is an erasure.
    pub(crate) fn complete_erasure(&mut self, index: Index<Proposal>) {
        let proposal = self.proposals.at(index);
        if proposal.draft().is_some_and(|draft| self.erases(&draft)) {
            let has_quorum = self.votes().require_quorum(ERASE, &proposal.affected, None).is_ok();
            self.proposals.at_mut(index).outcome = if has_quorum { Outcome::Done } else { Outcome::Void };
        }
    }
}
