//! The largest checkpoint that a client has seen. A node can't take it back to an older state of the log, which may lack
//! a withdrawal and still be dated within the hour.
//!
//! Only the present council's word is kept. The keys of an ended epoch could sign a huge tree, and so lock a client out.

use std::{
    fmt,
    str::FromStr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::SystemTime,
};

use jurat_api::counts;
use jurat_log::{BatchStamp, Checkpoint, Note};
use serde::{Deserialize, Serialize};

use super::Anchor;
use crate::{
    Failure,
    rules::{advice::Advice, statement::unix_millis},
};

/// The largest checkpoint that you have seen of one log, for [`Anchor::with_memory`]. Clones share it.
///
/// Nothing is stored for you: keep the result of `to_string`, and `parse` it in the next run. An anchor that requires
/// witnesses needs a memory of its own, since their checkpoint lags behind the council's.
#[derive(Debug, Clone, Default)]
pub struct Memory(Arc<Mutex<Remembered>>);

#[derive(Debug, Clone, Default)]
struct Remembered {
    largest: Option<Signed>,
    /// The time up to which receipts may be of lost entries, in Unix milliseconds.
    loss_accepted: Option<u64>,
}

#[derive(Debug, Clone)]
struct Signed {
    note: Note,
    checkpoint: Checkpoint,
}

/// The JSON form of a memory.
#[derive(Serialize, Deserialize)]
struct Stored {
    checkpoint: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    loss_accepted: Option<u64>,
}

impl Signed {
    fn of(note: &Note) -> Option<Self> {
        Some(Self { checkpoint: Checkpoint::parse(note.text()).ok()?, note: note.clone() })
    }

    const fn size(&self) -> u64 {
        self.checkpoint.size().value()
    }

    fn stamp(&self) -> Option<BatchStamp> {
        BatchStamp::of(&self.checkpoint).ok()?
    }

    fn time(&self) -> Option<u64> {
        self.stamp().map(|stamp| stamp.time.0)
    }
}

impl Remembered {
    /// An accepted loss outranks all that was seen before it, and a later epoch outranks any size.
    fn rank(&self) -> impl Ord + use<> {
        let place = self.largest.as_ref().map(|it| (it.stamp().map(|stamp| stamp.epoch), it.size()));
        (self.loss_accepted, place)
    }
}

impl Memory {
    fn state(&self) -> MutexGuard<'_, Remembered> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Forgets the checkpoint, and stops counting the receipts from before `now`. Call it only if the log's operator has
    /// told you that a restore has lost entries: their withdrawals are lost too.
    pub fn accept_loss(&self, now: SystemTime) {
        let mut state = self.state();
        // This computer's clock may be behind the log's.
        let seen = state.largest.take().and_then(|lost| lost.time());
        let later = state.loss_accepted.map(|time| time.saturating_add(1));
        state.loss_accepted = Some(unix_millis(now).0).max(seen).max(later);
    }

    /// Takes over what another process knows of the same log, if that is more.
    pub fn merge(&self, other: &Self) {
        let other = other.state().clone();
        let mut own = self.state();
        if other.rank() > own.rank() {
            *own = other;
        }
    }
}

impl fmt::Display for Memory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Remembered { largest, loss_accepted } = self.state().clone();
        let stored = Stored { checkpoint: largest.map(|it| it.note.to_string()), loss_accepted };
        f.write_str(&serde_json::to_string(&stored).map_err(|_| fmt::Error)?)
    }
}

impl FromStr for Memory {
    type Err = Failure;

    fn from_str(json: &str) -> Result<Self, Failure> {
        let malformed = || Failure::Usage("this is not the memory of a log".into());
        let Stored { checkpoint, loss_accepted } = serde_json::from_str(json).map_err(|_| malformed())?;
        let parse = |text: String| Signed::of(&Note::parse(text.as_bytes()).ok()?);
        let largest = checkpoint.map(|text| parse(text).ok_or_else(malformed)).transpose()?;
        Ok(Self(Arc::new(Mutex::new(Remembered { largest, loss_accepted }))))
    }
}

impl Anchor {
    /// Holds every source to the largest checkpoint in a memory, and adds to it those of nodes and receipts. A node that
    /// shows fewer entries gets a few seconds to catch up, and is then stale: no file is trusted or vouched for on its word.
    #[must_use]
    pub fn with_memory(self, memory: &Memory) -> Self {
        Self { memory: Some(memory.clone()), ..self }
    }

