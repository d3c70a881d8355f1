//! What a writer's receipts prove about the size of the log.

use std::{
    cmp::Reverse,
    path::Path,
    sync::{Mutex, PoisonError},
};

use jurat_log::Note;
use jurat_verify::rules::shorter_log;

use super::{CheckedLog, Council};
use crate::{
    Anchor, Failure,
    place::{Place, checkpoint_at},
};

/// The largest checkpoint in the receipts of one call. It is remembered only when the call ends, since the receipts of a
/// running batch are often ahead of a follower, and its own entries withdraw nothing.
#[derive(Default)]
pub(super) struct LargestReceipt(Mutex<Option<(u64, Note, Anchor)>>);

impl LargestReceipt {
    pub(super) fn note(&self, size: u64, note: Note, anchor: &Anchor) {
        let mut largest = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if largest.as_ref().is_none_or(|(known, ..)| *known < size) {
            *largest = Some((size, note, anchor.clone()));
        }
    }
}

impl Drop for LargestReceipt {
    fn drop(&mut self) {
        if let Ok(Some((_, note, anchor))) = self.0.get_mut() {
            anchor.remember(note);
        }
    }
}

impl Council {
    /// Fails if the receipts at some places prove more entries than the log shows, after a moment for a node that lags.
    /// Such a log may lack a withdrawal of any file. Returns the log as it is then, if it had to catch up.
    pub(crate) fn demand_entries_of<'a>(
        &self,
        places: impl Iterator<Item = &'a Place>,
        log: &CheckedLog,
    ) -> Result<Option<CheckedLog>, Failure> {
        let entries = places.flat_map(|place| place.entries().iter().map(move |entry| (place, entry)));
        let mut ahead: Vec<_> = entries.filter(|(_, (index, _))| !log.had(*index)).collect();
        ahead.sort_by_key(|(_, (index, _))| Reverse(*index));
        self.demand_size(
            ahead.iter().flat_map(|(place, (index, known))| place.checkpoints_for(*index, known)),
            log,
        )
    }

    /// Like [`demand_entries_of`](Self::demand_entries_of), for receipts that lie elsewhere, each with its index.
    pub(crate) fn demand_entries_in(&self, mut receipts: Vec<(u64, &Path)>) -> Result<(), Failure> {
        let log = self.check(None)?;
        receipts.retain(|(index, _)| !log.had(*index));
        receipts.sort_by_key(|(index, _)| Reverse(*index));
        self.demand_size(receipts.into_iter().filter_map(|(_, path)| checkpoint_at(path)), &log).map(drop)
    }

    /// Holds the log to the first of some checkpoints that is its own.
    fn demand_size(
        &self,
        mut notes: impl Iterator<Item = Note>,
        log: &CheckedLog,
    ) -> Result<Option<CheckedLog>, Failure> {
        let Some(anchor) = &log.anchor else { return Ok(None) };
        let Some((proven, note)) = notes.find_map(|note| Some((anchor.size_by_receipt(&note)?, note))) else {
            return Ok(None);
        };

        loop {
            self.location.expire_view(0);
            let later = self.check(None)?;
            // A change of the council that has come to light meanwhile may contradict the receipt.
            if later.size() >= proven
                || later.anchor.as_ref().is_some_and(|it| it.size_by_receipt(&note).is_none())
            {
                later.hold_to(proven.min(later.size()));
                return Ok(Some(later));
            }
            if !self.deadline.pause() {
                anchor.remember_receipt(&note);
                return Err(shorter_log(later.size(), proven).about(&"not attested"));
            }
        }
    }
}
