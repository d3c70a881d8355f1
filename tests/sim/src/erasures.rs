//! A council erases entries. A newcomer then meets the gaps before the decisions, while a traitor offers it false
//! tombstones, with a true checkpoint and true proofs.

use jurat_codec::EntryBytes;
use jurat_crypto::{Digest, KeyUse};
use jurat_log::{Entry, LeafIndex, OpaqueOperation, Redaction, Tombstone};
use jurat_member::ProvenErasures;
use jurat_member::{Core, Frame, Ledger as _};
use jurat_pbft::RequestDigest;
use jurat_store::Survivors;
use jurat_trust::{
    Act, ActionType, Description, Draft, ERASE, FederationId, KeySet, Name, NewTeam, Operation, OrderedTime,
    ProposalId, Settings, SignedOperation, TeamId,
};

use crate::{
    Attestor, Plan, Scenario, Violation,
    clients::PATIENCE,
    dice::Dice,
    plan::{Crash, Membership, Planned, Submission, Treason, Trouble, Wanted},
    plant::Tampered,
    process::{EPOCH, Setting},
    world::World,
};

/// Time between two entries, in milliseconds. Up to the first crash, each is logged before the next, so their order is known.
const STEP: u64 = 800;
/// The attestations that the council erases.
const ERASED: [u64; 2] = [0, 2];
/// The attestation between them, which the traitor wants gone too.
const KEPT: u64 = 1;
/// The entry that proposes the erasure. The next two approve it.
const PROPOSAL: u64 = 9;
/// Number of entries until the newcomer joins. An approval that a power cut loses must be repeated by then, since three
/// approvals are no quorum of five members.
const ENTRIES: u64 = 15 + PATIENCE.div_ceil(STEP);
const TRAITOR: usize = 3;
const NEWCOMER: usize = 4;

impl Plan {
    pub(super) fn draw_erasures(&mut self, dice: &mut Dice) {
        self.members = NEWCOMER;
        self.skews = vec![0; NEWCOMER + 1];
        self.consensus.view_change_timeout = 1_000;
        // The traitor's frames take the shortest time, so they arrive before the honest answers.
        self.latency = 25..=60;
        self.sync = 0..=5;
        self.loss = 0;
        self.store_interval = 200;
        self.traitors = [(TRAITOR, Treason::FalseTombstones)].into();

        let submission = |entry| Submission { at: (entry + 1) * STEP, entry, via: 0, leaves: false };
        self.submissions = (0..ENTRIES).map(submission).collect();
        let joins = ENTRIES * STEP;
        self.changes =
            vec![Wanted { at: joins, change: Membership::Joins(NEWCOMER), starts_after: 0, odd_name: None }];
        self.calm_from = joins + 3_000;

        // A founder loses power about when it erases, and the newcomer about when it catches up.
        for (member, from) in [(dice.below(TRAITOR), (PROPOSAL + 3) * STEP), (NEWCOMER, joins + 500)] {
            let trouble =
                Trouble::Crash { member, crash: Crash::PowerCut(Survivors::Nothing), down_for: 100 };
            self.troubles.push(Planned { at: from + dice.within(&(0..=STEP)), trouble });
        }
    }
}

/// Returns the entry with this number.
pub(super) fn entry(setting: &Setting, number: u64) -> Entry {
    let Some(operation) = operation(number, setting) else { return attestation(number) };
    let needs_board = !matches!(operation.act, Act::Configure(_));
    let mut signed = SignedOperation::new(operation).expect("an operation");

    let network = setting.genesis.network();
    signed.sign(&setting.seeds[founder(number)].signing_key(KeyUse::Link), network).expect("few signatures");
    if needs_board {
        signed.sign(board(number).key(), network).expect("few signatures");
    }
    Entry::RegistryOperation(OpaqueOperation::new(signed.encode()).expect("a short operation"))
}

