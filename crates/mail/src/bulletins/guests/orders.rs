//! The commitments that a guest asks its hosts to put into the log.

use std::collections::BTreeSet;

use jurat_log::PrivateCommitment;
use jurat_pbft::Now;

use super::{BulletinExchange, Part};

/// Interval at which the commitments of letters are repeated, in milliseconds.
const REPEAT_MILLIS: u64 = 60_000;
/// Maximum number of commitments in one repetition. The rest of a guest's quota is for its gates.
const MAX_REPEATED: usize = 3;

impl BulletinExchange {
    pub(super) fn collect_orders(&mut self, now: Now) {
        let orders: BTreeSet<_> =
            self.gates.take_order().iter().map(|order| (order.commitment, order.tag)).collect();
        if !orders.is_empty() {
            self.guests.orders = (orders.into_iter().collect(), now.elapsed);
        }
    }

    /// Asks a guest's hosts for the commitments of letters that the log lacks. A host forgets a letter once it is
    /// delivered, and the inbox hides it until it is ordered.
    pub fn repeat_orders(&mut self, is_missing: impl Fn(&PrivateCommitment) -> bool, now: Now) {
        let has_log = matches!(self.guests.part, Part::Guest { has_log: true, .. });
        if !has_log || now.elapsed < self.guests.repeat_orders_at {
            return;
        }
        self.guests.repeat_orders_at = now.elapsed + REPEAT_MILLIS;

        let missing = self.mail.orders().filter(is_missing).take(MAX_REPEATED);
        let orders: Vec<_> = missing.map(|order| (order.commitment, order.tag)).collect();
        if !orders.is_empty() {
            self.guests.orders = (orders, now.elapsed);
        }
    }
}
