//! Startup and shutdown of a member's threads and tasks.

use std::{collections::BTreeMap, io, pin::Pin, sync::Arc, thread::JoinHandle, time::Instant};

use jurat_council::{CouncilHistory, MemberName, PeerAddress};
use jurat_crypto::{KeyUse, Seed};
use jurat_link::Dialer;
use jurat_member::Core;
use jurat_store::{DataDir, Journal};
use tokio::{
    net::TcpListener,
    sync::{mpsc, watch},
};
use tracing::{error, info};

use crate::{
    Clock, Detail, Handle, MailSink, Peers, Receipts, RegistryView, Stopped, StoredLedger,
    admission::Admission,
    admission_queue::AdmissionQueue,
    checker::Checker,
    clock_jumps::WatchedClock,
    disk_threads::{start_journal, start_store},
    driver::{Driver, LoopState, QueuedEvent, Watermark},
    driver_thread::DriverThread,
    entrance::Entrance,
    evidence::EvidenceKeeper,
    link::{Addresses, Links},
    replication::{Replication, ReplicationMode},
    turns::Turns,
};

/// Maximum number of events that wait for the driver. When the queue is full, links are not read and clients
/// wait.
const EVENT_QUEUE: usize = 4096;

/// A member's identity, and its ways to reach the others.
pub struct Setup {
    /// The member's name.
    pub name: MemberName,
    /// The seed of the member's keys.
    pub seed: Seed,
    /// The clock with which the core was [recovered](crate::recover).
    pub clock: Clock,
    /// The council's history as far as the operator has given it, if at all.
    pub council: Option<CouncilHistory>,
    /// Addresses of the other members, by name, as `host:port`.
    pub addresses: BTreeMap<String, String>,
    /// This member's address, if it has changed and the others should be told.
    pub announced: Option<PeerAddress>,
    /// The dialer for links.
    pub dialer: Dialer,
    /// The way in which a publisher replicates the log while it is solo, if there is one.
    pub replication: Option<ReplicationMode>,
}

/// A council member that is ready to [run](Self::run).
pub struct Engine {
    driver: Driver,
    driver_thread: DriverThread,
    handle: Arc<Handle>,
    seed: Seed,
    addresses: Arc<Addresses>,
    dialer: Dialer,
    events: mpsc::Sender<QueuedEvent>,
    threads: [JoinHandle<()>; 2],
}

impl Engine {
    /// Starts the threads of a recovered member. Must be called within a Tokio runtime.
    pub fn start(
        mut core: Core<StoredLedger>,
        journal: Journal,
        dir: &DataDir,
        setup: Setup,
    ) -> io::Result<Self> {
        let Setup { name, seed, clock, council, addresses, announced, dialer, replication } = setup;
        test_arithmetic();
        if let Some(given) = &council {
            core.expect_history(given);
        }

        let network = core.genesis().network();
        let own_key = seed.signing_key(KeyUse::Link).verifying_key();
        let peers = Arc::new(Peers::new(own_key, addresses, core.known_history()));
        let (events, event_queue) = mpsc::channel(EVENT_QUEUE);
        let (requests, request_queue) = mpsc::channel(EVENT_QUEUE);
        let (back, back_queue) = mpsc::unbounded_channel();
        let (detail_sender, detail) = watch::channel(Arc::new(Detail::of(&core, &name, &peers.all(), 0)));
        let watermark = replication
            .and_then(|mode| Watermark::install(&mut core, &seed, Replication::new(mode, back.clone())));
        let shown = watermark.as_ref().and_then(Watermark::replicated_history);
        let (history_sender, history) = watch::channel(shown.unwrap_or_else(|| core.history().clone()));
        let addresses = Arc::new(Addresses::open(dir, history.clone(), seed.clone(), announced));
        let (reader, keeper) = (core.ledger().reader().clone(), EvidenceKeeper::new(dir));
        let watched_clock = Arc::new(WatchedClock::new(clock));
        let registry = Arc::new(RegistryView::new(&core, &watched_clock));
        let admission = Admission {
            network,
            registry: registry.clone(),
            history: history.clone(),
            reader: reader.clone(),
        };
        let (checks, check_queue) = mpsc::channel(EVENT_QUEUE);

        let handle = Arc::new(Handle {
            receipts: Receipts::new(reader.clone(), history.clone()),
            reader,
            registry,
            history,
            peers,
            clock,
            watched_clock,
            is_held: watch::Sender::new(false),
            accepted: Arc::default(),
            checker_stats: Arc::default(),
            journal_stats: Arc::default(),
            evidence_stats: keeper.stats().clone(),
            link_counters: Arc::default(),
            entrance: Entrance::new(&core, dir),
            outgrown: Arc::default(),
            replication: watermark.as_ref().map(Watermark::replication),
            requests,
            back,
            admission_queue: AdmissionQueue::new(),
            checks,
            admission: Arc::new(admission),
            turns: Turns::new(),
            histograms: Arc::default(),
            waiters: Arc::default(),
            detail,
        });
        let (stored_later, store_thread) = start_store(keeper, handle.clone())?;
        let (journal, journal_thread) = start_journal(journal, stored_later.clone(), handle.clone())?;

        let driver = Driver {
            name,
            core,
            checker: Checker::new(check_queue, &handle),
            shared: handle.clone(),
            started: Instant::now(),
            state: LoopState::default(),
            watermark,
            events: event_queue,
            requests: request_queue,
            disk: back_queue,
            journal,
            stored_later,
            detail: detail_sender,
            history: history_sender,
        };
        let driver_thread = DriverThread::start()?;
        let threads = [journal_thread, store_thread];
        Ok(Self { driver, driver_thread, handle, seed, addresses, dialer, events, threads })
    }

    /// Returns the handle for submitting entries and reading the member's state.
    pub fn handle(&self) -> Arc<Handle> {
        self.handle.clone()
    }

    /// Runs the member until `stop` changes or it can't continue. Other members connect to `listener`.
    pub fn run(
        self,
        listener: TcpListener,
        mail: Arc<dyn MailSink>,
        stop: watch::Receiver<bool>,
    ) -> Pin<Box<dyn Future<Output = Result<(), Stopped>> + Send>> {
        let Self { driver, driver_thread, handle, seed, addresses, dialer, events, threads } = self;
        let links = Links::new(&handle, &seed, dialer, addresses, events, mail);
        Box::pin(async move {
            // Links stop with the driver, whatever its reason.
            let (stop_links, stopped) = watch::channel(false);
            let links = tokio::spawn(links.run(listener, stopped));
            handle.entrance.patience.set(true);
            let outcome = match driver_thread.runtime().spawn(driver.run(stop)).await {
                Ok(outcome) => outcome,
                // The task is never cancelled while its thread is held here.
                Err(error) => std::panic::resume_unwind(error.into_panic()),
            };
            handle.entrance.patience.set(false);
            let _ = stop_links.send(true);
            let _ = links.await;
            let _ =
                tokio::task::spawn_blocking(move || (driver_thread.stop(), threads.map(JoinHandle::join)))
                    .await;
            outcome
        })
    }
}

/// Tests the curve arithmetic in vector lanes before it sees an entry, and logs the arithmetic in use.
fn test_arithmetic() {
    match jurat_crypto::test_vector_arithmetic(rand::rng()) {
        Some(true) => info!("vector arithmetic passed its self-test"),
        Some(false) => {
            error!("vector arithmetic failed its self-test and is off: please report this processor");
        }
        None => info!("vector arithmetic is off"),
    }
}
