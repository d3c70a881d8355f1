//! Removal of withheld and erased entries from the published copy.
//!
//! The place has a public list of them, which is replaced after the bundles, so an interrupted round is repeated.
//! Nodes that share a place obey each other's rows in it: one's next bundle would otherwise restore what another removed.

use std::collections::BTreeSet;

use jurat_config::Withheld;
use jurat_log::{
    LeafIndex, TILE_WIDTH, TileCoord, TileKind, TreeSize,
    redaction::{bundle_widths, redacted_path},
};

use super::{
    destination::{Fetched, PublishError, Writer},
    redaction_list::{Rows, is_current, is_list, list_of, rows_in},
    source::Source,
};

/// The rows with which this node last brought the place up to date.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Applied {
    own: Rows,
    pub(super) all: Rows,
}

impl Applied {
    /// Returns the indexes of the entries that this node withholds or has erased.
    pub(super) fn own_indexes(&self) -> BTreeSet<u64> {
        self.own.keys().copied().collect()
    }
}

impl Source {
    /// Returns true if this node has withheld, released or erased an entry since it last updated the place.
    pub(super) fn has_new_redactions(&self) -> bool {
        let own = self.own_list.redacted(&self.log).ok();
        self.applied.as_ref().is_some_and(|applied| own.as_ref() != Some(&applied.own))
    }

    /// Returns this node's rows, and those of all nodes, given the rows that the place lists.
    pub(super) fn merge_rows(&self, listed: &Rows) -> Result<Applied, PublishError> {
        let own = self.own_list.redacted(&self.log)?;
        let mut all = listed.clone();
        all.retain(|_, row| row.by.as_ref() != Some(&self.own_list.node));
        for (index, row) in &own {
            if row.decision.is_some() || !all.contains_key(index) {
                all.insert(*index, row.clone());
            }
        }
        Ok(Applied { own, all })
    }

    /// Like [`merge_rows`](Self::merge_rows), for a synchronous copy, whose list may have the rows of a clone.
    pub(super) fn rows_for(&self, list: &Fetched) -> Result<Applied, PublishError> {
        self.recall_withholdings(list.bytes())?;
        // A lost or damaged list releases nothing.
        self.merge_rows(&if is_list(list.bytes()) { rows_in(list.bytes()) } else { self.obeyed.clone() })
    }

    /// Keeps the entries in some rows out of all files that are created from now on.
    pub(super) fn obey(&mut self, rows: &Applied) {
        let reasons =
            rows.all.values().filter_map(|row| Some((LeafIndex::new(row.index).ok()?, row.reason.clone())));
        self.withheld = Withheld(reasons.collect());
        self.once_withheld.extend(rows.own.keys());
        self.obeyed.clone_from(&rows.all);
    }

    /// Brings the bundles, then the lists of photos, and last the place's `list` in line with some rows.
    ///
    /// `update` replaces the bundle with a number, or returns false to leave the rest to a later round. It gets the bundles
    /// whose rows have changed, and those of the `doubtful` entries.
    pub(super) fn redact(
        &mut self,
        writer: &mut dyn Writer,
        mut list: Fetched,
        rows: &Applied,
        doubtful: impl IntoIterator<Item = u64>,
        mut update: impl FnMut(&mut Self, &mut dyn Writer, u64) -> Result<bool, PublishError>,
    ) -> Result<(), PublishError> {
        let Applied { own, all } = rows;
        let mut changed: BTreeSet<u64> =
            changed_entries(&rows_in(list.bytes()), all).chain(doubtful).collect();
        if let Some(applied) = &self.applied {
            // This node may have stored the entry again while another one removed it.
            changed.extend(changed_entries(&applied.all, all).chain(changed_entries(&applied.own, own)));
        }
        for bundle in changed.iter().map(|index| index / TILE_WIDTH as u64).collect::<BTreeSet<_>>() {
            if !update(self, writer, bundle)? {
                return Ok(());
            }
        }
        if self.applied.is_none() {
            // The rows so far may be those of a node that keeps no lists of photos.
            changed.extend(all.keys());
        }
        self.redact_photos(writer, &changed)?;

        if !is_current(list.bytes(), all) {
            writer.swap(&mut list, list_of(all))?;
            writer.flush()?;
        }
        self.applied = Some(rows.clone());
        Ok(())
    }

    /// Removes the partial versions of a redacted bundle that became full between two sizes.
    pub(super) fn remove_partials(
        &self,
        writer: &mut dyn Writer,
        old: TreeSize,
        new: TreeSize,
    ) -> Result<(), PublishError> {
        match TileCoord::partial(TileKind::Entries, old) {
            Some(last) if last.full().is_within(new) && self.withheld.touches(last.index()) => {
                writer.remove(bundle_widths(last.index()).take(last.width()).map(redacted_path).collect())
            }
            _ => Ok(()),
        }
    }
}

fn changed_entries<'a>(old: &'a Rows, new: &'a Rows) -> impl Iterator<Item = u64> + 'a {
    old.keys().chain(new.keys()).filter(|index| old.get(index) != new.get(index)).copied()
}
