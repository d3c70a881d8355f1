//! What a source proves to a client's memory of its log.

use std::time::SystemTime;

use jurat_api::Growth;
use jurat_council::standing::standing_subject;
use jurat_log::{Checkpoint, ConsistencyProof, Note, UnixMillis};
use jurat_trust::standing::Topic;

use super::{Lookup, is_stale};
use crate::{
    Failure,
    rules::{anchor::memory::ShownLog, statement::unix_millis},
};

impl ShownLog for Lookup {
    fn note(&self) -> &Note {
        &self.log.note
    }

    fn as_of(&self) -> Option<UnixMillis> {
        self.as_of
    }

    fn is_live(&self) -> bool {
        // Only a node has proofs. This one tells it nothing, and is cached if the log was opened for questions.
        !self.as_of.is_some_and(|time| is_stale(time, unix_millis(SystemTime::now())))
            && self.node.proof(&standing_subject(&Topic::Start), &self.log.checkpoint).is_ok()
    }

    fn confirm(&self, earlier: &Checkpoint) -> Result<(), Failure> {
        match self.log.confirm(earlier) {
            Err(Failure::Incomplete(_)) if self.proves_growth_from(earlier) => Ok(()),
            result => result,
        }
    }
}

impl Lookup {
    /// A node that has pruned the tiles of an earlier size still gives a consistency proof.
    fn proves_growth_from(&self, earlier: &Checkpoint) -> bool {
        let (old, new) = (earlier.size(), self.log.size());
        let growth = self.node.get::<Growth>(&format!("/consistency-proof?old_size={old}&size={new}"));
        let hashes = growth.ok().and_then(|growth| growth.proof.iter().map(|hex| hex.parse().ok()).collect());
        let proof = hashes.and_then(|hashes| ConsistencyProof::new(hashes).ok());
        proof.is_some_and(|proof| proof.verify(old, new, earlier.root(), self.log.checkpoint.root()).is_ok())
    }
}
