//! Collects a quorum's signatures on the outputs of this member's bundles, and makes receipts of them.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
};

use jurat_crypto::Signature;
use jurat_pbft::{ReplicaId, Sequence};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::{Call, Driver};
use crate::{
    Counter, Error, Receipt, Role,
    frame::Frame,
    output_tree::{Branch, OutputTree},
    receipt::{Outcome, SignedOutcome},
};

/// Maximum number of bundles that wait for signatures. A further one ends the wait of the oldest.
pub(super) const MAX_OPEN: usize = 256;

/// The channel for a receipt. Its caller first waits for the commit, which returns once the batch is durable here. Dropping it
/// tells the caller that no quorum has signed.
pub(crate) type ReceiptReply = oneshot::Sender<Receipt>;

/// The signatures for one bundle.
#[derive(Default)]
struct Collection {
    /// The responses that are not verified yet. They may arrive before this member has applied the bundle.
    responses: BTreeMap<ReplicaId, Option<Signature>>,
    signatures: BTreeMap<ReplicaId, Signature>,
    /// The members that have declined, or signed something else.
    dissenters: BTreeSet<ReplicaId>,
    outcome: Option<Outcome>,
    callers: Vec<(ReceiptReply, Branch)>,
}

#[derive(Default)]
pub(super) struct Receipts {
    /// The calls that wait until a quorum is known to sign. Until then, they can fail with a known outcome.
    pub(super) held: Vec<(Call, OwnedSemaphorePermit)>,
    /// The collections by their bundles' counters.
    open: BTreeMap<u128, Collection>,
}

impl Receipts {
    pub(super) fn is_needed(&self) -> bool {
        !self.held.is_empty() || !self.open.is_empty()
    }

    pub(super) fn is_open(&self, counter: u128) -> bool {
        self.open.contains_key(&counter)
    }

    pub(super) fn open_counters(&self) -> impl Iterator<Item = u128> {
        self.open.keys().copied()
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
            refusers += usize::from(
                signs == Some(false) || council.key(member).is_some_and(|key| self.seems_old(key)),
            );
        }
        if self.settings.receipts.is_none() || refusers > council.size() - council.quorum() {
            for (call, _permit) in self.receipts.held.drain(..) {
                let _ = call.caller.reply.send(Err(Error::NoReceipts));
            }
        } else if signers >= council.quorum() || self.role() == Role::Replaced {
            self.calls.queue.extend(self.receipts.held.drain(..));
        }
    }

    /// Asks for signatures on the outputs of a bundle, which must be sent after this.
    pub(super) fn request_signatures(&mut self, counter: u128) {
        if self.receipts.open.len() >= MAX_OPEN
            && let Some(oldest) = self.receipts.open.iter().find(|(_, open)| open.outcome.is_some())
        {
            self.give_up(*oldest.0);
        }
        self.receipts.open.insert(counter, Collection::default());
        let frame = Frame::FetchSignature(counter).encode();
        for peer in self.peers.linked.values() {
            if peer.exchange.has_announced && peer.exchange.peer_signs != Some(false) {
                peer.link.send(&frame);
            }
        }
    }

    pub(super) fn on_signature(&mut self, from: ReplicaId, counter: u128, signature: Option<Signature>) {
        if let Some(open) = self.receipts.open.get_mut(&counter) {
            open.responses.insert(from, signature);
            self.collect(counter);
        }
    }

    /// Gives each caller of a bundle that was just applied its branch.
    pub(super) fn on_own_outcome(&mut self, counter: u128, outcome: Outcome, mut tree: OutputTree<'_>) {
        let Some(open) = self.receipts.open.get_mut(&counter) else { return };
        let Some(flight) = self.calls.in_flight.get_mut(&counter) else { return };
        for (index, caller) in flight.callers.iter_mut().enumerate() {
            if let Some(reply) = caller.receipt.take()
                && let Some(branch) = tree.take_branch(index)
            {
                open.callers.push((reply, branch));
            }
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
        for (member, response) in mem::take(&mut open.responses) {
            let has_responded = open.signatures.contains_key(&member) || open.dissenters.contains(&member);
            if has_responded || !council.contains(member) || open.signatures.len() == council.quorum() {
                continue;
            }
            match response.filter(|signature| outcome.verify(council, member, signature).is_ok()) {
                Some(signature) => drop(open.signatures.insert(member, signature)),
                None => drop(open.dissenters.insert(member)),
            }
        }
        if open.signatures.len() == council.quorum() {
            let links =
                self.chain.links_from(Sequence(0)).take_while(|link| link.sequence() < outcome.sequence);
            let signatures = mem::take(&mut open.signatures).into_iter().collect();
            let shared = Arc::new(SignedOutcome { links: links.cloned().collect(), outcome, signatures });
            for (reply, branch) in open.callers.drain(..) {
                let _ = reply.send(Receipt { bundle: shared.clone(), branch });
            }
            self.receipts.open.remove(&counter);
        } else if open.dissenters.len() > council.size() - council.quorum() {
            self.give_up(counter);
        }
    }

    fn give_up(&mut self, counter: u128) {
        self.counters.add(Counter::UncertifiedBundles);
        self.receipts.open.remove(&counter);
    }

    /// Drops the calls and collections for which nobody waits any more.
    pub(super) fn sweep_receipts(&mut self) {
        self.receipts.held.retain(|(call, _)| !call.caller.reply.is_closed());
        self.receipts.open.retain(|counter, open| {
            let is_awaited = open.callers.iter().any(|(reply, _)| !reply.is_closed());
            if !is_awaited && open.outcome.is_some() {
                self.counters.add(Counter::UncertifiedBundles);
            }
            is_awaited || self.calls.in_flight.contains_key(counter)
        });
    }
}
