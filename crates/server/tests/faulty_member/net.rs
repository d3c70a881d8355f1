//! A simulated council without disks and network delays, in which some members lie.

use std::{collections::VecDeque, path::Path, sync::Arc};

use jurat_codec::EntryBytes;
use jurat_config::OnDisk;
use jurat_council::{CouncilChange, Genesis};
use jurat_crypto::Digest;
use jurat_engine::StoredLedger;
use jurat_log::PrivateCommitment;
use jurat_member::{
    CheckedEntry, Core, Event, Frame, Keys, Ledger as _, Limits, Neighbour, Record, RecoverError, Sealed,
    Start, check_entries, former_members,
};
use jurat_pbft::{BatchTime, Now, Recipient, ReplicaId};
use jurat_store::{DataDir, MemFs};
use rand::{SeedableRng as _, rngs::StdRng};

use crate::support::{genesis, seed};

pub(crate) const START: u64 = 1_700_000_000_000;

/// Decides whether a frame from one member reaches another.
type Filter = Box<dyn FnMut(usize, usize, &Frame) -> bool>;

/// The nodes, indexed by their present or future ids.
pub(crate) struct Net {
    pub(crate) cores: Vec<Core<StoredLedger>>,
    pub(crate) filter: Filter,
    /// The node that never finishes a check, and the number of entries that it has begun to check.
    pub(crate) stuck: Option<usize>,
    pub(crate) unchecked: usize,
    genesis: Genesis,
    limits: Limits,
    /// Nodes that have stopped.
    down: Vec<usize>,
    now: u64,
    queue: VecDeque<(usize, Event)>,
}

pub(crate) fn id(member: usize) -> ReplicaId {
    ReplicaId(u16::try_from(member).expect("few members"))
}

/// Creates an entry that needs no signature.
pub(crate) fn commitment(number: u64) -> CheckedEntry {
    let commitment = Digest::of(&number.to_be_bytes());
    CheckedEntry::commitment(PrivateCommitment { commitment, tag: commitment })
}

pub(crate) fn entry_of(change: &CouncilChange) -> EntryBytes {
    EntryBytes(change.to_entry().expect("a short change").encode().into())
}

impl Net {
    /// Creates a council with this many members, all connected.
    pub(crate) fn new(members: u8) -> Self {
        Self::with_limits(members, Limits::default())
    }

    pub(crate) fn with_limits(members: u8, limits: Limits) -> Self {
        Self::founded(genesis(members), limits)
    }

    pub(crate) fn founded(genesis: Genesis, limits: Limits) -> Self {
        let members = u8::try_from(genesis.members().len()).expect("few members");
        let mut net = Self {
            cores: Vec::new(),
            filter: Box::new(|_, _, _| true),
            stuck: None,
            unchecked: 0,
            genesis,
            limits,
            down: Vec::new(),
            now: 0,
            queue: VecDeque::new(),
        };
        (0..members).for_each(|_| net.add());
        for (one, other) in (0..usize::from(members)).flat_map(|one| (0..one).map(move |other| (one, other)))
        {
            net.connect(one, other);
        }
        net.run(200);
        net
    }

    /// Adds a node with the next seed and an empty disk.
    pub(crate) fn add(&mut self) {
        self.cores.push(self.recovered(self.cores.len(), Vec::new()));
    }

    /// Starts a node from a journal and an empty log.
    pub(crate) fn recovered(&self, node: usize, journal: Vec<Record>) -> Core<StoredLedger> {
        self.recover(node, journal).expect("a node")
    }

    pub(crate) fn recover(
        &self,
        node: usize,
        journal: Vec<Record>,
    ) -> Result<Core<StoredLedger>, RecoverError> {
        let dir = DataDir::open(Arc::new(MemFs::new()), Path::new("/jurat"), self.genesis.network());
        let OnDisk { ledger, .. } = OnDisk::read(&dir.expect("a directory")).expect("an empty log");
        let keys = Keys { seed: seed(u8::try_from(node + 1).expect("few nodes")) };
        let (genesis, limits, now) = (self.genesis.clone(), self.limits, self.time());
        Core::recover(genesis, limits, &keys, ledger, None, journal, Start::without_roll_call(now))
    }

    pub(crate) fn connect(&mut self, one: usize, other: usize) {
        self.queue.extend([(one, Event::Up(id(other))), (other, Event::Up(id(one)))]);
    }

    /// Links a node with all nodes that it knows and is not connected to.
    pub(crate) fn link(&mut self, node: usize) {
        for other in 0..self.cores.len() {
            let is_up = other != node && !self.down.contains(&other);
            let is_linked = self.cores[node].replica().is_connected(id(other));
            if is_up && !is_linked && self.neighbour(node, other).is_some() {
                self.connect(node, other);
            }
        }
    }

    /// Stops a node permanently.
    pub(crate) fn kill(&mut self, node: usize) {
        self.down.push(node);
        let others = (0..self.cores.len()).filter(|other| *other != node);
        self.queue.extend(others.map(|other| (other, Event::Down(id(node)))));
    }

