//! Checks and journals bundles, and passes them to the replica.

use jurat_pbft::{ReplicaId, RequestDigest, Source, Wanted};

use super::{Driver, millis};
use crate::{
    Counter, Role, StopReason,
    bundle::{Bundle, BundleId},
    disk::Entry,
};

impl Driver {
    pub(super) fn on_bundle(&mut self, from: ReplicaId, bundle: Bundle) -> Result<(), StopReason> {
        let BundleId { origin, digest, .. } = bundle.id;
        self.calls.note_holder(from, &bundle.id);
        let may_wait = self.may_wait(&bundle.id);
        let is_needed = (may_wait || self.replica.is_wanted(&digest))
            && self.pool.get(&digest).is_none()
            && !self.refuses(&digest);
        let key = match self.state.roster.key(origin) {
            Some(key) if is_needed && !self.is_penalised(from) => *key,
            _ => {
                self.counters.add(Counter::DroppedBundles);
                return Ok(());
            }
        };
        if !bundle.is_signed_by(&key, self.replica.council().network()) {
            self.penalise(from);
            return Ok(());
        }
        if !self.replica.is_wanted_by_quorum(&digest) && !self.state.is_valid(&bundle) {
            self.note_refusal(key);
            self.pool.refuse(&bundle.id);
            self.penalise(from);
            return Ok(());
        }
        if may_wait {
            return self.submit(bundle);
        }
        self.supply(&bundle);
        self.process_ready()
    }

    /// Returns true if a bundle is known to be invalid. A quorum's verdict stands, even if this member runs a version with
    /// a stricter `validate`.
    pub(super) fn refuses(&self, digest: &RequestDigest) -> bool {
        self.pool.is_refused(digest) && !self.replica.is_wanted_by_quorum(digest)
    }

    /// Returns true if a bundle can still be applied, and is within its origin's quota.
    pub(super) fn may_wait(&self, id: &BundleId) -> bool {
        self.role() == Role::Member
            && self.state.roster.is_fresh(id)
            && self.pool.admits(id, self.replica.council().size())
    }

    /// Makes a valid bundle wait to be ordered.
    pub(super) fn submit(&mut self, bundle: Bundle) -> Result<(), StopReason> {
        let now = self.now();
        // A primary that proposed the cancelled bundle again would get too few votes for its whole batch.
        if self.pool.rival_of(&bundle.id).is_some() && bundle.id.is_empty() {
            let BundleId { origin, counter, .. } = bundle.id;
            let cancelled =
                self.pool.withdraw(|other| (other.id.origin, other.id.counter) == (origin, counter));
            self.replica.withdraw_all(&cancelled);
        }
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
        for digest in wanted.requests {
            // The replica stops wanting a proposal's bundles once they exceed a batch, which bounds the journal's growth.
            if !self.replica.is_wanted(&digest) {
                continue;
            }
            match self.bundle(&digest).cloned() {
                Some(bundle) => self.supply(&bundle),
                None => self.plan_fetch(wanted.ask, digest),
            }
        }
    }

    /// Gives the replica a bundle for a batch, without making it wait to be ordered.
    fn supply(&mut self, bundle: &Bundle) {
        self.hold(bundle);
        self.replica.supply_bodies(self.now(), &[(bundle.id.digest, bundle.size())]);
    }
}
