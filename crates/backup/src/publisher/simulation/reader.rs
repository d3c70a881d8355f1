//! An independent reader of the copy, which checks what the publisher has written and what a restore has made of it.
//!
//! It is stricter than a restore, since it has no other source and needs every tile.

use std::convert::Infallible;

use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, Fetch, LogReader, Note, TILE_WIDTH, TileCoord, TileKind,
    redaction::{item_hash, redacted_path},
};

use super::{store::Files, tile_at};
use crate::{
    batches::{last_decided, published_batches},
    publisher::{CHECKPOINT, bucket_reader::unless_shadow},
    recovery::certified_checkpoint,
};

/// The files of a copy, as a source of tiles.
#[derive(Clone, Copy)]
pub(super) struct CloudTiles<'a> {
    pub(super) files: &'a Files,
    pub(super) is_bucket: bool,
}

impl CloudTiles<'_> {
    pub(super) fn get(self, name: &str) -> Option<Vec<u8>> {
        let read = |name: &str| Ok::<_, Infallible>(self.files.get(name).cloned());
        let Ok(content) = if self.is_bucket { unless_shadow(name, read) } else { read(name) };
        content
    }
}

impl Fetch for CloudTiles<'_> {
    type Error = Infallible;

    fn fetch(&mut self, path: &str, _: usize) -> Result<Option<Vec<u8>>, Infallible> {
        Ok(self.get(path).or_else(|| self.get(&redacted_path(path.parse::<TileCoord>().ok()?))))
    }
}

/// The log at the last checkpoint of a copy.
pub(super) struct ReferenceLog<'a> {
    pub(super) checkpoint: Checkpoint,
    tiles: CloudTiles<'a>,
    reader: LogReader<CloudTiles<'a>>,
}

impl<'a> ReferenceLog<'a> {
    /// Finds the last certified checkpoint, and verifies the tiles at its edge.
    pub(super) fn open(tiles: CloudTiles<'a>, history: &CouncilHistory) -> Result<Self, String> {
        let decided = |from: Option<&Checkpoint>| last_decided(from, |name, _| tiles.get(name));
        let shown = tiles.get(CHECKPOINT).and_then(|note| Note::parse(&note).ok()).or_else(|| decided(None));
        let shown =
            shown.and_then(|note| certified_checkpoint(&note, history)).ok_or("there is no checkpoint")?;
        let later = decided(Some(&shown)).and_then(|note| certified_checkpoint(&note, history));
        let checkpoint = later.filter(|later| later.size() > shown.size()).unwrap_or(shown);
        let reader = LogReader::open(&checkpoint, tiles).map_err(|error| error.to_string())?;
        Ok(Self { checkpoint, tiles, reader })
    }

    /// Returns true if the copy has lost its checkpoint, and has a bundle with entries beyond its last decision.
    pub(super) fn has_uncertain_end(&self) -> bool {
        let is_beyond = |tile: TileCoord| {
            let end = tile.index() * TILE_WIDTH as u64 + tile.width() as u64;
            tile.kind() == TileKind::Entries && end > self.checkpoint.size().value()
        };
        self.tiles.get(CHECKPOINT).is_none_or(|note| Note::parse(&note).is_err())
            && self.tiles.files.keys().any(|name| tile_at(name).is_some_and(is_beyond))
    }

    /// Returns the checkpoints in the decisions, up to the log's size.
    pub(super) fn decided(&self) -> Vec<Checkpoint> {
        let notes = published_batches(1, |name, _| self.tiles.get(name)).filter_map(|batch| batch.checkpoint);
        let checkpoints =
            notes.filter_map(|note| Checkpoint::parse(Note::parse(note.as_bytes()).ok()?.text()).ok());
        checkpoints.filter(|it| it.size() <= self.checkpoint.size()).collect()
    }

    /// Returns the leaf hash and the time of each entry.
    pub(super) fn receipts(&self) -> Result<Vec<(Digest, u64)>, String> {
        let mut leaves = Vec::new();
        for bundle in 0..self.checkpoint.size().value().div_ceil(TILE_WIDTH as u64) {
            leaves.extend(
                self.reader
                    .served_items(bundle)
                    .map_err(|error| error.to_string())?
                    .iter()
                    .map(|item| item_hash(item)),
            );
        }
        let batches = published_batches(1, |name, _| self.tiles.get(name));
        let times: Vec<_> =
            batches.flat_map(|batch| (batch.first..batch.end).map(move |_| batch.time)).collect();
        if times.len() < leaves.len() {
            return Err(format!("the dates from entry {} on are lost", times.len()));
        }
        Ok(leaves.into_iter().zip(times).collect())
    }
}
