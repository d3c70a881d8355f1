//! The entries before `http.minimum_index`, which a node keeps but does not serve.

use axum::http::StatusCode;
use jurat_crypto::Digest;
use jurat_http::Problem;
use jurat_log::{LeafIndex, TileCoord, TileKind};

use super::LogView;

impl LogView {
    /// Returns true if a tile is not served. A partial bundle has the entries of the full one, so it is hidden with it.
    pub(crate) fn hides(&self, coord: TileCoord) -> bool {
        let coord = if coord.kind() == TileKind::Entries { coord.full() } else { coord };
        coord.may_be_pruned(self.minimum_index)
    }

    /// Returns the entry after which searches begin.
    pub(crate) fn last_hidden(&self) -> Option<LeafIndex> {
        LeafIndex::new(self.minimum_index.value().checked_sub(1)?).ok()
    }

    /// Fails if the entry with this leaf hash is hidden. Its receipt would contain it.
    pub(crate) fn check_served(&self, leaf: &Digest) -> Result<(), Problem> {
        let Some(last) = self.last_hidden() else { return Ok(()) };
        let index = self.reader.index_of(leaf).map_err(|error| Problem::internal(&error))?;
        if index.is_some_and(|index| index <= last) { Err(self.pruned()) } else { Ok(()) }
    }

    /// Returns the answer to a request for something hidden.
    pub(crate) fn pruned(&self) -> Problem {
        let detail = format!("this node publishes entries from {} on", self.minimum_index);
        Problem::new(StatusCode::NOT_FOUND, "pruned", detail)
    }
}
