//! The channels of Simplex on the common links, without rate limits or losses.

use std::{io, num::NonZeroUsize, sync::Arc, time::SystemTime};

use commonware_actor::{Feedback, Unreliable};
use commonware_cryptography::ed25519::PublicKey;
use commonware_p2p::{
    BlockedSubscription, Blocker, CheckedSender, LimitedSender, Message, Receiver, Recipients,
};
use commonware_runtime::IoBufs;
use commonware_utils::{NZUsize, channel::ring, ordered::Set};
use tokio::sync::mpsc;

use super::application::Application;
use crate::{
    REPLICAS, Result,
    node::{Inbox, Node},
    or_exit,
};

/// The channel of blocks. It follows the engine's three.
pub const BLOCKS: u8 = 3;

/// Size of the engine's queues, in messages.
pub const CAPACITY: NonZeroUsize = NZUsize!(1024);

/// Creates the engine's channels, and passes arriving blocks to the application.
pub fn channels(
    node: &Arc<Node>,
    keys: &Arc<[PublicKey]>,
    application: Application,
) -> [(Outgoing, Incoming); 3] {
    let mut queues = Vec::new();
    let channels = [0, 1, 2].map(|channel| {
        let (queue, messages) = mpsc::unbounded_channel();
        queues.push(queue);
        (Outgoing { node: node.clone(), keys: keys.clone(), channel }, Incoming(messages))
    });
    node.set_inbox(Router { keys: keys.clone(), queues, application });
    channels
}

struct Router {
    keys: Arc<[PublicKey]>,
    queues: Vec<mpsc::UnboundedSender<Message<PublicKey>>>,
    application: Application,
}

impl Inbox for Router {
    fn message(&self, from: usize, channel: u8, bytes: Vec<u8>) -> Result<()> {
        if channel == BLOCKS {
            self.application.add_block(bytes)?;
        } else {
            // The trial may be over.
            let _ = self.queues[usize::from(channel)].send((self.keys[from].clone(), bytes.into()));
        }
        Ok(())
    }
}

/// The receiving half of a channel.
#[derive(Debug)]
pub struct Incoming(mpsc::UnboundedReceiver<Message<PublicKey>>);

impl Receiver for Incoming {
    type Error = io::Error;
    type PublicKey = PublicKey;

    async fn recv(&mut self) -> io::Result<Message<PublicKey>> {
        self.0.recv().await.ok_or_else(|| io::ErrorKind::BrokenPipe.into())
    }

    fn capacity(&self) -> NonZeroUsize {
        CAPACITY
    }
}

/// The sending half of a channel.
#[derive(Clone)]
pub struct Outgoing {
    node: Arc<Node>,
    keys: Arc<[PublicKey]>,
    channel: u8,
}

impl LimitedSender for Outgoing {
    type PublicKey = PublicKey;
    type Checked<'a> = Addressed<'a>;

    fn check(&mut self, recipients: Recipients<PublicKey>) -> std::result::Result<Addressed<'_>, SystemTime> {
        let others = (0..REPLICAS).filter(|index| *index != self.node.index);
        let to = others.filter(|index| match &recipients {
            Recipients::All => true,
            Recipients::Some(keys) => keys.contains(&self.keys[*index]),
            Recipients::One(key) => *key == self.keys[*index],
        });
        Ok(Addressed { to: to.collect(), via: self })
    }
}

/// A channel with the recipients of its next message.
pub struct Addressed<'a> {
    to: Vec<usize>,
    via: &'a Outgoing,
}

impl CheckedSender for Addressed<'_> {
    type PublicKey = PublicKey;

    fn recipients(&self) -> Vec<PublicKey> {
        self.to.iter().map(|index| self.via.keys[*index].clone()).collect()
    }

    fn send(self, message: impl Into<IoBufs> + Send, _priority: bool) -> Unreliable<Feedback> {
        self.via.node.send(self.to, self.via.channel, message.into().coalesce().into());
        Unreliable::new(Feedback::Ok)
    }
}

/// Fails the trial if the engine accuses a replica, because that means a fault in this benchmark.
#[derive(Clone, Default)]
pub struct AllHonest {
    /// Kept so that the subscriptions stay open.
    subscribers: Vec<ring::Sender<Set<PublicKey>>>,
}

impl Blocker for AllHonest {
    type PublicKey = PublicKey;

    fn block(&mut self, peer: PublicKey) -> Feedback {
        or_exit(Err(format!("simplex blocked {peer}")))
    }

    fn blocked(&mut self) -> BlockedSubscription<PublicKey> {
        let (subscriber, subscription) = ring::channel(NonZeroUsize::MIN);
        subscriber.send_lossy(Set::default());
        self.subscribers.push(subscriber);
        subscription
    }
}
