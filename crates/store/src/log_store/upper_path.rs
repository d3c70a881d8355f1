//! The part of an inclusion proof that all leaves of a tile share. The receipts of a batch need only a few such paths.

use std::sync::Arc;

use jurat_crypto::Digest;
use jurat_log::{ExpandedTile, InclusionProof, LeafIndex, Nodes, TILE_WIDTH, TreeSize};

/// A tile of leaves, with the path from it to the root of one tree.
pub(super) struct UpperPath {
    size: TreeSize,
    tile: WithinTile,
    hashes: Vec<Digest>,
}

impl UpperPath {
    /// Takes the path from the proof of a leaf in this tile.
    pub(super) fn of(
        tile: Arc<ExpandedTile>,
        index: LeafIndex,
        size: TreeSize,
        proof: &InclusionProof,
    ) -> Option<Self> {
        let tile = WithinTile(tile);
        let hashes = proof.hashes().get(tile.prove(index, size)?.hashes().len()..)?.to_vec();
        Some(Self { size, tile, hashes })
    }

    /// Returns the proof of a leaf, if it is in this tile and this tree.
    pub(super) fn prove(&self, index: LeafIndex, size: TreeSize) -> Option<InclusionProof> {
        let lower = (size == self.size).then(|| self.tile.prove(index, size))??;
        InclusionProof::new([lower.hashes(), &self.hashes].concat()).ok()
    }
}

/// The leaves of a tile as a tree of their own, which is a subtree of the whole one.
struct WithinTile(Arc<ExpandedTile>);

impl WithinTile {
    fn prove(&self, index: LeafIndex, size: TreeSize) -> Option<InclusionProof> {
        let first = self.0.coord().index() * TILE_WIDTH as u64;
        let index = LeafIndex::new(index.value().checked_sub(first)?).ok()?;
        let width = TreeSize::new(size.value().checked_sub(first)?.min(TILE_WIDTH as u64)).ok()?;
        InclusionProof::generate(self, index, width).ok()
    }
}

#[derive(Debug, thiserror::Error)]
#[error("the node is not in the tile")]
struct Outside;

impl Nodes for WithinTile {
    type Error = Outside;

    fn node(&self, height: u8, index: u64) -> Result<Digest, Outside> {
        usize::try_from(index).ok().and_then(|index| self.0.node(height, index)).ok_or(Outside)
    }
}
