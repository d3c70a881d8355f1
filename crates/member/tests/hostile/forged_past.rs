//! A quorum of an ended epoch forges batches, certificates and links for a member that lags.

use jurat_codec::EntryBytes;
use jurat_council::CouncilHistory;
use jurat_crypto::{Digest, KeyUse, SigningKey};
use jurat_log::{Erasure, LeafIndex, Redaction, Tombstone, redaction::Cause};
use jurat_member::{
    CheckedEntry, Core, DecidedBatch, Event, Frame, Keys, Ledger as _, Limits, MembershipState, Record,
    Sealed, Start, State,
};
use jurat_pbft::{
    Batch, BatchTime, Checkpoint, CheckpointCertificate, CommitProof, Council, Epoch, Message, Phase,
    ReplicaId, RequestDigest, Sequence, Signed, StateDigest, Status, View, Vote,
};
use jurat_trust::{
    Act, ActionType, Description, Draft, ERASE, FederationId, KeySet, Name, NewTeam, Operation, OrderedTime,
    ProposalId, RevocationTerms, RulesVersion, Settings, TeamId,
};

use crate::hostile::{
    admission::operation_in,
    ledger::MemoryLedger,
    net::{START, attestation},
    old_keys::replacement,
    support,
    twins::{Process, TWIN, World},
};

pub(super) const LAGGARD: u16 = 3;
pub(super) const TRAITOR: u16 = 2;
/// The founders whose keys the adversary has, once members 4 and 5 have replaced the first two.
const OLD_QUORUM: [u16; 3] = [0, 1, TRAITOR];

/// A world in which the laggard has executed only sequence 1, and has missed two replacements.
pub(super) struct Scene {
    pub(super) world: World,
    pub(super) history: CouncilHistory,
    /// The true batches of the first epoch, from sequence 2 on.
    pub(super) batches: Vec<DecidedBatch>,
}

pub(super) fn founded() -> CouncilHistory {
    CouncilHistory::new(support::genesis(4)).unwrap()
}

fn replace_two(world: &mut World, start: impl Fn(&mut World, u16, &CouncilHistory)) {
    for (leaves, joins, signers) in [(0, 4, [0, 1, 2]), (1, 5, [1, 2, 4])] {
        let history = world.history(TRAITOR);
        start(world, joins, &history);
        world.connect(&[joins], &(leaves..joins).filter(|other| *other != LAGGARD).collect::<Vec<_>>());
        world.change(TRAITOR, &replacement(&history, leaves, joins as u8 + 1, signers));
        world.cut(leaves);
    }
}

fn decided(council: &Council, sequence: Sequence, name: Digest, entry: EntryBytes) -> DecidedBatch {
    let batch = Batch { time: BatchTime(START + 1_000), requests: vec![RequestDigest(name)] };
    sign_batch(council, sequence, batch, vec![entry])
}

/// Lets the old quorum decide a batch.
pub(super) fn sign_batch(
    council: &Council,
    sequence: Sequence,
    batch: Batch,
    entries: Vec<EntryBytes>,
) -> DecidedBatch {
    let vote = Vote { phase: Phase::Commit, view: View(0), sequence, batch: batch.digest() };
    let commits = OLD_QUORUM.map(|id| (ReplicaId(id), support::sign(council, ReplicaId(id), vote).1)).into();
    let proof = CommitProof { view: vote.view, sequence, batch: vote.batch, commits };
    DecidedBatch { batch, proof, entries }
}

fn forged_entry() -> CheckedEntry {
    attestation(66, 10)
}

fn forged_batch(council: &Council, sequence: Sequence) -> DecidedBatch {
    decided(council, sequence, *forged_entry().leaf(), forged_entry().bytes().clone())
}

impl Scene {
    pub(super) fn new() -> Self {
        let mut world = World::founded(4);
        world.cut(LAGGARD);
        (1..=3).for_each(|number| drop(world.log(0, number)));
        replace_two(&mut world, World::start_newcomer);
        Self::of(world, Sequence(2))
    }

