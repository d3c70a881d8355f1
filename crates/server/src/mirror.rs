//! Mirroring of other logs. Each has a thread, which is started and stopped as logs are added and removed.

mod council;
mod empty_log;
mod peers;
mod progress;
mod redactions;
mod state;
mod worker;

use std::{
    collections::BTreeMap,
    io,
    path::PathBuf,
    sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc},
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use jurat_client::outgoing::Outgoing;
use jurat_crypto::Digest;
use jurat_gossip::SyncTimes;
use jurat_log::{
    Origin, Redaction, TileCoord, TileKind,
    redaction::{bundle_items, first_redaction},
};
use jurat_store::{BundleFile, DiskError, MirrorDir, MirrorDirError, MirroredLog, StdFs};
use tokio::{runtime::Handle, sync::watch, time::sleep};
use tracing::error;

pub(crate) use council::judge;
pub(crate) use empty_log::EMPTY_LOG;
pub use jurat_client::download::{Getter, Source, SourceError};
pub use peers::{Peers, PeersError};
pub use state::LogShown;
pub(crate) use state::MirrorsShown;
pub(crate) use worker::WorkerError;

use jurat_config::MirrorConfig;
use worker::{Event, Until, Worker};

/// Interval at which the node checks whether logs were added or removed.
const LOOK: Duration = Duration::from_secs(1);
/// Delay before a log is mirrored again after an error writing its copy.
const REST: Duration = Duration::from_secs(30);
/// Maximum number of mirrored logs. Each has a thread.
pub const MAX_MIRRORS: usize = 64;

/// The content of a tile or bundle, and its first stand-in.
pub(crate) type StoredTile = (Vec<u8>, Option<Redaction>);

/// The mirrored logs of a process.
#[derive(Clone, Debug)]
pub(crate) struct Mirrors(Arc<MirrorsState>);

#[derive(Debug)]
struct MirrorsState {
    dir: MirrorDir,
    times: SyncTimes,
    getter: Getter,
    shown: Mutex<BTreeMap<String, LogShown>>,
    /// Number of updates of the shown states.
    news: watch::Sender<u64>,
    /// The log that this node follows. The node needs all of its entries.
    followed: Option<Origin>,
    /// The events of the thread for that log.
    followed_events: Mutex<Option<mpsc::Sender<Event>>>,
}

/// A log with a running thread.
struct Running {
    log: MirroredLog,
    stop: mpsc::Sender<Event>,
    thread: JoinHandle<()>,
    started: Instant,
    /// True if the thread was told to stop.
    is_stopped: bool,
}

impl Mirrors {
    /// Creates the mirrors of the logs in a directory. `outgoing` makes requests to other machines.
    pub(crate) fn new(dir: PathBuf, config: &MirrorConfig, outgoing: Outgoing) -> Self {
        Self::following(None, dir, config, outgoing)
    }

    /// Like [`new`](Self::new), for a node that follows one of these logs.
    pub(crate) fn following(
        followed: Option<Origin>,
        dir: PathBuf,
        config: &MirrorConfig,
        outgoing: Outgoing,
    ) -> Self {
        let interval = config.interval.max(1);
        let defaults = SyncTimes::default();
        let times = SyncTimes {
            after_success: interval,
            // A short interval means that the user wants to know soon.
            after_failure: defaults.after_failure.min(interval),
            ceiling: defaults.ceiling,
        };
        Self(Arc::new(MirrorsState {
            dir: MirrorDir::new(Arc::new(StdFs), dir),
            times,
            getter: Getter::new(outgoing, config.timeout()),
            shown: Mutex::default(),
            news: watch::Sender::new(0),
            followed,
            followed_events: Mutex::default(),
        }))
    }

    /// Returns the states of all logs, by origin.
    pub(crate) fn shown(&self) -> MirrorsShown {
        MirrorsShown { logs: self.lock().values().cloned().collect() }
    }

    /// Returns the state of one log.
    pub(crate) fn log(&self, origin: &str) -> Option<LogShown> {
        self.lock().get(origin).cloned()
    }

    /// Returns a receiver that is notified whenever a state changes.
    pub(crate) fn news(&self) -> watch::Receiver<u64> {
        self.0.news.subscribe()
    }

    /// Has a source of the followed log asked at once if it is resting after failures.
    pub(crate) fn has_reached(&self, source: &str) {
        if let Some(events) = &*self.0.followed_events.lock().unwrap_or_else(PoisonError::into_inner) {
            // A thread that has ended is started again, and hears of the next visit.
            let _ = events.send(Event::Reached(source.into()));
        }
    }

