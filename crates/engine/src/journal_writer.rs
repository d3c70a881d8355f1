//! The thread that makes records durable, many with one sync, and then releases the effects that waited for
//! them.

use std::{
    sync::{
        atomic::{AtomicU64, Ordering::Relaxed},
        mpsc,
    },
    time::{Duration, Instant},
};

use jurat_codec as codec;
use jurat_member::{Record, Sealed};
use jurat_store::{FlushPlan, Journal, JournalError};
use tokio::sync::oneshot;
use tracing::{debug, warn};

use crate::{Handle, checker::is_public};

/// A job for the journal. Jobs are done in order. An `A` notifies a client that its entries are durable.
#[derive(Debug)]
pub enum Job<A = oneshot::Sender<()>> {
    /// Append records. Once they are durable, release the sealed effects.
    Write {
        /// Records to append.
        records: Vec<Record>,
        /// Effects that may not happen before the records are durable.
        sealed: Vec<Sealed>,
        /// Clients waiting for the records.
        acks: Vec<A>,
    },
    /// Release a flush of the log once all earlier jobs are durable: the log must not store anything that the
    /// journal could still lose.
    Flush(FlushPlan),
    /// Replace the whole journal by these records.
    Rotate(Vec<Record>),
}

/// An effect that can be released, because all records before it are durable.
#[derive(Debug)]
pub enum Released<A = oneshot::Sender<()>> {
    /// Effects, and notifications of clients, that waited for their records.
    Sealed(Vec<Sealed>, Vec<A>),
    /// A flush of the log.
    Flush(FlushPlan),
}

/// Growth in bytes above which the journal is shortened.
const ROTATE_BYTES: u64 = 16 << 20;
/// Growth in bytes above which the journal is shortened, however much of it is still needed.
const MAX_ROTATE_BYTES: u64 = 64 << 20;
/// Ratio of the journal's growth to what its replacement may have to repeat.
const GROWTH_PER_REPEAT: u64 = 32;

/// Maximum number of bytes appended before a sync, well below the journal's limit.
const MAX_UNSYNCED: usize = 32 << 20;

/// Maximum delay of records for which nothing waits. Entries from other members are such records: they share
/// the sync of the vote that follows them.
const MAX_DELAY: Duration = Duration::from_millis(20);
/// Time after a private commitment in which the journal's work is not counted, unless a public entry comes. The author
/// has the commitment first, so its syncs differ from those of the other members.
const UNCOUNTED: Duration = Duration::from_secs(10);
/// Time without jobs after which the journal makes room. The syncs of one batch follow each other more closely.
const IDLE: Duration = Duration::from_millis(4);

/// Counters of the journal.
#[derive(Debug, Default)]
pub struct JournalStats {
    /// Number of syncs.
    pub syncs: AtomicU64,
    /// Number of records.
    pub records: AtomicU64,
    /// Number of bytes by which the journal has grown since it was last shortened.
    pub bytes: AtomicU64,
}

impl JournalStats {
    /// Returns true if the journal has grown enough to be shortened, given the bytes that the log has not stored yet.
    /// It does so only once, so that rotations don't pile up behind a slow one.
    pub(crate) fn take_rotation(&self, unflushed: usize) -> bool {
        let enough =
            (unflushed as u64).saturating_mul(GROWTH_PER_REPEAT).clamp(ROTATE_BYTES, MAX_ROTATE_BYTES);
        self.bytes.try_update(Relaxed, Relaxed, |bytes| (bytes > enough).then_some(0)).is_ok()
    }
}

/// Does jobs until their sender is dropped. Nothing is released after a write has failed.
pub(crate) fn run(
    mut journal: Journal,
    receiver: &mpsc::Receiver<Job>,
    member: &Handle,
    release: impl Fn(Released),
) -> Result<(), String> {
    let mut counted_from = Instant::now();
    while let Some(job) = next_job(&mut journal, receiver, IDLE).map_err(|error| error.to_string())? {
        let jobs = gather(job, receiver, MAX_DELAY);
        counted_from = start_of_counting(&jobs).unwrap_or(counted_from);
        write_timed(&mut journal, member, jobs, counted_from)?.into_iter().for_each(&release);
    }
    Ok(())
}