    fn of(world: World, first: Sequence) -> Self {
        let mut scene = Self { history: world.history(TRAITOR), world, batches: Vec::new() };
        let request = Frame::FetchBatches(first, scene.history.steps()[0].link.sequence());
        let batches = scene.ask_traitor(request).sealed.into_iter().find_map(|sealed| match sealed {
            Sealed::Send(_, Frame::Batches(batches)) => Some(batches),
            _ => None,
        });
        Self { batches: batches.unwrap(), ..scene }
    }

    fn ask_traitor(&mut self, frame: Frame) -> jurat_member::Effects {
        let now = self.world.clock();
        let core = &mut self.world.processes.get_mut(&TRAITOR).unwrap().core;
        core.step(now, Event::Frame(ReplicaId(LAGGARD), frame));
        core.take_effects()
    }

    pub(super) fn laggard(&self) -> &Core<MemoryLedger> {
        self.world.core(LAGGARD)
    }

    pub(super) fn send(&mut self, from: u16, frame: Frame) {
        self.world.step(LAGGARD, Event::Frame(ReplicaId(from), frame));
        self.world.run(100);
    }

    pub(super) fn send_link(&mut self, step: usize) {
        self.send(TRAITOR, Frame::Consensus(Message::Epoch(self.history.steps()[step].link.clone())));
    }

    pub(super) fn send_links(&mut self) {
        (0..2).for_each(|step| self.send_link(step));
        assert!(self.laggard().is_behind_step());
    }

    pub(super) fn give(&mut self, history: &CouncilHistory) {
        self.world.processes.get_mut(&LAGGARD).unwrap().core.expect_history(history);
    }

    fn current_status(&self) -> Status {
        *self.world.core(4).replica().status_of(ReplicaId(TRAITOR)).unwrap()
    }

    /// Lets a present member tell the laggard that it has no batch either.
    pub(super) fn report_lag(&mut self, member: u16) {
        let status = Status { executed: Sequence(0), ..self.current_status() };
        self.world.step(LAGGARD, Event::Up(ReplicaId(member)));
        self.send(member, Frame::Consensus(Message::Status(status)));
    }

    /// Lets a node claim to have all batches, and waits until the confirmations have stalled.
    pub(super) fn offer_source(&mut self, source: u16) {
        self.send(source, Frame::Consensus(Message::Status(self.current_status())));
        self.world.run(1_200);
    }

    /// Makes the laggard ask the traitor for the batches of a rehearsal.
    pub(super) fn begin_rehearsal(&mut self) {
        self.report_lag(4);
        self.offer_source(TRAITOR);
    }

    pub(super) fn rehearsing() -> Self {
        let mut scene = Self::new();
        scene.give(&scene.history.clone());
        scene.begin_rehearsal();
        scene
    }

    /// Links the laggard to the honest members alone, and checks that it reaches their epoch.
    pub(super) fn assert_catches_up(mut self) {
        for old in OLD_QUORUM {
            self.world.step(LAGGARD, Event::Down(ReplicaId(old)));
        }
        self.world.connect(&[LAGGARD], &[4, 5]);
        self.world.run(20_000);
        assert_eq!(self.world.processes[&LAGGARD].halt, None);
        assert!(!self.world.has(LAGGARD, &forged_entry()));
        assert!(self.laggard().history().continues(&self.history));
        assert_eq!(self.laggard().replica().executed(), self.world.core(4).replica().executed());
    }
}

#[test]
fn control_the_traitors_true_batches_pass_a_rehearsal() {
    let mut scene = Scene::rehearsing();
    scene.send(TRAITOR, Frame::Batches(scene.batches.clone()));
    assert_eq!(scene.laggard().history().epoch(), Epoch(1));
    scene.assert_catches_up();
}

