//! Stored rows of mail, and how they are restored.

use std::{collections::BTreeSet, mem};

use jurat_bulletin::UnixSeconds;
use jurat_crypto::Digest;
use rand::rngs::StdRng;

use super::{Filing, INBOX_LIFE, Loss, LossReason, MailExchange};
use crate::old_formats;
use crate::sealed_rows::{PlainRow, RowName, StorageKey};

/// The name of a row that a member's node stores for mail.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum MailRow {
    /// A letter as it came, by the event's digest: one to another member, or one to this node that no storage key
    /// seals yet.
    Letter(Digest),
    /// The memory that this node has filed a letter, for as long as the letter could come again.
    Filed(Digest),
    /// The latest prekey of a member, by its link key.
    Prekey([u8; 32]),
    /// A message from a non-member as it came, while no storage key seals it.
    Message(Digest),
    /// The memory that a message from a non-member came, for as long as it could come again.
    Received(Digest),
    /// A letter to this node's reader, from anyone. It is sealed by the storage key.
    Kept(Digest),
    /// The time at which a message was read. It is sealed by the storage key.
    Read(Digest),
    /// The state of a message that this node sent. It is sealed by the storage key.
    Sent(Digest),
    /// What a member had announced about its node. Only releases up to 0.1.6 wrote this row, and it is deleted when found.
    Understands([u8; 32]),
}

impl RowName for MailRow {
    fn seal_label(&self) -> Option<Vec<u8>> {
        match self {
            Self::Kept(id) => Some([b"letter", id.as_bytes().as_slice()].concat()),
            Self::Read(id) => Some([b"read", id.as_bytes().as_slice()].concat()),
            Self::Sent(id) => Some([b"sent", id.as_bytes().as_slice()].concat()),
            Self::Letter(_)
            | Self::Filed(_)
            | Self::Prekey(_)
            | Self::Message(_)
            | Self::Received(_)
            | Self::Understands(_) => None,
        }
    }
}

/// A change to store: a new value, or `None` to remove the row.
pub type MailChange = (MailRow, Option<Vec<u8>>);

impl MailExchange {
    /// Restores the keys that seal letters. Call this before [`restore_rows`](Self::restore_rows).
    pub fn restore_storage_keys(&mut self, keys: &[StorageKey]) {
        keys.iter().cloned().for_each(|key| self.rows.restore(key));
    }

    /// Restores the stored rows, once the members are set. Expired rows are removed, and unreadable ones stay
    /// on the disk. Returns the number of unreadable rows.
    pub fn restore_rows(&mut self, now: UnixSeconds, mut rows: Vec<(MailRow, Vec<u8>)>) -> usize {
        // Messages come before the memory of them, or they would be replays; letters come before their marks.
        rows.sort_by(|(row, _), (other, _)| row.cmp(other));
        let mut unreadable = 0;
        let mut unread = BTreeSet::new();
        let agreed = self.agreed_time(now);
        for (row, value) in rows {
            let Some(value) = self.rows.open(&row, &value) else {
                match row {
                    MailRow::Kept(id) => _ = unread.insert(id),
                    MailRow::Read(id) => _ = unread.remove(&id),
                    _ => {}
                }
                unreadable += 1;
                continue;
            };
            let kept = match &row {
                MailRow::Filed(id) => {
                    let filing = Filing::decode(&value)
                        .or_else(|| old_formats::filing_without_sequence(&value))
                        .map(old_formats::prolong_filing)
                        .filter(|filing| filing.until >= agreed);
                    filing.map(|filing| self.filed.add(*id, filing)).is_some()
                }
                MailRow::Prekey(owner) => self.restore_prekey(owner, &value),
                MailRow::Letter(id) => self.restore_letter(agreed, *id, &value),
                MailRow::Message(_) => self.restore_message(now, &value),
                MailRow::Received(id) => self.restore_received(agreed, *id, &value),
                MailRow::Kept(id) => {
                    unreadable += usize::from(!self.restore_kept(*id, &value));
                    continue;
                }
                MailRow::Read(id) => self.restore_read(id, &value),
                MailRow::Sent(id) => {
                    unreadable += usize::from(!self.restore_sent(*id, &value));
                    continue;
                }
                MailRow::Understands(_) => false,
            };
            if !kept {
                self.remove(row);
            }
        }

        for id in unread {
            self.lose(id, Loss::new(self.filed.author_of(&id), now.0, LossReason::Unreadable));
        }
        unreadable
    }

    /// Restores a letter that is stored as it came. Returns true if the row is still needed.
    fn restore_letter(&mut self, now: UnixSeconds, id: Digest, bytes: &[u8]) -> bool {
        let Ok((event, own)) = self.judge(bytes) else { return false };
        if event.time.0.saturating_add(INBOX_LIFE) < now.0 {
            return false;
        }
        if own {
            return self.file_once(&event, event.time).is_ok()
                && self.keep_unless_sealed(MailRow::Letter, id);
        }
        self.spool(&event, bytes).is_ok()
    }

    /// Returns the number of the next storage key if rows should be sealed with a new one.
    #[must_use]
    pub fn wants_storage_key(&self, now: UnixSeconds) -> Option<u32> {
        self.rows.wants_new(now.0)
    }

    /// Seals all letters to this node with a new key, which the caller has already stored. Erase the former
    /// keys once the next changes are durable.
    pub fn use_storage_key(&mut self, key: StorageKey) {
        self.rows.add(key);
        self.rows.keep_last();
        self.seal_all();
    }

    pub(super) fn store(&mut self, row: MailRow, value: Vec<u8>) {
        self.changes.push(PlainRow::open(row, value));
    }

    pub(super) fn remove(&mut self, row: MailRow) {
        self.changes.push(PlainRow::removed(row));
    }

    /// Returns the changes to store, and clears them.
    pub fn take_sealed_changes(&mut self, entropy: &mut StdRng) -> Vec<MailChange> {
        let changes = mem::take(&mut self.changes);
        changes.into_iter().filter_map(|change| self.rows.seal(change, entropy)).collect()
    }
}
