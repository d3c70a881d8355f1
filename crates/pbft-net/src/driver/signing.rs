//! Signs the outputs of other members' bundles, on request.
//!
//! **Only requested bundles cost anything.** An origin sends its request ahead of the bundle, and links keep their order. So
//! a bundle that its origin has sent without one is not hashed. Any other is, as in a replay, because a request may follow.
//!
//! A node announces once on each link whether it signs, and sends requests only after that.

use std::collections::{BTreeMap, BTreeSet};

use jurat_pbft::{Decision, ReplicaId};

use super::{Driver, peers::Peers};
use crate::{
    Counter,
    bundle::{Bundle, BundleId},
    frame::Frame,
    link::LinkId,
    output_tree::Leaves,
    receipt::Outcome,
};

/// Maximum number of one member's outcomes that are kept, and likewise of its requests that wait.
const KEPT: usize = 1024;

/// The exchange about receipts on one link.
#[derive(Default)]
pub(super) struct Exchange {
    pub(super) has_announced: bool,
    /// True if the peer signs receipts. It is `None` until the peer's announcement arrives.
    pub(super) peer_signs: Option<bool>,
    /// The counters of the peer's bundles whose signatures it waits for.
    requests: BTreeSet<u128>,
    /// The counter of the peer's last request. Requests ascend, so none is signed twice on a link.
    last_request: u128,
    /// The highest counter up to which all of the peer's requests have arrived.
    requested_through: u128,
}

#[derive(Default)]
pub(super) struct Signing {
    /// The latest outcomes of each member's bundles, by counter.
    outcomes: BTreeMap<ReplicaId, BTreeMap<u128, Outcome>>,
}

impl Peers {
    /// Returns false if the origin of another member's bundle is known to want no signature for it.
    pub(super) fn may_request(&self, bundle: &Bundle) -> bool {
        self.member(bundle.id.origin).is_none_or(|peer| {
            let Exchange { requests, requested_through, .. } = &peer.exchange;
            bundle.id.counter > *requested_through || requests.contains(&bundle.id.counter)
        })
    }
}

impl Driver {
    /// Returns the number of other members' bundles whose outputs this one has hashed, and still keeps.
    #[cfg(test)]
    pub(crate) fn outcomes(&self) -> usize {
        self.signing.outcomes.values().map(BTreeMap::len).sum()
    }

    #[cfg(test)]
    pub(crate) fn outcome(&self, origin: ReplicaId, counter: u128) -> Option<&Outcome> {
        self.signing.outcomes.get(&origin)?.get(&counter)
    }

    /// Takes note of any frame, and handles announcements and requests. Those count even while this node has no state.
    pub(super) fn note_frame(&mut self, link: LinkId, frame: &Frame) {
        let Some(peer) = self.peers.linked.get_mut(&link) else { return };
        let exchange = &mut peer.exchange;
        match frame {
            Frame::SignsOutputs(signs) => {
                exchange.peer_signs = Some(*signs);
                self.announce(link);
            }
            Frame::FetchSignature(counter) if *counter > exchange.last_request => {
                exchange.last_request = *counter;
                exchange.requests.insert(*counter);
                if exchange.requests.len() > KEPT {
                    exchange.requests.pop_first();
                    self.counters.add(Counter::ThrottledResponses);
                }
            }
            Frame::Bundle(bundle) if exchange.peer_signs.is_some() && peer.id == Some(bundle.id.origin) => {
                exchange.requested_through = exchange.requested_through.max(bundle.id.counter);
            }
            _ => {}
        }
    }

    /// Announces on the new links.
    pub(super) fn announce_where_due(&mut self) {
        let new = self.peers.linked.values().filter(|peer| !peer.exchange.has_announced);
        for link in new.map(|peer| peer.link.id).collect::<Vec<_>>() {
            self.announce(link);
        }
    }

    fn announce(&mut self, link: LinkId) {
        let Some(peer) = self.peers.linked.get_mut(&link).filter(|peer| !peer.exchange.has_announced) else {
            return;
        };
        peer.exchange.has_announced = true;
        peer.link.send(&Frame::SignsOutputs(self.settings.receipts.is_some()).encode());
        self.repeat_requests(link);
    }

    /// Keeps the outcome of another member's bundle, for which that member may request a signature.
    pub(super) fn keep_outcome(&mut self, decision: &Decision, id: &BundleId, leaves: Leaves) {
        let Some(tree) = leaves.into_tree() else { return };
        let Some(outcome) = Outcome::new(decision, &id.digest, tree.root) else { return };
        let outcomes = self.signing.outcomes.entry(id.origin).or_default();
        outcomes.insert(id.counter, outcome);
        if outcomes.len() > KEPT {
            outcomes.pop_first();
        }
    }

    /// Responds to the requests whose counters are used. Without the outcome, as after a download, it declines.
    pub(super) fn send_signatures(&mut self) {
        for peer in self.peers.linked.values_mut() {
            let Some(origin) = peer.id else { continue };
            let is_used = |counter: &u128| self.state.roster.is_used(origin, *counter);
            for counter in peer.exchange.requests.extract_if(.., is_used) {
                let outcome = self.signing.outcomes.get(&origin).and_then(|outcomes| outcomes.get(&counter));
                let signature = outcome
                    .map(|outcome| outcome.sign(&self.settings.key, self.chain.council_at(outcome.sequence)));
                // The batch's quorum may depend on a vote that a crash would erase.
                self.writer.when_durable(peer.link.prepare(&Frame::Signature(counter, signature).encode()));
            }
        }
    }
}
