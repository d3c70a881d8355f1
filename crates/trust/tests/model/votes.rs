//! Explores every reachable state of a vote in a changing council, and compares each step of the registry with a model.
//!
//! The model says that a present seat can always cast its one ballot, unless the vote is about it, and that the action is
//! carried out exactly when a quorum of the present seats has approved. Together: any quorum decides, and nothing less.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::LazyLock,
};

use jurat_crypto::{Digest, Signature, VerifyingKey};
use jurat_trust::{
    Act, Admission, KeyGroup, Operation, OperationSignature, Outcome, ProposalId, ProposalStatus, Registry,
    RulesVersion, SignedOperation, TeamId,
};

use crate::world::{World, admin_key, fed, network, public};

/// Four founders, the successor of `c`, and a member that comes and goes.
const NAMES: [&str; 6] = ["a", "b", "c", "d", "successor", "fifth"];
const FOUNDERS: usize = 4;
const SUCCESSOR: usize = 4;
const FIFTH: usize = 5;

static LINKS: LazyLock<[VerifyingKey; 6]> = LazyLock::new(|| NAMES.map(|name| public(&admin_key(name))));
/// Two more admin keys of each founder, which meet its threshold together.
static ADMINS: LazyLock<[[VerifyingKey; 2]; FOUNDERS]> =
    LazyLock::new(|| std::array::from_fn(|founder| [1, 2].map(|key| public(&format!("{founder}/{key}")))));

#[derive(Clone, Copy, Debug)]
enum Move {
    ByAdmins { founder: usize, approves: bool },
    BelowThreshold { founder: usize },
    ByLinkKey { seat: usize, approves: bool },
    GiveSeat { seat: usize, founder: usize },
    Replace,
    JoinOrLeave,
    Dissolve,
    Quarantine,
}

