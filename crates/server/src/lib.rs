#![doc = include_str!("../README.md")]

mod attestors;
mod bulletins;
mod checker;
mod clock;
mod commitments;
mod config;
mod council_proofs;
mod driver;
mod evidence;
mod flush_pace;
mod follower;
mod http;
mod journal_writer;
mod ledger;
mod link;
mod losses;
mod mirror;
mod mirror_server;
mod open_files;
mod outside_witnesses;
mod pages;
mod places;
mod publisher;
mod receipts;
mod registry_view;
mod search;
mod startup;
mod status;
mod subjects;
mod version;
mod waiters;
mod witness;

use std::{
    net::SocketAddr,
    path::PathBuf,
    sync::{Arc, atomic::Ordering, mpsc as std_mpsc},
    time::Duration,
};

use jurat_codec as codec;
use jurat_crypto::KeyUse;
use jurat_member::{Core, CouncilHistory, Keys, Limits, Record, RecoverError, Standing, State, StateError};
use jurat_store::{
    BulletinStoreError, DataDir, DataDirError, Journal, JournalError, LogError, LogStore, ScratchFs, StdFs,
    Vfs,
};
use tokio::{
    net::{TcpListener, TcpSocket},
    sync::{mpsc, oneshot, watch},
};
use tracing::{info, warn};

pub use bulletins::{
    GateAnswer, GateJson, GateRequest, LetterJson, NoteJson, OrderedJson, OutcomeJson, OwnerAnswer,
    OwnerRequest, PlacedNoteJson, PostedJson, SentJson, socket as owner_socket,
};
pub use clock::unix_millis;
pub use config::{
    BulletinConfig, Config, ConfigError, HttpConfig, LogConfig, LogFormat, MailConfig, MirrorConfig,
    NodeFiles, OwnerConfig, PeerConfig, PublishConfig, share_port,
};
pub use council_proofs::add_council_proofs;
pub use follower::{check_follower, run_follower};
pub use journal_writer::{Job, JournalStats, Released, write_jobs};
pub use jurat_client::outgoing::OutgoingConfig;
use jurat_client::outgoing::{Dialer, Outgoing, TlsError, root_cause};
pub use ledger::StoredLedger;
pub use link::addresses_of_members;
pub use losses::{Loss, losses};
pub use mirror::{
    Getter, LogShown, MAX_MIRRORS, Peers as LogPeers, PeersError, Source, SourceError, SourceShown,
};
pub use mirror_server::{serve_mirrors, sync_mirrors};
pub use pages::policies_of;
pub use receipts::{NoReceipt, ReceiptAnswer, Receipts};
pub use search::{Found, FoundAttestation, FoundSubject, MAX_SEARCH_RESULTS, Search, search};
pub use status::{
    FollowingStatus, MemberStatus, OTHER_NETWORK_ADVICE, ProtocolStatus, PublishingStatus, Status,
};
pub use subjects::{NoProof, ProvenSubject, prove};
pub use version::{name_build, version};
pub use witness::{follower_witness, witness_named};

use commitments::Commitments;
use driver::{Back, Driver, Postman, Stopped, StoreJob};
use evidence::EvidenceKeeper;
use http::Shared;
use link::{Addresses, Identity, LinkCounters, Links, Peers};
use outside_witnesses::{OutsideWitnesses, Witnessed};
use publisher::{Place, PlaceError, Publisher};
use receipts::Cosigners;

/// Maximum number of events that wait for the driver. When the queue is full, links are not read and clients
/// wait.
const EVENT_QUEUE: usize = 4096;

