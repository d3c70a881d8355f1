//! The part of the log store in memory: the right edge, and everything that is not flushed yet.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use jurat_log::{
    LeafIndex, RightEdge, SubjectRoot, Tile, TileCoord, TreeSize, UnixMillis, subject::SubjectBatch,
};

use super::{
    Batch, LogEntry, LogError, LogHead, MAX_UNFLUSHED_BYTES, SequenceRecord,
    new_entries::{Bundle, NewEntries},
    snapshot::SnapshotChange,
    subjects::{attestor_rows, subject_rows_of},
    tables::{Row, Table},
};

/// The state in memory. It is locked only for short moments, never while the disk is accessed.
pub(super) struct Memory {
    pub(super) edge: RightEdge,
    /// State of the log on disk.
    pub(super) flushed: LogHead,
    /// The generation that is being flushed, between `flushed` and `growing`.
    pub(super) frozen: Option<Arc<Frozen>>,
    /// Everything appended since the last planned flush.
    pub(super) growing: Generation,
    pub(super) flush: Flush,
    /// A stored checkpoint with later cosignatures. It is never flushed.
    pub(super) refreshed: Option<(TreeSize, Arc<str>)>,
    /// Size of the last checkpoint, if the entries beyond it are not public.
    pub(super) watermark: Option<TreeSize>,
    /// Number of checkpoints that were stored after a larger or equal one.
    pub(super) backfilled: u64,
    /// Maximum number of bytes that wait for a flush.
    pub(super) limit: usize,
}

/// Everything appended between two flushes.
pub(super) struct Generation {
    pub(super) start: LogHead,
    pub(super) end: LogHead,
    pub(super) entries: NewEntries,
    /// The rows for subjects and attestors.
    pub(super) terms: BTreeSet<Row>,
    /// Roots of the subject map after the batches that changed it, by the log's size.
    pub(super) subject_roots: BTreeMap<TreeSize, SubjectRoot>,
    pub(super) full_tiles: BTreeMap<TileCoord, Arc<Tile>>,
    pub(super) sequences: BTreeMap<u64, SequenceRecord>,
    /// Sequence and time of the batches that have leaves, by their first leaf.
    pub(super) batches: BTreeMap<LeafIndex, (u64, UnixMillis)>,
    /// Checkpoints added since the last planned flush, of any size.
    pub(super) checkpoints: BTreeMap<TreeSize, Arc<str>>,
    /// Total size of entries, search terms, records and checkpoints, in bytes.
    bytes: usize,
}

/// A generation that no longer grows, with everything else needed to flush it.
pub(super) struct Frozen {
    pub(super) generation: Generation,
    pub(super) partial_tiles: Vec<Tile>,
    /// The caller's state.
    pub(super) state: Arc<[u8]>,
    /// The caller's snapshot, if it has changed.
    pub(super) snapshot: Option<SnapshotChange>,
}

/// State of the flush.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Flush {
    Idle,
    UnderWay,
    /// A flush failed, so the content of the disk is unknown.
    Failed,
}

impl Generation {
    fn new(start: LogHead, entries: NewEntries) -> Self {
        Self {
            start,
            end: start,
            entries,
            terms: BTreeSet::new(),
            subject_roots: BTreeMap::new(),
            full_tiles: BTreeMap::new(),
            sequences: BTreeMap::new(),
            batches: BTreeMap::new(),
            checkpoints: BTreeMap::new(),
            bytes: 0,
        }
    }

    /// Returns the rows of all tables, sorted.
    pub(super) fn rows(&self) -> Vec<Row> {
        let mut rows = Vec::with_capacity(self.entries.names().len() + self.terms.len());
        rows.extend(self.entries.indexed().map(|(index, name)| Table::Names.row(&name.digest, index)));
        rows.sort_unstable();
        rows.extend(&self.terms);
        rows
    }
}

impl Memory {
    /// Creates the state after opening a log, when everything is on disk.
    pub(super) fn new(flushed: LogHead, edge: RightEdge, open_bundle: Bundle) -> Self {
        let growing = Generation::new(flushed, NewEntries::after(flushed.size.value(), open_bundle, 0));
        Self {
            edge,
            flushed,
            frozen: None,
            growing,
            flush: Flush::Idle,
            refreshed: None,
            watermark: None,
            backfilled: 0,
            limit: MAX_UNFLUSHED_BYTES,
        }
    }

