//! Read access to the log: entries, tiles, proofs and look-ups.

use std::{cell::RefCell, fmt, sync::Arc};

use jurat_crypto::Digest;
use jurat_log::{
    ConsistencyProof, ExpandedTile, InclusionProof, LeafIndex, Nodes as _, SearchTerm, TILE_WIDTH, Tile,
    TileCoord, TileKind, TiledNodes, TreeSize, UnixMillis, tree_root,
};

use super::{
    BatchOrigin, LogError, LogHead, MAX_CHECKPOINT_BYTES, SequenceRecord,
    error::{from_nodes, from_prover},
    shared::Shared,
    subjects,
    upper_path::UpperPath,
};

/// Maximum number of entries returned by one call of [`LogReader::entries`].
pub const MAX_ENTRIES_READ: usize = 4096;

/// Maximum total size of the entries returned by one call of [`LogReader::entries`], in bytes. A single entry
/// may exceed it.
pub const MAX_ENTRY_BYTES_READ: usize = 16 << 20;

/// Maximum number of entries returned by one call of [`LogReader::find`].
pub const MAX_FOUND: usize = 1000;

/// A handle for reading the log from any thread while entries are appended and flushed. It is cheap to clone.
///
/// Readers see every batch as soon as it is appended. All results are verified: hashes and proofs against the
/// root, and entries against their hashes. Damage on the disk causes an error that names the file.
#[derive(Clone)]
pub struct LogReader(pub(super) Arc<Shared>);

/// # Searches, tiles, proofs and checkpoints
impl LogReader {
    /// Returns the current state of the log: size, roots and last sequence.
    pub fn head(&self) -> LogHead {
        self.0.memory().head()
    }

    /// Returns the number of entries that others may see: all, unless the log has a [watermark](Self::set_watermark).
    pub fn public_size(&self) -> TreeSize {
        let memory = self.0.memory();
        memory.watermark.unwrap_or_else(|| memory.head().size)
    }

    /// Sets or removes the limit of the [public size](Self::public_size). Each later checkpoint raises it.
    pub fn set_watermark(&self, size: Option<TreeSize>) {
        self.0.memory_mut().watermark = size;
    }

    /// Returns the state of the log on disk, which survives a crash.
    pub fn flushed(&self) -> LogHead {
        self.0.memory().flushed
    }

    /// Returns the index of the entry with this leaf hash as submitted, if the log has it. Refused entries
    /// are found too.
    pub fn index_of(&self, name: &Digest) -> Result<Option<LeafIndex>, LogError> {
        let in_memory = self.0.memory().generations().find_map(|g| g.entries.index_of(name));
        if in_memory.is_some() {
            return Ok(in_memory);
        }
        self.0.damage.watch(self.0.tables().index_of(name))
    }

    /// Returns a value for each name: false if the log lacks it, and true if the log may have it. For many new names, this
    /// is faster than [`index_of`](Self::index_of), because the processor waits for their memory at once.
    pub fn may_have(&self, names: &[Digest]) -> Vec<bool> {
        let mut found = vec![false; names.len()];
        // Memory comes first, so that an entry that is flushed meanwhile is not missed.
        for generation in self.0.memory().generations() {
            for (found, name) in found.iter_mut().zip(names) {
                *found |= generation.entries.index_of(name).is_some();
            }
        }
        self.0.tables().mark_possible(names, &mut found);
        found
    }

    /// Returns the first entries with a search term from index `from` on, in order. At most `limit` and at
    /// most [`MAX_FOUND`] entries are returned.
    pub fn find(&self, term: SearchTerm, from: LeafIndex, limit: usize) -> Result<Vec<LeafIndex>, LogError> {
        let first = subjects::row_of(term, from);
        let rows = self.0.find(&first, &first.end_of_key(), limit.min(MAX_FOUND))?;
        Ok(rows.iter().map(|row| row.index).collect())
    }

    /// Returns the last entry with a search term. It bisects the log, so many such entries cost little more than a few.
    pub fn find_last(&self, term: SearchTerm) -> Result<Option<LeafIndex>, LogError> {
        const PAGE: usize = 16;
        let (mut last, mut from, mut end) = (None, LeafIndex::default(), self.head().size.value());
        loop {
            let page = self.find(term, from, PAGE)?;
            match page.last() {
                None => end = from.value(),
                Some(found) if page.len() < PAGE => return Ok(Some(*found)),
                Some(found) => last = Some(*found),
            }
            let start = last.map_or(0, |last| last.value() + 1);
            match LeafIndex::new(start.midpoint(end)) {
                Ok(middle) if start < end => from = middle,
                _ => return Ok(last),
            }
        }
    }

