//! The votes follow the members that order the log. Here, a member's link key is its federation's admin key.

use jurat_trust::{Act, Action, Outcome, RegistryRules, Rejection, RulesVersion, WitnessRule};

use crate::{
    fourth_rules::{decide, restored},
    world::{World, admin_key, fed, public, trust},
};

fn seat(world: &mut World, members: &[&str], former: &[&str]) {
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
fn present_members_alone_mend_two_different_lists() {
    let mut world = World::under(RegistryRules::Third);
    seat(&mut world, &["a", "d", "e", "f"], &["b", "c"]);
    assert_eq!(world.registry.membership_gaps().1, 2);
    let action = RulesVersion::FOURTH.adoption();
    let proposal = |others: &[&str]| {
        let draft =
            world.draft(others, action.name(), action.payload()).with_witness(WitnessRule::BySettings);
        world.ready("a", Act::Propose(draft))
    };
    assert_eq!(world.registry.check(&proposal(&["b", "c"]), world.now), Ok(()));
    assert!(world.registry.check_before_ordering(&proposal(&["b", "c"]), world.now).is_err());
    assert_eq!(world.registry.check_before_ordering(&proposal(&["e", "f"]), world.now), Ok(()));

    world.run("a", trust("d", 5_000)).unwrap();
    let id = decide(&mut world, &["e", "f"], action.name(), action.payload()).unwrap();
    world.witness("d", id).unwrap();
    assert_eq!(world.registry.version(), RulesVersion::FOURTH);
    assert_eq!(world.registry.membership_gaps(), (Vec::new(), 0));
}
