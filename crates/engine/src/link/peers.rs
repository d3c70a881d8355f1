//! The nodes that may be at the other end of a link: the other members, and those that left recently.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use jurat_council::CouncilHistory;
use jurat_crypto::VerifyingKey;
use jurat_member::{Frame, Learner, Neighbour, RoundTrips, former_members};
use jurat_pbft::{Recipient, ReplicaId};
use tokio::sync::watch;

use super::{
    Inflow, Outbox, Parcel,
    greeting::{Greeting, LastGreeting},
};

/// A node at the other end of a link.
#[derive(Debug)]
pub struct Peer {
    /// The node's name. A node outside the council has `#ID` added if its name has had other keys.
    pub name: String,
    /// The link key, which identifies the node.
    pub link_key: VerifyingKey,
    /// The node's known addresses, as `host:port`.
    pub(crate) addresses: Vec<String>,
    /// The node's relation to the council.
    pub(crate) kind: Neighbour,
    /// Frames that wait to be sent to the node.
    pub(crate) outbox: Arc<Outbox>,
    /// Limits on the data that the node may send.
    pub(crate) inflow: Arc<Inflow>,
    /// Last greeting of the node, with the version of its program.
    pub(crate) greeting: Arc<LastGreeting>,
    /// Measurements of the last link to the node.
    round_trips: Arc<Mutex<RoundTrips>>,
}

impl Peer {
    /// Returns the number of frames for the node that were dropped because its queue was full, or as copies on a
    /// slow link.
    pub fn dropped_frames(&self) -> u64 {
        self.outbox.dropped()
    }

    /// Returns the bytes of the node's frames, without those for bulletins, messages and gates.
    pub fn received_bytes(&self) -> u64 {
        self.inflow.received_bytes.value()
    }

    /// Returns the present link's round trip, once it is measured.
    pub fn round_trip_millis(&self) -> Option<u64> {
        self.outbox.is_open().then(|| self.round_trips().millis())?
    }

    pub(super) fn round_trips(&self) -> MutexGuard<'_, RoundTrips> {
        self.round_trips.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns true if the link can't keep up with its frames.
    pub fn has_slow_link(&self) -> bool {
        self.outbox.is_slow()
    }

    /// Returns true if the node is a member of the present council.
    pub fn is_member(&self) -> bool {
        self.kind == Neighbour::Member
    }
}

/// The peers at a certain time.
#[derive(Debug)]
pub struct Known {
    own_id: ReplicaId,
    peers: BTreeMap<ReplicaId, Arc<Peer>>,
}

impl Known {
    /// Returns all peers.
    pub fn iter(&self) -> impl Iterator<Item = (ReplicaId, &Arc<Peer>)> {
        self.peers.iter().map(|(id, peer)| (*id, peer))
    }

    /// Returns the peers whose links can't keep up.
    pub(crate) fn on_slow_links(&self) -> impl Iterator<Item = ReplicaId> {
        self.iter().filter(|(_, peer)| peer.outbox.is_slow()).map(|(id, _)| id)
    }

    /// Returns this node's own id, if it has one.
    pub fn own_id(&self) -> Option<ReplicaId> {
        (self.own_id != NO_ID).then_some(self.own_id)
    }

    /// Returns the last greeting of a peer.
    pub(crate) fn greeting(&self, id: ReplicaId) -> Option<Greeting> {
        self.peers.get(&id)?.greeting.get()
    }
}

/// The id of a node without one.
const NO_ID: ReplicaId = ReplicaId(u16::MAX);

/// The peers in the present epoch of the council. They are derived from its history.
#[derive(Debug)]
pub struct Peers {
    own_key: VerifyingKey,
    /// Configured addresses, by name. They override those in the history.
    addresses: BTreeMap<String, String>,
    known: watch::Sender<Arc<Known>>,
}

impl Peers {
    /// Creates the peers of the node with this link key.
    pub(crate) fn new(
        own_key: VerifyingKey,
        addresses: BTreeMap<String, String>,
        history: &CouncilHistory,
    ) -> Self {
        let nobody = Arc::new(Known { own_id: NO_ID, peers: BTreeMap::new() });
        let peers = Self { own_key, addresses, known: watch::Sender::new(nobody) };
        peers.update(history, Vec::new());
        peers
    }

    /// Returns this node's link key.
    pub const fn own_key(&self) -> &VerifyingKey {
        &self.own_key
    }

