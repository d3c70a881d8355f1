//! Configures and starts a node.

use std::{
    any::TypeId,
    io,
    path::{self, PathBuf},
    sync::{Arc, atomic::AtomicU64, mpsc},
    thread,
    time::{Duration, Instant},
};

use jurat_link::Identity;
use jurat_store::{StdFs, Vfs};
use serde::{Serialize, de::DeserializeOwned};
use tokio::{
    net::TcpListener,
    sync::{oneshot, watch},
    task::spawn_blocking,
};

use crate::{
    Cluster, Member, Node, SigningKey, StartError, StateMachine, StopReason,
    clock::SystemClock,
    disk::{Directory, DirectoryId},
    driver::{Driver, Events},
    link::{Endpoint, PROTOCOL},
    machine::Machine,
    network::{self, Addresses},
    node::Handle,
    output_tree::Encoder,
    state::MAX_PERIOD,
    writer::Writer,
};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    Create,
    Open,
    Join,
}

/// A step that [`Builder::open`] takes only on request. `docs/pbft-net/operating.md` says when to use which.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Recovery {
    /// Ignores the stored snapshot, and downloads a certified one. The member keeps its votes, and the others keep
    /// running. With [`Builder::receipts`], it accepts only a snapshot that includes every update in its journal, and has
    /// the others order empty batches until they have one. That makes the results of **their** release final.
    ///
    /// A cluster of one has nobody to download from. It opens as usual, or fails with [`StartError::ReceiptsAtRisk`].
    Download,
    /// Signs the replayed states, even where the member has signed others that no quorum certified. **All members must
    /// stop first**, because a running one would take the second signature for equivocation.
    SignAgain,
}

/// The settings of a node. Members may have different ones.
#[derive(Clone, Debug)]
#[must_use]
pub struct Builder {
    pub(crate) directory: Directory,
    pub(crate) key: SigningKey,
    pub(crate) cluster: Cluster,
    pub(crate) peers: Addresses,
    pub(crate) view_timeout: Duration,
    pub(crate) journal_bytes: u64,
    pub(crate) recovery: Option<Recovery>,
    pub(crate) receipts: Option<Encoder>,
    listen: Option<String>,
    pub(crate) timeout: Duration,
    explains_timeouts: bool,
}

impl Builder {
    /// Describes the node that votes with `key`, and keeps its data in a directory of its own.
    pub fn new(directory: impl Into<PathBuf>, key: SigningKey, cluster: &Cluster) -> Self {
        Self {
            directory: Directory { vfs: Arc::new(StdFs), path: directory.into() },
            key,
            cluster: cluster.clone(),
            peers: Addresses::new(),
            view_timeout: Duration::from_secs(1),
            journal_bytes: 16 << 20,
            recovery: None,
            receipts: None,
            listen: None,
            timeout: Duration::from_secs(30),
            explains_timeouts: false,
        }
    }

    /// Sets the `HOST:PORT` to listen on. A founder's default is its address in the cluster. Others have no default.
    pub fn listen(mut self, address: impl Into<String>) -> Self {
        self.listen = Some(address.into());
        self
    }

    /// Overrides a member's address, or names a member that this node may not know yet. A joining node needs that if it
    /// can reach no founder.
    pub fn peer(mut self, member: Member) -> Self {
        self.peers.insert(member.key, member.address);
        self
    }

    /// Sets the time after which a call to the node fails. The default is 30 s.
    pub const fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Makes [`Node::commit`] and [`Node::replace`] time out with [`Error::Stalled`](crate::Error::Stalled), which has the
    /// reason, instead of [`Error::Timeout`](crate::Error::Timeout).
    pub const fn explain_timeouts(mut self) -> Self {
        self.explains_timeouts = true;
        self
    }

    /// Makes this member sign the outputs of its state machine `S`, which [`Node::commit_certified`] needs of a quorum. Call
    /// it on every member, at every start. Outputs are encoded like updates, and equal ones must give equal bytes.
    pub fn receipts<S: StateMachine<Output: Serialize + DeserializeOwned>>(mut self) -> Self {
        self.receipts = Some(Encoder::of::<S::Output>());
        self
    }

    /// Sets the time without progress after which this member wants another primary. The default is 1 s, and values are
    /// clamped to between 0.1 s and 60 s.
    pub fn view_timeout(mut self, timeout: Duration) -> Self {
        self.view_timeout = timeout.clamp(Duration::from_millis(100), Duration::from_mins(1));
        self
    }

    /// Sets the size of the journal from which the next snapshot is stored and replaces it, in bytes. The default is
    /// 16 MiB, and values are clamped to 128 MiB.
    pub fn journal_bytes(mut self, bytes: u64) -> Self {
        self.journal_bytes = bytes.min(MAX_PERIOD);
        self
    }

