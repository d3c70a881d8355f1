//! Verification of a log on disk, which compares everything with the entries.

use std::{collections::BTreeSet, path::PathBuf};

use jurat_crypto::Digest;
use jurat_log::{
    LeafIndex, RightEdge, TILE_WIDTH, Tile, TileCoord, TileKind, TreeSize, split_bundle,
    subject::{SubjectBatch, SubjectRow, SubjectTrie},
};

use super::{
    LogEntry, LogError, LogHead,
    files::LogFiles,
    index::Index,
    rebuild,
    subjects::{keys_of, row_of, term_rows},
    tables::{Table, Tables},
};
use crate::DataDir;

/// Maximum number of findings that are described. Further ones are only counted.
pub const MAX_FINDINGS: usize = 1000;

/// Result of [`fsck`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FsckReport {
    /// State of the log according to its index.
    pub head: LogHead,
    /// Problems, in the order of the log; empty if the log is sound.
    pub findings: Vec<Finding>,
    /// Number of further findings.
    pub more: u64,
}

/// A problem with the log on disk.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{path:?}: {problem}")]
pub struct Finding {
    /// The file.
    pub path: PathBuf,
    /// The reason.
    pub problem: String,
}

/// Recomputes everything from the entry bundles of a data directory's log (the hashes, all tiles, the index,
/// the subject map after each batch and the root) and reports each difference. It repairs nothing, but it
/// completes the conversion of an older index. The log must not be open.
///
/// A damaged entry also causes findings for its tile, the tiles above and the root. If a bundle can't be
/// read, its tile of leaf hashes is used instead.
///
/// The subject map is rebuilt in memory, which takes about 80 bytes per subject.
///
/// An error means that the index or the disk failed, so that the check could not be completed.
pub fn fsck(dir: &DataDir) -> Result<FsckReport, LogError> {
    let files = LogFiles::new(dir);
    let index = Index::open_existing(dir)?;
    let head = index.flushed()?.head;
    let mut check = Check {
        files,
        index,
        edge: RightEdge::new(),
        attested: Some(0),
        erased: 0,
        subjects: Some(Subjects { map: SubjectTrie::new(0), rows: BTreeSet::new() }),
        tables: None,
        batch: Vec::new(),
        maps: 0,
        report: FsckReport { head, findings: Vec::new(), more: 0 },
    };
    check.tables = check.or_find(rebuild::complete(dir, &check.index, head.size))?;
    check.run()?;
    if check.report.findings.is_empty() {
        check.index.remove_older_tables()?;
    }
    Ok(check.report)
}

/// Returns the indices of a bundle's entries.
fn indices(bundle: TileCoord) -> impl Iterator<Item = LeafIndex> {
    rebuild::indices(bundle.index() * TILE_WIDTH as u64)
}

/// The subject map of the batches read so far.
struct Subjects {
    map: SubjectTrie,
    /// The subjects of the entries themselves, so that the map doesn't depend on the stored tables.
    rows: BTreeSet<SubjectRow>,
}

struct Check {
    files: LogFiles,
    index: Index,
    /// Right edge of the entries read so far.
    edge: RightEdge,
    /// Number of entries with an attestor among those read so far; `None` if some could not be read.
    attested: Option<u64>,
    /// Number of erased entries among those read so far. Each may have left its [mark](super::marks) in the index.
    erased: u64,
    /// Subject map of the batches read so far; `None` once it can't be computed any more.
    subjects: Option<Subjects>,
    /// The search tables; `None` if they are damaged.
    tables: Option<Tables>,
    /// Keys of the subjects of the batch that is being read.
    batch: Vec<(Digest, LeafIndex)>,
    /// Number of batches that changed the subject map.
    maps: u64,
    report: FsckReport,
}

impl Check {
    fn run(&mut self) -> Result<(), LogError> {
        let head = self.report.head;
        for bundle in TileCoord::entry_tiles(head.size) {
            let Some(hashes) = self.leaf_hashes(bundle)? else {
                self.find(self.files.path(bundle), "nothing behind it could be checked");
                return Ok(());
            };
            for tile in self.edge.extend(hashes) {
                self.check_tile(&tile)?;
            }
        }
        for tile in self.edge.clone().partial_tiles() {
            self.check_tile(&tile)?;
        }
        self.end_batch(head.size)?;
        self.check_counts()?;
        let root = self.edge.root();
        if root != head.root {
            let problem = format!("the root is recorded as {}, the entries make {root}", head.root);
            self.find(self.index.path().into(), problem);
        }
        self.check_sequences()
    }