/// An error that kept a node from starting, or stopped it.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The data directory can't be used.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// The journal can't be opened or read.
    #[error(transparent)]
    Journal(#[from] JournalError),
    /// The stored bulletins can't be opened or read.
    #[error(transparent)]
    Bulletins(#[from] BulletinStoreError),
    /// The log can't be opened or read.
    #[error(transparent)]
    Log(#[from] LogError),
    /// A record of the journal has a valid checksum but an unknown form, so another version wrote it.
    #[error("the journal holds a record that this version can't read: {0}; start the version that wrote it")]
    Record(codec::DecodeError),
    /// The state stored with the log has an unknown form, so another version wrote it.
    #[error("the stored state can't be read: {0}; start the version that wrote it")]
    State(StateError),
    /// The data on disk contradicts itself.
    #[error(transparent)]
    Recover(#[from] RecoverError),
    /// The configuration does not fit the council.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The node's keys for messages and gates can't be read or written.
    #[error(
        "the keys for messages and gates in {path:?} can't be used: {error}; the directory and its files must belong \
         to the node's user, with no access for others"
    )]
    Owner {
        /// The directory of the keys.
        path: PathBuf,
        /// The reason.
        error: std::io::Error,
    },
    /// Other servers can't be reached with the configured settings.
    #[error("{0}")]
    Outgoing(String),
    /// The node can't listen on an address.
    #[error("can't listen for {what} on {address}: {error}; free the port, or set {flag}")]
    Listen {
        /// The service that would listen.
        what: &'static str,
        /// The address.
        address: SocketAddr,
        /// The reason.
        error: std::io::Error,
        /// The flag that changes the address.
        flag: &'static str,
    },
    /// The clock is behind the time of the last ordered batch. Nodes only warn about this and start anyway:
    /// see [`ClockTrouble`](jurat_member::ClockTrouble). Stricter programs can return this error.
    #[error(
        "this machine's clock is {seconds} s behind the last batch in the log: set it (for example with NTP) and start again"
    )]
    ClockBehindLog {
        /// Number of seconds by which the clock is behind.
        seconds: u64,
    },
    /// A thread can't be started.
    #[error("can't start a thread: {0}")]
    Thread(#[from] std::io::Error),
    /// The node stopped by itself.
    #[error("{0}")]
    Stopped(String),
}

impl From<TlsError> for RunError {
    fn from(error: TlsError) -> Self {
        Self::Outgoing(error.to_string())
    }
}

impl From<PlaceError> for RunError {
    fn from(error: PlaceError) -> Self {
        Self::Outgoing(error.to_string())
    }
}

/// The addresses on which a running node listens.
#[derive(Debug, Clone, Copy)]
pub struct Listening {
    /// Address of the HTTP interface.
    pub http: SocketAddr,
    /// Address for links; `None` on a follower.
    pub peer: Option<SocketAddr>,
}

/// Runs a node until `stop` changes. Calls `ready` once it listens.
pub async fn run(
    config: Config,
    files: NodeFiles,
    stop: watch::Receiver<bool>,
    ready: impl FnOnce(Listening),
) -> Result<(), RunError> {
    startup::supervise(|listens| member_server(config, files, stop, listens), ready).await
}

#[inline(never)]
fn member_server(
    config: Config,
    files: NodeFiles,
    stop: watch::Receiver<bool>,
    listens: oneshot::Sender<Listening>,
) -> startup::Server {
    Box::pin(serve_member(config, files, stop, listens))
}

