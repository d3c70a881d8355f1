//! A council in virtual time, mostly of four. The test plays one member at a time, with that member's key
//! alone. No frame between honest members is lost, unless a test asks for that.

use std::collections::BTreeMap;

use jurat_codec::EntryBytes;
use jurat_council::Genesis;
use jurat_crypto::{Digest, KeyName, NetworkId, SignatureType, SigningKey, Vkey};
use jurat_log::{Attestation, Entry, PrivateCommitment, STATEMENT_PAYLOAD_TYPE, Statement, Subject};
use jurat_member::{
    CheckedEntry, Core, Event, Frame, Halt, Keys, Ledger as _, Limits, Record, Sealed, Start, check_entries,
};
use jurat_pbft::{
    Batch, BatchTime, CommitProof, Council, Message, NewView, Now, Phase, Recipient, ReplicaId,
    RequestDigest, Sequence, Signed, View, ViewChange, Vote,
};
use rand::{SeedableRng as _, rngs::StdRng};

use crate::hostile::{ledger::MemoryLedger, support};

pub(crate) const START: u64 = 1_700_000_000_000;

pub(crate) struct Net {
    pub(crate) cores: BTreeMap<u16, Core<MemoryLedger>>,
    pub(crate) now: u64,
    /// Milliseconds by which each member's calendar is ahead.
    pub(crate) ahead: Vec<i64>,
    pub(crate) halted: Vec<(u16, Halt)>,
    /// Time at which each member sent the played one its last `Clock`.
    pub(crate) clock_sent: Vec<u64>,
    /// The view in which the played member proposes and votes.
    pub(crate) played_view: u64,
    /// The calls for new views that honest members have sent.
    calls: BTreeMap<(View, u16), Signed<ViewChange>>,
    /// A member whose incoming entries are lost.
    pub(crate) gets_no_entries: Option<u16>,
    /// Selects the frames between honest members that wait for [`release`](Self::release).
    pub(crate) is_delayed: fn(&Frame) -> bool,
    delayed: Vec<(u16, Recipient, Frame)>,
    /// All records that member 1 has written.
    pub(crate) journal: Vec<Record>,
    pub(crate) latency: u64,
    pub(crate) played: u16,
    size: u16,
    council: Council,
    events: BTreeMap<(u64, u64), (u16, Event)>,
    number: u64,
}

pub(crate) fn commitment(number: u64) -> CheckedEntry {
    let commitment = Digest::of(&number.to_be_bytes());
    CheckedEntry::commitment(PrivateCommitment { commitment, tag: commitment })
}