    /// Returns a log with its policy and sources as it was added, or `None` if it is not mirrored.
    pub(crate) fn added(&self, origin: &Origin) -> Result<Option<MirroredLog>, MirrorDirError> {
        self.0.dir.log(origin)
    }

    /// Returns the peers to which submissions for a log are passed on. May be empty.
    pub(crate) fn takers(&self, log: &MirroredLog) -> Vec<String> {
        Peers { dir: &self.0.dir, log }.takers()
    }

    /// Returns the last verified checkpoint of the log whose origin has this SHA-256 digest.
    pub(crate) fn checkpoint(&self, origin: &Digest) -> Result<Option<Vec<u8>>, DiskError> {
        self.0.dir.checkpoint(origin)
    }

    /// Returns the history of the log's council, if the mirror follows it.
    pub(crate) fn council(&self, origin: &Digest) -> Result<Option<Vec<u8>>, DiskError> {
        self.0.dir.council(origin)
    }

    /// Stores the history of a log's council while no thread mirrors the log.
    pub(crate) fn put_council(&self, origin: &Origin, history: &[u8]) -> Result<(), MirrorDirError> {
        Ok(self.0.dir.open(origin)?.put_council(history)?)
    }

    /// Returns a tile or bundle of a mirrored log.
    pub(crate) fn tile(&self, origin: &Digest, coord: TileCoord) -> Result<Option<StoredTile>, DiskError> {
        let whole = || -> Result<Option<StoredTile>, DiskError> {
            let Some(bytes) = self.0.dir.tile(origin, coord)? else { return Ok(None) };
            let unsettled = self.unsettled(origin, coord, &bytes)?;
            Ok(Some((bytes, unsettled)))
        };
        if let found @ (Ok(Some(_)) | Err(_)) = whole() {
            return found;
        }
        // A withheld entry may have arrived in between, which moves its bundle back.
        let Some(bytes) = self.0.dir.redacted(origin, coord)? else { return whole() };
        let redaction = first_redaction(coord, &bytes);
        Ok(Some((bytes, redaction)))
    }

    /// Returns the first stand-in of a bundle from an unfinished round. Caches would keep it in place of the entry.
    fn unsettled(
        &self,
        origin: &Digest,
        coord: TileCoord,
        bytes: &[u8],
    ) -> Result<Option<Redaction>, DiskError> {
        if coord.kind() != TileKind::Entries || first_redaction(coord, bytes).is_none() {
            return Ok(None);
        }

        // An entry of another program's log may look like a stand-in, but can't contain its own hash.
        let hashes = self.leaf_hashes(origin, coord)?;
        let mut leaves = bundle_items(coord, bytes).into_iter().flatten().zip(hashes);
        let found = leaves.find_map(|((index, item), hash)| Redaction::of_leaf(item, index.value(), &hash));
        Ok(found.map(Redaction::unproven))
    }

    /// Opens a bundle of more than `above` bytes, with the leaf hashes that tell stand-ins from entries.
    pub(crate) fn large_bundle(
        &self,
        origin: &Digest,
        coord: TileCoord,
        above: usize,
    ) -> Result<Option<(BundleFile, Vec<Digest>)>, DiskError> {
        if coord.kind() != TileKind::Entries {
            return Ok(None);
        }
        let file = self.0.dir.large_bundle(origin, coord, above)?;
        file.map(|file| Ok((file, self.leaf_hashes(origin, coord)?))).transpose()
    }

    fn leaf_hashes(&self, origin: &Digest, bundle: TileCoord) -> Result<Vec<Digest>, DiskError> {
        let Ok(tile) = TileCoord::new(TileKind::Hashes(0), bundle.index(), bundle.width()) else {
            return Ok(Vec::new());
        };
        let tile = self.0.dir.tile(origin, tile)?.unwrap_or_default();
        Ok(tile.as_chunks().0.iter().copied().map(Digest::from_bytes).collect())
    }

    /// Returns true if the copy of a log keeps the entries that its council erases.
    pub(crate) fn keeps_erased(&self, origin: &Origin) -> Result<bool, DiskError> {
        self.0.dir.keeps_erased(origin)
    }

