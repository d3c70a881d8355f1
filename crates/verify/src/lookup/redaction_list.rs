//! A node's list of the entries that it doesn't serve. It tells which bundles have a stand-in, and so are worth reading.
//!
//! The list proves nothing, and needn't: a node that leaves an entry out could as well refuse its bundle.

use std::{collections::BTreeSet, sync::OnceLock};

use jurat_api::internal::RedactionList;

use crate::source::SharedSource;

/// Maximum size of the list, in bytes. That is about 40 000 entries.
const MAX_LIST_BYTES: usize = 4 << 20;

/// The withheld and erased entries of one source, which are requested once.
pub(super) struct Redactions {
    source: SharedSource,
    listed: OnceLock<Option<BTreeSet<u64>>>,
}

impl Redactions {
    pub(super) const fn new(source: SharedSource) -> Self {
        Self { source, listed: OnceLock::new() }
    }

    /// Returns the listed indexes, or `None` if the source has no list, or it can't be read.
    pub(super) fn listed(&self) -> Option<&BTreeSet<u64>> {
        let fetch = || {
            let json = self.source.get("api/v1/redactions", MAX_LIST_BYTES).ok()??;
            let list: RedactionList = serde_json::from_slice(&json).ok()?;
            Some(list.redacted.iter().map(|entry| entry.index).collect())
        };
        self.listed.get_or_init(fetch).as_ref()
    }
}
