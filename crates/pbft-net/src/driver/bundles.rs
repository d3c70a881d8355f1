//! Checks and journals bundles, and passes them to the replica.

use jurat_pbft::{RequestDigest, Wanted, internal::Source};

use super::{Driver, millis};
use crate::{
    Counter, Role, StopReason,
    bundle::{Bundle, BundleId},
    disk::Entry,
};

impl Driver {
    pub(super) fn on_bundle(&mut self, bundle: Bundle) -> Result<(), StopReason> {
        let may_wait = self.may_wait(&bundle.id);
        let is_needed = may_wait || self.replica.is_wanted(&bundle.id.digest);
        if !is_needed || self.pool.get(&bundle.id.digest).is_some() {
            self.counters.add(Counter::DroppedBundles);
            return Ok(());
        }
        let network = self.replica.council().network();
        let is_signed =
            self.state.roster.key(bundle.id.origin).is_some_and(|key| bundle.is_signed_by(key, network));
        // A quorum's verdict stands, even if this member runs a version with a stricter `validate`.
        let is_acceptable = is_signed
            && (self.replica.is_wanted_by_quorum(&bundle.id.digest) || self.state.is_valid(&bundle));
        if !is_acceptable {
            self.counters.add(Counter::InvalidFrames);
            return Ok(());
        }
        if may_wait {
            return self.submit(bundle);
        }
        self.hold(&bundle);
        self.replica.supply_bodies(self.now(), &[(bundle.id.digest, bundle.size())]);
        self.process_ready()
    }

    /// Returns true if a bundle can still be applied, and is within its origin's quota.
    pub(super) fn may_wait(&self, id: &BundleId) -> bool {
        self.role() == Role::Member
            && self.state.roster.is_fresh(id)
            && self.pool.has_capacity_for(id.origin, self.replica.council().size())
    }

    /// Makes a valid bundle wait to be ordered.
    pub(super) fn submit(&mut self, bundle: Bundle) -> Result<(), StopReason> {
        let now = self.now();
        self.hold(&bundle);
        self.replica.submit(now, &[(Source::Member(bundle.id.origin), bundle.id.digest, bundle.size())]);
        self.pool.mark_waiting(bundle, now.elapsed + millis(self.settings.view_timeout) / 3);
        self.process_ready()
    }

    /// Journals a bundle, which must precede any vote for it.
    fn hold(&mut self, bundle: &Bundle) {
        if self.pool.insert(bundle.clone()) {
            self.writer.append(Entry::Bundle(bundle.clone()));
        }
    }

    pub(super) fn bundle(&self, digest: &RequestDigest) -> Option<&Bundle> {
        self.pool.get(digest).or_else(|| self.history.bundle(digest))
    }

    /// Gives the replica those of the wanted bundles that are here, and plans to fetch the others.
    pub(super) fn find_bundles(&mut self, wanted: Wanted) {
        let mut found = Vec::new();
        for digest in wanted.requests {
            match self.bundle(&digest).cloned() {
                Some(bundle) => {
                    self.hold(&bundle);
                    found.push((digest, bundle.size()));
                }
                None => self.plan_fetch(wanted.ask, digest),
            }
        }
        if !found.is_empty() {
            self.replica.supply_bodies(self.now(), &found);
        }
    }
}
