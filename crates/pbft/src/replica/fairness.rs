//! Fair ordering, for an application that knows which member submitted each request.
//!
//! Each member has a lane. The primary fills batches from all lanes alike, and backups [time](super::progress) each
//! lane. A faulty member may give a request to one backup alone, so its timer starts only once that backup has
//! forwarded it. All of this is local: it changes no message, and at most delays or withholds a Prepare.
//!
//! The public methods are for `jurat-member`, and are not a stable interface.

use alloc::{collections::BTreeSet, vec::Vec};

use super::{Refusal, Replica};
use crate::{
    Now, ReplicaId, RequestDigest, Sequence,
    requests::{Amount, Lane},
};

/// The head of a lane is a full batch divided by this number.
const HEADS_IN_A_BATCH: usize = 4;

impl Replica {
    /// Makes this replica hold the primary to its own `max_batch_bytes`, and to twice its `max_in_flight`. No honest
    /// member may have larger batches.
    #[doc(hidden)]
    pub const fn limit_proposals(&mut self) {
        self.limits_proposals = true;
    }

    /// Like a step with [`Input::Requests`](super::Input::Requests), with the member that submitted each request. The
    /// application has sent this replica's own requests to all members.
    #[doc(hidden)]
    pub fn submit(&mut self, now: Now, requests: &[(ReplicaId, RequestDigest, usize)]) {
        self.begin_step(now);
        for (source, digest, size) in requests {
            self.requests.insert(Some(*source), *digest, *size, self.now.elapsed, 0);
        }
        self.on_held(&requests.iter().map(|(_, digest, size)| (*digest, *size)).collect::<Vec<_>>());
        self.end_step();
    }

    /// Moves a waiting request to the lane of a member that has sent it too, if that halves its way. Otherwise a faulty
    /// member could bury the requests of others, by relaying them quickly behind its own flood.
    #[doc(hidden)]
    pub fn promote(&mut self, source: ReplicaId, digest: RequestDigest) {
        let length = self.requests.lanes.get(&Some(source)).map_or(0, Lane::len);
        let far = self.head().requests.max(2 * length);
        // A move must not stop a backup's timer.
        if self.requests.place_of(&digest).is_some_and(|place| place > far)
            && (self.primary() == self.voter.id || self.holds_back(&digest))
            && let Some(size) = self.requests.size_of(&digest)
        {
            self.requests.withdraw(&digest);
            self.requests.insert(Some(source), digest, size, self.now.elapsed, 0);
        }
    }

    /// Takes a step with bodies that batches lack, each with its size. Their requests don't wait to be ordered.
    #[doc(hidden)]
    pub fn supply_bodies(&mut self, now: Now, bodies: &[(RequestDigest, usize)]) {
        self.begin_step(now);
        self.on_held(bodies);
        self.end_step();
    }

    /// Like [`Input::Withdrawn`](super::Input::Withdrawn) for each request, without steps that could propose some.
    #[doc(hidden)]
    pub fn withdraw_all(&mut self, requests: &[RequestDigest]) {
        for request in requests {
            self.requests.withdraw(request);
        }
    }

    /// Takes a step that starts the timers of overdue requests, and returns those that must be sent to the primary.
    ///
    /// The head of a lane is due after `overdue` milliseconds. A busy primary nearly always has the rest already, so
    /// that follows only after one and a half timeouts, a batch for each call, and not while the lane is overloaded.
    #[doc(hidden)]
    pub fn forward(&mut self, now: Now, overdue: u64) -> Vec<RequestDigest> {
        self.begin_step(now);
        let mut due = if self.is_active() { self.take_overdue(overdue) } else { Vec::new() };
        if !due.is_empty() {
            let open =
                self.slots.range(self.delivered.next()..).filter_map(|(_, slot)| slot.accepted_batch());
            let proposed: BTreeSet<_> = open.flat_map(|batch| &batch.requests).collect();
            due.retain(|request| !proposed.contains(request));
        }
        self.end_step();
        due
    }

