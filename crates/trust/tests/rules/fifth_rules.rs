//! The fifth rules: votes by seats, the way to them, and collusion.

use jurat_trust::{
    Act, Action, ActionType, Admission, BULLETIN_PRICE, ERASE, Event, Operation, OrderedTime, Outcome,
    Parameter, PolicyChange, ProposalId, ProposalStatus, Proposals, Registry, Rejection, RulesVersion,
    TeamId, WitnessRule, WriterMode, WriterSetting,
    collusion::Health,
    quota::{QuotaAccount, QuotaAccounts},
};

use crate::rules::{
    fourth_rules::{admit, decide, restored},
    membership::seat,
    world::{START, World, admin_key, fed, network, public, registration, signed, trust},
};

const NAMES: [&str; 7] = ["a", "b", "c", "d", "x", "y", "z"];

/// A council that was just founded, and the stranger `e`.
fn founded(size: usize) -> World {
    let founders = NAMES[..size].iter().map(|name| (fed(name), public(&admin_key(name))));
    let registry = Registry::founded_with(RulesVersion::FIFTH, network(), founders).unwrap();
    let mut world = World { registry, now: OrderedTime(START) };
    world.run("e", Act::Register(registration("e"))).unwrap();
    world
}

fn open(world: &mut World, by: &str, action: &str, payload: Vec<u8>) -> Result<ProposalId, Rejection> {
    let mut draft = world.draft(&[], action, payload);
    draft.team = TeamId::none();
    world.run_draft(by, draft)
}

fn suspend(world: &mut World, by: &str, subject: &str) -> Result<ProposalId, Rejection> {
    let action = Action::Suspend(fed(subject));
    open(world, by, action.name(), action.payload())
}

fn vote(world: &mut World, by: &str, id: ProposalId, approves: bool) -> Result<Vec<Event>, Rejection> {
    world.run(by, Operation::ballot(id, approves).act)
}

fn outcome(world: &World, id: ProposalId) -> Outcome {
    restored(world).proposal(&id).unwrap().outcome
}

#[test]
fn a_set_of_seats_decides_exactly_if_it_is_a_quorum() {
    for (size, quorum) in [(1, 1), (4, 3), (5, 4), (6, 4), (7, 5)] {
        let mut start = founded(size);
        let id = suspend(&mut start, "e", "e").unwrap();
        for set in 0..1_u32 << size {
            let mut world = World { registry: start.registry.clone(), ..start };
            // The opponents go first.
            for approves in [false, true] {
                for place in (0..size).filter(|place| (set >> place & 1 == 1) == approves) {
                    let _ = vote(&mut world, NAMES[place], id, approves);
                }
            }
            let expected =
                if set.count_ones() >= quorum { ProposalStatus::Approved } else { ProposalStatus::Rejected };
            assert_eq!(restored(&world).proposal(&id).unwrap().status, expected, "{set:b} of {size}");
        }
    }
}

#[test]
fn every_kind_of_motion_takes_three_operations_and_a_deal_keeps_its_teams() {
    let policy = Action::SetPolicy(PolicyChange::new([(Parameter::REFUSE, 0)]).unwrap());
    let mut world = founded(4);
    for (action, payload) in [
        (policy.name(), policy.payload()),
        (Admission::TYPE, Admission::new(fed("e"), true).payload()),
        (WriterSetting::TYPE, WriterSetting::payload(&[WriterSetting::Mode(WriterMode::Known)])),
        (ERASE, vec![1]),
        (BULLETIN_PRICE, vec![0, 0, 0, 9]),
    ] {
        let id = open(&mut world, "d", action, payload).unwrap();
        vote(&mut world, "b", id, true).unwrap();
        vote(&mut world, "d", id, true).unwrap();
        assert!(vote(&mut world, "e", id, true).is_err());
        assert_eq!(outcome(&world, id), Outcome::None);
        vote(&mut world, "c", id, true).unwrap();
        assert_eq!(outcome(&world, id), Outcome::Done);
    }
    assert!(matches!(open(&mut world, "a", "data.share", vec![]), Err(Rejection::NotOperational { .. })));
    assert!(matches!(open(&mut world, "e", "data.share", vec![]), Err(Rejection::UnknownTeam { .. })));

    seat(&mut world, &["a", "x", "y", "z"], &["b", "c", "d"]);
    assert_eq!(world.registry.resolution(&ActionType::new(BULLETIN_PRICE).unwrap()), Some(vec![0, 0, 0, 9]));
}

