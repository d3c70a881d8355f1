//! A primary sends entries along with its proposals if their submitter does not spread them.
//!
//! Otherwise a member that gave entries to the primary alone would add a round trip to every batch.

use jurat_crypto::Digest;
use jurat_pbft::{Batch, Recipient, ReplicaId};

use super::Core;
use crate::Ledger;

/// Time for which a backup's request makes the primary supply it with that submitter's entries, in milliseconds.
const SUPPLIED_FOR: u64 = 3_000;

impl<L: Ledger> Core<L> {
    /// Records that a backup had to ask for an entry.
    pub(super) fn note_lack(&mut self, backup: ReplicaId, leaf: &Digest) {
        if let Some(account) = self.pool.account_of(leaf) {
            self.supplied
                .entry(backup)
                .or_default()
                .insert(account.member(), self.now.elapsed + SUPPLIED_FOR);
        }
    }

    /// Sends backups the entries of a new proposal that they probably lack.
    pub(super) fn supply(&mut self, batch: &Batch) {
        self.supplied.retain(|backup, submitters| {
            submitters.retain(|_, until| *until > self.now.elapsed);
            !submitters.is_empty()
                && self.replica.council().contains(*backup)
                && !self.slow_links.contains(backup)
        });

        for (backup, submitters) in self.supplied.clone() {
            let is_lacked = |leaf: &&Digest| {
                self.pool.account_of(leaf).is_some_and(|of| submitters.contains_key(&of.member()))
            };
            let lacked = batch.requests.iter().map(|request| &request.0).filter(is_lacked);
            let entries = lacked.filter_map(|leaf| self.pool.get(leaf).cloned()).collect();
            self.spread(Recipient::One(backup), entries);
        }
    }
}
