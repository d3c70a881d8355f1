//! A node: the core, its journal and its log, on a disk that may lose data, with simulated clocks.
//!
//! This drives the shipped parts as the runtime does. Records go to the journal in jobs, many of which share a
//! sync, and the messages that they seal are released after it. The log is stored after the journal, and then
//! the journal is shortened.

use std::{path::Path, sync::Arc, sync::atomic::Ordering};

use jurat_config::{DataError, OnDisk};
use jurat_council::{CouncilHistory, Genesis};
use jurat_crypto::{Digest, Seed};
use jurat_engine::{Job, JournalStats, Receipts, Released, write_jobs};
use jurat_member::{
    Core, Effects, Event, Frame, Keys, Limits, Neighbour, RecoverError, Start, former_members,
};
use jurat_pbft::{BatchTime, Council, Input, Now, ReplicaId, Sequence, View};
use jurat_store::{DataDir, FlushPlan, Journal, MemFs, Operation};

use tokio::sync::watch;

use super::{
    checker::Checker,
    plan::{Crash, Plan},
    plant::{Plant, Tampered},
};

/// The calendar time at which a history begins: 2023-11-14, in milliseconds since the Unix epoch.
pub(super) const EPOCH: u64 = 1_700_000_000_000;

/// The settings shared by all nodes of a history.
pub(super) struct Setting {
    pub(super) plan: Plan,
    pub(super) genesis: Genesis,
    /// The founding council.
    pub(super) council: Council,
    pub(super) seeds: Vec<Seed>,
}

impl Setting {
    pub(super) fn is_honest(&self, member: ReplicaId) -> bool {
        !self.plan.traitors.contains_key(&usize::from(member.0))
    }

    fn limits(&self) -> Limits {
        let usual = Limits { consensus: self.plan.consensus, ..Limits::default() }
            .with_timeout(self.plan.consensus.view_change_timeout);
        self.plan.pool.map_or(usual, |(max_waiting_entries, max_waiting_bytes)| Limits {
            max_waiting_entries,
            max_waiting_bytes,
            ..usual
        })
    }
}

/// Identifies a submission whose client is waiting for an answer.
pub(super) type Ack = usize;

/// The place of a node, with its disk. A twin has two.
pub(super) struct Process {
    pub(super) member: ReplicaId,
    pub(super) disk: MemFs,
    /// An earlier state of the disk, with the sequence that was executed then.
    pub(super) snapshot: Option<(MemFs, Sequence)>,
    /// True if a disk was ever lost or rolled back.
    pub(super) has_lost: bool,
    /// The history of the council that a newcomer was given.
    pub(super) given: Option<Arc<CouncilHistory>>,
    /// Number of starts, so that events for an earlier life are not delivered to this one.
    pub(super) life: u32,
    pub(super) running: Option<Running>,
    /// Time until which the process is paused.
    pub(super) paused_until: u64,
    /// Error of its calendar, in milliseconds.
    pub(super) clock_offset: i64,
    /// Duration of its syncs, if its disk is slow.
    pub(super) slow_sync: Option<u64>,
    /// The crash that a disk operation will cause.
    pub(super) armed: Option<Crash>,
    /// Its view at the last look, and true if it had only called for that.
    pub(super) view: (View, bool),
}

pub(super) struct Running {
    pub(super) core: Core<Tampered>,
    pub(super) receipts: Receipts,
    history: watch::Sender<Arc<CouncilHistory>>,
    started_at: u64,
    journal: Journal,
    stats: JournalStats,
    /// Jobs waiting for the journal; `writing` has those that are being written.
    jobs: Vec<Job<Ack>>,
    writing: Option<Vec<Job<Ack>>>,
    storing: bool,
    flush: Option<FlushPlan>,
    /// Time at which the node is to be woken, if that is scheduled.
    pub(super) wake_at: Option<u64>,
    pub(super) checker: Checker,
}

/// The reason why a node did not start.
pub(super) enum NotStarted {
    /// The disk lost power again.
    Power,
    /// The node refused its own data.
    Refused(String),
}

impl Process {
    pub(super) fn new(member: ReplicaId, clock_offset: i64) -> Self {
        Self {
            member,
            disk: MemFs::new(),
            snapshot: None,
            has_lost: false,
            given: None,
            life: 0,
            running: None,
            paused_until: 0,
            clock_offset,
            slow_sync: None,
            armed: None,
            view: (View(0), false),
        }
    }

    /// Returns the council's history as known to this node: the one it has executed, or was given.
    pub(super) fn known_history(&self) -> Option<&Arc<CouncilHistory>> {
        let own = self.core()?.history();
        let further = |given: &&Arc<CouncilHistory>| given.steps().len() > own.steps().len();
        Some(self.given.as_ref().filter(further).unwrap_or(own))
    }

