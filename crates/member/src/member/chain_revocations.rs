//! Limits on revocations that may log a record for every key in a chain of rotations.
//!
//! Such an operation is short, but its records may take megabytes. A batch has at most one. That follows from the
//! entries' bytes alone, since an earlier entry of the same batch may lengthen the chain, or start the records.

use jurat_crypto::Digest;
use jurat_trust::{CheckedOperation, FederationId};

use super::Core;
use crate::{CheckedEntry, Ledger, admission::Denial, validation::Content};

/// Maximum number of chain revocations that a node's clients have waiting. Each holds up their lane for a batch.
const MAX_WAITING: usize = 16;

/// The waiting chain revocations of this node's clients, by leaf hash. One that revokes a key in use has its federation's
/// place. All others share a single place, so they can't keep out a first revocation.
#[derive(Debug, Default)]
pub(super) struct Places(Vec<(Option<FederationId>, Digest)>);

fn chain_revocation(entry: &CheckedEntry) -> Option<&CheckedOperation> {
    match entry.content() {
        Content::Operation(checked) if checked.operation().act.is_chain_revocation() => Some(&**checked),
        _ => None,
    }
}

impl<L: Ledger> Core<L> {
    /// Returns the bytes that an entry takes in a batch. The replica holds the primary to their sum.
    pub(crate) fn weight_of(&self, entry: &CheckedEntry) -> usize {
        let bytes = entry.bytes().0.len();
        chain_revocation(entry).map_or(bytes, |_| bytes.max(self.limits.consensus.max_batch_bytes / 2 + 1))
    }

    /// Gives a client's entry its place, if it is a chain revocation.
    pub(super) fn take_place(&mut self, entry: &CheckedEntry) -> Result<(), Denial> {
        let Some(operation) = chain_revocation(entry) else { return Ok(()) };
        if self.pool.get(entry.leaf()).is_some() {
            return Ok(());
        }
        let is_first = self.meter.door.payers().is_first_revocation(&self.registry, operation);
        let place = is_first.then(|| operation.operation().federation.clone());

        let Places(places) = &mut self.places;
        places.retain(|(_, leaf)| self.pool.get(leaf).is_some());
        if places.len() >= MAX_WAITING || places.iter().any(|(taken, _)| *taken == place) {
            return Err(Denial::RevocationWaits);
        }
        places.push((place, *entry.leaf()));
        Ok(())
    }
}
