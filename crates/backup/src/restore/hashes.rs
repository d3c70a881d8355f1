//! The tiles of hashes, computed from the entries. They hold nothing else, so their loss must not stop a restore.

use std::{
    cell::{OnceCell, RefCell},
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, LogReader, TILE_WIDTH, Tile, TileCoord, TileKind, TreeSize,
    redaction::{bundle_widths, item_hash},
    split_bundle,
};

use super::{
    LogFiles, ReadFailure,
    files::{MAX_BUNDLE_BYTES, Pool, Tiles, latest},
    fragments::versions,
    guesses::{Reading, combinations, guesses, readings},
};

/// Maximum number of trees that are tried for the guesses at damaged bundles.
const MAX_GUESSED_TREES: usize = 4096;

/// Leaf hashes by index.
pub(super) type Leaves = BTreeMap<u64, Digest>;

/// The tree of a checkpoint. It is computed only if a stored tile fails, since that reads every bundle.
pub(super) struct SpareTree {
    pool: Pool,
    /// The leaves that receipts name.
    receipted: Leaves,
    pub(super) checkpoint: Checkpoint,
    /// The first fault in the stored tiles.
    pub(super) fault: OnceCell<String>,
    /// The tree, or `None` in it if the bundles don't lead to the checkpoint's root.
    computed: OnceCell<Option<Rc<ComputedTree>>>,
}