    /// Returns the relation of another node to this one, if this one runs and keeps a link to it.
    pub(super) fn neighbour(&self, id: ReplicaId) -> Option<Neighbour> {
        let history = self.known_history()?;
        if history.council().contains(id) {
            Some(Neighbour::Member)
        } else if former_members(history).contains(&id) {
            Some(Neighbour::Former)
        } else {
            self.core()?.learners().iter().any(|learner| learner.id == id).then_some(Neighbour::Learner)
        }
    }

    /// Passes the given history to a node that has just started. A real node reads it from the file beside its data.
    pub(super) fn read_given_history(&mut self) {
        if let (Some(running), Some(given)) = (&mut self.running, &self.given) {
            running.core.expect_history(given);
        }
    }

    pub(super) fn core(&self) -> Option<&Core<Tampered>> {
        self.running.as_ref().map(|running| &running.core)
    }

    fn wall(&self, now: u64) -> BatchTime {
        BatchTime((EPOCH + now).saturating_add_signed(self.clock_offset))
    }

    /// Starts the node from its disk. Returns its first effects.
    pub(super) fn start(&mut self, now: u64, setting: &Setting) -> Result<Effects, NotStarted> {
        self.life += 1;
        let plant = setting.plan.plant.filter(|plant| plant.is_in(self.member));
        if plant == Some(Plant::LyingDisk) {
            self.disk.set_faults(|step| {
                let is_sync = matches!(step.operation, Operation::Sync | Operation::SyncDir);
                is_sync.then_some(jurat_store::Fault::SyncLost)
            });
        }
        let running = match self.read(now, setting, plant) {
            Ok(running) => running,
            Err(_) if self.armed.is_some() => {
                self.end(self.armed.unwrap_or(Crash::Kill));
                return Err(NotStarted::Power);
            }
            Err(error) => return Err(NotStarted::Refused(error.to_string())),
        };
        let running = self.running.insert(running);
        Ok(running.core.take_effects())
    }

    fn read(&self, now: u64, setting: &Setting, plant: Option<Plant>) -> Result<Running, DataError> {
        let dir = DataDir::open(Arc::new(self.disk.clone()), Path::new("/jurat"), setting.genesis.network())?;
        let mut on_disk = OnDisk::read(&dir)?;
        Plant::tamper_with_disk(plant, setting, &mut on_disk);
        let OnDisk { ledger, state, journal, records } = on_disk;
        let reader = ledger.reader().clone();
        let keys = Keys { seed: setting.seeds[usize::from(self.member.0)].clone() };
        let ledger = Tampered { network: setting.genesis.network(), ledger, plant, room: None };
        let clocks = Now { elapsed: 0, wall: self.wall(now) };
        // A traitor keeps its key whatever it forgets, and the roll call would hide some planted bugs.
        let calls_roll = setting.is_honest(self.member) && setting.plan.plant.is_none();
        let start = Start { now: clocks, entropy: calls_roll.then(|| Digest::of(&self.life.to_be_bytes())) };
        let core: Result<_, RecoverError> =
            Core::recover(setting.genesis.clone(), setting.limits(), &keys, ledger, state, records, start);
        let core = core?;
        let (history, known) = watch::channel(core.history().clone());
        Ok(Running {
            core,
            receipts: Receipts::new(reader, known),
            history,
            started_at: now,
            journal,
            stats: JournalStats::default(),
            jobs: Vec::new(),
            writing: None,
            storing: false,
            flush: None,
            wake_at: None,
            checker: Checker::default(),
        })
    }

    /// Ends the process, and leaves its disk in the state after such an end.
    pub(super) fn end(&mut self, crash: Crash) {
        self.armed = None;
        let disk = match crash {
            Crash::PowerCut(survivors) | Crash::PowerCutAfter(_, survivors) => {
                self.disk.after_power_cut(survivors)
            }
            Crash::Stop => {
                if let Some(running) = self.running.as_mut() {
                    // A node that can't store anything any more still stops.
                    let _ = running.wind_down();
                }
                self.running = None;
                self.disk.after_kill()
            }
            Crash::Kill | Crash::DiskFault(..) => self.disk.after_kill(),
        };
        // Closing the index writes once more, but to the old disk.
        self.running = None;
        self.disk = disk;
    }

    /// Makes a disk operation cause a crash.
    pub(super) fn arm(&mut self, crash: Crash) {
        let (steps, fault) = match crash {
            Crash::PowerCutAfter(steps, _) => (steps, jurat_store::Fault::PowerCut),
            Crash::DiskFault(steps, fault) => (steps, fault),
            _ => return,
        };
        let at = self.disk.steps() + steps;
        self.disk.set_faults(move |step| (step.number == at).then_some(fault));
        self.armed = Some(crash);
    }

