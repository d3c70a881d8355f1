//! Proposals to erase entries of the log. The registry counts the votes; members compare the payload with their log.

use alloc::vec::Vec;

use crate::{Draft, Outcome, ProposalId, Registry};

/// Type of proposals that erase entries, under the fourth rules. The payload is their tombstones.
pub const ERASE: &str = "log.erase";

/// # Erasures
impl Registry {
    /// Returns true if a draft proposes an erasure. Earlier rules only record this type.
    #[must_use]
    pub fn erases(&self, draft: &Draft) -> bool {
        self.rules.are_fourth() && draft.action.as_str() == ERASE
    }

    /// Returns the payload of a proposal if it is an erasure that a quorum has approved.
    #[must_use]
    pub fn decided_erasure(&self, proposal: &ProposalId) -> Option<Vec<u8>> {
        let proposal = self.proposals.at(*self.indexes.proposals.get(proposal)?);
        let draft =
            proposal.draft().filter(|draft| proposal.outcome == Outcome::Done && self.erases(draft))?;
        Some(draft.payload().to_vec())
    }
}
