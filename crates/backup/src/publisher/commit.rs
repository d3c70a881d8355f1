//! The commit protocol of a synchronous copy, by which no writer can replace what another has committed.
//!
//! A round has four steps, each one round trip to a bucket:
//!
//! 1. Read the [tip](super::tip), and stop if it has another writer's batches.
//! 2. Create the tiles, on the condition that they don't exist.
//! 3. Commit: extend the decisions, on the condition that they are unchanged since step 1.
//! 4. Replace the checkpoint, on the same condition.
//!
//! A tile that is in the way was left by a crash, or belongs to a clone that is about to commit. Nobody can tell which,
//! so the writer first [voids](FenceRecord) it in the decisions. The clone then can't commit, and stops.
//!
//! Everything else is left to the [upkeep](super::upkeep), so that no receipt waits for it.

use std::collections::BTreeSet;

use jurat_log::{
    Checkpoint, Origin, TILE_WIDTH, TileCoord, TileKind, TreeSize,
    lookup::LOOKUP_RUN,
    redaction::{bundle_items, item_hash},
};
use tokio::sync::watch;
use tracing::debug;

use super::{
    HISTORY, PAGE,
    destination::{Fetched, File, PublishError, Writer, tile_at},
    mode::Writers,
    redaction_list::is_current,
    redactions::Applied,
    source::{Source, end_of_run},
    tip::{FenceRecord, Tip, file_of},
};
use crate::batches::{PUBLISHED_BATCHES, published_path};

/// The state of the copy after a round.
#[derive(Clone)]
pub(super) struct Committed {
    pub(super) origin: Origin,
    /// The size of its checkpoint.
    pub(super) size: TreeSize,
    pub(super) start: Start,
    /// The redactions that this round has obeyed. No later round writes a bundle by earlier ones.
    pub(super) rows: Applied,
    /// True if the copy's list has these redactions.
    pub(super) is_listed: bool,
}

/// The point from which this node has extended the copy.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Start {
    pub(super) size: TreeSize,
    /// Number of times that the copy was found to be shorter than the node had left it.
    relapses: u64,
}

/// The writer of a synchronous copy.
#[derive(Default)]
pub(super) struct Committer {
    /// The tip as the last round left it.
    tip: Option<Tip>,
    /// The start and the present size of the part that this node has committed.
    written: Option<(Start, TreeSize)>,
    /// The flawed files that the scrubber may not repair by itself, because a round may be writing them.
    flawed: BTreeSet<String>,
}

impl Committer {
    /// Makes the copy restore the log up to a checkpoint, whose signed text is `note`. Fails if the copy shows less than `least` entries.
    pub(super) fn commit(
        &mut self,
        source: &mut Source,
        writer: &mut dyn Writer,
        note: &str,
        checkpoint: &Checkpoint,
        least: TreeSize,
        stop: &watch::Receiver<bool>,
    ) -> Result<Committed, PublishError> {
        let (origin, size) = (checkpoint.origin(), checkpoint.size());
        let last = source.sequence_at(size)?;

        let mut tip = match self.tip.take() {
            // A round with two files of decisions needs the round trip of step 1 for the second. The conditions notice
            // an outdated tip just as well.
            Some(tip) if file_of(last) > tip.number && writer.has_conditions() => tip,
            _ => {
                let expected = self.written.map_or_else(|| source.log.public_size(), |(_, size)| size);
                source.tip(writer, origin, expected.min(size))?
            }
        };
        let shown = tip.shown;
        if shown < least {
            return Err(PublishError::too_short(shown, least));
        }
        if self.written.is_none() {
            source.recall_stand_ins(writer, &tip)?;
        }
        let rows = source.rows_for(&tip.list)?;
        let is_listed = is_current(tip.list.bytes(), &rows.all);
        source.obey(&rows);
        let start = match self.written {
            Some((start, reached)) if shown >= reached => start,
            Some((start, _)) => Start { size: shown, relapses: start.relapses + 1 },
            None => {
                // A release or a council may have published the earlier entries without decisions.
                source.add_full_decisions(writer, shown, file_of(source.sequence_at(shown)?), stop)?;
                Start { size: shown, relapses: 0 }
            }
        };

        if shown < size {
            store_tiles(source, writer, &mut tip, checkpoint, stop)?;
        }
        let last = last.max(tip.decided);
        clear_leftovers(source, writer, &mut tip, &self.flawed, last)?;
        store_decisions(source, writer, &mut tip, last, stop)?;
        if shown == TreeSize::EMPTY || self.flawed.contains(HISTORY) || self.flawed.contains(PAGE) {
            source.published_epochs = None;
        }
        source.put_pages(writer)?;
        if shown <= size && tip.checkpoint.bytes() != note.as_bytes() {
            writer.swap(&mut tip.checkpoint, note.into())?;
            debug!(old = %shown, new = %size, "published");
        }
        writer.flush()?;

        let size = size.max(shown);
        self.flawed.clear();
        self.written = Some((start, size));
        self.tip = Some(Tip { shown: size, ..tip });
        source.applied = Some(rows.clone());
        Ok(Committed { origin: origin.clone(), size, start, rows, is_listed })
    }