/// Returns the operation with this number, if that entry is one. The honest founders take turns.
fn operation(number: u64, setting: &Setting) -> Option<Operation> {
    let team = TeamId::new("board").expect("an id");
    let federation = |member: usize| FederationId::new(format!("fed:m{member}")).expect("an id");
    let act = match number {
        3..6 => {
            let mut settings = Settings::new(Name::new(format!("Founder {number}")).expect("a name"));
            settings.requires_external_witness = false;
            Act::Configure(settings.with_min_team_count(1).expect("a count"))
        }
        6..PROPOSAL => {
            let keys = KeySet::new([board(number).key().verifying_key()], 1).expect("a key");
            Act::AddTeam(NewTeam { id: team, keys })
        }
        PROPOSAL => {
            let payload = ERASED.map(|index| tombstone(index).encode()).concat();
            let action = ActionType::new(ERASE).expect("a type");
            let why = Description::new("an order").expect("a description");
            let others = vec![federation(1), federation(2)];
            Act::Propose(
                Draft::new(team, others, action, why, payload, OrderedTime(EPOCH).plus_days(7))
                    .expect("a draft"),
            )
        }
        10 | 11 => {
            let proposal = ProposalId(operation(PROPOSAL, setting)?.id(setting.genesis.network()));
            Act::Approve { proposal, teams: vec![team] }
        }
        _ => return None,
    };
    Some(Operation { federation: federation(founder(number)), sequence: number, act })
}

fn founder(number: u64) -> usize {
    usize::try_from(number).expect("few entries") % TRAITOR
}

fn board(number: u64) -> Attestor {
    Attestor::named(&format!("board-{}", founder(number)))
}

fn attestation(number: u64) -> Entry {
    Entry::Attestation(Attestor::named("client.example/eve").attest(&format!("file {number}")))
}

fn tombstone(index: u64) -> Tombstone {
    Tombstone::of(LeafIndex::new(index).expect("a small log"), &attestation(index).encode())
        .expect("a short entry")
}

fn stand_in(core: &Core<Tampered>, index: u64) -> Option<Redaction> {
    Redaction::decode(&core.ledger().item(LeafIndex::new(index).ok()?).ok()?.0)
}

/// Returns a false stand-in in two frames, with a proof and without, once this member has erased.
fn lies(core: &Core<Tampered>, dice: &mut Dice) -> Option<[Frame; 2]> {
    let mut lie = stand_in(core, dice.pick(&ERASED))?;
    let size = core.ledger().certified();
    let proof = core.ledger().inclusion_proof(lie.decision()?, size)?;
    let note = core.ledger().certified_from(size).ok()??;

    match dice.below(5) {
        0 => lie.tombstone.signer[0] ^= 1,
        1 => lie.tombstone.length ^= 1,
        2 => lie.tombstone.leaf_hash = Digest::of(b"another entry"),
        3 => lie.tombstone = tombstone(KEPT),
        _ => lie = lie.unproven(),
    }

    let [history, note, item] =
        [core.history().encode(), note.into_bytes(), lie.encode()].map(|bytes| EntryBytes(bytes.into()));
    let proven =
        ProvenErasures { history, checkpoint: note, erased: vec![(item.clone(), proof.hashes().to_vec())] };
    Some([Frame::ProvenErasures(proven), Frame::Entries(vec![item])])
}

impl World {
    /// Lets the traitor lie to the newcomer until that is past the gaps.
    pub(super) fn offer_false_tombstones(&mut self) {
        let Some(newcomer) = self.processes[NEWCOMER].core() else { return };
        let to = self.processes[NEWCOMER].member;
        let is_wanted =
            |index| newcomer.replica().is_wanted_for_decision(&RequestDigest(tombstone(index).name));
        if newcomer.ledger().head().0.value() > ERASED[1] {
            return;
        }
        if ERASED.into_iter().any(is_wanted) {
            self.seen.note("false tombstones for a gap");
        }

        let frames = self.processes[TRAITOR].core().and_then(|core| lies(core, &mut self.dice));
        for frame in frames.iter().flatten() {
            self.say(TRAITOR, to, frame);
        }
    }

    /// Checks that each honest member has the true tombstones of the erased entries, and no other.
    pub(super) fn check_erasures(&self) -> Result<(), Violation> {
        if self.setting.plan.scenario != Scenario::Erasures {
            return Ok(());
        }
        for process in self.processes.iter().filter(|process| self.setting.is_honest(process.member)) {
            for index in ERASED.into_iter().chain([KEPT]) {
                let found =
                    process.core().and_then(|core| stand_in(core, index)).map(|erased| erased.tombstone);
                if found != ERASED.contains(&index).then(|| tombstone(index)) {
                    let what =
                        format!("member {} has the tombstone {found:?} for entry {index}", process.member);
                    return Err(Violation { invariant: "tombstones", what });
                }
            }
        }
        Ok(())
    }
}
