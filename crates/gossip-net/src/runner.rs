//! The task that owns a node: it passes events to the node and applies its effects.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use jurat_bulletin::UnixSeconds;
use jurat_crypto::VerifyingKey;
use jurat_gossip::{Address, Application, Dial, Moment, Node, NodeEffects};
use jurat_link::Identity;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::mpsc,
    task::{JoinSet, spawn_blocking},
    time::{sleep, sleep_until, timeout},
};
use tracing::{debug, warn};

use crate::{
    RecordError,
    address::{Scope, connect},
    handle::{Call, Reply},
    link::{self, LinkEvent, Outbox, Up},
    records::Records,
};

/// Maximum number of connections at one time, including those in their handshake.
const MAX_CONNECTIONS: usize = 256;
/// Maximum number of connections opened from one address.
const MAX_OF_ONE_ADDRESS: usize = 64;
/// Maximum number of addresses dialled at one time.
const MAX_DIALLED: usize = 16;
/// Maximum number of link events waiting for the node. Links are not read meanwhile.
const EVENTS: usize = 32;
/// Maximum number of events and calls handled before the node's effects are applied, so that they share one
/// write to the disk.
const BATCH: usize = 64;
/// Time for which a stopping node continues with its posts.
const FAREWELL: Duration = Duration::from_secs(10);
/// Time for links to send their last frames.
const LAST_FRAMES: Duration = Duration::from_secs(2);

/// The two clocks of a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock(Instant);

impl Clock {
    pub(crate) fn start() -> Self {
        Self(Instant::now())
    }

    pub(crate) fn now(&self) -> Moment {
        let unix = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
        let elapsed = u64::try_from(self.0.elapsed().as_millis()).unwrap_or(u64::MAX);
        Moment { unix: UnixSeconds(u32::try_from(unix).unwrap_or(u32::MAX)), elapsed }
    }

    fn at(&self, elapsed: u64) -> tokio::time::Instant {
        (self.0 + Duration::from_millis(elapsed)).into()
    }
}

/// A link to a neighbour.
struct Link {
    id: u64,
    /// True if the end with the lower key opened the link.
    by_lower: bool,
    outbox: Outbox,
}

pub(crate) struct Runner<A> {
    node: Node,
    application: A,
    records: Arc<Records>,
    clock: Clock,
    identity: Arc<Identity>,
    scope: Scope,
    links: BTreeMap<VerifyingKey, Link>,
    dialled: BTreeSet<Address>,
    next_link: u64,
    /// The tasks of all connections. Each returns the address that opened the connection, if it was accepted.
    tasks: JoinSet<Option<IpAddr>>,
    /// Number of connections opened from each address.
    accepted: BTreeMap<IpAddr, usize>,
    events: mpsc::Sender<LinkEvent>,
    waiting: mpsc::Receiver<LinkEvent>,
}

