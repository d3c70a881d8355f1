//! The state of a small council, with everything that can happen next.

#![expect(clippy::disallowed_types, reason = "a cache of steps, whose order never shows")]

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet, HashMap},
    fmt,
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

use jurat_crypto::Digest;
use jurat_pbft::{
    Batch, BatchDigest, Change, Checkpoint, Config, Council, Epoch, Executed, Input, Message, Phase, Ready,
    Recipient, Replica, ReplicaId, Sequence, StateDigest, View,
};

use crate::forge::{at, batch, council, id, key, request};

/// A scenario to check.
#[derive(Debug)]
pub(crate) struct Case {
    pub(crate) size: usize,
    pub(crate) traitors: Vec<usize>,
    /// Change made by the first batch, if any. A member whose key it renews has a second process, after all others.
    pub(crate) change: Option<Change>,
    /// An honest member that receives no messages.
    pub(crate) asleep: Option<usize>,
    /// Number of times that each member's timeout may end in an epoch.
    pub(crate) view_changes: u64,
}

impl Case {
    /// Batches that a traitor may propose. The second one for a sequence contradicts the first.
    pub(super) fn batches(&self) -> Vec<(u64, Batch)> {
        let batches = [(1, batch(1, 0)), (1, batch(2, 0)), (2, batch(3, 1)), (2, batch(2, 1))];
        let used = |(i, _): &(usize, _)| match self.change {
            // With an end of the epoch, the next sequence is the interesting one.
            Some(_) => *i != 1,
            None => *i != 3,
        };
        batches.into_iter().enumerate().filter(used).map(|(_, batch)| batch).collect()
    }

    /// The council of the first epoch, and the one after the first batch.
    fn councils(&self) -> Vec<Council> {
        let first = council(self.size);
        let next = self.change.and_then(|change| first.successor(&change, Sequence(1)).ok());
        [first].into_iter().chain(next).collect()
    }

    /// Returns the member of each process.
    fn processes(&self) -> Vec<ReplicaId> {
        (0..self.size).map(id).chain(self.change.and_then(|change| Some(change.renews()?.0))).collect()
    }
}

/// A time that no timeout reaches, but the status interval does.
const NEVER: u64 = 1 << 39;

fn config() -> Config {
    Config {
        max_in_flight: 2,
        max_batch_requests: 1,
        // Nothing is sent again: lost messages stay lost.
        status_interval: 2 * NEVER,
        ..Config::default()
    }
}

fn name(digest: BatchDigest) -> &'static str {
    let batches = [(batch(1, 0), "A"), (batch(2, 0), "B"), (batch(3, 1), "C"), (batch(2, 1), "D")];
    let named = batches.iter().find(|(batch, _)| batch.digest() == digest);
    match named {
        Some((_, name)) => name,
        None if digest == Batch::null().digest() => "null",
        None => "another",
    }
}

#[derive(Hash)]
pub(crate) struct Envelope {
    pub(super) from: usize,
    pub(super) to: usize,
    /// Epoch of the council for which the message is signed.
    pub(super) epoch: Epoch,
    pub(super) message: Message,
}

/// Sender, recipient and slot of a vote, or view of a call. For each, a traitor chooses only one message.
type Choice = (usize, usize, Epoch, View, Option<(Phase, Sequence)>);

impl Envelope {
    /// Returns the choice that this message makes. A second message for the same choice would be refused
    /// anyway.
    fn choice(&self) -> Option<Choice> {
        let (view, slot) = match &self.message {
            Message::PrePrepare(vote, _) | Message::Vote(vote) => {
                let vote = vote.statement;
                (vote.view, Some((vote.phase, vote.sequence)))
            }
            Message::ViewChange(call) => (call.statement.view, None),
            _ => return None,
        };
        Some((self.from, self.to, self.epoch, view, slot))
    }

    /// View that the recipient must have begun to process the message.
    fn needs_view(&self) -> View {
        match &self.message {
            Message::PrePrepare(vote, _) | Message::Vote(vote) => vote.statement.view,
            _ => View(0),
        }
    }
}

