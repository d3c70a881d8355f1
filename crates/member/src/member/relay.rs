//! Waiting entries that are sent again, or passed on for others.
//!
//! A node sends its clients' entries once on each connection, and links lose nothing. A late entry is therefore nearly
//! always in some queue, where copies would make further entries late. But a receiver may have dropped it at a limit, or
//! its sender may have died halfway, so a trickle of repeats remains. It does not grow with the load.
//!
//! Entries of others travel apart from those of a node's own clients. Otherwise a member that flooded a backup would
//! fill that backup's lane and share of the pool at the primary.

use jurat_crypto::Digest;
use jurat_log::Redaction;
use jurat_pbft::{Recipient, ReplicaId};

use super::{Core, entries::in_frames};
use crate::{Frame, Ledger};
use jurat_codec::EntryBytes;

/// Approximate size of the entries in one regular repeat, in bytes.
const REPEATED_BYTES: usize = 64 << 10;
/// Size in bytes above which a client's entry is repeated only after a term. If the council stalls sooner, it is
/// probably waiting for the original to cross a thin line.
const BULKY: usize = 4 << 10;
/// Minimum time between two searches of the pool, in milliseconds.
const SEARCH_INTERVAL: u64 = 100;

impl<L: Ledger> Core<L> {
    /// Returns the time of the next search for entries to repeat, while any are waiting. In a quiet council, the next
    /// event may come too late to save the primary.
    pub(super) fn repeat_deadline(&self) -> Option<u64> {
        // A member that follows or catches up never advances this time, and an expired deadline would make it spin.
        (self.pool.len() > 0 && self.next_repeat > self.now.elapsed).then_some(self.next_repeat)
    }

    /// Repeats some entries that have waited for a term, or a single one if the council seems to have nothing to order.
    ///
    /// They go to the primary. The others get only the first, which is enough to make them join a complaint.
    pub(super) fn repeat_overdue(&mut self) {
        let now = self.now.elapsed;
        // The entries of a member that is behind are probably logged already.
        if now < self.next_repeat || self.replica.is_following() || self.is_catching_up() {
            return;
        }

        let in_transit = self.limits.fetch_delay;
        let since_repeat = self.repeated_at.map_or(u64::MAX, |at| now.saturating_sub(at));
        let is_regular = since_repeat >= self.limits.overdue;
        let mut overdue = Vec::new();
        if is_regular {
            let term = self.replica.term_length();
            overdue = self.pool.overdue(term, now, REPEATED_BYTES, self.own_account(), usize::MAX);
        }
        // Otherwise an entry that only this member holds would end views for lack of progress, and double the timeout.
        // A stall that began after the last repeat can't wait for the next: that would be executed just too late.
        let stall = self.stalled_for();
        if overdue.is_empty() && stall >= in_transit && (is_regular || stall < since_repeat) {
            overdue = self.pool.overdue(in_transit, now, 0, self.own_account(), BULKY);
        }
        if overdue.is_empty() {
            self.next_repeat = now + SEARCH_INTERVAL;
            return;
        }

        self.next_repeat = now.saturating_add(in_transit.min(self.limits.overdue));
        if is_regular {
            self.repeated_at = Some(now);
        }
        let knows_primary = !self.replica.is_retired() && !self.replica.is_left_out();
        // No copy is under way if the entry's sender has no link, so the primary gets that one even over a slow link.
        let sender = self.pool.account_of(&overdue[0].0).filter(|account| *account != self.own_account());
        let is_orphan = sender.is_some_and(|account| !self.replica.is_connected(account.member()));
        let listens = |id: &ReplicaId| self.replica.is_connected(*id) && !self.pauses.is_granted_to(*id);
        for member in self.history.council().members().filter(listens).collect::<Vec<_>>() {
            let may_lead = !knows_primary || member == self.replica.primary();
            let count = match (self.slow_links.contains(&member), may_lead) {
                (false, true) => overdue.len(),
                (false, false) => 1,
                (true, _) => usize::from(may_lead && is_orphan),
            };
            self.pass_on(member, overdue[..count].to_vec());
        }
    }

    /// Sends this node's waiting entries to a member. One that needs this often receives them from the primary instead.
    pub(super) fn send_waiting(&mut self, to: ReplicaId) {
        let now = self.now.elapsed;
        // Only members order waiting entries.
        if self.history.council().contains(to) && self.allowance(to).may_be_greeted(now) {
            self.pass_on(to, self.pool.with_changes(self.own_account()));
        }
    }

    /// Sends entries of the pool to a member, those of this node's clients first.
    pub(super) fn pass_on(&mut self, to: ReplicaId, entries: Vec<(Digest, EntryBytes)>) {
        let own = Some(self.own_account());
        let mut plain = Vec::new();
        let mut relayed = Vec::new();
        for (leaf, entry) in entries {
            let is_relayed = self.pool.account_of(&leaf) != own;
            if is_relayed { &mut relayed } else { &mut plain }.push(entry);
        }

        let to = Recipient::One(to);
        self.spread(to, plain);
        self.effects.frames.extend(in_frames(relayed).map(|part| (to, Frame::Relayed(part))));
    }

    /// Answers a request for entries. A backup relays the waiting ones, so that they don't count as its clients'.
    pub(super) fn answer_with(&mut self, to: ReplicaId, mut entries: Vec<(Digest, EntryBytes)>) {
        if self.replica.primary() != self.replica.id() && self.replica.council().contains(to) {
            let waiting = entries.extract_if(.., |(leaf, entry)| {
                self.pool.get(leaf).is_some() && Redaction::decode(&entry.0).is_none()
            });
            let waiting = waiting.collect();
            self.pass_on(to, waiting);
        }
        self.spread(Recipient::One(to), entries.into_iter().map(|(_, entry)| entry).collect());
    }
}