/// Waits for a job, and makes room in the journal whenever none has come for `idle`. Returns `None` if no more can come.
fn next_job<J>(
    journal: &mut Journal,
    receiver: &mpsc::Receiver<J>,
    idle: Duration,
) -> Result<Option<J>, JournalError> {
    while journal.wants_room() {
        match receiver.recv_timeout(idle) {
            Err(mpsc::RecvTimeoutError::Timeout) => {
                if let Err(error) = journal.make_room()? {
                    warn!(%error, "the journal can't reserve more space");
                }
            }
            received => return Ok(received.ok()),
        }
    }
    Ok(receiver.recv().ok())
}

/// Returns the time from which metrics may count the journal's work, if these jobs store any entries.
fn start_of_counting(jobs: &[Job]) -> Option<Instant> {
    let records =
        jobs.iter().flat_map(|job| if let Job::Write { records, .. } = job { &records[..] } else { &[] });
    let mut entries =
        records.flat_map(|record| if let Record::Entries(entries) = record { &entries[..] } else { &[] });

    let has_public = is_public(entries.next()?) || entries.any(is_public);
    Some(Instant::now() + if has_public { Duration::ZERO } else { UNCOUNTED })
}

/// Returns the jobs that share the next sync: all that have arrived by the time that something waits for one of
/// them, or else after `delay`.
fn gather<A>(first: Job<A>, receiver: &mpsc::Receiver<Job<A>>, delay: Duration) -> Vec<Job<A>> {
    let (mut jobs, start) = (vec![first], Instant::now());
    while matches!(jobs.last(), Some(Job::Write { sealed, acks, .. }) if sealed.is_empty() && acks.is_empty())
        && let Some(left) = delay.checked_sub(start.elapsed())
        && let Ok(job) = receiver.recv_timeout(left)
    {
        jobs.push(job);
    }
    jobs.extend(receiver.try_iter());
    jobs
}

/// Like [`write_jobs`], and records the time if the jobs needed a sync.
fn write_timed(
    journal: &mut Journal,
    member: &Handle,
    jobs: Vec<Job>,
    counted_from: Instant,
) -> Result<Vec<Released>, String> {
    let began = Instant::now();
    if began < counted_from && !jobs.iter().any(|job| matches!(job, Job::Rotate(_))) {
        let hidden = JournalStats::default();
        let released = write_jobs(journal, &hidden, jobs);
        member.journal_stats.bytes.fetch_add(hidden.bytes.into_inner(), Relaxed);
        return released;
    }

    let syncs = member.journal_stats.syncs.load(Relaxed);
    let released = write_jobs(journal, &member.journal_stats, jobs)?;
    if member.journal_stats.syncs.load(Relaxed) > syncs {
        let took = member.histograms.sync.observe_since(began);
        debug!(?took, "journal synced");
    }
    Ok(released)
}