    /// Makes the next round read the tip, and repair some files.
    pub(super) fn recheck(&mut self, flawed: BTreeSet<String>) {
        self.tip = None;
        self.flawed.extend(flawed);
    }
}

/// Step 2: creates the tiles of a checkpoint that the copy lacks.
fn store_tiles(
    source: &Source,
    writer: &mut dyn Writer,
    tip: &mut Tip,
    checkpoint: &Checkpoint,
    stop: &watch::Receiver<bool>,
) -> Result<(), PublishError> {
    let size = checkpoint.size();
    let is_long = size.value() - tip.shown.value() > LOOKUP_RUN;
    let mut at = tip.shown;
    // Another writer may have replaced some of the tiles that the record counts.
    if is_long && tip.voids.is_empty() {
        let stored = source.stored(writer, checkpoint.origin(), Writers::Synchronous)?;
        at = at.max(stored.filter(|stored| *stored < size).unwrap_or(at));
    }

    let mut inner = inner_tiles(source, tip, size)?;
    while at < size {
        let end = if is_long { end_of_run(at).min(size) } else { size };
        let inner = if end == size { std::mem::take(&mut inner) } else { BTreeSet::new() };
        let tiles = TileCoord::new_entry_tiles(at, end).chain(TileCoord::new_tree_tiles(at, end));
        let tiles: BTreeSet<_> = tiles.chain(inner).collect();
        source.in_groups(tiles.into_iter(), stop, |files| create(writer, tip, &files, size))?;
        if end < size {
            source.mark_stored(writer, checkpoint.origin(), end)?;
        }
        at = end;
    }
    Ok(())
}

/// Returns the partial tiles that a restore needs if the round ends between two files of decisions.
fn inner_tiles(source: &Source, tip: &Tip, size: TreeSize) -> Result<BTreeSet<TileCoord>, PublishError> {
    let mut tiles = BTreeSet::new();
    for number in tip.number..file_of(source.sequence_at(size)?) {
        let end = source.size_after((number + 1) * PUBLISHED_BATCHES)?;
        let kinds = (0..64).map(TileKind::Hashes).chain([TileKind::Entries]);
        let partial = kinds.filter_map(|kind| TileCoord::partial(kind, end));
        let needed = partial.filter(|tile| !tile.is_within(tip.shown));
        // Readers fall back to a full tile, unless a crash has left a partial one. A new copy has none.
        tiles.extend(needed.filter(|tile| tip.shown > TreeSize::EMPTY || !tile.full().is_within(size)));
    }
    Ok(tiles)
}

/// Creates files, and replaces those that are in their way.
fn create(
    writer: &mut dyn Writer,
    tip: &mut Tip,
    files: &[File],
    size: TreeSize,
) -> Result<(), PublishError> {
    let is_void = |(name, content): &&File| tip.voids.iter().any(|void| void.bars(name, content));
    if let Some((name, _)) = files.iter().find(is_void) {
        return Err(PublishError::Evicted(name.clone()));
    }
    // Readers take a bundle without stand-ins first, so none may be beside one that has them.
    let plain_path = |(name, _): &File| tile_at(name).map(TileCoord::path).filter(|plain| plain != name);
    let obstacles = writer.create(files, &files.iter().filter_map(plain_path).collect::<Vec<_>>())?;

    let own_for =
        |obstacle: &Fetched| files.iter().find(|(name, _)| tile_at(name) == tile_at(&obstacle.name));
    // A bundle that differs only in its stand-ins may be this node's own, from a round before a redaction.
    let foreign = obstacles.iter().filter(|obstacle| {
        obstacle.content.is_some()
            && !own_for(obstacle).is_some_and(|(_, own)| has_same_entries(obstacle, own))
    });
    let voids =
        foreign.map(|obstacle| FenceRecord::of(&obstacle.name, obstacle.bytes(), size.value())).collect();
    fence(writer, tip, voids)?;

    for mut obstacle in obstacles {
        match own_for(&obstacle) {
            Some((name, own)) if *name == obstacle.name => writer.swap(&mut obstacle, own.clone())?,
            // It hides nothing from a restore, and a clone may have committed it. The upkeep removes it.
            Some((_, own)) if has_same_entries(&obstacle, own) => {}
            _ => writer.remove(vec![obstacle.name])?,
        }
    }
    Ok(())
}

