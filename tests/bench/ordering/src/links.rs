//! Encrypted links between all replicas, over loopback TCP. Every library sends through these.

use std::{net::Ipv4Addr, sync::Arc};

use jurat_crypto::{Digest, NetworkId, SigningKey};
use jurat_link::{Identity, Receiver, Role, Sender, shake_hands};
use tokio::{
    net::{
        TcpListener, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::mpsc,
};

use crate::{REPLICAS, Result};

const MAX_FRAME_BYTES: usize = 16 << 20;

/// Maximum number of frames in one write.
const MAX_WRITE_FRAMES: usize = 16;

/// The sending halves of a replica's links.
#[derive(Default)]
pub struct Links([Option<mpsc::UnboundedSender<Arc<Vec<u8>>>>; REPLICAS]);

/// The receiving halves of a replica's links, each with the replica at its other end.
pub type Incoming = Vec<(usize, Receiver<OwnedReadHalf>)>;

impl Links {
    /// Sends a frame to some replicas, except this one.
    pub fn send(&self, to: impl IntoIterator<Item = usize>, frame: Vec<u8>) {
        let frame = Arc::new(frame);
        for link in to.into_iter().filter_map(|replica| self.0[replica].as_ref()) {
            // The trial may be over.
            let _ = link.send(frame.clone());
        }
    }
}

pub fn network() -> NetworkId {
    NetworkId(Digest::of(b"ordering"))
}

/// Seed of a replica's keys.
pub fn seed(replica: usize) -> [u8; 32] {
    *Digest::of(&replica.to_le_bytes()).as_bytes()
}

/// Opens one link for each pair of replicas.
pub async fn connect() -> Result<[(Links, Incoming); REPLICAS]> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let mut ends: [(Links, Incoming); REPLICAS] = Default::default();
    for (a, b) in (0..REPLICAS).flat_map(|a| (0..a).map(move |b| (a, b))) {
        let (near, (far, _)) =
            tokio::try_join!(TcpStream::connect(listener.local_addr()?), listener.accept())?;
        let (near, far) = tokio::try_join!(open(near, Role::Initiator, a), open(far, Role::Responder, b))?;
        for (replica, other, (sender, receiver)) in [(a, b, near), (b, a, far)] {
            let (queue, frames) = mpsc::unbounded_channel();
            tokio::spawn(write(sender, frames));
            let (Links(outgoing), incoming) = &mut ends[replica];
            outgoing[other] = Some(queue);
            incoming.push((other, receiver));
        }
    }
    Ok(ends)
}

async fn open(
    mut stream: TcpStream,
    role: Role,
    replica: usize,
) -> Result<(Sender<OwnedWriteHalf>, Receiver<OwnedReadHalf>)> {
    stream.set_nodelay(true)?;
    let identity = Identity::new("ordering/v1", network(), &SigningKey::from_seed(&seed(replica)))?;
    let (session, _) = shake_hands(&mut stream, role, &identity).await?;
    let (read, write) = stream.into_split();
    Ok((session.sender(write), session.receiver(read, MAX_FRAME_BYTES)))
}

async fn write(
    mut sender: Sender<OwnedWriteHalf>,
    mut queue: mpsc::UnboundedReceiver<Arc<Vec<u8>>>,
) -> Result<()> {
    let mut frames = Vec::new();
    while queue.recv_many(&mut frames, MAX_WRITE_FRAMES).await > 0 {
        for frame in frames.drain(..) {
            sender.push(&frame);
        }
        sender.flush().await?;
    }
    Ok(())
}
