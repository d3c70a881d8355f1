//! A connection: its handshake, its frames and the deadlines of both.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use jurat_crypto::VerifyingKey;
use jurat_gossip::{Address, Budget, NodeMessage, Verdict};
use jurat_link::{Identity, Receiver, Role, Sender, shake_hands};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    sync::{mpsc, oneshot},
    time::{sleep, timeout},
};
use tracing::debug;

/// Time limit for opening a connection.
pub(crate) const CONNECT: Duration = Duration::from_secs(10);
/// Time limit for the handshake.
const HANDSHAKE: Duration = Duration::from_secs(5);
/// Time after which a silent neighbour counts as gone.
const SILENCE: Duration = Duration::from_secs(20);
/// Time without a frame to send after which an empty one shows that this node is alive.
const KEEPALIVE: Duration = Duration::from_secs(5);
/// Maximum time for which a neighbour may accept no bytes.
const STALL: Duration = Duration::from_secs(20);
/// Maximum size of a frame, in bytes: an answer with bulletins has up to 1 MiB and one more bulletin.
pub(crate) const MAX_FRAME: usize = 2 << 20;
/// Bytes read from one neighbour, per second and at once. This is less than the node's quota for a neighbour,
/// so that a large answer comes slowly instead of not at all.
const INFLOW: (u64, u64) = (4 << 20, 16 << 20);
/// Maximum number of bytes waiting for a slow neighbour. Beyond it the link is closed.
const MAX_QUEUED: usize = 8 << 20;
/// Approximate size of one write, in bytes.
const WRITE: usize = 256 * 1024;

/// An event on a connection.
pub(crate) enum LinkEvent {
    /// A new link.
    Up(Up),
    /// A message from a neighbour, with its size in bytes.
    Message { link: u64, from: VerifyingKey, message: Box<NodeMessage>, bytes: usize },
    /// The end of a link.
    Down { link: u64, node: VerifyingKey },
    /// An address that did not lead to a link.
    Failed(Address),
}

/// A new link.
pub(crate) struct Up {
    pub(crate) link: u64,
    pub(crate) node: VerifyingKey,
    /// The address, if this node opened it.
    pub(crate) dialled: Option<Address>,
    pub(crate) outbox: Outbox,
}

/// Frames to a neighbour. Dropping it closes the link once they are sent, or after [`STALL`].
pub(crate) struct Outbox {
    _open: oneshot::Sender<()>,
    frames: mpsc::UnboundedSender<Vec<u8>>,
    queued: Arc<AtomicUsize>,
}

impl Outbox {
    /// Queues a frame. Returns false if the neighbour reads too slowly, or is gone.
    pub(crate) fn push(&self, frame: Vec<u8>) -> bool {
        let queued = self.queued.fetch_add(frame.len(), Ordering::Relaxed);
        queued <= MAX_QUEUED && self.frames.send(frame).is_ok()
    }
}

/// Runs a connection until it ends.
pub(crate) async fn run(
    mut stream: TcpStream,
    link: u64,
    dialled: Option<Address>,
    identity: Arc<Identity>,
    events: mpsc::Sender<LinkEvent>,
) {
    // Most frames are small, and somebody waits for them.
    let _ = stream.set_nodelay(true);
    let role = if dialled.is_some() { Role::Initiator } else { Role::Responder };
    let (session, node) = match timeout(HANDSHAKE, shake_hands(&mut stream, role, &identity)).await {
        Ok(Ok(secured)) => secured,
        failed => {
            let error = failed.map_or_else(|_| "no handshake in time".into(), |failed| failure(failed.err()));
            debug!(%error, "no link");
            if let Some(address) = dialled {
                let _ = events.send(LinkEvent::Failed(address)).await;
            }
            return;
        }
    };
    let (read, write) = stream.into_split();
    let (frames, waiting) = mpsc::unbounded_channel();
    let queued = Arc::new(AtomicUsize::new(0));
    let (open, closed) = oneshot::channel();
    let outbox = Outbox { _open: open, frames, queued: queued.clone() };
    if events.send(LinkEvent::Up(Up { link, node, dialled, outbox })).await.is_err() {
        return;
    }
    let reason = tokio::select! {
        reason = receive(session.receiver(read, MAX_FRAME).with_patience(SILENCE), link, node, &events) => reason,
        reason = send(session.sender(write).with_patience(STALL), waiting, &queued) => reason,
        () = async { drop(closed.await); sleep(STALL).await } => "its last frames took too long",
    };
    debug!(?node, reason, "link down");
    let _ = events.send(LinkEvent::Down { link, node }).await;
}

fn failure(error: Option<impl std::error::Error>) -> String {
    error.map_or_default(|error| error.to_string())
}

async fn receive<R: AsyncRead + Unpin>(
    mut receiver: Receiver<R>,
    link: u64,
    from: VerifyingKey,
    events: &mpsc::Sender<LinkEvent>,
) -> &'static str {
    let (start, mut budget) = (Instant::now(), Budget::new(INFLOW.0, INFLOW.1, 0));
    loop {
        let frame = match receiver.receive().await {
            Ok(frame) => frame,
            Err(error) if error.is_timeout() => return "nothing came for too long",
            Err(_) => return "the connection ended, or something else than frames came",
        };
        if frame.is_empty() {
            continue;
        }
        // Wait before decoding, which costs more than receiving.
        let elapsed = || u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX);
        while let Verdict::Wait(millis) = budget.spend(frame.len() as u64, elapsed()) {
            sleep(Duration::from_millis(millis)).await;
        }
        let Ok(message) = jurat_codec::decode(&frame) else { return "a frame that can't be decoded" };
        let message = LinkEvent::Message { link, from, message: Box::new(message), bytes: frame.len() };
        if events.send(message).await.is_err() {
            return "this node stops";
        }
    }
}

async fn send<W: AsyncWrite + Unpin>(
    mut sender: Sender<W>,
    mut frames: mpsc::UnboundedReceiver<Vec<u8>>,
    queued: &AtomicUsize,
) -> &'static str {
    loop {
        let mut next = match timeout(KEEPALIVE, frames.recv()).await {
            Ok(None) => return "this node closed it",
            Ok(frame) => frame,
            Err(_) => Some(Vec::new()),
        };
        let mut bytes = 0;
        while let Some(frame) = next {
            bytes += frame.len();
            sender.push(&frame);
            next = if bytes < WRITE { frames.try_recv().ok() } else { None };
        }
        match sender.flush().await {
            Ok(()) => queued.fetch_sub(bytes, Ordering::Relaxed),
            Err(error) if error.is_timeout() => return "the other end takes nothing",
            Err(_) => return "the connection ended",
        };
    }
}