/// A valid attestation whose predicate has about this many bytes.
pub(crate) fn attestation(number: u64, padding: usize) -> CheckedEntry {
    let (key, name) = (SigningKey::from_seed(&[99; 32]), KeyName::new("ana.example").unwrap());
    let vkey = Vkey::new(name.clone(), SignatureType::Ed25519, key.verifying_key());
    let subject = Subject::unnamed(&Digest::of(&number.to_be_bytes()));
    let predicate = format!(r#"{{"text":"{}"}}"#, "a".repeat(padding));
    let payload = Statement::compose(&[subject], "urn:example", Some(&predicate), &vkey).unwrap();
    let attestation = Attestation::sign(&key, name, STATEMENT_PAYLOAD_TYPE, payload).unwrap();
    check(vec![EntryBytes(Entry::Attestation(attestation).encode().into())]).remove(0)
}

pub(crate) fn check(entries: Vec<EntryBytes>) -> Vec<CheckedEntry> {
    // Only registry operations depend on the network.
    check_in(NetworkId(Digest::of(b"")), entries)
}

pub(crate) fn check_in(network: NetworkId, entries: Vec<EntryBytes>) -> Vec<CheckedEntry> {
    check_entries(entries, network, StdRng::seed_from_u64(7), &mut jurat_crypto::KeyCache::new())
        .into_iter()
        .map(Result::unwrap)
        .collect()
}

impl Net {
    pub(crate) fn new(played: u16, latency: u64) -> Self {
        Self::with_limits(played, latency, Limits::default())
    }

    pub(crate) fn with_limits(played: u16, latency: u64, limits: Limits) -> Self {
        Self::with_genesis(&support::genesis(4), played, latency, limits)
    }

    pub(crate) fn with_genesis(genesis: &Genesis, played: u16, latency: u64, limits: Limits) -> Self {
        let core = |id: u16| {
            let (keys, now) = (Keys { seed: support::seed(id as u8 + 1) }, Now::default());
            Core::recover(
                genesis.clone(),
                limits,
                &keys,
                MemoryLedger::new(),
                None,
                [],
                Start::without_roll_call(now),
            )
            .unwrap()
        };
        let size = genesis.council().unwrap().size() as u16;
        let mut net = Self {
            cores: (0..size).filter(|id| *id != played).map(|id| (id, core(id))).collect(),
            now: 0,
            ahead: vec![0; size.into()],
            halted: Vec::new(),
            clock_sent: vec![0; size.into()],
            played_view: 0,
            calls: BTreeMap::new(),
            gets_no_entries: None,
            is_delayed: |_| false,
            delayed: Vec::new(),
            journal: Vec::new(),
            played,
            size,
            latency,
            council: genesis.council().unwrap(),
            events: BTreeMap::new(),
            number: 0,
        };
        for (one, other) in (0..size).flat_map(|one| (0..size).map(move |other| (one, other))) {
            if one != other {
                net.push(0, one, Event::Up(ReplicaId(other)));
            }
        }
        net.run(200);
        net
    }

    /// Starts member 1 again from its journal, with an empty log.
    pub(crate) fn restart(&mut self, limits: Limits) {
        let genesis = self.cores[&1].genesis().clone();
        let keys = Keys { seed: support::seed(2) };
        let now = Now { elapsed: self.now, wall: BatchTime(START + self.now) };
        let core = Core::recover(
            genesis,
            limits,
            &keys,
            MemoryLedger::new(),
            None,
            self.journal.clone(),
            Start::without_roll_call(now),
        );
        self.cores.insert(1, core.unwrap());
        for other in (0..self.size).filter(|other| *other != 1) {
            self.push(0, 1, Event::Up(ReplicaId(other)));
            self.push(0, other, Event::Up(ReplicaId(1)));
        }
    }

    /// Starts a member that calls the roll, with this journal and an empty log.
    pub(crate) fn start(&mut self, id: u16, journal: Vec<Record>) {
        let genesis = self.cores.values().next().unwrap().genesis().clone();
        let keys = Keys { seed: support::seed(id as u8 + 1) };
        let now = Now { elapsed: self.now, wall: BatchTime(START + self.now) };
        let start = Start { now, entropy: Some(Digest::of(b"entropy")) };
        let core =
            Core::recover(genesis, Limits::default(), &keys, MemoryLedger::new(), None, journal, start);
        self.resume(id, core.unwrap());
    }

    /// Takes a member out of the network.
    pub(crate) fn stop(&mut self, id: u16) -> Core<MemoryLedger> {
        let core = self.cores.remove(&id).unwrap();
        (0..self.size).for_each(|other| self.step(other, Event::Down(ReplicaId(id))));
        core
    }

    /// Gives a member new links to all that run. The frames of its old ones are lost.
    pub(crate) fn resume(&mut self, id: u16, core: Core<MemoryLedger>) {
        self.events
            .retain(|_, (to, event)| !matches!(event, Event::Frame(from, _) if *to == id || from.0 == id));
        self.cores.insert(id, core);
        for other in (0..self.size).filter(|other| *other != id) {
            if self.cores.contains_key(&other) || other == self.played {
                self.push(0, id, Event::Up(ReplicaId(other)));
                self.push(0, other, Event::Up(ReplicaId(id)));
            }
        }
    }

    /// Makes the played member sign for the epoch of the honest ones.
    pub(crate) fn follow_epoch(&mut self) {
        self.council = self.cores.values().next().unwrap().replica().council().clone();
    }

    fn push(&mut self, after: u64, to: u16, event: Event) {
        self.number += 1;
        self.events.insert((self.now + after, self.number), (to, event));
    }

    /// Sends the delayed frames, and delays no more.
    pub(crate) fn release(&mut self) {
        self.is_delayed = |_| false;
        for (from, to, frame) in std::mem::take(&mut self.delayed) {
            self.send(from, to, &frame);
        }
    }

    fn send(&mut self, from: u16, to: Recipient, frame: &Frame) {
        if (self.is_delayed)(frame) {
            return self.delayed.push((from, to, frame.clone()));
        }
        if matches!(frame, Frame::Clock(_)) {
            self.clock_sent[usize::from(from)] = self.now;
        }
        if let Frame::Consensus(Message::ViewChange(call)) = frame {
            self.calls.insert((call.statement.view, from), call.clone());
        }
        for id in (0..self.size)
            .filter(|id| *id != from && [Recipient::All, Recipient::One(ReplicaId(*id))].contains(&to))
        {
            if self.gets_no_entries != Some(id) || frame.entries().is_none() {
                self.push(self.latency, id, Event::Frame(ReplicaId(from), frame.clone()));
            }
        }
    }

    pub(crate) fn step(&mut self, id: u16, event: Event) {
        let Some(core) = self.cores.get_mut(&id) else { return };
        let wall = BatchTime((START + self.now).checked_add_signed(self.ahead[usize::from(id)]).unwrap());
        core.step(Now { elapsed: self.now, wall }, event);
        let effects = core.take_effects();
        if let Some(halt) = effects.halt {
            self.halted.push((id, halt));
            self.cores.remove(&id);
            return (0..self.size)
                .for_each(|other| self.push(self.latency, other, Event::Down(ReplicaId(id))));
        }
        if id == 1 {
            self.journal.extend(effects.records);
        }
        if !effects.executed.is_empty() {
            let executed = core.replica().executed();
            self.push(0, id, Event::Stored(executed));
        }
        effects.frames.iter().for_each(|(to, frame)| self.send(id, *to, frame));
        for sealed in effects.sealed {
            match sealed {
                Sealed::Send(to, frame) => self.send(id, to, &frame),
                Sealed::Back(event) => self.push(0, id, event),
            }
        }
        for (from, entries) in effects.check {
            self.push(
                0,
                id,
                Event::Checked { from, refused: 0, entries: check_in(self.council.network(), entries) },
            );
        }
    }

    pub(crate) fn run(&mut self, milliseconds: u64) {
        let until = self.now + milliseconds;
        loop {
            while let Some(first) = self.events.first_entry().filter(|first| first.key().0 <= self.now) {
                let (id, event) = first.remove();
                self.step(id, event);
            }
            if self.now == until {
                return;
            }
            self.now += 1;
            self.tick();
        }
    }

    /// Wakes the members whose deadlines are due.
    pub(crate) fn tick(&mut self) {
        for id in 0..self.size {
            if self.cores.get(&id).is_some_and(|core| core.next_deadline() <= self.now) {
                self.step(id, Event::Tick);
            }
        }
    }

    /// Submits an entry as a client does. Returns false where a node answers 503, and true where it answers 202.
    pub(crate) fn submit(&mut self, id: u16, entry: &CheckedEntry) -> bool {
        let accepts = self.cores[&id].view().accepts_entries;
        if accepts {
            self.step(id, Event::Submitted(vec![entry.clone()]));
        }
        accepts
    }

    pub(crate) fn is_logged(&self, entry: &CheckedEntry) -> bool {
        self.cores.values().any(|core| core.ledger().index_of(entry.leaf()).unwrap().is_some())
    }

    pub(crate) fn view(&self) -> u64 {
        self.cores.values().map(|core| core.replica().view().0).max().unwrap()
    }

    pub(crate) fn describe(&self) -> String {
        let line = |(id, core): (&u16, &Core<MemoryLedger>)| {
            let (view, replica) = (core.view(), core.replica());
            format!(
                "\n  member {id}: view {}, {} complaints, {} evidence, log {}, waiting {} ({} MiB), accepts entries: {}",
                replica.view(),
                replica.complaints(),
                core.counters().evidence,
                view.head.0,
                view.waiting_entries,
                view.waiting_bytes >> 20,
                view.accepts_entries
            )
        };
        self.cores.iter().map(line).collect()
    }

    /// Sends a frame of the played member.
    pub(crate) fn say(&mut self, to: &[u16], frame: &Frame) {
        for to in to {
            self.send(self.played, Recipient::One(ReplicaId(*to)), frame);
        }
    }

    fn vote(&self, phase: Phase, sequence: u64, batch: &Batch) -> Signed<Vote> {
        let statement =
            Vote { phase, view: View(self.played_view), sequence: Sequence(sequence), batch: batch.digest() };
        let signer = ReplicaId(self.played);
        Signed { signer, statement, signature: support::sign(&self.council, signer, statement).1 }
    }

    /// Proposes entries, and sends them after the proposal.
    pub(crate) fn propose(&mut self, to: &[u16], sequence: u64, entries: &[CheckedEntry]) -> Batch {
        let batch = self.propose_without_bodies(to, sequence, entries);
        self.hand_in(to, entries);
        batch
    }

    pub(crate) fn propose_without_bodies(
        &mut self,
        to: &[u16],
        sequence: u64,
        entries: &[CheckedEntry],
    ) -> Batch {
        let requests = entries.iter().map(|entry| RequestDigest(*entry.leaf())).collect();
        let batch = Batch { time: BatchTime(START + self.now), requests };
        self.propose_batch(to, sequence, &batch);
        batch
    }

    pub(crate) fn propose_batch(&mut self, to: &[u16], sequence: u64, batch: &Batch) {
        let vote = self.vote(Phase::PrePrepare, sequence, batch);
        self.say(to, &Frame::Consensus(Message::PrePrepare(vote, batch.clone())));
    }

    /// Begins the view that all honest members have called for. Returns its first free sequence.
    pub(crate) fn begin_view(&mut self) -> u64 {
        self.played_view = self.view();
        let view = View(self.played_view);
        let signer = ReplicaId(self.played);
        let calls: Vec<_> = self.cores.keys().map(|id| self.calls[&(view, *id)].clone()).collect();
        let stable = calls.iter().filter_map(|call| Some(call.statement.stable.as_ref()?.sequence()));
        let low = stable.max().unwrap_or(self.council.base());
        let prepared = calls.iter().flat_map(|call| &call.statement.prepared).filter(|of| of.sequence > low);
        let batches: BTreeMap<_, _> = prepared.map(|of| (of.sequence, of.batch)).collect();

        let propose = |(&sequence, &batch)| {
            let statement = Vote { phase: Phase::PrePrepare, view, sequence, batch };
            Signed { signer, statement, signature: support::sign(&self.council, signer, statement).1 }
        };
        let statement =
            NewView { view, view_changes: calls, pre_prepares: batches.iter().map(propose).collect() };
        let signature = support::sign(&self.council, signer, statement.clone()).1;
        let frame = Frame::Consensus(Message::NewView(Signed { signer, statement, signature }));
        self.send(self.played, Recipient::All, &frame);
        low.0 + batches.len() as u64 + 1
    }

    /// Makes member 1 learn that a quorum has decided an entry, whatever it is.
    pub(crate) fn decide(&mut self, entry: EntryBytes) {
        self.decide_without_body(jurat_log::leaf_hash(&entry.0));
        self.say(&[1], &Frame::Entries(vec![entry]));
    }

    pub(crate) fn decide_without_body(&mut self, leaf: Digest) {
        let batch = Batch { time: BatchTime(START), requests: vec![RequestDigest(leaf)] };
        let vote = self.vote(Phase::Commit, 1, &batch).statement;
        let commits =
            [0, 2, 3].map(ReplicaId).map(|id| (id, support::sign(&self.council, id, vote).1)).into();
        let proof = CommitProof { view: vote.view, sequence: vote.sequence, batch: vote.batch, commits };
        self.say(&[1], &Frame::Consensus(Message::Decided(batch, proof)));
    }

    /// Sends entries in the name of the played member.
    pub(crate) fn hand_in(&mut self, to: &[u16], entries: &[CheckedEntry]) {
        for part in entries.chunks(16) {
            self.say(to, &Frame::Entries(part.iter().map(|entry| entry.bytes().clone()).collect()));
        }
    }

    pub(crate) fn commit(&mut self, to: &[u16], sequence: u64, batch: &Batch) {
        self.say(to, &Frame::Consensus(Message::Vote(self.vote(Phase::Commit, sequence, batch))));
    }
}
