//! The replacement of a checkpoint that a copy or a backup has lost.
//!
//! A smaller replacement would drop acknowledged entries, and the node would then sign a second root at their size. So a
//! replacement must be the same checkpoint, or reach as far as anything else that the source shows.

use jurat_council::CouncilHistory;
use jurat_log::{
    BatchStamp, Checkpoint, MAX_NOTE_BYTES, Note, TILE_WIDTH, TileCoord, TileKind, TreeSize,
    redaction::redacted_path,
};

use super::{
    LogFiles, ReadFailure,
    files::{BUNDLES_AT_ONCE, MAX_BUNDLE_BYTES},
};
use crate::{batches::survivors::LastCheckpoint, recovery::certified_checkpoint};

/// A certified checkpoint in the place of a lost one.
pub(super) enum Replacement {
    /// The source has no entry beyond this checkpoint for which a receipt can exist.
    Whole(Note),
    /// The source shows signs of entries beyond this checkpoint, which has this size.
    Short(Note, TreeSize),
}

/// Finds the replacement for the uncertified checkpoint in some files, among their `decided` one and those `known` from
/// other sources. Returns `None` if there is none, or if the checkpoint may be sound and of a later epoch.
pub(super) fn replace(
    files: &dyn LogFiles,
    decided: &LastCheckpoint,
    known: &[Note],
    history: &CouncilHistory,
) -> Result<Option<Replacement>, ReadFailure> {
    let shown = files.get("checkpoint", MAX_NOTE_BYTES)?.and_then(|bytes| Note::parse(&bytes).ok());
    let last = decided.note().and_then(|note| Some((certified_checkpoint(&note, history)?, note)));
    if let Some(shown) = &shown {
        // Either half of a note identifies its checkpoint.
        let is_same = |note: &&Note| {
            note.text() == shown.text() || note.signatures().first() == shown.signatures().first()
        };
        if let Some(same) = last.iter().map(|(_, note)| note).chain(known).find(is_same) {
            return Ok(Some(Replacement::Whole(same.clone())));
        }
    }

    let shown = shown.and_then(|note| Checkpoint::parse(note.text()).ok());
    let stamp = shown.as_ref().and_then(|shown| BatchStamp::of(shown).ok()?);
    let names_later_epoch = stamp.is_some_and(|stamp| stamp.epoch > history.epoch().0);
    let Some((last, note)) = last.filter(|_| !names_later_epoch) else { return Ok(None) };
    let covers = |size: TreeSize| -> Result<bool, ReadFailure> {
        Ok(shown.as_ref().is_none_or(|shown| shown.size() <= size) && !has_bundle_beyond(files, size)?)
    };
    if !decided.precedes_damage && !decided.precedes_entries && covers(last.size())? {
        return Ok(Some(Replacement::Whole(note)));
    }
    // A receipt may have the checkpoint that the decisions have lost. The source's bundles must end exactly there.
    for note in known {
        if let Ok(size) = Checkpoint::parse(note.text()).map(|known| known.size())
            && size > last.size()
            && let Ok(before) = TreeSize::new(size.value() - 1)
            && covers(size)?
            && has_bundle_beyond(files, before)?
        {
            return Ok(Some(Replacement::Whole(note.clone())));
        }
    }
    Ok(Some(Replacement::Short(note, last.size())))
}

/// Returns true if some files have a bundle with the entry that follows a log of this size.
pub(super) fn has_bundle_beyond(files: &dyn LogFiles, size: TreeSize) -> Result<bool, ReadFailure> {
    let number = size.value() / TILE_WIDTH as u64;
    let bundles =
        (1..=TILE_WIDTH).rev().filter_map(|width| TileCoord::new(TileKind::Entries, number, width).ok());
    let later = bundles.filter(|bundle| number * TILE_WIDTH as u64 + bundle.width() as u64 > size.value());
    let paths: Vec<_> = later.flat_map(|bundle| [bundle.path(), redacted_path(bundle)]).collect();
    for paths in paths.chunks(BUNDLES_AT_ONCE) {
        if files.get_all(paths, MAX_BUNDLE_BYTES)?.iter().any(Option::is_some) {
            return Ok(true);
        }
    }
    Ok(false)
}
