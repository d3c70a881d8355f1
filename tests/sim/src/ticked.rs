//! A world that advances in ticks, for scenarios in which one key keeps several logs.
//!
//! The other world takes every execution for final, and has at most two processes for a key. Here, a [`Script`] decides who
//! runs, who is linked to whom, and what is true.

mod network;

use std::{
    collections::BTreeSet,
    hash::{DefaultHasher, Hasher as _},
};

use jurat_codec::EntryBytes;
use jurat_crypto::Digest;
use jurat_engine::{Job, Released};
use jurat_log::Entry;
use jurat_member::{CheckedEntry, Effects, Event, Frame, Neighbour, Sealed, check_entries};
use jurat_pbft::ReplicaId;
use jurat_store::Survivors;
use rand::{SeedableRng as _, rngs::StdRng};

use self::network::Network;
use crate::{
    Attestor, Outcome, Plant, Seen, Violation,
    dice::Dice,
    operations::other_entry,
    plan::{Crash, Treason},
    process::{Ack, Done, NotStarted, Process, Setting},
    trace::Trace,
};

/// Length of a step of the world, in milliseconds. A sync takes one.
pub(super) const TICK: u64 = 10;
/// Time after the end of trouble within which everything must be done, in milliseconds.
const PATIENCE: u64 = 60_000;

/// A history in progress, with the state of its script.
pub(super) struct World<S> {
    pub(super) setting: Setting,
    pub(super) now: u64,
    /// The members by their ids, and then the further processes of twins.
    pub(super) processes: Vec<Process>,
    /// For each process, the time at which it is to start, if any.
    pub(super) starts: Vec<Option<u64>>,
    /// Processes that have stopped by themselves.
    pub(super) halted: BTreeSet<usize>,
    network: Network,
    pub(super) script: S,
    pub(super) dice: Dice,
    pub(super) seen: Seen,
    pub(super) trace: Trace,
    arrivals: DefaultHasher,
    steps: u64,
    violation: Option<Violation>,
}

/// The parts of a world that differ between scenarios. Processes are named by their places.
pub(super) trait Script {
    /// Lets operators, clients and traitors act after a tick.
    fn act(&mut self);

    /// Judges the effects of a step.
    fn observe(&mut self, p: usize, effects: &Effects);

    /// Describes the remaining work, if there is any.
    fn remaining_work(&mut self) -> Option<String>;

    /// Returns the relation of one process to another, as the first one knows it.
    fn neighbour(&self, p: usize, other: usize) -> Option<Neighbour>;

    /// Returns true if the network lets two processes reach each other.
    fn can_reach(&self, a: usize, b: usize) -> bool;

    /// Returns the id under which one process knows another.
    fn id_at(&self, p: usize, other: usize) -> ReplicaId;

    /// Returns the frame that arrives in the place of a sent one, if any does.
    fn transmit(&mut self, from: usize, to: usize, frame: &Frame) -> Option<Frame>;

    /// Returns the chance that a process is killed after a step, in thousandths, unless it is spared.
    fn kill_risk(&self, _: usize, _: &Effects) -> Option<u64> {
        None
    }

    fn on_start(&mut self, _: usize) {}

    fn on_kill(&mut self) {}

    /// Handles the submissions that a process has made durable.
    fn on_accepted(&mut self, _: usize, _: &[Ack]) {}
}

pub(super) fn id(member: usize) -> ReplicaId {
    ReplicaId(u16::try_from(member).expect("few members"))
}

