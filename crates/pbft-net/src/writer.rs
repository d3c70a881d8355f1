//! The threads that write the journal and the snapshots, so that the driver does not wait for the disk.

use std::{
    io, iter, mem,
    ops::Range,
    sync::mpsc::{Receiver, SyncSender, sync_channel},
    thread::{self, JoinHandle},
};

use jurat_pbft::EpochLink;
use jurat_store::{Journal, JournalError};

use crate::{
    StopReason,
    disk::{Directory, Entry},
    driver::{Event, Events},
    snapshot::Snapshot,
};

/// Maximum number of jobs that wait for the journal. The driver blocks at this limit, and so stops reading its links.
const MAX_JOBS: usize = 64;
/// Size of the bundles at which a job is full, in bytes. The waiting jobs must fit into a journal that is due for a rewrite.
const JOB_BYTES: usize = 1 << 20;
/// Growth of the journal after which it is rewritten even without a new snapshot, in bytes.
const MAX_GROWTH: u64 = 256 << 20;

#[derive(Default)]
pub(crate) struct Job {
    /// True if the entries replace the journal.
    is_rewrite: bool,
    entries: Vec<Entry>,
    bundle_bytes: usize,
    /// Actions that wait until the entries of this job and of all earlier ones are durable.
    sealed: Vec<Box<dyn FnOnce() + Send>>,
}

pub(crate) enum SnapshotJob {
    Store(Snapshot),
    Remove(Snapshot),
    StoreLinks(Vec<EpochLink>),
    StoreQuiet(Range<u64>),
}

/// The driver's handle to the disk. Dropping it waits until the directory is released.
pub(crate) struct Writer {
    job: Job,
    is_suspended: bool,
    snapshots: Worker<SnapshotJob>,
    /// This is dropped last, because the journal holds the directory's lock.
    journal: Worker<Job>,
}

impl Writer {
    pub(crate) fn start(journal: Journal, directory: &Directory, events: &Events) -> io::Result<Self> {
        let directory = directory.clone();
        let snapshots =
            Worker::start("pbft-snapshots", events, move |queue: &Receiver<SnapshotJob>, events| {
                queue.iter().try_for_each(|job| job.run(&directory, events))
            })?;
        let mut file = JournalFile::new(journal);
        let journal = Worker::start("pbft-journal", events, move |queue, events| {
            for first in queue {
                // All jobs that arrived during the last sync share the next one.
                file.write(iter::once(first).chain(queue.try_iter().take(MAX_JOBS)), events)?;
            }
            Ok(())
        })?;
        Ok(Self { job: Job::default(), is_suspended: false, snapshots, journal })
    }

    /// Creates a writer whose jobs the caller runs, whenever its simulated disk is ready.
    #[cfg(any(test, feature = "testing"))]
    pub(crate) fn without_threads() -> (Self, Receiver<Job>, Receiver<SnapshotJob>) {
        let (queue, jobs) = sync_channel(MAX_JOBS);
        let journal = Worker { queue, _thread: JoinOnDrop(None) };
        let (queue, snapshot_jobs) = sync_channel(MAX_JOBS);
        let snapshots = Worker { queue, _thread: JoinOnDrop(None) };
        (Self { job: Job::default(), is_suspended: false, snapshots, journal }, jobs, snapshot_jobs)
    }

    pub(crate) fn append(&mut self, entry: Entry) {
        if let Entry::Bundle(bundle) = &entry {
            self.job.bundle_bytes += bundle.size();
        }
        self.job.entries.push(entry);
    }

    pub(crate) const fn needs_flush(&self) -> bool {
        self.job.bundle_bytes >= JOB_BYTES
    }

    /// Runs an action once everything appended until the next flush is durable. If the disk fails, it never runs.
    pub(crate) fn when_durable(&mut self, action: impl FnOnce() + Send + 'static) {
        self.job.sealed.push(Box::new(action));
    }

    /// Makes [`flush`](Self::flush) do nothing until the next [`rewrite`](Self::rewrite).
    pub(crate) const fn suspend_until_rewrite(&mut self) {
        self.is_suspended = true;
    }

    /// Replaces all entries so far.
    pub(crate) fn rewrite(&mut self, entries: Vec<Entry>) {
        self.job.is_rewrite = true;
        self.job.entries = entries;
        self.is_suspended = false;
    }

    pub(crate) fn flush(&mut self) {
        let has_work = !self.job.entries.is_empty() || !self.job.sealed.is_empty();
        if has_work && !self.is_suspended {
            // A failed thread has already told the driver to stop.
            let _ = self.journal.queue.send(mem::take(&mut self.job));
        }
    }

    /// Writes a snapshot in the background. [`Event::Stored`] follows.
    pub(crate) fn store(&self, snapshot: Snapshot) {
        let _ = self.snapshots.queue.send(SnapshotJob::Store(snapshot));
    }

    /// Writes a range of batches without updates in the background, unless it is empty.
    pub(crate) fn store_quiet(&self, quiet: Range<u64>) {
        if !quiet.is_empty() {
            let _ = self.snapshots.queue.send(SnapshotJob::StoreQuiet(quiet));
        }
    }

    /// Writes the known replacements in the background.
    pub(crate) fn store_links(&self, links: Vec<EpochLink>) {
        let _ = self.snapshots.queue.send(SnapshotJob::StoreLinks(links));
    }