    /// Returns the batch that appended a leaf.
    pub fn batch_of(&self, leaf: LeafIndex) -> Result<BatchOrigin, LogError> {
        let size = self.head().size;
        if !size.contains(leaf) {
            return Err(LogError::NoSuchLeaf { index: leaf, size });
        }
        let in_memory = self.0.memory().generations().find_map(|g| {
            let (first, (sequence, time)) = g.batches.range(..=leaf).next_back()?;
            Some(BatchOrigin { sequence: *sequence, time: *time, first: *first })
        });
        let found = match in_memory {
            Some(origin) => Some(origin),
            None => self.0.damage.watch(self.0.index.batch_of(leaf))?,
        };
        found.ok_or(LogError::NoSuchLeaf { index: leaf, size })
    }

    /// Returns the number of leaves in batches that were ordered before `time`.
    pub fn size_before(&self, time: UnixMillis) -> Result<TreeSize, LogError> {
        // Times never decrease, so a binary search works.
        let (mut before, mut size) = (0, self.head().size.value());
        while before < size {
            let leaf = before.midpoint(size - 1);
            let Ok(index) = LeafIndex::new(leaf) else { break };
            let origin = self.batch_of(index)?;
            if origin.time < time {
                before = leaf + 1;
            } else {
                size = origin.first.value();
            }
        }
        TreeSize::new(before)
            .map_err(|_| LogError::NoSuchSize { asked: TreeSize::MAX, size: self.head().size })
    }

    /// Returns the hash of a leaf.
    pub fn leaf_hash(&self, index: LeafIndex) -> Result<Digest, LogError> {
        let size = self.head().size;
        if !size.contains(index) {
            return Err(LogError::NoSuchLeaf { index, size });
        }
        self.nodes(size).node(0, index.value()).map_err(|error| from_nodes(size, error))
    }

    /// Returns a tile of hashes, full or partial, up to the width that the log has.
    pub fn tile(&self, coord: TileCoord) -> Result<Tile, LogError> {
        let no_such_tile = || LogError::NoSuchTile { asked: coord, size: self.head().size };
        let TileKind::Hashes(level) = coord.kind() else { return Err(no_such_tile()) };
        let expanded = self.0.expanded(coord)?;
        let hashes: Option<Vec<Digest>> = (0..coord.width()).map(|i| expanded.node(0, i)).collect();
        Tile::new(level, coord.index(), hashes.ok_or_else(no_such_tile)?).map_err(|_| no_such_tile())
    }

    /// Returns a tile of hashes or a bundle of entries as it is served.
    pub fn served(&self, coord: TileCoord) -> Result<Vec<u8>, LogError> {
        match coord.kind() {
            TileKind::Entries => self.bundle(coord),
            TileKind::Hashes(_) => Ok(self.tile(coord)?.to_bytes()),
        }
    }

    /// Returns the root of the tree of the log's first `size` leaves.
    pub fn root_at(&self, size: TreeSize) -> Result<Digest, LogError> {
        let head = self.head();
        if size == head.size {
            return Ok(head.root);
        }
        self.check_size(size)?;
        tree_root(&self.nodes(size), size).map_err(|error| from_nodes(size, error))
    }

    /// Returns the proof that leaf `index` is in the tree of `size` leaves.
    pub fn inclusion_proof(&self, index: LeafIndex, size: TreeSize) -> Result<InclusionProof, LogError> {
        let tile = index.value() / TILE_WIDTH as u64;
        if let Some(proof) = self.0.upper_path(tile).as_ref().and_then(|path| path.prove(index, size)) {
            return Ok(proof);
        }
        self.check_size(size)?;
        // Each tile was verified against the root when it was read, so hashing the path again would add nothing.
        let proof = InclusionProof::generate(&self.nodes(size), index, size)
            .map_err(|error| from_prover(size, error))?;
        let leaves =
            TileCoord::in_tree(TileKind::Hashes(0), tile, size).and_then(|coord| self.0.expanded(coord).ok());
        *self.0.upper_path(tile) = leaves.and_then(|leaves| UpperPath::of(leaves, index, size, &proof));
        Ok(proof)
    }

    /// Returns the proof that the tree of `old` leaves is a prefix of the tree of `new` leaves.
    pub fn consistency_proof(&self, old: TreeSize, new: TreeSize) -> Result<ConsistencyProof, LogError> {
        self.check_size(new)?;
        let proof = ConsistencyProof::generate(&self.nodes(new), old, new)
            .map_err(|error| from_prover(new, error))?;
        proof
            .verify(old, new, &self.root_at(old)?, &self.root_at(new)?)
            .map_err(|error| LogError::WrongProof { size: new, reason: error.to_string() })?;
        Ok(proof)
    }

    /// Number of bytes that wait for a flush, at most [`MAX_UNFLUSHED_BYTES`](crate::MAX_UNFLUSHED_BYTES).
    pub fn unflushed_bytes(&self) -> usize {
        self.0.memory().unflushed_bytes()
    }