    fn take_overdue(&mut self, overdue: u64) -> Vec<RequestDigest> {
        let head = self.head();
        let rest = Amount { requests: self.config.max_batch_requests, ..head };
        let long_overdue = self.config.view_change_timeout.saturating_mul(3) / 2;

        let mut due = Vec::new();
        for lane in self.requests.lanes.values_mut() {
            if let Some(arrived_by) = self.now.elapsed.checked_sub(overdue) {
                due.extend(lane.forward(0, head, arrived_by));
            }
            if let Some(arrived_by) = self.now.elapsed.checked_sub(long_overdue)
                && lane.late_views <= self.council.max_faulty()
            {
                due.extend(lane.forward(lane.forwarded_below(), rest, arrived_by));
            }
        }
        due
    }

    const fn head(&self) -> Amount {
        Amount {
            requests: self.config.max_batch_requests.div_ceil(HEADS_IN_A_BATCH),
            bytes: self.config.max_batch_bytes / HEADS_IN_A_BATCH,
        }
    }

    /// Counts requests as forwarded if the primary was sent them already, or if there is no link to send them on.
    pub(super) fn skip_needless_forwarding(&mut self) {
        let has_link = self.is_connected(self.primary());
        for (source, lane) in &mut self.requests.lanes {
            if !has_link || source.is_none_or(|source| source == self.voter.id) {
                lane.forward_all();
            }
        }
    }

    /// Returns true if another member's request is worth sending again. Copies take this replica's lane and room at
    /// their receiver, so only the head of a lane is repeated.
    #[doc(hidden)]
    #[must_use]
    pub fn may_repeat(&self, digest: &RequestDigest) -> bool {
        !self.holds_back(digest)
            && self.requests.place_of(digest).is_none_or(|place| place < self.head().requests)
    }

    /// Returns true if one of this replica's own requests has waited for a timeout, although there is a quorum.
    #[doc(hidden)]
    #[must_use]
    pub fn is_backed_up(&self) -> bool {
        let own = self.requests.lanes.get(&Some(self.voter.id));
        own.is_some_and(|lane| lane.age(self.now.elapsed) >= self.config.view_change_timeout)
            && self.has_quorum()
    }

    /// Returns true if a request waits for its turn to be [forwarded](Self::forward).
    fn holds_back(&self, digest: &RequestDigest) -> bool {
        self.is_active() && self.requests.busy().any(|lane| lane.holds_back(digest))
    }

    /// Like [`is_wanted`](Self::is_wanted), but only for batches that a quorum has prepared or committed. The
    /// application must accept such a body, whatever it thinks of it.
    #[doc(hidden)]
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

    /// Returns the requests of all known batches that may still be delivered.
    #[doc(hidden)]
    pub fn named_requests(&self) -> impl Iterator<Item = &RequestDigest> {
        self.slots.range(self.delivered.next()..).flat_map(|(_, slot)| slot.requests())
    }

    /// Returns the highest sequence that this replica has executed, or that f + 1 members report. Liars can't raise it.
    #[doc(hidden)]
    #[must_use]
    pub fn reached(&self) -> Sequence {
        let mut reported: Vec<_> =
            self.council.members().filter_map(|id| Some(self.status_of(id)?.executed)).collect();
        reported.sort_unstable_by(|a, b| b.cmp(a));
        reported.get(self.council.max_faulty()).map_or(self.executed, |reported| self.executed.max(*reported))
    }

    /// Returns the last sequence whose new proposal may bring in bodies now. A backup may be behind the primary, so it
    /// allows twice the batches in flight.
    pub(super) fn last_open(&self) -> Option<Sequence> {
        self.limits_proposals.then(|| self.delivered.plus(self.config.max_in_flight.saturating_mul(2)))
    }

    /// Refuses a new proposal if the bodies that have arrived exceed a batch. Returns true if it did.
    pub(super) fn refuse_oversized(&mut self, sequence: Sequence) -> bool {
        let limit = self.config.max_batch_bytes;
        let is_refused = self.limits_proposals
            && self.slots.get_mut(&sequence).is_some_and(|slot| slot.refuse_above(limit));
        if is_refused {
            self.refuse(Refusal::BadBatch);
        }
        is_refused
    }
}
