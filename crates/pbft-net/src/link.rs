//! One authenticated connection, with a bounded queue in each direction.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use jurat_codec::MAX_ENCODED;
use jurat_link::{Identity, Receiver, Role, Sender, Session, shake_hands};
use tokio::{
    net::{
        TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::{Notify, OwnedSemaphorePermit, Semaphore, mpsc},
    time::timeout,
};

use crate::{
    BoxError, Counter, VerifyingKey,
    disk::DirectoryId,
    driver::{Event, Events},
    status::Counters,
};

/// The label of the handshake.
pub const PROTOCOL: &str = "jurat/v1/pbft-net";
/// Time after which a connection attempt, a handshake or a silent link is given up.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(5);
/// Time after which an idle link sends an empty frame.
const HEARTBEAT: Duration = Duration::from_secs(1);
/// Capacity of a send queue, in bytes. A link that exceeds it is closed, and its peer catches up later.
const OUTBOX_BYTES: usize = 2 * MAX_ENCODED;
/// Size of a send queue above which the peer's requests are ignored, in bytes.
const CONGESTED_BYTES: usize = 4 << 20;
/// Memory that a queued frame takes beside its content, in bytes.
const FRAME_OVERHEAD: usize = 128;
/// Size of the frames after which a write begins, in bytes.
const WRITE_BYTES: usize = 256 << 10;
/// Capacity for one peer's frames that wait for the driver, in bytes.
pub(crate) const INBOX_BYTES: usize = MAX_ENCODED;
/// Minimum charge for a received frame, in bytes. A flood thus puts at most 64 frames ahead of another peer's.
const MIN_CHARGE: u32 = 256 << 10;

/// A number that distinguishes a link from earlier ones to the same peer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) struct LinkId(pub(crate) u64);

/// An encoded frame, with its share of the send queue.
pub(crate) type Queued = (Arc<Vec<u8>>, OwnedSemaphorePermit);

/// The driver's end of a link.
pub(crate) struct Link {
    pub(crate) id: LinkId,
    pub(crate) key: VerifyingKey,
    pub(crate) directory: DirectoryId,
    outbox: mpsc::UnboundedSender<Queued>,
    capacity: Arc<Semaphore>,
    overflow: Arc<Notify>,
}

/// The network's end of a link.
pub(crate) struct Outbox {
    pub(crate) queue: mpsc::UnboundedReceiver<Queued>,
    /// Notified when the link must be closed, because its send queue is full.
    pub(crate) overflow: Arc<Notify>,
}

impl Link {
    pub(crate) fn new(id: LinkId, key: VerifyingKey, directory: DirectoryId) -> (Self, Outbox) {
        let (outbox, queue) = mpsc::unbounded_channel();
        let capacity = Arc::new(Semaphore::new(OUTBOX_BYTES));
        let overflow = Arc::new(Notify::new());
        (
            Self { id, key, directory, outbox, capacity, overflow: overflow.clone() },
            Outbox { queue, overflow },
        )
    }

    /// Reserves space for a frame, and returns the action that sends it.
    pub(crate) fn prepare(&self, frame: &Arc<Vec<u8>>) -> impl FnOnce() + Send + use<> {
        let charge = u32::try_from(frame.len() + FRAME_OVERHEAD).unwrap_or(u32::MAX);
        let queued =
            self.capacity.clone().try_acquire_many_owned(charge).map(|permit| (frame.clone(), permit));
        if queued.is_err() {
            self.overflow.notify_one();
        }
        let outbox = self.outbox.clone();
        move || {
            if let Ok(queued) = queued {
                // The driver learns of a closed link from its own event.
                let _ = outbox.send(queued);
            }
        }
    }

    pub(crate) fn send(&self, frame: &Arc<Vec<u8>>) {
        self.prepare(frame)();
    }

    pub(crate) fn is_congested(&self) -> bool {
        OUTBOX_BYTES - self.capacity.available_permits() > CONGESTED_BYTES
    }
}

/// A connection whose handshake is complete.
pub(crate) struct Connection {
    pub(crate) key: VerifyingKey,
    stream: TcpStream,
    session: Session,
}

/// This node's end of all links.
pub(crate) struct Endpoint {
    pub(crate) key: VerifyingKey,
    pub(crate) identity: Identity,
    pub(crate) directory: DirectoryId,
    pub(crate) events: Events,
    pub(crate) counters: Counters,
    pub(crate) next_link: AtomicU64,
}

impl Endpoint {
    pub(crate) async fn authenticate(
        &self,
        mut stream: TcpStream,
        role: Role,
    ) -> Result<Connection, BoxError> {
        stream.set_nodelay(true)?;
        let (session, key) = timeout(TIMEOUT, shake_hands(&mut stream, role, &self.identity)).await??;
        Ok(Connection { key, stream, session })
    }

    /// Carries frames until the link ends. `inbox` belongs to the peer, so reconnecting gains it no capacity.
    pub(crate) async fn serve(&self, connection: Connection, inbox: &Arc<Semaphore>) {
        let peer = connection.key;
        if let Err(error) = self.carry(connection, inbox).await {
            tracing::debug!(?peer, %error, "a link has ended");
        }
    }

    async fn carry(&self, connection: Connection, inbox: &Arc<Semaphore>) -> Result<(), BoxError> {
        let Connection { key, stream, session } = connection;
        let (read_half, write_half) = stream.into_split();
        let mut receiver = session.receiver(read_half, MAX_ENCODED).with_patience(TIMEOUT);
        let mut sender = session.sender(write_half);
        sender.push(&self.directory.0);
        sender.flush().await?;
        let directory = DirectoryId(receiver.receive_in_place().await?.0.try_into()?);

        let permit = inbox.clone().acquire_many_owned(MIN_CHARGE).await?;
        let id = LinkId(self.next_link.fetch_add(1, Ordering::Relaxed));
        let (link, Outbox { queue, overflow }) = Link::new(id, key, directory);
        self.events.send(Event::Connected(Box::new(link), permit));
        let _guard = DisconnectGuard(&self.events, id);
        tokio::select! {
            ended = self.read(id, receiver, inbox) => ended,
            ended = write(sender, queue) => ended,
            () = overflow.notified() => {
                self.counters.add(Counter::OverflowedLinks);
                Err("the send queue is full".into())
            }
        }
    }

    async fn read(
        &self,
        id: LinkId,
        mut receiver: Receiver<OwnedReadHalf>,
        inbox: &Arc<Semaphore>,
    ) -> Result<(), BoxError> {
        loop {
            let bytes = receiver.receive_in_place().await?.0;
            let permit =
                inbox.clone().acquire_many_owned(u32::try_from(bytes.len())?.max(MIN_CHARGE)).await?;
            if !bytes.is_empty() {
                let frame =
                    jurat_codec::decode(bytes).inspect_err(|_| self.counters.add(Counter::InvalidFrames))?;
                self.events.send(Event::Frame(id, frame, permit));
            }
        }
    }
}

async fn write(
    mut sender: Sender<OwnedWriteHalf>,
    mut queue: mpsc::UnboundedReceiver<Queued>,
) -> Result<(), BoxError> {
    loop {
        match timeout(HEARTBEAT, queue.recv()).await {
            Ok(Some((frame, mut charged))) => {
                sender.push(&frame);
                while charged.num_permits() < WRITE_BYTES
                    && let Ok((frame, permit)) = queue.try_recv()
                {
                    sender.push(&frame);
                    charged.merge(permit);
                }
                sender.flush().await?;
            }
            Ok(None) => return Ok(()),
            Err(_) => {
                sender.push(&[]);
                sender.flush().await?;
            }
        }
    }
}

/// Reports the end of a link, even if its task is aborted.
struct DisconnectGuard<'a>(&'a Events, LinkId);

impl Drop for DisconnectGuard<'_> {
    fn drop(&mut self) {
        self.0.send(Event::Disconnected(self.1));
    }
}
