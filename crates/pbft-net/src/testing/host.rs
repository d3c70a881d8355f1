//! A member's machine: its disk, its clock, and the process that runs the real driver.

use std::{
    mem,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicI64, AtomicU64, Ordering},
        mpsc::{self, Receiver},
    },
};

use jurat_store::{MemFs, Survivors, Vfs};
use tokio::sync::{oneshot, watch};

use super::{
    FailureKind, Random,
    failure::Finding,
    ledger::{Cursor, Ledger},
    recorder::{Observation, Recorder, Version},
};
use crate::{
    Builder, Member, Role, SigningKey, StartError, StopReason,
    builder::Mode,
    clock::Clock,
    disk::{Directory, DirectoryId},
    driver::{Driver, Event, Events},
    machine::Machine,
    network::Addresses,
    writer::{Job, JournalFile, SnapshotJob, Writer},
};

pub(super) const DIRECTORY: &str = "/data";
/// The wall time at which every simulation begins, in milliseconds since the Unix epoch.
pub(super) const BEGINNING: u64 = 1_800_000_000_000;

struct VirtualClock {
    now: Arc<AtomicU64>,
    skew: Arc<AtomicI64>,
    started_at: u64,
}

impl Clock for VirtualClock {
    fn elapsed(&self) -> u64 {
        self.now.load(Ordering::Relaxed) - self.started_at
    }

    fn wall(&self) -> u64 {
        (BEGINNING + self.now.load(Ordering::Relaxed))
            .saturating_add_signed(self.skew.load(Ordering::Relaxed))
    }
}

/// The quality of a host's connection to the network.
#[derive(Clone, Copy, Default)]
pub(super) struct Line {
    /// Further delay of each frame, in milliseconds.
    pub(super) delay: u64,
    /// Bandwidth in each direction, in bytes per second, unless it is unlimited.
    pub(super) rate: Option<u64>,
    /// Frames pass only between hosts on the same side of a partition.
    pub(super) is_cut_off: bool,
}

pub(super) struct Host {
    pub(super) key: SigningKey,
    pub(super) member: Member,
    pub(super) version: Version,
    pub(super) disk: MemFs,
    pub(super) line: Line,
    /// Time by which the wall clock is ahead, in milliseconds.
    pub(super) skew: Arc<AtomicI64>,
    pub(super) process: Option<Process>,
    /// The way in which the next process starts. It is `Open` once the first start is durable.
    pub(super) mode: Mode,
    pub(super) restart_at: Option<u64>,
    /// True once the host is switched off for ever.
    pub(super) is_gone: bool,
    pub(super) is_liar: bool,
    /// The councils that the process was told of at its start.
    #[cfg(test)]
    pub(super) told: Option<jurat_pbft::EpochChain>,
    /// True if a power cut was set to strike at a later step of the disk.
    pub(super) is_power_failing: bool,
    /// The time of the latest call that has succeeded here.
    pub(super) last_success: Option<u64>,
}

impl Host {
    pub(super) fn new(key: SigningKey, member: Member, version: Version, mode: Mode) -> Self {
        Self {
            key,
            member,
            version,
            disk: MemFs::new(),
            line: Line::default(),
            skew: Arc::default(),
            process: None,
            mode,
            restart_at: None,
            is_gone: false,
            is_liar: false,
            #[cfg(test)]
            told: None,
            is_power_failing: false,
            last_success: None,
        }
    }

    /// Returns the process, once it accepts links and calls.
    pub(super) fn ready(&self) -> Option<&Process> {
        self.process.as_ref().filter(|process| process.ready.is_none())
    }

    pub(super) fn votes(&self) -> bool {
        self.ready().is_some_and(|process| process.driver.role() == Role::Member)
    }

    /// Ends the process. Without `survivors`, the operating system keeps running, with all unsynced writes.
    pub(super) fn kill(&mut self, survivors: Option<Survivors>) {
        self.disk = survivors
            .map_or_else(|| self.disk.after_kill(), |survivors| self.disk.after_power_cut(survivors));
        self.process = None;
        self.is_power_failing = false;
    }

    /// Returns the first limit on memory or disk that the process exceeds.
    pub(super) fn excess(&self, is_idle: bool) -> Option<String> {
        self.ready()?.driver.excess(self.disk_bytes(), is_idle)
    }

    /// Returns the size of the journal and the snapshots, in bytes.
    fn disk_bytes(&self) -> u64 {
        let folders = [Path::new(DIRECTORY).to_owned(), Path::new(DIRECTORY).join("journal")];
        let files = folders.iter().flat_map(|folder| {
            self.disk.list(folder).unwrap_or_default().into_iter().map(|name| folder.join(name))
        });
        files.filter_map(|path| self.disk.file_len(&path).ok()?).sum()
    }
}

/// The jobs that wait for a thread of the writer.
struct Backlog<T> {
    arriving: Receiver<T>,
    jobs: Vec<T>,
    due_at: u64,
}

impl<T> Backlog<T> {
    const fn new(arriving: Receiver<T>) -> Self {
        Self { arriving, jobs: Vec::new(), due_at: u64::MAX }
    }

    /// Accepts new jobs. They are done at `due_at`, unless earlier ones are waiting.
    fn collect(&mut self, due_at: u64) {
        self.jobs.extend(self.arriving.try_iter());
        if !self.jobs.is_empty() && self.due_at == u64::MAX {
            self.due_at = due_at;
        }
    }

