//! A cluster in one process, on simulated disks, that checks every acknowledgement against the final state.

use std::{
    cell::Cell,
    collections::{BTreeMap, BTreeSet, HashSet},
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
        mpsc::Receiver,
    },
    time::{Duration, Instant},
};

use jurat_pbft_net::{
    BoxError, Builder, Cluster, Context, Counter, Error, Member, Node, SigningKey, StateMachine, Status,
    VerifyingKey,
};
use jurat_store::{Fault, MemFs, Survivors};
use serde::{Deserialize, Serialize};
use tokio::{net::TcpListener, task::JoinSet, time::sleep};

use crate::network::{Network, Ports};

/// A time limit that is longer than anything takes on a busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_mins(2);
/// Number of keys: those of the founders, and of replacements.
const KEYS: usize = 9;

pub(crate) fn key(index: usize) -> SigningKey {
    SigningKey::from_seed(&[u8::try_from(index).unwrap(); 32])
}

pub(crate) fn index_of(public: &VerifyingKey) -> usize {
    (0..KEYS).find(|index| key(*index).verifying_key() == *public).unwrap()
}

pub(crate) async fn eventually(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let start = Instant::now();
    while !holds().await {
        assert!(start.elapsed() < TIMEOUT, "timed out: {what}");
        sleep(Duration::from_millis(10)).await;
    }
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Update {
    Append(u64),
    Grow(String),
    Length,
    Forbidden,
    Random,
    Panic,
    Unordered(HashSet<u8>),
}

/// A list of numbers with the times of their batches. Each update returns the list's previous length.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct List {
    pub(crate) items: Vec<(u64, u64)>,
    pub(crate) ballast: String,
    /// The next snapshot takes until this channel closes.
    #[serde(skip)]
    pub(crate) pause: Cell<Option<Receiver<()>>>,
}

impl StateMachine for List {
    type Update = Update;
    type Output = usize;

    fn validate(update: &Update) -> bool {
        !matches!(update, Update::Forbidden)
    }

    fn apply(&mut self, update: Update, context: &Context) -> usize {
        let length = self.items.len();
        assert!(!matches!(update, Update::Forbidden | Update::Panic));
        match update {
            Update::Append(number) => self.items.push((number, context.unix_millis)),
            Update::Grow(text) => self.ballast.push_str(&text),
            Update::Random => self.items.push((getrandom::u64().unwrap(), 0)),
            _ => {}
        }
        length
    }

    fn snapshot(&self) -> Vec<u8> {
        if let Some(pause) = self.pause.take() {
            pause.recv().unwrap_err();
        }
        jurat_codec::encode(self)
    }

    fn restore(bytes: &[u8]) -> Result<Self, BoxError> {
        Ok(jurat_codec::decode(bytes)?)
    }
}

/// Appends distinct numbers, and remembers the acknowledged index of each.
#[derive(Default)]
struct Clients {
    next: AtomicU64,
    acknowledged: Mutex<Vec<(usize, u64)>>,
}