#[test]
fn a_rehearsal_keeps_its_download_while_some_answers_are_lost_or_empty() {
    // The source has 2 s for each request.
    for (silence, is_kept) in [(2_500, true), (6_500, true), (8_500, false)] {
        let mut scene = Scene::rehearsing();
        let rest = scene.batches.split_off(1);
        scene.send(TRAITOR, Frame::Batches(scene.batches.clone()));
        scene.send(TRAITOR, Frame::Batches(Vec::new()));
        scene.world.run(silence);
        scene.send(TRAITOR, Frame::Batches(rest));
        assert_eq!(scene.laggard().history().epoch() == Epoch(1), is_kept, "after {silence} ms");
    }
}

#[test]
fn a_node_that_knows_too_few_present_members_rehearses_at_once() {
    let mut scene = Scene::new();
    scene.send_links();
    let status = *scene.world.core(4).replica().status_of(ReplicaId(TRAITOR)).unwrap();
    scene.send(TRAITOR, Frame::Consensus(Message::Status(status)));
    scene.send(TRAITOR, Frame::Batches(scene.batches.clone()));
    assert_eq!(scene.laggard().history().epoch(), Epoch(1));
}

#[test]
fn operators_hear_of_no_member_that_has_missed_only_a_rejoin() {
    let mut world = founded_with_fifth_rules();
    world.cut(LAGGARD);
    start_empty(&mut world, LAGGARD, Some(b"first"));
    world.connect(&[LAGGARD], &OLD_QUORUM);
    world.run(10_000);

    // After its start, a node has heard from nobody.
    let (genesis, keys) = (world.core(0).genesis().clone(), Keys { seed: support::seed(1) });
    let (ledger, journal) = (MemoryLedger::new(), world.processes[&0].journal.clone());
    let core = Core::recover(
        genesis,
        Limits::default(),
        &keys,
        ledger,
        None,
        journal,
        Start::without_roll_call(world.clock()),
    )
    .unwrap();
    assert_eq!((core.history().epoch(), core.membership()), (Epoch(1), MembershipState::Member));
    assert_eq!(core.members_in_older_epochs().count(), 0);
}

#[test]
fn a_forged_stand_in_proves_no_batch() {
    let index = |index| LeafIndex::new(index).unwrap();
    let erased = |decision| Cause::Erased { decision: index(decision), proposal: Digest::of(b"proposal") };
    let (forged, garbage) = (forged_entry().bytes().clone(), EntryBytes(vec![9; 40].into()));
    // A decision beyond the link is not refuted, but its proof never comes.
    for (body, cause, refuted) in
        [(&forged, Cause::Withheld("x".into()), 1), (&garbage, erased(2), 1), (&forged, erased(1_000), 0)]
    {
        let mut scene = Scene::rehearsing();
        let (name, mut batches) = (jurat_log::leaf_hash(&body.0), scene.batches.clone());
        let mut tombstone = Tombstone::of(index(1), &batches[0].entries[0].0).unwrap();
        tombstone.name = name;
        let stand_in = EntryBytes(Redaction { tombstone, cause }.encode().into());
        batches[0] = decided(founded().council(), Sequence(2), name, stand_in);

        scene.send(TRAITOR, Frame::Batches(batches));
        scene.world.run(10_000);
        assert_eq!(scene.laggard().replica().confirmed(), Sequence(1));
        assert_eq!(scene.laggard().counters().bad_entries, refuted);
        scene.assert_catches_up();
    }
}

#[test]
fn a_rehearsal_refuses_a_batch_with_more_entries_than_a_source_sends() {
    for (padding, refused) in [(4_096, 0), (4_097, 1)] {
        let mut scene = Scene::rehearsing();
        let mut padded = scene.batches[0].clone();
        padded.entries.resize(1 + padding, EntryBytes(Vec::new().into()));
        scene.send(TRAITOR, Frame::Batches(vec![padded]));
        assert_eq!(scene.laggard().counters().bad_entries, refused);
    }
}

