//! The rehearsal of a solo log's restore. It reads a backup and the published copy, and writes to neither.

use std::{path::Path, rc::Rc};

use jurat_api::{counts, time::rfc3339};
use jurat_config::{Config, Succession};
use jurat_council::CouncilHistory;
use jurat_crypto::VerifyingKey;
use jurat_log::{MAX_NOTE_BYTES, TreeSize};

use super::{
    LogFiles as _, NewestHistory, Published, Restoration, RestoreError, RestoreLoss, RestoreSources,
    SoloNode, Warn, files::redactions,
};
use crate::{
    batches::BatchFile,
    comparison::{Branch, Relation, compare},
};

/// The backup of a solo log.
pub struct Backup<'a> {
    /// The settings in it.
    pub config: &'a Config,
    /// The council's history in it.
    pub history: &'a CouncilHistory,
    /// True if its settings make receipts wait for the copy.
    pub is_synchronous: bool,
    /// Its folder of tiles, if it has one.
    pub tiles: Option<&'a Path>,
    /// The number of entries in those tiles.
    pub size: u64,
    /// The public link key, if the backup's key was opened.
    pub link: Option<VerifyingKey>,
}

/// The result that a restore would have.
pub enum DryRun {
    /// Every entry in the backup and the copy would return, as this text says.
    Whole(String),
    /// Every entry would return, but the copy has this fault, which its readers meet too.
    Damaged(String),
    /// Every entry would return, without the dates or decisions that the node had already lost, as this text says.
    LostEarlier(String),
    /// The entries would return without some of their dates, decisions or withholdings, as this text says.
    Incomplete(String),
    /// The restore would stop or lose entries, for this reason.
    Lossy(String),
    /// The result is not known, for this reason.
    Unknown(String),
}

/// Rehearses the restore from a backup. Returns `None` if the copy shows that the log has grown into a council.
///
/// `acknowledged` is the size that the running node has reported. Ask it first, since its copy only grows.
pub fn rehearse(
    backup: &Backup<'_>,
    copy: &Rc<Published>,
    acknowledged: Option<u64>,
    warn: Warn<'_>,
) -> Result<Option<DryRun>, RestoreError> {
    let published = copy.history();
    let checkpoint = copy.get("checkpoint", MAX_NOTE_BYTES).unwrap_or_default();
    if let Err(failure) = copy.check() {
        return Ok(Some(DryRun::Unknown(copy.unusable(&failure))));
    }
    if published.is_none() && checkpoint.is_none() {
        return Ok(Some(DryRun::Unknown(format!("the published copy in {} is missing", copy.name))));
    }

    let history = match NewestHistory::own(backup.history.clone(), backup.config).or_published(published) {
        Ok(newest) => newest.history,
        Err(failure) => return Ok(Some(DryRun::Lossy(failure.to_string()))),
    };
    let history = &history;
    // A council restores its members from each other.
    if history.council().size() > 1 {
        return Ok(None);
    }
    if let Some(obstacle) = check_key(backup, history) {
        return Ok(Some(obstacle));
    }

    // The plan keeps a temporary file beside the witness's folder, and the backup may be read-only.
    let scratch =
        tempfile::tempdir().map_err(|error| RestoreError::Spool { folder: std::env::temp_dir(), error })?;
    let config = Config { witness: scratch.path().join("witness"), ..backup.config.clone() };
    let Backup { is_synchronous, tiles, .. } = *backup;
    let node = SoloNode { config: &config, history, is_synchronous, backup: tiles, published: Some(copy) };
    let restoration = match Restoration::survey(&node, &|| Ok(None), &mut RestoreSources::default(), warn) {
        Ok(restoration) => restoration,
        Err(error) => {
            let withheld = first_withheld(copy, backup.size);
            let reason = withheld.map(|index| format!("entry {index} is withheld, and this backup lacks it"));
            return Ok(Some(DryRun::Lossy(reason.unwrap_or_else(|| error.to_string()))));
        }
    };
    Ok(Some(judge(backup, copy, history, &restoration, acknowledged)))
}

