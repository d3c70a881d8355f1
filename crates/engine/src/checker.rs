//! Verification of entries, in batches of waiting ones.
//!
//! Verifying a signature costs more than everything else that happens to an entry, and in a large batch a
//! fraction of that. So entries that arrive while the council is busy are verified together. Light batches are verified
//! on the driver's thread, and all others by workers.

mod light_batches;
mod member_queues;
mod pace;
mod reply;
mod returning_clients;

use std::{
    panic::resume_unwind,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use jurat_crypto::NetworkId;
use jurat_member::{CheckedEntry, CouncilHistory, EntryBytes, Event, check_entries_with};
use jurat_pbft::ReplicaId;
use tokio::{
    sync::{Semaphore, mpsc, watch},
    task::JoinSet,
};

use crate::{RegistryView, attestors, driver::Request};
use light_batches::LightBatches;
use member_queues::MemberQueues;
pub(crate) use pace::Demand;
use pace::Pace;
use reply::Reply;
pub(crate) use reply::Verdicts;
pub(crate) use returning_clients::Count;
use returning_clients::Outcome;

/// Number of entries at which a batch is full. A larger one would only delay its first entries.
const BATCH: usize = 512;
/// Time after a refusal for which all entries go to workers, and none wait for a running check. So invalid entries
/// that fail here delay votes and valid entries by one batch at most.
const DISTRUST: Duration = Duration::from_secs(1);
/// Maximum number of waiting requests of clients.
const QUEUE: usize = 4096;

/// Scheduling details of a batch of checks, which the driver needs with its verdicts.
#[derive(Clone, Copy)]
pub(crate) struct Paced {
    /// Number of entries to [finish](Checker::finish).
    pub(crate) awaited: usize,
    /// The time until which more entries are expected for the same proposal.
    pub(crate) more_until: Option<Instant>,
}

/// State shared by the threads that check.
pub(crate) struct Context {
    pub(crate) network: NetworkId,
    pub(crate) registry: Arc<RegistryView>,
    pub(crate) history: watch::Receiver<Arc<CouncilHistory>>,
    pub(crate) requests: mpsc::Sender<Request>,
    /// Number of clients' entries that were passed to the driver.
    pub(crate) accepted: Arc<AtomicU64>,
}

struct Job {
    entries: Vec<EntryBytes>,
    asker: Asker,
}

enum Asker {
    Client(Reply),
    Member(ReplicaId),
}

/// A handle for submitting entries to be checked.
#[derive(Clone)]
pub(crate) struct Checker {
    clients: mpsc::Sender<Job>,
    members: Arc<MemberQueues>,
    pace: Arc<Pace>,
    pub(crate) stats: Arc<CheckerStats>,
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
    /// Number of waits for returning clients that put all of them into one batch.
    pub useful_waits: AtomicU64,
    /// Number of waits that did not merge the clients into one batch.
    pub failed_waits: AtomicU64,
}

impl Checker {
    /// Creates a handle, and the queues that the caller must [serve](Queues::serve).
    pub(crate) fn new(context: Context) -> (Self, Queues) {
        let (sender, clients) = mpsc::channel(QUEUE);
        let checker =
            Self { clients: sender, members: Arc::default(), pace: Arc::default(), stats: Arc::default() };
        (checker.clone(), Queues { clients, checker, context: Arc::new(context) })
    }

    /// Checks a client's entries, at least one. Returns `None` if the node is stopping.
    ///
    /// Unless the entries are returned, this also waits for `later`, so that the client's task is woken only once.
    pub(crate) async fn check(&self, entries: Vec<EntryBytes>, later: impl Future) -> Option<Verdicts> {
        let ((reply, awaited), count) = (Reply::channel(), entries.len());
        self.clients.send(Job { entries, asker: Asker::Client(reply) }).await.ok()?;
        self.pace.add(Count { all: count, own: count });
        awaited.receive(later).await
    }

    /// Queues a member's entries for checking. Drops them and returns false if too many of this member's are
    /// waiting.
    pub(crate) fn check_for(&self, member: ReplicaId, entries: &[EntryBytes]) -> bool {
        let is_queued = self.members.push(member, entries);
        if is_queued {
            self.pace.add(Count { all: entries.len(), own: 0 });
        } else {
            self.stats.dropped.fetch_add(entries.len() as u64, Ordering::Relaxed);
        }
        is_queued
    }

    /// Counts the entries of a batch whose results the core has received.
    pub(crate) fn finish(&self, entries: usize) {
        self.pace.finish(entries);
    }

    /// Expects the clients of an executed batch to submit again.
    pub(crate) fn expect(&self, sequence: jurat_pbft::Sequence, executed: Count) {
        let counter = match self.pace.expect(sequence.0, executed) {
            Some(Outcome::Useful) => &self.stats.useful_waits,
            Some(Outcome::Failed) => &self.stats.failed_waits,
            None => return,
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    /// Stops waiting for clients to submit again.
    pub(crate) fn hurry(&self) {
        self.pace.hurry();
    }

    /// Records the council's need for the entries that wait here.
    pub(crate) fn set_demand(&self, demand: Demand) {
        self.pace.set_demand(demand);
    }
}

/// Waiting jobs of clients and members. Neither can starve the other.
pub(crate) struct Queues {
    clients: mpsc::Receiver<Job>,
    checker: Checker,
    context: Arc<Context>,
}

impl Queues {
    /// Checks batches on up to `workers` threads, until the future is dropped.
    pub(crate) async fn serve(mut self, workers: usize) {
        let free = Arc::new(Semaphore::new(workers));
        let (mut running, mut refused_at, mut deferred) = (JoinSet::new(), None, None);
        let mut light = LightBatches::default();
        // Wait for a free worker first, and then take all jobs that have arrived by then.
        while let Ok(worker) = free.clone().acquire_owned().await {
            self.checker.pace.wait().await;
            if let Some(until) = deferred {
                // These entries release a deferred proposal, so they must not overtake the ones that deferred it.
                self.checker.pace.wait_for_checks(until).await;
            }
            while let Some(ended) = running.try_join_next() {
                // Workers are never cancelled while their set is held here.
                refused_at = refused_at.max(ended.unwrap_or_else(|error| resume_unwind(error.into_panic())));
            }
            let is_trusted = refused_at.is_none_or(|at: Instant| at.elapsed() > DISTRUST);
            let ((jobs, more_until), context) = (self.take(), self.context.clone());
            let (entries, now) = (jobs.iter().flat_map(|job| &job.entries), Instant::now());
            let is_light = is_trusted && light.admit(now, entries, self.checker.pace.in_progress());
            let awaited = if is_trusted { count(&jobs) } else { 0 };
            self.checker.pace.begin(awaited);
            let paced = Paced { awaited, more_until };
            deferred = more_until;
            if is_light {
                let checked = context.check(jobs);
                light.charge(now, Instant::now());
                refused_at = context.deliver(checked, paced).await;
                tokio::task::yield_now().await;
            } else {
                running.spawn_blocking(move || {
                    let _worker = worker;
                    tokio::runtime::Handle::current().block_on(context.deliver(context.check(jobs), paced))
                });
            }
        }
    }

    /// Returns the next batch of jobs, and the time until which more are expected.
    fn take(&mut self) -> (Vec<Job>, Option<Instant>) {
        let Checker { members, pace, stats, .. } = &self.checker;
        let of_member =
            || members.pop().map(|(member, entries)| Job { entries, asker: Asker::Member(member) });
        let jobs = share(|| self.clients.try_recv().ok(), of_member);
        let more_until = pace.remove(count(&jobs));
        stats.checked.fetch_add(count(&jobs) as u64, Ordering::Relaxed);
        stats.batches.fetch_add(1, Ordering::Relaxed);
        (jobs, more_until)
    }
}

/// Returns the number of entries in some jobs.
fn count(jobs: &[Job]) -> usize {
    jobs.iter().map(|job| job.entries.len()).sum()
}

/// Takes a batch from two queues. Each may fill half of it, however large the other's jobs are, and any space that
/// the other leaves.
fn share(mut clients: impl FnMut() -> Option<Job>, mut members: impl FnMut() -> Option<Job>) -> Vec<Job> {
    let (mut jobs, mut of_members) = (Vec::new(), Vec::new());
    fill(&mut jobs, BATCH / 2, &mut clients);
    let of_clients = count(&jobs);
    fill(&mut of_members, of_clients.max(BATCH / 2), &mut members);
    jobs.append(&mut of_members);
    fill(&mut jobs, BATCH, members);
    fill(&mut jobs, BATCH, clients);
    jobs
}

/// Adds jobs until they have `limit` entries.
fn fill(jobs: &mut Vec<Job>, limit: usize, mut next: impl FnMut() -> Option<Job>) {
    let mut count = count(jobs);
    while count < limit
        && let Some(job) = next()
    {
        count += job.entries.len();
        jobs.push(job);
    }
}

/// The results of a batch.
#[derive(Default)]
struct Checked {
    has_refusal: bool,
    events: Vec<Event>,
    submitted: Vec<CheckedEntry>,
    answers: Vec<(Reply, Verdicts)>,
}

impl Context {
    fn check(&self, jobs: Vec<Job>) -> Checked {
        let (mut entries, mut askers) = (Vec::with_capacity(count(&jobs)), Vec::with_capacity(jobs.len()));
        for job in jobs {
            askers.push((job.asker, job.entries.len()));
            entries.extend(job.entries);
        }
        let verdicts =
            attestors::with_keys(|keys| check_entries_with(entries, self.network, rand::rng(), keys));
        // Retired keys never come back, so a slightly older state of the registry suffices.
        let (seen, history) = (self.registry.glance(), self.history.borrow().clone());
        let is_acceptable = |entry: &CheckedEntry| {
            !entry.is_operation()
                && entry.check_findable().is_ok()
                && seen
                    .as_ref()
                    .is_some_and(|seen| entry.judge(&seen.registry, &history, seen.registry.now()).is_ok())
        };
        let (mut verdicts, mut checked) = (verdicts.into_iter(), Checked::default());
        for (asker, count) in askers {
            match asker {
                Asker::Client(client) => {
                    if verdicts.as_slice()[..count]
                        .iter()
                        .all(|verdict| verdict.as_ref().is_ok_and(is_acceptable))
                    {
                        checked.submitted.extend(verdicts.by_ref().take(count).flatten());
                        checked.answers.push((client, Verdicts::Submitted));
                    } else {
                        checked.has_refusal = true;
                        checked
                            .answers
                            .push((client, Verdicts::Returned(verdicts.by_ref().take(count).collect())));
                    }
                }
                Asker::Member(from) => {
                    let mut entries = Vec::with_capacity(count);
                    entries.extend(verdicts.by_ref().take(count).flatten());
                    checked.has_refusal |= entries.len() < count;
                    checked.events.push(Event::Checked { from, refused: count - entries.len(), entries });
                }
            }
        }
        checked
    }

    /// Passes results on. Clients come last, so that their request for a sync follows their entries. Returns the time
    /// if any entry was refused.
    async fn deliver(&self, checked: Checked, paced: Paced) -> Option<Instant> {
        let Checked { has_refusal, events, submitted, answers } = checked;
        self.accepted.fetch_add(submitted.len() as u64, Ordering::Relaxed);
        if self.requests.send(Request::Checked(events, submitted, paced)).await.is_ok() {
            for (client, verdicts) in answers {
                client.send(verdicts);
            }
        }
        has_refusal.then(Instant::now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_jobs_of_one_side_leave_the_other_its_share() {
        let endless = |count| {
            move || {
                Some(Job { entries: vec![EntryBytes([].into()); count], asker: Asker::Member(ReplicaId(0)) })
            }
        };
        let small = |jobs: Vec<Job>| jobs.iter().filter(|job| job.entries.len() == 1).count();
        assert_eq!(small(share(endless(4096), endless(1))), 4096);
        assert_eq!(small(share(endless(1), endless(BATCH))), BATCH / 2);
        assert_eq!(small(share(endless(1), || None)), BATCH);
        assert_eq!(small(share(|| None, endless(1))), BATCH);
    }
}
