//! Mail while there is no storage key.
//!
//! A letter to this node is then stored as it came, sealed to a prekey. It is kept for thirty days, and the marks of
//! read and sent messages are not stored. The first storage key takes such letters over.

use std::{collections::BTreeMap, mem};

use jurat_bulletin::UnixSeconds;
use jurat_crypto::Digest;

use super::{INBOX_LIFE, MailChange, MailExchange, MailRow};
use crate::sealed_rows::PlainRow;

/// The rows that wait for a storage key.
#[derive(Debug, Default)]
pub(super) struct Unsealed {
    /// The row of each letter to this node that is stored as it came.
    letters: BTreeMap<Digest, MailRow>,
}

impl MailExchange {
    /// Seals the letters that are stored as they came, if there is a storage key.
    pub(crate) fn seal_restored(&mut self) {
        if self.rows.has_key() && !self.unsealed.letters.is_empty() {
            self.seal_all();
        }
    }

    /// Erases the letters that are stored as they came, once they could not be restored any more.
    pub(super) fn expire_unsealed(&mut self, now: UnixSeconds) {
        let is_over = |id: &&Digest| {
            self.inbox.get(*id).is_some_and(|filed| filed.time.saturating_add(INBOX_LIFE) < now.0)
        };
        let over: Vec<Digest> = self.unsealed.letters.keys().filter(is_over).copied().collect();
        for id in &over {
            self.drop_letter(id);
        }
    }

    /// Returns the changes to store, and clears them, if there is no storage key. With one, all changes are left to
    /// [`take_sealed_changes`](Self::take_sealed_changes).
    pub fn take_changes(&mut self) -> Vec<MailChange> {
        if self.rows.has_key() {
            return Vec::new();
        }
        mem::take(&mut self.changes).into_iter().filter_map(PlainRow::unless_secret).collect()
    }

    /// Stores a letter of the inbox as it came, unless a storage key seals it.
    pub(super) fn store_unless_sealed(&mut self, row: fn(Digest) -> MailRow, id: Digest, bytes: &[u8]) {
        if self.keep_unless_sealed(row, id) {
            self.store(row(id), bytes.to_vec());
        }
    }

    /// Returns true if a letter of the inbox needs the row that has it as it came.
    pub(super) fn keep_unless_sealed(&mut self, row: fn(Digest) -> MailRow, id: Digest) -> bool {
        let is_needed = !self.rows.has_key() && self.inbox.contains_key(&id);
        self.unsealed.letters.extend(is_needed.then(|| (id, row(id))));
        is_needed
    }

    /// Removes the row that has a letter as it came, if there is one.
    pub(super) fn remove_unsealed(&mut self, id: &Digest) {
        self.changes.extend(self.unsealed.letters.remove(id).map(PlainRow::removed));
    }

    /// Stores all secret rows with the latest key, and removes the letters that are stored as they came.
    pub(super) fn seal_all(&mut self) {
        let replaced = mem::take(&mut self.unsealed.letters).into_values().map(PlainRow::removed);
        let rows: Vec<_> = self.kept_rows().chain(self.sent_rows()).chain(replaced).collect();
        self.changes.extend(rows);
    }
}
