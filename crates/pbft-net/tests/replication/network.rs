//! Ports for tests, and proxies that cut links or change their frames.

use std::sync::{Arc, Mutex};

use jurat_crypto::NetworkId;
use jurat_link::{Identity, Receiver, Role, Sender, shake_hands};
use jurat_pbft_net::{
    BoxError,
    wire::{Frame, PROTOCOL},
};
use tokio::net::{
    TcpListener, TcpStream,
    tcp::{OwnedReadHalf, OwnedWriteHalf},
};

use crate::harness::{index_of, key};

/// Consecutive ports below the ephemeral range, so that a node finds its port free after a restart.
pub(crate) struct Ports {
    pub(crate) base: usize,
    _lock: std::net::TcpListener,
}

impl Ports {
    pub(crate) fn reserve() -> Self {
        let bind = |port: usize| std::net::TcpListener::bind(format!("127.0.0.1:{port}")).ok();
        let take = |base| {
            let lock = bind(base + 19)?;
            (base..base + 19).all(|port| bind(port).is_some()).then_some(Self { base, _lock: lock })
        };
        (4000..5000).step_by(20).find_map(take).unwrap()
    }

    pub(crate) fn address(&self, offset: usize) -> String {
        format!("127.0.0.1:{}", self.base + offset)
    }
}

/// Maps a sender, a receiver and a frame to the frames to deliver. `None` closes the link.
type Filter = Box<dyn FnMut(usize, usize, Frame) -> Option<Vec<Frame>> + Send>;

/// The proxies between all nodes. They hold the nodes' keys, so they can lie in a node's name.
#[derive(Clone, Default)]
pub(crate) struct Network(Arc<Mutex<Option<Filter>>>);

impl Network {
    pub(crate) fn filter(
        &self,
        filter: impl FnMut(usize, usize, Frame) -> Option<Vec<Frame>> + Send + 'static,
    ) {
        *self.0.lock().unwrap() = Some(Box::new(filter));
    }

    /// Cuts all links between these nodes and the others.
    pub(crate) fn partition(&self, side: &[usize]) {
        let side = side.to_vec();
        self.filter(move |from, to, frame| (side.contains(&from) == side.contains(&to)).then(|| vec![frame]));
    }

    pub(crate) fn heal(&self) {
        self.partition(&[]);
    }

    pub(crate) async fn proxy(self, listener: TcpListener, id: NetworkId, to: usize, address: String) {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(self.clone().connect(stream, id, to, address.clone()));
        }
    }

    async fn connect(
        self,
        mut near: TcpStream,
        id: NetworkId,
        to: usize,
        address: String,
    ) -> Result<(), BoxError> {
        let identity = |index| Identity::new(PROTOCOL, id, &key(index)).unwrap();
        let mut far = TcpStream::connect(address).await?;
        near.set_nodelay(true)?;
        far.set_nodelay(true)?;
        let (near_session, caller) = shake_hands(&mut near, Role::Responder, &identity(to)).await?;
        let from = index_of(&caller);
        let (far_session, _) = shake_hands(&mut far, Role::Initiator, &identity(from)).await?;
        let (near_in, near_out) = near.into_split();
        let (far_in, far_out) = far.into_split();
        tokio::try_join!(
            self.forward(from, to, near_session.receiver(near_in, 16 << 20), far_session.sender(far_out)),
            self.forward(to, from, far_session.receiver(far_in, 16 << 20), near_session.sender(near_out)),
        )?;
        Ok(())
    }

    async fn forward(
        &self,
        from: usize,
        to: usize,
        mut receiver: Receiver<OwnedReadHalf>,
        mut sender: Sender<OwnedWriteHalf>,
    ) -> Result<(), BoxError> {
        // The directory's id precedes the frames.
        sender.push(&receiver.receive().await?);
        loop {
            sender.flush().await?;
            let bytes = receiver.receive().await?;
            match &mut *self.0.lock().unwrap() {
                Some(filter) if !bytes.is_empty() => {
                    for frame in filter(from, to, jurat_codec::decode(&bytes).unwrap()).ok_or("cut")? {
                        sender.push(&jurat_codec::encode(&frame));
                    }
                }
                _ => sender.push(&bytes),
            }
        }
    }
}