    /// Updates the peers to the council's history, and to the nodes that catch up before they join. Queues of
    /// nodes that stay are kept.
    pub(crate) fn update(&self, history: &CouncilHistory, learners: Vec<Learner>) {
        let before = self.all();
        let present: BTreeSet<ReplicaId> = history.council().members().collect();
        let mut known = Known { own_id: NO_ID, peers: BTreeMap::new() };
        let mut add =
            |id: ReplicaId, kind, name: &str, link_key: &VerifyingKey, joined_at: Option<String>| {
                if *link_key == self.own_key {
                    known.own_id = id;
                    return;
                }
                // A node that joins instead of a learner gets the learner's id, but none of the frames meant
                // for it.
                let earlier = before.peers.get(&id).filter(|earlier| earlier.link_key == *link_key);
                let is_shared = history
                    .seats()
                    .any(|seat| seat.member.name.as_str() == name && seat.member.link.key() != link_key);
                let peer = Peer {
                    name: if is_shared && kind != Neighbour::Member {
                        format!("{name}#{}", id.0)
                    } else {
                        name.to_owned()
                    },
                    link_key: *link_key,
                    addresses: self.addresses_of(name, joined_at, is_shared),
                    kind,
                    outbox: earlier.map_or_else(Arc::default, |earlier| earlier.outbox.clone()),
                    inflow: earlier.map_or_else(Arc::default, |earlier| earlier.inflow.clone()),
                    greeting: earlier.map_or_else(Arc::default, |earlier| earlier.greeting.clone()),
                    round_trips: earlier.map_or_else(Arc::default, |earlier| earlier.round_trips.clone()),
                };
                known.peers.insert(id, Arc::new(peer));
            };
        for id in present.iter().copied().chain(former_members(history)) {
            let Some(seat) = history.seat(id) else { continue };
            let kind = if present.contains(&id) { Neighbour::Member } else { Neighbour::Former };
            let (name, address) = (seat.member.name.as_str(), seat.peer.as_ref().map(ToString::to_string));
            add(id, kind, name, seat.member.link.key(), address);
        }
        for Learner { id, node } in learners.into_iter().filter(|learner| history.seat(learner.id).is_none())
        {
            let [link, ..] = node.keys();
            add(id, Neighbour::Learner, node.name.as_str(), link, Some(node.peer.to_string()));
        }
        self.known.send_replace(Arc::new(known));
    }

    /// Returns the configured address, or else the one in the request to join. If the name has had other keys, the
    /// configured address may be that of the former node, so both are returned.
    fn addresses_of(&self, name: &str, joined_at: Option<String>, is_shared: bool) -> Vec<String> {
        let configured = self.addresses.get(name).cloned();
        joined_at.filter(|_| is_shared || configured.is_none()).into_iter().chain(configured).collect()
    }

    /// Returns the peers at this time.
    pub fn all(&self) -> Arc<Known> {
        self.known.borrow().clone()
    }

    /// Queues a frame. It is encoded only once, however many members it goes to.
    pub fn send(&self, to: Recipient, frame: &Frame) {
        let parcel = Parcel::new(frame);
        match to {
            Recipient::All => {
                let peers = self.all();
                let meant = peers.iter().filter(|(_, peer)| frame.is_for(peer.kind));
                meant.for_each(|(_, peer)| peer.outbox.push(parcel.clone()));
            }
            Recipient::One(member) => {
                if let Some(peer) = self.peer(member) {
                    peer.outbox.push(parcel.for_one());
                }
            }
        }
    }

    /// Returns the peer with this id.
    pub(crate) fn peer(&self, id: ReplicaId) -> Option<Arc<Peer>> {
        self.known.borrow().peers.get(&id).cloned()
    }

    /// Returns the id of the peer with this link key.
    pub(super) fn with_link_key(&self, key: &VerifyingKey) -> Option<ReplicaId> {
        self.known.borrow().iter().find(|(_, peer)| peer.link_key == *key).map(|(id, _)| id)
    }

    /// Waits until a node is no longer a peer, or its id belongs to another node.
    pub(super) async fn gone(&self, id: ReplicaId, key: &VerifyingKey) {
        let is_gone = |known: &Arc<Known>| known.peers.get(&id).is_none_or(|peer| peer.link_key != *key);
        // The sender lives as long as `self`, so this doesn't fail.
        let _ = self.known.subscribe().wait_for(is_gone).await;
    }

    /// Returns a receiver that is notified when the council changes.
    pub(super) fn changes(&self) -> watch::Receiver<Arc<Known>> {
        self.known.subscribe()
    }
}
