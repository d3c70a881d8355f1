//! A copy of the log at a certified checkpoint, against which everything in it is verified.

use std::{cell::OnceCell, rc::Rc};

use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, LogReader, Nodes as _, ReadError, Redaction, TILE_WIDTH, TiledNodesError, TreeSize, tree_root,
};

use super::{
    LogFiles, ReadFailure,
    files::{Pool, Tiles, is_hash_tile},
    hashes::SpareTree,
};
use crate::comparison::Branch;

/// A log at one of its checkpoints.
pub(super) struct OpenedCopy {
    pub(super) checkpoint: Checkpoint,
    files: Rc<dyn LogFiles>,
    /// The reader with the copy's own hashes.
    stored: Result<LogReader<Tiles>, ReadError<ReadFailure>>,
    pub(super) spare: Rc<SpareTree>,
    /// The reader with the hashes of the spare tree.
    repaired: OnceCell<Option<LogReader<Tiles>>>,
}

impl OpenedCopy {
    /// Opens the log in some files at the checkpoint of a `spare` tree, and verifies the tiles at its edge.
    pub(super) fn new(files: Rc<dyn LogFiles>, spare: Rc<SpareTree>) -> Result<Self, ReadFailure> {
        let checkpoint = spare.checkpoint.clone();
        let stored = LogReader::open(&checkpoint, Tiles(files.clone()));
        let copy = Self { checkpoint, files, stored, spare, repaired: OnceCell::new() };
        copy.read(|_| Ok(()))?;
        Ok(copy)
    }

    /// Opens the log once with each copy of a pool in front.
    pub(super) fn pooled(pool: &Pool, spare: Rc<SpareTree>) -> impl Iterator<Item = Self> {
        pool.rotations().filter_map(move |pool| Self::new(Rc::new(pool), spare.clone()).ok())
    }

    /// Reads with the copy's own hashes, and with computed ones if those fail.
    fn read<T>(
        &self,
        read: impl Fn(&LogReader<Tiles>) -> Result<T, ReadError<ReadFailure>>,
    ) -> Result<T, ReadError<ReadFailure>> {
        match self.stored.as_ref().map_err(Clone::clone).and_then(&read) {
            Err(error) if is_about_hashes(&error) => {
                self.spare.fault.get_or_init(|| error.to_string());
                self.repaired.get_or_init(|| self.spare.open(&self.files)).as_ref().map_or(Err(error), read)
            }
            result => result,
        }
    }

    pub(super) const fn size(&self) -> TreeSize {
        self.checkpoint.size()
    }

    /// Returns the number of bundles.
    pub(super) const fn bundles(&self) -> u64 {
        self.size().value().div_ceil(TILE_WIDTH as u64)
    }

    /// Returns the root of the first entries, unless the log is shorter or its tiles can't be read.
    fn root_at(&self, size: TreeSize) -> Option<Digest> {
        if size >= self.size() {
            return (size == self.size()).then_some(*self.checkpoint.root());
        }
        let root = self.read(|reader| match tree_root(reader, size) {
            Err(TiledNodesError::Read(_, error)) => Err(error),
            root => Ok(root.ok()),
        });
        root.ok().flatten()
    }

    /// Returns true if this log is known to begin with the tree of a size and a root.
    pub(super) fn extends(&self, size: TreeSize, root: &Digest) -> bool {
        self.root_at(size) == Some(*root)
    }

    /// Returns true if a checkpoint is known to belong to this log.
    pub(super) fn has(&self, checkpoint: &Checkpoint) -> bool {
        self.extends(checkpoint.size(), checkpoint.root())
    }

    /// Describes this log without its dates, for a comparison with a log of `other` entries.
    pub(super) fn branch(&self, other: TreeSize) -> Branch {
        Branch { root: self.root_at(other.min(self.size())), ..Branch::of_size(self.size()) }
    }

    /// Returns the items of a bundle. The stand-in of an erased entry is proven, or else becomes that of a withheld one.
    pub(super) fn bundle(&self, number: u64) -> Result<Vec<Vec<u8>>, ReadFailure> {
        Ok(self.read(|reader| {
            reader.served_items(number)?.into_iter().map(|item| proven(reader, item)).collect()
        })?)
    }

    /// Like [`bundle`](Self::bundle), for one item that was found elsewhere and matches its leaf hash.
    pub(super) fn prove(&self, item: &[u8]) -> Option<Vec<u8>> {
        self.read(|reader| proven(reader, item.to_vec())).ok()
    }

    /// Returns the leaf hashes of a bundle's entries.
    pub(super) fn leaves(&self, number: u64) -> Option<Vec<Digest>> {
        let tile = self.read(|reader| reader.tile(0, number)).ok()?;
        (0..tile.coord().width()).map(|place| tile.node(0, place)).collect()
    }
}

/// Returns true if a tile of hashes is missing, unreadable or damaged.
fn is_about_hashes(error: &ReadError<ReadFailure>) -> bool {
    match error {
        ReadError::Fetch { path, .. } => is_hash_tile(path),
        ReadError::Missing(tile) => is_hash_tile(&tile.path()),
        ReadError::Tile(_) | ReadError::WrongTile(_) | ReadError::WrongRoot(_) => true,
        _ => false,
    }
}

/// Turns the stand-in of an erased entry into that of a withheld one, unless the log has its erasure.
fn proven(reader: &LogReader<Tiles>, item: Vec<u8>) -> Result<Vec<u8>, ReadError<ReadFailure>> {
    let Some(stand_in) = Redaction::decode(&item) else { return Ok(item) };
    let Some((decision, hash)) = stand_in.proving_leaf() else { return Ok(item) };
    match reader.node(0, decision.value()) {
        Ok(leaf) if leaf == hash => Ok(item),
        Err(TiledNodesError::Read(_, error)) => Err(error),
        _ => Ok(stand_in.unproven().encode()),
    }
}