#[test]
fn a_learner_of_the_ended_council_confirms_nothing() {
    let mut scene = Scene::new();
    let change = replacement(&founded(), 0, 200, OLD_QUORUM);
    scene.send(TRAITOR, Frame::Entries(vec![EntryBytes(change.to_entry().unwrap().encode().into())]));
    scene.world.run(1_500);
    assert_eq!(scene.laggard().learner().map(|learner| learner.id), Some(ReplicaId(4)));

    // The learner has the id of a true member, and its connection outlasts the arrival of the links.
    scene.world.step(LAGGARD, Event::Up(ReplicaId(4)));
    scene.send_links();
    for sender in [TRAITOR, 4] {
        scene.send(sender, Frame::Batches(vec![forged_batch(founded().council(), Sequence(2))]));
    }
    assert_eq!(scene.laggard().replica().confirmed(), Sequence(1));
    for _ in 0..60 {
        for sender in [TRAITOR, 4] {
            scene.send(sender, Frame::Clock(START + 86_400_000));
        }
    }
    assert_eq!((scene.laggard().clock_problem(), scene.laggard().learner()), (None, None));

    scene.world.step(LAGGARD, Event::Down(ReplicaId(4)));
    scene.assert_catches_up();
}

#[test]
fn a_learners_queued_frames_lapse_once_another_node_has_its_id() {
    let mut scene = Scene::new();
    let frame = Event::Frame(ReplicaId(4), Frame::Clock(START));
    let is_dropped = |scene: &Scene, seed: u8| {
        let key = support::seed(seed).signing_key(KeyUse::Link).verifying_key();
        scene.laggard().is_from_displaced_learner(&frame, key.as_bytes())
    };
    assert_eq!([200, 5].map(|seed| is_dropped(&scene, seed)), [false, false]);

    scene.send_links();
    scene.offer_source(TRAITOR);
    scene.send(TRAITOR, Frame::Batches(scene.batches.clone()));
    assert_eq!([200, 5].map(|seed| is_dropped(&scene, seed)), [true, false]);
}

impl Scene {
    /// Lets the old quorum decide an entry after a gap, so that the laggard only stores it.
    fn plant(&mut self, sequence: u64, entry: &EntryBytes) {
        let name = jurat_log::leaf_hash(&entry.0);
        let batch = decided(founded().council(), Sequence(sequence), name, entry.clone());
        self.send(TRAITOR, Frame::Batches(vec![batch]));
    }

    /// Makes the laggard vote for a batch at its next sequence.
    fn propose(&mut self, batch: Batch) {
        let statement =
            Vote { phase: Phase::PrePrepare, view: View(0), sequence: Sequence(2), batch: batch.digest() };
        let (signer, signature) =
            (ReplicaId(0), support::sign(founded().council(), ReplicaId(0), statement).1);
        self.send(0, Frame::Consensus(Message::PrePrepare(Signed { signer, statement, signature }, batch)));
        let is_vote = |record: &Record| matches!(record, Record::Consensus(jurat_pbft::Record::Accepted(vote, _)) if vote.statement == statement);
        assert!(self.world.processes[&LAGGARD].journal.iter().any(is_vote));
    }

    /// Restarts the laggard from its whole journal, or from its stored state and a compacted one.
    pub(super) fn restart(&mut self, is_compacted: bool) {
        let (now, keys) = (self.world.clock(), Keys { seed: support::seed(LAGGARD as u8 + 1) });
        let Process { core, journal, .. } = self.world.processes.get_mut(&LAGGARD).unwrap();
        let (mut ledger, mut state) = (MemoryLedger::new(), None);
        if is_compacted {
            let stored = core.state(None);
            state = Some(State::decode(&stored.state, stored.snapshot.as_deref()).unwrap());
            (ledger, *journal) = (core.ledger().clone(), core.live_records());
            ledger.room = usize::MAX;
        }
        let genesis = core.genesis().clone();
        *core = Core::recover(
            genesis,
            Limits::default(),
            &keys,
            ledger,
            state,
            journal.clone(),
            Start::without_roll_call(now),
        )
        .unwrap();
    }
}

