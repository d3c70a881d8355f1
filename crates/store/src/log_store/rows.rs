//! Rows of the index's backlog in memory.

#![expect(clippy::disallowed_types, reason = "hash look-ups take half the time; the order never shows")]

use std::{
    collections::HashMap,
    hash::{BuildHasher as _, RandomState},
};

use foldhash::fast::FixedState;
use jurat_crypto::Digest;
use jurat_log::LeafIndex;

/// Indices of some entries, by name.
pub(super) struct Rows(HashMap<Digest, LeafIndex, FixedState>);

impl Default for Rows {
    fn default() -> Self {
        Self(HashMap::with_hasher(FixedState::with_seed(RandomState::new().hash_one(()))))
    }
}

impl Rows {
    pub(super) fn extend(&mut self, rows: Vec<(Digest, LeafIndex)>) {
        self.0.extend(rows);
    }

    pub(super) fn get(&self, name: &Digest) -> Option<LeafIndex> {
        self.0.get(name).copied()
    }

    /// The names in any order.
    pub(super) fn names(&self) -> impl Iterator<Item = &Digest> {
        self.0.keys()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}
