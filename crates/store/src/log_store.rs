//! Storage of the log on disk. Entries are appended in memory and written later.

mod copies;
mod damage_record;
mod entries;
mod erasure;
mod error;
mod files;
mod flush;
mod fsck;
mod index;
mod marks;
mod memory;
mod new_entries;
mod portions;
mod reader;
mod rebuild;
mod scrub;
mod shared;
mod snapshot;
mod subject_proofs;
mod subjects;
mod tables;
mod tile_cache;
mod upper_path;

pub(crate) use index::open_redb;

use std::{cell::RefCell, fmt, path::Path, sync::Arc};

use jurat_crypto::{Digest, KeyCache};
use jurat_log::{
    AttestationView, Checkpoint, EMPTY_ROOT, EntryTooLong, LeafIndex, MAX_ENTRY_BYTES, Note, RightEdge,
    SearchTerm, SubjectRoot, TILE_WIDTH, Tile, TileCoord, TileKind, TreeSize, UnixMillis, is_refused,
    leaf_hash, split_bundle, submitted_form,
};

use self::{
    error::from_resume,
    files::{LogFiles, too_long},
    index::Index,
    memory::{Flush, Memory},
    new_entries::Bundle,
    shared::Shared,
    snapshot::SnapshotChange,
    subjects::keys_of,
};
pub use self::{
    error::{Damage, LogError, REPAIR_ADVICE},
    flush::FlushPlan,
    fsck::{Finding, FsckReport, MAX_FINDINGS, fsck},
    reader::{LogReader, MAX_ENTRIES_READ, MAX_ENTRY_BYTES_READ, MAX_FOUND},
    scrub::{RepairReport, repair, scrub},
};
use crate::{DataDir, StdFs, Vfs as _};

/// Maximum size of a sequence's record, in bytes; the same as that of a frame between members.
pub const MAX_SEQUENCE_RECORD_BYTES: usize = 16 << 20;

/// Maximum size of a checkpoint note, in bytes: room for a hundred signatures of the longest kind.
pub const MAX_CHECKPOINT_BYTES: usize = 1 << 20;

/// Maximum size of the caller's state in a flush, in bytes.
pub const MAX_STATE_BYTES: usize = 64 << 20;

/// Maximum size of the caller's snapshot in a flush, in bytes.
pub const MAX_SNAPSHOT_BYTES: usize = 1 << 30;

/// Maximum total size of entries, records and checkpoints that wait for a flush, in bytes.
pub const MAX_UNFLUSHED_BYTES: usize = 1 << 30;

/// The log of a node, owned by a single writer, with any number of [`LogReader`]s.
///
/// [`append`](Self::append) works in memory and returns immediately. [`plan_flush`](Self::plan_flush)
/// collects everything appended so far, and writing this plan, on any thread, makes it durable. Until then,
/// the journal must keep the batches.
///
/// On disk, `log/` contains tiles, entry bundles and the latest checkpoint as plain files in the layout of
/// C2SP tlog-tiles, so that any web server can serve the directory. `index/` contains the tables that find
/// entries by leaf hash and search term. `index.redb` contains everything else: the list of those files, the record of each
/// sequence, the time of each batch, the certified checkpoints and the state of the last flush. The index is
/// written last, so everything that it lists as flushed exists.
///
/// Memory use: the entries, hashes and records that are not flushed yet, at most [`MAX_UNFLUSHED_BYTES`] plus
/// a quarter and the hashes; up to 255 entries of the last bundle; a right edge of at most 64 KiB; at most 1024 tiles (17
/// MB); 4 MiB for the layouts of bundles; 8 MiB for the index's page cache; up to 200 MiB for the subject map, or 3 bytes for each
/// subject if that is more; up to 33 MiB for its earlier sizes; and 4 bytes for each entry to search the tables.
pub struct LogStore {
    shared: Arc<Shared>,
}

/// The entries that one consensus sequence adds to the log.
#[derive(Clone, Debug)]
pub struct Batch {
    /// Number of the sequence. The next batch must have the next number.
    pub sequence: u64,
    /// Time at which the batch was ordered. It must not be before that of the previous batch.
    pub time: UnixMillis,
    /// Record stored with the batch, to serve members that are behind. The log doesn't interpret it.
    pub record: Arc<[u8]>,
    /// New entries, possibly none. The log must not contain any of them yet.
    pub entries: Vec<LogEntry>,
}

