//! Gates on the links between members: their messages spread as bulletins do, key packages as prekeys do.

use jurat_crypto::{Digest, VerifyingKey};
use jurat_gates::GateId;
use jurat_pbft::{Now, ReplicaId};

use super::{
    BulletinExchange, BulletinMessage,
    item::{self, GATE_ITEM, Item},
    unix_seconds,
};
use crate::{
    EntryBytes, GateExchange, GateNote, GateRow, NotAnswered, NotDone, Outgoing, StorageKey, Stretch,
    files::Attachment,
};

/// Time between two looks at the log while something waits for it, in milliseconds.
const WAITING_MILLIS: u64 = 100;

/// Maximum time for which new messages wait for the end of a reconciliation, in milliseconds.
const UNFED_MILLIS: u64 = 10_000;

impl BulletinExchange {
    /// Restores the stored gates, after the mail. Returns the number of unreadable rows.
    pub fn restore_gates(&mut self, now: Now, keys: Vec<StorageKey>, rows: Vec<(GateRow, Vec<u8>)>) -> usize {
        self.mail.seal_restored();
        let unreadable = self.gates.restore(keys, rows, unix_seconds(now));
        self.items.extend(self.gates.items().map(|id| (id, Item::Gate(id))));
        unreadable
    }

    /// Returns the number of the next storage key if letters and gates should be sealed with a new one.
    #[must_use]
    pub fn wants_storage_key(&self, now: Now) -> Option<u32> {
        let now = unix_seconds(now);
        self.gates.wants_storage_key(now).max(self.mail.wants_storage_key(now))
    }

    /// Seals letters and gates with a new key, which the caller has already stored.
    pub fn use_storage_key(&mut self, key: StorageKey) {
        self.mail.use_storage_key(key.clone());
        self.gates.use_storage_key(key);
    }

    /// Creates a gate with this node as its only member. `log_size` is the number of entries in the log.
    pub fn create_gate(&mut self, name: &str, log_size: u64) -> Result<GateId, NotDone> {
        self.gates.create(name, log_size, &mut self.entropy)
    }

    /// Proposes to add members of the council. Returns the commitment to the change.
    pub fn invite(&mut self, gate: &GateId, invited: &[VerifyingKey], now: Now) -> Result<Digest, NotDone> {
        self.gates.invite(gate, invited, &self.mail, unix_seconds(now), &mut self.entropy)
    }

    /// Proposes to remove members. Returns the commitment to the change.
    pub fn remove(&mut self, gate: &GateId, removed: &[VerifyingKey], now: Now) -> Result<Digest, NotDone> {
        self.gates.remove(gate, removed, unix_seconds(now), &mut self.entropy)
    }

    /// Proposes new keys for this node. Returns the commitment to the change.
    pub fn rotate(&mut self, gate: &GateId, now: Now) -> Result<Digest, NotDone> {
        self.gates.rotate(gate, unix_seconds(now), &mut self.entropy)
    }

    /// Posts a text or a file. Returns the id by which all members know the post.
    pub fn post_message(
        &mut self,
        gate: &GateId,
        message: &Outgoing<'_>,
        now: Now,
    ) -> Result<Digest, NotDone> {
        self.gates.post_message(gate, message, unix_seconds(now), &mut self.entropy)
    }

    /// Records that the reader has read the posts of a gate up to a number.
    pub fn has_read(&mut self, gate: &GateId, through: u64, now: Now) -> Result<(), NotDone> {
        self.gates.has_read(gate, through, unix_seconds(now))
    }

    /// Erases the posts of a gate up to a number.
    pub fn erase_posts(&mut self, gate: &GateId, through: u64, now: Now) -> Result<(), NotDone> {
        self.gates.erase(gate, through, unix_seconds(now))
    }

    /// Drops a gate with all of its posts.
    pub fn forget_gate(&mut self, gate: &GateId) -> Result<(), NotDone> {
        self.gates.forget(gate)
    }

    /// Returns the posts of a gate after a number, not much more than `bytes` bytes.
    pub fn read_gate(
        &self,
        gate: &GateId,
        after: u64,
        bytes: usize,
    ) -> Result<Vec<(u64, GateNote)>, NotDone> {
        self.gates.read(gate, after, bytes)
    }

    /// Reads the log where it may concern a gate of this node. Returns true if there is more to read.
    pub fn follow_log<E>(&mut self, read: impl Fn(u64) -> Result<Stretch, E>, now: Now) -> Result<bool, E> {
        self.gates.follow_log(read, unix_seconds(now))
    }

    /// Applies to a gate all changes in the first `log_size` entries of the log. Call this before posting.
    pub fn catch_up_gate<E>(
        &mut self,
        gate: &GateId,
        log_size: u64,
        read: impl Fn(u64) -> Result<Stretch, E>,
        now: Now,
    ) -> Result<(), NotDone> {
        self.gates.catch_up(gate, log_size, read, unix_seconds(now))
    }

    /// Answers the author of a message to this node, who signed it with `to`.
    pub fn answer(&mut self, to: &VerifyingKey, text: &[u8], now: Now) -> Result<Digest, NotAnswered> {
        let id = self.gates.answer(to, text, unix_seconds(now), &mut self.entropy)?;
        if let Some(file) = Attachment::of(text) {
            self.note_outgoing(file.id.mark(), now);
        }
        Ok(id)
    }

    /// The gates.
    #[must_use]
    pub const fn gates(&self) -> &GateExchange {
        &self.gates
    }

    /// Handles the key packages of a member. Only their owner may send them.
    pub(super) fn hear_packages(&mut self, from: ReplicaId, packages: &[EntryBytes], now: Now) {
        let Some(owner) = self.neighbours.get(&from).map(|neighbour| neighbour.key) else { return };
        if self.gates.accept_packages(&owner, packages).is_err() {
            self.sent_bad(from, now);
        }
    }

    /// Does the work that is due, and spreads the new messages of this node.
    pub(super) fn wake_gates(&mut self, now: Now) {
        // Items being fetched arrive in any order.
        if !self.gates.has_unfed() {
            self.feed_by = now.elapsed + UNFED_MILLIS;
        } else if !(self.catching_up.is_under_way() || self.guests.is_fetching(now))
            || now.elapsed >= self.feed_by
        {
            self.gates.feed_new(unix_seconds(now));
        }
        self.gates.wake(&self.mail, unix_seconds(now), &mut self.entropy);
        self.wake_gaps(now);
        for id in self.gates.take_gone() {
            self.items.remove(&id);
        }
        for id in self.gates.take_fresh() {
            self.guests.claim(id, now);
            self.note_outgoing(id, now);
            self.items.insert(id, Item::Gate(id));
            let Some((spreader, bytes)) = self.spreader.as_mut().zip(self.gates.item(&id)) else { continue };
            let body = item::body(GATE_ITEM, &bytes);
            // The spool accepts nothing longer than a body that can be spread.
            let outputs = spreader.broadcast(body.into(), now.elapsed).map(|(_, outputs)| outputs);
            self.carry_out(outputs.unwrap_or_default(), now);
        }
        if self.gates.take_publish() {
            self.send_to_all(&BulletinMessage::Packages(self.gates.published(unix_seconds(now))));
        }
    }

    /// Latest time of the next look at the gates.
    pub(super) fn next_gates(&self, now: Now) -> u64 {
        if self.gates.is_waiting() { now.elapsed + WAITING_MILLIS } else { u64::MAX }
    }
}
