//! Tiles of hashes, and the nodes computed from them.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use crate::{TileCoord, TileError, TileKind, hash::push_parents, tile_coord::TILE_HEIGHT};

const HASH_BYTES: usize = 32;

/// A tile of hashes, full or partial.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Tile {
    pub(crate) coord: TileCoord,
    /// One hash for each unit of the tile's width.
    pub(crate) hashes: Vec<Digest>,
}

/// An error reading a tile of hashes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TileDataError {
    /// The length does not match the tile's width.
    #[error("{coord} has {needed} bytes, not {actual}")]
    Length {
        /// The tile.
        coord: TileCoord,
        /// Number of bytes that the width requires.
        needed: usize,
        /// Actual number of bytes.
        actual: usize,
    },
    /// The coordinates are those of a tile of entries.
    #[error("{0} is a tile of entries, not of hashes")]
    Entries(TileCoord),
}

impl Tile {
    /// Creates a tile from its hashes, 1 to 256 of them.
    pub fn new(level: u8, index: u64, hashes: Vec<Digest>) -> Result<Self, TileError> {
        let coord = TileCoord::new(TileKind::Hashes(level), index, hashes.len())?;
        Ok(Self { coord, hashes })
    }

    /// Parses a tile as it is served, which is the concatenation of its hashes.
    ///
    /// Only the length is checked. To check that the hashes belong to a log, compare a root computed from
    /// them with a signed one.
    pub fn from_bytes(coord: TileCoord, bytes: &[u8]) -> Result<Self, TileDataError> {
        if coord.kind() == TileKind::Entries {
            return Err(TileDataError::Entries(coord));
        }
        let (hashes, rest) = bytes.as_chunks::<HASH_BYTES>();
        if hashes.len() != coord.width() || !rest.is_empty() {
            let needed = coord.width() * HASH_BYTES;
            return Err(TileDataError::Length { coord, needed, actual: bytes.len() });
        }
        Ok(Self { coord, hashes: hashes.iter().copied().map(Digest::from_bytes).collect() })
    }

    /// Encodes the tile as it is served.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        self.hashes.iter().flat_map(|hash| *hash.as_bytes()).collect()
    }

    /// Coordinates of the tile.
    #[must_use]
    pub const fn coord(&self) -> TileCoord {
        self.coord
    }

    /// The hashes, 1 to 256 of them.
    #[must_use]
    pub fn hashes(&self) -> &[Digest] {
        &self.hashes
    }

    /// Truncates the tile to the width that it had in a smaller tree.
    pub(crate) fn narrow(&mut self, coord: TileCoord) {
        self.hashes.truncate(coord.width());
        self.coord = coord;
    }

    /// Computes the nodes between the tile's hashes and its root, at a cost of at most 255 hashes.
    #[must_use]
    pub fn expand(&self) -> ExpandedTile {
        let mut levels = Vec::with_capacity(usize::from(TILE_HEIGHT) + 1);
        let mut level = self.hashes.clone();
        while !level.is_empty() {
            let mut upper = Vec::with_capacity(level.len() / 2);
            push_parents(&level, &mut upper);
            levels.push(core::mem::replace(&mut level, upper));
        }
        ExpandedTile { coord: self.coord, levels }
    }
}

/// A tile with all nodes computed from it, up to 511, for fast creation of many proofs.
#[derive(Clone, Debug)]
pub struct ExpandedTile {
    coord: TileCoord,
    levels: Vec<Vec<Digest>>,
}

impl ExpandedTile {
    /// Coordinates of the tile.
    #[must_use]
    pub const fn coord(&self) -> TileCoord {
        self.coord
    }

    /// The root of a full tile, which is one hash of the next level; `None` for a partial tile.
    #[must_use]
    pub fn root(&self) -> Option<Digest> {
        self.node(TILE_HEIGHT, 0)
    }

    /// Returns the root of a perfect subtree over 2^`height` of the tile's hashes. `index` counts these
    /// subtrees from the start of the tile. Returns `None` if the tile is too narrow.
    #[must_use]
    pub fn node(&self, height: u8, index: usize) -> Option<Digest> {
        self.levels.get(usize::from(height))?.get(index).copied()
    }
}
