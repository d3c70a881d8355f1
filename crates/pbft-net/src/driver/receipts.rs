//! Collects a quorum's signatures on the outputs of this member's bundles, and makes receipts of them.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
};

use jurat_crypto::Signature;
use jurat_pbft::{Decision, ReplicaId, Sequence};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::{Call, Driver, is_former, millis, peers::Peer};
use crate::{
    Counter, Error, Missing, Receipt, Role, Shortfall, VerifyingKey,
    bundle::Bundle,
    frame::Frame,
    link::LinkId,
    machine::AnyOutput,
    output_tree::{Branch, Leaves},
    receipt::{Outcome, SignedOutcome},
};

/// Number of bundles that wait for signatures at which further calls for receipts are held back.
pub(super) const MAX_OPEN: usize = 256;

/// The channel for a receipt. Its caller first waits for the commit, which returns once the batch is durable here.
pub(crate) type ReceiptReply = oneshot::Sender<Result<Receipt, Shortfall>>;

/// The signatures for one bundle.
#[derive(Default)]
struct BundleSignatures {
    began_at: u64,
    /// The responses that are not verified yet. They may arrive before this member has applied the bundle.
    responses: BTreeMap<VerifyingKey, Option<Signature>>,
    signatures: BTreeMap<ReplicaId, Signature>,
    /// The members that have declined, or signed something else.
    dissenters: BTreeSet<ReplicaId>,
    /// Number of those that have signed something else.
    disputes: usize,
    outcome: Option<Outcome>,
    callers: Vec<(ReceiptReply, Branch)>,
}

#[derive(Default)]
pub(super) struct Receipts {
    /// The calls that wait until a quorum is known to sign, and keeps up. Until then, they can fail with a known outcome.
    pub(super) held: Vec<(Call, OwnedSemaphorePermit)>,
    /// The collections by their bundles' counters.
    open: BTreeMap<u128, BundleSignatures>,
}

impl Receipts {
    /// Returns the earliest time since which a call waits for signers or signatures.
    pub(super) fn waiting_since(&self) -> Option<u64> {
        let held = self.held.first().map(|(call, _)| call.caller.received_at);
        held.into_iter().chain(self.open.values().next().map(|open| open.began_at)).min()
    }

    #[cfg(any(test, feature = "testing"))]
    pub(super) fn collections(&self) -> usize {
        self.open.len()
    }

    /// Returns the number of calls that wait for signers or signatures.
    pub(super) fn calls(&self) -> usize {
        self.held.len() + self.open.values().map(|open| open.callers.len()).sum::<usize>()
    }
}

impl Driver {
    pub(super) fn serve_receipts(&mut self) {
        if self.settings.receipts.is_some() {
            self.announce_where_due();
            self.send_signatures();
        }
        if self.receipts.held.is_empty() {
            return;
        }
        let council = self.chain.last();
        let mut signers = 1;
        let mut refusers = 0;
        for member in council.members() {
            let signs = self.peers.member(member).and_then(|peer| peer.exchange.peer_signs);
            signers += usize::from(signs == Some(true));
            refusers += usize::from(signs == Some(false));
        }
        let can_submit = signers >= council.quorum() && self.receipts.open.len() < MAX_OPEN;
        if self.settings.receipts.is_none() || refusers > council.size() - council.quorum() {
            self.refuse_held(u64::MAX);
        } else if can_submit || self.role() == Role::Replaced {
            self.calls.queue.extend(self.receipts.held.drain(..));
        }
    }

    /// Fails the held calls that have arrived before a time.
    fn refuse_held(&mut self, before: u64) {
        for (call, _permit) in self.receipts.held.extract_if(.., |(call, _)| call.caller.received_at < before)
        {
            let _ = call.caller.reply.send(Err(Error::NoReceipts));
        }
    }

    /// Asks for signatures on the outputs of a bundle, which must be sent after this.
    pub(super) fn request_signatures(&mut self, counter: u128) {
        let collection = BundleSignatures { began_at: self.elapsed(), ..BundleSignatures::default() };
        let frame = Frame::FetchSignature(counter).encode();
        for peer in self.peers.linked.values().filter(|peer| self.may_sign(peer, &collection)) {
            peer.link.send(&frame);
        }
        self.receipts.open.insert(counter, collection);
    }

    /// Sends the open requests on a link whose announcement has just been sent.
    pub(super) fn repeat_requests(&self, link: LinkId) {
        let Some(peer) = self.peers.linked.get(&link) else { return };
        for (counter, _) in self.receipts.open.iter().filter(|(_, open)| self.may_sign(peer, open)) {
            peer.link.send(&Frame::FetchSignature(*counter).encode());
        }
    }