    pub(super) fn disarm(&mut self) {
        if self.armed.take().is_some() {
            self.disk.set_faults(|_| None);
        }
    }

    pub(super) fn clock(&self, now: u64) -> Now {
        let started_at = self.running.as_ref().map_or(now, |running| running.started_at);
        Now { elapsed: now - started_at, wall: self.wall(now) }
    }

    /// Reads a frame as if it had come again, and discards the result.
    pub(super) fn reread(&self, now: u64, event: &Event) {
        let clock = self.clock(now);
        if let (Some(core), Event::Frame(from, Frame::Consensus(message))) = (self.core(), event) {
            let mut replica = core.replica().clone();
            replica.step(clock, Input::Message(*from, message.clone()));
        }
    }

    /// Passes an event to the node, and does the work that has become due.
    pub(super) fn step(&mut self, now: u64, event: Event) -> Option<Effects> {
        let clock = self.clock(now);
        let running = self.running.as_mut()?;
        let core = &mut running.core;
        // A node's checker hands over the verdicts on several frames at once.
        let mut event = event;
        let rest = match &mut event {
            Event::Checked { from, entries, .. } if entries.len() > 1 => {
                Some(Event::Checked { from: *from, entries: entries.split_off(1), refused: 0 })
            }
            _ => None,
        };
        core.step_all(clock, [event].into_iter().chain(rest));
        if core.next_deadline() <= clock.elapsed {
            core.step(clock, Event::Tick);
        }
        let effects = core.take_effects();
        if let Some(history) = &effects.council {
            running.history.send_replace(history.clone());
        }
        Some(effects)
    }
}

/// The result of finished work on the disk.
pub(super) enum Done {
    Released(Vec<Released<Ack>>),
    /// The disk failed or lost power, so the node stops.
    Failed,
}

impl Running {
    /// Time at which the core wants to be stepped, on the clock of the world.
    pub(super) fn deadline(&self) -> u64 {
        self.started_at.saturating_add(self.core.next_deadline())
    }

    pub(super) fn queue(&mut self, job: Job<Ack>) {
        self.jobs.push(job);
    }

    /// Begins to write the waiting jobs with one sync, if nothing is being written.
    pub(super) fn begin_writing(&mut self) -> bool {
        if self.writing.is_some() || self.jobs.is_empty() {
            return false;
        }
        self.writing = Some(std::mem::take(&mut self.jobs));
        true
    }

    /// Finishes the writing after its sync.
    pub(super) fn finish_writing(&mut self) -> Done {
        let jobs = self.writing.take().unwrap_or_default();
        write_jobs(&mut self.journal, &self.stats, jobs).map_or(Done::Failed, Done::Released)
    }

    /// Plans to store the log, unless that is already in progress.
    pub(super) fn plan_store(&mut self) -> Result<(), String> {
        if self.storing {
            return Ok(());
        }
        let state = self.core.state(self.core.ledger().ledger.stored_operations());
        let plan = self.core.ledger_mut().ledger.plan_flush(state).map_err(|error| error.to_string())?;
        if let Some(plan) = plan {
            self.storing = true;
            self.jobs.push(Job::Flush(plan));
        }
        Ok(())
    }

    pub(super) fn begin_flush(&mut self, plan: FlushPlan) {
        self.flush = Some(plan);
    }

    /// Finishes a flush. Returns the stored sequence, or `None` if the disk failed.
    pub(super) fn finish_flush(&mut self) -> Option<Sequence> {
        let head = self.flush.take()?.write().ok()?;
        self.storing = false;
        Some(Sequence(head.sequence.unwrap_or(0)))
    }

    pub(super) const fn is_storing(&self) -> bool {
        self.storing
    }

    pub(super) fn journal_bytes(&self) -> u64 {
        self.stats.bytes.load(Ordering::Relaxed)
    }

    /// Writes and stores everything, as a node does before it stops. Nobody gets the results.
    fn wind_down(&mut self) -> Result<(), String> {
        let mut jobs = self.writing.take().unwrap_or_default();
        jobs.append(&mut self.jobs);
        let mut flushes: Vec<FlushPlan> = self.flush.take().into_iter().collect();
        loop {
            for released in write_jobs(&mut self.journal, &self.stats, std::mem::take(&mut jobs))? {
                if let Released::Flush(plan) = released {
                    flushes.push(plan);
                }
            }
            for plan in flushes.drain(..) {
                plan.write().map_err(|error| error.to_string())?;
            }
            self.storing = false;
            self.plan_store()?;
            if self.jobs.is_empty() {
                return Ok(());
            }
            jobs.append(&mut self.jobs);
        }
    }
}
