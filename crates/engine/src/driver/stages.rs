//! Debug lines and measurements for the stages of a batch.

use std::{collections::VecDeque, time::Instant};

use jurat_log::TreeSize;
use jurat_member::{Effects, Frame, Sealed};
use jurat_pbft::Message;
use tracing::debug;

use crate::histograms::Histograms;

/// Maximum number of batches whose cosigning is timed at once. A member that catches up executes many more.
const MAX_TIMED: usize = 128;

/// Batches that are not certified yet: the log's size after each, and the time of its execution.
#[derive(Debug, Default)]
pub(super) struct Stages(VecDeque<(TreeSize, Instant)>);

impl Stages {
    /// Records the stages that batches have reached in one step of the core.
    pub(super) fn observe(&mut self, effects: &Effects, histograms: &Histograms) {
        for sealed in &effects.sealed {
            if let Sealed::Send(_, Frame::Consensus(Message::PrePrepare(vote, _) | Message::Vote(vote))) =
                sealed
            {
                let vote = &vote.statement;
                debug!(sequence = vote.sequence.0, view = vote.view.0, phase = ?vote.phase, "batch voted for");
            }
        }

        for (leaves, size) in effects.executed.iter().filter(|(leaves, _)| !leaves.is_empty()) {
            debug!(entries = leaves.len(), %size, "batch executed");
            histograms.batch.observe(leaves.len());
            if self.0.len() < MAX_TIMED {
                self.0.push_back((*size, Instant::now()));
            }
        }

        while let Some((size, executed)) = self.0.pop_front_if(|(size, _)| Some(*size) <= effects.certified) {
            let took = histograms.cosigning.observe_since(executed);
            debug!(%size, ?took, "batch certified");
        }
    }
}
