//! State shared by the store, its readers and its flushes: the disk, the memory and the cache.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use jurat_log::{ExpandedTile, TILE_WIDTH, TileCoord, TileKind, TreeSize, subject::SubjectTrie};

use super::{
    Damage, LogError,
    damage_record::DamageRecord,
    entries::Layouts,
    erasure::Erasures,
    files::LogFiles,
    index::Index,
    memory::Memory,
    subject_proofs::KeptTops,
    tables::{Row, Tables},
    tile_cache::TileCache,
    upper_path::UpperPath,
};

/// Height of a tile's root above its hashes.
const TILE_HEIGHT: u8 = 8;
/// Number of rows that few look-ups exceed.
const USUAL_ROWS: usize = 64;

pub(super) struct Shared {
    pub(super) files: LogFiles,
    pub(super) index: Index,
    /// The tables of the last flush.
    tables: RwLock<Arc<Tables>>,
    pub(super) erasures: Erasures,
    pub(super) tops: KeptTops,
    /// Locked before `memory` by whoever needs both.
    subjects: RwLock<SubjectTrie>,
    memory: RwLock<Memory>,
    cache: Mutex<TileCache>,
    pub(super) layouts: Layouts,
    pub(super) damage: DamageRecord,
    /// The paths of the last proofs, by the number of their tile.
    upper_paths: [Mutex<Option<UpperPath>>; 8],
}

impl Shared {
    pub(super) fn new(
        files: LogFiles,
        index: Index,
        tables: Tables,
        subjects: SubjectTrie,
        memory: Memory,
    ) -> Self {
        Self {
            files,
            index,
            tables: RwLock::new(Arc::new(tables)),
            subjects: RwLock::new(subjects),
            memory: RwLock::new(memory),
            erasures: Erasures::default(),
            tops: KeptTops::default(),
            cache: Mutex::default(),
            layouts: Layouts::default(),
            damage: DamageRecord::default(),
            upper_paths: Default::default(),
        }
    }

    /// Returns the place for the path above a tile of leaves.
    pub(super) fn upper_path(&self, tile: u64) -> MutexGuard<'_, Option<UpperPath>> {
        let place = usize::from(tile.to_le_bytes()[0]) % self.upper_paths.len();
        self.upper_paths[place].lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn subjects(&self) -> RwLockReadGuard<'_, SubjectTrie> {
        self.subjects.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn subjects_mut(&self) -> RwLockWriteGuard<'_, SubjectTrie> {
        self.subjects.write().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn memory(&self) -> RwLockReadGuard<'_, Memory> {
        self.memory.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn memory_mut(&self) -> RwLockWriteGuard<'_, Memory> {
        self.memory.write().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn tables(&self) -> Arc<Tables> {
        Arc::clone(&self.tables.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Switches to the tables of a committed flush, and removes the files that they don't use.
    pub(super) fn replace_tables(&self, tables: Tables) -> Result<(), LogError> {
        *self.tables.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(tables);
        self.tables().remove_unused()
    }

    /// Returns the lowest `limit` rows of search terms from `first` to `last`.
    pub(super) fn find(&self, first: &Row, last: &Row, limit: usize) -> Result<Vec<Row>, LogError> {
        // Memory comes first: a row that is flushed meanwhile may be found twice, but is never missed.
        let mut recent = Vec::with_capacity(limit.min(USUAL_ROWS));
        for generation in self.memory().generations() {
            recent.extend(generation.terms.range(first..).take_while(|row| *row <= last).take(limit));
        }
        self.damage.watch(self.tables().find(first, last, limit, recent))
    }

    /// Completes a valid flush from one size to another. This is repeated when the log is opened, in case a
    /// crash prevented it.
    pub(super) fn tidy_up(&self, old: TreeSize, new: TreeSize) -> Result<(), LogError> {
        if let Some((size, note)) = self.index.latest_checkpoint()? {
            self.files.publish_checkpoint(size, &note)?;
        }
        Ok(self.files.remove_partials(old, new)?)
    }

    /// Returns a tile of hashes at its current width, with all nodes computed from it.
    ///
    /// A tile from the disk is accepted only if its root is the hash in the tile above. In this way each tile
    /// is verified against the right edge in memory, whose root was checked when the log was opened.
    pub(super) fn expanded(&self, asked: TileCoord) -> Result<Arc<ExpandedTile>, LogError> {
        let (coord, in_memory) = {
            let memory = self.memory();
            let size = memory.head().size;
            let coord = TileCoord::in_tree(asked.kind(), asked.index(), size)
                .filter(|coord| asked.width() <= coord.width())
                .ok_or(LogError::NoSuchTile { asked, size })?;
            if let Some(tile) = self.cached(|cache| cache.find(coord)) {
                return Ok(tile);
            }
            (coord, memory.tile(coord))
        };
        let expanded = match in_memory {
            Some(tile) => tile.expand(),
            None => self.damage.watch(self.load(coord))?,
        };
        let expanded = Arc::new(expanded);
        self.cached(|cache| cache.keep(&expanded));
        Ok(expanded)
    }

    fn load(&self, coord: TileCoord) -> Result<ExpandedTile, LogError> {
        let tile = self.files.read_tile(coord)?.expand();
        let TileKind::Hashes(level) = coord.kind() else { return Ok(tile) };
        let within = usize::try_from(coord.index() % TILE_WIDTH as u64).unwrap_or(0);
        let above =
            TileCoord::new(TileKind::Hashes(level + 1), coord.index() / TILE_WIDTH as u64, within + 1)
                .map_err(|error| self.files.damaged(coord, Damage::Bundle(error.to_string())))?;
        let parent = self.expanded(above)?;
        if tile.node(TILE_HEIGHT, 0) != parent.node(0, within) {
            return Err(self.files.damaged(coord, Damage::NotInTile(parent.coord())));
        }
        Ok(tile)
    }

    fn cached<T>(&self, use_cache: impl FnOnce(&mut TileCache) -> T) -> T {
        use_cache(&mut self.cache.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