    /// Reads an item of a bundle. One that looks like a placeholder is an entry if its tile or the index has its own hash.
    fn entry_of(&self, bundle: TileCoord, item: &[u8]) -> Result<LogEntry, LogError> {
        let stored = LogEntry::stored(item)?;
        if stored.tombstone().is_none() {
            return Ok(stored);
        }

        let literal = LogEntry::new(item)?;
        let hash = literal.leaf_hash();
        let tile = TileCoord::new(TileKind::Hashes(0), bundle.index(), bundle.width()).ok();
        let tile = tile.and_then(|tile| self.files.read_tile(tile).ok());
        let is_logged = tile.is_some_and(|tile| tile.hashes().contains(&hash))
            || self.tables.as_ref().is_some_and(|tables| matches!(tables.index_of(&hash), Ok(Some(_))));
        Ok(if is_logged { literal } else { stored })
    }

    /// Returns the hashes of a bundle's entries. If the bundle is damaged, returns those in its tile, or
    /// `None` if that is damaged too.
    fn leaf_hashes(&mut self, bundle: TileCoord) -> Result<Option<Vec<Digest>>, LogError> {
        if let Some(bytes) = self.or_find(self.files.read(bundle))? {
            let entries = split_bundle(bundle, &bytes).map_err(|e| self.files.bad_bundle(bundle, e));
            if let Some(entries) = self.or_find(entries)? {
                let entries = entries
                    .into_iter()
                    .map(|item| self.entry_of(bundle, item))
                    .collect::<Result<Vec<_>, _>>()?;
                self.check_entries(bundle, &entries)?;
                return Ok(Some(entries.iter().map(LogEntry::leaf_hash).collect()));
            }
        }
        // Without the entries, their search terms are unknown.
        (self.subjects, self.attested) = (None, None);
        let Ok(tile) = TileCoord::new(TileKind::Hashes(0), bundle.index(), bundle.width()) else {
            return Ok(None);
        };
        // A damaged tile is reported here or when it is compared.
        let Ok(tile) = self.files.read_tile(tile) else { return Ok(None) };
        let hashes = tile.hashes().to_vec();
        for (index, hash) in indices(bundle).zip(&hashes) {
            // Refused entries are found by a hash that differs from their leaf hash.
            if let Some(tables) = &self.tables
                && tables.index_of(hash)?.is_some()
            {
                self.check_index(index, hash)?;
            }
        }
        Ok(Some(hashes))
    }

    fn check_tile(&mut self, expected: &Tile) -> Result<(), LogError> {
        let found = self.files.read_tile(expected.coord());
        if self.or_find(found)?.is_some_and(|found| found != *expected) {
            self.find(self.files.path(expected.coord()), "it differs from what the entries make");
        }
        Ok(())
    }

    fn check_index(&mut self, expected: LeafIndex, hash: &Digest) -> Result<(), LogError> {
        let Some(tables) = &self.tables else { return Ok(()) };
        let problem = match tables.index_of(hash)? {
            Some(found) if found == expected => return Ok(()),
            Some(found) => format!("entry {expected}, with hash {hash}, is recorded as entry {found}"),
            None => format!("entry {expected}, with hash {hash}, is missing"),
        };
        self.find(tables.path(), problem);
        Ok(())
    }

    /// Looks up each entry by its hash as submitted and by its search terms.
    fn check_entries(&mut self, bundle: TileCoord, entries: &[LogEntry]) -> Result<(), LogError> {
        for (index, entry) in indices(bundle).zip(entries) {
            self.check_index(index, &entry.name())?;
            if self.index.batch_of(index)?.is_some_and(|batch| batch.first == index)
                && let Ok(size) = TreeSize::new(index.value())
            {
                self.end_batch(size)?;
            }

            self.erased += u64::from(entry.tombstone().is_some());
            let entry = std::slice::from_ref(entry);
            let keys = keys_of(index.value(), entry);
            self.batch.extend(keys.keys());
            for row in term_rows(index.value(), entry, &keys) {
                self.attested = self.attested.map(|count| count + u64::from(row.table == Table::Attestors));
                if let Some(tables) = &self.tables
                    && tables.find(&row, &row, 1, Vec::new())?.is_empty()
                {
                    // An erased entry has only the keys of its subjects.
                    let term = entry[0].terms().iter().find(|term| row_of(**term, index) == row);
                    let term =
                        term.map_or_else(|| format!("the key {}", row.key()), |term| format!("{term:?}"));
                    self.find(tables.path(), format!("entry {index} is not found by {term}"));
                }
            }
        }
        Ok(())
    }

