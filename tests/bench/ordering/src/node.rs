//! The surroundings of a replica, equal for all libraries: links, journal, and the spreading of requests.
//!
//! The replica that gets a request sends its body to the three others, and each hashes it. Bodies stay in
//! memory: storing them would measure the disk's bandwidth instead of the ordering.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use tokio::sync::{Notify, oneshot};

use crate::{
    REPLICAS, Result,
    disk::Disk,
    links::{self, Links},
    or_exit,
    pool::{self, Batch, Client, Pool, RequestId},
    trial::Trial,
};

/// The last byte of a frame is its channel. This one carries bodies; the others belong to the library.
const BODIES: u8 = u8::MAX;

/// Receives a library's input. Its methods run on the tasks of links and clients, and must not block.
pub trait Inbox: Send + Sync {
    fn message(&self, from: usize, channel: u8, bytes: Vec<u8>) -> Result<()>;

    /// Announces new requests, for a library that selects its own batches.
    fn requests(&self, _ids: &[RequestId]) {}
}

/// One replica, without its consensus library.
pub struct Node {
    pub index: usize,
    pub disk: Disk,
    links: Links,
    pool: Mutex<Pool>,
    inbox: OnceLock<Box<dyn Inbox>>,
    changed: Notify,
}

impl Node {
    /// Creates and connects the nodes of a trial. Each reads its links once it has an inbox.
    pub async fn start_all(trial: &Trial) -> Result<Vec<Arc<Self>>> {
        let mut nodes = Vec::new();
        for (index, (links, incoming)) in links::connect().await?.into_iter().enumerate() {
            let disk = Disk::open(&trial.dir.join(index.to_string()))?;
            let (pool, inbox, changed) = Default::default();
            let node = Arc::new(Self { index, disk, links, pool, inbox, changed });
            for (from, mut link) in incoming {
                let node = node.clone();
                tokio::spawn(async move {
                    let inbox = node.wait_for(|| node.inbox.get()).await;
                    while let Ok(mut frame) = link.receive().await {
                        match or_exit(frame.pop().ok_or("a frame is empty")) {
                            BODIES => node.add_requests(from, frame, None),
                            channel => or_exit(inbox.message(from, channel, frame)),
                        }
                    }
                });
            }
            nodes.push(node);
        }
        Ok(nodes)
    }

    pub fn set_inbox(&self, inbox: impl Inbox + 'static) {
        self.inbox.get_or_init(|| Box::new(inbox));
        self.wake();
    }

    pub fn pool(&self) -> MutexGuard<'_, Pool> {
        or_exit(self.pool.lock())
    }

    /// Sends a message to some replicas, except this one.
    pub fn send(&self, to: impl IntoIterator<Item = usize>, channel: u8, mut bytes: Vec<u8>) {
        bytes.push(channel);
        self.links.send(to, bytes);
    }

    /// Accepts a client's requests. The answer comes when all of them are decided here.
    pub fn submit(&self, bundle: Vec<u8>) -> oneshot::Receiver<()> {
        let (client, answer) = oneshot::channel();
        self.add_requests(self.index, bundle, Some(client));
        answer
    }

    fn add_requests(&self, origin: usize, bundle: Vec<u8>, client: Option<Client>) {
        let ids = pool::ids_of(&bundle);
        // The lock makes all replicas see the bundles of one origin in the same order.
        let mut pool = self.pool();
        if origin == self.index {
            self.links.send(0..REPLICAS, [&bundle[..], &[BODIES]].concat());
        }
        pool.insert(origin, &ids, bundle, client);
        if let Some(inbox) = self.inbox.get() {
            inbox.requests(&ids);
        }
        drop(pool);
        self.wake();
    }

    /// Executes a decided batch, and returns the clients to answer once the decision is durable.
    pub fn execute<'a>(&self, ids: impl ExactSizeIterator<Item = &'a RequestId>) -> Vec<Client> {
        let clients = or_exit(self.pool().execute(ids));
        self.wake();
        clients
    }

    /// Makes all callers of [`Self::wait_for`] check again.
    pub fn wake(&self) {
        self.changed.notify_waiters();
    }

    /// Waits until `check` returns a value.
    pub async fn wait_for<T>(&self, check: impl Fn() -> Option<T>) -> T {
        loop {
            let changed = self.changed.notified();
            if let Some(value) = check() {
                return value;
            }
            changed.await;
        }
    }

    pub async fn wait_for_bodies(&self, batch: &Batch) {
        self.wait_for(|| self.pool().has_bodies(batch).then_some(())).await;
    }
}
