//! The part of gates that only the exchange with guests needs.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, VerifyingKey};

use super::{GateExchange, ItemRefusal};

impl GateExchange {
    /// Returns the kept items, the oldest first.
    pub(crate) fn items_by_age(&self) -> Vec<Digest> {
        let mut items: Vec<_> = self.spool.names().collect();
        items.sort_by_cached_key(|id| self.spool.until(id));
        items
    }

    /// Handles an item that a member hands to this guest. The member carries the items of all nodes, so it gets a share
    /// for each of them.
    pub(crate) fn arrive_through(
        &mut self,
        member: &VerifyingKey,
        item: &[u8],
        now: UnixSeconds,
    ) -> Result<Digest, ItemRefusal> {
        let share = |number: u64| *Digest::of_parts(&[member.as_bytes(), &number.to_be_bytes()]).as_bytes();
        let free = (0..self.members.len() as u64).map(share).find(|share| self.spool.has_room(share).is_ok());
        self.arrive_in(free.ok_or(ItemRefusal::Full)?, item, now)
    }
}
