//! The check of a copy's entries and batches, before a restoration changes anything.
//!
//! Whoever can write to a published copy can forge its batches. A false decision would go unnoticed until a newcomer
//! refuses it, and a false checkpoint would end up in receipts.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, BufReader, Seek as _},
    iter::Peekable,
};

use data_encoding::BASE64;
use jurat_content::StoredBatch;
use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_log::{
    BatchStamp, Checkpoint, Entry, Note, Redaction, TILE_WIDTH, is_attestation, leaf_hash, submitted_form,
};
use jurat_pbft::{Batch, CommitProof};

use super::{LogCopy, LogEnd};
use crate::batches::survivors;

/// Maximum number of refused batches that are named. The losses count the entries of all.
const MAX_REFUSALS: usize = 8;

/// The unverified batches of one source, in ascending order and possibly with gaps.
pub(crate) type OfferedBatches<'a> = Peekable<Box<dyn Iterator<Item = StoredBatch> + 'a>>;

/// Returns the checkpoint in a note, if the council of its epoch has certified it.
pub(crate) fn certified_checkpoint(note: &Note, history: &CouncilHistory) -> Option<Checkpoint> {
    let checkpoint = Checkpoint::parse(note.text()).ok()?;
    let policy = history.policy_of(history.epoch_at(checkpoint.size())).ok()??;
    policy.check(note).is_ok().then_some(checkpoint)
}

/// The reason why a batch is not taken.
#[derive(Debug, thiserror::Error)]
enum BatchFlaw {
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
    #[error("no copy has its entries")]
    Unreadable,
}

/// The batches that a restoration will append. One that follows a gap has a checkpoint.
#[derive(Debug)]
pub struct VerifiedBatches {
    /// A long log's batches don't fit into memory, and their source might answer differently a second time.
    spool: File,
    /// Number of entries that come back without the checkpoint of their own batch.
    pub undated: u64,
    /// Index of the first entry that comes back without its decision.
    pub first_undecided: Option<u64>,
    /// Index from which every entry comes back with its date and its decision.
    pub whole_from: u64,
    /// The reasons why the first refused batches were refused.
    pub refusals: Vec<String>,
}

impl VerifiedBatches {
    pub(super) fn read(&self) -> io::Result<impl Iterator<Item = StoredBatch>> {
        (&self.spool).rewind()?;
        Ok(survivors::in_file(BufReader::new(&self.spool)))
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
    /// The reason why a bundle can't be read, which ends the walk.
    failure: Option<String>,
    verified: VerifiedBatches,
}

impl<'a> Survey<'a> {
    /// Begins after the entries that the node has kept. `spool` is an empty temporary file.
    pub(crate) fn new(history: &'a CouncilHistory, copy: &'a dyn LogCopy, kept: LogEnd, spool: File) -> Self {
        let verified =
            VerifiedBatches { spool, undated: 0, first_undecided: None, whole_from: 0, refusals: Vec::new() };
        Self { history, copy, end: kept, bundle: None, failure: None, verified }
    }

    /// Returns the sequence of the first missing batch, if any is missing and the walk can go on.
    pub(crate) fn wanted(&self) -> Option<u64> {
        let is_short = self.end.size < self.copy.checkpoint().size().value();
        (is_short && self.failure.is_none()).then_some(self.end.sequence + 1)
    }