async fn serve_member(
    config: Config,
    files: NodeFiles,
    stop: watch::Receiver<bool>,
    listens: oneshot::Sender<Listening>,
) -> Result<(), RunError> {
    let clock = clock::Clock::start();
    let outgoing = Outgoing::new(&config.outgoing, config.mirror.timeout())?;
    let dialer = reach_proxy(&config.outgoing).await?;
    let place = Place::of(&config, &outgoing)?;
    // Before touching the disk, check that the data belongs to this node and that the node can be reached.
    let dir = open_data(Arc::new(StdFs), &config, &files)?;
    for loss in losses(&config) {
        warn!("{loss}");
    }
    let links = config.links()?.clone();
    let announced = config.announced()?;
    config.check_ports()?;
    let peer_listener = listen("links", links.listen, "--peer-listen")?;
    let http_listener = listen("HTTP", config.http.listen, "--http-listen")?;
    let owner_tcp = match config.owner_listen()? {
        Some(address) => Some(listen("the node's owner", address, "--owner-listen")?),
        None => None,
    };
    let (core, journal) = recover(&dir, &config, &files, &clock)?;
    let NodeFiles { genesis, council: given, seed, member: own } = files;
    let own_key = seed.signing_key(KeyUse::Link).verifying_key();
    let peers = Arc::new(Peers::new(own_key, links.addresses, given, core.history()));
    let (events, event_queue) = mpsc::channel(EVENT_QUEUE);
    let (requests, request_queue) = mpsc::channel(EVENT_QUEUE);
    let (back, back_queue) = mpsc::unbounded_channel();
    let workers = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let (checker, checker_stats) = checker::Checker::start(workers, genesis.network(), events.clone());
    let waiters = Arc::new(waiters::Waiters::default());
    let registry = Arc::new(registry_view::RegistryView::new(&core));
    let journal_stats = Arc::new(journal_writer::JournalStats::default());
    let postman = Postman { peers: peers.clone() };
    let owner = (own.name.to_string(), seed.signing_key(KeyUse::Link));
    let board = (genesis.rules(), config.bulletins.limits(), &config.mail);
    let commitments = Commitments::new(core.ledger().reader().clone(), requests.clone());
    let (bulletins, bulletins_thread) = bulletins::Bulletins::start(
        &dir,
        board,
        owner,
        clock,
        peers.clone(),
        (commitments, registry.clone()),
        back.clone(),
    )?;
    // The path of a Unix socket is limited to about a hundred bytes. A node with a longer one still keeps its
    // log.
    let owner_listener = bulletins::listen(dir.path()).inspect_err(|error| {
        let path = owner_socket(dir.path());
        warn!(%error, path = %path.display(), "can't open the socket for the node's owner: `jurat dm` and `jurat gate` don't work");
    });
    let unusable = |error| RunError::Owner { path: dir.path().join("owner"), error };
    let token =
        owner_tcp.as_ref().map(|_| bulletins::Token::open(dir.path())).transpose().map_err(unusable)?;
    let keeper = EvidenceKeeper::new(&dir);
    let evidence_stats = keeper.stats().clone();
    let DiskThreads { jobs, stored_later, journal_thread, store_thread } =
        start_disk_threads(journal, keeper, &postman, &back, journal_stats.clone())?;
    let first_detail = status::Detail::of(&core, &own.name, &peers.all(), 0);
    let (detail_sender, detail) = watch::channel(Arc::new(first_detail));

    let (history_sender, history) = watch::channel(core.history().clone());
    let addresses = Arc::new(Addresses::open(&dir, history.clone(), seed.clone(), announced));
    let link_counters = Arc::new(LinkCounters::default());
    let reader = core.ledger().reader().clone();
    let witnessed = Witnessed::default();
    let outside = config
        .checkpoint_policy()?
        .map(|policy| OutsideWitnesses::new(policy, reader.clone(), outgoing.clone(), witnessed.clone()));
    let cosigners = Cosigners::Council(history.clone());
    let publisher = place.map(|place| Publisher::new(place, &config, reader.clone(), cosigners));
    let mirrors = mirror::Mirrors::new(config.mirrors.clone(), &config.mirror, outgoing);
    let shared = Arc::new(Shared {
        witness: witness::NodeWitness::new(
            witness_named(own.cosign.name().clone(), &seed),
            witness::WitnessedLog::Own(genesis.origin().clone(), reader.clone(), requests.clone()),
            config.witness.clone(),
        ),
        mirrors: mirrors.clone(),
        publishing: publisher.as_ref().map(Publisher::progress),
        receipts: receipts::Receipts::new(reader.clone(), history.clone()),
        history,
        reader,
        requests,
        checker: checker.clone(),
        waiters: waiters.clone(),
        registry: registry.clone(),
        detail,
        checker_stats,
        journal_stats: journal_stats.clone(),
        evidence_stats,
        link_counters: link_counters.clone(),
        peers: peers.clone(),
        http: http::HttpLimits {
            receipt_timeout: Duration::from_secs(config.http.receipt_timeout),
            no_quorum_timeout: Duration::from_secs(config.http.no_quorum_timeout),
            minimum_index: jurat_log::TreeSize::new(config.http.minimum_index)
                .unwrap_or(jurat_log::TreeSize::MAX),
        },
        registry_turns: http::registry_turns(),
        simple_turns: http::simple_turns(),
        bulletins: bulletins.clone(),
        bulletin_turns: http::bulletin_turns(),
        bodies: http::Bodies::default(),
        http_stats: http::HttpStats::default(),
        empty_checkpoint: http::empty_checkpoint(genesis.origin(), own.log.name(), &seed),
        witnessed,
    });
    let network = genesis.network();
    let identity = Identity { network, seed };
    let links = Links::new(dialer, &identity, peers, addresses, link_counters, events, bulletins.clone());
    say_where_it_stands(&core);
    let driver = Driver {
        name: own.name.clone(),
        core,
        clock,
        events: event_queue,
        requests: request_queue,
        back: back_queue,
        journal: jobs,
        stored_later,
        journal_stats,
        postman,
        checker,
        waiters,
        registry,
        detail: detail_sender,
        history: history_sender,
    };

    let peer = local_address(&peer_listener)?;
    let listening = Listening { http: local_address(&http_listener)?, peer: Some(peer) };
    // The other tasks stop with the driver, whatever its reason.
    let (stop_tasks, stopped) = watch::channel(false);
    let publisher_thread = publisher.map(|publisher| publisher.start(stopped.clone())).transpose()?;
    let links_task = tokio::spawn(links.run(peer_listener, stopped.clone()));
    let (for_owner, owner_stop) = (bulletins.clone(), stopped.clone());
    let owner_task = tokio::spawn(async move {
        if let Ok(listener) = owner_listener {
            bulletins::serve(listener, for_owner, owner_stop).await;
        }
    });
    let (for_owner, owner_stop) = (bulletins.clone(), stopped.clone());
    let owner_tcp_task = tokio::spawn(async move {
        if let Some((listener, token)) = owner_tcp.zip(token) {
            bulletins::serve_tcp(listener, token, for_owner, owner_stop).await;
        }
    });
    let mirror_task = tokio::spawn(mirrors.run(stopped.clone()));
    let outside_task = tokio::spawn(OutsideWitnesses::run(outside, stopped.clone()));
    let (router, max_connections) = (http::router(shared.clone()), config.http.max_connections);
    let refused = move || {
        shared.http_stats.connections_refused.fetch_add(1, Ordering::Relaxed);
    };
    let http_task = tokio::spawn(http::serve(http_listener, router, max_connections, refused, stopped));
    info!(name = %own.name, http = %listening.http, %peer, %network, "node runs");
    // The receiver lives as long as the server.
    let _ = listens.send(listening);
    let outcome = Box::pin(driver.run(stop)).await;
    let _ = stop_tasks.send(true);
    // This also ends the streams, which would keep their connections open.
    bulletins.stop();
    let _ = tokio::join!(links_task, http_task, mirror_task, outside_task, owner_task, owner_tcp_task);
    drop(back);
    for thread in [journal_thread, store_thread, bulletins_thread].into_iter().chain(publisher_thread) {
        let _ = tokio::task::spawn_blocking(move || thread.join()).await;
    }
    info!("node stopped");
    outcome.map_err(|stopped| match stopped {
        Stopped::Halt(halt) => RunError::Stopped(halt.to_string()),
        Stopped::Disk(message) => RunError::Stopped(message),
    })
}