/// Returns an attestation with an invalid signature.
pub(super) fn altered_entry() -> EntryBytes {
    let mut bytes = forged_entry().bytes().0.to_vec();
    let digit = bytes.windows(10).position(|text| text == b"aaaaaaaaaa").unwrap();
    bytes[digit] = b'b';
    EntryBytes(bytes.into())
}

#[test]
fn a_forged_entry_goes_with_its_decision_although_it_was_resent_or_proposed() {
    let forged = altered_entry();
    let ends: [fn(&mut Scene); 4] = [
        Scene::send_links,
        |scene| scene.restart(false),
        |scene| scene.restart(true),
        |scene| {
            scene.send(TRAITOR, Frame::Batches(scene.batches.clone()));
            scene.plant(20, &altered_entry());
            scene.send(TRAITOR, Frame::Entries(vec![altered_entry()]));
            scene.send_link(0);
            assert_eq!(scene.laggard().history().epoch(), Epoch(1));
        },
    ];
    for (number, end) in ends.iter().enumerate() {
        let mut scene = Scene::new();
        let (sent, submitted) = (attestation(67, 10), attestation(68, 10));
        scene.send(TRAITOR, Frame::Entries(vec![sent.bytes().clone()]));
        scene.plant(20, &forged);
        scene.plant(21, submitted.bytes());
        scene.world.step(LAGGARD, Event::Submitted(vec![submitted.clone()]));
        scene.send(TRAITOR, Frame::Entries(vec![forged.clone()]));
        let requests = vec![RequestDigest(jurat_log::leaf_hash(&forged.0))];
        scene.propose(Batch { time: scene.world.clock().wall, requests });
        assert!(scene.laggard().keeps(&forged));

        end(&mut scene);
        let kept = [&forged, sent.bytes(), submitted.bytes()].map(|entry| scene.laggard().keeps(entry));
        assert_eq!(kept, [false, true, true], "end {number}");
    }
}

#[test]
fn a_vote_saves_no_false_stand_in_for_a_true_batch() {
    let mut scene = Scene::new();
    let DecidedBatch { batch, entries, .. } = scene.batches[0].clone();
    let tombstone = Tombstone::of(LeafIndex::new(1).unwrap(), &entries[0].0).unwrap();
    let name = tombstone.name;
    scene.plant(20, &EntryBytes(Redaction { tombstone, cause: Cause::Withheld("x".into()) }.encode().into()));
    scene.propose(batch);

    scene.give(&scene.history.clone());
    scene.world.connect(&[LAGGARD], &[4, 5]);
    scene.world.run(5_000);
    assert_eq!(scene.laggard().ledger().entry(&name).unwrap().as_ref(), Some(&entries[0]));
    scene.assert_catches_up();
}

#[test]
fn a_restart_executes_the_last_stand_in_of_a_name() {
    let mut world = World::founded(4);
    let logged = attestation(0, 10);
    let mut stand_ins = [0, 1].map(|number| {
        let tombstone = Tombstone::of(LeafIndex::default(), &logged.bytes().0).unwrap();
        let erasure = Erasure { proposal: Digest::of(&[number]), tombstone };
        EntryBytes(erasure.logged_at(LeafIndex::new(1).unwrap()).encode().into())
    });
    for _ in 0..2 {
        stand_ins.reverse();
        let mut journal = stand_ins.clone().map(|stand_in| Record::Entries(vec![stand_in])).to_vec();
        let rest = world.processes[&0].journal.iter();
        journal.extend(rest.filter(|record| !matches!(record, Record::Entries(_))).cloned());
        world.start(TWIN, 4, journal);
        assert_eq!(world.core(TWIN).ledger().entry(logged.leaf()).unwrap().as_ref(), Some(&stand_ins[1]));
    }
}

