//! Fair queues of unchecked entries, and the workers that check them.
//!
//! Verifying a signature costs more than everything else that happens to an entry, and in a large batch a
//! fraction of that. The driver owns the queues, and the [`Batcher`] tells it when a batch is due.
//!
//! Clients and members each get at least half of the checker. None of its savings changes a verdict:
//! - Entries gather, but the core accepts only the type that the checker returns, so waiting is just a delay.
//! - A batch that fails is halved. A signature is accepted only alone or in a randomly weighted sum that holds, and
//!   refused only alone.
//! - `jurat-lanes` sums attestations' signatures, and no others. It can only accept: `curve25519-dalek` checks the
//!   rest, and tests compare the two.
//! - A member's further copies of an unchecked entry are ignored. Those of other members are still checked, so nobody
//!   keeps an entry out by making it wait.
//! - The faster parsers for compact envelopes accept a subset, and leave all else to the general ones.

mod batcher;
mod member_queues;

use std::{
    collections::VecDeque,
    num::NonZero,
    panic::resume_unwind,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use jurat_codec::EntryBytes;
use jurat_member::{CheckedEntry, Event};
use jurat_pbft::ReplicaId;
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinSet,
};
use tracing::debug;

use crate::{
    admission::{Admission, Refusals},
    admission_queue::Reservation,
    histograms::Histograms,
};
pub use batcher::{Batcher, Demand};
use member_queues::MemberQueues;

/// Number of entries at which a batch is full. A larger one would only delay its first entries.
const BATCH: usize = 512;

/// Entries of one client or member that wait for their check.
pub(crate) struct CheckJob {
    pub(crate) entries: Vec<EntryBytes>,
    pub(crate) asker: Asker,
}

/// The source of a job's entries.
pub(crate) enum Asker {
    Client(oneshot::Sender<Refusals>, Reservation),
    Member(ReplicaId),
}

/// The results of a batch.
#[derive(Default)]
pub(crate) struct Checked {
    /// Verdicts on members' entries.
    pub(crate) events: Vec<Event>,
    /// Clients' entries that are to be ordered.
    pub(crate) admitted: Vec<CheckedEntry>,
    /// Answers to clients. The driver sends them, so that a client's request for a sync can't overtake its entries.
    pub(crate) replies: Vec<(oneshot::Sender<Refusals>, Refusals)>,
    /// The room of the admitted entries.
    pub(crate) reservations: Vec<Reservation>,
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

/// Waiting and running checks. Neither clients nor members can starve the other.
pub(crate) struct Checker {
    /// Clients' jobs that the batcher has not counted yet. Clients wait while this is full.
    arriving: mpsc::Receiver<CheckJob>,
    /// At most [`BATCH`] jobs of clients.
    clients: VecDeque<CheckJob>,
    members: MemberQueues,
    batcher: Batcher,
    /// Running checks. Each returns its number of entries with their results.
    running: JoinSet<(usize, Checked)>,
    /// Maximum number of running checks.
    workers: usize,
    /// The start of the batcher's time.
    started: Instant,
    admission: Arc<Admission>,
    stats: Arc<CheckerStats>,
    histograms: Arc<Histograms>,
}

impl Checker {
    pub(crate) fn new(arriving: mpsc::Receiver<CheckJob>, handle: &crate::Handle) -> Self {
        Self {
            arriving,
            clients: VecDeque::new(),
            members: MemberQueues::default(),
            batcher: Batcher::default(),
            running: JoinSet::new(),
            workers: std::thread::available_parallelism().map_or(1, NonZero::get),
            started: Instant::now(),
            admission: handle.admission.clone(),
            stats: handle.checker_stats.clone(),
            histograms: handle.histograms.clone(),
        }
    }

    /// Queues a member's entries. Drops them and returns false if too many of this member's are waiting.
    pub(crate) fn push_for(&mut self, member: ReplicaId, entries: &[EntryBytes]) -> bool {
        let is_queued = self.members.push(member, entries);
        if is_queued {
            self.batcher.push(self.now(), entries.len());
        } else {
            self.stats.dropped.fetch_add(entries.len() as u64, Relaxed);
        }
        is_queued
    }

    /// Waits until a check has ended, and returns its results, or until [`dispatch`](Self::dispatch) may have work.
    pub(crate) async fn wait(&mut self) -> Option<Checked> {
        let deadline = self.batcher.deadline();
        let due = tokio::time::sleep_until((self.started + deadline.unwrap_or_default()).into());
        tokio::select! {
            Some(ended) = self.running.join_next() => {
                // Workers are never cancelled while their set is held here.
                let (entries, checked) = ended.unwrap_or_else(|error| resume_unwind(error.into_panic()));
                self.batcher.finish(entries);
                return Some(checked);
            }
            // Only a batch's first job wakes the driver. The others are counted whenever it is awake.
            Some(job) = self.arriving.recv(), if deadline.is_none() => self.push(job),
            () = due, if deadline.is_some() && self.running.len() < self.workers => {}
            else => std::future::pending().await,
        }
        None
    }

