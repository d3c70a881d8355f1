//! The votes follow the members that order the log. Here, a member's link key is its federation's admin key.

use jurat_trust::{Act, Action, KeyGroup, Outcome, RECLAIM_VOTES, Rejection, RulesVersion, WitnessRule};

use crate::rules::{
    fourth_rules::{decide, restored},
    world::{World, admin_key, fed, public, signed, trust},
};

pub(crate) fn seat(world: &mut World, members: &[&str], former: &[&str]) {
    let link = |name: &&str| ((&public(&admin_key(name))).into(), members.contains(name));
    world.registry.set_roster(members.iter().chain(former).map(link).collect());
}

#[test]
fn former_members_decide_nothing_not_even_by_a_pending_proposal() {
    let mut world = World::under(RulesVersion::FOURTH);
    let action = Action::Suspend(fed("d"));
    let pending = world.propose_action("a", &["b", "c"], &action).unwrap();
    world.approve("b", pending).unwrap();

    seat(&mut world, &["a", "d", "e", "f"], &["b", "c"]);
    assert!(world.registry.council().eq(&["a", "d", "e", "f"].map(fed)));
    world.approve("c", pending).unwrap();
    assert_eq!(world.registry.proposal(&pending).unwrap().outcome, Outcome::Void);
    let refused = world.propose_action("a", &["b", "c"], &action);
    assert!(matches!(refused, Err(Rejection::CouncilQuorum { present: 1, needed: 3, .. })));

    let id = decide(&mut world, &["e", "f"], action.name(), action.payload()).unwrap();
    assert_eq!(world.registry.carried_out(&id), Some(action));
}

#[test]
fn members_without_a_federation_count_for_the_quorum() {
    let mut world = World::under(RulesVersion::FOURTH);
    seat(&mut world, &["a", "x", "y", "z"], &["b", "c", "d"]);
    let refused = world.propose_action("a", &[], &Action::Suspend(fed("e")));
    assert!(matches!(refused, Err(Rejection::CouncilQuorum { present: 1, needed: 3, .. })));
    assert_eq!(world.registry.membership_gaps().0.len(), 3);
}

#[test]
fn a_proposal_removes_a_member_that_joined_by_signatures() {
    let mut world = World::under(RulesVersion::FOURTH);
    seat(&mut world, &["a", "b", "c", "d", "e"], &[]);
    let action = Action::CouncilRemove(fed("e"));
    let id = decide(&mut world, &["b", "c", "d"], action.name(), action.payload()).unwrap();
    assert_eq!(restored(&world).council_seat(&public("e/admin")).unwrap().1.removed_by, Some(id));
    assert!(world.propose_action("a", &["b", "c", "e"], &Action::CouncilRemove(fed("d"))).is_err());
}

#[test]
fn a_replaced_link_key_stops_signing_for_the_federation_of_its_successor() {
    let mut world = World::under(RulesVersion::FOURTH);
    seat(&mut world, &["a", "b", "c", "new"], &["d"]);
    let mut run = |act: Act, names: &[&str]| {
        let keys: Vec<_> = names.iter().map(|name| admin_key(name)).collect();
        let operation = signed(world.operation("d", act), &keys);
        world.apply(&operation)
    };

    let add = Act::ChangeKeys { group: KeyGroup::Admin, add: vec![public(&admin_key("new"))], threshold: 1 };
    run(add, &["d", "new"]).unwrap();
    assert!(matches!(run(trust("a", 1_000), &["d"]), Err(Rejection::StraySigner(_))));
    run(trust("a", 1_000), &["new"]).unwrap();
}

/// A registry under earlier rules, in which the former members `b` and `c` still have votes.
fn with_two_lists(rules: RulesVersion) -> World {
    let mut world = World::under(rules);
    seat(&mut world, &["a", "d", "e", "f"], &["b", "c"]);
    world.run("a", trust("d", 5_000)).unwrap();
    world
}

#[test]
fn nobody_adopts_rules_by_naming_the_members_or_with_the_votes_of_former_ones() {
    let world = with_two_lists(RulesVersion::THIRD);
    let action = RulesVersion::FOURTH.adoption();
    let proposal = |by: &str, others: &[&str], name: &str| {
        let draft = world.draft(others, name, action.payload()).with_witness(WitnessRule::BySettings);
        world.ready(by, Act::Propose(draft))
    };

    // Earlier programs refuse this one.
    let refused = world.registry.check(&proposal("b", &["a", "e", "f"], action.name()), world.now);
    assert!(matches!(refused, Err(Rejection::CouncilQuorum { present: 2, needed: 3, .. })));
    for name in [action.name(), RECLAIM_VOTES] {
        let by_former = proposal("a", &["b", "c"], name);
        assert_eq!(world.registry.check(&by_former, world.now), Ok(()));
        assert!(world.registry.check_before_ordering(&by_former, world.now).is_err());
    }
}

#[test]
fn only_the_approvals_of_a_quorum_of_present_members_mend_two_different_lists() {
    for rules in [RulesVersion::FIRST, RulesVersion::SECOND, RulesVersion::THIRD] {
        for (others, version, outcome, former_votes) in [
            (["b", "c"], rules, Outcome::None, 2),
            (["b", "e"], rules, Outcome::None, 2),
            (["e", "f"], RulesVersion::FOURTH, Outcome::Done, 0),
        ] {
            let mut world = with_two_lists(rules);
            let id = decide(&mut world, &others, RECLAIM_VOTES, Vec::new()).unwrap();
            world.approve("a", id).unwrap();
            assert_eq!(world.registry.version(), rules);

            world.witness("d", id).unwrap();
            assert_eq!(restored(&world).version(), version);
            assert_eq!(world.registry.proposal(&id).unwrap().outcome, outcome);
            assert_eq!(world.registry.membership_gaps(), (Vec::new(), former_votes));
        }
    }
}