    /// Computes the subject map after the batch that ends at this size, and compares it with the stored one.
    fn end_batch(&mut self, size: TreeSize) -> Result<(), LogError> {
        let batch = SubjectBatch::of_keys(std::mem::take(&mut self.batch));
        let Some(subjects) = &mut self.subjects else { return Ok(()) };
        let added = subjects.map.add(&subjects.rows, &batch);
        subjects.rows.extend(batch.keys());
        self.maps += u64::from(!batch.keys().is_empty());

        let found = self.index.subject_root(size)?;
        let expected = subjects.map.root();
        if added.is_err() || found != expected {
            let problem = format!(
                "the subject map after {size} entries has the root {}, the entries make {}",
                found.digest(),
                expected.digest()
            );
            self.find(self.index.path().into(), problem);
            self.subjects = None;
        }
        Ok(())
    }

    /// Looks for rows and roots that no entry accounts for.
    fn check_counts(&mut self) -> Result<(), LogError> {
        let subjects = self.subjects.take().map(|subjects| subjects.rows.len() as u64);
        let maps = self.index.subject_map_count()?;
        if subjects.is_some() && maps != self.maps {
            let problem = format!("the subject map has {maps} versions instead of {}", self.maps);
            self.find(self.index.path().into(), problem);
        }

        let Some(tables) = self.tables.take() else { return Ok(()) };
        for (table, what, expected) in [
            (Table::Names, "leaf hashes", Some(self.report.head.size.value())),
            (Table::Subjects, "subjects", subjects),
            (Table::Attestors, "attestors", self.attested),
        ] {
            let found = tables.count(table);
            let spare = if table == Table::Attestors { self.erased } else { 0 };
            if let Some(expected) =
                expected.filter(|expected| !(*expected..=*expected + spare).contains(&found))
            {
                self.find(
                    tables.path(),
                    format!("{found} entries are recorded by their {what}, {expected} have one"),
                );
            }
        }
        Ok(())
    }

    fn check_sequences(&mut self) -> Result<(), LogError> {
        let head = self.report.head;
        let mut problems = Vec::new();
        let (mut next, mut size, mut batches) = (None, 0, 0);
        self.index.for_each_sequence(|sequence, first, count| {
            batches += u64::from(count > 0);
            if next.is_some_and(|next| next != sequence) || first != size {
                problems.push(format!("sequence {sequence} doesn't begin where the one before ends"));
            }
            (next, size) = (sequence.checked_add(1), first.saturating_add(count));
        })?;
        if next.and_then(|next| next.checked_sub(1)) != head.sequence || size != head.size.value() {
            problems.push("the sequences don't end where the log does".into());
        }
        let found = self.index.batch_count()?;
        if found != batches {
            problems.push(format!("the times of {found} batches are recorded, {batches} have entries"));
        }
        for problem in problems {
            self.find(self.index.path().into(), problem);
        }
        Ok(())
    }

    /// Converts damage to a finding. Other errors end the check.
    fn or_find<T>(&mut self, result: Result<T, LogError>) -> Result<Option<T>, LogError> {
        match result {
            Ok(value) => Ok(Some(value)),
            Err(LogError::Missing { path }) => {
                self.find(path, "it's missing");
                Ok(None)
            }
            Err(LogError::Damaged { path, damage }) => {
                self.find(path, damage.to_string());
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    fn find(&mut self, path: PathBuf, problem: impl Into<String>) {
        if self.report.findings.len() < MAX_FINDINGS {
            self.report.findings.push(Finding { path, problem: problem.into() });
        } else {
            self.report.more += 1;
        }
    }
}
