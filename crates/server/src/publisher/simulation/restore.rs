//! A copy as `jurat council rejoin` reads it, with the same search for its end, reader of tiles and survey of batches.

use std::convert::Infallible;

use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, Fetch, LeafIndex, LogReader, Note, TILE_WIDTH, TileCoord, TreeSize,
    internal::{Cause, Redaction, bundle_items, item_hash, redacted_path},
};
use jurat_member::CouncilHistory;

use super::store::Files;
use crate::{
    batches::{last_decided, published_batches},
    publisher::{
        CHECKPOINT,
        bucket_reader::unless_shadow,
        redaction_list::{LIST, rows_in},
    },
    redactions::Withheld,
    salvage::{LogCopy, LogEnd, Survey, certified_checkpoint},
};

/// The files of a copy, as a source of tiles.
#[derive(Clone, Copy)]
pub(super) struct Tiles<'a> {
    pub(super) files: &'a Files,
    pub(super) is_bucket: bool,
}

impl Tiles<'_> {
    fn get(self, name: &str) -> Option<Vec<u8>> {
        let read = |name: &str| Ok::<_, Infallible>(self.files.get(name).cloned());
        let Ok(content) = if self.is_bucket { unless_shadow(name, read) } else { read(name) };
        content
    }
}

impl Fetch for Tiles<'_> {
    type Error = Infallible;

    fn fetch(&mut self, path: &str, _: usize) -> Result<Option<Vec<u8>>, Infallible> {
        Ok(self.get(path).or_else(|| self.get(&redacted_path(path.parse::<TileCoord>().ok()?))))
    }
}

/// The log at the last checkpoint of a copy.
pub(super) struct Restored<'a> {
    pub(super) checkpoint: Checkpoint,
    tiles: Tiles<'a>,
    reader: LogReader<Tiles<'a>>,
}

impl<'a> Restored<'a> {
    /// Finds the last certified checkpoint, and verifies the tiles at its edge.
    pub(super) fn open(tiles: Tiles<'a>, history: &CouncilHistory) -> Result<Self, String> {
        let decided = |from: Option<&Checkpoint>| last_decided(from, |name, _| tiles.get(name));
        let shown = tiles.get(CHECKPOINT).and_then(|note| Note::parse(&note).ok()).or_else(|| decided(None));
        let shown =
            shown.and_then(|note| certified_checkpoint(&note, history)).ok_or("there is no checkpoint")?;
        let later = decided(Some(&shown)).and_then(|note| certified_checkpoint(&note, history));
        let checkpoint = later.filter(|later| later.size() > shown.size()).unwrap_or(shown);
        let reader = LogReader::open(&checkpoint, tiles).map_err(|error| error.to_string())?;
        Ok(Self { checkpoint, tiles, reader })
    }

    /// Returns the leaf hash and the time of each entry.
    pub(super) fn receipts(&self) -> Result<Vec<(Digest, u64)>, String> {
        let mut leaves = Vec::new();
        for bundle in 0..self.checkpoint.size().value().div_ceil(TILE_WIDTH as u64) {
            leaves.extend(self.entries(bundle)?.iter().map(|item| item_hash(item)));
        }
        let batches = published_batches(1, |name, _| self.tiles.get(name));
        let times: Vec<_> =
            batches.flat_map(|batch| (batch.first..batch.end).map(move |_| batch.time)).collect();
        if times.len() < leaves.len() {
            return Err(format!("the dates from entry {} on are lost", times.len()));
        }
        Ok(leaves.into_iter().zip(times).collect())
    }

    /// Returns the entries that a restored node starts to withhold: those in the list, and those with a stand-in, unless
    /// the log has their erasure.
    pub(super) fn withheld(&self) -> Withheld {
        let size = self.checkpoint.size();
        let is_erased = |decision: Option<u64>| decision.is_some_and(|decision| decision < size.value());
        let mut withheld = Withheld::default();
        for bundle in TileCoord::entry_tiles(size) {
            let content = self.tiles.get(&redacted_path(bundle)).unwrap_or_default();
            for (index, item) in bundle_items(bundle, &content).unwrap_or_default() {
                if let Some(stand_in) = Redaction::decode(item)
                    && !is_erased(stand_in.decision().map(LeafIndex::value))
                    && let Cause::Withheld(reason) = stand_in.unproven().cause
                {
                    withheld.0.insert(index, reason);
                }
            }
        }
        let rows = rows_in(&self.tiles.get(LIST).unwrap_or_default()).into_values();
        let rows = rows.filter(|row| row.index < size.value() && !is_erased(row.decision));
        withheld.0.extend(rows.map(|row| (LeafIndex::new(row.index).unwrap(), row.reason)));
        withheld
    }

    /// Verifies the decision and the checkpoint of every batch, which takes too long for each step.
    pub(super) fn survey(&self, history: &CouncilHistory) {
        let mut survey = Survey::new(history, self, LogEnd::default(), tempfile::tempfile().unwrap());
        survey.add(published_batches(1, |name, _| self.tiles.get(name))).unwrap();
        let batches = survey.finish().unwrap();
        assert!(
            batches.undated == 0 && batches.first_undecided.is_none(),
            "a restore has losses: {batches:?}"
        );
    }
}

impl LogCopy for Restored<'_> {
    fn checkpoint(&self) -> &Checkpoint {
        &self.checkpoint
    }

    fn extends(&self, size: TreeSize, root: &Digest) -> bool {
        self.reader.confirm(size, root).is_ok()
    }

    fn entries(&self, bundle: u64) -> Result<Vec<Vec<u8>>, String> {
        self.reader.items(bundle).map_err(|error| error.to_string())
    }
}
