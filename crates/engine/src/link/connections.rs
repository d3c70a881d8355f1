//! Incoming connections, and the life of a link.

use std::{
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use jurat_codec::{DecodeError, EntryBytes, MAX_ENCODED};
use jurat_crypto::{KeyUse, NetworkId, Seed, SigningKey, VerifyingKey};
use jurat_gossip::{Budget, Verdict};
use jurat_link::{
    ChannelError, Dialer, HandshakeError, Identity, Role, Session, exchange_networks, shake_hands,
};
use jurat_member::{Echo, Event, Frame, Incompatible, ProtocolVersion, RoundTrips};
use jurat_pbft::ReplicaId;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{mpsc, watch},
    task::JoinSet,
    time::{sleep, timeout},
};
use tracing::{debug, info, warn};

use super::{
    Addresses, Inflow, LinkCounters, Outbox, Parcel, Peers, Receiver, Sender,
    admission::{Displaced, PendingHandshakes},
    dialling::Dialled,
    greeting::{Greeting, greet, greet_first, own_hello},
    outgrown::Outgrown,
    peers::Peer,
};
use crate::{Clock, Handle, driver::QueuedEvent};

/// Name of the protocol in the handshake.
const LABEL: &str = "jurat/v1/link";

/// Approximate number of bytes in one write. A vote can't overtake them, and they take a second at 512 kbit/s.
const WRITE_BYTES: usize = 64 * 1024;

/// Lines about connections in the node's own log: per second, and at once. Repeated connections must not fill
/// the disk with them. The counters include all events.
const LINES: (u64, u64) = (1, 200);

/// Time limits for the parts of a link's life.
#[derive(Clone, Copy, Debug)]
pub(super) struct LinkTimeouts {
    /// Maximum time for establishing a connection.
    pub(super) connection: Duration,
    /// Time without a link after which the member with the higher id connects, too.
    pub(super) out_of_turn: Duration,
    handshake: Duration,
    /// Maximum time without any bytes from a member. Each member sends its clock twice a second.
    silence: Duration,
    /// Maximum time for which a member may accept no bytes.
    stall: Duration,
}

impl LinkTimeouts {
    const DIRECT: Self = Self {
        connection: Duration::from_secs(3),
        out_of_turn: Duration::from_secs(5),
        handshake: Duration::from_secs(5),
        silence: Duration::from_secs(5),
        stall: Duration::from_secs(10),
    };
    /// Time limits for Tor, which takes up to a minute to build a circuit to an onion service, and may
    /// replace parts of it later.
    const PROXIED: Self = Self {
        connection: Duration::from_mins(1),
        out_of_turn: Duration::from_mins(2),
        handshake: Duration::from_secs(20),
        silence: Duration::from_secs(20),
        stall: Duration::from_secs(30),
    };
}

/// The receiver of bulletins, mail and gates, which share the links but are never ordered. Its methods must not
/// block, since votes arrive over the same links.
pub trait MailSink: Send + Sync {
    /// Reports that the link to a member was established or lost.
    fn linked(&self, member: ReplicaId, up: bool);

    /// Decodes and queues the payload of a member's [`Frame::Mail`]. An error closes the link.
    fn heard(&self, member: ReplicaId, payload: &[u8]) -> Result<(), DecodeError>;
}

/// Ignores bulletins, for members that only keep the log.
impl MailSink for () {
    fn linked(&self, _: ReplicaId, _: bool) {}

    fn heard(&self, _: ReplicaId, _: &[u8]) -> Result<(), DecodeError> {
        Ok(())
    }
}

/// The links of a node.
pub(crate) struct Links {
    network: NetworkId,
    link_key: SigningKey,
    identity: Identity,
    pub(super) peers: Arc<Peers>,
    pub(super) addresses: Arc<Addresses>,
    pub(super) dialer: Dialer,
    pub(super) patience: LinkTimeouts,
    counters: Arc<LinkCounters>,
    events: mpsc::Sender<QueuedEvent>,
    mail: Arc<dyn MailSink>,
    next_link: AtomicU64,
    clock: Clock,
    /// True during a jump of the clock. The node then has no links, so that the others count it as down.
    is_held: watch::Receiver<bool>,
    lines: Mutex<Budget>,
    /// The key that was turned away last. A node that waits to join calls every few seconds, and is logged once.
    last_stranger: Mutex<Option<VerifyingKey>>,
    outgrown: Outgrown,
}

