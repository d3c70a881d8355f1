//! Outgoing connections to other members.
//!
//! Of two members, the one with the lower id connects to the other. If there is no link for a while, the one
//! with the higher id connects, too: its address may have changed, and then the other can't know the new one.
//! A node that waits to join connects to all members, since they may have no way to reach it.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use jurat_crypto::VerifyingKey;
use jurat_gossip::Backoff;
use jurat_link::Role;
use jurat_pbft::ReplicaId;
use tokio::{
    task::{AbortHandle, JoinSet},
    time::{sleep, timeout},
};
use tracing::debug;

use super::{
    Links,
    peers::{Known, Peer},
};

/// First and longest delay before connecting again, in milliseconds.
const REDIAL: (u64, u64) = (50, 2_000);
/// First and longest delay before connecting again to a member with a lower id, in milliseconds.
const REDIAL_OUT_OF_TURN: (u64, u64) = (2_000, 30_000);
/// First and longest delay of a node that waits to join, in milliseconds. The members turn it away until they have its
/// request, and then expect it for only a few seconds.
const REDIAL_TO_JOIN: (u64, u64) = (1_000, 2_000);
/// Interval at which a link that the other member established is checked.
const LOOK: Duration = Duration::from_millis(100);

/// The reason for which this node connects to a member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Turn {
    /// This node has the lower id.
    Own,
    /// The other member has the lower id, but has not connected for a while.
    Other,
}

/// Members to which this node connects, with their keys.
pub(super) type Dialled = BTreeMap<ReplicaId, (VerifyingKey, Turn, AbortHandle)>;

impl Links {
    /// Starts connecting to all members to which this node should connect, and stops connecting to others.
    pub(super) fn dial(self: &Arc<Self>, dialled: &mut Dialled, tasks: &mut JoinSet<()>) {
        let peers = self.peers.all();
        let wanted: BTreeMap<_, _> = peers.iter().filter_map(|(id, peer)| wanted(&peers, id, peer)).collect();
        dialled.retain(|id, (key, turn, task)| {
            let stays = wanted.get(id) == Some(&(*key, *turn));
            if !stays {
                task.abort();
            }
            stays
        });
        for (id, (key, turn)) in wanted {
            dialled.entry(id).or_insert_with(|| {
                let task = tasks.spawn(self.clone().keep_dialling(id, turn));
                (key, turn, task)
            });
        }
    }

    async fn keep_dialling(self: Arc<Self>, member: ReplicaId, turn: Turn) {
        let is_joining = || self.peers.all().own_id().is_none();
        let (first, longest) = match turn {
            Turn::Own => REDIAL,
            Turn::Other if is_joining() => REDIAL_TO_JOIN,
            Turn::Other => REDIAL_OUT_OF_TURN,
        };
        let mut backoff = Backoff::new(first, longest);
        let (mut attempts, mut last_link) = (0, Instant::now());
        while let Some(peer) = self.peers.peer(member) {
            if peer.outbox.is_open() {
                last_link = Instant::now();
                backoff.succeeded();
            }
            let waits =
                turn == Turn::Other && !is_joining() && last_link.elapsed() < self.patience.out_of_turn;
            if peer.outbox.is_open() || waits {
                sleep(LOOK).await;
                continue;
            }
            let addresses = self.addresses_of(member, &peer);
            if !addresses.is_empty() {
                self.call(member, &addresses[attempts % addresses.len()], &mut backoff).await;
                attempts += 1;
            }
            let jitter: f64 = rand::random();
            sleep(Duration::from_millis(backoff.failed(jitter))).await;
        }
    }

    /// Returns the possible addresses of a member: first the last announced one, then the expected ones.
    fn addresses_of(&self, member: ReplicaId, peer: &Peer) -> Vec<String> {
        let mut addresses: Vec<String> = self.addresses.peer(member).into_iter().collect();
        addresses.extend_from_slice(&peer.addresses);
        addresses.dedup();
        addresses
    }

    /// Connects to a member, and serves the link as long as it lasts.
    async fn call(self: &Arc<Self>, member: ReplicaId, address: &str, backoff: &mut Backoff) {
        match timeout(self.patience.connection, self.dialer.connect(address)).await {
            Ok(Ok(mut stream)) => {
                let connected = Instant::now();
                if let Some((session, member)) = self.secure(&mut stream, Role::Initiator, Some(member)).await
                {
                    self.serve(stream, session, member, Role::Initiator).await;
                    // A link that breaks immediately does not count as a success.
                    if connected.elapsed() > Duration::from_millis(REDIAL.1) {
                        backoff.succeeded();
                    }
                }
            }
            Ok(Err(error)) => debug!(%address, %error, "can't connect"),
            Err(_) => debug!(%address, "no connection in time"),
        }
    }
}

fn wanted(peers: &Known, id: ReplicaId, peer: &Peer) -> Option<(ReplicaId, (VerifyingKey, Turn))> {
    // Former members are not called if they don't connect.
    let other = || peer.is_member().then_some(Turn::Other);
    let turn = if peers.own_id().is_some_and(|own_id| id > own_id) { Some(Turn::Own) } else { other() };
    Some((id, (peer.link_key, turn?)))
}
