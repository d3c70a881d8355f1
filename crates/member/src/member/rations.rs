//! Each member's ration of private commitments, for the rest of a day on which their shared allowance is spent.
//!
//! A commitment names no author, so one member can spend that allowance. Only links tell who sends what, so each node
//! keeps its own count, in memory. Each purpose has room for all that honest members accept for the one before it.

use std::collections::BTreeMap;

use jurat_crypto::Digest;
use jurat_gossip::{Budget, Verdict};
use jurat_pbft::{ReplicaId, RequestDigest};

use super::{Core, admitting::Purpose};
use crate::{CheckedEntry, Ledger};

/// Number of commitments that a member may submit in a second.
const PER_SECOND: u64 = 1;
/// Number of commitments that a member may submit at once.
const AT_ONCE: u64 = 100;

/// The rest of each ration, and the commitments that were paid from one.
#[derive(Debug, Default)]
pub(super) struct Rations {
    left: BTreeMap<(ReplicaId, Purpose), Budget>,
    /// Each commitment has the strictest purpose for which it was paid, until it leaves the pool.
    pub(super) paid: BTreeMap<Digest, Purpose>,
}

impl Rations {
    pub(super) fn cover(&self, leaf: &Digest, purpose: Purpose) -> bool {
        self.paid.get(leaf).is_some_and(|paid| *paid <= purpose)
    }
}

impl<L: Ledger> Core<L> {
    /// Returns true if the entry is a commitment, and a ration pays for it.
    pub(super) fn take_ration(&mut self, from: ReplicaId, entry: &CheckedEntry, purpose: Purpose) -> bool {
        if !entry.is_commitment() {
            return false;
        }

        let council = self.replica.council();
        // A backup forwards the commitments that faulty members gave to it alone.
        let forwarded = 1 + council.max_faulty() as u64;
        let (payer, shares) = match purpose {
            Purpose::Vote => (self.replica.primary(), forwarded * council.size() as u64),
            // An honest member that supplies a proposal's entries must not pay for them.
            _ if self.replica.is_wanted(&RequestDigest(*entry.leaf())) => return false,
            Purpose::Propose => (from, forwarded),
            Purpose::Await => (from, 1),
        };

        let now = self.now.elapsed;
        let rations = &mut self.admitting.rations;
        let full = || Budget::new(shares * PER_SECOND, shares * AT_ONCE, now);
        let is_paid =
            rations.left.entry((payer, purpose)).or_insert_with(full).spend(1, now) == Verdict::Take;
        if is_paid {
            rations.paid.insert(*entry.leaf(), purpose);
        }
        is_paid
    }
}