/// An entry with its leaf hash and search terms.
#[derive(Clone)]
pub struct LogEntry {
    leaf_hash: Digest,
    name: Digest,
    bytes: Arc<[u8]>,
    terms: Arc<[SearchTerm]>,
}

impl LogEntry {
    /// Hashes an entry of at most 65 535 bytes and determines its search terms. Bytes that [`jurat_log`]
    /// can't decode as an entry can only be found by leaf hash and index.
    pub fn new(bytes: impl Into<Arc<[u8]>>) -> Result<Self, LogError> {
        let bytes = bytes.into();
        let terms = terms_of(&bytes).into();
        Self::with_terms(bytes, terms)
    }

    /// Like [`new`](Self::new), for callers that know the search terms. They must be those of
    /// [`SearchTerm::of_entry`].
    pub fn with_terms(bytes: Arc<[u8]>, terms: Arc<[SearchTerm]>) -> Result<Self, LogError> {
        Self::with_name(leaf_hash(&submitted_form(&bytes)), bytes, terms)
    }

    /// Like [`with_terms`](Self::with_terms), for callers that also know the entry's [`name`](Self::name).
    pub fn with_name(name: Digest, bytes: Arc<[u8]>, terms: Arc<[SearchTerm]>) -> Result<Self, LogError> {
        if bytes.len() > MAX_ENTRY_BYTES {
            return Err(too_long(EntryTooLong(bytes.len())));
        }
        let leaf_hash = if is_refused(&bytes) { leaf_hash(&bytes) } else { name };
        let entry = Self { leaf_hash, name, bytes, terms };
        Ok(Self { leaf_hash: entry.tombstone().map_or(leaf_hash, |erased| erased.leaf_hash), ..entry })
    }

    /// Hash of the entry as a leaf.
    pub fn leaf_hash(&self) -> Digest {
        self.leaf_hash
    }

    /// Leaf hash of the entry as it was submitted, by which it is found. It differs from
    /// [`leaf_hash`](Self::leaf_hash) only for refused entries.
    pub fn name(&self) -> Digest {
        self.name
    }

    /// The encoded entry.
    pub fn bytes(&self) -> &Arc<[u8]> {
        &self.bytes
    }

    /// Search terms of the entry, besides its leaf hash and index.
    pub fn terms(&self) -> &[SearchTerm] {
        &self.terms
    }
}

/// Like [`SearchTerm::of_entry`], without parsing a recent attestor's key again, which is most of that function's work.
fn terms_of(entry: &[u8]) -> Vec<SearchTerm> {
    thread_local! {
        static KEYS: RefCell<KeyCache> = const { RefCell::new(KeyCache::new()) };
    }
    KEYS.with_borrow_mut(|keys| AttestationView::of_entry(entry, keys)?.terms_if_composed())
        .unwrap_or_else(|| SearchTerm::of_entry(entry))
}

impl fmt::Debug for LogEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LogEntry({:?}, {} bytes)", self.leaf_hash, self.bytes.len())
    }
}

/// The state of a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogHead {
    /// Number of leaves.
    pub size: TreeSize,
    /// Root of the tree.
    pub root: Digest,
    /// Root of the subject map over the log's entries.
    pub subjects: SubjectRoot,
    /// Last appended sequence, if there is one.
    pub sequence: Option<u64>,
}

impl LogHead {
    /// The state of an empty log.
    pub const EMPTY: Self =
        Self { size: TreeSize::EMPTY, root: EMPTY_ROOT, subjects: SubjectRoot::EMPTY, sequence: None };
}

/// The batch that appended a leaf, with its time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchOrigin {
    /// Sequence of the batch.
    pub sequence: u64,
    /// Time at which the batch was ordered.
    pub time: UnixMillis,
    /// Index of the batch's first leaf.
    pub first: LeafIndex,
}

/// The record of one sequence, with the leaves that it appended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SequenceRecord {
    /// Size of the log before the sequence, which is the index of its first leaf.
    pub first: TreeSize,
    /// Number of appended leaves.
    pub count: u64,
    /// Record that was stored with the sequence.
    pub record: Arc<[u8]>,
}

impl LogStore {
    /// Opens the log of a data directory, or creates one. Also returns the state that the caller stored with
    /// the last flush, which is empty if there was none.
    ///
    /// The right edge is read, and its root is compared with the recorded one. The search tables are
    /// verified, and rebuilt from the entries if necessary. For everything else, only the
    /// existence of the files is checked. Other damage is never repaired by deleting it: the error names the
    /// file, and the log is unchanged.
    pub fn open(dir: &DataDir) -> Result<(Self, Arc<[u8]>), LogError> {
        // If the index is lost, an existing log must not turn into an empty one.
        let has_tiles = LogFiles::new(dir).has_tiles()?;
        Self::with_index(dir, if has_tiles { Index::open_existing(dir)? } else { Index::open(dir)? })
    }

