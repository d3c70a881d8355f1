//! Limits on revocations that may log a record for every key in a chain of rotations.
//!
//! Such an operation is short, but its records may take megabytes. A batch has at most one. That follows from the
//! entries' bytes alone, since an earlier entry of the same batch may lengthen the chain, or start the records.

use jurat_crypto::Digest;
use jurat_trust::{FederationId, internal::Payer};

use super::Core;
use crate::{CheckedEntry, Ledger, admission::Denial, pool::Account, validation::Content};

/// Maximum number of strangers' first revocations that a node's clients have waiting. Each holds up their lane for a batch.
const MAX_WAITING: usize = 16;
/// Bytes of records for which strangers' repeated revocations wait a millisecond: about one key's.
const BYTES_PER_MILLISECOND: usize = 200;

/// A place for one waiting chain revocation. No stranger can take that of another federation.
#[derive(Debug, PartialEq, Eq)]
enum Place {
    Known {
        federation: FederationId,
        is_first: bool,
    },
    First(FederationId),
    /// All strangers share this one, for revocations that are no key's first.
    Repeat,
}

/// The waiting chain revocations of this node's clients.
#[derive(Debug, Default)]
pub(super) struct Places {
    taken: Vec<(Place, Digest)>,
    /// Elapsed time until which [`Place::Repeat`] is closed.
    rests_until: u64,
}

impl Places {
    /// Notes the bytes of records that a chain revocation has cost. In an open log, nothing else keeps a stranger from
    /// putting one into every batch.
    pub(super) fn rest_after(&mut self, bytes: usize, now: u64) {
        self.rests_until = self.rests_until.max(now + (bytes / BYTES_PER_MILLISECOND) as u64);
    }
}

impl CheckedEntry {
    pub(crate) fn is_chain_revocation(&self) -> bool {
        matches!(self.content(), Content::Operation(checked) if checked.operation().act.is_chain_revocation())
    }
}

impl<L: Ledger> Core<L> {
    /// Returns the bytes that an entry takes in a batch. The replica holds the primary to their sum.
    pub(crate) fn weight_of(&self, entry: &CheckedEntry) -> usize {
        let bytes = entry.bytes().0.len();
        if entry.is_chain_revocation() {
            bytes.max(self.limits.consensus.max_batch_bytes / 2 + 1)
        } else {
            bytes
        }
    }

    /// Returns false for a chain revocation of which an account has enough. Each needs a batch, and backups would hold the
    /// primary to more than it can order in a term. Members may differ in this, so a proposal's entries get loans.
    pub(super) fn has_place_in(&self, account: Account, entry: &CheckedEntry) -> bool {
        let most = if matches!(account, Account::Relay(_)) { MAX_WAITING / 4 } else { 2 * MAX_WAITING };
        !entry.is_chain_revocation() || self.pool.chain_revocations_of(account) < most
    }

    /// Gives a client's entry its place, if it is a chain revocation.
    pub(super) fn take_place(&mut self, entry: &CheckedEntry) -> Result<(), Denial> {
        let Content::Operation(operation) = entry.content() else { return Ok(()) };
        if !entry.is_chain_revocation() || self.pool.account_of(entry.leaf()) == Some(self.own_account()) {
            return Ok(());
        }
        let (payers, federation) = (self.meter.door.payers(), operation.operation().federation.clone());
        let is_first = payers.is_first_revocation(&self.registry, operation);
        let place = match payers.of_operation(&self.registry, operation) {
            Payer::Admins(_) => Place::Known { federation, is_first },
            _ if is_first => Place::First(federation),
            _ => Place::Repeat,
        };

        let Places { taken, rests_until } = &mut self.places;
        taken.retain(|(_, leaf)| self.pool.get(leaf).is_some() && leaf != entry.leaf());
        let is_open = match place {
            Place::Known { .. } => true,
            Place::First(_) => {
                taken.iter().filter(|(other, _)| matches!(other, Place::First(_))).count() < MAX_WAITING
            }
            Place::Repeat => self.now.elapsed >= *rests_until,
        };
        if !is_open || taken.iter().any(|(other, _)| *other == place) {
            return Err(Denial::RevocationWaits);
        }
        taken.push((place, *entry.leaf()));
        Ok(())
    }
}
