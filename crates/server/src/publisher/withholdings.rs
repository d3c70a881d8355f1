//! Withholdings that a solo node has forgotten. They add no entry, so a snapshot that lacks one is not behind its copy.

use std::fs::{self, File};

use jurat_api::internal::RedactionList;
use jurat_log::{LeafIndex, internal::is_reason};
use jurat_store::DiskError;
use tracing::warn;

use super::source::Source;
use crate::{
    Config,
    directory::{council_files::replace, layout},
    redactions::Withheld,
};

impl Source {
    /// Withholds the entries that a copy's list has under this node's name, unless the operator has released them.
    pub(super) fn recall_withholdings(&self, config: &Config, list: &[u8]) -> Result<(), DiskError> {
        let list: RedactionList = serde_json::from_slice(list).unwrap_or_default();
        let known = self.own_list.current()?;
        // A release is recorded before the list changes, so it is read afterwards.
        let released = fs::read_to_string(layout::RELEASED.path(config)).unwrap_or_default();

        let mut forgotten = Withheld::default();
        for row in list.redacted {
            if let Ok(index) = LeafIndex::new(row.index)
                && row.by.as_ref() == Some(&self.own_list.node)
                && is_reason(&row.reason)
                && self.log.head().size.contains(index)
                && !known.0.contains_key(&index)
                && !released.lines().any(|line| line.parse() == Ok(row.index))
            {
                warn!(%index, "the copy withholds an entry that this node's list lacked: it stays withheld");
                forgotten.0.insert(index, row.reason);
            }
        }
        if forgotten.0.is_empty() {
            return Ok(());
        }

        let path = Withheld::path(config);
        let failed = |error| DiskError::new("write", &path, error);
        let lock = File::create(layout::WITHHELD_LOCK.path(config)).map_err(failed)?;
        lock.lock().map_err(failed)?;
        forgotten.0.extend(self.own_list.current()?.0.clone());
        replace(&path, forgotten.to_text().as_bytes()).map_err(failed)
    }
}
