//! The end of a synchronous copy, at which its writers compete.
//!
//! The decisions are the commit record: a restore takes every batch that they have. So a writer commits by replacing the
//! first incomplete file of decisions, on the condition that it is the one that the writer has read.

use jurat_content::StoredBatch;
use jurat_crypto::Digest;
use jurat_log::{Checkpoint, Note, Origin, TreeSize};
use jurat_store::LogError;

use super::{
    CHECKPOINT,
    destination::{Fetched, PublishError, Writer},
    mode::Writers,
    redaction_list::LIST,
    source::Source,
};
use crate::batches::{PUBLISHED_BATCHES, VOID, published_path, read_run};

/// The end of a copy that has nothing but this node's batches.
pub(super) struct Tip {
    pub(super) checkpoint: Fetched,
    /// The size of that checkpoint.
    pub(super) shown: TreeSize,
    /// The list of redactions.
    pub(super) list: Fetched,
    /// The first incomplete file of decisions from the checkpoint on.
    pub(super) open: Fetched,
    /// The number of that file.
    pub(super) number: u64,
    /// The sequence of the last committed batch.
    pub(super) decided: u64,
    pub(super) voids: Vec<FenceRecord>,
}

/// A line among the decisions that bars a file from being committed, because another writer is replacing it.
///
/// Changing the commit record alone would not fence off the file's writer: it could read the record again and commit,
/// while the replacement is still on its way. The line holds even if both writers are gone, since nobody can know that.
/// A restored log doesn't meet it by repeating the lost node's entries, because the record of its restoration comes first.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct FenceRecord {
    /// The size from which the committed log itself rules the file out, so that the line can go.
    pub(super) until: u64,
    digest: Digest,
}

impl FenceRecord {
    pub(super) fn of(name: &str, content: &[u8], until: u64) -> Self {
        Self { until, digest: digest_of(name, content) }
    }

    /// Returns the lines of this kind in a file of decisions.
    pub(super) fn all_in(decisions: &[u8]) -> impl Iterator<Item = Self> {
        decisions.split(|byte| *byte == b'\n').filter_map(|line| {
            let (until, digest) =
                str::from_utf8(line.strip_prefix(VOID.as_bytes())?).ok()?.split_once(' ')?;
            Some(Self { until: until.parse().ok()?, digest: digest.parse().ok()? })
        })
    }

    pub(super) fn bars(&self, name: &str, content: &[u8]) -> bool {
        self.digest == digest_of(name, content)
    }

    pub(super) fn to_line(&self) -> Vec<u8> {
        format!("{VOID}{} {}\n", self.until, self.digest).into_bytes()
    }
}

fn digest_of(name: &str, content: &[u8]) -> Digest {
    Digest::of(&[name.as_bytes(), b"\n", content].concat())
}

/// Returns the number of the file of decisions that has the batch with a sequence.
pub(super) const fn file_of(sequence: u64) -> u64 {
    sequence.saturating_sub(1) / PUBLISHED_BATCHES
}

impl Source {
    /// Reads the end of a copy, in one round trip if its size is the `expected` one. Fails if the copy has a checkpoint
    /// or a certified batch that this log lacks.
    pub(super) fn tip(
        &self,
        writer: &mut dyn Writer,
        origin: &Origin,
        expected: TreeSize,
    ) -> Result<Tip, PublishError> {
        let sequence = self.sequence_at(expected)?;
        let mut names = vec![CHECKPOINT.into(), LIST.into()];
        names.extend((file_of(sequence)..=file_of(sequence + 1)).map(published_path));
        let mut fetched = writer.fetch(&names)?;
        let mut take = |name: &str| match fetched.iter().position(|file| file.name == name) {
            Some(place) => Ok(fetched.swap_remove(place)),
            None => writer.fetch_one(name),
        };

        let checkpoint = take(CHECKPOINT)?;
        let list = take(LIST)?;
        let shown = self.shown(checkpoint.content.as_deref(), origin, Writers::Synchronous)?;
        let mut decided = self.sequence_at(shown)?;
        let mut number = file_of(decided);
        let mut voids = Vec::new();
        loop {
            let file = take(&published_path(number))?;
            let last = self.last_own_batch(number, file.bytes())?;
            decided = decided.max(last);
            for void in FenceRecord::all_in(file.bytes()) {
                if !voids.contains(&void) {
                    voids.push(void);
                }
            }

            let end = (number + 1) * PUBLISHED_BATCHES;
            let is_complete = last == end || (file.content.is_some() && self.is_pruned(end)?);
            if !is_complete {
                return Ok(Tip { checkpoint, shown, list, open: file, number, decided, voids });
            }
            number += 1;
        }
    }

    /// Returns the sequence of the last batch in a file that this log has too, or 0. Fails if a later one is certified.
    fn last_own_batch(&self, number: u64, content: &[u8]) -> Result<u64, PublishError> {
        if let Some(last) = self.open_decisions.last_in(number, content) {
            return Ok(last);
        }
        let batches: Vec<_> = read_run(content).collect();
        let mut last = None;
        for batch in batches.iter().rev() {
            let note = batch.checkpoint.as_ref().and_then(|note| Note::parse(note.as_bytes()).ok());
            if file_of(batch.sequence) == number && self.has_batch(batch, note.as_ref())? {
                last.get_or_insert(batch.sequence);
                // A checkpoint covers the batches before it.
                if note.is_some() {
                    break;
                }
            } else if let Some(certified) =
                batch.checkpoint.as_ref().and_then(|note| self.certified(note.as_bytes()))
                && !self.has(&certified, Writers::Synchronous)?
            {
                return Err(PublishError::Behind(certified.size()));
            } else {
                last = None;
            }
        }
        Ok(last.unwrap_or(0))
    }

    fn has_batch(&self, batch: &StoredBatch, note: Option<&Note>) -> Result<bool, LogError> {
        let Some(own) = StoredBatch::of(&self.log, batch.sequence)? else { return Ok(false) };
        // A log that was restored from tiles has guessed the ends and the times of its batches.
        let is_same = own.record.is_empty() || (own.end, own.time) == (batch.end, batch.time);
        match note.map(|note| Checkpoint::parse(note.text())) {
            Some(Ok(checkpoint)) => Ok(is_same && self.has(&checkpoint, Writers::Synchronous)?),
            Some(Err(_)) => Ok(false),
            None => Ok(is_same),
        }
    }

    /// Returns true if the batch with a sequence is not published, because it begins below the minimum index.
    fn is_pruned(&self, sequence: u64) -> Result<bool, LogError> {
        if self.minimum == TreeSize::EMPTY {
            return Ok(false);
        }
        Ok(self
            .log
            .sequence_record(sequence)?
            .is_some_and(|batch| batch.first.value() < self.minimum.value()))
    }
}
