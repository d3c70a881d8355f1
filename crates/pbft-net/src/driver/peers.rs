//! Tracks the links, and keeps out keys that return with another directory.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jurat_pbft::{Council, Input, Recipient, ReplicaId, Sequence};
use tokio::sync::watch;

use super::{Driver, fetches::Fetches, laggards::Laggard, signing::Exchange};
use crate::{
    Counter, Role, StopReason, VerifyingKey,
    disk::{DirectoryId, Entry},
    frame::Frame,
    link::{Link, LinkId},
    network::Addresses,
};

/// Time in which a member's penalty for one invalid bundle or link runs out, in milliseconds.
const PENALTY: u64 = 100;
/// Total penalty above which a member's bundles and links are dropped, in milliseconds. Checking them may be expensive.
pub(super) const MAX_PENALTY: u64 = 16 * PENALTY;

pub(super) struct Peer {
    pub(super) link: Link,
    /// The id under which the replica knows the peer. Until there is one, its votes are ignored.
    pub(super) id: Option<ReplicaId>,
    pub(super) fetches: Fetches,
    pub(super) exchange: Exchange,
    /// The last executed sequence when the peer began to get the live traffic.
    pub(super) live_after: Sequence,
    /// Number of rounds of maintenance since the link came up, until the peer's first status.
    pub(super) silent_rounds: Option<usize>,
}

#[derive(Default)]
pub(super) struct Peers {
    pub(super) linked: BTreeMap<LinkId, Peer>,
    /// The directory with which each peer first connected.
    pub(super) directories: BTreeMap<VerifyingKey, DirectoryId>,
    /// Links to reused keys. They stay open, so that their peers receive the reason.
    ignored: BTreeMap<LinkId, Link>,
    /// Members that know this node's key with another directory.
    accusers: BTreeSet<ReplicaId>,
    /// The time at which each member's penalties will have run out.
    penalised_until: BTreeMap<ReplicaId, u64>,
    /// The peers that are far behind.
    pub(super) laggards: BTreeMap<VerifyingKey, Laggard>,
    /// The last executed sequence at each recent round of maintenance, newest first. Peers are measured against it.
    pub(super) recent: VecDeque<Sequence>,
    contacts: watch::Sender<Addresses>,
}

impl Peers {
    pub(super) fn member(&self, id: ReplicaId) -> Option<&Peer> {
        self.linked.values().find(|peer| peer.id == Some(id))
    }

    pub(super) fn link_with(&self, key: &VerifyingKey) -> Option<&Link> {
        self.linked.values().map(|peer| &peer.link).find(|link| link.key == *key)
    }

    /// Returns the links to the members that can use new bundles and votes.
    pub(super) fn live_links(&self, council: &Council) -> impl Iterator<Item = &Link> {
        self.links(Recipient::All, council).filter(|link| !self.laggards.contains_key(&link.key))
    }

    pub(super) fn links(&self, to: Recipient, council: &Council) -> impl Iterator<Item = &Link> {
        let is_recipient = move |id| match to {
            Recipient::All => council.contains(id),
            Recipient::One(member) => id == member,
        };
        self.linked.values().filter(move |peer| peer.id.is_some_and(is_recipient)).map(|peer| &peer.link)
    }
}

impl Driver {
    /// Returns the nodes to keep links to. The channel closes when the driver stops.
    pub(crate) fn contacts(&self) -> watch::Receiver<Addresses> {
        let mut contacts = self.peers.contacts.subscribe();
        contacts.mark_changed();
        contacts
    }

    pub(super) fn publish_contacts(&self) {
        let mut addresses = Addresses::new();
        for (key, address) in self.state.roster.contacts() {
            let founder = self.settings.cluster.founders.iter().find(|founder| founder.key == *key);
            addresses.insert(*key, founder.map_or(address, |founder| &founder.address).to_owned());
        }
        addresses.extend(self.settings.peers.clone());
        self.peers.contacts.send_replace(addresses);
    }

