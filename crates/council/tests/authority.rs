//! Changes that stand on proposals, and changes that need later rules, as the members judge them.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use jurat_council::{
    ChangeRefusal, CouncilChange, CouncilHistory, MembershipChange, Newcomer, RulesVersion, StepError,
    judge_attestation,
};
use jurat_crypto::{Digest, KeyName, KeyUse, SigningKey, VerifyingKey};
use jurat_log::{JsonError, JsonProblem, SearchTerm, StandingEntry, UnixMillis};
use jurat_pbft::{Epoch, ReplicaId};
use jurat_trust::{
    Act, Action, Description, Draft, FederationId, KeySet, Name, NewMember, NewTeam, Operation, OrderedTime,
    ProposalId, Registry, RevocationTerms, Settings, SignedOperation, TeamId,
};

use crate::support::{genesis, join, leave, name, newcomer, replace, seed, signed, step, step_in};

/// A council whose founders decide by proposals.
struct Board {
    history: CouncilHistory,
    registry: Registry,
    sequence: u64,
}

fn federation(member: u8) -> FederationId {
    FederationId::new(format!("fed:{}", name(member))).unwrap()
}

fn team() -> TeamId {
    TeamId::new("board").unwrap()
}

fn team_key(member: u8) -> SigningKey {
    seed(100 + member).signing_key(KeyUse::Vote)
}

fn node(newcomer: &Newcomer) -> NewMember {
    let [link, vote, log, cosign] = *newcomer.keys();
    NewMember {
        federation: federation(5),
        name: KeyName::new(newcomer.name.as_str()).unwrap(),
        link,
        vote,
        log,
        cosign,
    }
}

impl Board {
    /// Returns five founders who have approved the removal of the fifth, and that proposal.
    fn new() -> (Self, ProposalId) {
        let genesis = genesis(5).with_rules_version(RulesVersion::LATEST);
        let registry = genesis.registry().unwrap();
        let mut board = Self { history: CouncilHistory::new(genesis).unwrap(), registry, sequence: 0 };
        for member in 1..=5 {
            let mut settings = Settings::new(Name::new("A paper").unwrap()).with_min_team_count(1).unwrap();
            settings.requires_external_witness = false;
            board.operate(member, Act::Configure(settings), false);
            let keys = KeySet::new([team_key(member).verifying_key()], 1).unwrap();
            board.operate(member, Act::AddTeam(NewTeam { id: team(), keys }), true);
        }
        let removal = board.approved(&Action::CouncilRemove(federation(5)), 4);
        (board, removal)
    }

    fn operate(&mut self, member: u8, act: Act, with_team: bool) -> ProposalId {
        self.sequence += 1;
        let network = self.registry.network();
        let operation = Operation { federation: federation(member), sequence: self.sequence, act };
        let id = ProposalId(operation.id(network));
        let mut signed = SignedOperation::new(operation).unwrap();
        signed.sign(&seed(member).signing_key(KeyUse::Link), network).unwrap();
        if with_team {
            signed.sign(&team_key(member), network).unwrap();
        }
        self.registry.apply(&signed.verify(network).unwrap(), OrderedTime(self.sequence)).unwrap();
        id
    }

    /// Proposes an action to the first four founders, of whom some approve it.
    fn approved(&mut self, action: &Action, approvals: u8) -> ProposalId {
        let (kind, words) = (action.action_type().unwrap(), Description::new("A change").unwrap());
        let affected = (1..=4).map(federation).collect();
        let draft =
            Draft::new(team(), affected, kind, words, action.payload(), OrderedTime(1_000_000)).unwrap();
        let proposal = self.operate(1, Act::Propose(draft), true);
        for member in 1..=approvals {
            if self.registry.carried_out(&proposal).is_none() {
                self.operate(member, Act::Approve { proposal, teams: vec![team()] }, true);
            }
        }
        proposal
    }

    fn refusal(&self, change: &CouncilChange) -> Option<ChangeRefusal> {
        change.authorise(&self.history, &self.registry).err()
    }
}

