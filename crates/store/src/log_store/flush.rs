//! Flushing: makes appended batches durable, in an order that is safe in any crash.

use std::{fmt, sync::Arc};

use jurat_log::{TileCoord, TileKind};

use super::{
    LogError, LogHead, LogReader,
    files::FileWriter,
    memory::{Flush, Frozen},
    shared::Shared,
};

/// A planned flush of everything appended up to a certain moment, created by
/// [`LogStore::plan_flush`](super::LogStore::plan_flush). Any thread can write it while the log continues.
///
/// Dropping the plan postpones the flush; the next plan will be the same one.
#[must_use = "nothing is durable before it's written"]
pub struct FlushPlan {
    shared: Arc<Shared>,
    frozen: Arc<Frozen>,
    written: bool,
}

impl FlushPlan {
    pub(super) fn new(shared: Arc<Shared>, frozen: Arc<Frozen>) -> Self {
        Self { shared, frozen, written: false }
    }

    /// State of the log on disk after this flush.
    pub fn head(&self) -> LogHead {
        self.frozen.generation.end
    }

    /// Writes the flush, and returns once all of it is durable.
    ///
    /// After an error, it is unknown how much was written. The log can't be flushed any more, and the node
    /// must stop. When the log is opened again, either this flush or the previous one is valid.
    pub fn write(mut self) -> Result<LogHead, LogError> {
        let result = self.write_all().and_then(|()| {
            self.shared.memory_mut().thaw();
            // The next flush is not planned yet, so it can't hold an entry that is erased here.
            LogReader(Arc::clone(&self.shared)).erase_decided()
        });
        self.written = true;
        self.shared.memory_mut().flush = if result.is_ok() { Flush::Idle } else { Flush::Failed };
        result.map(|()| self.head())
    }

    fn write_all(&self) -> Result<(), LogError> {
        // Tiles and bundles come first. A crash from here on leaves files that the index does not list, and
        // the next flush replaces them with the same content.
        let mut writer = self.shared.files.writer();
        self.write_tiles(&mut writer)?;
        self.write_bundles(&mut writer)?;
        writer.finish()?;
        let generation = &self.frozen.generation;
        let tables = self.shared.tables().with(generation.rows(), generation.end.size)?;

        // This commit makes the flush valid. A crash after it leaves an old checkpoint and superfluous
        // segments and partial tiles, which are cleaned up when the log is opened.
        self.shared.index.commit(&self.frozen, &tables.manifest())?;
        self.shared.replace_tables(tables)?;
        self.shared.tidy_up(generation.start.size, generation.end.size)
    }

    fn write_tiles(&self, writer: &mut FileWriter<'_>) -> Result<(), LogError> {
        for tile in self.frozen.generation.full_tiles.values() {
            writer.put(tile.coord(), &tile.to_bytes())?;
        }
        for tile in &self.frozen.partial_tiles {
            for coord in self.partial_versions(tile.coord()) {
                let bytes = tile.hashes().iter().take(coord.width()).flat_map(|hash| *hash.as_bytes());
                writer.put(coord, &bytes.collect::<Vec<u8>>())?;
            }
        }
        Ok(())
    }

    fn write_bundles(&self, writer: &mut FileWriter<'_>) -> Result<(), LogError> {
        let generation = &self.frozen.generation;
        for (number, bundle) in generation.entries.bundles() {
            let latest = TileCoord::in_tree(TileKind::Entries, number, generation.end.size);
            for coord in latest.into_iter().flat_map(|coord| self.partial_versions(coord)) {
                let missing = || LogError::NoSuchTile { asked: coord, size: generation.end.size };
                writer.put(coord, &bundle.first(coord.width()).ok_or_else(missing)?)?;
            }
        }
        Ok(())
    }

    /// Returns the widths at which a partial tile must be written: its current one, unless that is already on
    /// disk, and the one that clients of the checkpoint published by this flush will request.
    fn partial_versions(&self, now: TileCoord) -> impl Iterator<Item = TileCoord> {
        let generation = &self.frozen.generation;
        let is_new = !now.is_within(generation.start.size);
        let checkpoint = generation.checkpoints.keys().next_back();
        let published = checkpoint.and_then(|size| TileCoord::in_tree(now.kind(), now.index(), *size));
        let published = published.filter(|coord| *coord != now && !now.is_full());
        is_new.then_some(now).into_iter().chain(published)
    }
}

impl Drop for FlushPlan {
    fn drop(&mut self) {
        // If the plan was written, the next flush may already be in progress.
        if !self.written {
            self.shared.memory_mut().flush = Flush::Idle;
        }
    }
}

impl fmt::Debug for FlushPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "FlushPlan({} to {} leaves)", self.frozen.generation.start.size, self.head().size)
    }
}
