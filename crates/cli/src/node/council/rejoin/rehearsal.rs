//! The rehearsal of a solo log's restoration. It reads a backup and the published copy, and writes to neither.

use std::path::Path;

use jurat_api::internal::counts;
use jurat_crypto::VerifyingKey;
use jurat_log::{MAX_NOTE_BYTES, Note};
use jurat_member::CouncilHistory;
use jurat_server::internal::{Restored, Succession, layout::BACKUP_LOG, read_redactions};
use jurat_verify::Source as _;

use super::solo::{MAX_LIST_BYTES, Restoration, SoloNode};
use crate::{
    Failure,
    node::{backup::Examined, council::presence},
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

/// Rehearses the restoration from a backup. Returns `None` unless it is that of a solo log with a published copy.
pub(crate) fn rehearse(
    dir: &Path,
    mark: &Restored,
    examined: &Examined,
    output: Output,
) -> Result<Option<Rehearsal>, Failure> {
    let NodeDir { mut config, later, .. } = NodeDir::as_written(dir)?;
    let Some(copy) = Published::of(&config).filter(|_| config.follow.is_none()) else { return Ok(None) };
    let kept = kept_history(&config)?;
    if kept.council().size() > 1 {
        return Ok(None);
    }
    // The node is asked first, since its copy only grows.
    let acknowledged = presence::acknowledged(&config, &kept)?;
    let published = copy.history();
    let checkpoint = copy.get("checkpoint", MAX_NOTE_BYTES).unwrap_or_default();
    let is_missing = published.is_none() && checkpoint.is_none();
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
    let has_key = match examined.link {
        Some(link) if history.seat_with_link(&link).is_none() => {
            return Ok(Some(Rehearsal::Unknown("this node has no seat yet".into())));
        }
        Some(link) => key_of(&history) == Some(link),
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

    let restoration = match surveyed {
        Ok(restoration) if restoration.losses.is_empty() => restoration,
        Ok(restoration) => return Ok(Some(Rehearsal::Lossy(restoration.losses.join("; ")))),
        Err(failure) => {
            let withheld = first_withheld(&copy, examined.log.map_or(0, |log| log.size));
            let reason = withheld.map(|index| format!("entry {index} is withheld, and this backup lacks it"));
            return Ok(Some(Rehearsal::Lossy(reason.unwrap_or_else(|| failure.message().into()))));
        }
    };

    let size = restoration.plan.size();
    let entries = counts::entries(size);
    Ok(Some(match acknowledged {
        Some(acknowledged) if acknowledged > size && is_synchronous => Rehearsal::Lossy(format!(
            "the copy has {entries}, and the running node has acknowledged {acknowledged}"
        )),
        _ if checkpoint.is_none_or(|note| Note::parse(&note).is_err()) => Rehearsal::Unknown(format!(
            "the copy's checkpoint is missing or damaged, so it may have had more than {entries}"
        )),
        Some(acknowledged) if acknowledged <= size => {
            Rehearsal::Whole(format!("with the copy in {}, every entry would return: {entries}", copy.name))
        }
        _ => Rehearsal::Whole(format!(
            "every entry that has reached the copy in {} would return: {entries}",
            copy.name
        )),
    }))
}

/// Returns the first entry from an index on that a copy withholds.
fn first_withheld(copy: &Published, from: u64) -> Option<u64> {
    let rows = read_redactions(&copy.get("api/v1/redactions", MAX_LIST_BYTES).ok()??).ok()?;
    rows.iter().filter(|row| row.decision.is_none()).map(|row| row.index).find(|index| *index >= from)
}

/// Returns the link key of a solo log's operator.
fn key_of(history: &CouncilHistory) -> Option<VerifyingKey> {
    history.members_of(history.epoch()).next().map(|seat| *seat.member.link.key())
}
