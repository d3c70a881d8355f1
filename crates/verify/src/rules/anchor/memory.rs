//! The checkpoints that a client has seen. A node can't take it to an older state of the log, or to another history. Either
//! may lack a withdrawal and still be dated within the hour.
//!
//! A checkpoint stays until a log is proven to extend it. A larger receipt proves no such thing, so there may be several.
//!
//! Only the present council's word is added. The keys of an ended epoch could sign a huge tree, and so lock a client out.

use std::{
    cmp::Ordering,
    fmt,
    str::FromStr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::SystemTime,
};

use jurat_api::counts;
use jurat_log::{BatchStamp, Checkpoint, Note, UnixMillis};
use serde::{Deserialize, Serialize};

use super::Anchor;
use crate::{
    Failure,
    rules::{advice::Advice, statement::unix_millis},
};

/// The checkpoints that one log must extend, for [`Anchor::with_memory`]. Clones share it.
///
/// Nothing is stored for you: keep the result of `to_string`, and `parse` it in the next run. An anchor that requires
/// witnesses needs a memory of its own, since their checkpoint lags behind the council's.
#[derive(Debug, Clone, Default)]
pub struct Memory(Arc<Mutex<Remembered>>);

#[derive(Debug, Clone, Default)]
struct Remembered {
    /// The largest comes last.
    seen: Vec<Signed>,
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
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    earlier: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    loss_accepted: Option<u64>,
}

/// A log as a source shows it.
pub(crate) trait ShownLog {
    fn note(&self) -> &Note;
    /// The time for which the present members vouch.
    fn as_of(&self) -> Option<UnixMillis>;
    /// Returns true if the source is a running node with a fresh checkpoint, and not a copy.
    fn is_live(&self) -> bool;
    /// Checks that the log extends a checkpoint. Fails with [`Failure::Fork`] if it is proven not to.
    fn confirm(&self, earlier: &Checkpoint) -> Result<(), Failure>;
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
    fn add(&mut self, new: Signed) {
        if self.seen.iter().any(|kept| kept.checkpoint == new.checkpoint) {
            return;
        }
        self.seen.push(new);
        // A later epoch outranks any size.
        self.seen.sort_by_key(|it| (it.stamp().map(|stamp| stamp.epoch), it.size()));
        // The first are the last that a node has shown and the client's own next receipt. The last cover the most entries.
        if self.seen.len() > Memory::MAX_CHECKPOINTS {
            self.seen.remove(Memory::MAX_CHECKPOINTS / 2);
        }
    }
}

impl Memory {
    /// Maximum number of checkpoints in a memory.
    pub const MAX_CHECKPOINTS: usize = 16;

    fn state(&self) -> MutexGuard<'_, Remembered> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Forgets the checkpoints, and stops counting the receipts from before `now`. Call it only if the log's operator has
    /// told you that a restore has lost entries: their withdrawals are lost too.
    pub fn accept_loss(&self, now: SystemTime) {
        let mut state = self.state();
        // This computer's clock may be behind the log's.
        let seen = state.seen.drain(..).filter_map(|lost| lost.time()).max();
        let later = state.loss_accepted.map(|time| time.saturating_add(1));
        state.loss_accepted = Some(unix_millis(now).0).max(seen).max(later);
    }

    /// Adds what another process knows of the same log. An accepted loss outranks all that was seen before it.
    pub fn merge(&self, other: &Self) {
        let other = other.state().clone();
        let mut own = self.state();
        match other.loss_accepted.cmp(&own.loss_accepted) {
            Ordering::Greater => *own = other,
            Ordering::Equal => other.seen.into_iter().for_each(|signed| own.add(signed)),
            Ordering::Less => {}
        }
    }
}

impl fmt::Display for Memory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Remembered { seen, loss_accepted } = self.state().clone();
        let mut notes: Vec<_> = seen.iter().map(|it| it.note.to_string()).collect();
        let stored = Stored { checkpoint: notes.pop(), earlier: notes, loss_accepted };
        f.write_str(&serde_json::to_string(&stored).map_err(|_| fmt::Error)?)
    }
}

impl FromStr for Memory {
    type Err = Failure;

    fn from_str(json: &str) -> Result<Self, Failure> {
        let malformed = || Failure::Usage("this is not the memory of a log".into());
        let Stored { checkpoint, earlier, loss_accepted } =
            serde_json::from_str(json).map_err(|_| malformed())?;
        let parse = |text: String| Signed::of(&Note::parse(text.as_bytes()).ok()?);
        let mut remembered = Remembered { seen: Vec::new(), loss_accepted };
        for text in earlier.into_iter().chain(checkpoint) {
            remembered.add(parse(text).ok_or_else(malformed)?);
        }
        Ok(Self(Arc::new(Mutex::new(remembered))))
    }
}

impl Anchor {
    /// Holds every source to the checkpoints in a memory, and adds to it those of nodes and receipts. A log that doesn't extend
    /// them is stale: no file is trusted or vouched for on its word. A node that lags gets a few seconds to catch up.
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

    fn seen(&self) -> Vec<Signed> {
        self.memory.as_ref().map_or_default(|memory| memory.state().seen.clone())
    }

    /// Returns the size that the log must have at least.
    pub(crate) fn remembered_size(&self) -> u64 {
        let counts = |kept: &&Signed| {
            self.is_present(kept) || (self.witnesses.is_none() && self.is_of_later_epoch(kept))
        };
        self.seen().iter().rfind(counts).map_or(0, Signed::size)
    }

