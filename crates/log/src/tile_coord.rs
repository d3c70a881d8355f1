//! Coordinates and paths of a tree's tiles (C2SP tlog-tiles).
//!
//! ```text
//! tile/<L>/<N>[.p/<W>]            hashes
//! tile/entries/<N>[.p/<W>]        entries
//! ```

use alloc::{format, string::String};
use core::{fmt, str::FromStr};

use crate::{TreeSize, text::parse_decimal};

/// Number of hashes or entries in a full tile.
pub const TILE_WIDTH: usize = 256;
/// Number of levels of the tree that a tile spans.
pub(crate) const TILE_HEIGHT: u8 = 8;
/// Number of tile levels in the largest tree: its leaves fill 2^55 tiles, whose roots fill 2^47, and so on.
pub(crate) const LEVELS: u8 = 8;
/// Number of tiles at level 0 of the largest tree. The index in a path must be lower.
const MAX_INDEX: u64 = 1 << 55;

/// Content of a tile.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum TileKind {
    /// Hashes of a level, 0 to 63. Those of level 0 are leaf hashes, and those of higher levels are roots of
    /// full tiles. Trees of at most 2^63 - 1 leaves have no level above 7.
    Hashes(u8),
    /// Entries, one for each hash of the level 0 tile with the same index and width.
    Entries,
}

/// Coordinates of a tile: its kind, index and width.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TileCoord {
    kind: TileKind,
    index: u64,
    width: u16,
}

/// Coordinates or a path that no tile can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TileError {
    /// The level exceeds 63.
    #[error("tile level {0} exceeds 63")]
    Level(u64),
    /// The index is beyond the last tile of the largest tree.
    #[error("tile index {0} is beyond the largest tree")]
    Index(u64),
    /// The width is 0 or exceeds 256.
    #[error("a tile is 1 to 256 wide, not {0}")]
    Width(u64),
    /// The path does not follow C2SP tlog-tiles.
    #[error("not the path of a tile: expected tile/<level>/<index>[.p/<width>] as in tile/0/x001/234.p/17")]
    Path,
}

impl TileCoord {
    /// Creates valid coordinates. The width is 1 to 256; a full tile has 256.
    pub fn new(kind: TileKind, index: u64, width: usize) -> Result<Self, TileError> {
        match (kind, u16::try_from(width)) {
            (TileKind::Hashes(level @ 64..), _) => Err(TileError::Level(u64::from(level))),
            _ if index >= MAX_INDEX => Err(TileError::Index(index)),
            (_, Ok(narrow @ 1..=256)) => Ok(Self { kind, index, width: narrow }),
            _ => Err(TileError::Width(width as u64)),
        }
    }

    /// Content of the tile.
    #[must_use]
    pub const fn kind(self) -> TileKind {
        self.kind
    }

    /// Index of the tile within its level, from 0.
    #[must_use]
    pub const fn index(self) -> u64 {
        self.index
    }

    /// Number of hashes or entries in the tile, 1 to 256.
    #[must_use]
    pub const fn width(self) -> usize {
        self.width as usize
    }

    /// Returns true if the tile is full, so that it never changes.
    #[must_use]
    pub const fn is_full(self) -> bool {
        self.width() == TILE_WIDTH
    }

    /// Returns the full tile at this place. Clients fall back to it when a partial tile is gone.
    #[must_use]
    pub const fn full(self) -> Self {
        Self { kind: self.kind, index: self.index, width: 256 }
    }

    /// Returns the tile with its width in the tree of `size` leaves, or `None` if the tree doesn't have it.
    #[must_use]
    pub fn in_tree(kind: TileKind, index: u64, size: TreeSize) -> Option<Self> {
        let items = items_at(kind, TILE_HEIGHT, size);
        let start = index.checked_mul(TILE_WIDTH as u64)?;
        let width = usize::try_from(items.checked_sub(start)?).unwrap_or(TILE_WIDTH).min(TILE_WIDTH);
        Self::new(kind, index, width).ok()
    }

    /// Returns the last tile of this kind in the tree of `size` leaves, if it is partial.
    #[must_use]
    pub fn partial(kind: TileKind, size: TreeSize) -> Option<Self> {
        let index = items_at(kind, TILE_HEIGHT, size) / TILE_WIDTH as u64;
        Self::in_tree(kind, index, size)
    }

