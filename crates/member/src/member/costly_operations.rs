//! Limits on operations that are short, but may cost megabytes:
//!
//! - A *chain revocation* may log a record for every key in a chain of rotations.
//! - A proposal to erase entries makes each member read and hash them.
//!
//! A batch has at most one. That follows from the entries' bytes alone, since an earlier entry of the same batch may
//! lengthen the chain, or adopt other rules.

use jurat_crypto::Digest;
use jurat_trust::{Act, CheckedOperation, ERASE, FederationId, quota::QuotaAccount};

use super::Core;
use crate::{CheckedEntry, Ledger, admission::Denial, pool::Account, validation::Content};

/// Maximum number of strangers' first revocations that a node's clients have waiting. Each holds up their lane for a batch.
const MAX_WAITING: usize = 16;
/// The least that a chain revocation pays for each key of its chain, in bytes: about the size of a record.
const KEY_BYTES: usize = 200;

/// A place for one waiting operation. No stranger can take that of another federation.
#[derive(Debug, PartialEq, Eq)]
enum Place {
    Known {
        federation: FederationId,
        is_first: bool,
    },
    First(FederationId),
    /// All strangers share this one, for all but a key's first revocation.
    Repeat,
}

/// The waiting costly operations of this node's clients.
#[derive(Debug, Default)]
pub(super) struct Places {
    taken: Vec<(Place, Digest)>,
    /// Elapsed time until which [`Place::Repeat`] is closed.
    rests_until: u64,
}

fn is_costly(act: &Act) -> bool {
    act.is_chain_revocation() || matches!(act, Act::Propose(draft) if draft.action.as_str() == ERASE)
}

impl CheckedEntry {
    pub(crate) fn is_costly(&self) -> bool {
        matches!(self.content(), Content::Operation(checked) if is_costly(&checked.operation().act))
    }
}

impl<L: Ledger> Core<L> {
    /// Returns the bytes that an entry takes in a batch. The replica holds the primary to their sum.
    pub(crate) fn weight_of(&self, entry: &CheckedEntry) -> usize {
        let bytes = entry.bytes().0.len();
        if entry.is_costly() { bytes.max(self.limits.consensus.max_batch_bytes / 2 + 1) } else { bytes }
    }

    /// Returns false for a costly operation of which an account has enough. Each needs a batch, and backups would hold the
    /// primary to more than it can order in a term. Members may differ in this, so a proposal's entries get loans.
    pub(super) fn has_place_in(&self, account: Account, entry: &CheckedEntry) -> bool {
        let most = if matches!(account, Account::Relay(_)) { MAX_WAITING / 4 } else { 2 * MAX_WAITING };
        !entry.is_costly() || self.pool.costly_operations_of(account) < most
    }

    /// Gives a client's entry its place, if it is a costly operation.
    pub(super) fn take_place(&mut self, entry: &CheckedEntry) -> Result<(), Denial> {
        let Content::Operation(operation) = entry.content() else { return Ok(()) };
        if !entry.is_costly() || self.pool.account_of(entry.leaf()) == Some(self.own_account()) {
            return Ok(());
        }
        let place = self.place_of(operation);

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
            return Err(Denial::PlaceTaken);
        }
        taken.push((place, *entry.leaf()));
        Ok(())
    }

    /// Anyone can name a federation, so only its admins, as payers, get its places.
    fn place_of(&self, operation: &CheckedOperation) -> Place {
        let federation = operation.operation().federation.clone();
        let payers = self.meter.admission_policy.payers();
        let is_first = payers.is_first_revocation(&self.registry, operation);
        match payers.of_operation(&self.registry, operation) {
            QuotaAccount::Admins(_) => Place::Known { federation, is_first },
            _ if is_first => Place::First(federation),
            _ => Place::Repeat,
        }
    }

    /// Returns the bytes that an accepted operation owes besides its own, given those of its records.
    pub(super) fn settle_cost(&mut self, act: &Act, record_bytes: usize) -> usize {
        if !act.is_chain_revocation() {
            return record_bytes;
        }
        // Members go through the whole chain even if no record changes, or if the rules have no records.
        let keys = self.registry.keys_in_chain(act);
        // In an open log, nothing but this rest of a millisecond for each key keeps a stranger out of every batch.
        self.places.rests_until = self.places.rests_until.max(self.now.elapsed + keys as u64);
        record_bytes.max(keys * KEY_BYTES)
    }
}