    /// Returns true if a peer is to be asked for its signature. A replaced key learns of nothing that came later.
    fn may_sign(&self, peer: &Peer, collection: &BundleSignatures) -> bool {
        let was_member =
            |id| collection.outcome.is_some_and(|it| self.chain.council_at(it.sequence).contains(id));
        let is_eligible = peer.id.is_none_or(|id| !is_former(&self.chain, id) || was_member(id));
        is_eligible && peer.exchange.has_announced && peer.exchange.peer_signs != Some(false)
    }

    pub(super) fn on_signature(&mut self, from: VerifyingKey, counter: u128, signature: Option<Signature>) {
        if let Some(open) = self.receipts.open.get_mut(&counter) {
            open.responses.insert(from, signature);
            self.collect(counter);
        }
    }

    /// Signs the outputs of one of this member's bundles, if a caller wants a receipt, and keeps those callers' branches.
    pub(super) fn certify(&mut self, decision: &Decision, bundle: &Bundle, outputs: &[AnyOutput]) {
        let counter = bundle.id.counter;
        let Some(encoder) = self.settings.receipts else { return };
        let Some(open) = self.receipts.open.get_mut(&counter) else { return };
        let Some(flight) = self.calls.in_flight.get_mut(&counter) else { return };
        let mut leaves = Leaves::new(encoder, &bundle.signature);
        let mut wanted = Vec::new();
        let calls = (0..=u8::MAX).zip(bundle.operations()).zip(outputs.iter().zip(&mut flight.callers));
        for ((index, operation), (output, caller)) in calls {
            let update = operation.and_then(|operation| operation.update());
            let output = leaves.push(update, output);
            let Some(reply) = caller.receipt.take() else { continue };
            match update.zip(output) {
                Some((update, output)) if (encoder.decodes)(&output) => {
                    wanted.push((reply, index, update, output));
                }
                _ => drop(reply.send(Err(Shortfall::Encoding))),
            }
        }
        // A cancellation has no leaves, and its callers try again.
        let Some(tree) = leaves.into_tree() else { return };
        let Some(outcome) = Outcome::new(decision, &bundle.id.digest, tree.root) else { return };
        for (reply, index, update, output) in wanted {
            open.callers.push((reply, tree.branch(index, update.to_vec(), output)));
        }
        let signature = outcome.sign(&self.settings.key, self.chain.council_at(outcome.sequence));
        open.signatures.insert(self.replica.id(), signature);
        open.outcome = Some(outcome);
        self.collect(counter);
    }

    /// Verifies new responses, and ends the collection once it has a quorum or can't get one.
    fn collect(&mut self, counter: u128) {
        let Some(open) = self.receipts.open.get_mut(&counter) else { return };
        let Some(outcome) = open.outcome else { return };
        let council = self.chain.council_at(outcome.sequence);
        for (key, response) in mem::take(&mut open.responses) {
            let Some(member) = council.id_of(&key) else { continue };
            let has_responded = open.signatures.contains_key(&member) || open.dissenters.contains(&member);
            if has_responded || open.signatures.len() == council.quorum() {
                continue;
            }
            if let Some(signature) = response {
                if outcome.verify(council, member, &signature).is_ok() {
                    open.signatures.insert(member, signature);
                    continue;
                }
                open.disputes += 1;
                self.health.dispute = Some((key, self.clock.elapsed()));
            }
            open.dissenters.insert(member);
        }

        let spare = council.size() - council.quorum();
        let result = if open.signatures.len() == council.quorum() {
            let links =
                self.chain.links_from(Sequence(0)).take_while(|link| link.sequence() < outcome.sequence);
            let signatures = mem::take(&mut open.signatures).into_iter().collect();
            Ok(Arc::new(SignedOutcome { links: links.cloned().collect(), outcome, signatures }))
        } else if open.dissenters.len() > spare {
            self.counters.add(Counter::UncertifiedBundles);
            Err(if open.disputes > spare { Shortfall::Disputed } else { Shortfall::Unsigned })
        } else {
            return;
        };
        for (reply, branch) in open.callers.drain(..) {
            let _ = reply.send(result.clone().map(|bundle| Receipt { bundle, branch }));
        }
        self.receipts.open.remove(&counter);
    }

    /// Drops the calls and collections for which nobody waits any more.
    pub(super) fn sweep_receipts(&mut self) {
        self.receipts.held.retain(|(call, _)| !call.caller.reply.is_closed());
        // The outcome of a held call is known, and would not be once it had timed out.
        if self.missing() == Some(Missing::Signers) {
            self.refuse_held(self.elapsed().saturating_sub(millis(self.settings.timeout) / 4 * 3));
        }
        self.receipts.open.retain(|counter, open| {
            let is_awaited = open.callers.iter().any(|(reply, _)| !reply.is_closed());
            if !is_awaited && open.outcome.is_some() {
                self.counters.add(Counter::UncertifiedBundles);
            }
            is_awaited || self.calls.in_flight.contains_key(counter)
        });
    }
}