impl fmt::Display for Envelope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} -> {}: ", self.from, self.to)?;
        match &self.message {
            Message::PrePrepare(vote, _) | Message::Vote(vote) => {
                let vote = vote.statement;
                write!(
                    f,
                    "{:?} {} at {} in view {}",
                    vote.phase,
                    name(vote.batch),
                    vote.sequence,
                    vote.view
                )?;
            }
            Message::ViewChange(change) => {
                let prepared: Vec<_> = change.statement.prepared.iter().map(|p| name(p.batch)).collect();
                write!(f, "ViewChange to {}, prepared {prepared:?}", change.statement.view)?;
                if let Some(stable) = &change.statement.stable {
                    let ends = if stable.checkpoint.next.is_some() { ", the last" } else { "" };
                    write!(f, ", stable {}{ends}", stable.sequence())?;
                }
            }
            Message::NewView(new_view) => {
                let proposals = new_view.statement.pre_prepares.iter().map(|p| name(p.statement.batch));
                write!(
                    f,
                    "NewView {}, proposes {:?}",
                    new_view.statement.view,
                    proposals.collect::<Vec<_>>()
                )?;
            }
            Message::Checkpoint(checkpoint) => write!(f, "Checkpoint {}", checkpoint.statement.sequence)?,
            Message::Stable(certificate) => write!(f, "Stable {}", certificate.sequence())?,
            Message::Epoch(link) => write!(f, "Epoch ends with {}", link.sequence())?,
            Message::FetchBatch(sequence, _) => write!(f, "FetchBatch {sequence}")?,
            Message::Batch(sequence, batch) => write!(f, "Batch {} at {sequence}", name(batch.digest()))?,
            Message::Complaint(_, view) => write!(f, "Complaint about {view}")?,
            other => write!(f, "{other:?}")?,
        }
        if self.epoch > Epoch(0) { write!(f, " of epoch {}", self.epoch) } else { Ok(()) }
    }
}

pub(super) fn fingerprint(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// A replica with its hash.
#[derive(Clone)]
pub(super) struct Member {
    pub(super) replica: Arc<Replica>,
    pub(super) fingerprint: u64,
}

impl Member {
    /// Returns the member after an input, with its output. Many worlds differ only in other members, so each
    /// such step is computed once.
    fn after(&self, elapsed: u64, input: Input) -> (Self, Ready) {
        thread_local! {
            static KNOWN: RefCell<HashMap<u64, (Member, Ready)>> = RefCell::default();
        }
        let step = fingerprint(&(self.fingerprint, elapsed, &input));
        let compute = || {
            let mut replica = Replica::clone(&self.replica);
            replica.step(at(elapsed), input);
            let ready = replica.take_ready();
            (Self { fingerprint: fingerprint(&replica), replica: Arc::new(replica) }, ready)
        };
        KNOWN.with_borrow_mut(|known| known.entry(step).or_insert_with(compute).clone())
    }
}

/// The honest replicas, their decisions, and the messages that may arrive.
#[derive(Clone)]
pub(crate) struct World {
    pub(super) case: Arc<Case>,
    /// Councils of all epochs that can begin.
    pub(super) councils: Arc<[Council]>,
    pub(super) members: BTreeMap<usize, Member>,
    decided: BTreeMap<usize, BTreeMap<Sequence, (View, BatchDigest)>>,
    mail: BTreeMap<u64, Arc<Envelope>>,
    /// Messages of honest members that traitors can use.
    pub(super) heard: BTreeMap<u64, Arc<Envelope>>,
    /// Number of these messages that traitors have used.
    pub(super) armed: usize,
    /// Occasions that traitors have used.
    pub(super) used: BTreeSet<u64>,
    /// Votes of honest members, to check that none votes twice.
    votes: BTreeMap<Choice, BatchDigest>,
    /// Time of all deliveries, in milliseconds. A disaster takes one, so that later proposals differ from earlier ones.
    now: u64,
    /// True if a member needs no real complaints of others to leave its view.
    calls_alone: bool,
    /// Set if an honest member halted or contradicted itself.
    pub(super) broken: Option<&'static str>,
}

impl Hash for World {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.members.values().for_each(|member| member.fingerprint.hash(state));
        self.mail.keys().for_each(|envelope| envelope.hash(state));
        self.heard.keys().for_each(|envelope| envelope.hash(state));
        (&self.decided, &self.used, self.broken).hash(state);
    }
}

