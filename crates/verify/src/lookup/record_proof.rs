//! A node's unchecked proofs about a subject that is reserved for records of standing.

use data_encoding::BASE64;
use jurat_api::internal::{LastEntry, SubjectAnswer};
use jurat_council::internal::standing_in;
use jurat_crypto::Digest;
use jurat_log::{Entry, InclusionProof, LeafIndex, Note, SubjectEntries, TILE_WIDTH};
use jurat_trust::internal::Standing;

use super::Node;
use crate::{
    Failure,
    tiles::{OpenedLog, Tiles},
};

/// Maximum number of bundles that are searched for the start of a record's batch.
const MAX_BUNDLES: usize = 16;

/// A node that is asked for records, at one checkpoint.
#[derive(Clone)]
pub(crate) struct Prover {
    node: Node,
    tiles: Tiles,
    note: Note,
    size: u64,
}

impl Prover {
    pub(crate) fn new(node: Node, log: &OpenedLog) -> Self {
        Self { node, tiles: log.source.clone(), note: log.note.clone(), size: log.size().value() }
    }

    /// Asks about a subject. If an earlier record can't be had, only a federation's end stays unproven.
    pub(crate) fn ask(&self, subject: &Digest) -> Result<SubjectAnswer, Failure> {
        let mut answer = self.node.proof_at(subject, self.size)?;
        answer.before.truncate(SubjectAnswer::MAX_BEFORE);
        // Older nodes send only the last record.
        if answer.before.is_empty() {
            while answer.before.len() < SubjectAnswer::MAX_BEFORE
                && let Some(later) = answer.before.last().or(answer.last.as_ref())
                && let Some(record) = self.before(subject, later)
            {
                answer.before.push(record);
            }
        }
        Ok(answer)
    }

    /// Returns the record before one that says that its federation has ended. The node is asked about the log without
    /// the later record's batch, which may make it scan its subject map.
    fn before(&self, subject: &Digest, later: &LastEntry) -> Option<LastEntry> {
        standing_in(&BASE64.decode(later.entry.as_ref()?.as_bytes()).ok()?).filter(Standing::has_ended)?;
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
