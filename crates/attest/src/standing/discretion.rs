//! The standing of the files in a private manifest. A question about one would tell the node what the manifest has.

use std::collections::{BTreeMap, BTreeSet};

use jurat_log::TILE_WIDTH;

use super::{NodeAnswer, NodeLog, contents::Retraction, suspects::Suspects};
use crate::{Digest, Failure, Vkey};

impl NodeLog {
    /// Like [`retractions`](Self::retractions), but asks only about the contents that the entries from `start` on put in doubt.
    pub(crate) fn retractions_by_reading(
        &self,
        contents: &BTreeSet<Digest>,
        start: u64,
        signer: &Vkey,
    ) -> Result<NodeAnswer<BTreeMap<Digest, Retraction>>, Failure> {
        self.check_age()?;
        let mut suspects = Suspects::starting_at(start);
        if let Err(failure) = suspects.catch_up(&self.lookup, usize::MAX) {
            if !self.has_pruned(start) {
                return Err(failure);
            }
            let value = contents.iter().map(|it| (*it, Retraction::Unknown(failure.clone()))).collect();
            return Ok(NodeAnswer { value, is_final: true });
        }
        self.retractions(&contents.iter().copied().filter(|it| suspects.include_file(it)).collect(), signer)
    }

    /// Returns true if the node serves its last bundle, but neither the first nor that of an entry.
    pub(super) fn has_pruned(&self, index: u64) -> bool {
        let serves = |index: u64| self.lookup.log.bundle(index / TILE_WIDTH as u64).is_ok();
        !serves(index) && !serves(0) && serves(self.lookup.size().saturating_sub(1))
    }
}