impl PartialEq for World {
    fn eq(&self, other: &Self) -> bool {
        fingerprint(self) == fingerprint(other)
    }
}

/// A possible next event.
#[derive(Clone)]
pub(crate) enum Step {
    Deliver(Arc<Envelope>),
    LosePatience(usize),
}

impl PartialEq for Step {
    fn eq(&self, other: &Self) -> bool {
        self.to_string() == other.to_string()
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Deliver(envelope) => envelope.fmt(f),
            Self::LosePatience(member) => write!(f, "{member} loses patience"),
        }
    }
}

impl World {
    /// Creates a world in which a member that loses patience leaves its view at once, as if f others had complained only
    /// to it. That includes all real histories, in fewer steps.
    pub(crate) fn new(case: Case) -> Self {
        Self::linked(case, true)
    }

    /// Creates a world in which complaints travel like other messages. Traitors may complain about any view.
    pub(crate) fn with_complaints(case: Case) -> Self {
        let mut world = Self::linked(case, false);
        for traitor in world.case.traitors.clone() {
            for view in (0..world.case.view_changes).map(View) {
                world.post(traitor, Epoch(0), Recipient::All, &Message::Complaint(Epoch(0), view));
            }
        }
        world
    }

    /// Lets the members sign a checkpoint of their present state when they lose patience.
    pub(crate) fn with_extra_checkpoints(mut self) -> Self {
        for member in self.members.values_mut() {
            Arc::make_mut(&mut member.replica).allow_extra_checkpoints(None);
            member.fingerprint = fingerprint(&member.replica);
        }
        self
    }

    fn linked(case: Case, calls_alone: bool) -> Self {
        let honest = (0..case.processes().len()).filter(|i| !case.traitors.contains(i));
        let members = honest.map(|i| {
            let mut replica = Replica::follow(config(), council(case.size), key(i), Executed::default(), []);
            for other in (0..case.size).filter(|other| *other != i) {
                replica.step(at(0), Input::ConnectedWithComplaints(id(other)));
            }
            (i, Member { fingerprint: fingerprint(&replica), replica: Arc::new(replica) })
        });
        let mut world = Self {
            members: members.collect(),
            councils: case.councils().into(),
            case: Arc::new(case),
            decided: BTreeMap::new(),
            mail: BTreeMap::new(),
            heard: BTreeMap::new(),
            armed: usize::MAX,
            used: BTreeSet::new(),
            votes: BTreeMap::new(),
            now: 0,
            calls_alone,
            broken: None,
        };
        let requests = Input::Requests((1..=3).map(|number| (request(number), 8)).collect());
        for member in world.members.keys().copied().collect::<Vec<_>>() {
            world.step(member, 0, requests.clone());
        }
        world.arm();
        world
    }

    /// Ends these members, whose decisions still count. The first `standing_in` of them return without their journals.
    /// No survivor may have executed anything or left view 0.
    pub(crate) fn lose_disks(mut self, lost: &[usize], standing_in: usize) -> Self {
        self.now += 1;
        for member in lost {
            self.members.remove(member);
            let decided = self.decided.remove(member).unwrap_or_default();
            self.decided.insert(usize::MAX - member, decided);
        }
        self.mail.retain(|_, envelope| !lost.contains(&envelope.to));

        for member in lost[..standing_in].iter().copied() {
            let new_key = key(self.case.size + member);
            let mut replica =
                Replica::follow(config(), council(self.case.size), new_key, Executed::default(), []);
            replica.stand_in(at(0), key(member), View(1));
            (0..self.case.size)
                .for_each(|other| replica.step(at(0), Input::ConnectedWithComplaints(id(other))));
            self.members
                .insert(member, Member { fingerprint: fingerprint(&replica), replica: Arc::new(replica) });
            self.step(member, 0, Input::Requests((1..=3).map(|number| (request(number), 8)).collect()));
        }
        self
    }

