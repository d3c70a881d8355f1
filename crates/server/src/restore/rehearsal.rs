//! The rehearsal of a solo log's restore. It reads a backup and the published copy, and writes to neither.

use std::{path::Path, rc::Rc};

use jurat_api::{internal::counts, time::rfc3339};
use jurat_crypto::VerifyingKey;
use jurat_log::{MAX_NOTE_BYTES, TreeSize};
use jurat_member::CouncilHistory;

use super::{Files as _, Published, Remains, Restoration, RestoreError, SoloNode, Warn, files::redactions};
use crate::{
    Config,
    comparison::{Branch, Relation, compare},
    succession::Succession,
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
pub enum Rehearsal {
    /// Every entry in the backup and the copy would return, as this text says.
    Whole(String),
    /// Every entry would return, but the copy has this fault, which its readers meet too.
    Damaged(String),
    /// The restore would stop or lose something, for this reason.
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
) -> Result<Option<Rehearsal>, RestoreError> {
    let published = copy.history();
    let checkpoint = copy.get("checkpoint", MAX_NOTE_BYTES).unwrap_or_default();
    if let Err(failure) = copy.check() {
        return Ok(Some(Rehearsal::Unknown(copy.unusable(&failure))));
    }
    if published.is_none() && checkpoint.is_none() {
        return Ok(Some(Rehearsal::Unknown(format!("the published copy in {} is missing", copy.name))));
    }

    let history =
        published.as_ref().filter(|later| later.continues(backup.history)).unwrap_or(backup.history);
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
    let restoration = match Restoration::survey(&node, &|| Ok(None), &mut Remains::default(), warn) {
        Ok(restoration) => restoration,
        Err(error) => {
            let withheld = first_withheld(copy, backup.size);
            let reason = withheld.map(|index| format!("entry {index} is withheld, and this backup lacks it"));
            return Ok(Some(Rehearsal::Lossy(reason.unwrap_or_else(|| error.to_string()))));
        }
    };
    if !restoration.losses.is_empty() {
        let losses: Vec<_> = restoration.losses.iter().map(ToString::to_string).collect();
        return Ok(Some(Rehearsal::Lossy(losses.join("; "))));
    }

    let of_size = |size| Branch::of_size(TreeSize::new(size).unwrap_or(TreeSize::MAX));
    let restored = of_size(restoration.plan.size());
    let running = acknowledged.map(|size| (size, compare(&of_size(size), Some(&restored))));
    let entries = counts::entries(restored.size);
    let fault = restoration.copy.as_ref().and_then(|copy| copy.hash_fault.as_deref()).unwrap_or_default();
    Ok(Some(match running {
        Some((size, Relation::Ahead)) if is_synchronous => {
            Rehearsal::Lossy(format!("the copy has {entries}, and the running node has acknowledged {size}"))
        }
        _ if copy.certified(history).is_none() => Rehearsal::Unknown(format!(
            "the copy's checkpoint is missing or damaged, so it may have had more than {entries}"
        )),
        _ if !fault.is_empty() => Rehearsal::Damaged(format!(
            "{entries} would return, but the copy in {} is damaged: {fault}",
            copy.name
        )),
        Some((_, Relation::Same | Relation::Behind)) => {
            Rehearsal::Whole(format!("with the copy in {}, every entry would return: {entries}", copy.name))
        }
        _ => {
            let written = restoration.copy.and_then(|copy| copy.last_written);
            let written = written.map(|time| format!(". That copy was last written at {}", rfc3339(time.0)));
            Rehearsal::Whole(format!(
                "every entry that has reached the copy in {} would return: {entries}{}",
                copy.name,
                written.unwrap_or_default()
            ))
        }
    }))
}

/// Returns the result for a backup that is not known to have the log's current key.
fn check_key(backup: &Backup<'_>, history: &CouncilHistory) -> Option<Rehearsal> {
    let has_key = match backup.link {
        Some(link) if history.seat_with_link(&link).is_none() => {
            return Some(Rehearsal::Unknown("this node has no seat yet".into()));
        }
        Some(link) => key_of(history) == Some(link),
        None if key_of(history) == key_of(backup.history) => true,
        // A successor's backup may be older than its seat.
        None if Succession::of(backup.config).has_begun() => {
            return Some(Rehearsal::Unknown(
                "the log has changed its key, and this one was not opened".into(),
            ));
        }
        None => false,
    };
    (!has_key).then(|| Rehearsal::Lossy("this backup does not have the log's current key".into()))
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