/// Does some jobs with as few syncs as possible, and returns the released effects in order. After an error,
/// nothing may be released and the node must stop, because the state of the disk is unknown.
pub fn write_jobs<A>(
    journal: &mut Journal,
    stats: &JournalStats,
    jobs: Vec<Job<A>>,
) -> Result<Vec<Released<A>>, String> {
    let mut released = Vec::new();
    let (mut bytes, mut unsynced) = (Vec::new(), 0);
    let sync = |journal: &mut Journal| {
        stats.syncs.fetch_add(1, Relaxed);
        let before = journal.bytes();
        journal.sync().map_err(|error| error.to_string())?;
        stats.bytes.fetch_add(journal.bytes() - before, Relaxed);
        Ok::<_, String>(())
    };
    for job in jobs {
        match job {
            Job::Write { records, sealed, acks } => {
                for record in &records {
                    codec::encode_over(record, &mut bytes);
                    stats.records.fetch_add(1, Relaxed);
                    unsynced += bytes.len();
                    if unsynced > MAX_UNSYNCED {
                        sync(journal)?;
                        unsynced = bytes.len();
                    }
                    journal.append(&bytes).map_err(|error| error.to_string())?;
                }
                released.push(Released::Sealed(sealed, acks));
            }
            Job::Flush(plan) => released.push(Released::Flush(plan)),
            Job::Rotate(records) => {
                // A rotation is durable by itself, and so are all records that it replaces.
                let encoded = records.into_iter().map(|record| codec::encode(&record));
                journal.rotate_lazily(encoded).map_err(|error| error.to_string())?;
                stats.bytes.store(0, Relaxed);
                unsynced = 0;
            }
        }
    }
    if unsynced > 0 {
        sync(journal)?;
    }
    Ok(released)
}

#[cfg(test)]
mod tests {
    use std::{sync::Arc, thread};

    use jurat_crypto::{Digest, NetworkId};
    use jurat_store::{DataDir, Fault, MemFs, Operation};

    use super::*;

    #[test]
    fn room_is_made_only_while_no_job_comes_and_the_disk_has_space() {
        for fault in [None, Some(Fault::DiskFull)] {
            let (fs, (sender, receiver)) = (MemFs::new(), mpsc::channel());
            let dir = DataDir::open(Arc::new(fs.clone()), "/data".as_ref(), NetworkId(Digest::of(b"test")));
            let mut journal = Journal::open(&dir.unwrap()).unwrap().journal;
            fs.set_faults(move |step| fault.filter(|_| step.operation == Operation::Write));
            sender.send(0).unwrap();
            assert_eq!(next_job(&mut journal, &receiver, Duration::ZERO).unwrap(), Some(0));
            assert!(journal.wants_room());
            thread::spawn(move || {
                (1..3_000).try_for_each(|job| sender.send(job).map(|()| thread::sleep(MAX_DELAY)))
            });
            while journal.wants_room() {
                assert!(next_job(&mut journal, &receiver, Duration::ZERO).unwrap().is_some());
            }
        }
    }

    #[test]
    fn a_rotation_is_due_once() {
        let stats = JournalStats { bytes: ROTATE_BYTES.into(), ..JournalStats::default() };
        assert!(!stats.take_rotation(0));
        stats.bytes.fetch_add(1, Relaxed);
        assert_eq!([stats.take_rotation(0), stats.take_rotation(0)], [true, false]);
    }

    #[test]
    fn a_rotation_waits_while_it_would_repeat_much() {
        let stats = JournalStats { bytes: MAX_ROTATE_BYTES.into(), ..JournalStats::default() };
        assert!(!stats.take_rotation(2 << 20));
        assert!(stats.take_rotation(1 << 20));
        stats.bytes.store(MAX_ROTATE_BYTES + 1, Relaxed);
        assert!(stats.take_rotation(usize::MAX));
    }

    #[test]
    fn records_are_delayed_only_while_nothing_waits_for_them() {
        let write = |acks| Job::Write { records: Vec::new(), sealed: Vec::new(), acks };
        let ((sender, receiver), never) = (mpsc::sync_channel(0), Duration::from_hours(1));
        assert_eq!(gather(write(vec![()]), &receiver, never).len(), 1);
        assert_eq!(gather(write(Vec::new()), &receiver, Duration::from_millis(1)).len(), 1);
        thread::scope(|scope| {
            scope.spawn(|| [Vec::new(), vec![()]].map(|acks| sender.send(write(acks)).is_ok()));
            let gathered = gather(write(Vec::new()), &receiver, never);
            drop(receiver);
            assert_eq!(gathered.len(), 3);
        });
    }
}