    /// Returns true if a view that was opened with another anchor reads and feeds this one's memory, if there is any.
    #[cfg(feature = "online")]
    pub(crate) fn has_memory_of(&self, other: &Self) -> bool {
        self.memory
            .as_ref()
            .is_none_or(|own| other.memory.as_ref().is_some_and(|it| Arc::ptr_eq(&own.0, &it.0)))
    }

    /// Returns the size that the log must have at least.
    pub(crate) fn remembered_size(&self) -> u64 {
        let largest = self.memory.as_ref().and_then(|memory| memory.state().largest.clone());
        let counts = |kept: &Signed| {
            self.is_present(kept) || (self.witnesses.is_none() && self.is_of_later_epoch(kept))
        };
        largest.filter(counts).map_or(0, |kept| kept.size())
    }

    /// Returns true if the memory proves a change of the council that this history lacks.
    pub(super) fn remembers_later_epoch(&self) -> bool {
        let largest = self.memory.as_ref().and_then(|memory| memory.state().largest.clone());
        largest.is_some_and(|kept| self.is_of_later_epoch(&kept))
    }

    /// Like [`remember_receipt`](Self::remember_receipt), but parses nothing for a reader without a memory.
    pub(crate) fn remember_receipt_text(&self, note: &str) {
        if self.memory.is_some()
            && let Ok(note) = Note::parse(note.as_bytes())
        {
            self.remember_receipt(&note);
        }
    }

    /// Returns true if the present council has signed a checkpoint, with the witnesses that are required.
    fn is_present(&self, signed: &Signed) -> bool {
        self.size_at_last_change().is_none_or(|change| signed.checkpoint.size() >= change)
            && !self.is_of_later_epoch(signed)
            && self.endorse(&signed.note).is_ok()
    }

    fn is_by_council(&self, signed: &Signed) -> bool {
        matches!(self.rule(Some(&signed.checkpoint)), Ok(Ok(rule)) if rule.check(&signed.note).is_ok())
    }

    /// Such a checkpoint was kept under a longer history than this one, which can't judge it.
    fn is_of_later_epoch(&self, signed: &Signed) -> bool {
        self.has_origin(signed.checkpoint.origin().as_str())
            && self.later_epoch(Some(&signed.checkpoint)).is_some()
    }
}

impl Anchor {
    /// Keeps a checkpoint that a node has just shown, if it is the largest so far.
    pub fn remember(&self, note: &Note) {
        let Some(memory) = &self.memory else { return };
        let Some(new) = Signed::of(note) else { return };
        let mut state = memory.state();
        // A later change of the council contradicts a checkpoint that its predecessor has signed beyond it.
        let stays = |kept: &Signed| {
            self.is_of_later_epoch(kept) || (kept.size() >= new.size() && self.is_by_council(kept))
        };
        if !state.largest.as_ref().is_some_and(stays) && self.is_present(&new) {
            state.largest = Some(new);
        }
    }

    /// Returns the size that a receipt's checkpoint proves the log to have, unless its loss may have been accepted.
    pub fn size_by_receipt(&self, note: &Note) -> Option<u64> {
        let signed = Signed::of(note)?;
        (!self.may_be_lost(&signed) && self.is_present(&signed)).then(|| signed.size())
    }

    /// Keeps a receipt's checkpoint if it is the largest so far.
    pub fn remember_receipt(&self, note: &Note) {
        if Signed::of(note).is_some_and(|signed| !self.may_be_lost(&signed)) {
            self.remember(note);
        }
    }

    fn may_be_lost(&self, receipt: &Signed) -> bool {
        let accepted = self.memory.as_ref().and_then(|memory| memory.state().loss_accepted);
        accepted.is_some() && receipt.time() <= accepted
    }
}

/// Returns the failure for a log that has fewer entries than a client knows of.
#[must_use]
pub fn shorter_log(shown: u64, known: u64) -> Failure {
    let message = format!(
        "the log is stale: it shows {}, but an earlier checkpoint or receipt proves {known}; try again, or ask another \
         node. If its operator confirms that a restore has lost entries, {}",
        counts::entries(shown),
        Advice::AcceptLoss
    );
    Failure::ShorterLog { shown, known, message }
}