    pub(super) fn post(&mut self, from: usize, epoch: Epoch, to: Recipient, message: &Message) {
        let is_honest = self.members.contains_key(&from);
        let ids = self.case.processes();
        for member in (0..ids.len()).filter(|member| ids[*member] != ids[from]) {
            if to != Recipient::All && to != Recipient::One(ids[member]) {
                continue;
            }
            let envelope = Arc::new(Envelope { from, to: member, epoch, message: message.clone() });
            if is_honest {
                self.watch(&envelope);
                self.heard.insert(fingerprint(&(from, epoch, message)), envelope.clone());
            }
            let is_implied = self.calls_alone && matches!(message, Message::Complaint(..));
            if self.members.contains_key(&member) && !is_implied {
                self.mail.insert(fingerprint(&envelope), envelope);
            }
        }
    }

    /// Checks that an honest member votes only once per slot. Otherwise it could be convicted.
    fn watch(&mut self, envelope: &Envelope) {
        let (Some(choice), Message::PrePrepare(vote, _) | Message::Vote(vote)) =
            (envelope.choice(), &envelope.message)
        else {
            return;
        };
        if self.case.processes()[envelope.from] == vote.signer
            && *self.votes.entry(choice).or_insert(vote.statement.batch) != vote.statement.batch
        {
            self.broken = Some("an honest member voted twice for one slot");
        }
    }

    fn deliver(&mut self, envelope: &Envelope) {
        let Envelope { from, to, message, .. } = envelope;
        if let Some(choice) = envelope.choice() {
            self.mail.retain(|_, other| other.choice() != Some(choice));
        }
        self.mail.remove(&fingerprint(envelope));
        self.step(*to, self.now, Input::Message(self.case.processes()[*from], message.clone()));
        self.arm();
    }

    fn step(&mut self, member: usize, elapsed: u64, input: Input) {
        let Some(state) = self.members.get_mut(&member) else { return };
        // The resulting messages are signed for the council before or after the input.
        let before = state.replica.council().epoch();
        let (next, ready) = state.after(elapsed, input);
        let after = next.replica.council().epoch();
        *state = next;
        if ready.halt.is_some() {
            self.broken = Some("an honest member stopped");
        }
        if member == self.case.size && after == Epoch(0) && !ready.sealed.is_empty() {
            self.broken = Some("a member signed before it had rejoined");
        }
        if let Some(rejoiner) = self.case.processes().get(self.case.size) {
            let decided =
                ready.decisions.iter().map(|it| Message::Decided(it.batch.clone(), it.proof.clone()));
            for copied in decided.chain(ready.links.into_iter().map(Message::Epoch)) {
                self.post(member, before, Recipient::One(*rejoiner), &copied);
            }
        }
        for out in ready.messages.into_iter().chain(ready.sealed) {
            if !matches!(out.message, Message::Status(_) | Message::FetchDecided(..)) {
                let epoch =
                    if before == after || self.is_signed_for(&out.message, after) { after } else { before };
                self.post(member, epoch, out.to, &out.message);
            }
        }
        for decision in ready.decisions {
            let (sequence, digest) = (decision.sequence, decision.batch.digest());
            self.decided.entry(member).or_default().insert(sequence, (decision.proof.view, digest));
            let state = StateDigest(Digest::of(digest.0.as_bytes()));
            let change = self.case.change.filter(|_| decision.batch.requests.contains(&request(1)));
            let executed = match change.filter(|_| sequence == Sequence(1)) {
                Some(change) => Input::EpochEnded(sequence, state, change),
                None => Input::Executed(sequence, state),
            };
            self.step(member, elapsed, executed);
        }
    }

    fn is_signed_for(&self, message: &Message, epoch: Epoch) -> bool {
        let Some(council) = self.councils.iter().find(|council| council.epoch() == epoch) else {
            return false;
        };
        match message {
            Message::PrePrepare(vote, _) | Message::Vote(vote) => vote.verify(council).is_ok(),
            Message::Checkpoint(checkpoint) => checkpoint.verify(council).is_ok(),
            Message::ViewChange(change) => change.verify(council).is_ok(),
            Message::NewView(new_view) => new_view.verify(council).is_ok(),
            _ => true,
        }
    }

