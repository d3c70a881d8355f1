//! Dead receipts: those of entries that their log has lost, as in a restoration from an old copy.
//!
//! Such a receipt makes its file fail every online check, but it also proves that the log forked. So it gets a name
//! under which verifiers don't look.

use std::{
    fs,
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_log::{Attestation, BatchStamp, Checkpoint, Origin, Receipt};
use jurat_os::files;
use jurat_verify::Anchor;

use super::{
    Place, aside, cant_write,
    merge::{has_line, note_of, origin_of},
    read,
};
use crate::{Failure, Warning};

/// A receipt that has just been checked, and so stands for the log's present history.
pub(crate) struct Fresh<'a> {
    pub(crate) attestation: &'a Attestation,
    pub(crate) receipt: &'a str,
    pub(crate) origin: &'a Origin,
    pub(crate) anchor: Option<&'a Anchor>,
    /// Returns true if the log proves that a checkpoint is not in its history.
    pub(crate) is_disowned: &'a dyn Fn(&Checkpoint) -> bool,
}

impl Fresh<'_> {
    /// Returns true if a receipt is of this log, but of another history.
    fn contradicts(&self, known: &str) -> bool {
        let (Some(before), Some(now)) = (note_of(known), note_of(self.receipt)) else { return false };
        if before.text() == now.text() || origin_of(known).as_ref() != Some(self.origin) {
            return false;
        }
        // Another log may have the same origin.
        let is_same_log = before.signatures().iter().any(|line| has_line(&now, line))
            || self.anchor.is_some_and(|anchor| anchor.endorse(&before).is_ok());
        let Ok(checkpoint) = Checkpoint::parse(before.text()) else { return false };
        is_same_log && (are_forked(known, self.receipt) || (self.is_disowned)(&checkpoint))
    }
}

impl Place {
    /// Moves the dead receipts out of the places that a fresh one may take. Returns a warning for each. `is_in_place` says that the
    /// first path [has](Self::has) the fresh one already.
    pub(crate) fn set_dead_aside(
        &self,
        fresh: &Fresh<'_>,
        is_in_place: bool,
    ) -> Result<Vec<Warning>, Failure> {
        let mut warnings = Vec::new();
        if self.is_vacant {
            return Ok(warnings);
        }
        let origin = Some(fresh.origin);
        let of_same_content = aside(&self.first, fresh.attestation, origin);
        let candidates = self.candidates(fresh.attestation, origin).skip(is_in_place.into());
        for path in candidates.chain([of_same_content]) {
            // Writing the fresh receipt reports a place that can't be read.
            let Ok(Some(known)) = read(&path) else { continue };
            if known == fresh.receipt || !fresh.contradicts(&known) {
                continue;
            }
            // Another process may have replaced the file while the log was asked.
            let _lock = files::lock_directory_of(&path)?;
            if read(&path).is_ok_and(|now| now.as_ref() == Some(&known)) {
                let evidence = evidence_path(&path, &known);
                fs::rename(&path, &evidence).map_err(|error| cant_write(&evidence, &error))?;
                warnings.push(Warning::DeadReceipt { receipt: path, evidence });
            }
        }
        Ok(warnings)
    }
}

/// Returns the path that keeps a dead receipt.
pub(super) fn evidence_path(path: &Path, receipt: &str) -> PathBuf {
    files::hidden_path(path, &format!(".{}.fork", &Digest::of(receipt.as_bytes()).to_string()[..8]))
}

/// Returns true if two receipts of one log show by themselves that it has forked between them.
pub(super) fn are_forked(known: &str, new: &str) -> bool {
    let (Some(known), Some(new)) = (Position::of(known), Position::of(new)) else { return false };
    if known.checkpoint.size() == new.checkpoint.size() {
        return known.checkpoint.root() != new.checkpoint.root();
    }
    let is_older = known.time().zip(new.time()).is_some_and(|(known, new)| known < new);
    let has_shrunk = is_older && known.checkpoint.size() > new.checkpoint.size();
    // A log takes an entry only once, and the entries before it never change.
    let is_same_entry = !new.receipt.extra().is_empty() && known.receipt.extra() == new.receipt.extra();
    has_shrunk || (is_same_entry && known.past() != new.past())
}

/// The place of an entry in one history of its log.
struct Position {
    receipt: Receipt,
    checkpoint: Checkpoint,
}

impl Position {
    fn of(receipt: &str) -> Option<Self> {
        let checkpoint = Checkpoint::parse(note_of(receipt)?.text()).ok()?;
        Some(Self { receipt: Receipt::parse(receipt.as_bytes()).ok()?, checkpoint })
    }

    fn time(&self) -> Option<u64> {
        Some(BatchStamp::of(&self.checkpoint).ok()??.time.0)
    }

    /// Returns the hashes in the proof that cover the earlier entries (RFC 9162, section 2.1.3).
    fn past(&self) -> Vec<Digest> {
        let mut node = self.receipt.index().value();
        let mut last = self.checkpoint.size().value().saturating_sub(1);
        let mut past = Vec::new();
        for sibling in self.receipt.proof().hashes() {
            // On the tree's right edge, every remaining sibling is on the left.
            if node % 2 == 1 || node == last {
                past.push(*sibling);
            }
            node /= 2;
            last /= 2;
        }
        past
    }
}