#[test]
fn a_restart_uses_no_stand_in_of_a_dropped_decision() {
    let mut world = World::founded(4);
    let logged = attestation(0, 10);
    for (number, entry) in (0..8_u8).flat_map(|number| [(number, logged.clone()), (number, forged_entry())]) {
        let tombstone = Tombstone::of(LeafIndex::default(), &entry.bytes().0).unwrap();
        let erasure = Erasure { proposal: Digest::of(&[number]), tombstone };
        let stand_in = EntryBytes(erasure.logged_at(LeafIndex::new(1).unwrap()).encode().into());
        let foreign = [Record::Entries(vec![stand_in]), Record::Entries(Vec::new())];
        world.start(TWIN, 4, foreign.into_iter().chain(world.processes[&0].journal.clone()).collect());

        let core = world.core(TWIN);
        assert_eq!(core.ledger().entry(logged.leaf()).unwrap().as_ref(), Some(logged.bytes()));
        assert_eq!(core.view().waiting_entries, 0);
    }
}

#[test]
fn a_decision_from_before_the_link_is_not_executed_after_it() {
    for is_given in [false, true] {
        let mut scene = Scene::new();
        scene.send(TRAITOR, Frame::Batches(vec![forged_batch(founded().council(), Sequence(3))]));
        assert!(scene.laggard().keeps(forged_entry().bytes()));
        if is_given {
            scene.give(&scene.history.clone());
            scene.world.step(LAGGARD, Event::Tick);
        } else {
            scene.send_links();
        }
        assert!(!scene.laggard().keeps(forged_entry().bytes()));
        scene.assert_catches_up();
    }
}

#[test]
fn a_confirmation_lapses_when_a_further_link_retires_a_supporter() {
    let mut scene = Scene::new();
    scene.send_link(0);
    let bare = DecidedBatch { entries: Vec::new(), ..forged_batch(founded().council(), Sequence(2)) };
    for sender in [1, TRAITOR] {
        scene.send(sender, Frame::Batches(vec![bare.clone()]));
    }
    assert_eq!(scene.laggard().replica().confirmed(), Sequence(2));

    scene.send_link(1);
    assert_eq!(scene.laggard().replica().confirmed(), Sequence(1));
    scene.assert_catches_up();
}

#[test]
fn a_certificate_of_the_ended_council_beyond_its_link_halts_nobody() {
    let mut scene = Scene::new();
    scene.world.log(4, 20);
    let sequence = scene.world.core(4).replica().executed();
    assert!(sequence > scene.history.council().base());

    let checkpoint = Checkpoint { sequence, state: StateDigest(Digest::of(b"false")), next: None };
    let sign = |id| (ReplicaId(id), support::sign(founded().council(), ReplicaId(id), checkpoint).1);
    let certificate = CheckpointCertificate { checkpoint, signatures: OLD_QUORUM.map(sign).into() };
    scene.send(TRAITOR, Frame::Consensus(Message::Stable(certificate)));
    scene.send_links();
    scene.assert_catches_up();
}

#[test]
fn a_false_link_in_the_journal_keeps_no_true_one_out() {
    let mut scene = Scene::new();
    scene.world.start(LAGGARD, 4, Vec::new());
    let step = support::step(&founded(), replacement(&founded(), 0, 200, OLD_QUORUM), 5, 1_000_000);
    scene.send(TRAITOR, Frame::Consensus(Message::Epoch(step.link.clone())));
    assert_eq!(scene.laggard().replica().closing_link(), Some(&step.link));

    let mut given = founded();
    given.push(scene.history.steps()[0].clone()).unwrap();
    let restart = |scene: &mut Scene| {
        scene.world.start(LAGGARD, 4, scene.world.processes[&LAGGARD].journal.clone());
        scene.give(&given);
    };
    restart(&mut scene);
    scene.send_link(1);
    restart(&mut scene);
    assert_eq!(scene.laggard().replica().newest_council().epoch(), Epoch(2));
}

