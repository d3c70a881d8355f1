//! Lanes and limits on proposals, for an application that knows which member submitted each request.
//!
//! Each member has a lane, and the primary fills batches from all lanes alike, so that one member's flood does not
//! delay the others. None of this affects safety: it at most withholds a Prepare.

use alloc::vec::Vec;

use super::{Refusal, Replica};
use crate::{Now, RequestDigest, Sequence, requests::Source};

/// # Fair ordering
///
/// An application that knows which member submitted each request can give each member a lane. The primary fills batches from all
/// lanes alike, so that one member's flood does not delay the others.
impl Replica {
    /// Like a step with [`Input::Requests`](super::Input::Requests), with the lane of each request. The
    /// application has sent this replica's own requests to all members.
    pub fn submit(&mut self, now: Now, requests: &[(Source, RequestDigest, usize)]) {
        self.begin_step(now);
        for (source, digest, size) in requests {
            self.requests.insert(*source, *digest, *size, self.term_clock());
        }
        self.on_held(&requests.iter().map(|(_, digest, size)| (*digest, *size)).collect::<Vec<_>>());
        self.end_step();
    }

    /// Adds a waiting request to the lane of a member that has sent it too, unless that lane holds `max_len` requests.
    /// It keeps its other places. So a faulty member can neither bury a request by sending it first, nor
    /// take it out of a lane by sending it later.
    pub fn claim(&mut self, source: Source, digest: RequestDigest, max_len: usize) {
        self.requests.claim(source, digest, max_len, self.term_clock());
    }

    /// Takes a step with bodies that batches lack, each with its size. Their requests don't wait to be ordered.
    pub fn supply_bodies(&mut self, now: Now, bodies: &[(RequestDigest, usize)]) {
        self.begin_step(now);
        self.on_held(bodies);
        self.end_step();
    }

    /// Like [`Input::Withdrawn`](super::Input::Withdrawn) for each request, without steps that could propose some.
    pub fn withdraw_all(&mut self, requests: &[RequestDigest]) {
        for request in requests {
            self.requests.withdraw(request);
        }
    }

    /// Like [`withdraw_all`](Self::withdraw_all), for bodies that undelivered batches may name. Those lack them again.
    pub fn lose_bodies(&mut self, lost: &alloc::collections::BTreeSet<RequestDigest>) {
        for request in lost {
            self.requests.withdraw(request);
        }
        for (_, slot) in self.slots.range_mut(self.delivered.next()..) {
            slot.lose_bodies(lost);
        }
    }

    /// Like [`is_wanted`](Self::is_wanted), but only for batches that a quorum has prepared or committed. The
    /// application must accept such a body, whatever it thinks of it.
    #[must_use]
    pub fn is_wanted_by_quorum(&self, digest: &RequestDigest) -> bool {
        let inherited = self.slots.values().filter_map(|slot| slot.proposal.as_ref()).filter(|p| p.inherited);
        let inherited = inherited.map(|p| (p.vote.statement.sequence, p.vote.statement.batch));
        let called = self.valid_calls().flat_map(|call| &call.statement.prepared);
        let prepared = inherited.chain(called.map(|certificate| (certificate.sequence, certificate.batch)));
        let mut missing =
            prepared.filter_map(|(sequence, batch)| self.slots.get(&sequence)?.missing.get(&batch));
        self.is_wanted_for_decision(digest) || missing.any(|missing| missing.contains(digest))
    }

    /// Returns the requests whose bodies must be kept for undelivered batches. A proposal that is too large, or whose
    /// size is still unchecked, keeps none: a primary could fill the whole window with such proposals.
    pub fn named_requests(&self) -> impl Iterator<Item = &RequestDigest> {
        self.slots.range(self.delivered.next()..).flat_map(|(_, slot)| slot.needed_requests())
    }

    /// Returns the highest sequence that this replica has executed, or that f + 1 members report. Liars can't raise it.
    #[must_use]
    pub fn reached(&self) -> Sequence {
        let mut reported: Vec<_> =
            self.council.members().filter_map(|id| Some(self.status_of(id)?.executed)).collect();
        reported.sort_unstable_by(|a, b| b.cmp(a));
        reported.get(self.council.max_faulty()).map_or(self.executed, |reported| self.executed.max(*reported))
    }

    /// Returns the last sequence whose new proposal may bring in bodies now. A backup may be behind the primary, so it
    /// allows twice the batches in flight.
    pub(super) fn last_open(&self) -> Sequence {
        self.delivered.plus(self.config.max_in_flight.saturating_mul(2))
    }

    /// Refuses a new proposal if the bodies that have arrived exceed a batch. Returns true if it did.
    pub(super) fn refuse_oversized(&mut self, sequence: Sequence) -> bool {
        let limit = self.config.max_batch_bytes;
        let is_refused = self.slots.get_mut(&sequence).is_some_and(|slot| slot.refuse_above(limit));
        if is_refused {
            self.refuse(Refusal::BadBatch);
        }
        is_refused
    }
}
