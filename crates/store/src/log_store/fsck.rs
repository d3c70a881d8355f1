//! Verification of a log on disk, which compares everything with the entries.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc};

use jurat_crypto::Digest;
use jurat_log::{
    LeafIndex, PagedSubjects, RightEdge, SearchTerm, SubjectBatch, SubjectCache, TILE_WIDTH, Tile, TileCoord,
    TileKind, TreeSize, leaf_hash, split_bundle, submitted_form,
};

use super::{
    LogError, LogHead,
    files::LogFiles,
    index::{Index, LatestSubjects, Named},
    subjects::{Cached, find, subject},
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
/// the subject map after each batch and the root) and reports each difference. It repairs nothing. The log
/// must not be open.
///
/// A damaged entry also causes findings for its tile, the tiles above and the root. If a bundle can't be
/// read, its tile of leaf hashes is used instead.
///
/// The subject map is rebuilt in memory, which takes about 200 bytes per subject.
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
        subjects: Some(Subjects { map: SubjectCache::new(PagedSubjects::EMPTY), repeats: 0 }),
        stored: None,
        batch: Vec::new(),
        maps: 0,
        report: FsckReport { head, findings: Vec::new(), more: 0 },
    };
    check.run()?;
    Ok(check.report)
}

/// Returns the indices of a bundle's entries.
fn indices(bundle: TileCoord) -> impl Iterator<Item = LeafIndex> {
    let first = bundle.index() * TILE_WIDTH as u64;
    (first..).map_while(|index| LeafIndex::new(index).ok())
}

/// The subject map of the batches read so far.
struct Subjects {
    /// Never evicted, so it reads no stored page.
    map: SubjectCache,
    repeats: u64,
}

struct Check {
    files: LogFiles,
    index: Index,
    /// Right edge of the entries read so far.
    edge: RightEdge,
    /// Number of entries with an attestor among those read so far; `None` if some could not be read.
    attested: Option<u64>,
    /// Subject map of the batches read so far; `None` once it can't be computed any more.
    subjects: Option<Subjects>,
    /// The stored subject map with its backlog; `None` if it is damaged.
    stored: Option<SubjectCache>,
    /// Subjects of the batch that is being read.
    batch: Vec<(Digest, LeafIndex)>,
    /// Number of batches that changed the subject map.
    maps: u64,
    report: FsckReport,
}

impl Check {
    fn run(&mut self) -> Result<(), LogError> {
        let head = self.report.head;
        self.stored =
            self.or_find(LatestSubjects::resume(&self.index, head.size))?.map(|latest| latest.cache);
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
        self.check_subject_pages()?;
        let root = self.edge.root();
        if root != head.root {
            let problem = format!("the root is recorded as {}, the entries make {root}", head.root);
            self.find(self.index.path().into(), problem);
        }
        self.check_sequences()
    }

    /// Returns the hashes of a bundle's entries. If the bundle is damaged, returns those in its tile, or
    /// `None` if that is damaged too.
    fn leaf_hashes(&mut self, bundle: TileCoord) -> Result<Option<Vec<Digest>>, LogError> {
        if let Some(bytes) = self.or_find(self.files.read(bundle))? {
            let entries = split_bundle(bundle, &bytes).map_err(|e| self.files.bad_bundle(bundle, e));
            if let Some(entries) = self.or_find(entries)? {
                self.check_entries(bundle, &entries)?;
                return Ok(Some(entries.into_iter().map(leaf_hash).collect()));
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
            if self.index.named(hash)?.is_some() {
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
        match self.index.named(hash)?.map(|(Named::Certain(index) | Named::Likely(index))| index) {
            Some(found) if found == expected => {}
            Some(found) => {
                let problem = format!("entry {expected}, with hash {hash}, is recorded as entry {found}");
                self.find(self.index.path().into(), problem);
            }
            None => {
                self.find(
                    self.index.path().into(),
                    format!("entry {expected}, with hash {hash}, is missing"),
                );
            }
        }
        Ok(())
    }

    /// Looks up each entry by its hash as submitted and by its search terms.
    fn check_entries(&mut self, bundle: TileCoord, entries: &[&[u8]]) -> Result<(), LogError> {
        for (index, entry) in indices(bundle).zip(entries) {
            self.check_index(index, &leaf_hash(&submitted_form(entry)))?;
            if self.index.batch_of(index)?.is_some_and(|batch| batch.first == index)
                && let Ok(size) = TreeSize::new(index.value())
            {
                self.end_batch(size)?;
            }
            for term in SearchTerm::of_entry(entry) {
                match subject(term) {
                    Some(subject) => self.batch.push((subject, index)),
                    None => self.attested = self.attested.map(|attested| attested + 1),
                }
                if let Some(stored) = &self.stored
                    && find(Cached(stored, &self.index), term, index, |list| self.index.list(list, index, 1))?
                        .first()
                        != Some(&index)
                {
                    let problem = format!("entry {index} is not found by {term:?}");
                    self.find(self.index.path().into(), problem);
                }
            }
        }
        Ok(())
    }

    /// Computes the subject map after the batch that ends at this size, and compares it with the stored one.
    fn end_batch(&mut self, size: TreeSize) -> Result<(), LogError> {
        let batch = std::mem::take(&mut self.batch);
        let Some(subjects) = &mut self.subjects else { return Ok(()) };
        subjects.repeats +=
            subjects.map.add(&mut &self.index, &SubjectBatch::of_subjects(&batch))?.len() as u64;
        self.maps += u64::from(!batch.is_empty());
        let (found, expected) = (self.index.subject_map(size)?, subjects.map.root());
        if found.root() != expected {
            let problem = format!(
                "the subject map after {size} entries has the root {}, the entries make {}",
                found.root().digest(),
                expected.digest()
            );
            self.find(self.index.path().into(), problem);
            self.subjects = None;
        }
        Ok(())
    }

    /// Compares the pages of the subject map with those computed from the entries.
    fn check_subject_pages(&mut self) -> Result<(), LogError> {
        let Some((mut subjects, mut stored)) = self.subjects.take().zip(self.stored.take()) else {
            return Ok(());
        };
        let pages = |map: &mut SubjectCache| -> BTreeMap<Vec<u8>, Arc<[u8]>> {
            map.take_changes(u16::MAX)
                .pages
                .into_iter()
                .map(|(region, page)| (region.to_bytes(), page))
                .collect()
        };
        let (mut expected, replayed) = (pages(&mut subjects.map), pages(&mut stored));
        let mut is_expected =
            |region: &[u8], page: &[u8]| expected.remove(region).is_some_and(|made| *made == *page);
        let is_same = replayed.iter().all(|(region, page)| is_expected(region, page))
            && self.index.all_subject_pages(|region, page| {
                replayed.contains_key(region) || is_expected(region, page)
            })?
            && expected.is_empty();
        let (maps, (_, repeats)) = (self.index.subject_map_count()?, self.index.term_counts()?);
        if !is_same || (maps, repeats) != (self.maps, subjects.repeats) {
            let problem = format!(
                "the subject map has other parts than the entries make, or {maps} versions and {repeats} repeated \
                 subjects instead of {} and {}",
                self.maps, subjects.repeats
            );
            self.find(self.index.path().into(), problem);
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
        let (found, _) = self.index.term_counts()?;
        if let Some(attested) = self.attested.filter(|attested| *attested != found) {
            problems.push(format!("{found} entries are recorded by their attestors, {attested} have one"));
        }
        let leaves = self.index.leaf_count()?;
        if leaves != head.size.value() {
            problems.push(format!("{leaves} leaf hashes are recorded, the log has {} leaves", head.size));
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