    /// Mirrors all logs until `stop` changes.
    pub(crate) async fn run(self, mut stop: watch::Receiver<bool>) {
        let mut running: BTreeMap<String, Running> = BTreeMap::new();
        loop {
            let (mirrors, tasks) = (self.clone(), Handle::current());
            let look = move || {
                mirrors.look(&mut running, &tasks);
                running
            };
            running = match tokio::task::spawn_blocking(look).await {
                Ok(running) => running,
                Err(error) => {
                    error!(%error, "mirroring ended");
                    return;
                }
            };
            tokio::select! {
                () = sleep(LOOK) => {}
                _ = stop.changed() => break,
            }
        }
        for log in running.values() {
            let _ = log.stop.send(Event::Stop);
        }
        let join = move || running.into_values().for_each(|log| drop(log.thread.join()));
        let _ = tokio::task::spawn_blocking(join).await;
    }

    /// Starts and stops threads to match the logs that are mirrored now.
    fn look(&self, running: &mut BTreeMap<String, Running>, tasks: &Handle) {
        let logs = match self.0.dir.logs() {
            Ok(logs) => logs,
            Err(error) => return error!(%error, "the mirrored logs can't be listed"),
        };
        let logs: BTreeMap<String, MirroredLog> = logs
            .into_iter()
            .filter_map(Result::ok)
            .map(|log| (log.origin().to_string(), log))
            .take(MAX_MIRRORS)
            .collect();
        running.retain(|origin, log| {
            if !log.is_stopped && logs.get(origin) != Some(&log.log) {
                log.is_stopped = true;
                let _ = log.stop.send(Event::Stop);
            }
            // A thread that ended by itself has failed, and is restarted after a delay.
            !log.thread.is_finished() || !log.is_stopped && log.started.elapsed() < REST
        });
        self.lock().retain(|origin, _| logs.contains_key(origin));
        for (origin, log) in logs {
            if running.contains_key(&origin) {
                continue;
            }
            match self.start(log, tasks.clone()) {
                Ok(log) => {
                    running.insert(origin, log);
                }
                Err(error) => error!(%error, "can't start a thread for a mirrored log"),
            }
        }
    }

    fn start(&self, log: MirroredLog, tasks: Handle) -> io::Result<Running> {
        let (send, events) = mpsc::channel();
        let (mirrors, stop, of_thread) = (self.clone(), send.clone(), log.clone());
        let thread = thread::Builder::new()
            .name("mirror".into())
            .spawn(move || drop(mirrors.work(&of_thread, Until::Stopped, tasks, (send, events), &drop)))?;
        Ok(Running { log, stop, thread, started: Instant::now(), is_stopped: false })
    }

    /// Runs one round for each log, one after the other, and returns the resulting states. Calls `say` with
    /// the reason for any waiting.
    pub(crate) fn sync_once(&self, tasks: &Handle, say: &dyn Fn(String)) -> Result<Vec<LogShown>, DiskError> {
        let mut logs = Vec::new();
        for log in self.0.dir.logs()? {
            match log {
                Ok(log) => {
                    let _ = self.work(&log, Until::Once, tasks.clone(), mpsc::channel(), say);
                    logs.extend(self.lock().get(log.origin().as_str()).cloned());
                }
                Err(error) => error!(%error, "a mirrored log can't be read"),
            }
        }
        Ok(logs)
    }

    fn work(
        &self,
        log: &MirroredLog,
        until: Until,
        tasks: Handle,
        (send, events): (mpsc::Sender<Event>, mpsc::Receiver<Event>),
        say: &dyn Fn(String),
    ) -> Result<(), WorkerError> {
        let show = |shown: LogShown| {
            self.lock().insert(shown.origin.clone(), shown);
            self.0.news.send_modify(|count| *count += 1);
        };
        let (times, getter) = (self.0.times, self.0.getter.clone());
        let needs_whole = self.0.followed.as_ref() == Some(log.origin());
        if needs_whole {
            *self.0.followed_events.lock().unwrap_or_else(PoisonError::into_inner) = Some(send.clone());
        }
        let dir = &self.0.dir;
        let worker = Worker { dir, log, times, getter, tasks, send, events, show: &show, say, needs_whole };
        worker.run(until).inspect_err(|failure| {
            error!(log = %log.origin(), error = %failure, "a log can't be mirrored");
            let mut shown = self.lock();
            let shown = shown.entry(log.origin().to_string()).or_insert_with(|| LogShown::new(log));
            shown.error = Some(failure.to_string());
        })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, LogShown>> {
        self.0.shown.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
