//! A verifying reader of a log's tiles. It trusts no source: it returns only data that belongs to the tree of
//! the checkpoint.

use alloc::{collections::BTreeMap, string::String, sync::Arc, vec::Vec};
use core::cell::RefCell;

use jurat_crypto::Digest;

use crate::{
    BundleError, Checkpoint, ExpandedTile, MAX_ENTRY_BYTES, Nodes, ResumeError, RightEdge, TILE_WIDTH, Tile,
    TileCoord, TileDataError, TileKind, TiledNodes, TiledNodesError, TreeSize, leaf_hash, leaf_hashes,
    redaction::{Redaction, may_have_redactions, redacted_path},
    split_bundle, tree_root,
};

/// Maximum number of full tiles in a reader's cache, 16 KiB each.
const CACHED_TILES: usize = 64;
/// Maximum size of a tile of hashes, in bytes.
const TILE_BYTES: usize = 32 * TILE_WIDTH;
/// Maximum size of an uncompressed bundle of entries, in bytes.
const BUNDLE_BYTES: usize = TILE_WIDTH * (2 + MAX_ENTRY_BYTES);

/// A source of one log's resources: a web server, a directory or a test.
pub trait Fetch {
    /// An error fetching a resource, for example a missed deadline.
    type Error: core::error::Error + 'static;

    /// Fetches the resource at `path` below the log's prefix; returns `None` if the source doesn't have it. A
    /// resource of more than `limit` bytes is an error, and the rest of it must not be read.
    fn fetch(&mut self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Self::Error>;
}

/// The item of a bundle at one index of the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BundleItem {
    /// The entry, whose hash is in the tree. In a Jurat log, [`Entry::decode`](crate::Entry::decode) reads it.
    Entry(Vec<u8>),
    /// The placeholder of an entry that the council erased. The log has that decision, which proves the placeholder.
    Erased(Redaction),
    /// The placeholder of an entry that this source doesn't serve. Only its index and leaf hash are proven, so the entry
    /// may be anything, such as a withdrawal. Another source may have it.
    Withheld(Redaction),
}

impl BundleItem {
    /// Returns the hash that the tree has at this index.
    #[must_use]
    pub fn leaf_hash(&self) -> Digest {
        match self {
            Self::Entry(entry) => leaf_hash(entry),
            Self::Erased(placeholder) | Self::Withheld(placeholder) => placeholder.tombstone.leaf_hash,
        }
    }
}

/// The bytes of an item, and their meaning if they are a placeholder.
type ServedItem = (Vec<u8>, Option<Redaction>);

/// A log at one checkpoint, read from one untrusted source.
///
/// Check the checkpoint with a [`Policy`](crate::Policy) first. To copy a log, let the reader [`confirm`](Self::confirm)
/// the entries that you already have. Each bundle is verified separately, so bundles can come from several sources, one
/// reader each, in any order.
///
/// ```no_run
/// use jurat_log::{BundleItem, Entry, Fetch, LogReader, Note, Policy};
/// use std::{fs, io, path::PathBuf};
///
/// /// A published copy on the disk.
/// struct Folder(PathBuf);
///
/// impl Fetch for Folder {
///     type Error = io::Error;
///
///     fn fetch(&mut self, path: &str, limit: usize) -> io::Result<Option<Vec<u8>>> {
///         let file = self.0.join(path);
///         match fs::metadata(&file) {
///             Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
///             Ok(found) if found.len() > limit as u64 => Err(io::ErrorKind::FileTooLarge.into()),
///             _ => fs::read(file).map(Some),
///         }
///     }
/// }
///
/// let policy = Policy::parse(&fs::read("policy.txt")?)?;
/// let checkpoint = policy.check(&Note::parse(&fs::read("copy/checkpoint")?)?)?.checkpoint;
/// let reader = LogReader::open(&checkpoint, Folder("copy".into()))?;
/// for bundle in 0..reader.bundles() {
///     for item in reader.entries(bundle)? {
///         match item {
///             BundleItem::Entry(bytes) => println!("{:?}", Entry::decode(&bytes)?),
///             BundleItem::Erased(gap) | BundleItem::Withheld(gap) => println!("{gap}"),
///         }
///     }
/// }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct LogReader<F> {
    size: TreeSize,
    root: Digest,
    may_have_redactions: bool,
    /// The partial tiles at this size, which together determine the root.
    edge: Vec<Arc<ExpandedTile>>,
    source: RefCell<Source<F>>,
}