    fn take_due(&mut self, now: u64) -> Option<Vec<T>> {
        if now < self.due_at {
            return None;
        }
        self.due_at = u64::MAX;
        Some(mem::take(&mut self.jobs))
    }
}

/// The reason for which a process ends.
pub(super) enum Exit {
    Stopped(StopReason),
    Failed(Finding),
}

pub(super) struct Process {
    pub(super) driver: Driver,
    pub(super) contacts: watch::Receiver<Addresses>,
    /// The channel that reports the start, until it has done so.
    ready: Option<oneshot::Receiver<()>>,
    events: Events,
    queue: Receiver<Event>,
    wake_at: u64,
    pub(super) paused_until: u64,
    directory: Directory,
    journal: JournalFile,
    journal_jobs: Backlog<Job>,
    snapshot_jobs: Backlog<SnapshotJob>,
    observations: Receiver<Observation>,
    /// The observations since the last sync of the journal.
    pub(super) unconfirmed: Vec<Observation>,
    cursor: Cursor,
}

impl Process {
    pub(super) fn start(
        host: &Host,
        builder: Builder,
        machine: Box<dyn Machine>,
        now: &Arc<AtomicU64>,
        new_id: DirectoryId,
    ) -> Result<Self, Exit> {
        let started_at = now.load(Ordering::Relaxed);
        let clock = Box::new(VirtualClock { now: now.clone(), skew: host.skew.clone(), started_at });
        let (observe, observations) = mpsc::channel();
        let recorder = Box::new(Recorder::new(host.version, machine, observe));
        let (writer, journal_jobs, snapshot_jobs) = Writer::without_threads();
        let builder = builder.file_system(Arc::new(host.disk.clone()));
        let directory = builder.directory.clone();
        let mut opened = None;
        let loaded = Driver::load(builder, host.mode, recorder, clock, new_id, |journal| {
            opened = Some(JournalFile::new(journal));
            Ok(writer)
        });
        let unconfirmed = without_panics(&observations)?;
        let (mut driver, journal) = match (loaded, opened) {
            (Ok(driver), Some(journal)) => (driver, journal),
            (Err(StartError::Stopped(reason)), _) => return Err(Exit::Stopped(reason)),
            (other, _) => {
                return Err(Exit::Failed(
                    FailureKind::Cluster.because(format!("it can't start: {:?}", other.err())),
                ));
            }
        };
        let (sender, queue) = mpsc::channel();
        Ok(Self {
            contacts: driver.contacts(),
            ready: Some(driver.ready()),
            driver,
            events: Events(sender),
            queue,
            wake_at: started_at,
            paused_until: 0,
            directory,
            journal,
            journal_jobs: Backlog::new(journal_jobs),
            snapshot_jobs: Backlog::new(snapshot_jobs),
            observations,
            unconfirmed,
            cursor: Cursor::At(0),
        })
    }

    pub(super) fn send(&mut self, event: Event) {
        self.events.send(event);
        self.wake_at = 0;
    }

    pub(super) fn next_due(&self) -> u64 {
        self.wake_at.min(self.journal_jobs.due_at).min(self.snapshot_jobs.due_at).max(self.paused_until)
    }

    /// Finishes the disk's due jobs. Returns true if the journal was synced.
    pub(super) fn write(&mut self, now: u64) -> Result<bool, Exit> {
        for job in self.snapshot_jobs.take_due(now).into_iter().flatten() {
            job.run(&self.directory, &self.events).map_err(Exit::Stopped)?;
        }
        let Some(jobs) = self.journal_jobs.take_due(now) else { return Ok(false) };
        let is_synced = self.journal.write(jobs.into_iter(), &self.events).map_err(Exit::Stopped)?;
        self.ready.take_if(|ready| ready.try_recv().is_ok());
        Ok(is_synced)
    }

    /// Shows the ledger what the state machine has done, now that the journal has the reasons.
    pub(super) fn confirm(&mut self, ledger: &mut Ledger, version: &Version) -> Result<(), Exit> {
        let mut observations = self.unconfirmed.drain(..);
        observations
            .try_for_each(|observation| ledger.confirm(&mut self.cursor, observation, version))
            .map_err(Exit::Failed)
    }

    /// Handles all waiting events.
    pub(super) fn take_turn(&mut self, now: u64, random: &mut Random) -> Result<(), Exit> {
        let write_time = if random.one_in(200) { random.below(300) } else { random.within(1..4) };
        let turn = StopReason::catch(|| {
            while let Ok(event) = self.queue.try_recv() {
                self.driver.handle(event)?;
                // The writer's queue is bounded, and no thread empties it.
                self.journal_jobs.collect(now + write_time);
            }
            self.driver.end_turn()
        });
        self.unconfirmed.extend(without_panics(&self.observations)?);
        self.wake_at = now + turn.map_err(Exit::Stopped)?;
        self.journal_jobs.collect(now + write_time);
        self.snapshot_jobs.collect(now + 10 * write_time);
        Ok(())
    }
}

/// Returns the new observations, unless one is a panic.
fn without_panics(observations: &Receiver<Observation>) -> Result<Vec<Observation>, Exit> {
    let checked = observations.try_iter().map(|observation| match observation {
        Observation::Panicked(finding) => Err(Exit::Failed(finding)),
        other => Ok(other),
    });
    checked.collect()
}
