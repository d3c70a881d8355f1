//! A node's list of the entries that it doesn't serve. It tells which bundles have a stand-in, and so are worth reading.
//!
//! The list proves nothing. No outcome depends on it, and nothing may be published on its word alone.

use std::{
    collections::BTreeSet,
    sync::{Mutex, OnceLock, PoisonError},
};

use jurat_api::RedactionList;
use jurat_log::TILE_WIDTH;

use crate::source::SharedSource;

/// Maximum size of the list, in bytes. That is about 10 000 entries.
const MAX_LIST_BYTES: usize = 1 << 20;
/// Number of bundles that are read instead of the list, which grows with the log's age. One file seldom needs more.
const FIRST_BUNDLES: usize = 2;

/// The withheld and erased entries of one source, which are requested at most once.
pub(super) struct Redactions {
    source: SharedSource,
    first_bundles: Mutex<BTreeSet<u64>>,
    /// `None` inside if the source has no list, or it can't be read.
    listed: OnceLock<Option<BTreeSet<u64>>>,
}

impl Redactions {
    pub(super) fn new(source: SharedSource) -> Self {
        Self { source, first_bundles: Mutex::default(), listed: OnceLock::new() }
    }

    /// Returns false if the list was read, and lacks an entry.
    pub(super) fn may_have(&self, index: u64) -> bool {
        if self.is_among_first(index / TILE_WIDTH as u64) {
            return true;
        }
        self.listed.get_or_init(|| self.fetch()).as_ref().is_none_or(|listed| listed.contains(&index))
    }

    fn is_among_first(&self, bundle: u64) -> bool {
        let mut first = self.first_bundles.lock().unwrap_or_else(PoisonError::into_inner);
        if first.len() < FIRST_BUNDLES {
            first.insert(bundle);
        }
        first.contains(&bundle)
    }

    fn fetch(&self) -> Option<BTreeSet<u64>> {
        let json = self.source.get("api/v1/redactions", MAX_LIST_BYTES).ok()??;
        let list: RedactionList = serde_json::from_slice(&json).ok()?;
        Some(list.redacted.iter().map(|entry| entry.index).collect())
    }
}
