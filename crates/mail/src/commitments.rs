//! Commitments to private events: the log orders a commitment and a tag, but not the event.
//!
//! Everybody sees these entries, and nobody can tell what they are about. Anyone who has an event can compute
//! its entry again, and so find its place in the log.

use jurat_bulletin::PrivateEvent;
use jurat_log::PrivateCommitment;

/// Returns the entry of an event, if the event asks to be ordered.
pub(super) fn entry_of(event: &PrivateEvent) -> Option<PrivateCommitment> {
    let commitment = event.commitment;
    event.payload.order_tag().map(|tag| PrivateCommitment { commitment, tag })
}
