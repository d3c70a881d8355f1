//! A node's unchecked proofs about a subject that is reserved for records of standing.

use jurat_api::log_json::ProvenSubject;
use jurat_crypto::Digest;
use jurat_log::Checkpoint;

use super::Node;
use crate::{Failure, rules::answers::proofs::record_in, source::tiles::OpenedLog};

/// A node that is asked for records, at one checkpoint.
#[derive(Clone)]
pub(crate) struct Prover {
    node: Node,
    checkpoint: Checkpoint,
}

impl Prover {
    pub(crate) fn new(node: Node, log: &OpenedLog) -> Self {
        Self { node, checkpoint: log.checkpoint.clone() }
    }

    /// Asks about a subject. If an earlier record can't be had, only a federation's end stays unproven.
    pub(crate) fn ask(&self, subject: &Digest) -> Result<ProvenSubject, Failure> {
        let mut answer = self.node.proof(subject, &self.checkpoint)?;
        let mut offered = std::mem::take(&mut answer.before).into_iter();
        // A pack keeps the answer, so it gets only entries that are in the log.
        while answer.before.len() < ProvenSubject::MAX_BEFORE
            && let Some(later) = answer.before.last().or(answer.last.as_ref())
            && record_in(later, &self.checkpoint).is_some_and(|record| record.has_ended())
            && let Some(earlier) = offered.next()
            && record_in(&earlier, &self.checkpoint).is_some()
        {
            answer.before.push(earlier);
        }
        Ok(answer)
    }
}