/// Returns true if a file is a bundle of the same entries as another, whichever of them have stand-ins.
pub(super) fn has_same_entries(file: &Fetched, other: &[u8]) -> bool {
    let Some(coord) = tile_at(&file.name).filter(|coord| coord.kind() == TileKind::Entries) else {
        return false;
    };
    let leaves =
        |bundle| Some(bundle_items(coord, bundle)?.iter().map(|(_, item)| item_hash(item)).collect());
    let found: Option<Vec<_>> = leaves(file.bytes());
    found.is_some() && found == leaves(other)
}

/// Records that some files must never be committed. Fails if another writer has committed since step 1.
fn fence(writer: &mut dyn Writer, tip: &mut Tip, voids: Vec<FenceRecord>) -> Result<(), PublishError> {
    if voids.is_empty() || !writer.has_conditions() {
        return Ok(());
    }
    // A damaged file may end within a line.
    let mut content = tip.open.bytes().to_vec();
    if content.last().is_some_and(|byte| *byte != b'\n') {
        content.push(b'\n');
    }
    content.extend(voids.iter().flat_map(FenceRecord::to_line));
    writer.swap(&mut tip.open, content)?;
    tip.voids.extend(voids);
    Ok(())
}

/// Takes redacted entries out of the bundles that a crash has left beyond the batch `last`.
fn clear_leftovers(
    source: &Source,
    writer: &mut dyn Writer,
    tip: &mut Tip,
    flawed: &BTreeSet<String>,
    last: u64,
) -> Result<(), PublishError> {
    let size = source.size_after(last)?;
    for name in flawed {
        let Some(coord) = tile_at(name).filter(|coord| !coord.is_within(size)) else { continue };
        let mut file = writer.fetch_one(name)?;
        if !source.exposes(&file, coord) {
            continue;
        }
        if writer.has_conditions() {
            let end = coord.index() * TILE_WIDTH as u64 + coord.width() as u64;
            fence(writer, tip, vec![FenceRecord::of(&file.name, file.bytes(), end)])?;
            // A removal has no condition, so it could hit the bundle that a later round commits under this name.
            writer.swap(&mut file, Vec::new())?;
        } else {
            writer.remove(vec![file.name])?;
        }
    }
    Ok(())
}

/// Step 3: commits the batches up to `last`. Each file is complete before the next one is created, so the decisions never
/// have a gap, or the batches of two writers.
fn store_decisions(
    source: &mut Source,
    writer: &mut dyn Writer,
    tip: &mut Tip,
    last: u64,
    stop: &watch::Receiver<bool>,
) -> Result<(), PublishError> {
    while tip.number <= file_of(last) {
        if stop.has_changed().unwrap_or(true) {
            return Err(PublishError::Stopped);
        }
        // A round that failed or was killed may have left a directory's last file without syncing its name.
        let may_be_unsynced = source.open_decisions.is_unknown() && !writer.has_conditions();
        let mut content = source.decisions(tip.number, last, || Ok(tip.open.bytes().to_vec()))?;
        if tip.number == file_of(last) {
            let size = source.size_after(last)?.value();
            tip.voids.retain(|void| void.until > size);
        }
        content.extend(tip.voids.iter().flat_map(FenceRecord::to_line));
        if tip.open.content.as_ref() != Some(&content) || may_be_unsynced {
            writer.swap(&mut tip.open, content)?;
        }
        if last < (tip.number + 1) * PUBLISHED_BATCHES {
            break;
        }
        tip.number += 1;
        tip.open = Fetched::absent(published_path(tip.number));
    }
    tip.decided = last;
    Ok(())
}
