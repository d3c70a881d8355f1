//! The batches that a rehearsal has proven, until they are executed.
//!
//! The members may have divided the same entries into other batches, which would not continue these. So a node that has
//! begun these finishes them, whatever it learns of later councils, and also after a restart.

use std::collections::{BTreeMap, VecDeque};

use jurat_crypto::Digest;
use jurat_log::Redaction;
use jurat_pbft::{Checkpoint, ReplicaId};
use serde::{Deserialize, Serialize};

use super::{RANGE, trial::Rehearsed};
use crate::{Core, Ledger, Record};

/// The remaining batches of an epoch, without a gap.
#[derive(Debug)]
pub(crate) struct ProvenBatches {
    /// The end of the epoch, to which they lead.
    end: Checkpoint,
    /// The digest of the council whose checkpoint has proven some of the stand-ins. The link doesn't prove those.
    relies_on: Option<Digest>,
    /// True if that council is retired or false, so that the stand-ins were dropped.
    is_doubted: bool,
    /// Last time at which no honest member with the whole epoch was known to be linked.
    sourceless_at: u64,
    batches: VecDeque<Rehearsed>,
}

/// The journal's record of a proven batch. It has only the stand-ins, since any member supplies the other entries.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct JournaledBatch {
    end: Checkpoint,
    relies_on: Option<Digest>,
    rehearsed: Rehearsed,
}

impl<L: Ledger> Core<L> {
    pub(super) fn known_end(&self) -> Option<Checkpoint> {
        self.replica.closing_link().map(|link| link.certificate.checkpoint)
    }

    /// Returns true if a rehearsal has proven the rest of the epoch.
    pub(in crate::member) fn is_rehearsed(&self) -> bool {
        self.rehearsed.as_ref().is_some_and(|proven| Some(proven.end) == self.known_end())
    }

    /// Returns true if waiting can't help this node: a retired council has vouched for an entry of a rehearsed batch, and
    /// an honest member that has the whole epoch doesn't supply it.
    #[must_use]
    pub fn is_deceived(&self) -> bool {
        let is_unsupplied =
            |proven: &ProvenBatches| proven.is_doubted && self.has_waited_since(proven.sourceless_at);
        self.lacks_confirmation() && self.rehearsed.as_ref().is_some_and(is_unsupplied)
    }

    /// Returns true if more present members than can be faulty are linked, and have executed the epoch with this end.
    fn has_honest_source(&self, end: Checkpoint) -> bool {
        let has_epoch = |id: &ReplicaId| {
            self.is_present_member(*id)
                && self.replica.is_connected(*id)
                && self.replica.status_of(*id).is_some_and(|status| status.executed >= end.sequence)
        };
        let present = self.present_council();
        present.members().filter(has_epoch).count() > present.max_faulty()
    }

    /// Journals all batches of a successful trial, before the first of them is executed.
    pub(super) fn keep_rehearsed(&mut self, batches: Vec<Rehearsed>, relies_on: Option<Digest>) {
        self.rehearsed = self.known_end().map(|end| ProvenBatches {
            end,
            relies_on,
            is_doubted: false,
            sourceless_at: self.now.elapsed,
            batches: batches.into(),
        });
        let records = self.rehearsal_records();
        self.effects.records.extend(records);
    }

    /// Returns the records of the proven batches that are not executed.
    pub(crate) fn rehearsal_records(&self) -> Vec<Record> {
        let Some(ProvenBatches { end, relies_on, batches, .. }) = &self.rehearsed else { return Vec::new() };
        let record = |rehearsed: &Rehearsed| {
            let mut rehearsed = rehearsed.clone();
            rehearsed.entries.retain(|(_, entry)| Redaction::decode(&entry.0).is_some());
            Record::Rehearsed(JournaledBatch { end: *end, relies_on: *relies_on, rehearsed })
        };
        batches.iter().filter(|next| next.proof.sequence > self.replica.executed()).map(record).collect()
    }

    /// Restores the journal's last rehearsal. If a crash has cut it short, none of its batches was executed.
    pub(crate) fn resume_rehearsal(&mut self, journaled: Vec<JournaledBatch>) {
        let Some(&JournaledBatch { end, relies_on, .. }) = journaled.last() else { return };
        let journaled =
            journaled.into_iter().filter(|record| (record.end, record.relies_on) == (end, relies_on));
        let mut by_sequence: BTreeMap<_, _> =
            journaled.map(|record| (record.rehearsed.proof.sequence.0, record.rehearsed)).collect();
        let rest = self.replica.executed().next().0..=end.sequence.0;
        let batches: Option<_> = rest.map(|sequence| by_sequence.remove(&sequence)).collect();
        self.rehearsed = batches.map(|batches| ProvenBatches {
            end,
            relies_on,
            is_doubted: false,
            sourceless_at: self.now.elapsed,
            batches,
        });
    }

    /// Forgets the executed batches, and all of them if a given history has replaced their link. If the council that has
    /// proven their stand-ins is retired or false, the members must supply those entries, or prove their erasure again.
    pub(in crate::member) fn prune_rehearsed(&mut self) {
        let (executed, end) = (self.replica.executed(), self.known_end());
        let present = *self.present_council().digest();
        let has_source = self.rehearsed.as_ref().is_some_and(|proven| self.has_honest_source(proven.end));
        self.rehearsed.take_if(|proven| {
            if !has_source {
                proven.sourceless_at = self.now.elapsed;
            }
            while proven.batches.pop_front_if(|first| first.proof.sequence <= executed).is_some() {}
            if !proven.is_doubted && proven.relies_on.is_some_and(|council| council != present) {
                proven.is_doubted = true;
                for rehearsed in &mut proven.batches {
                    rehearsed.entries.retain(|(_, entry)| Redaction::decode(&entry.0).is_none());
                }
            }
            proven.batches.is_empty() || end.is_some_and(|end| end != proven.end)
        });
    }

    /// Confirms the next proven batches, and passes them to the replica. It fetches the entries that were not kept.
    ///
    /// A batch stays until it is executed, since the replica forgets it when it learns of a newer council.
    pub(in crate::member) fn pass_on_rehearsed(&mut self) {
        let Some(proven) = self.rehearsed.take() else { return };
        let reach = self.replica.executed().plus(RANGE.min(self.limits.consensus.window));
        for rehearsed in proven.batches.iter().take_while(|rehearsed| rehearsed.proof.sequence <= reach) {
            if rehearsed.proof.sequence == self.replica.confirmed().next() {
                let Rehearsed { batch, proof, entries } = rehearsed.clone();
                self.replica.confirm(proof.batch);
                if let Some(decided) = self.replica.prove_confirmed(batch, proof) {
                    self.hold_proven(decided, entries);
                }
            }
        }
        self.rehearsed = Some(proven);
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{bytes, check, digest};

    use super::*;
    use crate::pins::{batch, checkpoint, proof};

    #[test]
    fn journaled_batch() {
        let rehearsed =
            Rehearsed { batch: batch(), proof: proof(), entries: vec![(digest(1), bytes("entry"))] };
        let batch = JournaledBatch { end: checkpoint(), relies_on: Some(digest(2)), rehearsed };
        check("rehearsed batch record", &[Record::Rehearsed(batch)]);
    }
}
