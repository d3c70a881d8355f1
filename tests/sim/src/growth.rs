//! A solo log that grows into a council.
//!
//! It has a world of its own, because the other one takes every execution for final, and a log of one may execute what
//! a crash then undoes. The traitors are:
//!
//! - [`Treason::Twins`]: a founder that keeps three logs, and shows each newcomer any of them;
//! - [`Treason::Garbage`]: a founder that logs forged attestations;
//! - [`Treason::Silence`]: a newcomer that reports a whole copy, and says nothing else.

mod network;
mod people;
mod rules;

use std::{
    collections::BTreeSet,
    hash::{DefaultHasher, Hasher as _},
};

use jurat_crypto::Digest;
use jurat_engine::{Job, Released};
use jurat_member::{Effects, Event, Record, Sealed};
use jurat_pbft::ReplicaId;
use jurat_store::Survivors;

use self::{network::Network, people::People, rules::Rules};
use crate::{
    Outcome, Plan, Seen, Violation,
    dice::Dice,
    plan::{Crash, Treason},
    process::{Ack, Done, NotStarted, Process, Setting},
    trace::Trace,
};

/// Length of a step of the world, in milliseconds. A sync takes one.
const TICK: u64 = 10;
/// Time after the end of trouble within which everything must be done, in milliseconds.
const PATIENCE: u64 = 60_000;
/// Number of logs that a founder with twins keeps.
const STORIES: usize = 3;
/// The member that joins the council afterwards.
const LATECOMER: usize = 4;

struct World {
    setting: Setting,
    now: u64,
    /// The members by their ids, and then the further processes of twins.
    processes: Vec<Process>,
    /// For each process, the log that it keeps, or that twins show to it.
    stories: Vec<usize>,
    /// For each process, the time at which it is to start, if any.
    starts: Vec<Option<u64>>,
    /// Processes that have stopped by themselves.
    halted: BTreeSet<usize>,
    network: Network,
    people: People,
    rules: Rules,
    dice: Dice,
    seen: Seen,
    trace: Trace,
    arrivals: DefaultHasher,
    steps: u64,
    violation: Option<Violation>,
}

pub(super) fn play(plan: Plan, trace: bool) -> Outcome {
    let mut world = World::new(crate::world::setting(plan), trace);
    let settled_after = world.run();
    let sizes = world.processes.iter().filter_map(|process| Some(process.core()?.view().head.0.value()));
    Outcome {
        entries: sizes.max().unwrap_or(0),
        violation: world.violation,
        trace: world.trace.into_lines(),
        history: world.arrivals.finish(),
        steps: world.steps,
        took: world.now,
        longest_wait: 0,
        settled_after,
        seen: world.seen,
    }
}

fn id(member: usize) -> ReplicaId {
    ReplicaId(u16::try_from(member).expect("few members"))
}

impl World {
    fn new(setting: Setting, trace: bool) -> Self {
        let plan = &setting.plan;
        let mut dice = Dice::new(plan.seed, "growth", 0);
        let mut places: Vec<(usize, usize)> = (0..=LATECOMER).map(|member| (member, 0)).collect();
        if plan.traitors.get(&0) == Some(&Treason::Twins) {
            // Even with one story for its three newcomers, the founder shows the latecomer another.
            let shown = if plan.seed.is_multiple_of(2) {
                [0, 0, 0]
            } else {
                dice.pick(&[[0, 1, 2], [0, 1, 0], [1, 0, 0]])
            };
            for (place, story) in places[1..].iter_mut().zip(shown.into_iter().chain([1])) {
                place.1 = story;
            }
        }
        for (twin, _) in plan.traitors.iter().filter(|(_, treason)| **treason == Treason::Twins) {
            places[*twin].1 = 0;
            places.extend((1..STORIES).map(|story| (*twin, story)));
        }

        let start = |(member, _): &(usize, usize)| match plan.changes.get(member.wrapping_sub(1)) {
            _ if *member == LATECOMER => None,
            Some(wanted) => Some(wanted.at + wanted.starts_after),
            None => Some(0),
        };
        Self {
            now: 0,
            processes: places.iter().map(|(member, _)| Process::new(id(*member), 0)).collect(),
            stories: places.iter().map(|(_, story)| *story).collect(),
            starts: places.iter().map(start).collect(),
            halted: BTreeSet::new(),
            network: Network::default(),
            people: People::new(plan, &mut dice),
            rules: Rules::default(),
            dice,
            seen: Seen::default(),
            trace: Trace::new(trace),
            arrivals: DefaultHasher::new(),
            steps: 0,
            violation: None,
            setting,
        }
    }