impl<S> World<S>
where
    Self: Script,
{
    /// Creates a world with a process for each of these members, which starts at the given time.
    pub(super) fn new(
        setting: Setting,
        members: &[(usize, Option<u64>)],
        script: S,
        dice: Dice,
        trace: bool,
    ) -> Self {
        Self {
            setting,
            now: 0,
            processes: members.iter().map(|(member, _)| Process::new(id(*member), 0)).collect(),
            starts: members.iter().map(|(_, start)| *start).collect(),
            halted: BTreeSet::new(),
            network: Network::default(),
            script,
            dice,
            seen: Seen::default(),
            trace: Trace::new(trace),
            arrivals: DefaultHasher::new(),
            steps: 0,
            violation: None,
        }
    }

    /// Plays the history to its end.
    pub(super) fn play(mut self) -> Outcome {
        let settled_after = self.run();
        let sizes = self.processes.iter().filter_map(|process| Some(process.core()?.view().head.0.value()));
        Outcome {
            entries: sizes.max().unwrap_or(0),
            violation: self.violation,
            trace: self.trace.into_lines(),
            history: self.arrivals.finish(),
            steps: self.steps,
            took: self.now,
            longest_wait: 0,
            settled_after,
            seen: self.seen,
        }
    }

    /// Runs until everything is done or a rule is broken. Returns the time since the end of trouble.
    fn run(&mut self) -> Option<u64> {
        while self.violation.is_none() {
            self.now += TICK;
            for p in 0..self.processes.len() {
                self.run_process(p);
            }
            self.connect();
            self.deliver();
            self.act();

            let calm_from = self.setting.plan.calm_from;
            if self.now > calm_from && self.now.is_multiple_of(10 * TICK) {
                let Some(lack) = self.remaining_work() else { return Some(self.now - calm_from) };
                if self.now > calm_from + PATIENCE {
                    self.violate("liveness", format!("{lack}, {PATIENCE} ms after all trouble ended"));
                }
            }
        }
        None
    }

    pub(super) fn treason_of(&self, p: usize) -> Option<Treason> {
        self.setting.plan.traitors.get(&usize::from(self.processes[p].member.0)).copied()
    }

    pub(super) fn violate(&mut self, invariant: &'static str, what: String) {
        self.trace.note(self.now, || format!("VIOLATED {invariant}: {what}"));
        self.violation.get_or_insert(Violation { invariant, what });
    }

    /// Lets a process start, finish its writing, and act on its timers.
    fn run_process(&mut self, p: usize) {
        let now = self.now;
        if self.starts[p].take_if(|at| *at <= now).is_some() {
            self.start(p);
        }
        self.finish_writing(p);

        let plan = &self.setting.plan;
        let Some(running) = &mut self.processes[p].running else { return };
        if now.is_multiple_of(plan.store_interval) {
            running.plan_store().expect("a disk that works");
            if !running.is_storing() && running.journal_bytes() > plan.rotate_bytes {
                running.queue(Job::Rotate(running.core.live_records()));
            }
        }
        running.begin_writing();
        if running.deadline() <= now {
            self.step(p, Event::Tick, Vec::new());
        }
    }

    pub(super) fn start(&mut self, p: usize) {
        match self.processes[p].start(self.now, &self.setting) {
            Ok(effects) => {
                self.trace.note(self.now, || format!("process {p} starts"));
                if self.setting.plan.plant != Some(Plant::ForgottenHistory) {
                    self.processes[p].read_given_history();
                }
                self.on_start(p);
                self.apply(p, effects, Vec::new());
            }
            Err(NotStarted::Power) => self.starts[p] = Some(self.now),
            Err(NotStarted::Refused(why)) => {
                self.violate("sound", format!("process {p} does not start: {why}"));
            }
        }
    }

    fn finish_writing(&mut self, p: usize) {
        let Some(running) = &mut self.processes[p].running else { return };
        let Done::Released(released) = running.finish_writing() else {
            return self.violate("sound", format!("process {p} can't write to a disk that works"));
        };
        for released in released {
            let Some(running) = &mut self.processes[p].running else { return };
            match released {
                Released::Sealed(sealed, acks) => {
                    self.on_accepted(p, &acks);
                    for sealed in sealed {
                        match sealed {
                            Sealed::Send(to, frame) => self.send(p, to, &frame),
                            Sealed::Back(event) => self.step(p, event, Vec::new()),
                        }
                    }
                }
                Released::Flush(plan) => {
                    running.begin_flush(plan);
                    let stored = running.finish_flush().expect("a disk that works");
                    self.step(p, Event::Stored(stored), Vec::new());
                }
            }
        }
    }

    pub(super) fn step(&mut self, p: usize, event: Event, acks: Vec<Ack>) {
        if let Some(effects) = self.processes[p].step(self.now, event) {
            self.steps += 1;
            self.apply(p, effects, acks);
        }
    }

    fn apply(&mut self, p: usize, effects: Effects, acks: Vec<Ack>) {
        self.observe(p, &effects);
        if let Some(history) = &effects.council {
            self.trace.note(self.now, || format!("process {p} begins epoch {}", history.epoch()));
        }
        let risk = self.kill_risk(p, &effects);

        let Effects { records, frames, sealed, check, halt, .. } = effects;
        if let Some(halt) = halt {
            self.trace.note(self.now, || format!("process {p} stops: {halt}"));
            self.halted.insert(p);
            return self.processes[p].end(Crash::Kill);
        }
        if (!records.is_empty() || !sealed.is_empty() || !acks.is_empty())
            && let Some(running) = &mut self.processes[p].running
        {
            running.queue(Job::Write { records, sealed, acks });
        }
        for (to, frame) in frames {
            self.send(p, to, &frame);
        }
        for (from, entries) in check {
            let entries = self.checked(entries);
            self.step(p, Event::Checked { from, entries, refused: 0 }, Vec::new());
        }

        if risk.is_some_and(|risk| self.dice.happens(risk)) {
            self.kill(p);
        }
    }

    /// Ends a process, with or without its machine, for a moment.
    fn kill(&mut self, p: usize) {
        if self.processes[p].running.is_none() {
            return;
        }
        let prefix = Survivors::Prefix { seed: self.dice.number() };
        let crash = self.dice.pick(&[
            Crash::Kill,
            Crash::Stop,
            Crash::PowerCut(Survivors::Nothing),
            Crash::PowerCut(prefix),
        ]);
        self.trace.note(self.now, || format!("process {p} ends: {crash:?}"));
        self.on_kill();
        self.processes[p].end(crash);
        self.starts[p] = Some(self.now + self.dice.within(&(3 * TICK..=600)));
    }

    /// Returns true if a running process has this entry in its log.
    pub(super) fn has_logged(&self, p: usize, leaf: &Digest) -> bool {
        use jurat_member::Ledger as _;
        self.processes[p].core().is_some_and(|core| matches!(core.ledger().index_of(leaf), Ok(Some(_))))
    }

    pub(super) fn checked(&self, entries: Vec<EntryBytes>) -> Vec<CheckedEntry> {
        let verdicts = check_entries(
            entries,
            self.setting.genesis.network(),
            StdRng::seed_from_u64(0),
            &mut jurat_crypto::KeyCache::new(),
        );
        verdicts.into_iter().flatten().collect()
    }

    pub(super) fn offer(&mut self, p: usize, entry: &Entry, acks: Vec<Ack>) {
        let entries = self.checked(vec![EntryBytes(entry.encode().into())]);
        self.step(p, Event::Submitted(entries), acks);
    }

    /// Returns the clients' entry with this number.
    pub(super) fn entry(&self, number: u64) -> Entry {
        let attestation =
            || Entry::Attestation(Attestor::named("client.example/ana").attest(&number.to_string()));
        other_entry(&self.setting, number).unwrap_or_else(attestation)
    }
}
