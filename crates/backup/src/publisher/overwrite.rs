//! A round of an asynchronous copy, which other nodes may share.

use std::collections::BTreeSet;

use jurat_log::{
    Checkpoint, TileCoord, TileKind, TreeSize,
    redaction::{bundle_widths, redacted_path},
};
use tokio::sync::watch;
use tracing::{info, warn};

use super::{
    CHECKPOINT, PublishProgress,
    destination::{PublishError, Writer},
    mode::Mode,
    redaction_list::{LIST, is_list, legible_rows_in, rows_in},
    redactions::Applied,
    source::{Source, end_of_run},
};

/// The checkpoint that a round publishes.
pub(super) struct Overwrite<'a> {
    /// The checkpoint's signed text.
    pub(super) note: &'a str,
    pub(super) checkpoint: &'a Checkpoint,
    /// The size below which the place is not this node's copy.
    pub(super) least: TreeSize,
    /// True if this node has published this very note before.
    pub(super) is_known: bool,
}

impl Overwrite<'_> {
    /// Makes the round, and returns the copy's size. Fails if another log is published there, which is left unchanged.
    pub(super) fn run(
        &self,
        source: &mut Source,
        writer: &mut dyn Writer,
        progress: &PublishProgress,
        stop: &watch::Receiver<bool>,
    ) -> Result<TreeSize, PublishError> {
        let origin = self.checkpoint.origin();
        let size = self.checkpoint.size();
        let writers = Mode::Asynchronous.writers(source);
        let shown = source.shown(writer.page(CHECKPOINT)?.as_deref(), origin, writers)?;
        let stored = source.stored(writer, origin, writers)?.unwrap_or_default().max(shown);
        if shown < self.least {
            return Err(PublishError::too_short(shown, self.least));
        }

        progress.set_removed(redact(source, writer, [shown, stored])?.own_indexes());
        match source.add_photos(writer, shown, size) {
            Ok(()) => {}
            Err(error @ (PublishError::Stopped | PublishError::Overtaken(_))) => return Err(error),
            // The checkpoint must not wait for the lists.
            Err(error) => {
                warn!(%error, "the lists of photos can't be published");
                progress.retried();
                source.photos.is_behind = true;
            }
        }
        if shown < size || (shown == size && !self.is_known) {
            // Tiles that another node stored beyond this size don't include the partial tiles of this size.
            let mut at = if stored <= size { stored } else { shown };
            while at < size {
                let end = end_of_run(at).min(size);
                source.copy(writer, at, end, stop)?;
                if end < size {
                    source.mark_stored(writer, origin, end)?;
                }
                at = end;
            }
            if source.replication.as_ref().is_some_and(|replication| replication.needs_decisions(size)) {
                source.add_decisions(writer, shown, size, stop)?;
            }
            // Publish the pages before the first checkpoint of a new epoch, and where somebody has emptied the place.
            if shown == TreeSize::EMPTY {
                source.published_epochs = None;
            }
            source.put_pages(writer)?;
            writer.put_page(CHECKPOINT, self.note.into())?;
            writer.remove_partials(shown, size)?;
            source.remove_partials(writer, shown, size)?;
            info!(old = %shown, new = %size, "published");
        }
        Ok(shown.max(size))
    }
}

/// Replaces the published bundles whose redactions have changed. Readers need the bundles at these `sizes`.
fn redact(
    source: &mut Source,
    writer: &mut dyn Writer,
    sizes: [TreeSize; 2],
) -> Result<Applied, PublishError> {
    let list = writer.fetch_one(LIST)?;
    let listed = if list.bytes().is_empty() || is_list(list.bytes()) {
        rows_in(list.bytes())
    } else {
        // Other nodes' rows must not be lost. A wrong one hides an entry only here, until its node corrects it.
        warn!("the copy's list of redactions is damaged, and is written again");
        source.obeyed.clone().into_iter().chain(legible_rows_in(list.bytes())).collect()
    };
    let rows = source.merge_rows(&listed)?;
    source.obey(&rows);
    source.redact(writer, list, &rows, [], |source, writer, number| {
        replace_bundle(source, writer, number, sizes).map(|()| true)
    })?;
    Ok(rows)
}

/// Stores the versions of a bundle that a log of these sizes has, and removes all others.
fn replace_bundle(
    source: &Source,
    writer: &mut dyn Writer,
    number: u64,
    sizes: [TreeSize; 2],
) -> Result<(), PublishError> {
    let needed = sizes.map(|size| TileCoord::in_tree(TileKind::Entries, number, size));
    let needed: BTreeSet<_> =
        needed.into_iter().flatten().filter(|coord| !coord.may_be_pruned(source.minimum)).collect();
    let files = needed.into_iter().map(|coord| source.file(coord)).collect::<Result<Vec<_>, _>>()?;

    let versions = bundle_widths(number).flat_map(|coord| [coord.path(), redacted_path(coord)]);
    let outdated = versions.filter(|path| files.iter().all(|(kept, _)| kept != path)).collect();
    writer.put(files)?;
    writer.remove(outdated)
}