    /// Frees the file and memory of a snapshot that no journal continues from, in the background.
    pub(crate) fn discard(&self, snapshot: Snapshot) {
        let _ = self.snapshots.queue.send(SnapshotJob::Remove(snapshot));
    }

    /// Frees a snapshot's file and memory in the background, once the rewritten journal is durable.
    pub(crate) fn remove(&mut self, snapshot: Snapshot) {
        debug_assert!(self.job.is_rewrite);
        let queue = self.snapshots.queue.clone();
        self.when_durable(move || drop(queue.send(SnapshotJob::Remove(snapshot))));
    }
}

impl SnapshotJob {
    pub(crate) fn run(self, directory: &Directory, events: &Events) -> Result<(), StopReason> {
        match self {
            Self::Store(snapshot) => {
                directory.write_snapshot(&snapshot)?;
                events.send(Event::Stored(snapshot));
            }
            Self::Remove(snapshot) => {
                directory.remove_snapshots(|sequence| sequence == snapshot.head.sequence)?;
            }
            Self::StoreLinks(links) => directory.write_links(&links)?,
            Self::StoreQuiet(quiet) => directory.write_quiet(&quiet)?,
        }
        Ok(())
    }
}

/// The journal's end of the writer.
pub(crate) struct JournalFile {
    journal: Journal,
    buffer: Vec<u8>,
    /// Size at which the driver is asked for a rewrite, in bytes.
    rewrite_at: u64,
}

impl JournalFile {
    pub(crate) const fn new(journal: Journal) -> Self {
        Self { journal, buffer: Vec::new(), rewrite_at: u64::MAX }
    }

    /// Writes jobs, and syncs them if an action waits for that. Returns true if it did.
    pub(crate) fn write(
        &mut self,
        jobs: impl Iterator<Item = Job>,
        events: &Events,
    ) -> Result<bool, StopReason> {
        let mut sealed = Vec::new();
        for job in jobs {
            if job.is_rewrite {
                self.journal.rotate_lazily(job.entries.iter().map(jurat_codec::encode))?;
                self.rewrite_at = self.journal.bytes() + MAX_GROWTH;
            } else {
                for entry in &job.entries {
                    jurat_codec::encode_over(entry, &mut self.buffer);
                    append(&mut self.journal, &self.buffer)?;
                }
            }
            sealed.extend(job.sealed);
        }
        let needs_sync = !sealed.is_empty();
        if needs_sync {
            self.journal.sync()?;
        }
        for action in sealed {
            action();
        }
        if self.journal.bytes() >= self.rewrite_at {
            self.rewrite_at = u64::MAX;
            events.send(Event::JournalFull);
        }
        Ok(needs_sync)
    }
}

fn append(journal: &mut Journal, record: &[u8]) -> Result<(), JournalError> {
    match journal.append(record) {
        Err(JournalError::NotSynced) => {
            journal.sync()?;
            journal.append(record).map(drop)
        }
        other => other.map(drop),
    }
}

/// A thread that works through a queue, and stops the driver if it fails.
struct Worker<T> {
    // Fields are dropped in order, so the queue closes before the thread is joined.
    queue: SyncSender<T>,
    _thread: JoinOnDrop,
}

impl<T: Send + 'static> Worker<T> {
    fn start(
        name: &str,
        events: &Events,
        work: impl FnOnce(&Receiver<T>, &Events) -> Result<(), StopReason> + Send + 'static,
    ) -> io::Result<Self> {
        let events = events.clone();
        let (queue, jobs) = sync_channel(MAX_JOBS);
        let thread = thread::Builder::new().name(name.into()).spawn(move || {
            if let Err(reason) = StopReason::catch(|| work(&jobs, &events)) {
                events.send(Event::Stop(reason));
            }
        })?;
        Ok(Self { queue, _thread: JoinOnDrop(Some(thread)) })
    }
}

struct JoinOnDrop(Option<JoinHandle<()>>);

impl Drop for JoinOnDrop {
    fn drop(&mut self) {
        if let Some(thread) = self.0.take() {
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, mpsc::channel};

    use jurat_crypto::{Digest, NetworkId, SigningKey};
    use jurat_pbft::ReplicaId;
    use jurat_store::MemFs;

    use super::*;
    use crate::bundle::Bundle;

    #[test]
    fn a_full_job_asks_for_a_flush_and_a_suspended_writer_writes_nothing() {
        let key = SigningKey::from_seed(&[0; 32]);
        let network = NetworkId(Digest::of(b"test"));
        let half = Bundle::sign(&key, network, ReplicaId(0), 0, &[vec![0; JOB_BYTES / 2]]);
        let directory = Directory { vfs: Arc::new(MemFs::new()), path: "/data".into() };
        let open = |is_new| directory.open(network, &key.verifying_key(), is_new).unwrap();
        let mut writer = Writer::start(open(true).0, &directory, &Events(channel().0)).unwrap();
        for _ in 0..2 {
            for is_full in [false, true] {
                writer.append(Entry::Bundle(half.clone()));
                assert_eq!(writer.needs_flush(), is_full);
            }
            writer.when_durable(|| ());
            writer.flush();
            writer.suspend_until_rewrite();
        }
        drop(writer);
        assert_eq!(open(false).1.len(), 2);
    }
}