    /// Sets the file system. With `MemFs` of `jurat-store`, a test can simulate power cuts.
    pub fn file_system(mut self, file_system: Arc<dyn Vfs>) -> Self {
        self.directory.vfs = file_system;
        self
    }

    /// Makes [`open`](Self::open) take a step to recover from a bad release. Set it only until that step has succeeded.
    pub const fn recover(mut self, recovery: Recovery) -> Self {
        self.recovery = Some(recovery);
        self
    }

    /// Starts a founder for the first time. All founders must give the same initial state.
    ///
    /// Never call this for a key that has run before, not even as a fallback for [`open`](Self::open). A member that has
    /// forgotten its votes may contradict them.
    pub async fn create<S: StateMachine>(self, initial: S) -> Result<Node<S>, StartError> {
        self.start_node(Mode::Create, Some(initial)).await
    }

    /// Restarts a member from its directory. If only its snapshot is damaged, this succeeds, and commits and reads wait
    /// until the member has downloaded one.
    pub async fn open<S: StateMachine>(self) -> Result<Node<S>, StartError> {
        self.start_node(Mode::Open, None).await
    }

    /// Starts a replacement for the first time, with a key that has never run. This returns at once. Commits and reads
    /// wait until a quorum has called [`Node::replace`], and the state has arrived.
    pub async fn join<S: StateMachine>(self) -> Result<Node<S>, StartError> {
        self.start_node(Mode::Join, None).await
    }

    async fn start_node<S: StateMachine>(self, mode: Mode, state: Option<S>) -> Result<Node<S>, StartError> {
        if self.receipts.is_some_and(|encoder| encoder.output != TypeId::of::<S::Output>()) {
            return Err(StartError::OtherMachine);
        }
        Box::pin(self.start(mode, Box::new(state))).await.map(Node::new)
    }

    async fn start(mut self, mode: Mode, machine: Box<dyn Machine>) -> Result<Handle, StartError> {
        // The port comes first, so that a failure leaves no directory that `create` would refuse.
        let listener = self.bind(mode).await?;
        self.directory.path = path::absolute(&self.directory.path)?;
        let key = self.key.verifying_key();
        let identity = Identity::new(PROTOCOL, self.cluster.first_council().network(), &self.key)
            .map_err(|error| io::Error::other(error.to_string()))?;
        let (sender, queue) = mpsc::channel();
        let events = Events(sender);
        let (publish_stop, stopped) = watch::channel(None);
        // Dropping the handle stops the node, also if this future is cancelled.
        let mut handle = Handle::new(events.clone(), stopped, self.timeout, self.explains_timeouts);

        let mut new_id = DirectoryId([0; 16]);
        getrandom::fill(&mut new_id.0).map_err(|error| io::Error::other(error.to_string()))?;
        let directory = self.directory.clone();
        let disk_events = events.clone();
        let start_writer = move |journal| Writer::start(journal, &directory, &disk_events);
        let clock = Box::new(SystemClock(Instant::now()));
        let loading = spawn_blocking(move || Driver::load(self, mode, machine, clock, new_id, start_writer));
        let mut driver = loading.await.map_err(|_| StopReason::Panicked)??;
        let endpoint = Endpoint {
            key,
            identity,
            directory: driver.directory_id,
            events,
            counters: driver.counters.clone(),
            next_link: AtomicU64::new(0),
        };
        handle.diagnosis = driver.diagnosis();
        let contacts = driver.contacts();
        let ready = driver.ready();
        let (report_end, ended) = oneshot::channel();
        thread::Builder::new().name("pbft-driver".into()).spawn(move || {
            let Err(reason) = StopReason::catch(|| driver.run(&queue));
            if reason != StopReason::Shutdown {
                tracing::error!(%reason, "the node has stopped");
            }
            let _ = report_end.send(reason);
        })?;

        // Peers must not learn the directory's id before it is durable.
        if ready.await.is_err() {
            return Err(ended.await.unwrap_or(StopReason::Panicked).into());
        }
        tokio::spawn(async move {
            network::run(endpoint, listener, contacts).await;
            publish_stop.send_replace(ended.await.ok());
        });
        Ok(handle)
    }

    async fn bind(&self, mode: Mode) -> Result<TcpListener, StartError> {
        let founder = self.cluster.founders.iter().find(|founder| founder.key == self.key.verifying_key());
        match (mode, founder) {
            (Mode::Create, None) => return Err(StartError::NotAFounder),
            (Mode::Join, Some(_)) => return Err(StartError::Founder),
            _ => {}
        }
        let address = self.listen.as_deref().or(founder.map(Member::address)).ok_or(StartError::NoAddress)?;
        TcpListener::bind(address)
            .await
            .map_err(|source| StartError::Listen { address: address.into(), source })
    }
}
