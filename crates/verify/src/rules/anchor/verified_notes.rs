//! The notes that one policy has accepted. Thousands of receipts share a few checkpoints.

use std::{
    collections::HashMap,
    fmt,
    sync::{Mutex, PoisonError},
};

use jurat_log::{Endorsement, EndorsementError, Note};

/// Total size of the notes at which the cache is emptied, in bytes.
const MAX_BYTES: usize = 2 << 20;

/// A cache whose key is the whole note: its text and every signature.
#[derive(Default)]
pub(super) struct VerifiedNotes(Mutex<CheckedNotes>);

#[derive(Default)]
struct CheckedNotes {
    endorsements: HashMap<Note, Endorsement>,
    bytes: usize,
}

impl VerifiedNotes {
    /// Returns the result of `check`, which must always apply the same policy. Failures are not kept, since anyone can
    /// make them.
    pub(super) fn get_or_check(
        &self,
        note: &Note,
        check: impl FnOnce() -> Result<Endorsement, EndorsementError>,
    ) -> Result<Endorsement, EndorsementError> {
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = lock().endorsements.get(note) {
            return Ok(known.clone());
        }
        let endorsement = check()?;
        let mut kept = lock();
        if kept.bytes > MAX_BYTES {
            *kept = CheckedNotes::default();
        }
        kept.bytes += note.to_string().len();
        kept.endorsements.insert(note.clone(), endorsement.clone());
        Ok(endorsement)
    }

    /// Total size of the notes that were checked since the cache was emptied.
    #[cfg(test)]
    pub(super) fn checked_bytes(&self) -> usize {
        self.0.lock().unwrap().bytes
    }
}

impl fmt::Debug for VerifiedNotes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("VerifiedNotes").finish_non_exhaustive()
    }
}