    /// Returns the full tile that contains hash number `index` of the level.
    pub(crate) const fn holding(level: u8, index: u64) -> Self {
        Self { kind: TileKind::Hashes(level), index: index >> TILE_HEIGHT, width: 256 }
    }

    /// Returns true if the tree of `size` leaves contains the whole tile, at this width or a larger one.
    #[must_use]
    pub fn is_within(self, size: TreeSize) -> bool {
        Self::in_tree(self.kind, self.index, size).is_some_and(|there| self.width <= there.width)
    }

    /// Returns true if a log that publishes entries only from `minimum` on may delete this tile (C2SP
    /// tlog-tiles, "Pruning"): it must be full and end before `minimum`.
    #[must_use]
    pub fn may_be_pruned(self, minimum: TreeSize) -> bool {
        self.is_full() && self.is_within(minimum)
    }

    /// Returns all tiles of hashes in the tree of `size` leaves, level by level.
    pub fn tree_tiles(size: TreeSize) -> impl Iterator<Item = Self> {
        Self::new_tree_tiles(TreeSize::EMPTY, size)
    }

    /// Returns the tiles of hashes that the tree of `new` leaves has and the tree of `old` leaves lacks or
    /// has at a smaller width. Each level has at most one partial tile, the last.
    pub fn new_tree_tiles(old: TreeSize, new: TreeSize) -> impl Iterator<Item = Self> {
        (0..LEVELS).flat_map(move |level| Self::new_tiles(TileKind::Hashes(level), old, new))
    }

    /// Returns all tiles of entries in the tree of `size` leaves.
    pub fn entry_tiles(size: TreeSize) -> impl Iterator<Item = Self> {
        Self::new_entry_tiles(TreeSize::EMPTY, size)
    }

    /// Returns the tiles of entries that the tree of `new` leaves has and the tree of `old` leaves lacks or
    /// has at a smaller width.
    pub fn new_entry_tiles(old: TreeSize, new: TreeSize) -> impl Iterator<Item = Self> {
        Self::new_tiles(TileKind::Entries, old, new)
    }

    fn new_tiles(kind: TileKind, old: TreeSize, new: TreeSize) -> impl Iterator<Item = Self> {
        let places = new_places(kind, TILE_HEIGHT, old, new);
        places.map(move |(index, width)| Self { kind, index, width })
    }

    /// Path of the tile below the log's prefix, without a leading slash.
    #[must_use]
    pub fn path(self) -> String {
        // Digits are in groups of three; all groups but the last begin with an x.
        let mut number = format!("{:03}", self.index % 1000);
        let mut rest = self.index / 1000;
        while rest > 0 {
            number = format!("x{:03}/{number}", rest % 1000);
            rest /= 1000;
        }
        let kind = match self.kind {
            TileKind::Hashes(level) => format!("{level}"),
            TileKind::Entries => "entries".into(),
        };
        if self.is_full() {
            format!("tile/{kind}/{number}")
        } else {
            format!("tile/{kind}/{number}.p/{}", self.width)
        }
    }
}

/// Number of hashes at a level of the tree, or of entries, for tiles of this height.
fn items_at(kind: TileKind, tile_height: u8, size: TreeSize) -> u64 {
    match kind {
        TileKind::Hashes(level) => {
            size.value().checked_shr(u32::from(level) * u32::from(tile_height)).unwrap_or(0)
        }
        TileKind::Entries => size.value(),
    }
}

/// Returns index and width of the tiles at one level that the newer tree has and the older tree lacks or has
/// at a smaller width. The height is a parameter because external test vectors use another one.
fn new_places(
    kind: TileKind,
    tile_height: u8,
    old: TreeSize,
    new: TreeSize,
) -> impl Iterator<Item = (u64, u16)> {
    let (before, after) = (items_at(kind, tile_height, old), items_at(kind, tile_height, new));
    let full_width = 1 << tile_height;
    let (first, full) = (before / full_width, after / full_width);
    let last_width = if after > before { after % full_width } else { 0 };
    let narrow = move |width: u64| u16::try_from(width).unwrap_or(u16::MAX);
    let partial = (last_width > 0).then(|| (full, narrow(last_width)));
    (first..full).map(move |index| (index, narrow(full_width))).chain(partial)
}

impl fmt::Display for TileCoord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.path())
    }
}

/// Parses exactly the paths that [`TileCoord::path`] writes.
impl FromStr for TileCoord {
    type Err = TileError;

