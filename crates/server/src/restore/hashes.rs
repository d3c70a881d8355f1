//! The tiles of hashes, computed from the entries. They hold nothing else, so their loss must not stop a restore.

use std::{
    cell::{OnceCell, RefCell},
    collections::BTreeMap,
    rc::Rc,
};

use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, LogReader, TILE_WIDTH, Tile, TileCoord, TileKind, TreeSize, internal::item_hash, split_bundle,
};

use super::{
    Files, ReadFailure,
    files::{MAX_BUNDLE_BYTES, Pool, Tiles},
};

/// The tree of a checkpoint. It is computed only if a stored tile fails, since that reads every bundle.
pub(super) struct SpareTree {
    pool: Pool,
    pub(super) checkpoint: Checkpoint,
    /// The first fault in the stored tiles.
    pub(super) fault: OnceCell<String>,
    /// The tree, or `None` in it if the bundles don't lead to the checkpoint's root.
    computed: OnceCell<Option<Rc<ComputedTree>>>,
}

impl SpareTree {
    /// Prepares the tree of a checkpoint from the bundles in any of these copies.
    pub(super) fn new(pool: &Pool, checkpoint: &Checkpoint) -> Rc<Self> {
        Rc::new(Self {
            pool: pool.clone(),
            checkpoint: checkpoint.clone(),
            fault: OnceCell::new(),
            computed: OnceCell::new(),
        })
    }

    /// Returns `None` if no stored tile has failed so far, and otherwise whether the tree could be computed.
    pub(super) fn outcome(&self) -> Option<bool> {
        self.computed.get().map(Option::is_some)
    }

    /// Opens the log with the computed hashes, and with the bundles in some files.
    pub(super) fn open(&self, bundles: &Rc<dyn Files>) -> Option<LogReader<Tiles>> {
        let open = |tree: &Rc<ComputedTree>| {
            let files = Repaired { tree: tree.clone(), bundles: bundles.clone() };
            LogReader::open(&self.checkpoint, Tiles(Rc::new(files))).ok()
        };
        // Only the root tells which copy is right if they differ, so each gets to be the first.
        let size = self.checkpoint.size();
        // A source of another branch confirms its own bundles, so each is also left out once.
        let pools = self.pool.rotations().chain(self.pool.rotations().map(|pool| Pool(pool.0[1..].to_vec())));
        let mut trees = pools.filter_map(|pool| ComputedTree::new(pool, size).map(Rc::new));
        open(self.computed.get_or_init(|| trees.find(|tree| open(tree).is_some())).as_ref()?)
    }
}

/// Some files, with computed tiles of hashes in the place of their own.
struct Repaired {
    tree: Rc<ComputedTree>,
    bundles: Rc<dyn Files>,
}

impl Files for Repaired {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
        match path.parse::<TileCoord>().map(|coord| (coord.kind(), coord.index())) {
            Ok((TileKind::Hashes(level), index)) => Ok(self
                .tree
                .tile(level, index)
                .filter(|tile| tile.coord().path() == path)
                .map(|tile| tile.to_bytes())),
            _ => self.bundles.get(path, limit),
        }
    }
}

/// An unverified tree over the bundles in a pool.
struct ComputedTree {
    pool: Pool,
    size: TreeSize,
    /// The roots of the full tiles, by level and index. With them, the upper levels read each bundle only once.
    roots: RefCell<BTreeMap<(u8, u64), Digest>>,
}

impl ComputedTree {
    /// Returns `None` if no copy reaches this size, which then needs no search through the earlier bundles.
    fn new(pool: Pool, size: TreeSize) -> Option<Self> {
        let tree = Self { pool, size, roots: RefCell::default() };
        tree.leaves(size.value().checked_sub(1)? / TILE_WIDTH as u64)?;
        Some(tree)
    }

    fn tile(&self, level: u8, index: u64) -> Option<Tile> {
        let width = TileCoord::in_tree(TileKind::Hashes(level), index, self.size)?.width();
        let hashes = match level.checked_sub(1) {
            None => self.leaves(index)?,
            Some(below) => {
                let children = (index * TILE_WIDTH as u64..).take(width);
                children.map(|child| self.root(below, child)).collect::<Option<_>>()?
            }
        };
        Tile::new(level, index, hashes).ok()
    }

    fn root(&self, level: u8, index: u64) -> Option<Digest> {
        if let Some(known) = self.roots.borrow().get(&(level, index)) {
            return Some(*known);
        }
        let root = self.tile(level, index)?.expand().root()?;
        self.roots.borrow_mut().insert((level, index), root);
        Some(root)
    }

    /// Returns the leaf hashes of a bundle. A bundle may be damaged too, so one that a stored tile confirms comes first.
    fn leaves(&self, number: u64) -> Option<Vec<Digest>> {
        let mut computed = Vec::new();
        let mut stored = Vec::new();
        for files in &self.pool.0 {
            computed.extend(self.leaves_in(files, TileKind::Entries, number));
            stored.extend(self.leaves_in(files, TileKind::Hashes(0), number));
            if let Some(confirmed) = computed.iter().find(|leaves| stored.contains(leaves)) {
                return Some(confirmed.clone());
            }
        }
        // The node's own data may have the entries of a bundle that no copy has.
        computed.into_iter().chain(stored).next()
    }

    /// Reads the leaf hashes from one copy's bundle, or from its tile of hashes.
    fn leaves_in(&self, files: &Rc<dyn Files>, kind: TileKind, number: u64) -> Option<Vec<Digest>> {
        let wanted = TileCoord::in_tree(kind, number, self.size)?;
        let read = |coord: TileCoord| {
            let content = Tiles(files.clone()).get(&coord.path(), MAX_BUNDLE_BYTES).ok()??;
            let mut leaves: Vec<_> = match kind {
                TileKind::Entries => split_bundle(coord, &content).ok()?.into_iter().map(item_hash).collect(),
                TileKind::Hashes(_) => Tile::from_bytes(coord, &content).ok()?.hashes().to_vec(),
            };
            leaves.truncate(wanted.width());
            Some(leaves)
        };
        read(wanted).or_else(|| if wanted.is_full() { None } else { read(wanted.full()) })
    }
}
