//! The bundles that wait to be ordered, or that an unexecuted batch names. All of them are in the journal.

use std::collections::{BTreeMap, HashSet, VecDeque};

use jurat_pbft::{ReplicaId, RequestDigest};

use crate::bundle::{Bundle, BundleId};

/// Maximum number of one member's waiting bundles.
pub(crate) const QUOTA_BUNDLES: usize = 32;
/// Maximum size of all waiting bundles, in bytes. Each member has an equal share, which its last bundle may exceed.
const QUOTA_BYTES: usize = 32 << 20;

struct Waiting {
    bundle: Bundle,
    announce_at: u64,
}

#[derive(Default)]
pub(crate) struct Pool {
    bundles: BTreeMap<RequestDigest, Bundle>,
    waiting: BTreeMap<ReplicaId, Vec<Waiting>>,
    /// Each member's latest bundles that the state machine has rejected, oldest first.
    refused: BTreeMap<ReplicaId, VecDeque<RequestDigest>>,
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

    /// Returns true if a bundle is not cancelled, and is within its origin's quota or takes another's place.
    pub(crate) fn admits(&self, id: &BundleId, members: usize) -> bool {
        let lane = || self.waiting_of(id.origin);
        let has_capacity =
            lane().count() < QUOTA_BUNDLES && lane().map(Bundle::size).sum::<usize>() < QUOTA_BYTES / members;
        match self.rival_of(id) {
            Some(rival) => !rival.is_empty() && (has_capacity || id.is_empty()),
            None => has_capacity,
        }
    }

    /// Returns another waiting bundle with the same origin and counter.
    pub(crate) fn rival_of(&self, id: &BundleId) -> Option<&BundleId> {
        let mut lane = self.waiting_of(id.origin).map(|other| &other.id);
        lane.find(|other| other.counter == id.counter && other.digest != id.digest)
    }

    /// Remembers that a bundle is invalid, so that it is not fetched again at each announcement.
    pub(crate) fn refuse(&mut self, id: &BundleId) {
        let refused = self.refused.entry(id.origin).or_default();
        if refused.len() == QUOTA_BUNDLES {
            refused.pop_front();
        }
        refused.push_back(id.digest);
    }

    pub(crate) fn is_refused(&self, digest: &RequestDigest) -> bool {
        self.refused.values().any(|refused| refused.contains(digest))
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