    /// Takes each batch from any source that has it, and goes on after those that none has.
    pub(crate) fn add_all(&mut self, sources: &mut [OfferedBatches<'_>]) -> io::Result<()> {
        while let Some(wanted) = self.wanted() {
            sources.iter_mut().try_for_each(|source| self.add(source))?;
            // A later source may have filled the gap at which an earlier one stopped.
            if self.wanted() != Some(wanted) {
                continue;
            }
            let offers = sources.iter_mut().filter_map(|source| Some((source.peek()?.sequence, source)));
            let nearest = offers.min_by_key(|(sequence, _)| *sequence).and_then(|(_, source)| source.next());
            let Some(batch) = nearest else { break };
            self.resume_at(&batch)?;
        }
        Ok(())
    }

    /// Takes the next batches from one source, up to the first that is missing, flawed or without its decision.
    pub(crate) fn add(&mut self, source: &mut OfferedBatches<'_>) -> io::Result<()> {
        let mut end = self.end;
        let mut unconfirmed = Vec::new();
        while self.wanted().is_some() {
            while source.next_if(|batch| batch.sequence <= end.sequence).is_some() {}
            let is_next =
                |batch: &StoredBatch| batch.sequence == end.sequence + 1 && !batch.record.is_empty();
            let Some(batch) = source.next_if(is_next) else { break };
            let Some(next) = self.verify(&batch, end) else { break };
            end = next;

            // Only a checkpoint proves where a batch ends, so one without it waits for the next.
            let is_confirmed = batch.checkpoint.is_some();
            unconfirmed.push(batch);
            if is_confirmed {
                unconfirmed.drain(..).try_for_each(|batch| self.accept(&batch))?;
                self.end = end;
            }
        }
        Ok(())
    }

    /// Takes a batch that lacks its decision, or that follows a gap. Its certified checkpoint proves its sequence, its end
    /// and its time, whatever came before it.
    fn resume_at(&mut self, batch: &StoredBatch) -> io::Result<()> {
        if batch.checkpoint.is_none() || batch.first < self.end.size {
            return Ok(());
        }
        let follows_gap = batch.sequence > self.end.sequence + 1;
        let before = if follows_gap {
            LogEnd { size: batch.first, sequence: batch.sequence - 1, time: batch.time.saturating_sub(1) }
        } else {
            self.end
        };
        let Some(end) = self.verify(batch, before) else { return Ok(()) };
        if follows_gap {
            self.skip_to(batch.first);
        }
        self.end = end;
        self.accept(batch)
    }

    /// Passes the entries up to an index, which have lost their batches.
    fn skip_to(&mut self, end: u64) {
        self.verified.first_undecided.get_or_insert(self.end.size);
        self.verified.undated += end - self.end.size;
        self.verified.whole_from = end;
        for index in self.end.size..end {
            if self.entry(index).is_none() {
                return;
            }
        }
    }

    /// Fails unless the copy has all entries, also those after the verified batches.
    pub(crate) fn finish(mut self) -> Result<VerifiedBatches, String> {
        if self.wanted().is_some() {
            self.skip_to(self.copy.checkpoint().size().value());
        }
        self.failure.map_or(Ok(self.verified), Err)
    }

    /// Like [`check`](Self::check), and records a refusal.
    fn verify(&mut self, batch: &StoredBatch, before: LogEnd) -> Option<LogEnd> {
        let flaw = match self.check(batch, before) {
            Ok(end) => return Some(end),
            Err(flaw) => flaw,
        };
        // `finish` reports a missing entry, and a source may have batches beyond the checkpoint.
        if !matches!(flaw, BatchFlaw::Unreadable) && self.verified.refusals.len() < MAX_REFUSALS {
            self.verified.refusals.push(format!("batch {} of a copy is refused: {flaw}", batch.sequence));
        }
        None
    }

    fn accept(&mut self, batch: &StoredBatch) -> io::Result<()> {
        if batch.checkpoint.is_none() {
            self.verified.undated += batch.end - batch.first;
        }
        if batch.record.is_empty() {
            self.verified.first_undecided.get_or_insert(batch.first);
        }
        if batch.is_undated() || batch.record.is_empty() {
            self.verified.whole_from = batch.end;
        }
        batch.write_line(&mut self.verified.spool)
    }

    /// Checks the batch that follows `before`, and returns the log's end after it.
    fn check(&mut self, batch: &StoredBatch, before: LogEnd) -> Result<LogEnd, BatchFlaw> {
        if batch.sequence != before.sequence + 1 || batch.first != before.size {
            return Err(BatchFlaw::Gap);
        }
        if batch.end > self.copy.checkpoint().size().value() {
            return Err(BatchFlaw::Unreadable);
        }
        let mut submitted = BTreeSet::new();
        for index in batch.first..batch.end {
            submitted.extend(request_of(self.entry(index).ok_or(BatchFlaw::Unreadable)?));
        }
        if let Some(note) = &batch.checkpoint
            && !self.is_checkpoint_of(batch, note)
        {
            return Err(BatchFlaw::Checkpoint);
        }
        let after = |time| LogEnd { size: batch.end, sequence: batch.sequence, time };
        // A log that was once restored from tiles has such batches.
        if batch.record.is_empty() {
            return Ok(after(batch.time.max(before.time)));
        }

        let decided = self.decision_of(batch).ok_or(BatchFlaw::Unsigned)?;
        // A log that has forked has signed two decisions for one sequence.
        if !submitted.is_subset(&decided.requests.iter().map(|request| request.0).collect()) {
            return Err(BatchFlaw::OtherEntries);
        }
        let time =
            if decided.is_null() { before.time } else { decided.time.0.max(before.time.saturating_add(1)) };
        let stated = if batch.first == batch.end { 0 } else { time };
        if batch.time != stated {
            return Err(BatchFlaw::Time);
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

    /// Returns an entry of the copy, or records why it can't be read.
    fn entry(&mut self, index: u64) -> Option<&[u8]> {
        let number = index / TILE_WIDTH as u64;
        let bundle = match self.bundle.take() {
            Some(bundle) if bundle.0 == number => bundle,
            _ => (number, self.copy.entries(number).map_err(|reason| self.failure = Some(reason)).ok()?),
        };
        let place = usize::try_from(index % TILE_WIDTH as u64).unwrap_or(usize::MAX);
        let entry = self.bundle.insert(bundle).1.get(place);
        if entry.is_none() {
            self.failure = Some(format!("no copy has entry {index}"));
        }
        entry.map(Vec::as_slice)
    }
}

/// Returns the hash under which an entry was ordered, or `None` if the node derived the entry from others.
fn request_of(entry: &[u8]) -> Option<Digest> {
    if let Some(erased) = Redaction::decode(entry) {
        return Some(erased.tombstone.name);
    }
    let is_derived = !is_attestation(entry)
        && matches!(Entry::decode(entry), Ok(Entry::OrderedTime(_) | Entry::Erasure(_) | Entry::Standing(_)));
    (!is_derived).then(|| leaf_hash(&submitted_form(entry)))
}