    fn give_up(&mut self, member: usize) {
        let deadline = self.members[&member].replica.next_deadline();
        if deadline < NEVER {
            self.step(member, deadline, Input::Tick);
        }
        if let Some(complaint) = self.lone_complaint(member) {
            let replica = self.members[&member].replica.clone();
            let others = replica.council().members().filter(|other| *other != replica.id());
            for other in others.take(replica.council().max_faulty()) {
                self.step(member, self.now, Input::Message(other, complaint.clone()));
            }
        }
        self.arm();
    }

    /// Returns a member's complaint about its present view, if that is enough to leave it.
    fn lone_complaint(&self, member: usize) -> Option<Message> {
        let replica = &self.members[&member].replica;
        let complaint = Message::Complaint(replica.council().epoch(), replica.view());
        let is_sent = || self.heard.values().any(|sent| sent.from == member && sent.message == complaint);
        (self.calls_alone && is_sent()).then_some(complaint)
    }

    /// Returns all possible steps, including those without effect.
    pub(super) fn steps(&self) -> impl Iterator<Item = Step> + '_ {
        let is_ripe = |envelope: &&Arc<Envelope>| {
            let replica = &self.members[&envelope.to].replica;
            if self.case.asleep == Some(envelope.to) || replica.is_retired() {
                return false;
            }
            let (view, needed) = (replica.view(), envelope.needs_view());
            let has_begun =
                needed == View(0) || view > needed || (view == needed && !replica.is_changing_view());
            let is_for_everybody = matches!(envelope.message, Message::Epoch(_) | Message::Stable(_));
            is_for_everybody || (has_begun && replica.council().epoch() == envelope.epoch)
        };
        let deliveries = self.mail.values().filter(is_ripe).cloned().map(Step::Deliver);
        let is_patient = |member: usize, replica: &Replica| {
            replica.view() < View(self.case.view_changes)
                && (replica.next_deadline() < NEVER || self.lone_complaint(member).is_some())
        };
        let patient = self.members.iter().filter(move |(i, member)| is_patient(**i, &member.replica));
        deliveries.chain(patient.map(|(member, _)| Step::LosePatience(*member)))
    }

    pub(super) fn after(&self, step: &Step) -> Self {
        let mut world = self.clone();
        match step {
            Step::Deliver(envelope) => world.deliver(envelope),
            Step::LosePatience(member) => world.give_up(*member),
        }
        world
    }

    /// Takes the first matching step for each description, in this order.
    pub(crate) fn play(mut self, script: &[&str]) -> Self {
        for line in script {
            let step = self.steps().find(|step| step.to_string().starts_with(line));
            self = self.after(&step.unwrap_or_else(|| panic!("nothing like {line:?} can happen")));
        }
        self
    }

    /// Takes all steps whose description contains one of these lines, line by line.
    pub(crate) fn play_all(mut self, lines: &[String]) -> Self {
        for line in lines {
            loop {
                let next = self.steps().find(|step| step.to_string().contains(line));
                let Some(step) = next else { break };
                self = self.after(&step);
            }
        }
        self
    }

    pub(super) fn agrees(&self) -> bool {
        let mut first: BTreeMap<Sequence, BatchDigest> = BTreeMap::new();
        let mut decided = self.decided.values().flatten();
        self.broken.is_none()
            && decided.all(|(sequence, (_, batch))| *first.entry(*sequence).or_insert(*batch) == *batch)
    }

    pub(crate) fn decided_sequences(&self, count: usize) -> bool {
        self.decided.values().any(|decided| decided.len() >= count)
    }

    pub(super) fn decided_in(&self, view: u64) -> bool {
        self.decided.values().flatten().any(|(_, (in_view, _))| *in_view == View(view))
    }

    /// Returns the Checkpoints signed by honest members, with their signers.
    pub(super) fn checkpoints(&self, epoch: Epoch) -> BTreeMap<Checkpoint, BTreeSet<ReplicaId>> {
        let mut found: BTreeMap<Checkpoint, BTreeSet<ReplicaId>> = BTreeMap::new();
        for envelope in self.heard.values().filter(|envelope| envelope.epoch == epoch) {
            if let Message::Checkpoint(checkpoint) = &envelope.message {
                found.entry(checkpoint.statement).or_default().insert(checkpoint.signer);
            }
        }
        found
    }
}