#[test]
fn a_newcomer_needs_the_name_and_every_key_that_were_approved() {
    let other = seed(9).signing_key(KeyUse::Vote).verifying_key();
    let alterations: [fn(&mut NewMember, VerifyingKey); 5] = [
        |node, _| node.name = KeyName::new("another").unwrap(),
        |node, key| node.link = key,
        |node, key| node.vote = key,
        |node, key| node.log = key,
        |node, key| node.cosign = key,
    ];
    let join_after = |alter: fn(&mut NewMember, VerifyingKey)| {
        let (mut board, _) = Board::new();
        let mut approved = node(&newcomer(&board.history, 6));
        alter(&mut approved, other);
        let proposal = board.approved(&Action::CouncilAdd(approved.into()), 4);
        (board.refusal(&join(&board.history, 6).by_proposal(proposal)), proposal)
    };

    assert_eq!(join_after(|_, _| ()).0, None);
    for alter in alterations {
        let (refusal, proposal) = join_after(alter);
        assert_eq!(refusal, Some(ChangeRefusal::NotProposed(proposal)));
    }
}

#[test]
fn a_newcomer_needs_its_own_proposal_approved_and_not_undone() {
    let (mut board, removal) = Board::new();
    let addition = Action::CouncilAdd(node(&newcomer(&board.history, 6)).into());
    let pending = board.approved(&addition, 2);
    let approved = board.approved(&addition, 4);
    let request = join(&board.history, 6);
    assert_eq!(board.refusal(&request.clone().by_proposal(approved)), None);
    for other in [pending, removal, ProposalId(Digest::of(b"unknown"))] {
        assert_eq!(
            board.refusal(&request.clone().by_proposal(other)),
            Some(ChangeRefusal::NotProposed(other))
        );
    }

    board.approved(&Action::CouncilRemove(federation(5)), 4);
    assert_eq!(board.refusal(&request.by_proposal(approved)), Some(ChangeRefusal::NotProposed(approved)));
}

#[test]
fn a_member_leaves_only_by_the_proposal_that_removed_it() {
    let (mut board, removal) = Board::new();
    let addition = board.approved(&Action::CouncilAdd(node(&newcomer(&board.history, 6)).into()), 4);
    let history = &board.history;
    assert_eq!(board.refusal(&leave(history, 4).by_proposal(removal)), None);
    assert_eq!(board.refusal(&replace(history, 4, 6).by_proposals(addition, removal)), None);

    for (change, proposal) in [
        (leave(history, 3).by_proposal(removal), removal),
        (leave(history, 9).by_proposal(removal), removal),
        (leave(history, 4).by_proposal(addition), addition),
        (replace(history, 3, 6).by_proposals(addition, removal), removal),
        (replace(history, 4, 7).by_proposals(addition, removal), addition),
    ] {
        assert_eq!(board.refusal(&change), Some(ChangeRefusal::NotProposed(proposal)));
    }
    let late = CouncilChange::new(Epoch(1), MembershipChange::Remove(ReplicaId(4))).by_proposal(removal);
    assert!(matches!(board.refusal(&late), Some(ChangeRefusal::OtherEpoch { .. })));
}

#[test]
fn readers_need_the_registrys_proof_of_a_newcomer() {
    let (mut board, _) = Board::new();
    let proposal = board.approved(&Action::CouncilAdd(node(&newcomer(&board.history, 6)).into()), 4);
    let change = join(&board.history, 6).by_proposal(proposal);
    let bare = step_in(&board.history, change, 10, 5, board.registry.settle());
    assert_eq!(board.history.clone().push(bare.clone()).err(), Some(StepError::Unproven(name(6))));

    board.history.push_executed(bare).unwrap();
    board.history.prove(&board.registry);
    assert_eq!(CouncilHistory::from_json(board.history.to_json().as_bytes()).unwrap(), board.history);
}

fn rejoin(history: &CouncilHistory) -> CouncilChange {
    CouncilChange::to_rejoin(history, history.seat(ReplicaId(3)).unwrap(), &seed(4), Digest::of(b""), false)
}

#[test]
fn only_an_approved_change_is_renewed_and_only_after_rejoins() {
    let (mut board, removal) = Board::new();
    let addition = board.approved(&Action::CouncilAdd(node(&newcomer(&board.history, 6)).into()), 4);
    let Board { history: founded, registry, .. } = board;
    let change = join(&founded, 6).by_proposal(addition);
    let after = |change| {
        let mut history = founded.clone();
        history.push(step(&founded, change, 10, 5)).unwrap();
        history
    };

    let rejoined = after(rejoin(&founded));
    let renewed = change.renewed(&rejoined, &seed(6)).unwrap();
    assert!(renewed.authorise(&rejoined, &registry).is_ok() && renewed.has_effect_of(&change));
    assert!(!renewed.has_effect_of(&join(&rejoined, 7)));
    assert!(change.council_if_renewed(&rejoined, &registry).is_some());
    assert_eq!(change.renewed(&rejoined, &seed(7)), None, "another node can't take the request over");
    assert_eq!(change.renewed(&founded, &seed(6)), None, "its epoch has not ended");

    let by_members = signed(&founded, join(&founded, 6), 4);
    assert_eq!(by_members.renewed(&rejoined, &seed(6)), None);
    for unapproved in [by_members, join(&founded, 6).by_proposal(removal)] {
        assert_eq!(unapproved.council_if_renewed(&rejoined, &registry), None);
    }
    let changed = after(signed(&founded, join(&founded, 7), 4));
    assert_eq!(change.renewed(&changed, &seed(6)), None);
    assert_eq!(change.council_if_renewed(&changed, &registry), None);
}

