//! The rehearsal of a solo log's restoration. It reads a backup and the published copy, and writes to neither.

use std::path::Path;

use jurat_api::internal::counts;
use jurat_crypto::VerifyingKey;
use jurat_log::MAX_NOTE_BYTES;
use jurat_member::CouncilHistory;
use jurat_server::internal::{Restored, Succession, layout::BACKUP_LOG};
use jurat_verify::Source as _;

use super::solo::{Restoration, SoloNode};
use crate::{
    Failure,
    shared::{
        node_dir::NodeDir,
        output::Output,
        remains::{Published, Remains, kept_history},
    },
};

/// The result that a restoration would have.
pub(crate) enum Rehearsal {
    /// Every entry in the backup and the copy would return, as this text says.
    Whole(String),
    /// The restoration would stop or lose something, for this reason.
    Lossy(String),
    /// The result is not known, for this reason.
    Unknown(String),
}

/// Rehearses the restoration from a backup, whose public link key is `link` if its key was opened. Returns `None` unless
/// it is the backup of a solo log with a published copy.
pub(crate) fn rehearse(
    dir: &Path,
    mark: &Restored,
    link: Option<&VerifyingKey>,
    output: Output,
) -> Result<Option<Rehearsal>, Failure> {
    let NodeDir { mut config, later, .. } = NodeDir::as_written(dir)?;
    let Some(copy) = Published::of(&config).filter(|_| config.follow.is_none()) else { return Ok(None) };
    let kept = kept_history(&config)?;
    if kept.council().size() > 1 {
        return Ok(None);
    }
    let published = copy.history();
    let is_missing = published.is_none() && matches!(copy.get("checkpoint", MAX_NOTE_BYTES), Ok(None));
    if let Err(failure) = copy.check() {
        return Ok(Some(Rehearsal::Unknown(copy.unusable(&failure))));
    }
    if is_missing {
        return Ok(Some(Rehearsal::Unknown(format!("the published copy in {} is missing", copy.name))));
    }

    let history = published.filter(|published| published.continues(&kept)).unwrap_or_else(|| kept.clone());
    // A council restores its members from each other.
    if history.council().size() > 1 {
        return Ok(None);
    }
    let has_key = match link {
        Some(link) => key_of(&history) == Some(*link),
        None if key_of(&history) == key_of(&kept) => true,
        // A successor's backup may be older than its seat.
        None if Succession::of(&config).has_begun() => {
            return Ok(Some(Rehearsal::Unknown(
                "the log has changed its key, and this one was not opened".into(),
            )));
        }
        None => false,
    };
    if !has_key {
        return Ok(Some(Rehearsal::Lossy("this backup does not have the log's current key".into())));
    }

    // The plan keeps a temporary file beside the witness's folder, and the backup may be read-only.
    let scratch = tempfile::tempdir().map_err(Failure::unreachable)?;
    config.witness = scratch.path().join("witness");
    let is_synchronous = later.is_synchronous(&config);
    let node = SoloNode { dir, config: &config, restored: Some(mark), is_synchronous };
    let tiles = Some(dir.join(BACKUP_LOG)).filter(|tiles| tiles.exists());
    let surveyed = Restoration::survey(
        &node,
        None,
        &history,
        tiles.as_deref(),
        Some(&copy),
        &mut Remains::default(),
        output,
    );

    Ok(Some(match surveyed {
        Ok(restoration) if restoration.losses.is_empty() => {
            let entries = counts::entries(restoration.plan.size());
            let rest =
                if is_synchronous { "" } else { "; the copy is asynchronous, and may lack the latest" };
            Rehearsal::Whole(format!(
                "with the copy in {}, every entry would return: {entries}{rest}",
                copy.name
            ))
        }
        Ok(restoration) => Rehearsal::Lossy(restoration.losses.join("; ")),
        Err(failure) => Rehearsal::Lossy(failure.message().into()),
    }))
}

/// Returns the link key of a solo log's operator.
fn key_of(history: &CouncilHistory) -> Option<VerifyingKey> {
    history.members_of(history.epoch()).next().map(|seat| *seat.member.link.key())
}