/// Maximum time for the proxy's answer at the start.
const PROXY_PATIENCE: Duration = Duration::from_secs(5);

/// Creates the dialer for outgoing connections. Fails if a proxy is configured and does not answer.
async fn reach_proxy(config: &OutgoingConfig) -> Result<Dialer, RunError> {
    let dialer = Dialer::new(config.proxy);
    let checked = tokio::time::timeout(PROXY_PATIENCE, dialer.check()).await;
    let failed = |reason: String| {
        RunError::Outgoing(format!(
            "{reason}; start the proxy, or remove outgoing.proxy to connect without it"
        ))
    };
    match checked {
        Ok(checked) => checked.map_err(|error| failed(error.to_string()))?,
        Err(_) => {
            return Err(failed(format!("the proxy has not answered in {} s", PROXY_PATIENCE.as_secs())));
        }
    }
    Ok(dialer)
}

/// Contents of a data directory when a node starts.
#[derive(Debug)]
pub struct OnDisk {
    /// The log.
    pub ledger: StoredLedger,
    /// The state stored with the log, if there is any.
    pub state: Option<State>,
    /// The journal, ready for new records.
    pub journal: Journal,
    /// The journal's records, oldest first.
    pub records: Vec<Record>,
}

impl OnDisk {
    /// Opens the log and the journal, and reads the input of [`Core::recover`].
    pub fn read(dir: &DataDir) -> Result<Self, RunError> {
        // The log is created first. So if there is a journal but no index, the index was lost.
        let (store, state) =
            if Journal::is_begun(dir)? { LogStore::open_existing(dir) } else { LogStore::open(dir) }?;
        // Stored state was in a journal first, so the journal must exist.
        let recovered = if state.is_empty() { Journal::open(dir) } else { Journal::open_existing(dir) }?;
        if let Some(torn) = &recovered.torn_tail {
            // The write was never synced, so nobody was told that it succeeded.
            warn!(path = %torn.path.display(), offset = torn.offset, "dropped an unfinished write at the journal's end");
        }
        let records = recovered.records.iter().map(|bytes| codec::decode::<Record>(bytes));
        let records = records.collect::<Result<Vec<_>, _>>().map_err(RunError::Record)?;
        let state: Option<State> = match &*state {
            [] => None,
            bytes => Some(State::decode(bytes, store.snapshot()?.as_deref()).map_err(RunError::State)?),
        };
        Ok(Self { ledger: StoredLedger::new(store)?, state, journal: recovered.journal, records })
    }
}