impl SpareTree {
    /// Prepares the tree of a checkpoint from the bundles in any of these copies, and from receipts.
    pub(super) fn new(pool: &Pool, receipted: &Leaves, checkpoint: &Checkpoint) -> Rc<Self> {
        Rc::new(Self {
            pool: pool.clone(),
            receipted: receipted.clone(),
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
    pub(super) fn open(&self, bundles: &Rc<dyn LogFiles>) -> Option<LogReader<Tiles>> {
        let open = |tree: &Rc<ComputedTree>| {
            let files = Repaired { tree: tree.clone(), bundles: bundles.clone() };
            LogReader::open(&self.checkpoint, Tiles(Rc::new(files))).ok()
        };
        // Only the root tells which copy is right if they differ, so each gets to be the first.
        let size = self.checkpoint.size();
        // A source of another branch confirms its own bundles, so each is also left out once.
        let pools = self.pool.rotations().chain(self.pool.rotations().map(|pool| Pool(pool.0[1..].to_vec())));
        let mut trees = pools.filter_map(|pool| ComputedTree::new(pool, size).map(Rc::new));
        let fits = |tree: &Rc<ComputedTree>| open(tree).is_some();
        open(self.computed.get_or_init(|| trees.find(fits).or_else(|| self.guess(fits))).as_ref()?)
    }

    /// Searches for a tree that `fits`, with guesses at the bundles that no stored tile confirms.
    fn guess(&self, fits: impl Fn(&Rc<ComputedTree>) -> bool) -> Option<Rc<ComputedTree>> {
        let size = self.checkpoint.size();
        let shown =
            |files: &Rc<dyn LogFiles>| Some(Checkpoint::parse(latest(&**files).ok()?.text()).ok()?.size());
        let ends: BTreeSet<_> = self.pool.0.iter().filter_map(shown).collect();

        let base = ComputedTree::of(self.pool.clone(), size);
        let mut doubtful = Vec::new();
        // The last bundle comes first, since no copy may reach it.
        for number in (0..size.value().div_ceil(TILE_WIDTH as u64)).rev() {
            if let Some((leaves, true)) = base.read_leaves(number) {
                let root = Tile::new(0, number, leaves).ok()?.expand().root();
                base.roots.borrow_mut().extend(root.map(|root| ((0, number), root)));
                continue;
            }
            let bundle = TileCoord::in_tree(TileKind::Entries, number, size)?;
            let mut guesses = guesses(&self.readings(bundle, &ends), bundle.width());
            let stored = |files| base.leaves_in(files, TileKind::Hashes(0), number);
            guesses.extend(self.pool.0.iter().filter_map(stored));
            if guesses.is_empty() {
                return None;
            }
            doubtful.push(
                guesses.into_iter().map(|leaves| (number, Rc::new(Guess::of(number, leaves)))).collect(),
            );
        }
        let tree_with = |guessed: Vec<_>| {
            Rc::new(ComputedTree { guessed: guessed.into_iter().collect(), ..base.clone() })
        };
        combinations(&doubtful).take(MAX_GUESSED_TREES).map(tree_with).find(fits)
    }

    /// Returns what the receipts and the versions of a bundle suggest for its leaves. `ends` has the sizes of the copies.
    fn readings(&self, bundle: TileCoord, ends: &BTreeSet<TreeSize>) -> Vec<Reading> {
        let first = bundle.index() * TILE_WIDTH as u64;
        // A receipt doesn't extend the copies: it lacks its decision, which the node's journal may have.
        let indexes = (first..ends.last().map_or(0, |end| end.value())).take(bundle.width());
        let mut found = vec![indexes.map(|index| self.receipted.get(&index).copied()).collect()];

        // Only the bundle in which a copy ends keeps its shorter versions, and each costs a request.
        let has_versions =
            !bundle.is_full() || ends.iter().any(|end| end.value() / TILE_WIDTH as u64 == bundle.index());
        let widths: Vec<_> =
            bundle_widths(bundle.index()).filter(|width| has_versions || width.is_full()).collect();
        for files in &self.pool.0 {
            found.extend(
                versions(&**files, &widths)
                    .flat_map(|(version, content)| readings(&content, version.width())),
            );
        }
        found
    }
}

/// Some files, with computed tiles of hashes in the place of their own.
struct Repaired {
    tree: Rc<ComputedTree>,
    bundles: Rc<dyn LogFiles>,
}

impl LogFiles for Repaired {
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

/// The guessed leaves of a bundle.
struct Guess {
    leaves: Vec<Digest>,
    /// Their root, if the bundle is full. Many trees share it.
    root: Option<Digest>,
}

impl Guess {
    fn of(number: u64, leaves: Vec<Digest>) -> Self {
        Self { root: Tile::new(0, number, leaves.clone()).ok().and_then(|tile| tile.expand().root()), leaves }
    }
}

/// An unverified tree over the bundles in a pool.
#[derive(Clone)]
struct ComputedTree {
    pool: Pool,
    size: TreeSize,
    /// The bundles whose leaves are not read from the pool, by number.
    guessed: BTreeMap<u64, Rc<Guess>>,
    /// The roots of the full tiles, by level and index. With them, the upper levels read each bundle only once.
    roots: RefCell<BTreeMap<(u8, u64), Digest>>,
}

impl ComputedTree {
    fn of(pool: Pool, size: TreeSize) -> Self {
        Self { pool, size, guessed: BTreeMap::new(), roots: RefCell::default() }
    }

    /// Returns `None` if no copy reaches this size, which then needs no search through the earlier bundles.
    fn new(pool: Pool, size: TreeSize) -> Option<Self> {
        let tree = Self::of(pool, size);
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
        if let Some(guess) = self.guessed.get(&index).filter(|_| level == 0) {
            return guess.root;
        }
        if let Some(known) = self.roots.borrow().get(&(level, index)) {
            return Some(*known);
        }
        let root = self.tile(level, index)?.expand().root()?;
        self.roots.borrow_mut().insert((level, index), root);
        Some(root)
    }

    fn leaves(&self, number: u64) -> Option<Vec<Digest>> {
        match self.guessed.get(&number) {
            Some(guess) => Some(guess.leaves.clone()),
            None => self.read_leaves(number).map(|(leaves, _)| leaves),
        }
    }

    /// Returns the leaf hashes of a bundle, and true if a stored tile confirms them. Such leaves come first, since a bundle
    /// may be damaged too.
    fn read_leaves(&self, number: u64) -> Option<(Vec<Digest>, bool)> {
        let mut computed = Vec::new();
        let mut stored = Vec::new();
        for files in &self.pool.0 {
            computed.extend(self.leaves_in(files, TileKind::Entries, number));
            stored.extend(self.leaves_in(files, TileKind::Hashes(0), number));
            if let Some(confirmed) = computed.iter().find(|leaves| stored.contains(leaves)) {
                return Some((confirmed.clone(), true));
            }
        }
        // The node's own data may have the entries of a bundle that no copy has.
        computed.into_iter().chain(stored).next().map(|leaves| (leaves, false))
    }

    /// Reads the leaf hashes from one copy's bundle, or from its tile of hashes.
    fn leaves_in(&self, files: &Rc<dyn LogFiles>, kind: TileKind, number: u64) -> Option<Vec<Digest>> {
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
