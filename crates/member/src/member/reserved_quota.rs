//! Each member's reserves of private commitments and of revocations by strangers' federations, for the rest of a day on
//! which their shared allowance is spent.
//!
//! Neither names a known author, so one member can spend that allowance. Only links tell who sends what, so each node
//! keeps its own count, in memory. Each purpose has room for all that honest members accept for the one before it.

use std::collections::BTreeMap;

use jurat_crypto::Digest;
use jurat_gossip::{Budget, Verdict};
use jurat_pbft::{ReplicaId, RequestDigest};
use jurat_trust::quota::QuotaAccount;

use super::{Core, admitting::Purpose};
use crate::{CheckedEntry, Ledger, validation::Content};

/// Number of commitments that a member may submit in a second.
const PER_SECOND: u64 = 1;
/// Number of commitments that a member may submit at once.
const AT_ONCE: u64 = 100;
/// Size of a commitment, in bytes. A revocation counts as several, by its size.
const UNIT_BYTES: usize = 66;

/// The rest of each reserve, and the entries that were paid from one.
#[derive(Debug, Default)]
pub(super) struct ReservedQuota {
    left: BTreeMap<(QuotaAccount, ReplicaId, Purpose), Budget>,
    /// Each entry has the strictest purpose for which it was paid, until it leaves the pool.
    pub(super) paid: BTreeMap<Digest, Purpose>,
}

impl ReservedQuota {
    pub(super) fn cover(&self, leaf: &Digest, purpose: Purpose) -> bool {
        self.paid.get(leaf).is_some_and(|paid| *paid <= purpose)
    }
}

impl<L: Ledger> Core<L> {
    /// Returns the entry's payer, if members have reserves beyond its allowance.
    fn reserved_payer(&self, entry: &CheckedEntry, purpose: Purpose) -> Option<QuotaAccount> {
        let Content::Operation(operation) = entry.content() else {
            return entry.is_commitment().then_some(QuotaAccount::Commitments);
        };
        let recent = self.meter.recent().filter(|_| purpose == Purpose::Vote);
        recent
            .chain([&*self.meter.admission_policy.terms])
            .map(|terms| terms.payers.of_operation(&self.registry, operation))
            .find(|payer| *payer == QuotaAccount::Guests)
    }

    /// Returns true if a reserve pays for the entry.
    pub(super) fn take_reserve(&mut self, from: ReplicaId, entry: &CheckedEntry, purpose: Purpose) -> bool {
        let Some(kind) = self.reserved_payer(entry, purpose) else { return false };

        let council = self.replica.council();
        // A backup forwards the entries that faulty members gave to it alone.
        let forwarded = 1 + council.max_faulty() as u64;
        let (payer, shares) = match purpose {
            Purpose::Vote => (self.replica.primary(), forwarded * council.size() as u64),
            // An honest member that supplies a proposal's entries must not pay for them.
            _ if self.replica.is_wanted(&RequestDigest(*entry.leaf())) => return false,
            Purpose::Propose => (from, forwarded),
            Purpose::Await => (from, 1),
        };

        let units = entry.bytes().0.len().div_ceil(UNIT_BYTES) as u64;
        // A budget caps the price of a larger entry, and each purpose would do so differently.
        if units > AT_ONCE {
            return false;
        }

        let now = self.now.elapsed;
        let reserved_quota = &mut self.admitting.reserved_quota;
        let full = || Budget::new(shares * PER_SECOND, shares * AT_ONCE, now);
        let is_paid =
            reserved_quota.left.entry((kind, payer, purpose)).or_insert_with(full).spend(units, now)
                == Verdict::Take;
        if is_paid {
            reserved_quota.paid.insert(*entry.leaf(), purpose);
        }
        is_paid
    }
}