    /// Gives each free worker a batch, if one is due.
    pub(crate) fn dispatch(&mut self, demand: Demand) {
        while self.clients.len() < BATCH
            && let Ok(job) = self.arriving.try_recv()
        {
            self.push(job);
        }

        self.batcher.set_demand(demand);
        while self.running.len() < self.workers && self.batcher.is_due(self.now()) {
            let of_member = || {
                self.members.pop().map(|(member, entries)| CheckJob { entries, asker: Asker::Member(member) })
            };
            let jobs = share(|| self.clients.pop_front(), of_member);
            self.begin(jobs);
        }
    }

    fn push(&mut self, job: CheckJob) {
        self.batcher.push(self.now(), job.entries.len());
        self.clients.push_back(job);
    }

    fn begin(&mut self, jobs: Vec<CheckJob>) {
        let entries = count(&jobs);
        self.batcher.begin(entries);
        let public = jobs.iter().flat_map(|job| &job.entries).filter(|entry| is_public(entry)).count();
        if public > 0 {
            self.stats.count_batch(public);
        }

        let admission = self.admission.clone();
        let histograms = self.histograms.clone();
        self.running.spawn_blocking(move || {
            let began = Instant::now();
            let checked = check(&admission, jobs);
            let took = if public > 0 { histograms.check.observe_since(began) } else { began.elapsed() };
            debug!(entries, ?took, "entries checked");
            (entries, checked)
        });
    }

    fn now(&self) -> Duration {
        self.started.elapsed()
    }
}

impl CheckerStats {
    pub(crate) fn count_batch(&self, entries: usize) {
        self.checked.fetch_add(entries as u64, Relaxed);
        self.batches.fetch_add(1, Relaxed);
    }
}

/// Returns true if public metrics may count an entry from a member. Counting a private commitment would single out
/// its author, the one member that doesn't receive it.
pub(crate) fn is_public(entry: &EntryBytes) -> bool {
    jurat_log::PrivateCommitment::of_entry(&entry.0).is_none()
}

/// Returns the number of entries in some jobs.
fn count(jobs: &[CheckJob]) -> usize {
    jobs.iter().map(|job| job.entries.len()).sum()
}

/// Takes a batch from two queues. Each may fill half of it, however large the other's jobs are, and any space that
/// the other leaves.
fn share(
    mut clients: impl FnMut() -> Option<CheckJob>,
    mut members: impl FnMut() -> Option<CheckJob>,
) -> Vec<CheckJob> {
    let (mut jobs, mut of_members) = (Vec::new(), Vec::new());
    fill(&mut jobs, BATCH / 2, &mut clients);
    let of_clients = weigh(&jobs);
    fill(&mut of_members, of_clients.max(BATCH / 2), &mut members);
    jobs.append(&mut of_members);
    fill(&mut jobs, BATCH, members);
    fill(&mut jobs, BATCH, clients);
    jobs
}

/// Returns the number of ordinary entries that an entry counts as. A long one may have hundreds of signatures.
fn weight(entry: &EntryBytes) -> usize {
    1 + entry.0.len() / 1024
}

fn weigh(jobs: &[CheckJob]) -> usize {
    jobs.iter().flat_map(|job| &job.entries).map(weight).sum()
}

/// Adds jobs until their entries weigh `limit`.
fn fill(jobs: &mut Vec<CheckJob>, limit: usize, mut next: impl FnMut() -> Option<CheckJob>) {
    let mut total = weigh(jobs);
    while total < limit
        && let Some(job) = next()
    {
        total += job.entries.iter().map(weight).sum::<usize>();
        jobs.push(job);
    }
}

/// Checks the entries of all jobs as one batch.
fn check(admission: &Admission, jobs: Vec<CheckJob>) -> Checked {
    let mut entries = Vec::with_capacity(count(&jobs));
    let mut askers = Vec::with_capacity(jobs.len());
    for job in jobs {
        askers.push((job.asker, job.entries.len()));
        entries.extend(job.entries);
    }

    let mut verdicts = admission.check(entries).into_iter();
    let mut checked = Checked::default();
    for (asker, count) in askers {
        let verdicts = verdicts.by_ref().take(count);
        match asker {
            Asker::Client(reply, reservation) => {
                checked.reservations.push(reservation);
                checked.replies.push((reply, admission.admit(verdicts, &mut checked.admitted)));
            }
            Asker::Member(from) => {
                let entries: Vec<_> = verdicts.flatten().collect();
                checked.events.push(Event::Checked { from, refused: count - entries.len(), entries });
            }
        }
    }
    checked
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_jobs_of_one_side_leave_the_other_its_share() {
        let endless = |count| {
            move || {
                Some(CheckJob {
                    entries: vec![EntryBytes([].into()); count],
                    asker: Asker::Member(ReplicaId(0)),
                })
            }
        };
        let small = |jobs: Vec<CheckJob>| jobs.iter().filter(|job| job.entries.len() == 1).count();
        assert_eq!(small(share(endless(4096), endless(1))), 4096);
        assert_eq!(small(share(endless(1), endless(BATCH))), BATCH / 2);
        assert_eq!(small(share(endless(1), || None)), BATCH);
        assert_eq!(small(share(|| None, endless(1))), BATCH);
    }
}