    pub(crate) fn time(&self) -> Now {
        Now { elapsed: self.now, wall: BatchTime(START + self.now) }
    }

    /// Returns the calendar time of all nodes.
    pub(crate) const fn wall(&self) -> u64 {
        START + self.now
    }

    /// Returns the relation of `other` to the council, as seen by `sender`.
    fn neighbour(&self, sender: usize, other: usize) -> Option<Neighbour> {
        let (core, other) = (&self.cores[sender], id(other));
        let history = core.history();
        if history.council().contains(other) {
            Some(Neighbour::Member)
        } else if former_members(history).contains(&other) {
            Some(Neighbour::Former)
        } else {
            let is_learner = core.learner().is_some_and(|learner| learner.id == other);
            is_learner.then_some(Neighbour::Learner)
        }
    }

    /// Sends a frame in the name of a member.
    pub(crate) fn send(&mut self, from: usize, to: Recipient, frame: &Frame) {
        let to: Vec<usize> = match to {
            Recipient::One(to) => vec![usize::from(to.0)],
            Recipient::All => (0..self.cores.len())
                .filter(|to| *to != from && self.neighbour(from, *to).is_some_and(|kind| frame.is_for(kind)))
                .collect(),
        };
        for to in to {
            if to < self.cores.len() && (self.filter)(from, to, frame) {
                self.queue.push_back((to, Event::Frame(id(from), frame.clone())));
            }
        }
    }

    /// Sends a frame to all other nodes, whatever their relation to the council.
    pub(crate) fn tell_all(&mut self, from: usize, frame: &Frame) {
        for to in (0..self.cores.len()).filter(|to| *to != from) {
            self.send(from, Recipient::One(id(to)), frame);
        }
    }

    fn step(&mut self, node: usize, event: Event) {
        if self.down.contains(&node) {
            return;
        }
        let now = self.time();
        self.cores[node].step(now, event);
        let effects = self.cores[node].take_effects();
        assert!(effects.halt.is_none(), "node {node} stops: {:?}", effects.halt);
        if effects.learner_changed || effects.council.is_some() {
            self.link(node);
        }
        for (to, frame) in effects.frames {
            self.send(node, to, &frame);
        }
        for sealed in effects.sealed {
            match sealed {
                Sealed::Send(to, frame) => self.send(node, to, &frame),
                Sealed::Back(event) => self.queue.push_back((node, event)),
            }
        }
        for (from, entries) in effects.check {
            if self.stuck == Some(node) {
                self.unchecked += entries.len();
                continue;
            }
            let checked = check(&self.genesis, entries);
            let entries: Vec<_> = checked.iter().flatten().cloned().collect();
            let refused = checked.len() - entries.len();
            self.queue.push_back((node, Event::Checked { from, refused, entries }));
        }
    }

    /// Lets this many milliseconds pass.
    pub(crate) fn run(&mut self, milliseconds: u64) {
        let until = self.now + milliseconds;
        loop {
            while let Some((node, event)) = self.queue.pop_front() {
                self.step(node, event);
            }
            if self.now == until {
                return;
            }
            self.now += 1;
            let due = (0..self.cores.len()).filter(|node| self.cores[*node].next_deadline() <= self.now);
            self.queue.extend(due.map(|node| (node, Event::Tick)));
        }
    }

    /// Runs until a condition holds, for at most `most` milliseconds. Returns the number of milliseconds.
    pub(crate) fn run_until(&mut self, most: u64, holds: impl Fn(&Self) -> bool) -> u64 {
        let taken = (0..most).find(|_| {
            holds(self) || {
                self.run(1);
                false
            }
        });
        taken.unwrap_or(most)
    }

    /// Submits entries to a member as clients do.
    pub(crate) fn submit(&mut self, member: usize, entries: Vec<CheckedEntry>) {
        self.queue.push_back((member, Event::Submitted(entries)));
    }

    pub(crate) fn submit_change(&mut self, member: usize, change: &CouncilChange) {
        self.submit_bytes(member, entry_of(change));
    }

    /// Submits an entry to a member with only those checks that members make of each other's entries.
    pub(crate) fn submit_bytes(&mut self, member: usize, entry: EntryBytes) {
        let checked = check(&self.genesis, vec![entry]);
        self.submit(member, checked.into_iter().flatten().collect());
    }

    pub(crate) fn size(&self, node: usize) -> u64 {
        self.cores[node].ledger().head().0.value()
    }

    pub(crate) fn epoch(&self, node: usize) -> u64 {
        self.cores[node].history().epoch().0
    }
}

fn check(
    genesis: &Genesis,
    entries: Vec<EntryBytes>,
) -> Vec<Result<CheckedEntry, jurat_member::EntryRefusal>> {
    check_entries(entries, genesis.network(), StdRng::seed_from_u64(7), &mut jurat_crypto::KeyCache::new())
}
