//! A primary sends entries along with its proposals if their submitter does not spread them.
//!
//! Otherwise a member that gave entries to the primary alone would add a round trip to every batch.

use jurat_crypto::Digest;
use jurat_pbft::{Batch, Recipient, ReplicaId};

use super::Core;
use crate::{Ledger, pool::Account};

/// Time for which a backup's request makes the primary supply it with that submitter's entries, in milliseconds.
/// A backup that was merely busy gets each of them twice, and may check both copies, so the first time is short.
const FIRST_SUPPLY: u64 = 300;
/// Duration of a supply that is needed again within this time after the last one, in milliseconds.
const LATER_SUPPLY: u64 = 3_000;
/// Maximum duration of a supply, in milliseconds. It doubles while a backup lacks entries as soon as one has ended.
const LONGEST_SUPPLY: u64 = 48_000;

/// The time for which a backup is sent one submitter's entries.
#[derive(Clone, Copy, Debug)]
pub(super) struct Supply {
    length: u64,
    until: u64,
}

impl<L: Ledger> Core<L> {
    /// Records that a backup had to ask for an entry.
    pub(super) fn note_lack(&mut self, backup: ReplicaId, leaf: &Digest) {
        // This node has sent its own clients' entries to all members.
        let own = Account::Share(self.replica.id());
        let Some(account) = self.pool.account_of(leaf).filter(|account| *account != own) else { return };

        let now = self.now.elapsed;
        let first = Supply { length: FIRST_SUPPLY, until: now + FIRST_SUPPLY };
        let supply = self.supplied.entry(backup).or_default().entry(account).or_insert(first);
        if let Some(pause) = now.checked_sub(supply.until) {
            let doubled = if pause < 2 * FIRST_SUPPLY { 2 * supply.length } else { 0 };
            supply.length = doubled.clamp(LATER_SUPPLY, LONGEST_SUPPLY);
            supply.until = now + supply.length;
        }
    }

    /// Sends backups the entries of a new proposal that they probably lack.
    pub(super) fn supply(&mut self, batch: &Batch) {
        self.supplied.retain(|backup, submitters| {
            submitters.retain(|_, supply| supply.until + LATER_SUPPLY > self.now.elapsed);
            !submitters.is_empty()
                && self.replica.council().contains(*backup)
                && !self.slow_links.contains(backup)
        });

        for (backup, mut submitters) in self.supplied.clone() {
            submitters.retain(|_, supply| supply.until > self.now.elapsed);
            if submitters.is_empty() {
                continue;
            }

            let is_lacked =
                |leaf: &&Digest| self.pool.account_of(leaf).is_some_and(|of| submitters.contains_key(&of));
            let lacked = batch.requests.iter().map(|request| &request.0).filter(is_lacked);
            let entries = lacked.filter_map(|leaf| self.pool.get(leaf).cloned()).collect();
            self.spread(Recipient::One(backup), entries);
        }
    }
}