/// Starts a member without a journal, under rules that let it rejoin.
fn start_empty(world: &mut World, member: u16, entropy: Option<&[u8]>) {
    let genesis = support::genesis(4).with_rules_version(RulesVersion::FIFTH);
    let keys = Keys { seed: support::seed(member as u8 + 1) };
    let start = Start { now: world.clock(), entropy: entropy.map(Digest::of) };
    let core = Core::recover(genesis, Limits::default(), &keys, MemoryLedger::new(), None, [], start);
    world.processes.insert(member, Process { core: core.unwrap(), journal: Vec::new(), halt: None });
}

fn start_with_history(world: &mut World, member: u16, given: &CouncilHistory) {
    start_empty(world, member, None);
    world.processes.get_mut(&member).unwrap().core.expect_history(given);
}

fn founded_with_fifth_rules() -> World {
    let mut world = World::default();
    (0..4).for_each(|member| start_empty(&mut world, member, None));
    world.connect(&[0, 1, 2, 3], &[0, 1, 2, 3]);
    world.log(0, 0);
    world
}

/// Makes the federations of the first three founders erase an entry. Returns the id of their proposal.
fn erase(world: &mut World, tombstone: &Tombstone) -> ProposalId {
    let network = world.core(0).genesis().network();
    let federation = |founder: u8| FederationId::new(format!("fed:node-{founder}")).unwrap();
    let (team, board) =
        (TeamId::new("board").unwrap(), |founder: u8| support::seed(100 + founder).signing_key(KeyUse::Vote));
    let mut submit = |founder: u8, sequence: u64, act: Act| {
        let mut keys = vec![support::seed(founder).signing_key(KeyUse::Link)];
        keys.extend((!matches!(act, Act::Configure(_))).then(|| board(founder)));
        let entry = operation_in(network, federation(founder).as_str(), sequence, act, &keys);
        world.step(0, Event::Submitted(vec![entry]));
        world.run(500);
    };
    for founder in 1..=3 {
        let mut settings = Settings::new(Name::new(format!("Founder {founder}")).unwrap());
        settings.requires_external_witness = false;
        submit(founder, 1, Act::Configure(settings.with_min_team_count(1).unwrap()));
        let keys = KeySet::new([board(founder).verifying_key()], 1).unwrap();
        submit(founder, 2, Act::AddTeam(NewTeam { id: team.clone(), keys }));
    }

    let (action, why) = (ActionType::new(ERASE).unwrap(), Description::new("an order").unwrap());
    let (others, deadline) = (vec![federation(2), federation(3)], OrderedTime(START).plus_days(7));
    let act =
        Act::Propose(Draft::new(team.clone(), others, action, why, tombstone.encode(), deadline).unwrap());
    let proposal =
        ProposalId(Operation { federation: federation(1), sequence: 3, act: act.clone() }.id(network));
    submit(1, 3, act);
    for founder in [2, 3] {
        submit(founder, 3, Act::Approve { proposal, teams: vec![team.clone()] });
    }
    proposal
}

#[test]
fn a_stand_in_passes_a_rehearsal_that_reaches_its_erasure() {
    let mut world = founded_with_fifth_rules();
    world.cut(LAGGARD);
    let entry = world.log(0, 1);
    let index = world.core(0).ledger().index_of(entry.leaf()).unwrap().unwrap();
    let tombstone = Tombstone::of(index, &entry.bytes().0).unwrap();
    let erasure = Erasure { proposal: erase(&mut world, &tombstone).0, tombstone };
    let decision =
        world.core(0).ledger().index_of(&jurat_log::leaf_hash(&erasure.encode())).unwrap().unwrap();
    replace_two(&mut world, start_with_history);

    let mut scene = Scene::of(world, Sequence(2));
    scene.give(&scene.history.clone());
    scene.begin_rehearsal();
    let mut batches = scene.batches.clone();
    assert_eq!(batches[0].entries, [entry.bytes().clone()]);
    batches[0].entries = vec![EntryBytes(erasure.logged_at(decision).encode().into())];
    scene.send(TRAITOR, Frame::Batches(batches));
    assert_eq!(scene.laggard().replica().confirmed(), scene.history.steps()[0].link.sequence());
    // The source may have no checkpoint with which to prove the erasure.
    assert_eq!(scene.laggard().history().epoch(), Epoch(1));
}