    fn from_str(path: &str) -> Result<Self, TileError> {
        let (kind, rest) =
            path.strip_prefix("tile/").and_then(|rest| rest.split_once('/')).ok_or(TileError::Path)?;
        let kind = match kind {
            "entries" => TileKind::Entries,
            level => {
                let level = parse_decimal(level).ok_or(TileError::Path)?;
                TileKind::Hashes(u8::try_from(level).map_err(|_| TileError::Level(level))?)
            }
        };
        let (number, width) = match rest.split_once(".p/") {
            None => (rest, TILE_WIDTH as u64),
            Some((number, width)) => match parse_decimal(width).ok_or(TileError::Path)? {
                width @ 1..256 => (number, width),
                width => return Err(TileError::Width(width)),
            },
        };
        let index = parse_index(number).ok_or(TileError::Path)?;
        Self::new(kind, index, usize::try_from(width).map_err(|_| TileError::Width(width))?)
    }
}

/// Parses an index in groups of three digits, of which all but the last begin with `x`.
fn parse_index(number: &str) -> Option<u64> {
    let (groups, last) = match number.rsplit_once('/') {
        None => (None, number),
        Some((groups, last)) => (Some(groups), last),
    };
    // A leading group of zeros would be a second spelling.
    if groups.is_some_and(|groups| groups.starts_with("x000")) {
        return None;
    }
    let mut index = 0_u64;
    for group in groups.into_iter().flat_map(|groups| groups.split('/')) {
        index = index.checked_mul(1000)?.checked_add(three_digits(group.strip_prefix('x')?)?)?;
    }
    index.checked_mul(1000)?.checked_add(three_digits(last)?)
}

fn three_digits(group: &str) -> Option<u64> {
    if group.len() == 3 && group.bytes().all(|byte| byte.is_ascii_digit()) {
        group.parse().ok()
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;

    #[derive(Deserialize)]
    struct Vectors {
        new_tiles_height10: Vec<Case>,
    }

    #[derive(Deserialize)]
    struct Case {
        old: u64,
        new: u64,
        count: usize,
    }

    /// Counts from Go's `tlog.NewTiles`, made with tiles of height 10.
    #[test]
    fn new_tiles_are_counted_as_in_go() {
        let text = include_str!("../../../tests/vectors/merkle/tiles.json");
        let vectors: Vectors = serde_json::from_str(text).unwrap();
        assert_eq!(vectors.new_tiles_height10.len(), 7);
        for Case { old, new, count } in vectors.new_tiles_height10 {
            let [before, after] = [old, new].map(|leaves| TreeSize::new(leaves).unwrap());
            let places = (0..6).flat_map(|level| new_places(TileKind::Hashes(level), 10, before, after));
            assert_eq!(places.count(), count, "{old} to {new}");
        }
    }

    #[test]
    fn other_spellings_and_places_are_refused() {
        let bad = "|tile|tile/|tile/0|tile/0/|/tile/0/000|tile/0/0|tile/0/0000|tile/0/1e3|tile/0/x000/001|tile/0/x001\
            |tile/0/001/002|tile/0/x001/x002|tile/0/X001/002|tile/00/000|tile/+1/000|tile/Entries/000|tile/data/000\
            |tile/0/000/|tile/0/000.p|tile/0/000.p/|tile/0/000.p/01|tile/0/000.p/+1|tile/0/000.p/1/\
            |tile/0/000.p/1.p/1|tile/0/\u{661}00|tile/0/000 |tile//000|tile/0//000|tile/0/x001//000";
        for path in bad.split('|') {
            assert_eq!(path.parse::<TileCoord>(), Err(TileError::Path), "{path}");
        }
        for (path, error) in [
            ("tile/64/000", TileError::Level(64)),
            ("tile/256/000", TileError::Level(256)),
            ("tile/0/000.p/0", TileError::Width(0)),
            ("tile/0/000.p/256", TileError::Width(256)),
            ("tile/0/x036/x028/x797/x018/x963/968", TileError::Index(1 << 55)),
        ] {
            assert_eq!(path.parse::<TileCoord>(), Err(error), "{path}");
        }
        assert_eq!(TileCoord::new(TileKind::Entries, 0, 257), Err(TileError::Width(257)));
        assert!("tile/0/x036/x028/x797/x018/x963/967".parse::<TileCoord>().is_ok());
    }
}
