//! The check of a copy's entries and batches, before a restoration changes anything.
//!
//! Whoever can write to a published copy can forge its batches. A false decision would go unnoticed until a newcomer
//! refuses it, and a false checkpoint would end up in receipts.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, BufReader, Seek as _},
};

use data_encoding::BASE64;
use jurat_crypto::Digest;
use jurat_log::{
    BatchStamp, Checkpoint, Entry, Note, TILE_WIDTH,
    internal::{Erasure, Redaction, StandingEntry},
    is_attestation, leaf_hash, submitted_form,
};
use jurat_member::CouncilHistory;
use jurat_pbft::{Batch, CommitProof};

use super::{LogCopy, LogEnd};
use crate::batches::{StoredBatch, read_run};

/// Returns the checkpoint in a note, if the council of its epoch has certified it.
pub(crate) fn certified_checkpoint(note: &Note, history: &CouncilHistory) -> Option<Checkpoint> {
    let checkpoint = Checkpoint::parse(note.text()).ok()?;
    let policy = history.policy_of(history.epoch_at(checkpoint.size())).ok()??;
    policy.check(note).is_ok().then_some(checkpoint)
}

/// The reason why a batch is not taken.
#[derive(Debug, thiserror::Error)]
enum Flaw {
    #[error("it does not continue the batch before it")]
    Gap,
    #[error("the log's key has not signed its decision")]
    Unsigned,
    #[error("its decision is about other entries")]
    OtherEntries,
    #[error("its time is not the decided one")]
    Time,
    #[error("its checkpoint is not the certified one")]
    Checkpoint,
    #[error("{0}")]
    Unreadable(String),
}

/// The batches that a restoration will append.
#[derive(Debug)]
pub struct VerifiedBatches {
    /// A long log's batches don't fit into memory, and their source might answer differently a second time.
    spool: File,
    /// Number of entries that come back without the checkpoint of their own batch.
    pub undated: u64,
    /// Index of the first entry that comes back without its decision.
    pub first_undecided: Option<u64>,
    /// The reason for each refused batch. It ends its source, so each source has at most one.
    pub refusals: Vec<String>,
}

impl VerifiedBatches {
    pub(super) fn read(&self) -> io::Result<impl Iterator<Item = StoredBatch>> {
        (&self.spool).rewind()?;
        Ok(read_run(BufReader::new(&self.spool)))
    }
}

/// A walk through a copy, from the end of the node's own log.
pub(crate) struct Survey<'a> {
    history: &'a CouncilHistory,
    copy: &'a dyn LogCopy,
    /// The end of the verified batches.
    end: LogEnd,
    /// The last bundle that was read, with its number.
    bundle: Option<(u64, Vec<Vec<u8>>)>,
    verified: VerifiedBatches,
}

impl<'a> Survey<'a> {
    /// Begins after the entries that the node has kept. `spool` is an empty temporary file.
    pub(crate) fn new(history: &'a CouncilHistory, copy: &'a dyn LogCopy, kept: LogEnd, spool: File) -> Self {
        let verified = VerifiedBatches { spool, undated: 0, first_undecided: None, refusals: Vec::new() };
        Self { history, copy, end: kept, bundle: None, verified }
    }

    /// Returns the sequence of the first missing batch, if any is missing.
    pub(crate) fn wanted(&self) -> Option<u64> {
        (self.end.size < self.copy.checkpoint().size().value()).then_some(self.end.sequence + 1)
    }

    /// Takes the missing batches from one source, up to its first flaw.
    pub(crate) fn add(&mut self, batches: impl Iterator<Item = StoredBatch>) -> io::Result<()> {
        let Some(wanted) = self.wanted() else { return Ok(()) };
        let mut end = self.end;
        let mut unconfirmed = Vec::new();
        for batch in batches.skip_while(|batch| batch.sequence < wanted) {
            match self.check(&batch, end) {
                Ok(next) => end = next,
                // `finish` reports a missing entry.
                Err(Flaw::Unreadable(_)) => break,
                Err(flaw) => {
                    self.verified
                        .refusals
                        .push(format!("batch {} of a copy is refused: {flaw}", batch.sequence));
                    break;
                }
            }

            // Only a checkpoint proves where a batch ends, so one without it waits for the next.
            let is_confirmed = batch.checkpoint.is_some();
            unconfirmed.push(batch);
            if is_confirmed {
                unconfirmed.drain(..).try_for_each(|batch| self.accept(&batch))?;
                self.end = end;
            }
            if self.wanted().is_none() {
                break;
            }
        }
        Ok(())
    }