impl Clients {
    async fn append(&self, node: &Node<List>) -> Result<(), Error> {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        match node.commit(Update::Append(number)).await {
            Ok(committed) => self.acknowledged.lock().unwrap().push((committed.output, number)),
            Err(Error::Skipped) => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

pub(crate) struct Harness {
    pub(crate) cluster: Cluster,
    pub(crate) members: Vec<Member>,
    pub(crate) nodes: BTreeMap<usize, Node<List>>,
    pub(crate) disks: Vec<MemFs>,
    pub(crate) network: Network,
    clients: Arc<Clients>,
    ports: Ports,
}

impl Harness {
    /// Describes a cluster without starting its nodes.
    pub(crate) async fn plan(size: usize) -> Self {
        let mut listeners = Vec::new();
        let mut members = Vec::new();
        for index in 0..KEYS {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap().to_string();
            members.push(Member::new(key(index).verifying_key(), address).unwrap());
            listeners.push(listener);
        }
        let cluster = Cluster::new("test", members[..size].to_vec()).unwrap();
        let network = Network::default();
        let ports = Ports::reserve();
        for (index, listener) in listeners.into_iter().enumerate() {
            let id = cluster.first_council().network();
            tokio::spawn(network.clone().proxy(listener, id, index, ports.address(index)));
        }
        let disks = (0..KEYS).map(|_| MemFs::new()).collect();
        Self { cluster, members, nodes: BTreeMap::new(), disks, network, clients: Arc::default(), ports }
    }

    pub(crate) async fn start(size: usize) -> Self {
        let mut harness = Self::plan(size).await;
        for index in 0..size {
            harness.nodes.insert(index, harness.builder(index).create(List::default()).await.unwrap());
        }
        harness
    }

    /// Starts four nodes that keep their first primary, however busy the machine is.
    pub(crate) async fn start_with_steady_primary() -> Self {
        let mut harness = Self::plan(4).await;
        for index in 0..4 {
            let builder = harness.builder(index).view_timeout(TIMEOUT);
            harness.nodes.insert(index, builder.create(List::default()).await.unwrap());
        }
        for index in 0..4 {
            eventually("all links", async || harness.status(index).await.connected.len() == 3).await;
        }
        harness
    }

    /// Starts four nodes without proxies, which are silent until they have a whole frame, and double its cost.
    pub(crate) async fn start_direct() -> Self {
        let mut harness = Self::plan(4).await;
        let direct = |index| Member::new(key(index).verifying_key(), harness.ports.address(index)).unwrap();
        for index in 0..4 {
            let builder = (0..4).map(direct).fold(harness.builder(index), Builder::peer);
            harness.nodes.insert(index, builder.create(List::default()).await.unwrap());
        }
        harness
    }

    /// Returns the settings of a node that stores every snapshot.
    pub(crate) fn builder(&self, index: usize) -> Builder {
        Builder::new("/data", key(index), &self.cluster)
            .file_system(Arc::new(self.disks[index].clone()))
            .listen(self.ports.address(index))
            .journal_bytes(0)
            .timeout(TIMEOUT)
    }

    pub(crate) async fn open(&mut self, indexes: &[usize]) {
        for &index in indexes {
            self.nodes.insert(index, self.builder(index).open().await.unwrap());
        }
    }

    pub(crate) async fn cut_power(&mut self, indexes: &[usize], survivors: Survivors) {
        for &index in indexes {
            self.disks[index].set_faults(|_| Some(Fault::PowerCut));
        }
        for &index in indexes {
            self.nodes.remove(&index).unwrap().shutdown().await;
            self.disks[index] = self.disks[index].after_power_cut(survivors);
        }
    }

    pub(crate) async fn status(&self, index: usize) -> Status {
        self.nodes[&index].status().await.unwrap()
    }

    pub(crate) async fn count(&self, index: usize, counter: Counter) -> u64 {
        self.status(index).await.counters.get(&counter).copied().unwrap_or(0)
    }

    /// Appends numbers through one node, each in a batch of its own.
    pub(crate) async fn append(&self, index: usize, count: usize) {
        for _ in 0..count {
            self.clients.append(&self.nodes[&index]).await.unwrap();
        }
    }

    /// Appends until the nodes have dropped all batches so far, so that a member needs a snapshot to catch up.
    pub(crate) async fn outrun(&self, indexes: &[usize]) {
        let mut goals = vec![self.status(indexes[0]).await.applied; indexes.len()];
        for _ in 0..2 {
            for (&index, goal) in indexes.iter().zip(&mut goals) {
                eventually("a new snapshot", async || {
                    self.append(index, 2).await;
                    self.status(index).await.snapshot > *goal
                })
                .await;
                *goal = self.status(index).await.snapshot;
            }
        }
    }

    /// Runs three clients at each node, until it stops or the result is dropped.
    pub(crate) fn load(&self) -> JoinSet<()> {
        let mut tasks = JoinSet::new();
        for node in self.nodes.values().flat_map(|node| [node; 3]) {
            let node = node.clone();
            let clients = self.clients.clone();
            tasks.spawn(async move { while clients.append(&node).await.is_ok() {} });
        }
        tasks
    }

    /// Waits for this many further acknowledgements.
    pub(crate) async fn progress(&self, count: usize) {
        let acknowledged = || self.clients.acknowledged.lock().unwrap().len();
        let goal = acknowledged() + count;
        eventually("acknowledgements", async || acknowledged() >= goal).await;
    }

    /// Checks that all running nodes have one list, with no number twice and each acknowledged one at its index.
    pub(crate) async fn check(&self) -> Result<(), String> {
        let acknowledged = self.clients.acknowledged.lock().unwrap().clone();
        let mut previous = Vec::new();
        for (index, node) in &self.nodes {
            while let Err(error) = node.commit(Update::Length).await {
                assert_eq!(error, Error::Skipped, "node {index}");
            }
            let items = node.read_stale(|list| list.items.clone()).await.unwrap();
            let numbers: Vec<_> = items.iter().map(|(number, _)| *number).collect();
            if let Some(lost) = acknowledged.iter().find(|(at, number)| numbers.get(*at) != Some(number)) {
                return Err(format!("node {index} has lost {lost:?}"));
            }
            if numbers.iter().collect::<BTreeSet<_>>().len() != numbers.len() {
                return Err(format!("node {index} has applied an update twice"));
            }
            if !items.starts_with(&previous) || !items.is_sorted_by_key(|(_, time)| *time) {
                return Err(format!("node {index} has another order"));
            }
            previous = items;
        }
        Ok(())
    }
}