#[test]
fn teams_named_federations_and_late_answers_are_accepted_but_decide_nothing() {
    let mut world = World::under(RulesVersion::FIFTH);
    world.run("a", trust("e", 5_000)).unwrap();
    let action = Action::Suspend(fed("d"));
    let id = decide(&mut world, &["b", "d", "f"], action.name(), action.payload()).unwrap();
    assert_eq!(outcome(&world, id), Outcome::None);
    world.approve("c", id).unwrap();
    let digest = world.registry.settle();
    assert_eq!(world.registry.prove_action(&id).unwrap().verify(network(), &digest), Ok((id, action)));

    // The suspended `d` keeps its vote.
    let id = decide(&mut world, &["b", "d"], ERASE, vec![1]).unwrap();
    assert_eq!(outcome(&world, id), Outcome::Done);
    assert!(matches!(vote(&mut world, "c", id, false), Err(Rejection::NotPending { .. })));
    assert!(matches!(world.approve("c", id).unwrap()[..], [Event::ProposalApprovedBy { .. }]));
    assert!(matches!(world.witness("e", id).unwrap()[..], [Event::ProposalWitnessed { .. }]));
    assert!(matches!(world.approve("c", id), Err(Rejection::DecidedAlready { .. })));
    assert!(matches!(world.propose("d", &["a"]), Err(Rejection::NotActive { .. })));
}

#[test]
fn a_vote_waits_for_a_witness_only_if_its_proposer_demands_one() {
    let mut world = World::under(RulesVersion::FIFTH);
    world.run("a", trust("e", 5_000)).unwrap();
    for (rule, before) in [(WitnessRule::Waived, Outcome::Done), (WitnessRule::Required, Outcome::None)] {
        let id = world.run_draft("a", world.draft(&[], ERASE, vec![1]).with_witness(rule)).unwrap();
        world.approve("b", id).unwrap();
        world.approve("c", id).unwrap();
        assert_eq!(outcome(&world, id), before);
        world.witness("e", id).unwrap();
        assert_eq!(outcome(&world, id), Outcome::Done);
    }
}

#[test]
fn a_vote_that_could_not_pass_is_refused() {
    assert!(matches!(
        suspend(&mut founded(1), "a", "a"),
        Err(Rejection::CouncilQuorum { present: 0, needed: 1, .. })
    ));
}

#[test]
fn a_link_key_votes_only_under_these_rules_and_until_it_revokes_itself() {
    for (rules, is_revoked) in
        [(RulesVersion::FOURTH, false), (RulesVersion::FIFTH, false), (RulesVersion::FIFTH, true)]
    {
        let mut world = World::under(rules);
        seat(&mut world, &["a", "b", "c", "x"], &["d"]);
        let id = world.propose_action("a", &["b", "c"], &Action::Suspend(fed("e"))).unwrap();
        let link = [admin_key("x")];
        if is_revoked {
            world
                .apply(&signed(super::revocations::unnamed_revocation(public(&link[0]), None), &link))
                .unwrap();
        }
        let cast = world.apply(&signed(Operation::ballot(id, true), &link));
        assert_eq!(cast.is_ok(), rules == RulesVersion::FIFTH && !is_revoked);
    }
}

#[test]
fn nobody_else_can_spend_the_allowance_for_the_ballots_of_a_seat() {
    let mut world = founded(4);
    seat(&mut world, &["a", "b", "x", "y"], &["c", "d"]);
    let id = suspend(&mut world, "a", "e").unwrap();
    let payers = QuotaAccounts::of(&world.registry, world.registry.roster().unwrap().clone(), world.now);
    let payer =
        |keys: &[String]| payers.of_operation(&world.registry, &signed(Operation::ballot(id, true), keys));

    let [x, y, former] = ["x", "y", "c"].map(|name| payer(&[admin_key(name)]));
    assert!(matches!((x, y), (QuotaAccount::Ballots(x), QuotaAccount::Ballots(y)) if x != y));
    assert_eq!([former, payer(&["x", "z"].map(admin_key))], [QuotaAccount::Strangers; 2]);
}