    /// Fails unless the copy also has all entries after the verified batches.
    pub(crate) fn finish(mut self) -> Result<VerifiedBatches, String> {
        for index in self.end.size..self.copy.checkpoint().size().value() {
            self.entry(index)?;
            self.verified.undated += 1;
            self.verified.first_undecided.get_or_insert(index);
        }
        Ok(self.verified)
    }

    fn accept(&mut self, batch: &StoredBatch) -> io::Result<()> {
        if batch.checkpoint.is_none() {
            self.verified.undated += batch.end - batch.first;
        }
        if batch.record.is_empty() {
            self.verified.first_undecided.get_or_insert(batch.first);
        }
        batch.write_line(&mut self.verified.spool)
    }

    /// Checks the batch that follows `before`, and returns the log's end after it.
    fn check(&mut self, batch: &StoredBatch, before: LogEnd) -> Result<LogEnd, Flaw> {
        if batch.sequence != before.sequence + 1 || batch.first != before.size {
            return Err(Flaw::Gap);
        }
        let mut submitted = BTreeSet::new();
        for index in batch.first..batch.end {
            submitted.extend(request_of(self.entry(index).map_err(Flaw::Unreadable)?));
        }
        if let Some(note) = &batch.checkpoint
            && !self.is_checkpoint_of(batch, note)
        {
            return Err(Flaw::Checkpoint);
        }
        let after = |time| LogEnd { size: batch.end, sequence: batch.sequence, time };
        // The backup of a log that was once restored from tiles has such batches.
        if batch.record.is_empty() {
            return Ok(after(batch.time.max(before.time)));
        }

        let decided = self.decision_of(batch).ok_or(Flaw::Unsigned)?;
        // A log that has forked has signed two decisions for one sequence.
        if !submitted.is_subset(&decided.requests.iter().map(|request| request.0).collect()) {
            return Err(Flaw::OtherEntries);
        }
        let time =
            if decided.is_null() { before.time } else { decided.time.0.max(before.time.saturating_add(1)) };
        let stated = if batch.first == batch.end { 0 } else { time };
        if batch.time != stated {
            return Err(Flaw::Time);
        }
        Ok(after(time))
    }

    fn decision_of(&self, batch: &StoredBatch) -> Option<Batch> {
        let record = BASE64.decode(batch.record.as_bytes()).ok()?;
        let (decided, proof): (Batch, CommitProof) = jurat_codec::decode(&record).ok()?;
        proof.verify(self.history.chain().council_at(proof.sequence)).ok()?;
        (proof.sequence.0 == batch.sequence && proof.batch == decided.digest()).then_some(decided)
    }

    fn is_checkpoint_of(&self, batch: &StoredBatch, note: &str) -> bool {
        let Ok(note) = Note::parse(note.as_bytes()) else { return false };
        let Some(checkpoint) = certified_checkpoint(&note, self.history) else { return false };
        let Ok(Some(stamp)) = BatchStamp::of(&checkpoint) else { return false };
        (checkpoint.size().value(), stamp.sequence, stamp.time.0) == (batch.end, batch.sequence, batch.time)
            && self.copy.extends(checkpoint.size(), checkpoint.root())
    }

    fn entry(&mut self, index: u64) -> Result<&[u8], String> {
        let number = index / TILE_WIDTH as u64;
        let bundle = match self.bundle.take() {
            Some(bundle) if bundle.0 == number => bundle,
            _ => (number, self.copy.entries(number)?),
        };
        let place = usize::try_from(index % TILE_WIDTH as u64).unwrap_or(usize::MAX);
        let entry = self.bundle.insert(bundle).1.get(place);
        entry.map(Vec::as_slice).ok_or_else(|| format!("no copy has entry {index}"))
    }
}

/// Returns the hash under which an entry was ordered, or `None` if the node derived the entry from others.
fn request_of(entry: &[u8]) -> Option<Digest> {
    if let Some(erased) = Redaction::decode(entry) {
        return Some(erased.tombstone.name);
    }
    let is_time = !is_attestation(entry) && matches!(Entry::decode(entry), Ok(Entry::OrderedTime(_)));
    let is_derived = is_time || Erasure::decode(entry).is_some() || StandingEntry::decode(entry).is_some();
    (!is_derived).then(|| leaf_hash(&submitted_form(entry)))
}
