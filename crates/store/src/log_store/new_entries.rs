//! The entries between two flushes, which are also found by name. Each new entry needs several look-ups among them.

use std::hash::{BuildHasher as _, RandomState};

use foldhash::fast::FixedState;
use hashbrown::HashTable;
use jurat_crypto::Digest;

use super::LogEntry;

pub(super) struct NewEntries {
    entries: Vec<LogEntry>,
    /// The hash of each entry's name, and its position. With whole names, a row would be five times as large.
    positions: HashTable<(u32, u32)>,
    /// Clients choose names, so the seed is secret.
    hasher: FixedState,
}

impl NewEntries {
    pub(super) fn with_capacity(entries: usize) -> Self {
        Self {
            entries: Vec::with_capacity(entries),
            positions: HashTable::with_capacity(entries),
            hasher: FixedState::with_seed(RandomState::new().hash_one(())),
        }
    }

    pub(super) fn push(&mut self, entry: LogEntry) {
        // The position always fits: 2^32 entries would take hundreds of GiB of memory.
        let row = (self.hash(&entry.name), u32::try_from(self.entries.len()).unwrap_or(u32::MAX));
        self.positions.insert_unique(widened(row.0), row, |(hash, _)| widened(*hash));
        self.entries.push(entry);
    }

    pub(super) fn position(&self, name: &Digest) -> Option<u32> {
        let hash = self.hash(name);
        let is_it = |row: &(u32, u32)| row.0 == hash && self.entries[row.1 as usize].name == *name;
        self.positions.find(widened(hash), is_it).map(|(_, position)| *position)
    }

    fn hash(&self, name: &Digest) -> u32 {
        (self.hasher.hash_one(name) >> 32) as u32
    }

    pub(super) fn all(&self) -> &[LogEntry] {
        &self.entries
    }
}

/// Repeats a hash, because the table uses both the lowest bits and the highest.
fn widened(hash: u32) -> u64 {
    u64::from(hash) << 32 | u64::from(hash)
}