    /// Opens the log of a data directory that must have one. The log may be empty.
    pub fn open_existing(dir: &DataDir) -> Result<(Self, Arc<[u8]>), LogError> {
        Self::with_index(dir, Index::open_existing(dir)?)
    }

    /// Reads the whole index of the data directory at this path and verifies its checksums, without changing it.
    /// The log must not be open. A missing index passes.
    pub fn check_index(data: &Path) -> Result<(), LogError> {
        let path = data.join(index::FILE);
        crate::integrity::check(&path)?.map_err(|error| index::failed(&path, error))
    }

    /// Returns the log's size by the index and by the published checkpoint, if the index in the data directory at this
    /// path is the older of the two. A flush writes the index first, so one of them was put there by other means.
    #[must_use]
    pub fn outdated_index(data: &Path) -> Option<(u64, u64)> {
        let note = StdFs.read(&data.join("log/checkpoint"), MAX_CHECKPOINT_BYTES as u64).ok()?;
        let published = Checkpoint::parse(Note::parse(&note).ok()?.text()).ok()?.size().value();
        let indexed = crate::integrity::peek(&data.join(index::FILE), index::flushed_size)?;
        (indexed < published).then_some((indexed, published))
    }

    /// Returns a notice for the operator if opening the log in the data directory at this path will convert its index.
    #[must_use]
    pub fn conversion_notice(data: &Path) -> Option<String> {
        let path = data.join(index::FILE);
        crate::integrity::peek(&path, crate::old_formats::has_search_tables)?.then(|| {
            format!(
                "converting {} to a new layout, which can't be undone. If an older version of jurat then reports the \
                 index as damaged or lost, run this version again",
                path.display()
            )
        })
    }

    fn with_index(dir: &DataDir, mut index: Index) -> Result<(Self, Arc<[u8]>), LogError> {
        let files = LogFiles::new(dir);
        let flushed = index.flushed()?;
        let size = flushed.head.size;
        files.check_present(size)?;
        let edge = RightEdge::resume(size, &flushed.head.root, |coord| files.read_tile(coord))
            .map_err(|error| from_resume(files.root(), size, error))?;
        let open_bundle = read_open_bundle(&files, &edge)?;
        let (tables, subjects) = rebuild::open(dir, &mut index, &flushed.head)?;
        let shared = Arc::new(Shared::new(
            files,
            index,
            tables,
            subjects,
            Memory::new(flushed.head, edge, open_bundle),
        ));
        shared.tidy_up(flushed.previous, size)?;
        Ok((Self { shared }, flushed.state))
    }

    /// Returns the snapshot of the last flush that had one, if there is any.
    pub fn snapshot(&self) -> Result<Option<Arc<[u8]>>, LogError> {
        self.shared.index.snapshot()
    }

    /// Returns a handle for reading.
    pub fn reader(&self) -> LogReader {
        LogReader(Arc::clone(&self.shared))
    }

    /// Replaces [`MAX_UNFLUSHED_BYTES`] with another limit. An owner that waits for flushes by itself, and can't
    /// refuse a batch of any size, gives `usize::MAX`.
    pub fn limit_unflushed(&mut self, bytes: usize) {
        self.shared.memory_mut().limit = bytes;
    }

    /// Appends a batch in memory and returns the new state of the log. After an error nothing was appended.
    ///
    /// The first batch of a log may have any number; each later one must have the next.
    pub fn append(&mut self, batch: Batch) -> Result<LogHead, LogError> {
        if batch.record.len() > MAX_SEQUENCE_RECORD_BYTES {
            let (what, len) = ("the record of a sequence", batch.record.len());
            return Err(LogError::TooLong { what, len, max: MAX_SEQUENCE_RECORD_BYTES });
        }
        let head = self.shared.memory().head();
        if let Some(last) = head.sequence
            && last.checked_add(1) != Some(batch.sequence)
        {
            return Err(LogError::Sequence { last, got: batch.sequence });
        }
        let keys = keys_of(head.size.value(), &batch.entries);
        // The map stays locked to the end, so that no proof sees it ahead of its rows.
        let mut subjects = self.shared.subjects_mut();
        let entries: usize =
            batch.entries.iter().map(|entry| entry.bytes().len() + size_of_val(entry.terms())).sum();
        let bytes = batch.record.len() + entries + 2 * size_of_val(keys.keys());
        self.shared.memory_mut().reserve(bytes)?;
        // This may read from the disk, so it comes before the memory is locked.
        subjects.add(&*self.shared, &keys)?;
        let mut memory = self.shared.memory_mut();
        memory.append(batch, subjects.root(), &keys);
        Ok(memory.head())
    }