    /// Like [`remembered_size`](Self::remembered_size), once a polled checkpoint has been compared with the memory.
    pub(crate) fn remembered_size_with(&self, polled: Option<&Note>) -> u64 {
        let polled = self.memory.as_ref().and_then(|_| self.size_by_receipt(polled?));
        self.remembered_size().max(polled.unwrap_or(0))
    }

    /// Returns the remembered sizes at which a log must show its earlier roots.
    pub(crate) fn sizes_to_confirm(&self, shown: &Note) -> Vec<u64> {
        let shown = Signed::of(shown).map_or(0, |it| it.size());
        self.remembered_sizes().into_iter().filter(|size| (1..shown).contains(size)).collect()
    }

    /// Returns the sizes of all remembered checkpoints.
    pub(crate) fn remembered_sizes(&self) -> Vec<u64> {
        self.seen().iter().map(Signed::size).collect()
    }

    /// Returns true if the memory proves a change of the council that this history lacks.
    pub(super) fn remembers_later_epoch(&self) -> bool {
        self.memory.as_ref().is_some_and(|memory| self.has_later_epoch_in(&memory.state()))
    }

    fn has_later_epoch_in(&self, state: &Remembered) -> bool {
        state.seen.last().is_some_and(|kept| self.is_of_later_epoch(kept))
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
    /// Adds a checkpoint that a node has just shown, if it is the largest so far.
    pub fn remember(&self, note: &Note) {
        let Some(memory) = &self.memory else { return };
        let Some(new) = Signed::of(note) else { return };
        let mut state = memory.state();
        if self.has_later_epoch_in(&state) {
            return;
        }
        // A later change of the council contradicts a checkpoint that its predecessor has signed beyond it.
        let largest = state.seen.iter().rposition(|kept| self.is_by_council(kept));
        if largest.is_none_or(|place| state.seen[place].size() < new.size()) && self.is_present(&new) {
            state.seen.truncate(largest.map_or(0, |place| place + 1));
            state.add(new);
        }
    }

    /// Fails unless a log extends each remembered checkpoint up to its size. Its own checkpoint then takes their place.
    pub(crate) fn compare_with_memory(&self, log: &impl ShownLog) -> Result<(), Failure> {
        let Some(memory) = &self.memory else { return Ok(()) };
        let Some(shown) = Signed::of(log.note()) else { return Ok(()) };
        // Such a log is stale in any case.
        if self.remembers_later_epoch() {
            return Ok(());
        }

        let mut covered = self.seen();
        covered.retain(|it| it.size() <= shown.size() && it.checkpoint.origin() == shown.checkpoint.origin());
        for kept in &covered {
            match log.confirm(&kept.checkpoint) {
                Ok(()) => {}
                Err(_) if !self.is_by_council(kept) => {}
                Err(Failure::Fork(_)) => return Err(forked_log(kept.size())),
                Err(cause) => {
                    self.remember_receipt(&shown.note);
                    return Err(unproven_log(kept.size(), &cause));
                }
            }
        }

        // The comparison comes first, or a node could evade it by hiding a change of the council.
        if !self.is_present(&shown) {
            return Ok(());
        }
        // An idle log's last batch is older than the accepted loss too, but only an old copy has lost entries.
        let accepted = memory.state().loss_accepted;
        if self.may_be_lost(&shown) && log.as_of().map(|time| time.0) <= accepted && !log.is_live() {
            return Ok(());
        }
        let mut state = memory.state();
        let count = state.seen.len();
        // Another thread may have added a checkpoint or accepted a loss meanwhile.
        state.seen.retain(|kept| covered.iter().all(|it| it.checkpoint != kept.checkpoint));
        if state.seen.len() < count {
            state.add(shown);
        } else {
            drop(state);
            self.remember(&shown.note);
        }
        Ok(())
    }

    /// Returns the size that a receipt's checkpoint proves the log to have, unless its loss may have been accepted.
    pub fn size_by_receipt(&self, note: &Note) -> Option<u64> {
        let signed = Signed::of(note)?;
        (!self.may_be_lost(&signed) && self.is_present(&signed)).then(|| signed.size())
    }

    /// Adds a receipt's checkpoint if it is the largest so far.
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

fn stale_message(problem: &str) -> String {
    format!(
        "the log is stale: {problem}; try again, or ask another node. If its operator confirms that a restore has lost \
         entries, {}",
        Advice::AcceptLoss
    )
}

fn forked_log(known: u64) -> Failure {
    let problem =
        format!("it has forked, and doesn't extend an earlier checkpoint or receipt of size {known}");
    Failure::Stale(stale_message(&problem))
}

fn unproven_log(known: u64, cause: &Failure) -> Failure {
    let problem =
        format!("it can't prove that it extends an earlier checkpoint or receipt of size {known} ({cause})");
    Failure::Stale(stale_message(&problem))
}

/// Returns the failure for a log that has fewer entries than a client knows of.
#[must_use]
pub fn shorter_log(shown: u64, known: u64) -> Failure {
    let entries = counts::entries(shown);
    let message =
        stale_message(&format!("it shows {entries}, but an earlier checkpoint or receipt proves {known}"));
    Failure::ShorterLog { shown, known, message }
}