#[test]
fn members_hear_of_a_vote_once_a_seat_supports_it() {
    let mut world = founded(4);
    let waiting = |world: &World| {
        ["a", "b", "d"].map(|name| restored(world).votes_awaiting(&(&public(&admin_key(name))).into()).len())
    };
    let id = suspend(&mut world, "e", "d").unwrap();
    assert_eq!(waiting(&world), [0, 0, 0]);
    vote(&mut world, "a", id, true).unwrap();
    assert_eq!(waiting(&world), [0, 1, 0]);
    assert_eq!(world.registry.list_proposals(Proposals::Awaiting(&fed("b")), 0, 9).len(), 1);
    assert_eq!(world.registry.requirements(&id).unwrap().missing, ["b", "c"].map(fed));

    world.pass_days(11);
    assert!(matches!(vote(&mut world, "b", id, true), Err(Rejection::NotPending { .. })));
    world.registry.advance(world.now).unwrap();
    assert_eq!(waiting(&world), [0, 0, 0]);
}

#[test]
fn two_of_four_are_stopped_before_ordering_and_do_not_decide_after_the_adoption() {
    let mut world = World::under(RulesVersion::FOURTH);
    world.run("d", Act::Dissolve).unwrap();
    world.run("a", trust("e", 5_000)).unwrap();
    let erasure = world.ready("a", Act::Propose(world.draft(&["b"], ERASE, vec![1])));
    let refused = world.registry.check_before_ordering(&erasure, world.now);
    assert!(matches!(refused, Err(Rejection::CouncilQuorum { present: 2, needed: 3, .. })));
    world.apply(&erasure).unwrap();
    assert_eq!(world.registry.votes_awaiting(&(&public("b/admin")).into()).len(), 1);

    let adoption = RulesVersion::FIFTH.adoption();
    let id = decide(&mut world, &["b", "c"], adoption.name(), adoption.payload()).unwrap();
    world.witness("e", id).unwrap();
    assert_eq!(restored(&world).version(), RulesVersion::FIFTH);

    let id = ProposalId(erasure.id());
    world.approve("b", id).unwrap();
    world.witness("e", id).unwrap();
    assert_eq!(outcome(&world, id), Outcome::Void);
}

#[test]
fn only_known_partners_dilute_a_share() {
    let deal = |world: &mut World, from, others: &[&str]| {
        let id = world.propose(from, others).unwrap();
        for other in others {
            world.approve(other, id).unwrap();
        }
    };
    let health = |world: &World| {
        assert_eq!(restored(world).reciprocity_of(&fed("a")), world.registry.reciprocity_of(&fed("a")));
        world.registry.collusion_report().health
    };
    let diluted = |rules, others: &[&str]| {
        let mut world = World::under(rules);
        for (from, to) in [("a", "b"), ("b", "a"), ("a", "b"), ("b", "a")] {
            deal(&mut world, from, &[to]);
        }
        for _ in 0..2 {
            assert_eq!(health(&world), Health::Warning);
            deal(&mut world, "a", others);
        }
        world
    };

    assert_eq!(health(&diluted(RulesVersion::FOURTH, &["e"])), Health::Healthy);
    assert_eq!(health(&diluted(RulesVersion::FIFTH, &["c", "d"])), Health::Healthy);
    for others in [&["e"][..], &["b", "e"], &["e", "f"]] {
        let mut world = diluted(RulesVersion::FIFTH, others);
        assert_eq!(health(&world), Health::Warning);
        assert!(matches!(world.propose("a", &["b"]), Err(Rejection::Reciprocity { all: 4, .. })));
        for (admitted, expected) in [(true, Health::Healthy), (false, Health::Warning)] {
            admit(&mut world, "e", admitted);
            assert_eq!(health(&world), expected);
        }
    }
}