#[test]
fn a_rehearsal_remembers_that_an_unlisted_revocation_has_lost_its_date() {
    let mut world = founded_with_fifth_rules();
    let network = world.core(0).genesis().network();
    let revocation = |number: u32, by: &str, since| {
        let key = SigningKey::from_seed(Digest::of(&number.to_be_bytes()).as_bytes());
        operation_in(
            network,
            by,
            0,
            RevocationTerms::at_once(since, false).revoke(key.verifying_key()),
            &[key],
        )
    };
    let submit = |world: &mut World, entries| {
        world.step(0, Event::Submitted(entries));
        world.run(500);
    };
    submit(&mut world, (1..=1024).map(|number| revocation(number, "-", None)).collect());
    submit(&mut world, vec![revocation(0, "-", Some(OrderedTime(5)))]);
    let first = world.core(LAGGARD).replica().executed().next();
    world.cut(LAGGARD);
    for by in ["-".into(), format!("-{}", Digest::of(b"a name"))] {
        submit(&mut world, vec![revocation(0, &by, None)]);
    }
    let counted = world.core(0).counters();
    assert_eq!([counted.applied_operations, counted.refused_operations], [1026, 1]);
    replace_two(&mut world, start_with_history);

    let mut scene = Scene::of(world, first);
    scene.give(&scene.history.clone());
    scene.begin_rehearsal();
    scene.send(TRAITOR, Frame::Batches(scene.batches.clone()));
    assert_eq!(scene.laggard().history().epoch(), Epoch(1));
}

#[test]
fn a_member_that_is_rolled_back_past_its_own_rejoin_keeps_the_given_steps() {
    let mut world = founded_with_fifth_rules();
    world.log(0, 1);
    world.cut(LAGGARD);
    start_empty(&mut world, LAGGARD, Some(b"first"));
    world.connect(&[LAGGARD], &OLD_QUORUM);
    world.run(10_000);
    world.cut(LAGGARD);
    replace_two(&mut world, start_with_history);
    let mut scene = Scene::of(world, Sequence(1));
    assert_eq!(scene.history.epoch(), Epoch(3));

    // The traitor answers the roll call truthfully, so the member gives up its first key.
    start_empty(&mut scene.world, LAGGARD, Some(b"second"));
    scene.give(&scene.history.clone());
    let now = scene.world.clock();
    let core = &mut scene.world.processes.get_mut(&LAGGARD).unwrap().core;
    core.step(now, Event::Up(ReplicaId(TRAITOR)));
    let is_roll_call = |(_, frame): &(_, Frame)| matches!(frame, Frame::RollCall(_));
    for (_, question) in core.take_effects().frames.into_iter().filter(is_roll_call) {
        for (_, answer) in scene.ask_traitor(question).frames.into_iter().filter(is_roll_call) {
            scene.send(TRAITOR, answer);
        }
    }
    assert_eq!(scene.laggard().membership(), MembershipState::Newcomer);

    scene.begin_rehearsal();
    scene.send(TRAITOR, Frame::Batches(scene.batches.clone()));
    assert_eq!(scene.laggard().history().epoch(), Epoch(1));
    assert_eq!(scene.laggard().replica().newest_council().epoch(), Epoch(3));
    let council = scene.history.chain().council_of(Epoch(1)).unwrap();
    scene.send(TRAITOR, Frame::Batches(vec![forged_batch(council, council.base().next())]));
    scene.assert_catches_up();
}