    pub(super) fn head(&self) -> LogHead {
        self.growing.end
    }

    /// Appends a batch, which must have the next sequence, with its changes to the subject map.
    /// Its size must be [reserved](Self::reserve).
    pub(super) fn append(&mut self, batch: Batch, subjects: SubjectRoot, keys: &SubjectBatch) {
        let Batch { sequence, time, record, entries } = batch;
        let growing = &mut self.growing;
        let first = growing.end.size;
        if let (Ok(leaf), false) = (LeafIndex::new(first.value()), entries.is_empty()) {
            growing.batches.insert(leaf, (sequence, time));
        }
        growing.terms.extend(attestor_rows(first.value(), &entries));
        let full = self.edge.extend(entries.iter().map(LogEntry::leaf_hash));
        growing.full_tiles.extend(full.into_iter().map(|tile| (tile.coord(), Arc::new(tile))));
        growing.sequences.insert(sequence, SequenceRecord { first, count: entries.len() as u64, record });
        // The entries are released before their subjects take further memory, since a batch may have gigabytes.
        growing.entries.extend(entries);
        growing.terms.extend(subject_rows_of(keys));
        let size = self.edge.size();
        if subjects != growing.end.subjects {
            growing.subject_roots.insert(size, subjects);
        }
        growing.end = LogHead { size, root: self.edge.root(), subjects, sequence: Some(sequence) };
    }

    pub(super) fn put_checkpoint(&mut self, size: TreeSize, note: &str) -> Result<(), LogError> {
        self.reserve(note.len())?;
        self.growing.checkpoints.insert(size, Arc::from(note));
        self.watermark = self.watermark.map(|watermark| watermark.max(size));
        Ok(())
    }

    /// Number of bytes that wait for a flush.
    pub(super) fn unflushed_bytes(&self) -> usize {
        self.generations().map(|generation| generation.bytes).sum()
    }

    /// Counts bytes that wait for a flush; returns an error if the limit would be exceeded.
    pub(super) fn reserve(&mut self, bytes: usize) -> Result<(), LogError> {
        if self.unflushed_bytes() + bytes > self.limit {
            return Err(LogError::NotFlushed);
        }
        self.growing.bytes += bytes;
        Ok(())
    }

    /// Starts a new generation and returns the previous one for flushing. If an earlier flush was abandoned,
    /// returns its generation instead. Returns `None` if there is nothing to flush.
    pub(super) fn freeze(
        &mut self,
        state: Arc<[u8]>,
        snapshot: Option<SnapshotChange>,
    ) -> Option<Arc<Frozen>> {
        if self.frozen.is_none() {
            if self.growing.sequences.is_empty() && self.growing.checkpoints.is_empty() {
                return None;
            }
            let next = Generation::new(self.growing.end, self.growing.entries.next());
            self.frozen = Some(Arc::new(Frozen {
                generation: std::mem::replace(&mut self.growing, next),
                partial_tiles: self.edge.partial_tiles().collect(),
                state,
                snapshot,
            }));
        }
        self.frozen.clone()
    }

    /// Removes the frozen generation, which is now on disk. Readers look in memory first and on the disk
    /// second, so they never miss it.
    pub(super) fn thaw(&mut self) {
        if let Some(frozen) = self.frozen.take() {
            self.flushed = frozen.generation.end;
        }
    }

    /// The generations in memory, newest first.
    pub(super) fn generations(&self) -> impl Iterator<Item = &Generation> {
        [&self.growing].into_iter().chain(self.frozen.iter().map(|frozen| &frozen.generation))
    }

    /// Returns an entry, or `None` if it is only on disk.
    pub(super) fn entry(&self, index: u64) -> Option<&[u8]> {
        self.generations().find_map(|generation| generation.entries.entry(index))
    }

    /// Returns a bundle at its current width, or `None` if it is only on disk.
    pub(super) fn bundle(&self, number: u64) -> Option<&Bundle> {
        self.generations().find_map(|generation| generation.entries.bundle(number))
    }

    /// Returns a tile of hashes at its current width, or `None` if it is only on disk.
    pub(super) fn tile(&self, coord: TileCoord) -> Option<Arc<Tile>> {
        if coord.is_full() {
            return self.generations().find_map(|generation| generation.full_tiles.get(&coord).cloned());
        }
        self.edge.partial_tiles().find(|tile| tile.coord() == coord).map(Arc::new)
    }
}