    pub(super) fn on_connected(&mut self, link: Link) -> Result<(), StopReason> {
        let first_directory = self.peers.directories.entry(link.key).or_insert_with(|| {
            self.writer.append(Entry::Peer(link.key, link.directory));
            // The journal is synced only when an action waits for it.
            self.writer.when_durable(|| ());
            link.directory
        });
        if *first_directory != link.directory {
            tracing::warn!(member = ?link.key, "a member has lost its directory, and is ignored: replace it");
            self.counters.add(Counter::ReusedKeys);
            link.send(&Frame::KeyReused.encode());
            self.peers.ignored.insert(link.id, link);
            return Ok(());
        }
        let key = link.key;
        if let Some(old) = self.peers.link_with(&key) {
            self.on_disconnected(old.id)?;
        }
        self.peers.linked.insert(
            link.id,
            Peer {
                link,
                id: None,
                fetches: Fetches::default(),
                exchange: Exchange::default(),
                live_after: Sequence(0),
                silent_rounds: Some(0),
            },
        );
        self.resume_download(&key);
        self.introduce_peers()
    }

    /// Tells the replica about the links that it does not know yet, and sends this member's waiting bundles on them.
    pub(super) fn introduce_peers(&mut self) -> Result<(), StopReason> {
        // A node without a state can't execute batches, so its replica must not fetch any.
        if self.role() == Role::Joining {
            return Ok(());
        }
        let mut introduced = Vec::new();
        for peer in self.peers.linked.values_mut().filter(|peer| peer.id.is_none()) {
            let Some(id) = self.state.roster.id_of(&peer.link.key) else { continue };
            peer.id = Some(id);
            introduced.push(id);
        }
        for id in introduced {
            self.divergence.forget(id);
            self.resume_traffic(id);
            self.step(Input::ConnectedWithComplaints(id))?;
        }
        Ok(())
    }

    /// Resumes the live traffic to a member that has missed some, beginning with this member's waiting bundles.
    pub(super) fn resume_traffic(&mut self, member: ReplicaId) {
        self.calls.forget_stances_of(member);
        let may_repeat = self.state.roster.is_member(member) && !self.is_outdated();
        let Some(peer) = self.peers.linked.values_mut().find(|peer| peer.id == Some(member)) else { return };
        peer.live_after = self.state.executed.sequence;
        if may_repeat && !self.peers.laggards.contains_key(&peer.link.key) {
            for bundle in self.pool.waiting_of(self.replica.id()) {
                peer.link.send(&Frame::Bundle(bundle.clone()).encode());
            }
        }
    }

    pub(super) fn on_disconnected(&mut self, link: LinkId) -> Result<(), StopReason> {
        self.peers.ignored.remove(&link);
        self.transfer.forget(link);
        match self.peers.linked.remove(&link).and_then(|peer| peer.id) {
            Some(id) => self.step(Input::Disconnected(id)),
            None => Ok(()),
        }
    }

    pub(super) fn is_penalised(&self, member: ReplicaId) -> bool {
        self.peers.penalised_until.get(&member).is_some_and(|until| self.elapsed() + MAX_PENALTY < *until)
    }

    /// Counts an invalid frame against its sender.
    pub(super) fn penalise(&mut self, member: ReplicaId) {
        self.counters.add(Counter::InvalidFrames);
        let now = self.elapsed();
        let until = self.peers.penalised_until.entry(member).or_default();
        *until = now.max(*until) + PENALTY;
    }

    /// Stops the node once f + 1 members refuse it, of which at least one is honest.
    pub(super) fn on_key_reused(&mut self, link: LinkId) -> Result<(), StopReason> {
        let council = self.chain.last();
        self.peers
            .accusers
            .extend(self.peers.linked.get(&link).and_then(|peer| council.id_of(&peer.link.key)));
        self.peers.accusers.retain(|id| council.contains(*id));
        if self.peers.accusers.len() > council.max_faulty() { Err(StopReason::KeyReused) } else { Ok(()) }
    }
}
