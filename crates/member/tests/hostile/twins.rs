//! Members on links that a test makes and cuts, where one key may run in two processes.

use std::collections::{BTreeMap, BTreeSet};

use jurat_codec::EntryBytes;
use jurat_council::{CouncilChange, CouncilHistory};
use jurat_log::{Checkpoint, Note};
use jurat_member::{CheckedEntry, Core, Event, Frame, Keys, Ledger as _, Limits, Record, Sealed, Start};
use jurat_pbft::{BatchTime, Message, Now, Recipient, ReplicaId};

use crate::hostile::{
    ledger::MemoryLedger,
    net::{START, attestation, check, check_in},
    support,
};

/// Added to a member's id to name the adversary's second process with that key.
pub(crate) const TWIN: u16 = 100;

pub(crate) struct Process {
    pub(crate) core: Core<MemoryLedger>,
    pub(crate) journal: Vec<Record>,
    pub(crate) halt: Option<String>,
}

#[derive(Default)]
pub(crate) struct World {
    pub(crate) processes: BTreeMap<u16, Process>,
    links: BTreeSet<(u16, u16)>,
    events: BTreeMap<(u64, u64), (u16, Event)>,
    now: u64,
    number: u64,
}

const fn id(process: u16) -> ReplicaId {
    ReplicaId(process % TWIN)
}

impl World {
    pub(crate) fn founded(members: u8) -> Self {
        let mut world = Self::default();
        let founders: Vec<u16> = (0..members.into()).collect();
        for founder in &founders {
            world.start(*founder, members, Vec::new());
        }
        world.connect(&founders, &founders);
        world.log(0, 0);
        world
    }

    pub(crate) fn clock(&self) -> Now {
        Now { elapsed: self.now, wall: BatchTime(START + self.now) }
    }

    pub(crate) fn start(&mut self, process: u16, founders: u8, journal: Vec<Record>) {
        let (genesis, keys) =
            (support::genesis(founders), Keys { seed: support::seed(id(process).0 as u8 + 1) });
        let (limits, ledger) = (Limits::default(), MemoryLedger::new());
        let core = Core::recover(
            genesis,
            limits,
            &keys,
            ledger,
            None,
            journal.clone(),
            Start::without_roll_call(self.clock()),
        )
        .unwrap();
        self.processes.insert(process, Process { core, journal, halt: None });
    }

    pub(crate) fn core(&self, process: u16) -> &Core<MemoryLedger> {
        &self.processes[&process].core
    }

    pub(crate) fn history(&self, process: u16) -> CouncilHistory {
        CouncilHistory::clone(self.core(process).history())
    }

    pub(crate) fn start_newcomer(&mut self, process: u16, given: &CouncilHistory) {
        self.start(process, 4, Vec::new());
        self.processes.get_mut(&process).unwrap().core.expect_history(given);
    }

    pub(crate) fn connect(&mut self, some: &[u16], others: &[u16]) {
        for (one, other) in some.iter().flat_map(|one| others.iter().map(move |other| (*one, *other))) {
            if one != other && self.links.insert((one, other)) && self.links.insert((other, one)) {
                self.push(0, one, Event::Up(id(other)));
                self.push(0, other, Event::Up(id(one)));
            }
        }
        self.run(500);
    }

    /// Loses all further frames of a process. Nobody is told.
    pub(crate) fn cut(&mut self, process: u16) {
        self.links.retain(|(one, other)| *one != process && *other != process);
    }

    fn push(&mut self, after: u64, to: u16, event: Event) {
        self.number += 1;
        self.events.insert((self.now + after, self.number), (to, event));
    }

    fn send(&mut self, from: u16, to: Recipient, frame: &Frame) {
        let is_meant = |other: u16| to == Recipient::All || to == Recipient::One(id(other));
        let linked = self.links.iter().filter(|(one, other)| *one == from && is_meant(*other));
        for (_, other) in linked.copied().collect::<Vec<_>>() {
            // A twin is an ordinary node, and would give up if it learnt of the true end of its epoch.
            let is_withheld =
                from < TWIN && other >= TWIN && matches!(frame, Frame::Consensus(Message::Epoch(_)));
            if !is_withheld {
                self.push(2, other, Event::Frame(id(from), frame.clone()));
            }
        }
    }

    pub(crate) fn step(&mut self, at: u16, event: Event) {
        let now = self.clock();
        let Some(process) = self.processes.get_mut(&at).filter(|process| process.halt.is_none()) else {
            return;
        };
        process.core.step(now, event);
        let effects = process.core.take_effects();
        // A node that halts still journals and sends the output of its last step.
        process.halt = effects.halt.map(|halt| halt.to_string());
        process.journal.extend(effects.records);
        let (executed, network) = (process.core.replica().executed(), process.core.genesis().network());
        if !effects.executed.is_empty() {
            self.push(0, at, Event::Stored(executed));
        }
        effects.frames.iter().for_each(|(to, frame)| self.send(at, *to, frame));
        for sealed in effects.sealed {
            match sealed {
                Sealed::Send(to, frame) => self.send(at, to, &frame),
                Sealed::Back(event) => self.push(0, at, event),
            }
        }
        for (from, entries) in effects.check {
            self.push(0, at, Event::Checked { from, refused: 0, entries: check_in(network, entries) });
        }
    }

    pub(crate) fn run(&mut self, milliseconds: u64) {
        for _ in 0..milliseconds {
            while let Some(first) = self.events.first_entry().filter(|first| first.key().0 <= self.now) {
                let (to, event) = first.remove();
                self.step(to, event);
            }
            self.now += 1;
            for at in self.processes.keys().copied().collect::<Vec<_>>() {
                if self.core(at).next_deadline() <= self.now {
                    self.step(at, Event::Tick);
                }
            }
        }
    }

    pub(crate) fn log(&mut self, at: u16, number: u64) -> CheckedEntry {
        let entry = attestation(number, 10);
        self.step(at, Event::Submitted(vec![entry.clone()]));
        self.run(500);
        entry
    }

    pub(crate) fn change(&mut self, at: u16, change: &CouncilChange) {
        let entry = check(vec![EntryBytes(change.to_entry().unwrap().encode().into())]);
        self.step(at, Event::Submitted(entry));
        self.run(12_000);
    }

    pub(crate) fn has(&self, process: u16, entry: &CheckedEntry) -> bool {
        self.core(process).ledger().index_of(entry.leaf()).unwrap().is_some()
    }

    /// Returns the names of the members whose cosignatures on a process's last checkpoint a history accepts.
    pub(crate) fn accepted(&self, process: u16, history: &CouncilHistory) -> Option<(u64, Vec<String>)> {
        let note = Note::parse(self.core(process).ledger().notes.values().next_back()?.as_bytes()).unwrap();
        let checkpoint = Checkpoint::parse(note.text()).unwrap();
        let policy = history.policy_of(history.epoch_of(&checkpoint).ok()?).unwrap()?;
        let names = policy.check(&note).ok()?.cosigners.iter().map(|it| it.vkey.name().to_string()).collect();
        Some((checkpoint.size().value(), names))
    }
}