    /// Returns the record of a sequence, with the leaves that it appended.
    pub fn sequence_record(&self, sequence: u64) -> Result<Option<SequenceRecord>, LogError> {
        let in_memory = self.0.memory().generations().find_map(|g| g.sequences.get(&sequence).cloned());
        if in_memory.is_some() {
            return Ok(in_memory);
        }
        let Some((stored, gap)) = self.0.damage.watch(self.0.index.sequence(sequence))? else {
            return Ok(None);
        };
        let Some((before, after)) = gap.map(|offset| stored.record.split_at(offset)) else {
            return Ok(Some(stored));
        };
        let (size, first, mut record) = (self.head().size, stored.first.value(), before.to_vec());
        let nodes = self.nodes(size);
        for index in first..first.saturating_add(stored.count) {
            record
                .extend_from_slice(nodes.node(0, index).map_err(|error| from_nodes(size, error))?.as_bytes());
        }
        record.extend_from_slice(after);
        Ok(Some(SequenceRecord { record: record.into(), ..stored }))
    }

    /// Stores a certified checkpoint of the log. It replaces any other of the same size. The next flush makes
    /// it durable, and publishes the latest one for web servers.
    pub fn put_checkpoint(&self, size: TreeSize, note: &str) -> Result<(), LogError> {
        if note.len() > MAX_CHECKPOINT_BYTES {
            return Err(LogError::TooLong {
                what: "a checkpoint",
                len: note.len(),
                max: MAX_CHECKPOINT_BYTES,
            });
        }
        self.check_size(size)?;
        self.0.memory_mut().put_checkpoint(size, note)
    }

    /// Like [`put_checkpoint`](Self::put_checkpoint), for a size that a stored checkpoint covers already.
    pub fn backfill_checkpoint(&self, size: TreeSize, note: &str) -> Result<(), LogError> {
        self.put_checkpoint(size, note)?;
        self.0.memory_mut().backfilled += 1;
        Ok(())
    }

    /// Returns a number that grows whenever an entry may have got an earlier [covering](Self::checkpoint_covering)
    /// checkpoint.
    pub fn backfilled(&self) -> u64 {
        self.0.memory().backfilled
    }

    /// Replaces the [latest checkpoint](Self::latest_checkpoint) in memory by one with later cosignatures.
    pub fn refresh_checkpoint(&self, size: TreeSize, note: &str) {
        self.0.memory_mut().refreshed = Some((size, note.into()));
    }

    /// Returns the certified checkpoint with the smallest size that includes leaf `index`.
    pub fn checkpoint_covering(&self, index: LeafIndex) -> Result<Option<(TreeSize, Arc<str>)>, LogError> {
        let from = index.size_through();
        let first = |(size, note): (&TreeSize, &Arc<str>)| (*size, Arc::clone(note));
        let in_memory: Vec<_> = self
            .0
            .memory()
            .generations()
            .filter_map(|g| g.checkpoints.range(from..).next().map(first))
            .collect();
        let on_disk = self.0.damage.watch(self.0.index.checkpoint_from(from))?;
        // If the sizes are equal, the newer checkpoint wins, because it comes first.
        Ok(in_memory.into_iter().chain(on_disk).min_by_key(|(size, _)| *size))
    }

    /// Returns the certified checkpoint with the largest size.
    pub fn latest_checkpoint(&self) -> Result<Option<(TreeSize, Arc<str>)>, LogError> {
        let last = |(size, note): (&TreeSize, &Arc<str>)| (*size, Arc::clone(note));
        let in_memory: Vec<_> =
            self.0.memory().generations().filter_map(|g| g.checkpoints.last_key_value().map(last)).collect();
        let on_disk = self.0.damage.watch(self.0.index.latest_checkpoint())?;
        let refreshed = self.0.memory().refreshed.clone();
        // If the sizes are equal, the newer checkpoint wins, because `max_by_key` returns the last one.
        Ok(on_disk
            .into_iter()
            .chain(in_memory.into_iter().rev())
            .chain(refreshed)
            .max_by_key(|(size, _)| *size))
    }

    pub(super) fn check_size(&self, asked: TreeSize) -> Result<(), LogError> {
        let size = self.head().size;
        if asked > size { Err(LogError::NoSuchSize { asked, size }) } else { Ok(()) }
    }

    /// Returns the nodes of the tree of `size` leaves for a single walk. On its way up, a walk needs up to
    /// eight nodes of the same tile, which is therefore kept.
    fn nodes(&self, size: TreeSize) -> TiledNodes<impl Fn(TileCoord) -> Result<Arc<ExpandedTile>, LogError>> {
        let last: RefCell<Option<Arc<ExpandedTile>>> = RefCell::default();
        TiledNodes::new(size, move |asked: TileCoord| {
            let covers = |tile: &&Arc<ExpandedTile>| {
                tile.coord().full() == asked.full() && tile.coord().width() >= asked.width()
            };
            if let Some(tile) = last.borrow().as_ref().filter(covers) {
                return Ok(Arc::clone(tile));
            }
            let tile = self.0.expanded(asked)?;
            last.replace(Some(Arc::clone(&tile)));
            Ok(tile)
        })
    }
}

impl fmt::Debug for LogReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LogReader({} leaves)", self.head().size)
    }
}
