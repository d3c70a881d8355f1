//! Tree nodes read from tiles, for proofs.

use alloc::{sync::Arc, vec::Vec};

use jurat_crypto::Digest;

use crate::{ExpandedTile, Nodes, TILE_WIDTH, TileCoord, TileKind, TreeSize, tile_coord::TILE_HEIGHT};

/// The nodes of a tree of known size, read from its tiles by the caller's function. The function may cache
/// tiles.
///
/// The function is called with the coordinates of a tile in a tree of this size. It may return a wider tile,
/// for example the full one if the partial one is gone.
#[derive(Clone, Debug)]
pub struct TiledNodes<F> {
    size: TreeSize,
    read: F,
}

/// An error reading a node from tiles.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TiledNodesError<E: core::error::Error + 'static> {
    /// The tree of this size does not contain the subtree.
    #[error("the tree of {size} leaves has no perfect subtree {index} of height {height}")]
    OutsideTree {
        /// Height of the requested subtree.
        height: u8,
        /// Number of the subtree at this height.
        index: u64,
        /// Size of the tree.
        size: TreeSize,
    },
    /// The caller's function could not read a tile.
    #[error("{0}: {1}")]
    Read(TileCoord, #[source] E),
    /// The caller's function returned a different or narrower tile.
    #[error("asked for {asked}, got {got}")]
    WrongTile {
        /// The requested tile.
        asked: TileCoord,
        /// The returned tile.
        got: TileCoord,
    },
}

impl<F> TiledNodes<F> {
    /// Creates the nodes of the tree of `size` leaves, with `read` as the source of tiles.
    pub const fn new(size: TreeSize, read: F) -> Self {
        Self { size, read }
    }
}

impl<F, E> TiledNodes<F>
where
    F: Fn(TileCoord) -> Result<Arc<ExpandedTile>, E>,
    E: core::error::Error + 'static,
{
    /// Returns a node. `last` is the tile of the previous node, which is read only if this one is in another.
    #[expect(clippy::cast_possible_truncation, reason = "a remainder of at most 255")]
    fn node_after(
        &self,
        last: &mut Option<Arc<ExpandedTile>>,
        height: u8,
        index: u64,
    ) -> Result<Digest, TiledNodesError<E>> {
        let outside = || TiledNodesError::OutsideTree { height, index, size: self.size };
        let (level, height_within) = (height / TILE_HEIGHT, height % TILE_HEIGHT);
        let per_tile = TILE_WIDTH as u64 >> height_within;
        let (tile_index, index_within) = (index / per_tile, (index % per_tile) as usize);
        let asked = TileCoord::in_tree(TileKind::Hashes(level), tile_index, self.size).ok_or_else(outside)?;
        // This also applies if the source returns a wider tile: the node is not in the tree of this size.
        if (index_within + 1) << height_within > asked.width() {
            return Err(outside());
        }
        let tile = match last {
            Some(tile) if tile.coord().full() == asked.full() => tile,
            _ => last.insert((self.read)(asked).map_err(|error| TiledNodesError::Read(asked, error))?),
        };
        let got = tile.coord();
        if got.full() != asked.full() {
            return Err(TiledNodesError::WrongTile { asked, got });
        }
        tile.node(height_within, index_within).ok_or(TiledNodesError::WrongTile { asked, got })
    }
}

impl<F, E> Nodes for TiledNodes<F>
where
    F: Fn(TileCoord) -> Result<Arc<ExpandedTile>, E>,
    E: core::error::Error + 'static,
{
    type Error = TiledNodesError<E>;

    fn node(&self, height: u8, index: u64) -> Result<Digest, Self::Error> {
        self.node_after(&mut None, height, index)
    }

    fn siblings(&self, height: u8, index: u64, top: u8, path: &mut Vec<Digest>) -> Result<(), Self::Error> {
        let mut last = None;
        for above in height..top {
            path.push(self.node_after(&mut last, above, index >> (above - height) ^ 1)?);
        }
        Ok(())
    }
}
