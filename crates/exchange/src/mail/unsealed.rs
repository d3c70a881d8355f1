//! Mail while there is no storage key.
//!
//! A letter to this node is then stored as it came, sealed to a prekey. It can be restored for a week, and the marks of
//! read and sent messages are not stored. The first storage key takes such letters over.

use std::{collections::BTreeMap, mem};

use jurat_bulletin::UnixSeconds;
use jurat_crypto::Digest;

use super::{MailChange, MailExchange, MailRow};
use crate::sealed_rows::{PlainRow, RowName as _, StorageKey};

/// The rows that wait for a storage key.
#[derive(Debug, Default)]
pub(super) struct Unsealed {
    /// The row of each letter to this node that is stored as it came.
    letters: BTreeMap<Digest, MailRow>,
    /// Sealed rows that were restored before their keys.
    locked: Vec<(MailRow, Vec<u8>)>,
}

impl MailExchange {
    /// Like [`restore_rows`](Self::restore_rows), but without a storage key, sealed rows are set aside instead of
    /// counted as unreadable.
    pub fn restore(&mut self, now: UnixSeconds, mut rows: Vec<(MailRow, Vec<u8>)>) {
        if !self.rows.has_key() {
            self.unsealed.locked.extend(rows.extract_if(.., |(row, _)| row.seal_label().is_some()));
        }
        self.restore_rows(now, rows);
    }

    /// Restores the storage keys unless there are some, and then the rows that were set aside.
    pub(crate) fn unlock(&mut self, now: UnixSeconds, keys: &[StorageKey]) {
        if self.rows.has_key() || keys.is_empty() {
            return;
        }
        self.restore_storage_keys(keys);
        let locked = mem::take(&mut self.unsealed.locked);
        self.restore_rows(now, locked);
        if !self.unsealed.letters.is_empty() {
            self.seal_all();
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
