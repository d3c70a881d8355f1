//! Cancels a bundle that too few members accept, and finds the update that they refuse.
//!
//! No frame says that a bundle was refused. But links keep their order, so a member that was sent a bundle, and then
//! responds to a request for it without it, has dropped it. This is a *probe*. A member that has the bundle
//! responds with all of it, which a slow link can't afford. So a *ping*, a request for a bundle that does not exist, first
//! shows when the member got it, and the member then has time to announce or order it.
//!
//! The origin cancels a bundle by signing an empty one with the same counter. Members apply only the first of the two that
//! is ordered, so once the empty one is applied, the calls can be sent again in smaller bundles.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
};

use jurat_crypto::Digest;
use jurat_pbft::{Council, ReplicaId, RequestDigest};

use super::{
    Driver,
    calls::{Call, Calls, Flight, MAX_IN_FLIGHT},
    millis,
    peers::MAX_PENALTY,
};
use crate::{Counter, Error, StopReason, bundle::BundleId};

/// Number of parts into which a cancelled bundle is divided. Two rounds isolate any update.
const PARTS: usize = 16;
/// Number of refusals after which a call fails. Members that are behind may drop a valid bundle, but not again right
/// after they have ordered its cancellation.
const MAX_REFUSALS: u8 = 2;

/// A member's attitude to one of this member's bundles.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stance {
    Holds,
    Lacks,
}

/// The fate of a bundle at the other members.
pub(super) struct Probes {
    stances: BTreeMap<ReplicaId, Stance>,
    /// The time at which each member has responded to the ping.
    reached_at: BTreeMap<ReplicaId, u64>,
    /// The members that have asked for the bundle. A member does that if it has dropped a bundle unchecked, but not if it
    /// has refused it.
    requesters: BTreeSet<ReplicaId>,
    pub(super) sent_at: u64,
    next_at: u64,
    /// Digest of the empty bundle, once that was sent.
    pub(super) cancellation: Option<RequestDigest>,
}

impl Probes {
    pub(super) const fn new(now: u64, view_timeout: u64) -> Self {
        Self {
            stances: BTreeMap::new(),
            reached_at: BTreeMap::new(),
            requesters: BTreeSet::new(),
            sent_at: now,
            next_at: now + view_timeout / 6,
            cancellation: None,
        }
    }

    fn is_open(&self, member: ReplicaId) -> bool {
        self.cancellation.is_none() && self.stances.get(&member) != Some(&Stance::Holds)
    }

    fn count_refusers(&self, council: &Council) -> usize {
        let lacking = council.members().filter(|member| self.stances.get(member) == Some(&Stance::Lacks));
        lacking.filter(|member| !self.requesters.contains(member)).count()
    }
}

/// Returns the digest that the ping for a bundle requests.
fn ping_for(bundle: &BundleId) -> RequestDigest {
    RequestDigest(Digest::of(bundle.digest.0.as_bytes()))
}

/// Calls that form a bundle again.
pub(super) struct Retry {
    pub(super) calls: Vec<Call>,
    due_at: u64,
    /// Set once the cancellation is durable. Before that, a crash could still let the cancelled bundle win.
    durable: Arc<OnceLock<()>>,
}

impl Retry {
    pub(super) fn is_due(&self, now: u64) -> bool {
        self.due_at <= now && self.durable.get().is_some()
    }
}

impl Calls {
    pub(super) fn needs_probe(&self, member: ReplicaId, digest: &RequestDigest) -> bool {
        self.in_flight.values().any(|Flight { bundle, probes, .. }| {
            probes.is_open(member) && (bundle.id.digest == *digest || ping_for(&bundle.id) == *digest)
        })
    }

    pub(super) fn note_holder(&mut self, member: ReplicaId, id: &BundleId) {
        if let Some(flight) = self.in_flight.get_mut(&id.counter)
            && flight.bundle.id.digest == id.digest
        {
            flight.probes.stances.insert(member, Stance::Holds);
        }
    }

    pub(super) fn note_requests(&mut self, member: ReplicaId, digests: &[RequestDigest]) {
        for flight in self.in_flight.values_mut().filter(|flight| digests.contains(&flight.bundle.id.digest))
        {
            flight.probes.requesters.insert(member);
        }
    }

    /// Forgets the stances of a member with a new link. It may have restarted with another version.
    pub(super) fn forget_stances_of(&mut self, member: ReplicaId) {
        for flight in self.in_flight.values_mut() {
            flight.probes.stances.remove(&member);
            flight.probes.reached_at.remove(&member);
        }
    }
}

impl Driver {
    pub(super) fn probe_overdue(&mut self) {
        let now = self.elapsed();
        let timeout = millis(self.settings.view_timeout);
        let mut probes = Vec::new();
        for flight in self.calls.in_flight.values_mut().filter(|flight| flight.probes.next_at <= now) {
            flight.probes.next_at = now + timeout / 2;
            let council = self.replica.council();
            let members = self.peers.live_links(council).filter_map(|link| council.id_of(&link.key));
            for member in members.filter(|member| flight.probes.is_open(*member)) {
                // A member that is ahead may have ordered the bundle. One that holds it announces it after a third of the timeout.
                let is_ahead = self
                    .replica
                    .status_of(member)
                    .is_some_and(|status| status.executed > self.replica.executed());
                match flight.probes.reached_at.get(&member) {
                    None => probes.push((member, ping_for(&flight.bundle.id))),
                    Some(at) if now >= at + timeout / 3 && !is_ahead => {
                        probes.push((member, flight.bundle.id.digest));
                    }
                    Some(_) => {}
                }
            }
        }
        for (member, digest) in probes {
            self.plan_fetch(member, digest);
        }
    }

