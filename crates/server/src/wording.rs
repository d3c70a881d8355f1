//! The only messages whose words decide anything, since the released protocols have no field for their meaning. Nodes of
//! every release send these words, so they never change.

use crate::{OwnerAnswer, bulletins::TEMPORARY_REFUSALS};

/// The start of the refusal of an owner's request that the node doesn't know.
pub(crate) const NOT_A_REQUEST: &str = "not a request";
/// A member's reason to refuse a guest that is not enrolled yet.
pub(crate) const UNVOUCHED: &str = "no federation vouches for the node's key";

impl OwnerAnswer {
    /// Returns the reason if the node can't serve the request at present, so that it may succeed later.
    #[must_use]
    pub fn unavailable(&self) -> Option<&str> {
        let Self::Refused(reason) = self else { return None };
        is_temporary(reason).then_some(reason)
    }

    /// Returns true if the node doesn't know the request, as one of an older version may not.
    #[must_use]
    pub fn is_of_unknown_request(&self) -> bool {
        matches!(self, Self::Refused(reason) if reason.starts_with(NOT_A_REQUEST))
    }
}

pub(crate) fn is_temporary(reason: &str) -> bool {
    TEMPORARY_REFUSALS.contains(&reason)
}

/// Returns true if a member has refused a guest because it is not enrolled yet.
pub(crate) fn is_unvouched(reason: &str) -> bool {
    reason.contains(UNVOUCHED)
}
