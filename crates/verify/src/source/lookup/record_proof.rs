//! A node's unchecked proofs about a subject that is reserved for records of standing.

use jurat_api::log_json::{LastEntry, ProvenSubject};
use jurat_crypto::Digest;
use jurat_log::{Checkpoint, Entry, InclusionProof, LeafIndex, Note, SubjectEntries, TILE_WIDTH};

use super::Node;
use crate::{
    Failure,
    rules::answers::proofs::record_in,
    source::tiles::{OpenedLog, Tiles},
};

/// Maximum number of bundles that are searched for the start of a record's batch.
const MAX_BUNDLES: usize = 16;

/// A node that is asked for records, at one checkpoint.
#[derive(Clone)]
pub(crate) struct Prover {
    node: Node,
    tiles: Tiles,
    note: Note,
    checkpoint: Checkpoint,
}

impl Prover {
    pub(crate) fn new(node: Node, log: &OpenedLog) -> Self {
        Self { node, tiles: log.source.clone(), note: log.note.clone(), checkpoint: log.checkpoint.clone() }
    }

    /// Asks about a subject. If an earlier record can't be had, only a federation's end stays unproven.
    pub(crate) fn ask(&self, subject: &Digest) -> Result<ProvenSubject, Failure> {
        let mut answer = self.node.proof(subject, &self.checkpoint)?;
        let mut offered = std::mem::take(&mut answer.before).into_iter();
        let is_older_node = offered.len() == 0;
        // A pack keeps the answer, so it gets only entries that are in the log.
        while answer.before.len() < ProvenSubject::MAX_BEFORE
            && let Some(later) = answer.before.last().or(answer.last.as_ref())
            && record_in(later, &self.checkpoint).is_some_and(|record| record.has_ended())
            && let Some(earlier) = if is_older_node { self.before(subject, later) } else { offered.next() }
            && record_in(&earlier, &self.checkpoint).is_some()
        {
            answer.before.push(earlier);
        }
        Ok(answer)
    }

    /// Returns the record before another, from a node that sends only the last one. It is asked about the log without
    /// the later record's batch, which may make it scan its subject map.
    fn before(&self, subject: &Digest, later: &LastEntry) -> Option<LastEntry> {
        if later.earlier == SubjectEntries::chain(None, &[]).to_string() {
            return None;
        }
        let log = OpenedLog::new(self.tiles.clone(), &self.note, self.note.clone()).ok()?;
        let record = self.node.proof_at(subject, start_of_batch(&log, later.index)?).ok()?.last?;

        let index = LeafIndex::new(record.index).ok()?;
        let proof = InclusionProof::generate(&log.reader, index, log.size()).ok()?;
        Some(LastEntry { hashes: proof.hashes().iter().map(ToString::to_string).collect(), ..record })
    }
}

/// Returns the index of the ordered time with which the batch of a record begins.
fn start_of_batch(log: &OpenedLog, record: u64) -> Option<u64> {
    let width = TILE_WIDTH as u64;
    for bundle in (0..=record / width).rev().take(MAX_BUNDLES) {
        let entries = log.bundle(bundle).ok()?;
        let earlier = entries.iter().zip(bundle * width..record);
        let times = earlier.filter(|(entry, _)| matches!(Entry::decode(entry), Ok(Entry::OrderedTime(_))));
        if let Some(start) = times.map(|(_, index)| index).max() {
            return Some(start);
        }
    }
    None
}
