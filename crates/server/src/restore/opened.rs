//! A copy of the log at a certified checkpoint, against which everything in it is verified.

use std::rc::Rc;

use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, Fetch, LogReader, Nodes as _, ReadError, TILE_WIDTH, TileCoord, TileKind, TiledNodesError,
    TreeSize,
    internal::{Redaction, redacted_path},
    tree_root,
};

use super::{Files, ReadFailure, files::Pool};
use crate::comparison::Branch;

/// A log at one of its checkpoints.
pub(super) struct OpenedCopy {
    pub(super) checkpoint: Checkpoint,
    reader: LogReader<Tiles>,
}

/// The tiles in some files. A bundle with a withheld or erased entry is read from its version with stand-ins.
struct Tiles(Rc<dyn Files>);

impl Fetch for Tiles {
    type Error = ReadFailure;

    fn fetch(&mut self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
        let found = self.0.get(path, limit)?;
        match path.parse::<TileCoord>() {
            // A mirror's server may refuse this path in any way.
            Ok(coord) if found.is_none() && coord.kind() == TileKind::Entries => {
                Ok(self.0.get(&redacted_path(coord), limit).unwrap_or_default())
            }
            _ => Ok(found),
        }
    }
}

impl OpenedCopy {
    /// Opens the log in some files, and verifies the tiles at its edge.
    pub(super) fn new(files: Rc<dyn Files>, checkpoint: &Checkpoint) -> Result<Self, ReadFailure> {
        Ok(Self { reader: LogReader::open(checkpoint, Tiles(files))?, checkpoint: checkpoint.clone() })
    }

    /// Opens the log once with each copy of a pool in front.
    pub(super) fn pooled(pool: &Pool, checkpoint: &Checkpoint) -> impl Iterator<Item = Self> {
        pool.rotations().filter_map(|pool| Self::new(Rc::new(pool), checkpoint).ok())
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
        tree_root(&self.reader, size).ok()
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
        Ok(proven_items(&self.reader, number)?)
    }
}

fn proven_items(reader: &LogReader<Tiles>, number: u64) -> Result<Vec<Vec<u8>>, ReadError<ReadFailure>> {
    let mut items = reader.items(number)?;
    for item in &mut items {
        let Some(stand_in) = Redaction::decode(item) else { continue };
        let Some((decision, hash)) = stand_in.proving_leaf() else { continue };
        match reader.node(0, decision.value()) {
            Ok(leaf) if leaf == hash => {}
            Err(TiledNodesError::Read(_, error)) => return Err(error),
            _ => *item = stand_in.unproven().encode(),
        }
    }
    Ok(items)
}