#[derive(Debug)]
struct Source<F> {
    fetch: F,
    /// Full tiles, by level and index.
    cache: BTreeMap<(u8, u64), Arc<ExpandedTile>>,
}

/// An error reading a log.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReadError<E: core::error::Error + 'static> {
    /// The source failed.
    #[error("{path}: {error}")]
    Fetch {
        /// Path of the requested resource.
        path: String,
        /// The source's error.
        #[source]
        error: E,
    },
    /// The source lacks the tile and, if the tile is partial, the full one too.
    #[error("the source has no {0}")]
    Missing(TileCoord),
    /// A tile has the wrong length.
    #[error(transparent)]
    Tile(#[from] TileDataError),
    /// A bundle is malformed.
    #[error(transparent)]
    Bundle(#[from] BundleError),
    /// A tile does not belong to the log: its root differs from the hash in the tile above.
    #[error("{0} does not belong to the checkpoint's tree")]
    WrongTile(TileCoord),
    /// The partial tiles don't lead to the checkpoint's root, so one of them does not belong to the log.
    #[error("the partial tiles of the tree of {0} leaves don't make the checkpoint's root")]
    WrongRoot(TreeSize),
    /// An entry's hash differs from that in the tree.
    #[error("entry {entry} of {bundle} is not the one in the checkpoint's tree")]
    WrongEntry {
        /// The bundle.
        bundle: TileCoord,
        /// Index of the entry within the bundle, from 0.
        entry: usize,
    },
    /// The tree of this size has no such tile.
    #[error("the tree of {size} leaves has no tile {index} of level {level}")]
    OutsideTree {
        /// The level.
        level: u8,
        /// The tile's index.
        index: u64,
        /// The tree's size.
        size: TreeSize,
    },
    /// The known tree is larger than the checkpoint's.
    #[error("the checkpoint has {size} leaves, fewer than the {known} that are known")]
    Older {
        /// The checkpoint's size.
        size: TreeSize,
        /// Size of the known tree.
        known: TreeSize,
    },
    /// The log has forked: its first leaves differ from the known ones.
    #[error("fork: the first {known} leaves have the root {theirs} there, and {ours} here")]
    Forked {
        /// Number of known leaves.
        known: TreeSize,
        /// Their root in the known tree.
        ours: Digest,
        /// Their root in the checkpoint's tree.
        theirs: Digest,
    },
}

impl<F: Fetch> LogReader<F> {
    /// Opens a log at a checkpoint that the caller trusts. Reads one partial tile per level.
    pub fn open(checkpoint: &Checkpoint, mut fetch: F) -> Result<Self, ReadError<F::Error>> {
        let (size, root) = (checkpoint.size(), *checkpoint.root());
        let mut edge = Vec::new();
        let resumed = RightEdge::resume(size, &root, |coord| {
            let tile = read_tile(&mut fetch, coord)?;
            edge.push(Arc::new(tile.expand()));
            Ok(tile)
        });
        match resumed {
            Ok(_) => Ok(Self {
                size,
                root,
                may_have_redactions: may_have_redactions(checkpoint),
                edge,
                source: RefCell::new(Source { fetch, cache: BTreeMap::new() }),
            }),
            Err(ResumeError::Read(_, error)) => Err(error),
            Err(_) => Err(ReadError::WrongRoot(size)),
        }
    }

    /// Number of leaves in the log.
    #[must_use]
    pub const fn size(&self) -> TreeSize {
        self.size
    }

    /// Verifies that the log still begins with the `known` leaves, whose root is `ours`.
    pub fn confirm(&self, known: TreeSize, ours: &Digest) -> Result<(), ReadError<F::Error>> {
        if known > self.size {
            return Err(ReadError::Older { size: self.size, known });
        }
        let theirs =
            if known == self.size { self.root } else { tree_root(self, known).map_err(read_error)? };
        if theirs == *ours { Ok(()) } else { Err(ReadError::Forked { known, ours: *ours, theirs }) }
    }

    /// The source of the log's tiles.
    pub fn source_mut(&mut self) -> &mut F {
        &mut self.source.get_mut().fetch
    }

    /// Number of bundles in the log. Each has 256 entries, and the last may have fewer.
    #[must_use]
    pub const fn bundles(&self) -> u64 {
        self.size.value().div_ceil(TILE_WIDTH as u64)
    }

    /// Reads and verifies the entries of a bundle, counted from 0.
    ///
    /// A council's log has a placeholder for each erased or withheld entry. Such a bundle is read from its
    /// [other path](crate::redaction::redacted_path), and each erasure is checked against the log.
    pub fn entries(&self, bundle: u64) -> Result<Vec<BundleItem>, ReadError<F::Error>> {
        let served = self.read_bundle(bundle, |fetch, coord| {
            match read(fetch, coord, BUNDLE_BYTES, TileCoord::path) {
                // A node refuses the usual path with a status that a source may report as an error.
                Err(error) if self.may_have_redactions => {
                    read(fetch, coord, BUNDLE_BYTES, redacted_path).map_err(|_| error)
                }
                found => found,
            }
        })?;
        served
            .into_iter()
            .map(|(bytes, placeholder)| placeholder.map_or(Ok(BundleItem::Entry(bytes)), |it| self.prove(it)))
            .collect()
    }

    /// Reads the items of a bundle as the source has them at the usual path, for a copy of the log. Of a
    /// [placeholder](Redaction), only the index and the leaf hash are verified.
    pub fn served_items(&self, bundle: u64) -> Result<Vec<Vec<u8>>, ReadError<F::Error>> {
        let served =
            self.read_bundle(bundle, |fetch, coord| read(fetch, coord, BUNDLE_BYTES, TileCoord::path))?;
        Ok(served.into_iter().map(|(bytes, _)| bytes).collect())
    }

    /// Counts a placeholder as erased only if the log has the decision that it names.
    fn prove(&self, placeholder: Redaction) -> Result<BundleItem, ReadError<F::Error>> {
        if let Some((decision, hash)) = placeholder.proving_leaf()
            && self.size.contains(decision)
            && self.node(0, decision.value()).map_err(read_error)? == hash
        {
            return Ok(BundleItem::Erased(placeholder));
        }
        Ok(BundleItem::Withheld(placeholder.unproven()))
    }

    fn read_bundle(
        &self,
        index: u64,
        read: impl FnOnce(&mut F, TileCoord) -> Result<(Vec<u8>, TileCoord), ReadError<F::Error>>,
    ) -> Result<Vec<ServedItem>, ReadError<F::Error>> {
        let hashes = self.tile(0, index)?;
        let bundle = TileCoord::in_tree(TileKind::Entries, index, self.size);
        let bundle = bundle.ok_or(ReadError::OutsideTree { level: 0, index, size: self.size })?;
        let (bytes, found) = read(&mut self.source.borrow_mut().fetch, bundle)?;
        let mut entries = split_bundle(found, &bytes)?;
        entries.truncate(bundle.width());
        let verify = |(entry, hash)| {
            let item: &[u8] = entries[entry];
            let leaf = index * TILE_WIDTH as u64 + entry as u64;
            match hashes.node(0, entry) {
                Some(logged) if logged == hash => Ok((item.to_vec(), None)),
                Some(logged)
                    if self.may_have_redactions
                        && let Some(placeholder) = Redaction::of_leaf(item, leaf, &logged) =>
                {
                    Ok((item.to_vec(), Some(placeholder)))
                }
                _ => Err(ReadError::WrongEntry { bundle, entry }),
            }
        };
        leaf_hashes(&entries).into_iter().enumerate().map(verify).collect()
    }

    /// Reads the tile of hashes with its width at the log's size. A full tile is verified against the one
    /// above it, so that up to one more tile per level is read first.
    pub fn tile(&self, level: u8, index: u64) -> Result<Arc<ExpandedTile>, ReadError<F::Error>> {
        let outside = ReadError::OutsideTree { level, index, size: self.size };
        let coord = TileCoord::in_tree(TileKind::Hashes(level), index, self.size).ok_or(outside)?;
        if !coord.is_full() {
            let partial = self.edge.iter().find(|tile| tile.coord() == coord);
            return partial.cloned().ok_or(ReadError::WrongRoot(self.size));
        }
        if let Some(tile) = self.source.borrow().cache.get(&(level, index)) {
            return Ok(tile.clone());
        }
        let above = self.tile(level + 1, index / TILE_WIDTH as u64)?;
        let expected = usize::try_from(index % TILE_WIDTH as u64).ok().and_then(|at| above.node(0, at));
        let Source { fetch, cache } = &mut *self.source.borrow_mut();
        let tile = Arc::new(read_tile(fetch, coord)?.expand());
        if expected.is_none() || tile.root() != expected {
            return Err(ReadError::WrongTile(coord));
        }
        if cache.len() == CACHED_TILES {
            // Logs are read in ascending order, so the lowest and leftmost tile is no longer needed.
            cache.pop_first();
        }
        cache.insert((level, index), tile.clone());
        Ok(tile)
    }
}

/// Allows proofs from the log, for callers that verify more than the presence of entries.
impl<F: Fetch> Nodes for LogReader<F> {
    type Error = TiledNodesError<ReadError<F::Error>>;

    fn node(&self, height: u8, index: u64) -> Result<Digest, Self::Error> {
        let read = |coord: TileCoord| match coord.kind() {
            TileKind::Hashes(level) => self.tile(level, coord.index()),
            TileKind::Entries => Err(ReadError::Missing(coord)),
        };
        TiledNodes::new(self.size, read).node(height, index)
    }
}

fn read_error<E: core::error::Error>(error: TiledNodesError<ReadError<E>>) -> ReadError<E> {
    match error {
        TiledNodesError::Read(_, error) => error,
        TiledNodesError::WrongTile { asked, .. } => ReadError::WrongTile(asked),
        // The reader asks only for nodes of its tree, so this can't happen.
        TiledNodesError::OutsideTree { size, .. } => ReadError::WrongRoot(size),
    }
}

/// Reads a tile, or the full one if the source no longer has the partial one.
fn read<F: Fetch>(
    fetch: &mut F,
    coord: TileCoord,
    limit: usize,
    path_of: fn(TileCoord) -> String,
) -> Result<(Vec<u8>, TileCoord), ReadError<F::Error>> {
    let mut get = |coord: TileCoord| {
        let path = path_of(coord);
        fetch.fetch(&path, limit).map_err(|error| ReadError::Fetch { path, error })
    };
    if let Some(bytes) = get(coord)? {
        return Ok((bytes, coord));
    }
    let full = if coord.is_full() { None } else { get(coord.full())? };
    full.map(|bytes| (bytes, coord.full())).ok_or(ReadError::Missing(coord))
}

fn read_tile<F: Fetch>(fetch: &mut F, coord: TileCoord) -> Result<Tile, ReadError<F::Error>> {
    let (bytes, found) = read(fetch, coord, TILE_BYTES, TileCoord::path)?;
    let mut tile = Tile::from_bytes(found, &bytes)?;
    tile.narrow(coord);
    Ok(tile)
}