/// Opens the data directory, which belongs to this node alone.
fn open_data(vfs: Arc<dyn Vfs>, config: &Config, files: &NodeFiles) -> Result<DataDir, RunError> {
    // An interrupted `council accept` leaves this state, in which a new journal would lose the node's promises.
    let aside = config.data_aside(files.genesis.network());
    if aside.exists() && !config.data.join("format").exists() {
        let (aside, data) = (aside.display(), config.data.display());
        return Err(RunError::Stopped(format!(
            "this node's data was set aside: move {aside} back to {data}"
        )));
    }
    let network = files.genesis.network();
    Ok(DataDir::open_for(vfs, &config.data, network, &files.member.link)?)
}

/// Tells the operator about the node's standing in the council.
pub(crate) fn say_where_it_stands(core: &Core<StoredLedger>) {
    let epoch = core.history().council().epoch().0;
    match core.standing() {
        Standing::Member => info!(epoch, "member of the council"),
        Standing::Newcomer => info!(
            epoch,
            "not a member yet: waits for the council to execute the change that adds this node, and for a member to call"
        ),
        Standing::Former => warn!(epoch, "removed from the council: this node only serves what it has"),
    }
}

/// Restores the core to its last state.
fn recover(
    dir: &DataDir,
    config: &Config,
    files: &NodeFiles,
    clock: &clock::Clock,
) -> Result<(Core<StoredLedger>, Journal), RunError> {
    let OnDisk { ledger, mut state, journal, records } = OnDisk::read(dir)?;
    if let Some(State { position, .. }) = &mut state
        && let Err(reason) = add_council_proofs(&files.genesis, position, ledger.reader())
    {
        warn!(reason, "others can't verify the council's history that this node serves");
    }
    let replayed = records.len();
    let keys = Keys { seed: files.seed.clone() };
    let genesis = files.genesis.clone();
    let core = Core::recover(genesis, Limits::default(), &keys, ledger, state, records, clock.now())?;
    let further = |given: &&CouncilHistory| given.steps().len() > core.history().steps().len();
    config.check_addresses(files.council.as_ref().filter(further).unwrap_or(core.history()))?;
    let size = core.view().head.0.value();
    info!(log_size = size, replayed, sequence = core.replica().executed().0, "recovered");
    if let Some(trouble) = core.clock_trouble() {
        warn!("{trouble}");
    }
    Ok((core, journal))
}

