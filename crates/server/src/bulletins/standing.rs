//! What the council knows about a node, as far as it decides whether messages can arrive.

use std::sync::Arc;

use jurat_crypto::VerifyingKey;
use jurat_engine::Handle;
use jurat_member::ClockTrouble;

/// Difference to the other members' clocks from which they refuse this node's letters and posts, in milliseconds.
const MAX_OFFSET: u64 = 120_000;

/// A member's view of the council.
pub(super) struct Standing(pub(super) Arc<Handle>);

impl Standing {
    /// Returns true if a key had a seat and has none any more. An unknown key may be one that has just joined.
    pub(super) fn has_left(&self, key: &VerifyingKey) -> bool {
        let history = self.0.history.borrow();
        let mut seats = history.seats().filter(|seat| seat.member.link.key() == key).peekable();
        seats.peek().is_some() && seats.all(|seat| seat.left.is_some())
    }

    /// Refuses to send while the others would take it for expired or dated ahead.
    pub(super) fn check_clock(&self) -> Result<(), String> {
        match self.0.detail().clock {
            Some(trouble @ ClockTrouble::OffMembers { offset, .. }) if offset.unsigned_abs() > MAX_OFFSET => {
                Err(format!("nothing was sent: {trouble}"))
            }
            _ => Ok(()),
        }
    }
}