fn founded_under(rules: RulesVersion, members: u8) -> (CouncilHistory, Registry) {
    let genesis = genesis(members).with_rules_version(rules);
    let registry = genesis.registry().unwrap();
    (CouncilHistory::new(genesis).unwrap(), registry)
}

#[test]
fn each_later_kind_of_change_needs_its_rules() {
    fn namesake(history: &CouncilHistory) -> CouncilChange {
        let Newcomer { peer, http, .. } = newcomer(history, 5);
        let join = Newcomer::of_seed(name(1), peer, http, &seed(5), history.genesis().network(), Epoch(0));
        signed(
            history,
            CouncilChange::new(Epoch(0), MembershipChange::Replace { leave: ReplicaId(0), join }),
            3,
        )
    }
    fn invitation(history: &CouncilHistory) -> CouncilChange {
        let newcomers = [2, 3, 4].map(|member| newcomer(history, member));
        signed(history, CouncilChange::invitation(Epoch(0), UnixMillis(7), newcomers), 1)
    }

    let [third, fourth, fifth] = [RulesVersion::THIRD, RulesVersion::FOURTH, RulesVersion::FIFTH];
    for (change, members, too_early, first) in [
        (rejoin as fn(&CouncilHistory) -> CouncilChange, 4, third, fourth),
        (namesake, 4, third, fourth),
        (invitation, 1, fourth, fifth),
    ] {
        let is_authorised = |rules| {
            let (history, registry) = founded_under(rules, members);
            change(&history).authorise(&history, &registry).is_ok()
        };
        assert_eq!([too_early, first].map(is_authorised), [false, true], "{first}");
    }
}

#[test]
fn members_authorise_no_change_that_a_reader_would_refuse() {
    let (history, registry) = founded_under(RulesVersion::LATEST, 4);
    let [too_few, quorum] =
        [2, 3].map(|signers| signed(&history, join(&history, 5), signers).authorise(&history, &registry));
    assert!(matches!((too_few, quorum), (Err(ChangeRefusal::TooFew { .. }), Ok(_))));
}

#[test]
fn an_attestation_needs_a_key_in_use_and_subjects_that_can_be_found() {
    let key = seed(9).signing_key(KeyUse::Vote);
    let public = key.verifying_key();
    let (_, mut registry) = founded_under(RulesVersion::LATEST, 4);
    assert_eq!(judge_attestation(&registry, &public, || Ok(())), Ok(()));
    let mut revocation = SignedOperation::new(Operation {
        federation: FederationId::none(),
        sequence: 0,
        act: RevocationTerms::at_once(None, false).revoke(public),
    })
    .unwrap();
    revocation.sign(&key, registry.network()).unwrap();
    registry.apply(&revocation.verify(registry.network()).unwrap(), OrderedTime(1)).unwrap();
    registry.advance(OrderedTime(2)).unwrap();
    assert!(judge_attestation(&registry, &public, || Ok(())).unwrap_err().to_string().contains("revoked"));

    let takes_unfindable = |rules| {
        let unfindable =
            || Err(JsonError { place: "a subject".into(), problem: JsonProblem::NotA("a digest") }.into());
        judge_attestation(&founded_under(rules, 4).1, &public, unfindable).is_ok()
    };
    assert_eq!([RulesVersion::FIRST, RulesVersion::SECOND].map(takes_unfindable), [true, false]);

    let takes = |rules, subject| {
        let terms = [SearchTerm::Subject(Digest::of(b"a file")), SearchTerm::Subject(subject)];
        jurat_council::judge_subjects(&founded_under(rules, 4).1, &terms).is_ok()
    };
    let reserved = StandingEntry::subject_of(b"a topic");
    assert!(takes(RulesVersion::FOURTH, reserved) && takes(RulesVersion::FIFTH, Digest::of(b"another file")));
    assert!(!takes(RulesVersion::FIFTH, reserved));
}
