//! Withholdings that a solo node has forgotten. They add no entry, so a snapshot that lacks one is not behind its copy.

use std::fs::{self, File};

use jurat_config::{
    Withheld, layout,
    replacement::{Kind, replace},
};
use jurat_log::{LeafIndex, TileCoord, TileKind, redaction::redacted_path};
use jurat_store::DiskError;
use tracing::warn;

use super::{
    destination::{PublishError, Writer},
    inspection::FILES_AT_ONCE,
    redaction_list::rows_in,
    source::Source,
    tip::Tip,
};

impl Source {
    /// Withholds the entries that a copy's list has under this node's name, unless the operator has released them.
    pub(super) fn recall_withholdings(&self, list: &[u8]) -> Result<(), DiskError> {
        let own = rows_in(list).into_values().filter(|row| row.by.as_ref() == Some(&self.own_list.node));
        let listed = own.filter_map(|row| Some((LeafIndex::new(row.index).ok()?, row.reason)));
        self.adopt(self.forgotten(Withheld(listed.collect()))?)
    }

    /// Withholds the entries that have stand-ins in the bundles that a round will write again. The copy may have lost its
    /// list of redactions, and the round would publish them before the scrubber repairs it.
    pub(super) fn recall_stand_ins(
        &mut self,
        writer: &mut dyn Writer,
        tip: &Tip,
    ) -> Result<(), PublishError> {
        // An entry that the list has under another node's name stays that node's to release.
        self.obey(&self.rows_for(&tip.list)?);
        let decided = self.size_after(tip.decided)?.max(tip.shown);
        let last = TileCoord::partial(TileKind::Entries, tip.shown);
        let bundles: Vec<_> =
            last.into_iter().chain(TileCoord::new_entry_tiles(tip.shown, decided)).collect();
        for group in bundles.chunks(FILES_AT_ONCE) {
            let names: Vec<_> = group.iter().copied().map(redacted_path).collect();
            for (file, bundle) in writer.fetch(&names)?.iter().zip(group) {
                self.adopt(self.unknown_withholdings(file, *bundle)?)?;
            }
        }
        Ok(())
    }

    /// Returns those of a copy's withheld entries that this node neither withholds nor has released.
    pub(super) fn forgotten(&self, mut entries: Withheld) -> Result<Withheld, DiskError> {
        let known = self.own_list.current()?;
        entries.0.retain(|index, _| {
            self.log.head().size.contains(*index)
                && !known.0.contains_key(index)
                && !self.once_withheld.contains(&index.value())
        });
        if !entries.0.is_empty() {
            // A release is recorded before the list changes, so it is read afterwards.
            let released = fs::read_to_string(layout::RELEASED.path(&self.config)).unwrap_or_default();
            entries.0.retain(|index, _| !released.lines().any(|line| line.parse() == Ok(index.value())));
        }
        Ok(entries)
    }

    /// Adds entries to this node's list.
    pub(super) fn adopt(&self, mut forgotten: Withheld) -> Result<(), DiskError> {
        if forgotten.0.is_empty() {
            return Ok(());
        }
        for index in forgotten.0.keys() {
            warn!(%index, "the copy withholds an entry that this node's list lacked: it stays withheld");
        }

        let path = Withheld::path(&self.config);
        let failed = |error| DiskError::new("write", &path, error);
        let lock = File::create(layout::WITHHELD_LOCK.path(&self.config)).map_err(failed)?;
        lock.lock().map_err(failed)?;
        forgotten.0.extend(self.own_list.current()?.0.clone());
        replace(&path, forgotten.to_text().as_bytes(), Kind::Ordinary).map(drop).map_err(failed)
    }
}