/// Returns the result of a restore that would not stop.
fn judge(
    backup: &Backup<'_>,
    copy: &Published,
    history: &CouncilHistory,
    restoration: &Restoration,
    acknowledged: Option<u64>,
) -> DryRun {
    let losses = restoration.losses.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
    if restoration.losses.iter().any(RestoreLoss::may_cost_entries) {
        return DryRun::Lossy(losses);
    }

    let of_size = |size| Branch::of_size(TreeSize::new(size).unwrap_or(TreeSize::MAX));
    let restored = of_size(restoration.plan.size());
    let running = acknowledged.map(|size| (size, compare(&of_size(size), Some(&restored))));
    let entries = counts::entries(restored.size);
    let fault = restoration.copy.as_ref().and_then(|copy| copy.fault.as_deref()).unwrap_or_default();
    let whole = |found: String| {
        if losses.is_empty() {
            DryRun::Whole(found)
        } else {
            DryRun::LostEarlier(format!("{found}. The node itself has already {losses}"))
        }
    };
    match running {
        Some((size, Relation::Ahead)) if backup.is_synchronous => {
            DryRun::Lossy(format!("the copy has {entries}, and the running node has acknowledged {size}"))
        }
        _ if !losses.is_empty() && !has_only_earlier_losses(backup, restoration) => {
            DryRun::Incomplete(format!("{entries} would return, but this would be {losses}"))
        }
        _ if copy.certified(history).is_none() => DryRun::Unknown(format!(
            "the copy's checkpoint is missing or damaged, so it may have had more than {entries}"
        )),
        _ if !fault.is_empty() => DryRun::Damaged(format!(
            "{entries} would return, but the copy in {} is damaged: {fault}",
            copy.name
        )),
        Some((_, Relation::Same | Relation::Behind)) => {
            whole(format!("with the copy in {}, every entry would return: {entries}", copy.name))
        }
        _ => {
            let has_later_entries = restoration.copy.as_ref().is_some_and(|copy| copy.has_later_entries);
            let but = if has_later_entries { ", except those that lack a decision" } else { "" };
            let written = restoration.copy.as_ref().and_then(|copy| copy.last_written);
            let written = written.map(|time| format!(". That copy was last written at {}", rfc3339(time.0)));
            whole(format!(
                "every entry that has reached the copy in {} would return{but}: {entries}{}",
                copy.name,
                written.unwrap_or_default()
            ))
        }
    }
}

/// Returns true if a restore loses only dates and decisions that the node itself lacked when it made the backup.
fn has_only_earlier_losses(backup: &Backup<'_>, restoration: &Restoration) -> bool {
    restoration.losses.iter().all(|loss| matches!(loss, RestoreLoss::Dates(_) | RestoreLoss::Decisions(_)))
        && restoration.plan.is_whole_from(backup.size)
        && backup.tiles.is_some_and(|tiles| BatchFile::beside(tiles).reach() >= backup.size)
}

/// Returns the result for a backup that is not known to have the log's current key.
fn check_key(backup: &Backup<'_>, history: &CouncilHistory) -> Option<DryRun> {
    let has_key = match backup.link {
        Some(link) if history.seat_with_link(&link).is_none() => {
            return Some(DryRun::Unknown("this node has no seat yet".into()));
        }
        Some(link) => key_of(history) == Some(link),
        None if key_of(history) == key_of(backup.history) => true,
        // A successor's backup may be older than its seat.
        None if Succession::of(backup.config).has_begun() => {
            return Some(DryRun::Unknown("the log has changed its key, and this one was not opened".into()));
        }
        None => false,
    };
    (!has_key).then(|| DryRun::Lossy("this backup does not have the log's current key".into()))
}

/// Returns the first entry from an index on that a copy withholds.
fn first_withheld(copy: &Published, from: u64) -> Option<u64> {
    let rows = redactions(copy).ok()?;
    rows.iter().filter(|row| row.decision.is_none()).map(|row| row.index).find(|index| *index >= from)
}

/// Returns the link key of a solo log's operator.
fn key_of(history: &CouncilHistory) -> Option<VerifyingKey> {
    history.members_of(history.epoch()).next().map(|seat| *seat.member.link.key())
}