impl Links {
    pub(crate) fn new(
        member: &Handle,
        seed: &Seed,
        dialer: Dialer,
        addresses: Arc<Addresses>,
        events: mpsc::Sender<QueuedEvent>,
        mail: Arc<dyn MailSink>,
    ) -> Arc<Self> {
        let network = member.admission.network;
        let link_key = seed.signing_key(KeyUse::Link);
        Arc::new(Self {
            network,
            identity: Identity::with_static_secret(LABEL, network, &link_key, seed.link_static_secret()),
            link_key,
            peers: member.peers.clone(),
            addresses,
            patience: if dialer.is_proxied() { LinkTimeouts::PROXIED } else { LinkTimeouts::DIRECT },
            dialer,
            counters: member.link_counters.clone(),
            events,
            mail,
            next_link: AtomicU64::new(1),
            clock: member.clock,
            is_held: member.is_held.subscribe(),
            lines: Mutex::new(Budget::new(LINES.0, LINES.1, 0)),
            last_stranger: Mutex::default(),
            outgrown: Outgrown::new(member),
        })
    }

    /// Accepts connections, and connects to members with higher ids, until `stop` changes.
    pub(crate) async fn run(self: Arc<Self>, listener: TcpListener, mut stop: watch::Receiver<bool>) {
        let mut tasks = JoinSet::new();
        let mut peers = self.peers.changes();
        let mut dialled = Dialled::new();
        self.dial(&mut dialled, &mut tasks);
        let mut admission = PendingHandshakes::default();
        loop {
            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                _ = stop.changed() => break,
                Ok(()) = peers.changed() => {
                    self.dial(&mut dialled, &mut tasks);
                    continue;
                }
                Some(_) = tasks.join_next() => continue,
            };
            match accepted {
                Ok((stream, from)) => {
                    debug!(%from, "connection");
                    let (displaced, displaces) = admission.begin(from.ip());
                    if displaces {
                        self.counters.refused.add();
                    }
                    let links = self.clone();
                    tasks.spawn(async move { links.accept(stream, displaced).await });
                }
                // The process probably ran out of file descriptors: let some close.
                Err(error) => {
                    warn!(%error, "can't accept connections");
                    sleep(Duration::from_millis(100)).await;
                }
            }
        }
        tasks.shutdown().await;
    }

    async fn accept(self: &Arc<Self>, mut stream: TcpStream, displaced: Displaced) {
        let secured = tokio::select! {
            secured = self.secure(&mut stream, Role::Responder, None) => secured,
            _ = displaced => None,
        };
        if let Some((session, member)) = secured {
            self.serve(stream, session, member, Role::Responder).await;
        }
    }

    /// Returns true if another line about connections may be logged.
    fn may_tell(&self) -> bool {
        let now = self.clock.elapsed();
        self.lines.lock().unwrap_or_else(PoisonError::into_inner).spend(1, now) == Verdict::Take
    }

    /// Performs the handshake. Returns `None` if the other end is not a member, or not the expected one.
    pub(super) async fn secure(
        &self,
        stream: &mut TcpStream,
        role: Role,
        expected: Option<ReplicaId>,
    ) -> Option<(Session, ReplicaId)> {
        // Votes are small and must not be delayed.
        let _ = stream.set_nodelay(true);
        // Without a limit, the kernel queues megabytes on a slow line, which votes can't overtake and the outbox can't see.
        #[cfg(target_os = "linux")]
        let _ = socket2::SockRef::from(&*stream).set_tcp_notsent_lowat(32 << 10);
        let handshake = async {
            let secured = shake_hands(stream, role, &self.identity).await;
            let is_elsewhere = matches!(secured, Err(HandshakeError::Elsewhere));
            let is_told = is_elsewhere && self.learn_network(stream, role, expected).await;
            secured.map_err(|error| (error, is_told))
        };
        let secured = timeout(self.patience.handshake, handshake).await;
        let (session, key) = match secured {
            Ok(Ok(secured)) => secured,
            failed => {
                match failed {
                    Ok(Err((error @ HandshakeError::Io(_), _) | (error, true))) => {
                        debug!(%error, "handshake failed");
                    }
                    Ok(Err((error, false))) if self.may_tell() => info!(%error, "handshake failed"),
                    Err(_) if self.may_tell() => info!(error = "no handshake in time", "handshake failed"),
                    _ => {}
                }
                self.counters.bad_handshakes.add();
                return None;
            }
        };
        match self.peers.with_link_key(&key) {
            Some(member) if expected.is_none_or(|expected| expected == member) => Some((session, member)),
            _ => {
                let last = self.last_stranger.lock().unwrap_or_else(PoisonError::into_inner).replace(key);
                if last != Some(key) && self.may_tell() {
                    info!(?key, "a key that is not the expected member's was turned away");
                }
                self.counters.strangers.add();
                if role == Role::Responder {
                    self.outgrown.hear(session, stream).await;
                }
                None
            }
        }
    }

    /// Asks the other end for its network, and reports a member with another genesis once in the log, and in the
    /// status. Returns true if it did.
    async fn learn_network(&self, stream: &mut TcpStream, role: Role, expected: Option<ReplicaId>) -> bool {
        let member = |key: &VerifyingKey| {
            self.peers.with_link_key(key).filter(|member| expected.is_none_or(|expected| expected == *member))
        };
        let ours = self.network;
        let told = exchange_networks(stream, role, &self.link_key, ours, &|key| member(key).is_some()).await;
        let Ok((key, theirs)) = told else { return false };
        let Some(peer) = member(&key).and_then(|member| self.peers.peer(member)) else { return false };
        self.counters.other_network.add();
        let reason = Incompatible::OtherNetwork { ours, theirs };
        if peer.greeting.set(Greeting::refused(reason)) {
            warn!(member = %peer.name, "no link: {reason}");
        }
        true
    }

    /// Agrees on a version with a peer. Returns `None` if they have none in common, or if the link ended.
    async fn agree(
        &self,
        sender: &mut Sender,
        receiver: &mut Receiver,
        role: Role,
        member: ReplicaId,
        peer: &Peer,
    ) -> Option<ProtocolVersion> {
        let greeted = async {
            match self.outgrown.notice_for(member) {
                Some(notice) if role == Role::Initiator => {
                    greet_first(sender, receiver, &own_hello(), &notice).await
                }
                _ => greet(sender, receiver, role, &own_hello()).await,
            }
        };
        let greeting = match timeout(self.patience.silence, greeted).await {
            Ok(Ok(greeting)) => greeting,
            Ok(Err(error)) => {
                debug!(member = %peer.name, reason = self.count(&error), "no greeting");
                return None;
            }
            Err(_) => {
                self.counters.silent.add();
                return None;
            }
        };
        let agreed = greeting.agreed;
        let is_news = peer.greeting.set(greeting);
        agreed
            .inspect_err(|reason| {
                self.counters.incompatible.add();
                // Connections are retried, but the problem is logged once.
                if is_news {
                    warn!(member = %peer.name, "no link: {reason}");
                }
            })
            .ok()
    }

    /// Sends and receives frames until the link ends or is replaced.
    pub(super) async fn serve(
        self: &Arc<Self>,
        stream: TcpStream,
        session: Session,
        member: ReplicaId,
        role: Role,
    ) {
        let Some(peer) = self.peers.peer(member).filter(|_| !*self.is_held.borrow()) else { return };
        let (name, outbox) = (&peer.name, &peer.outbox);
        let (read, write) = stream.into_split();
        let (mut receiver, mut sender) = (session.receiver(read, MAX_ENCODED), session.sender(write));
        let Some(version) = self.agree(&mut sender, &mut receiver, role, member, &peer).await else { return };
        let link = self.next_link.fetch_add(1, Ordering::Relaxed);
        *peer.round_trips() = RoundTrips::default();
        outbox.open(link);
        let key = *peer.link_key.as_bytes();
        let open = OpenLink { links: self, member, key, outbox, link };
        self.counters.established.add();
        if self.may_tell() {
            info!(member = %name, protocol = %version, "link up");
        }
        if self.events.send((Event::Up(member), key, None)).await.is_err() {
            return;
        }
        self.mail.linked(member, true);
        if let Some(frame) = self.addresses.frame() {
            outbox.push(Parcel::new(&frame));
        }
        let receiver = receiver.with_patience(self.patience.silence);
        let echo = || peer.round_trips().echo(self.clock.elapsed());
        let ended = tokio::select! {
            ended = self.receive(receiver, member, &peer) => ended,
            ended = send(sender.with_patience(self.patience.stall), outbox, link, echo) => ended,
            // A replaced link ends at once, so that a member can't hold the buffers of many links with unfinished frames.
            () = outbox.replaced(link) => "a newer link took over",
            () = self.peers.gone(member, &peer.link_key) => "it left the council some time ago",
            () = self.held() => "this node's clock has jumped",
        };
        if self.may_tell() {
            info!(member = %name, reason = ended, "link down");
        }
        if open.close() {
            let _ = self.events.send((Event::Down(member), key, None)).await;
        }
    }

    /// Waits until the clock has jumped.
    async fn held(&self) {
        // The handle has the sender, and outlives the links.
        let _ = self.is_held.clone().wait_for(|is_held| *is_held).await;
    }

    /// Handles addresses announced by members, and passes them on if they are new.
    async fn hear_addresses(&self, from: ReplicaId, told: Vec<EntryBytes>) {
        let addresses = self.addresses.clone();
        // This verifies signatures and writes to the disk.
        let heard = tokio::task::spawn_blocking(move || addresses.hear(from, &told)).await;
        if heard.unwrap_or(false)
            && let Some(frame) = self.addresses.frame()
        {
            let parcel = Parcel::new(&frame);
            self.peers.all().iter().for_each(|(_, peer)| peer.outbox.push(parcel.clone()));
        }
    }

    /// Counts the reason for which a channel ended, and returns its description.
    fn count(&self, error: &ChannelError) -> &'static str {
        let (counter, reason) = match error {
            error if error.is_timeout() => (&self.counters.silent, "nothing came for too long"),
            ChannelError::Forged => (&self.counters.forged, "a message did not decrypt"),
            ChannelError::Oversized { .. } => (&self.counters.oversized, "a frame beyond the limit"),
            _ => (&self.counters.broken, "the connection ended"),
        };
        counter.add();
        reason
    }

    fn count_undecodable(&self) -> &'static str {
        self.counters.undecodable.add();
        "a frame that can't be decoded"
    }

    async fn receive(&self, mut receiver: Receiver, member: ReplicaId, peer: &Peer) -> &'static str {
        let Peer { inflow, outbox, .. } = peer;
        loop {
            let (bytes, messages) = match receiver.receive_in_place().await {
                Ok(received) => received,
                Err(error) => return self.count(&error),
            };
            let size = bytes.len();
            if inflow.pay_for(Inflow::price(size, messages)).await {
                self.counters.throttled.add();
            }
            let Some(frame) = inflow.decode(bytes, |bytes| Frame::decode(bytes).ok()).await else {
                return self.count_undecodable();
            };
            // Anyone may read this counter. With messages, it would show when one arrived, and its size.
            if !matches!(&frame, Frame::Mail(_))
                && !matches!(&frame, Frame::Entries(entries) if !entries.iter().any(crate::checker::is_public))
            {
                self.counters.received_bytes.add_all(size);
                inflow.received_bytes.add_all(size);
            }
            let frame = match frame {
                Frame::Mail(EntryBytes(payload)) => {
                    let sink = self.mail.clone();
                    if inflow
                        .decode(&payload, move |payload| sink.heard(member, payload).ok())
                        .await
                        .is_none()
                    {
                        return self.count_undecodable();
                    }
                    continue;
                }
                Frame::Echo(echo) => {
                    peer.round_trips().hear(echo, self.clock.elapsed());
                    continue;
                }
                Frame::Addresses(told) => {
                    self.hear_addresses(member, told).await;
                    continue;
                }
                // The answer would probably arrive after the submitter's copy, and make further entries late.
                Frame::FetchEntries(_) if outbox.is_behind() => {
                    self.counters.still_answering.add();
                    continue;
                }
                // A member on a slow line asks again while its answer is under way. More answers would only delay
                // the ones that it needs next.
                Frame::FetchEntries(_) | Frame::FetchBatches(..) if !outbox.admit_request() => {
                    self.counters.still_answering.add();
                    continue;
                }
                frame => frame,
            };
            let room = inflow.room_for(size).await;
            if self.events.send((Event::Frame(member, frame), *peer.link_key.as_bytes(), room)).await.is_err()
            {
                return "the node stops";
            }
        }
    }
}