fn moves() -> Vec<Move> {
    let mut moves = vec![Move::Replace, Move::JoinOrLeave, Move::Dissolve, Move::Quarantine];
    moves.extend([(SUCCESSOR, 2), (FIFTH, 3)].map(|(seat, founder)| Move::GiveSeat { seat, founder }));
    moves.extend((0..FOUNDERS).map(|founder| Move::BelowThreshold { founder }));
    for approves in [true, false] {
        moves.extend((0..FOUNDERS).map(|founder| Move::ByAdmins { founder, approves }));
        moves.extend((0..NAMES.len()).map(|seat| Move::ByLinkKey { seat, approves }));
    }
    moves
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Model {
    subject: Option<usize>,
    is_member: [bool; 6],
    holder: [Option<usize>; 6],
    ballots: [Option<bool>; 6],
    has_dissolution: bool,
    has_quarantine: bool,
}

impl Model {
    fn size(&self) -> usize {
        self.is_member.iter().filter(|is_member| **is_member).count()
    }

    /// Returns the seats that have a say, and this ballot.
    fn seats_with(self, ballot: Option<bool>) -> impl Iterator<Item = usize> {
        let has_say = move |seat: &usize| {
            self.is_member[*seat] && (self.subject.is_none() || self.holder[*seat] != self.subject)
        };
        (0..NAMES.len()).filter(has_say).filter(move |seat| self.ballots[*seat] == ballot)
    }

    /// Returns the vote's status after a move, or `None` if the move is refused.
    fn play(&mut self, step: Move, quorum: usize) -> Option<ProposalStatus> {
        let holder = self.holder;
        let is_accepted = match step {
            Move::ByAdmins { founder, approves } => {
                let is_own = |seat| holder[seat] == Some(founder);
                let recounts = approves
                    && self.seats_with(Some(true)).count() >= quorum
                    && self.seats_with(Some(true)).any(is_own);
                return self.cast(is_own, approves, quorum).or(recounts.then_some(ProposalStatus::Approved));
            }
            Move::ByLinkKey { seat, approves } => {
                return self.cast(|other| other == seat && holder[seat].is_none(), approves, quorum);
            }
            Move::BelowThreshold { .. } => false,
            Move::GiveSeat { seat, founder } => self.holder[seat].replace(founder).is_none(),
            Move::Replace => {
                (self.is_member[2], self.is_member[SUCCESSOR]) = (false, true);
                true
            }
            Move::JoinOrLeave => {
                self.is_member[FIFTH] ^= true;
                true
            }
            Move::Dissolve => !std::mem::replace(&mut self.has_dissolution, true),
            Move::Quarantine => !std::mem::replace(&mut self.has_quarantine, true),
        };
        is_accepted.then_some(ProposalStatus::Pending)
    }

    fn cast(
        &mut self,
        is_own: impl Fn(usize) -> bool,
        approves: bool,
        quorum: usize,
    ) -> Option<ProposalStatus> {
        let before = *self;
        before
            .seats_with(None)
            .filter(|seat| is_own(*seat))
            .for_each(|seat| self.ballots[seat] = Some(approves));

        let [approved, missing] = [Some(true), None].map(|ballot| self.seats_with(ballot).count());
        (*self != before).then_some(if approved >= quorum {
            ProposalStatus::Approved
        } else if !approves && approved + missing < quorum {
            ProposalStatus::Rejected
        } else {
            ProposalStatus::Pending
        })
    }
}

/// Returns true if the registry accepts an operation with these signers.
fn accepts(registry: &mut Registry, operation: Operation, signers: &[VerifyingKey]) -> bool {
    let mut signed = SignedOperation::new(operation).unwrap();
    for &key in signers {
        signed.add(OperationSignature { key, signature: Signature::from_bytes([0; 64]) }).unwrap();
    }
    registry.apply(&signed.assume_checked(network()), registry.time()).is_ok()
}

/// Makes a move in the registry. `after` gives the members.
fn play(registry: &mut Registry, id: ProposalId, step: Move, sequence: u64, after: &Model) -> bool {
    let by = |founder: usize, act| Operation { federation: fed(NAMES[founder]), sequence, act };
    let answer = |founder, approves| by(founder, Operation::ballot(id, approves).act);
    match step {
        Move::ByAdmins { founder, approves } => {
            accepts(registry, answer(founder, approves), &ADMINS[founder])
        }
        Move::BelowThreshold { founder } => accepts(registry, answer(founder, true), &[LINKS[founder]]),
        Move::ByLinkKey { seat, approves } => {
            accepts(registry, Operation::ballot(id, approves), &[LINKS[seat]])
        }
        Move::GiveSeat { seat, founder } => {
            let add = Act::ChangeKeys { group: KeyGroup::Admin, add: vec![LINKS[seat]], threshold: 2 };
            accepts(registry, by(founder, add), &[ADMINS[founder][0], ADMINS[founder][1], LINKS[seat]])
        }
        Move::Replace | Move::JoinOrLeave => {
            let known = (0..NAMES.len()).filter(|seat| *seat < FOUNDERS || after.is_member[*seat]);
            registry.set_roster(known.map(|seat| ((&LINKS[seat]).into(), after.is_member[seat])).collect());
            true
        }
        Move::Dissolve => accepts(registry, by(0, Act::Dissolve), &ADMINS[0]),
        Move::Quarantine => registry.quarantine(&fed("b"), Digest::of(b"evidence"), registry.time()).is_ok(),
    }
}

/// Returns a vote that a stranger has opened, so that no seat has voted.
fn opened(subject: Option<usize>) -> (Registry, ProposalId) {
    let mut world = World::under(RulesVersion::FIFTH);
    for (founder, mut add) in ADMINS.into_iter().enumerate() {
        add.sort_unstable();
        let act = Act::ChangeKeys { group: KeyGroup::Admin, add: add.into(), threshold: 2 };
        let operation = world.operation(NAMES[founder], act);
        assert!(accepts(&mut world.registry, operation, &[LINKS[founder], add[0], add[1]]));
    }

    let admission = Admission::new(fed(subject.map_or("f", |founder| NAMES[founder])), true);
    let mut draft = world.draft(&[], Admission::TYPE, admission.payload());
    draft.team = TeamId::none();
    let id = world.run_draft("e", draft).unwrap();
    (world.registry, id)
}

/// Returns the number of states in which the vote is pending.
fn explore(subject: Option<usize>, quorum: fn(&Model) -> usize) -> usize {
    let (registry, id) = opened(subject);
    let start = Model {
        subject,
        is_member: std::array::from_fn(|seat| seat < FOUNDERS),
        holder: std::array::from_fn(|seat| (seat < FOUNDERS).then_some(seat)),
        ballots: [None; 6],
        has_dissolution: false,
        has_quarantine: false,
    };

    let (mut seen, mut open) = (BTreeSet::from([start]), VecDeque::from([(start, registry, 10)]));
    while let Some((before, registry, sequence)) = open.pop_front() {
        for step in moves() {
            let (mut model, mut registry) = (before, registry.clone());
            let expected = model.play(step, quorum(&before));
            let view =
                play(&mut registry, id, step, sequence, &model).then(|| registry.proposal(&id).unwrap());
            assert_eq!(
                view.map(|view| (view.status, view.outcome == Outcome::Done)),
                expected.map(|status| (status, status == ProposalStatus::Approved)),
                "the registry differs at {step:?} in {before:?}"
            );
            if expected == Some(ProposalStatus::Pending) && seen.insert(model) {
                open.push_back((model, registry, sequence + 1));
            }
        }
    }
    seen.len()
}

#[test]
fn any_quorum_of_present_seats_decides_and_nothing_less() {
    for subject in [None, Some(2), Some(3)] {
        // Three of four, or four of five.
        let states = explore(subject, |model| model.size() - 1);
        assert!(states > 1_000, "{states}");
    }
}

#[test]
#[should_panic = "the registry differs"]
fn a_quorum_that_shrinks_with_a_dissolution_is_told_apart() {
    explore(None, |model| model.size() - 1 - usize::from(model.has_dissolution));
}
