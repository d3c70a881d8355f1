//! The published lists of photos: a file for each kind, key and run.
//!
//! A file is merged with the one at the place, never just replaced, so nodes that share a place lose none of each other's
//! rows. The list of signers is written last, and says how far the others reach.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use jurat_api::{PhotoKind, PhotoList, PhotoSigners};
use jurat_content::{PhotoLists, row_of};
use jurat_crypto::Digest;
use jurat_log::{LeafIndex, Redaction, TreeSize, lookup::LOOKUP_RUN};
use jurat_photo::{Row, Rows};
use jurat_trust::KeyBytes;

use super::{
    destination::{Fetched, PublishError, Writer},
    inspection::Fault,
    source::Source,
};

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

    /// Takes a place's own word on how far its lists reach. Without one, they must cover a log of `size` entries.
    pub(super) fn assume(&mut self, signers: &Fetched, size: TreeSize) {
        let own = || PhotoSigners { published: true, ..self.lists.signers_below(size.value()) };
        self.there = Some(serde_json::from_slice(signers.bytes()).unwrap_or_else(|_| own()));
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
        let kept: Vec<Row> = Rows::parse(&old).map_or_default(|rows| rows.iter().collect());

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
            writer.put_page(&path, file_of_runs(&runs))?;
        }
        Ok(())
    }

    /// Returns the files that have, or once had, rows of a run.
    pub(super) fn photo_files(&self, run: u64) -> Vec<String> {
        let first = run.saturating_mul(LOOKUP_RUN);
        let mut lists: BTreeSet<_> =
            self.photos.lists.lists_from(first).into_iter().map(|(_, list)| list).collect();
        let signers = (!lists.is_empty()).then(|| PhotoSigners::PATH.to_owned());
        let redacted = self.obeyed.range(first..first.saturating_add(LOOKUP_RUN));
        // An erased entry may have been the only row of its list. The pass reports an entry that can't be read.
        for (index, _) in redacted.filter(|(_, row)| row.decision.is_some()) {
            let entry = LeafIndex::new(*index).ok().and_then(|index| self.log.entry(index).ok());
            if let Some(erased) = entry.and_then(|entry| Redaction::decode(&entry)) {
                lists.extend(PhotoKind::ALL.map(|kind| kind.of(KeyBytes(erased.tombstone.signer))));
            }
        }
        signers
            .into_iter()
            .chain(lists.iter().flat_map(|list| [list.rows_path(run), list.runs_path()]))
            .collect()
    }

    /// Returns the fault in one of the [files of photos](Self::photo_files) of a copy of some size, and the right content.
    pub(super) fn inspect_photos(&self, file: &Fetched, size: TreeSize) -> Option<(Fault, Vec<u8>)> {
        let PhotoFiles { lists, there, .. } = &self.photos;
        if lists.size() < size.value() {
            return None;
        }
        if file.name == PhotoSigners::PATH {
            let there = there.as_ref()?;
            let is_sound =
                serde_json::from_slice(file.bytes()).is_ok_and(|found: PhotoSigners| found == *there);
            return (!is_sound).then(|| (Fault::Damaged, serde_json::json!(there).to_string().into_bytes()));
        }

        let (list, run) = list_at(&file.name)?;
        let reached =
            there.as_ref().filter(|there| there.of(list.kind).is_some()).map_or(0, |there| there.log_size);
        let is_due = |run: &u64| lists.rows_in(*run, &list).first().is_some_and(|row| row.index() < reached);
        let Some(run) = run else {
            let due: BTreeSet<u64> = (0..size.value().div_ceil(LOOKUP_RUN)).filter(is_due).collect();
            let text = String::from_utf8_lossy(file.bytes());
            let found: Option<BTreeSet<u64>> = text.lines().map(|line| line.parse().ok()).collect();
            let is_sound = found.is_some_and(|found| found.is_superset(&due));
            return (!is_sound).then(|| (Fault::Damaged, file_of_runs(&due)));
        };

        let is_checked = |row: &Row| (self.minimum.value()..size.value()).contains(&row.index());
        let is_redacted = |row: &Row| self.obeyed.contains_key(&row.index());
        let mut own = lists.rows_in(run, &list);
        own.retain(|row| is_checked(row) && !is_redacted(row));
        let found = Rows::parse(file.bytes()).map(|rows| rows.iter().filter(is_checked).collect::<Vec<_>>());
        let fault = match found {
            _ if file.content.is_none() => is_due(&run).then_some(Fault::Missing),
            Err(_) => Some(Fault::Damaged),
            Ok(found) if found.iter().any(is_redacted) => Some(Fault::Exposed),
            Ok(found) => {
                let lacks_row = own.get(found.len()).is_some_and(|row| row.index() < reached);
                (lacks_row || !own.starts_with(&found)).then_some(Fault::Outdated)
            }
        };
        fault.map(|fault| (fault, own.into_iter().flat_map(Row::to_bytes).collect()))
    }
}

/// Returns the list that a file belongs to, and its run unless it is the file that numbers the runs.
fn list_at(name: &str) -> Option<(PhotoList, Option<u64>)> {
    let key: Digest = name.split('/').nth(1)?.parse().ok()?;
    let run = name.rsplit('/').next()?.parse().ok();
    let path = |list: &PhotoList| run.map_or_else(|| list.runs_path(), |run| list.rows_path(run));
    let lists = PhotoKind::ALL.map(|kind| kind.of(KeyBytes(*key.as_bytes())));
    Some((lists.into_iter().find(|list| path(list) == name)?, run))
}

fn file_of_runs(runs: &BTreeSet<u64>) -> Vec<u8> {
    runs.iter().map(|run| format!("{run}\n")).collect::<String>().into_bytes()
}

/// Reads the signers at the place. A damaged list counts as empty, so all rows are merged again.
fn read_signers(writer: &mut dyn Writer) -> Result<PhotoSigners, PublishError> {
    Ok(writer
        .page(PhotoSigners::PATH)?
        .and_then(|json| serde_json::from_slice(&json).ok())
        .unwrap_or_default())
}
