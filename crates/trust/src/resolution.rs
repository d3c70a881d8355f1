//! Resolutions of the council that the registry only records, for code outside the registry that applies
//! them.

use alloc::vec::Vec;

use crate::{ActionType, ProposalStatus, Registry, proposal::Proposal};

/// Type of proposals that set the price of a bulletin without congestion. The payload is an effort (u32) in the
/// network's unit.
pub const BULLETIN_PRICE: &str = "bulletins.price";

/// # Resolutions
impl Registry {
    /// Returns the payload of the latest approved proposal of a type, if a quorum of the present council's
    /// federations approved it. The type is one that the registry only records. From the fifth rules on, the council
    /// votes on [`BULLETIN_PRICE`], and the result outlasts its members.
    ///
    /// All nodes get the same result from the same registry. The registry's state is not affected, so
    /// certified digests stay valid. The payload is empty if a node [left it to its log](Self::entry_with_payload).
    #[must_use]
    pub fn resolution(&self, action: &ActionType) -> Option<Vec<u8>> {
        let needed = self.votes().quorum();
        let seated = self.seated();
        let approved = |proposal: &&Proposal| {
            let name = action.as_str().as_bytes();
            let holders = seated.iter().flatten().filter(|holder| proposal.affected.contains(holder)).count();
            proposal.status == ProposalStatus::Approved
                && (proposal.is_vote() || holders >= needed)
                // Avoids decoding nearly all other proposals.
                && proposal.body.bytes.windows(name.len()).any(|part| part == name)
        };
        let approved = self.proposals.newest_first().filter(approved);
        let mut drafts = approved.filter_map(Proposal::draft);
        drafts.find(|draft| draft.action == *action).map(|draft| draft.payload().to_vec())
    }
}