/// An established link. It is closed even if its task is aborted, or else nobody would dial the member again.
struct OpenLink<'a> {
    links: &'a Links,
    member: ReplicaId,
    key: [u8; 32],
    outbox: &'a Outbox,
    link: u64,
}

impl OpenLink<'_> {
    /// Returns true if this disconnected the member. A newer link may have replaced this one.
    fn close(&self) -> bool {
        let was_open = self.outbox.close(self.link);
        if was_open {
            self.links.mail.linked(self.member, false);
        }
        was_open
    }
}

impl Drop for OpenLink<'_> {
    fn drop(&mut self) {
        if self.close() {
            // With a full queue, the core takes the member for silent until the next link.
            let _ = self.links.events.try_send((Event::Down(self.member), self.key, None));
        }
    }
}

async fn send(
    mut sender: Sender,
    outbox: &Outbox,
    link: u64,
    echo: impl Fn() -> Option<Echo>,
) -> &'static str {
    loop {
        let frames = outbox.take(link, WRITE_BYTES).await;
        if frames.is_empty() {
            return "a newer link took over";
        }
        for frame in frames {
            sender.push(&frame);
        }
        if let Some(echo) = echo() {
            sender.push(&Frame::Echo(echo).encode());
        }
        match sender.flush().await {
            Ok(()) => {}
            Err(error) if error.is_timeout() => return "the other end takes nothing",
            Err(_) => return "the connection ended",
        }
    }
}
