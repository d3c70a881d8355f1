//! A node's unchecked proofs about a subject that is reserved for records of standing.

use data_encoding::BASE64;
use jurat_api::internal::{LastEntry, SubjectAnswer};
use jurat_council::internal::standing_in;
use jurat_crypto::Digest;
use jurat_log::{Entry, InclusionProof, LeafIndex, Note, TILE_WIDTH};
use jurat_trust::{Status, internal::Standing};
use serde::{Deserialize, Serialize};

use super::Node;
use crate::{
    Failure,
    tiles::{OpenedLog, Tiles},
};

/// Maximum number of a federation's earlier records that are read to find its end.
const MAX_EARLIER: usize = 16;
/// Maximum number of bundles that are searched for the start of a record's batch.
const MAX_BUNDLES: usize = 16;

/// The proof of the last record about a subject.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(not(feature = "pack"), allow(unreachable_pub, reason = "only packs export it"))]
pub struct RecordProof {
    /// The node's answer.
    #[serde(flatten)]
    pub answer: SubjectAnswer,
    /// For a federation that has ended, its earlier records, the latest first, down to an active one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub before: Vec<LastEntry>,
}

/// A node that is asked for records, at one checkpoint.
#[derive(Clone)]
pub(crate) struct Prover {
    node: Node,
    tiles: Tiles,
    note: Note,
    size: u64,
}

/// Returns true if this is the record of a federation that is not active.
pub(super) fn has_ended(record: &Standing) -> bool {
    matches!(record, Standing::Federation(federation) if federation.status != Status::Active)
}

impl Prover {
    pub(crate) fn new(node: Node, log: &OpenedLog) -> Self {
        Self { node, tiles: log.source.clone(), note: log.note.clone(), size: log.size().value() }
    }

    /// Asks about a subject. If an earlier record can't be had, only a federation's end stays unproven.
    pub(crate) fn ask(&self, subject: &Digest) -> Result<RecordProof, Failure> {
        let answer = self.node.proof_at(subject, self.size)?;
        let mut before: Vec<LastEntry> = Vec::new();
        while before.len() < MAX_EARLIER
            && let Some(later) = before.last().or(answer.last.as_ref())
            && let Some(record) = self.before(subject, later)
        {
            before.push(record);
        }
        Ok(RecordProof { answer, before })
    }

    /// Returns the record before one that says that its federation has ended. A node proves only the last record at a
    /// certified size, so it is asked about the log without the later record's batch.
    fn before(&self, subject: &Digest, later: &LastEntry) -> Option<LastEntry> {
        standing_in(&BASE64.decode(later.entry.as_ref()?.as_bytes()).ok()?).filter(has_ended)?;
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
