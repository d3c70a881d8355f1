//! Rows of the index in memory. Each new entry needs several look-ups among them.

#![expect(clippy::disallowed_types, reason = "hash look-ups take half the time; the order never shows")]

use std::{collections::HashMap, hash::Hash};

/// Some rows of one table.
pub(super) struct Rows<K, V>(HashMap<K, V>);

impl<K: Copy + Hash + Ord, V> Rows<K, V> {
    pub(super) fn new() -> Self {
        Self(HashMap::new())
    }

    pub(super) fn insert(&mut self, key: K, value: V) -> Option<V> {
        self.0.insert(key, value)
    }

    /// Adds a row to a cache, which is emptied first if it has `limit` rows.
    pub(super) fn insert_within(&mut self, limit: usize, key: K, value: V) {
        if self.0.len() >= limit {
            self.0.clear();
        }
        self.0.insert(key, value);
    }

    pub(super) fn get(&self, key: &K) -> Option<&V> {
        self.0.get(key)
    }

    /// Returns all rows, sorted by key.
    pub(super) fn in_order(&self) -> Vec<(K, &V)> {
        let mut rows: Vec<_> = self.0.iter().map(|(key, value)| (*key, value)).collect();
        rows.sort_unstable_by_key(|(key, _)| *key);
        rows
    }
}
