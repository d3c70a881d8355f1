//! Verification of entries on worker threads, in batches of waiting ones.
//!
//! Verifying a signature costs more than everything else that happens to an entry, and in a batch about half
//! as much. So entries that arrive while the workers are busy are verified together.

mod member_queues;
mod pace;

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use jurat_crypto::NetworkId;
use jurat_member::{CheckedEntry, EntryBytes, EntryRefusal, Event, check_entries_with};
use jurat_pbft::ReplicaId;
use tokio::{
    sync::{Semaphore, mpsc, oneshot},
    time::Instant,
};

use super::{attestors, driver::QueuedEvent};
use member_queues::MemberQueues;
use pace::Pace;

/// Maximum number of entries in a batch. A larger one would only delay its first entries.
const BATCH: usize = 256;
/// Maximum number of waiting requests of clients.
const QUEUE: usize = 4096;

/// The verdicts on a job's entries, in the same order.
pub(crate) type Verdicts = Vec<Result<CheckedEntry, EntryRefusal>>;

struct Job {
    entries: Vec<EntryBytes>,
    asker: Asker,
}

enum Asker {
    Client(oneshot::Sender<Verdicts>),
    Member(ReplicaId),
}

/// A handle for submitting entries to be checked.
#[derive(Clone)]
pub(crate) struct Checker {
    clients: mpsc::Sender<Job>,
    members: Arc<MemberQueues>,
    stats: Arc<CheckerStats>,
}

/// Counters of checked entries.
#[derive(Debug, Default)]
pub struct CheckerStats {
    /// Number of checked entries.
    pub checked: AtomicU64,
    /// Number of batches in which they were checked.
    pub batches: AtomicU64,
    /// Number of members' entries that were dropped because too many were waiting.
    pub dropped: AtomicU64,
}

impl Checker {
    /// Starts `workers` threads. Verdicts on members' entries go to `events`.
    pub(crate) fn start(
        workers: usize,
        network: NetworkId,
        events: mpsc::Sender<QueuedEvent>,
    ) -> (Self, Arc<CheckerStats>) {
        let (clients, client_jobs) = mpsc::channel(QUEUE);
        let (members, stats) = (Arc::<MemberQueues>::default(), Arc::<CheckerStats>::default());
        let checker = Self { clients, members: members.clone(), stats: stats.clone() };
        let queues = Queues { clients: client_jobs, members };
        tokio::spawn(dispatch(queues, workers, network, events, stats.clone()));
        (checker, stats)
    }

    /// Checks a client's entries. Returns `None` if the node is stopping.
    pub(crate) async fn check(&self, entries: Vec<EntryBytes>) -> Option<Verdicts> {
        let (asker, verdicts) = oneshot::channel();
        self.clients.send(Job { entries, asker: Asker::Client(asker) }).await.ok()?;
        verdicts.await.ok()
    }

    /// Queues a member's entries for checking. Drops them if too many of this member's are waiting.
    pub(crate) fn check_for(&self, member: ReplicaId, entries: &[EntryBytes]) {
        if !self.members.push(member, entries) {
            self.stats.dropped.fetch_add(entries.len() as u64, Ordering::Relaxed);
        }
    }
}

/// Waiting jobs of clients and members. Neither can delay the other.
struct Queues {
    clients: mpsc::Receiver<Job>,
    members: Arc<MemberQueues>,
}

impl Queues {
    /// Waits for the next batch of jobs. Clients and members may fill half of it each, and any space that the
    /// others leave. Returns `None` if the node is stopping.
    async fn next(&mut self) -> Option<Vec<Job>> {
        let mut jobs = Vec::new();
        loop {
            for limit in [BATCH / 2, BATCH] {
                fill(&mut jobs, limit, || self.clients.try_recv().ok());
                fill(&mut jobs, BATCH, || {
                    self.members.pop().map(|(member, entries)| Job { entries, asker: Asker::Member(member) })
                });
            }
            if !jobs.is_empty() {
                return Some(jobs);
            }
            tokio::select! {
                job = self.clients.recv() => jobs.push(job?),
                () = self.members.changed() => {}
            }
        }
    }
}

/// Adds jobs until they have `limit` entries.
fn fill(jobs: &mut Vec<Job>, limit: usize, mut next: impl FnMut() -> Option<Job>) {
    let mut count: usize = jobs.iter().map(|job| job.entries.len()).sum();
    while count < limit
        && let Some(job) = next()
    {
        count += job.entries.len();
        jobs.push(job);
    }
}

async fn dispatch(
    mut queues: Queues,
    workers: usize,
    network: NetworkId,
    events: mpsc::Sender<QueuedEvent>,
    stats: Arc<CheckerStats>,
) {
    let free = Arc::new(Semaphore::new(workers));
    let (mut pace, started) = (Pace::default(), Instant::now());
    loop {
        // Wait for a free worker first, and then take all jobs that have arrived by then.
        let Ok(worker) = free.clone().acquire_owned().await else { return };
        let Some(jobs) = queues.next().await else { return };
        let count: usize = jobs.iter().map(|job| job.entries.len()).sum();
        stats.checked.fetch_add(count as u64, Ordering::Relaxed);
        stats.batches.fetch_add(1, Ordering::Relaxed);
        let events = events.clone();
        tokio::task::spawn_blocking(move || {
            for event in check(jobs, network) {
                if events.blocking_send((event, None)).is_err() {
                    return;
                }
            }
            drop(worker);
        });
        if let Some(pause) = pace.pause_after(count, started.elapsed()) {
            tokio::time::sleep(pause).await;
        }
    }
}

/// Checks all entries of some jobs, answers the clients, and returns events with the verdicts on members'
/// entries.
fn check(jobs: Vec<Job>, network: NetworkId) -> Vec<Event> {
    let mut entries = Vec::new();
    let mut askers = Vec::new();
    for job in jobs {
        askers.push((job.asker, job.entries.len()));
        entries.extend(job.entries);
    }
    let mut verdicts = entries
        .chunks(BATCH)
        .flat_map(|chunk| {
            attestors::with_keys(|keys| check_entries_with(chunk.to_vec(), network, rand::rng(), keys))
        })
        .collect::<Vec<_>>()
        .into_iter();
    let mut events = Vec::new();
    for (asker, count) in askers {
        let verdicts: Verdicts = verdicts.by_ref().take(count).collect();
        match asker {
            Asker::Client(client) => {
                // The client may have disconnected.
                let _ = client.send(verdicts);
            }
            Asker::Member(from) => {
                let entries: Vec<CheckedEntry> = verdicts.into_iter().flatten().collect();
                let refused = count - entries.len();
                events.push(Event::Checked { from, entries, refused });
            }
        }
    }
    events
}
