//! A quorum of an ended epoch forges batches, certificates and links for a member that lags.

use jurat_crypto::{Digest, KeyUse};
use jurat_log::{
    LeafIndex,
    internal::{Cause, Erasure, Redaction, Tombstone},
};
use jurat_member::{
    CheckedEntry, Core, CouncilHistory, DecidedBatch, EntryBytes, Event, Frame, Keys, Ledger as _, Limits,
    Sealed, Standing, internal::Start,
};
use jurat_pbft::{
    Batch, BatchTime, Checkpoint, CheckpointCertificate, CommitProof, Council, Epoch, Message, Phase,
    ReplicaId, RequestDigest, Sequence, StateDigest, View, Vote,
};
use jurat_trust::{
    Act, ActionType, Description, Draft, FederationId, KeySet, Name, NewTeam, Operation, OrderedTime,
    ProposalId, RulesVersion, Settings, TeamId, internal::ERASE,
};

use crate::hostile::{
    admission::operation_in,
    ledger::MemoryLedger,
    net::{START, attestation},
    old_keys::replacement,
    support,
    twins::{Process, World},
};

const LAGGARD: u16 = 3;
const TRAITOR: u16 = 2;
/// The founders whose keys the adversary has, once members 4 and 5 have replaced the first two.
const OLD_QUORUM: [u16; 3] = [0, 1, TRAITOR];

/// A world in which the laggard has executed only sequence 1, and has missed two replacements.
struct Scene {
    world: World,
    history: CouncilHistory,
    /// The true batches of the first epoch, from sequence 2 on.
    batches: Vec<DecidedBatch>,
}

fn founded() -> CouncilHistory {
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
    let vote = Vote { phase: Phase::Commit, view: View(0), sequence, batch: batch.digest() };
    let commits = OLD_QUORUM.map(|id| (ReplicaId(id), support::sign(council, ReplicaId(id), vote).1)).into();
    let proof = CommitProof { view: vote.view, sequence, batch: vote.batch, commits };
    DecidedBatch { batch, proof, entries: vec![entry] }
}

fn forged_entry() -> CheckedEntry {
    attestation(66, 10)
}

fn forged_batch(council: &Council, sequence: Sequence) -> DecidedBatch {
    decided(council, sequence, *forged_entry().leaf(), forged_entry().bytes().clone())
}

impl Scene {
    fn new() -> Self {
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

    fn laggard(&self) -> &Core<MemoryLedger> {
        self.world.core(LAGGARD)
    }

    fn send(&mut self, from: u16, frame: Frame) {
        self.world.step(LAGGARD, Event::Frame(ReplicaId(from), frame));
        self.world.run(100);
    }

    fn send_link(&mut self, step: usize) {
        self.send(TRAITOR, Frame::Consensus(Message::Epoch(self.history.steps()[step].link.clone())));
    }

    fn send_links(&mut self) {
        (0..2).for_each(|step| self.send_link(step));
        assert!(self.laggard().is_behind_step());
    }

    fn give(&mut self, history: &CouncilHistory) {
        self.world.processes.get_mut(&LAGGARD).unwrap().core.expect_history(history);
    }

    /// Makes the laggard ask the traitor for the batches of a rehearsal.
    fn begin_rehearsal(&mut self) {
        let status = *self.world.core(4).replica().status_of(ReplicaId(TRAITOR)).unwrap();
        self.send(TRAITOR, Frame::Consensus(Message::Status(status)));
        self.world.run(1_200);
    }

    fn rehearsing() -> Self {
        let mut scene = Self::new();
        scene.give(&scene.history.clone());
        scene.begin_rehearsal();
        scene
    }

    /// Links the laggard to the honest members alone, and checks that it reaches their epoch.
    fn assert_catches_up(mut self) {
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
    let core =
        Core::recover(genesis, Limits::default(), &keys, ledger, None, journal, world.clock()).unwrap();
    assert_eq!((core.history().epoch(), core.standing()), (Epoch(1), Standing::Member));
    assert_eq!(core.members_in_older_epochs().count(), 0);
}

#[test]
fn a_forged_stand_in_proves_no_batch() {
    let index = |index| LeafIndex::new(index).unwrap();
    let erased = |decision| Cause::Erased { decision: index(decision), proposal: Digest::of(b"proposal") };
    let (forged, garbage) = (forged_entry().bytes().clone(), EntryBytes(vec![9; 40].into()));
    for (body, cause) in
        [(&forged, Cause::Withheld("x".into())), (&garbage, erased(2)), (&forged, erased(1_000))]
    {
        let mut scene = Scene::rehearsing();
        let (name, mut batches) = (jurat_log::leaf_hash(&body.0), scene.batches.clone());
        let mut tombstone = Tombstone::of(index(1), &batches[0].entries[0].0).unwrap();
        tombstone.name = name;
        let stand_in = EntryBytes(Redaction { tombstone, cause }.encode().into());
        batches[0] = decided(founded().council(), Sequence(2), name, stand_in);

        scene.send(TRAITOR, Frame::Batches(batches));
        assert_eq!(scene.laggard().replica().confirmed(), Sequence(1));
        assert_eq!(scene.laggard().counters().bad_entries, 1);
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
    assert_eq!((scene.laggard().clock_trouble(), scene.laggard().learner()), (None, None));

    scene.world.step(LAGGARD, Event::Down(ReplicaId(4)));
    scene.assert_catches_up();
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
    let core = Core::recover_with(genesis, Limits::default(), &keys, MemoryLedger::new(), None, [], start);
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
    assert!(batches[0].entries == [entry.bytes().clone()]);
    batches[0].entries = vec![EntryBytes(erasure.logged_at(decision).encode().into())];
    scene.send(TRAITOR, Frame::Batches(batches));
    assert_eq!(scene.laggard().replica().confirmed(), scene.history.steps()[0].link.sequence());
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
    let is_roll_call = |(_, frame): &(_, Frame)| matches!(frame, Frame::Bulletins(_));
    for (_, question) in core.take_effects().frames.into_iter().filter(is_roll_call) {
        for (_, answer) in scene.ask_traitor(question).frames.into_iter().filter(is_roll_call) {
            scene.send(TRAITOR, answer);
        }
    }
    assert_eq!(scene.laggard().standing(), Standing::Newcomer);

    scene.begin_rehearsal();
    scene.send(TRAITOR, Frame::Batches(scene.batches.clone()));
    assert_eq!(scene.laggard().history().epoch(), Epoch(1));
    assert_eq!(scene.laggard().replica().newest_council().epoch(), Epoch(3));
    let council = scene.history.chain().council_of(Epoch(1)).unwrap();
    scene.send(TRAITOR, Frame::Batches(vec![forged_batch(council, council.base().next())]));
    scene.assert_catches_up();
}
