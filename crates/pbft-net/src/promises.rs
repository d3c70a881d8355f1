//! Lets a member replay its journal with corrected code, without signing two states for one sequence.
//!
//! The replica would stop at a checkpoint that differs from the one in its journal. So it resumes without those, and
//! the driver *withholds* each new checkpoint that contradicts an earlier one: that is neither journaled nor sent, and no
//! other member's is counted beside it. The next checkpoint that the member has not signed yet can then become stable.

use std::collections::BTreeMap;

use jurat_pbft::{Message, Record, Sequence};

#[derive(Default)]
pub(crate) struct Promises {
    /// The records of the checkpoints that were signed before the replica resumed.
    signed: BTreeMap<Sequence, Record>,
    /// Those of the records that the present state contradicts.
    contradicted: BTreeMap<Sequence, Record>,
}

impl Promises {
    /// Takes the member's checkpoints out of the records from which a replica resumes.
    pub(crate) fn take_from(&mut self, records: &mut Vec<Record>) {
        let own = records.extract_if(.., |record| sequence_of(record).is_some());
        self.signed = own.filter_map(|record| Some((sequence_of(&record)?, record))).collect();
    }

    /// Returns false if a new record of the replica is a checkpoint to withhold.
    pub(crate) fn allow(&mut self, record: &Record) -> bool {
        let Some(sequence) = sequence_of(record) else { return true };
        if let Some(earlier) = self.signed.remove(&sequence)
            && earlier != *record
        {
            self.contradicted.insert(sequence, earlier);
        }
        !self.contradicted.contains_key(&sequence)
    }

    /// Returns true for any member's checkpoint at a sequence where this member withholds its own.
    pub(crate) fn blocks(&self, message: &Message) -> bool {
        matches!(message, Message::Checkpoint(signed) if self.contradicted.contains_key(&signed.statement.sequence))
    }

    /// Returns the record for the journal: the earlier checkpoint in place of a withheld one.
    pub(crate) fn as_signed(&self, record: Record) -> Record {
        sequence_of(&record).and_then(|sequence| self.contradicted.get(&sequence).cloned()).unwrap_or(record)
    }

    pub(crate) fn first_withheld(&self) -> Option<Sequence> {
        self.contradicted.keys().next().copied()
    }

    /// Forgets the checkpoints that a stable one supersedes.
    pub(crate) fn forget_through(&mut self, stable: Sequence) {
        self.signed.retain(|sequence, _| *sequence > stable);
        self.contradicted.retain(|sequence, _| *sequence > stable);
    }
}

/// Returns the sequence of a checkpoint's record, and `None` for any other record.
fn sequence_of(record: &Record) -> Option<Sequence> {
    match record {
        Record::Checkpoint(signed, _) => Some(signed.statement.sequence),
        _ => None,
    }
}