/// The threads that write to the disk, and the senders of their jobs.
struct DiskThreads {
    jobs: std_mpsc::Sender<journal_writer::Job>,
    stored_later: std_mpsc::Sender<StoreJob>,
    journal_thread: std::thread::JoinHandle<()>,
    store_thread: std::thread::JoinHandle<()>,
}

/// Starts the thread that writes the journal, and the one that then stores the log and evidence.
fn start_disk_threads(
    journal: Journal,
    keeper: EvidenceKeeper,
    postman: &Postman,
    back: &mpsc::UnboundedSender<Back>,
    stats: Arc<journal_writer::JournalStats>,
) -> Result<DiskThreads, RunError> {
    let (stored_later, queue) = std_mpsc::channel();
    let stored = back.clone();
    let store_thread = std::thread::Builder::new().name("store".into()).spawn(move || {
        while let Ok(job) = queue.recv() {
            match job {
                StoreJob::Flush(plan) => driver::write_flush(&stored, plan),
                StoreJob::Keep(accusation) => keeper.keep(&accusation),
            }
        }
    })?;
    let plans = stored_later.clone();
    let (release_back, failed_back, postman) = (back.clone(), back.clone(), postman.clone());
    let hooks = journal_writer::JournalHooks {
        release: Box::new(move |sealed| driver::release(&postman, &release_back, sealed)),
        flush: Box::new(move |plan| {
            let _ = plans.send(StoreJob::Flush(plan));
        }),
        failed: Box::new(move |message| {
            let _ = failed_back.send(Back::Failed(message));
        }),
        stats,
    };
    let (jobs, journal_thread) = journal_writer::spawn(journal, hooks)?;
    Ok(DiskThreads { jobs, stored_later, journal_thread, store_thread })
}

/// Maximum number of connections that wait to be accepted. The system drops further attempts, and their clients
/// try again only after a second.
const BACKLOG: u32 = 4096;

fn listen(what: &'static str, address: SocketAddr, flag: &'static str) -> Result<TcpListener, RunError> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() };
    let listener = socket.and_then(|socket| {
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        socket.listen(BACKLOG)
    });
    listener.map_err(|error| RunError::Listen { what, address, error, flag })
}

fn local_address(listener: &TcpListener) -> Result<SocketAddr, RunError> {
    Ok(listener.local_addr()?)
}

/// Checks a node's files without starting it. It reads everything that [`run`] would read, and creates
/// nothing. Before the first start there is no data to check.
pub fn check(config: &Config, files: &NodeFiles) -> Result<Option<PathBuf>, RunError> {
    let checked = check_on(Arc::new(StdFs), config, files)?;
    for loss in losses(config) {
        warn!("{loss}");
    }
    Ok(checked.map(|_| config.data.clone()))
}

/// Like [`check`], but doesn't write anything, not even the files that each start rewrites. So root may run
/// it, too. Returns the council's history if there is data.
pub fn examine(config: &Config, files: &NodeFiles) -> Result<Option<Arc<CouncilHistory>>, RunError> {
    check_on(Arc::new(ScratchFs::default()), config, files)
}

fn check_on(
    vfs: Arc<dyn Vfs>,
    config: &Config,
    files: &NodeFiles,
) -> Result<Option<Arc<CouncilHistory>>, RunError> {
    let clock = clock::Clock::start();
    config.checkpoint_policy()?;
    config.announced()?;
    config.check_ports()?;
    config.owner_listen()?;
    Place::of(config, &Outgoing::new(&config.outgoing, config.mirror.timeout())?)?;
    if !config.data.exists() && !config.data_aside(files.genesis.network()).exists() {
        let first = CouncilHistory::new(files.genesis.clone()).map_err(RecoverError::from)?;
        config.check_addresses(files.council.as_ref().unwrap_or(&first))?;
        return Ok(None);
    }
    let dir = open_data(vfs, config, files)?;
    let (core, _) = recover(&dir, config, files, &clock)?;
    bulletins::check(&dir)?;
    Ok(Some(core.history().clone()))
}
