//! Cache of recently read tiles, with all nodes computed from them.

use std::{collections::BTreeMap, sync::Arc};

use jurat_log::{ExpandedTile, TileCoord};

/// Maximum number of cached tiles, about 17 KB each.
const CAPACITY: usize = 1024;
/// Number of most recently used tiles that keep their order. The proofs of a batch use the same few again and again.
const RECENT: u64 = 16;

/// Cached tiles. A new one replaces the least recently used, or the same tile at another width: the last tiles grow with
/// every batch, and their outdated widths would fill the cache.
#[derive(Default)]
pub(super) struct TileCache {
    /// Tiles by the coordinates that they have once they are full.
    tiles: BTreeMap<TileCoord, (u64, Arc<ExpandedTile>)>,
    /// Tiles by the time of their last use.
    used: BTreeMap<u64, TileCoord>,
    clock: u64,
}

impl TileCache {
    pub(super) fn find(&mut self, coord: TileCoord) -> Option<Arc<ExpandedTile>> {
        let (last, tile) = self.tiles.get_mut(&coord.full()).filter(|(_, tile)| tile.coord() == coord)?;
        if self.clock - *last >= RECENT {
            self.used.remove(last);
            self.clock += 1;
            *last = self.clock;
            self.used.insert(self.clock, coord.full());
        }
        Some(Arc::clone(tile))
    }

    pub(super) fn keep(&mut self, tile: &Arc<ExpandedTile>) {
        let full = tile.coord().full();
        if let Some((last, _)) = self.tiles.remove(&full) {
            self.used.remove(&last);
        }
        if self.tiles.len() >= CAPACITY
            && let Some((_, oldest)) = self.used.pop_first()
        {
            self.tiles.remove(&oldest);
        }
        self.clock += 1;
        self.used.insert(self.clock, full);
        self.tiles.insert(full, (self.clock, Arc::clone(tile)));
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::Digest;
    use jurat_log::Tile;

    use super::*;

    #[test]
    fn a_growing_tile_takes_one_place() {
        let tile = |width| Arc::new(Tile::new(0, 0, vec![Digest::of(b""); width]).unwrap().expand());
        let mut cache = TileCache::default();
        for width in 1..=256 {
            assert!(cache.find(tile(width).coord()).is_none());
            cache.keep(&tile(width));
            assert!(cache.find(tile(width).coord()).is_some());
        }
        assert_eq!((cache.tiles.len(), cache.used.len()), (1, 1));
    }

    #[test]
    fn what_was_used_stays_and_the_rest_gives_way() {
        let tile = |index| Arc::new(Tile::new(0, index, vec![Digest::of(b"")]).unwrap().expand());
        let mut cache = TileCache::default();
        for index in 0..3 * CAPACITY as u64 {
            cache.keep(&tile(index));
            assert!(cache.find(tile(0).coord()).is_some());
        }
        assert_eq!(cache.tiles.len(), CAPACITY);
        assert_eq!(cache.used.len(), CAPACITY);
        assert!(cache.find(tile(1).coord()).is_none());
        assert!(cache.find(tile(3 * CAPACITY as u64 - 1).coord()).is_some());
    }
}