    /// Handles the end of a member's response to a request for these bundles.
    pub(super) fn on_probed(
        &mut self,
        member: ReplicaId,
        requested: &BTreeSet<RequestDigest>,
    ) -> Result<(), StopReason> {
        let mut dropped = Vec::new();
        for (counter, flight) in &mut self.calls.in_flight {
            if requested.contains(&ping_for(&flight.bundle.id)) {
                flight.probes.reached_at.entry(member).or_insert(self.clock.elapsed());
            }
            if requested.contains(&flight.bundle.id.digest) && flight.probes.is_open(member) {
                flight.probes.stances.insert(member, Stance::Lacks);
                flight.is_pipelined = false;
                dropped.push(*counter);
            }
        }
        for counter in dropped {
            if self.calls.in_flight.get(&counter).is_some_and(|flight| self.is_hopeless(flight)) {
                self.cancel(counter)?;
            }
        }
        Ok(())
    }

    /// Returns true if the connected members that may accept a bundle are no quorum. A liar may claim to accept it, so
    /// one that a member has dropped is also given up after two terms. Until then, a primary that only waits for the
    /// cancellation is replaced. The present term is no measure: it doubles with each view that the bundle stalls.
    fn is_hopeless(&self, flight: &Flight) -> bool {
        let council = self.replica.council();
        let may_accept = |member: &ReplicaId| {
            let stance = flight.probes.stances.get(member);
            self.replica.is_connected(*member) && stance.is_none_or(|stance| *stance == Stance::Holds)
        };
        let lacks_quorum = council.members().filter(may_accept).count() + 1 < council.quorum();
        let is_overdue = self.elapsed() > flight.probes.sent_at + 2 * self.usual_term;
        // The empty bundle of a read is its own cancellation.
        !flight.callers.is_empty() && self.replica.has_quorum() && (lacks_quorum || is_overdue)
    }

    /// Cancels an overdue bundle from an earlier start. No caller waits for it, and others may refuse it for ever.
    pub(super) fn cancel_if_orphaned(&mut self, id: &BundleId) -> Result<(), StopReason> {
        let is_orphan = id.origin == self.replica.id() && id.counter < self.calls.first_counter;
        // A liar can announce any number of bundles that never existed.
        if is_orphan
            && self.may_wait(id)
            && !id.is_empty()
            && self.pool.waiting_of(id.origin).filter(|bundle| bundle.id.is_empty()).count() < MAX_IN_FLIGHT
        {
            self.cancel(id.counter)?;
        }
        Ok(())
    }

    fn cancel(&mut self, counter: u128) -> Result<(), StopReason> {
        self.counters.add(Counter::CancelledBundles);
        let empty = self.sign_bundle(counter, &[]);
        if let Some(flight) = self.calls.in_flight.get_mut(&counter) {
            self.health.cancelled_at = Some(self.clock.elapsed());
            flight.probes.cancellation = Some(empty.id.digest);
        }
        self.send_bundle(empty)
    }

    /// Retries or fails the calls of a bundle whose cancellation was applied.
    pub(super) fn on_cancelled(&mut self, flight: Flight) {
        let council = self.replica.council();
        let refusers = flight.probes.count_refusers(council);
        // That takes more than f members, so liars can't make a valid update look invalid.
        let is_refused = refusers > council.size() - council.quorum();
        let operations = flight.bundle.parts().map(<[u8]>::to_vec);
        let mut calls: Vec<_> =
            operations.zip(flight.callers).map(|(operation, caller)| Call { operation, caller }).collect();

        let mut due_at = self.elapsed();
        if calls.len() == 1
            && let Some(mut call) = calls.pop()
        {
            call.caller.refusals += u8::from(refusers > 0);
            if !is_refused {
                // The pause varies, so that a valid update does not always share the penalty for an invalid one.
                due_at += MAX_PENALTY * (256 + u64::from(flight.bundle.id.digest.0.as_bytes()[0])) / 256;
            }
            // The outcome is known now, and would not be if the call timed out during a further attempt.
            let next_ends_at = due_at + 2 * (self.elapsed() - flight.probes.sent_at);
            let is_out_of_time = next_ends_at - call.caller.received_at > millis(self.settings.timeout);
            let is_final = call.caller.refusals == MAX_REFUSALS;
            if is_final || is_out_of_time {
                let error = if is_final && is_refused { Error::Refused } else { Error::Cancelled };
                return self.writer.when_durable(move || drop(call.caller.reply.send(Err(error))));
            }
            calls.push(call);
        }

        let durable = Arc::new(OnceLock::new());
        let part_len = calls.len().div_ceil(PARTS);
        while !calls.is_empty() {
            let calls = calls.drain(..part_len.min(calls.len())).collect();
            self.calls.retries.push_back(Retry { calls, due_at, durable: durable.clone() });
        }
        self.writer.when_durable(move || *durable.get_or_init(|| ()));
    }
}