impl<A: Application + Send + 'static> Runner<A> {
    pub(crate) fn new(
        node: Node,
        application: A,
        records: Records,
        clock: Clock,
        identity: Arc<Identity>,
        scope: Scope,
    ) -> Self {
        let (events, waiting) = mpsc::channel(EVENTS);
        Self {
            node,
            application,
            records: Arc::new(records),
            clock,
            identity,
            scope,
            links: BTreeMap::new(),
            dialled: BTreeSet::new(),
            next_link: 0,
            tasks: JoinSet::new(),
            accepted: BTreeMap::new(),
            events,
            waiting,
        }
    }

    /// Runs until the handle is dropped and all posts are on their way.
    pub(crate) async fn run(
        mut self,
        listener: Option<TcpListener>,
        mut calls: mpsc::Receiver<Call<A>>,
    ) -> Result<(), RecordError> {
        let mut stopping = None;
        let mut reply: Option<Reply> = None;
        loop {
            self.process().await?;
            // A caller may rely on the records of its call as soon as it has the result.
            if let Some(reply) = reply.take() {
                reply();
            }

            let is_over = |since: Instant| self.node.unstamped() == 0 || since.elapsed() > FAREWELL;
            if stopping.is_some_and(is_over) {
                break;
            }
            tokio::select! {
                call = calls.recv(), if stopping.is_none() => match call {
                    Some(call) => reply = Some(call(&mut self.node, &mut self.application)),
                    None => stopping = Some(Instant::now()),
                },
                Some(event) = self.waiting.recv() => self.heard(event),
                accepted = accept(listener.as_ref()) => self.accepted(accepted).await,
                Some(ended) = self.tasks.join_next() => self.ended(ended.ok().flatten()),
                () = sleep_until(self.clock.at(self.node.next_wake())) => {}
            }
            for _ in 0..BATCH {
                let Ok(event) = self.waiting.try_recv() else { break };
                self.heard(event);
            }
        }
        // The tasks of the links end when they have sent their queued frames. Anything that arrives meanwhile
        // is for the next start.
        self.links.clear();
        let last = async {
            while !self.tasks.is_empty() {
                tokio::select! {
                    _ = self.tasks.join_next() => {}
                    _ = self.waiting.recv() => {}
                }
            }
        };
        let _ = timeout(LAST_FRAMES, last).await;
        Ok(())
    }

    /// Lets the node work and applies its effects, storing all records first.
    async fn process(&mut self) -> Result<(), RecordError> {
        let NodeEffects { store, send, dial, close } =
            self.node.process(&mut self.application, self.clock.now());
        if !store.is_empty() {
            let records = self.records.clone();
            let storing = spawn_blocking(move || {
                records.store(store.iter().map(|(name, record)| (*name, record.as_deref())))
            });
            // If the thread panicked, nobody can rely on what it stored.
            match storing.await {
                Ok(stored) => stored?,
                // The runtime is shutting down. Nothing was stored, so nothing may be sent until it drops this task.
                Err(error) if error.is_cancelled() => std::future::pending().await,
                Err(error) => std::panic::resume_unwind(error.into_panic()),
            }
        }
        for (to, message) in send {
            let frame = jurat_codec::encode(&message);
            if self.links.get(&to).is_some_and(|link| !link.outbox.push(frame)) {
                debug!(node = ?to, "a neighbour takes nothing");
                self.close(to);
            }
        }
        for dial in dial {
            self.dial(dial);
        }
        for node in close {
            self.close(node);
        }
        Ok(())
    }

    fn heard(&mut self, event: LinkEvent) {
        let now = self.clock.now();
        match event {
            LinkEvent::Up(up) => self.up(up, now),
            LinkEvent::Message { link, from, message, bytes } => {
                if self.links.get(&from).is_some_and(|current| current.id == link) {
                    self.node.receive(from, *message, bytes, now);
                }
            }
            LinkEvent::Down { link, node } => {
                if self.links.get(&node).is_some_and(|current| current.id == link) {
                    self.close(node);
                }
            }
            LinkEvent::Failed(address) => drop(self.dialled.remove(&address)),
        }
    }

    /// Adds a new link. Two nodes that dial each other at once have two links, and both must keep the same one:
    /// that of the end with the lower key. Otherwise a newer link replaces an older one, whose end may not have
    /// been noticed yet.
    fn up(&mut self, Up { link, node, dialled, outbox }: Up, now: Moment) {
        if let Some(address) = &dialled {
            self.dialled.remove(address);
        }
        let by_lower = (self.node.id() < node) == dialled.is_some();
        if self.links.get(&node).is_some_and(|current| current.by_lower && !by_lower) {
            return;
        }
        if self.node.up(node, dialled.as_ref(), now) {
            debug!(?node, "link up");
            self.links.insert(node, Link { id: link, by_lower, outbox });
        }
    }

    fn close(&mut self, node: VerifyingKey) {
        if self.links.remove(&node).is_some() {
            self.node.down(node, self.clock.now());
        }
    }

    fn dial(&mut self, Dial { address, is_seed }: Dial) {
        if self.dialled.len() >= MAX_DIALLED || !self.dialled.insert(address.clone()) {
            return;
        }
        let least = if is_seed { Scope::Machine } else { self.scope };
        let (link, identity, events) = self.new_link();
        self.tasks.spawn(async move {
            match connect(&address, least).await {
                Ok(stream) => link::run(stream, link, Some(address), identity, events).await,
                Err(error) => {
                    debug!(%address, %error, "can't connect");
                    let _ = events.send(LinkEvent::Failed(address)).await;
                }
            }
            None
        });
    }

    async fn accepted(&mut self, accepted: std::io::Result<(TcpStream, SocketAddr)>) {
        match accepted {
            Ok((stream, from)) => {
                let theirs = self.accepted.get(&from.ip()).copied().unwrap_or(0);
                if self.tasks.len() >= MAX_CONNECTIONS || theirs >= MAX_OF_ONE_ADDRESS {
                    debug!(%from, "a connection too many was closed");
                    return;
                }
                self.accepted.insert(from.ip(), theirs + 1);
                let (link, identity, events) = self.new_link();
                self.tasks.spawn(async move {
                    link::run(stream, link, None, identity, events).await;
                    Some(from.ip())
                });
            }
            // Most likely there are no file descriptors left: let some close.
            Err(error) => {
                warn!(%error, "can't accept connections");
                sleep(Duration::from_millis(100)).await;
            }
        }
    }

    fn ended(&mut self, accepted_from: Option<IpAddr>) {
        let Some(address) = accepted_from else { return };
        match self.accepted.get_mut(&address) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(self.accepted.remove(&address)),
        }
    }

    fn new_link(&mut self) -> (u64, Arc<Identity>, mpsc::Sender<LinkEvent>) {
        self.next_link += 1;
        (self.next_link, self.identity.clone(), self.events.clone())
    }
}

/// Accepts the next connection. Waits for ever without a listener.
async fn accept(listener: Option<&TcpListener>) -> std::io::Result<(TcpStream, SocketAddr)> {
    match listener {
        Some(listener) => listener.accept().await,
        None => std::future::pending().await,
    }
}
