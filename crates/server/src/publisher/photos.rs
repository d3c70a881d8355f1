//! The published lists of photos: a file for each kind, key and run.
//!
//! A file is merged with the one at the place, never just replaced, so nodes that share a place lose none of each other's
//! rows. The list of signers is written last, and says how far the others reach.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use jurat_api::internal::{PhotoKind, PhotoList, PhotoSigners};
use jurat_log::{LOOKUP_RUN, LeafIndex, TreeSize, internal::Redaction};
use jurat_photo::{Row, Rows};
use jurat_trust::KeyBytes;

use super::{
    place::{PublishError, Writer},
    source::Source,
};
use crate::photos::{PhotoLists, row_of};

/// Maximum number of lists that a round extends. Strangers can bring many keys, and must not hold up the checkpoint.
const LISTS_AT_ONCE: usize = 32;

/// A node's progress in publishing its lists.
pub(super) struct PhotoFiles {
    pub(super) lists: Arc<PhotoLists>,
    /// The signers that the place is known to have, with the size up to which it has all rows.
    there: Option<PhotoSigners>,
    /// True if the last round left rows for the next.
    pub(super) is_behind: bool,
}

impl PhotoFiles {
    pub(super) const fn new(lists: Arc<PhotoLists>) -> Self {
        Self { lists, there: None, is_behind: false }
    }
}

impl Source {
    /// Adds the rows of the entries up to `size`. `shown` is the size of the published checkpoint.
    pub(super) fn add_photos(
        &mut self,
        writer: &mut dyn Writer,
        shown: TreeSize,
        size: TreeSize,
    ) -> Result<(), PublishError> {
        let lists = self.photos.lists.clone();
        // The lists report a log that can't be read, and what they have so far is still published.
        let _ = lists.catch_up();
        let end = size.value().min(lists.size());
        self.photos.is_behind = end < size.value();
        if lists.count() == 0 {
            return Ok(());
        }

        // Somebody may have emptied a place that shows no checkpoint.
        let known = self.photos.there.take().filter(|_| shown > TreeSize::EMPTY);
        let there = known.map_or_else(|| read_signers(writer), Ok)?;
        let mut reached = there.log_size;
        // A node that keeps no lists of findings may have published the rows so far.
        if there.finding_signers.is_none() && end >= reached {
            reached = reached.min(lists.first_finding().unwrap_or(reached));
        }
        let mut room = LISTS_AT_ONCE;
        while reached < end && room > 0 {
            let run = reached / LOOKUP_RUN;
            let mut grown = lists.lists_from(reached).into_iter().filter(|(first, _)| *first < end);
            for (_, list) in grown.by_ref().take(room) {
                let mut rows = lists.rows_in(run, &list);
                rows.retain(|row| row.index() < end);
                self.merge_photos(writer, &list, run, &rows)?;
                room -= 1;
            }
            reached = grown.next().map_or(end.min((run + 1) * LOOKUP_RUN), |(first, _)| first);
        }
        self.photos.is_behind |= reached < end;

        // Lists that are still being built may lack signers that the place has already.
        if end < there.log_size {
            self.photos.there = Some(there);
            return Ok(());
        }
        let next = PhotoSigners { published: true, ..lists.signers_below(reached) };
        // Readers compare its size with the checkpoint's, so it is written even if no photo was added.
        if next != there && read_signers(writer)?.log_size <= reached {
            writer.put_page(PhotoSigners::PATH, serde_json::json!(next).to_string().into_bytes())?;
        }
        self.photos.there = Some(next);
        Ok(())
    }

    /// Takes the rows of these entries out of the lists, or puts them back if they are no longer withheld.
    pub(super) fn redact_photos(
        &self,
        writer: &mut dyn Writer,
        indexes: &BTreeSet<u64>,
    ) -> Result<(), PublishError> {
        let size = self.log.head().size;
        let mut lists: BTreeMap<_, Vec<Row>> = BTreeMap::new();
        for index in indexes.iter().filter_map(|index| LeafIndex::new(*index).ok()) {
            if !size.contains(index) {
                continue;
            }
            let entry = self.log.entry(index)?;
            let run = index.value() / LOOKUP_RUN;
            if let Some((list, row)) = row_of(index.value(), &entry) {
                lists.entry((list, run)).or_default().push(row);
            } else if let Some(erased) = Redaction::decode(&entry) {
                for kind in PhotoKind::ALL {
                    lists.entry((kind.of(KeyBytes(erased.tombstone.signer)), run)).or_default();
                }
            }
        }
        lists.iter().try_for_each(|((list, run), rows)| self.merge_photos(writer, list, *run, rows))
    }

    /// Adds rows to a list, and removes those that may not be published.
    fn merge_photos(
        &self,
        writer: &mut dyn Writer,
        list: &PhotoList,
        run: u64,
        added: &[Row],
    ) -> Result<(), PublishError> {
        let path = list.rows_path(run);
        let old = writer.page(&path)?.unwrap_or_default();
        let kept: Vec<Row> = Rows::parse(&old).map(|rows| rows.iter().collect()).unwrap_or_default();

        let mut rows: BTreeMap<u64, &Row> = kept.iter().chain(added).map(|row| (row.index(), row)).collect();
        rows.retain(|index, _| {
            LeafIndex::new(*index)
                .is_ok_and(|index| !self.minimum.contains(index) && !self.withheld.0.contains_key(&index))
        });
        let new: Vec<u8> = rows.values().flat_map(|row| row.to_bytes()).collect();
        if new != old || (old.is_empty() && !added.is_empty()) {
            writer.put_page(&path, new)?;
        }
        // The signers name a key even if all its rows are withheld, and readers expect the lists of such a key.
        if rows.is_empty() && added.is_empty() {
            return Ok(());
        }

        let path = list.runs_path();
        let listed = writer.page(&path)?.unwrap_or_default();
        let mut runs: BTreeSet<u64> =
            String::from_utf8_lossy(&listed).lines().filter_map(|line| line.parse().ok()).collect();
        if runs.insert(run) {
            writer.put_page(
                &path,
                runs.iter().map(|run| format!("{run}\n")).collect::<String>().into_bytes(),
            )?;
        }
        Ok(())
    }
}

/// Reads the signers at the place. A damaged list counts as empty, so all rows are merged again.
fn read_signers(writer: &mut dyn Writer) -> Result<PhotoSigners, PublishError> {
    Ok(writer
        .page(PhotoSigners::PATH)?
        .and_then(|json| serde_json::from_slice(&json).ok())
        .unwrap_or_default())
}