    /// Runs until everything is done or a rule is broken. Returns the time since the end of trouble.
    fn run(&mut self) -> Option<u64> {
        let calm_from = self.setting.plan.calm_from;
        while self.violation.is_none() {
            self.now += TICK;
            for p in 0..self.processes.len() {
                self.run_process(p);
            }
            self.connect();
            self.deliver();
            self.let_people_act();

            if self.now > calm_from && self.now.is_multiple_of(10 * TICK) {
                let Some(lack) = self.lacks() else { return Some(self.now - calm_from) };
                if self.now > calm_from + PATIENCE {
                    self.violate("liveness", format!("{lack}, {PATIENCE} ms after all trouble ended"));
                }
            }
        }
        None
    }

    fn treason_of(&self, p: usize) -> Option<Treason> {
        self.setting.plan.traitors.get(&usize::from(self.processes[p].member.0)).copied()
    }

    fn violate(&mut self, invariant: &'static str, what: String) {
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

    fn start(&mut self, p: usize) {
        match self.processes[p].start(self.now, &self.setting) {
            Ok(effects) => {
                self.trace.note(self.now, || format!("process {p} starts"));
                // A node gets these from the files beside its data.
                let given = self.processes[p].given.clone();
                if let Some(running) = &mut self.processes[p].running {
                    if let Some(given) = &given {
                        running.core.expect_history(given);
                    }
                    if let Some(time) = self.people.called_off {
                        running.core.call_off(time);
                    }
                }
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
                    self.note_accepted(p, &acks);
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

    fn step(&mut self, p: usize, event: Event, acks: Vec<Ack>) {
        if let Some(effects) = self.processes[p].step(self.now, event) {
            self.steps += 1;
            self.apply(p, effects, acks);
        }
    }

    fn apply(&mut self, p: usize, effects: Effects, acks: Vec<Ack>) {
        if self.treason_of(p).is_none() {
            self.check_step(p, &effects);
        }
        if let Some(history) = &effects.council {
            self.trace.note(self.now, || format!("process {p} begins epoch {}", history.epoch()));
        }
        let risk = kill_risk(&effects);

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

        if self.now < self.setting.plan.calm_from && self.treason_of(p).is_none() && self.dice.happens(risk) {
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
        self.seen.note("kills while a solo log grew");
        self.processes[p].end(crash);
        self.starts[p] = Some(self.now + self.dice.within(&(3 * TICK..=600)));
    }

    /// Returns true if a running process has this entry in its log.
    fn has_logged(&self, p: usize, leaf: &Digest) -> bool {
        use jurat_member::Ledger as _;
        self.processes[p].core().is_some_and(|core| matches!(core.ledger().index_of(leaf), Ok(Some(_))))
    }
}

/// Returns the chance that a process is killed after a step, in thousandths. It is high where the growth turns.
fn kill_risk(effects: &Effects) -> u64 {
    let ends_epoch =
        |record: &Record| matches!(record, Record::Consensus(jurat_pbft::Record::Checkpoint(_, Some(_))));
    if effects.council.is_some() || effects.records.iter().any(ends_epoch) {
        300
    } else if effects.learner_changed {
        100
    } else if effects.certified.is_some() || !effects.executed.is_empty() {
        15
    } else {
        1
    }
}
