//! The bundles that wait to be ordered, or that an unexecuted batch names. All of them are in the journal.

use std::collections::{BTreeMap, HashMap, HashSet};

use jurat_pbft::{ReplicaId, RequestDigest};

use crate::bundle::{Bundle, BundleId};

/// Maximum number of one member's waiting bundles.
const QUOTA_BUNDLES: usize = 32;
/// Maximum size of all waiting bundles, in bytes. Each member has an equal share, which its last bundle may exceed.
const QUOTA_BYTES: usize = 32 << 20;

struct Waiting {
    bundle: Bundle,
    announce_at: u64,
}

#[derive(Default)]
pub(crate) struct Pool {
    bundles: HashMap<RequestDigest, Bundle>,
    waiting: BTreeMap<ReplicaId, Vec<Waiting>>,
}

impl Pool {
    pub(crate) fn get(&self, digest: &RequestDigest) -> Option<&Bundle> {
        self.bundles.get(digest)
    }

    pub(crate) fn bundles(&self) -> impl Iterator<Item = &Bundle> {
        self.bundles.values()
    }

    /// Holds a bundle until the next [`sweep`](Self::sweep). Returns true if it is new.
    pub(crate) fn insert(&mut self, bundle: Bundle) -> bool {
        self.bundles.insert(bundle.id.digest, bundle).is_none()
    }

    pub(crate) fn waiting_of(&self, origin: ReplicaId) -> impl Iterator<Item = &Bundle> {
        self.waiting.get(&origin).into_iter().flatten().map(|waiting| &waiting.bundle)
    }

    pub(crate) fn has_capacity_for(&self, origin: ReplicaId, members: usize) -> bool {
        self.waiting_of(origin).count() < QUOTA_BUNDLES
            && self.waiting_of(origin).map(Bundle::size).sum::<usize>() < QUOTA_BYTES / members
    }

    /// Marks a held bundle as waiting. It is overdue from `announce_at` on.
    pub(crate) fn mark_waiting(&mut self, bundle: Bundle, announce_at: u64) {
        debug_assert!(self.bundles.contains_key(&bundle.id.digest));
        let lane = self.waiting.entry(bundle.id.origin).or_default();
        lane.push(Waiting { bundle, announce_at });
    }

    /// Ends the wait of some bundles, and returns their digests.
    pub(crate) fn withdraw(&mut self, is_over: impl Fn(&Bundle) -> bool) -> Vec<RequestDigest> {
        let lanes = self.waiting.values_mut();
        let withdrawn = lanes.flat_map(|lane| lane.extract_if(.., |waiting| is_over(&waiting.bundle)));
        withdrawn.map(|waiting| waiting.bundle.id.digest).collect()
    }

    /// Returns the bundles that are overdue, and postpones their next announcement by `interval` milliseconds.
    pub(crate) fn take_overdue(&mut self, now: u64, interval: u64) -> Vec<BundleId> {
        let mut overdue = Vec::new();
        for waiting in self.waiting.values_mut().flatten().filter(|waiting| waiting.announce_at <= now) {
            waiting.announce_at = now + interval;
            overdue.push(waiting.bundle.id);
        }
        overdue
    }

    /// Drops the bundles that are neither waiting nor named.
    pub(crate) fn sweep<'a>(&mut self, named: impl Iterator<Item = &'a RequestDigest>) {
        let mut needed: HashSet<_> = named.copied().collect();
        needed.extend(self.waiting.values().flatten().map(|waiting| waiting.bundle.id.digest));
        self.bundles.retain(|digest, _| needed.contains(digest));
    }
}