    /// Plans to flush all batches and checkpoints added so far. `state` is stored with them and returned by
    /// [`open`](Self::open); it should contain everything that the caller needs to continue from this point.
    /// `snapshot` is for large parts of this state that rarely change; without one, the snapshot of the
    /// earlier flush is kept.
    ///
    /// Returns `None` if there is nothing to flush, or while another flush is in progress. If an earlier plan
    /// was dropped before it was written, it is returned again, so check [`FlushPlan::head`].
    pub fn plan_flush(
        &mut self,
        state: impl Into<Arc<[u8]>>,
        snapshot: Option<Arc<[u8]>>,
    ) -> Result<Option<FlushPlan>, LogError> {
        if let Some(len) =
            snapshot.as_ref().map(|snapshot| snapshot.len()).filter(|len| *len > MAX_SNAPSHOT_BYTES)
        {
            return Err(LogError::TooLong { what: "the snapshot", len, max: MAX_SNAPSHOT_BYTES });
        }
        self.plan(state.into(), snapshot.map(SnapshotChange::Whole))
    }

    /// Like [`plan_flush`](Self::plan_flush), for a snapshot of any size that consists of numbered parts. Parts that
    /// are not given keep their content, and [`snapshot`](Self::snapshot) joins all in the order of their numbers.
    pub fn plan_flush_in_parts(
        &mut self,
        state: Vec<u8>,
        parts: Vec<(u64, Vec<u8>)>,
    ) -> Result<Option<FlushPlan>, LogError> {
        self.plan(state.into(), Some(SnapshotChange::Parts(parts)))
    }

    /// Returns true if a planned flush is not written yet. Until then, further plans ignore their arguments.
    #[must_use]
    pub fn has_unwritten_plan(&self) -> bool {
        self.shared.memory().frozen.is_some()
    }

    fn plan(
        &mut self,
        state: Arc<[u8]>,
        snapshot: Option<SnapshotChange>,
    ) -> Result<Option<FlushPlan>, LogError> {
        if state.len() > MAX_STATE_BYTES {
            return Err(LogError::TooLong { what: "the state", len: state.len(), max: MAX_STATE_BYTES });
        }
        let mut memory = self.shared.memory_mut();
        match memory.flush {
            Flush::Failed => return Err(LogError::Stopped),
            Flush::UnderWay => return Ok(None),
            Flush::Idle => {}
        }
        let Some(frozen) = memory.freeze(state, snapshot) else { return Ok(None) };
        memory.flush = Flush::UnderWay;
        Ok(Some(FlushPlan::new(Arc::clone(&self.shared), frozen)))
    }
}

/// Reads the entries of the last bundle if it is partial, and verifies them against their hashes.
fn read_open_bundle(files: &LogFiles, edge: &RightEdge) -> Result<Bundle, LogError> {
    let Some(coord) = TileCoord::partial(TileKind::Entries, edge.size()) else {
        return Ok(Bundle::default());
    };
    let bundle = files.read(coord)?;
    let tile = edge.partial_tiles().find(|tile| tile.coord().kind() == TileKind::Hashes(0));
    let hashes = tile.iter().flat_map(Tile::hashes);
    let first = coord.index() * TILE_WIDTH as u64;
    let indices = (first..).map_while(|index| LeafIndex::new(index).ok());
    let entries = split_bundle(coord, &bundle).map_err(|error| files.bad_bundle(coord, error))?;
    let mut open_bundle = Bundle::default();
    for ((entry, hash), index) in entries.into_iter().zip(hashes).zip(indices) {
        let entry = LogEntry::with_hash(entry, hash)?;
        if entry.leaf_hash() != *hash {
            return Err(files.damaged(coord, Damage::Entry(index)));
        }
        open_bundle.push(entry.bytes());
    }
    Ok(open_bundle)
}

impl fmt::Debug for LogStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LogStore({} leaves)", self.reader().head().size)
    }
}
