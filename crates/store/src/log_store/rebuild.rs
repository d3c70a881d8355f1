//! Opens the [tables](super::tables), and rebuilds them from the bundles if they are missing, damaged or incomplete.
//!
//! This is also the conversion of every older index. Each step is committed, so an interrupted rebuild continues.

use jurat_log::{
    Erasure, LeafIndex, Redaction, TILE_WIDTH, Tile, TileCoord, TileKind, TreeSize, leaf_hash, split_bundle,
    subject::{SubjectBatch, SubjectTrie},
};
use tracing::{info, warn};

use super::{
    Damage, FsckReport, LogEntry, LogError, LogHead, LogStore,
    entries::place_of,
    erasure::is_self_consistent,
    files::LogFiles,
    index::{Index, failed},
    subjects::{keys_of, term_rows},
    tables::{DIRECTORY, Manifest, Row, Table, Tables},
};
use crate::DataDir;

/// Number of rows after which a step ends. They take 48 bytes each in memory.
const STEP_ROWS: usize = if cfg!(test) { 1 } else { 1 << 20 };

impl LogStore {
    /// Discards the search tables if a report finds fault with them, and returns true if it did. The next
    /// [`open`](Self::open) or [`fsck`](super::fsck()) rebuilds them.
    pub fn discard_damaged_tables(dir: &DataDir, report: &FsckReport) -> Result<bool, LogError> {
        let is_damaged = report.findings.iter().any(|finding| finding.path.starts_with(dir.join(DIRECTORY)));
        if is_damaged {
            Index::open_existing(dir)?.store_manifest(&Manifest::default())?;
        }
        Ok(is_damaged)
    }
}

/// Returns the tables and the subject map of the flushed log.
pub(super) fn open(
    dir: &DataDir,
    index: &mut Index,
    head: &LogHead,
) -> Result<(Tables, SubjectTrie), LogError> {
    let attempt = |index: &Index| {
        let tables = complete(dir, index, head.size)?;
        tables.remove_unused()?;
        let trie = restore_trie(&tables)?;
        if trie.root() == head.subjects { Ok((tables, trie)) } else { Err(tables.damaged()) }
    };

    let mut opened = attempt(index);
    if let Err(LogError::Damaged { path, damage: Damage::SubjectMap }) = &opened {
        warn!("{} is missing or damaged, so the search tables are rebuilt from the log", path.display());
        index.store_manifest(&Manifest::default())?;
        opened = attempt(index);
    }
    let opened = opened.map_err(|error| match error {
        LogError::Damaged { damage: Damage::SubjectMap, .. } => failed(
            index.path(),
            std::io::Error::other("the entries don't make the subject map that it records"),
        ),
        error => error,
    })?;

    index.remove_older_tables()?;
    Ok(opened)
}

/// Opens the stored tables, and adds the entries that they lack up to this size.
pub(super) fn complete(dir: &DataDir, index: &Index, size: TreeSize) -> Result<Tables, LogError> {
    let mut tables = Tables::open(dir, &index.manifest()?)?;
    if tables.size() == size {
        return Ok(tables);
    }
    tables.remove_unused()?;

    let files = LogFiles::new(dir);
    let mut rows = Vec::new();
    for bundle in TileCoord::new_entry_tiles(tables.size(), size) {
        let first = bundle.index() * TILE_WIDTH as u64;
        let entries = read_entries(&files, bundle, size)?;
        let keys = keys_of(first, &entries);
        let names = indices(first).zip(&entries).map(|(index, entry)| Table::Names.row(&entry.name(), index));
        let is_new = |row: &Row| !tables.size().contains(row.index);
        rows.extend(names.chain(term_rows(first, &entries, &keys)).filter(is_new));

        let done = TreeSize::new(first + entries.len() as u64).map_err(|_| tables.damaged())?;
        if rows.len() >= STEP_ROWS || done == size {
            rows.sort_unstable();
            tables = tables.with(std::mem::take(&mut rows), done)?;
            index.store_manifest(&tables.manifest())?;
            tables.remove_unused()?;
            info!("rebuilt the search tables for {done} of {size} entries");
        }
    }
    if tables.size() == size { Ok(tables) } else { Err(tables.damaged()) }
}

/// Returns the indices from `first` on.
pub(super) fn indices(first: u64) -> impl Iterator<Item = LeafIndex> {
    (first..).map_while(|index| LeafIndex::new(index).ok())
}

/// Reads a bundle, and compares its entries with their tile of hashes.
fn read_entries(files: &LogFiles, bundle: TileCoord, size: TreeSize) -> Result<Vec<LogEntry>, LogError> {
    let tile = hashes_of(files, bundle)?;
    let bytes = files.read(bundle)?;
    let stored = split_bundle(bundle, &bytes).map_err(|error| files.bad_bundle(bundle, error))?;

    let mut entries = Vec::with_capacity(stored.len());
    for ((index, hash), entry) in indices(bundle.index() * TILE_WIDTH as u64).zip(tile.hashes()).zip(stored) {
        let entry = LogEntry::with_hash(entry, hash)?;
        let entry = if entry.tombstone().is_some() { as_decided(files, entry, size)? } else { Some(entry) };
        let entry = entry.filter(|entry| entry.leaf_hash() == *hash);
        entries.push(entry.ok_or_else(|| files.damaged(bundle, Damage::Entry(index)))?);
    }
    Ok(entries)
}

fn hashes_of(files: &LogFiles, bundle: TileCoord) -> Result<Tile, LogError> {
    let tile = TileCoord::new(TileKind::Hashes(0), bundle.index(), bundle.width());
    files.read_tile(tile.map_err(|error| files.damaged(bundle, Damage::Bundle(error.to_string())))?)
}

/// Makes a placeholder again from its decision, or returns `None` if it is too damaged for that. No hash covers the
/// placeholder itself, and with a wrong name in the tables, the erased entry could be logged again.
fn as_decided(files: &LogFiles, stored: LogEntry, size: TreeSize) -> Result<Option<LogEntry>, LogError> {
    let Some(placeholder) = Redaction::decode(stored.bytes()) else { return Ok(None) };
    let index = placeholder.decision().filter(|index| size.contains(*index));
    let bundle = index
        .and_then(|index| TileCoord::in_tree(TileKind::Entries, index.value() / TILE_WIDTH as u64, size));
    let Some((index, bundle)) = index.zip(bundle) else {
        return Ok(is_self_consistent(&placeholder.tombstone).then_some(stored));
    };

    let file = files.open(bundle)?;
    let item = files.layout(bundle, &*file)?.read(&*file, place_of(index), usize::MAX)?.unwrap_or_default();
    if hashes_of(files, bundle)?.hashes().get(place_of(index)) != Some(&leaf_hash(&item)) {
        return Err(files.damaged(bundle, Damage::Entry(index)));
    }
    Erasure::decode(&item).map(|decision| LogEntry::stored(decision.logged_at(index).encode())).transpose()
}

/// Hashes the stored subjects.
fn restore_trie(tables: &Tables) -> Result<SubjectTrie, LogError> {
    let mut trie = SubjectTrie::new(tables.count(Table::Subjects));
    tables.scan(Table::Subjects, |rows| {
        trie.add(tables, &SubjectBatch::of_keys(rows.iter().map(|row| (row.key(), row.index)).collect()))
    })?;
    Ok(trie)
}
