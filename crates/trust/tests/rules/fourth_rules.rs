//! The fourth rules: adoption, admission, witnesses and collusion.

use jurat_trust::{
    Act, Action, Admission, Outcome, ProposalId, Registry, Rejection, RulesVersion, WitnessRule,
    collusion::Health,
};

use crate::rules::world::{World, fed, network, trust};

/// `a` proposes an action, and the others approve it.
pub(crate) fn decide(
    world: &mut World,
    others: &[&str],
    action: &str,
    payload: Vec<u8>,
) -> Result<ProposalId, Rejection> {
    let draft = world.draft(others, action, payload).with_witness(WitnessRule::BySettings);
    let id = world.run_draft("a", draft)?;
    for name in others {
        world.approve(name, id)?;
    }
    Ok(id)
}

pub(crate) fn admit(world: &mut World, name: &str, admitted: bool) {
    let id = decide(world, &["b", "c", "d"], Admission::TYPE, Admission::new(fed(name), admitted).payload())
        .unwrap();
    assert_eq!(world.registry.proposal(&id).unwrap().outcome, Outcome::Done);
}

pub(crate) fn restored(world: &World) -> Registry {
    let restored = Registry::restore(&world.registry.snapshot(), &world.registry.digest()).unwrap();
    assert_eq!(restored, world.registry);
    restored
}

#[test]
fn the_rules_are_adopted_once_and_actions_can_be_proven_under_them() {
    let mut world = World::under(RulesVersion::THIRD);
    let action = RulesVersion::FOURTH.adoption();
    world.run("a", trust("e", 5_000)).unwrap();
    let id = decide(&mut world, &["b", "c"], action.name(), action.payload()).unwrap();
    world.witness("e", id).unwrap();
    assert_eq!((restored(&world).version(), world.registry.later_rules()), (RulesVersion::FOURTH, None));

    let digest = world.registry.settle();
    assert_eq!(
        world.registry.prove_action(&id).unwrap().verify(network(), &digest),
        Ok((id, action.clone()))
    );
    for version in 1..=4 {
        assert!(decide(&mut world, &["b", "c"], action.name(), vec![version]).is_err());
    }
}

#[test]
fn unknown_rules_are_refused_only_before_ordering() {
    for mut world in [World::new(), World::under(RulesVersion::FOURTH)] {
        let draft =
            world.draft(&["b", "c"], "registry.rules", vec![99]).with_witness(WitnessRule::BySettings);
        let operation = world.ready("a", Act::Propose(draft));
        let refusal = world.registry.check_before_ordering(&operation, world.now).unwrap_err();
        assert!(refusal.to_string().contains("upgrade all members"), "{refusal}");
        world.apply(&operation).unwrap();
    }
}

#[test]
fn a_quorum_admits_a_federation_and_ends_its_admission() {
    let mut world = World::under(RulesVersion::FOURTH);
    let is_admitted = |world: &World, name| restored(world).voucher(&fed(name)).unwrap().admitted;
    assert!(is_admitted(&world, "a") && !is_admitted(&world, "e"));

    let too_few =
        decide(&mut world, &["b", "e", "f"], Admission::TYPE, Admission::new(fed("e"), true).payload());
    assert!(matches!(too_few, Err(Rejection::CouncilQuorum { present: 2, needed: 3, .. })));
    for admitted in [true, false] {
        admit(&mut world, "e", admitted);
        assert_eq!(is_admitted(&world, "e"), admitted);
    }
}

#[test]
fn a_vote_of_the_council_waits_for_a_stranger_only_if_the_proposer_trusts_it() {
    for (version, is_trusted, outcome) in
        [(3, false, Outcome::None), (4, false, Outcome::Done), (4, true, Outcome::None)]
    {
        let mut world = World::under(RulesVersion::numbered(version).unwrap());
        if is_trusted {
            world.run("a", trust("e", 5_000)).unwrap();
        }
        let action = Action::Suspend(fed("d"));
        let id = decide(&mut world, &["b", "c"], action.name(), action.payload()).unwrap();
        assert_eq!(world.registry.proposal(&id).unwrap().outcome, outcome);
    }
}

#[test]
fn only_answered_proposals_to_others_count_for_collusion() {
    let mut world = World::under(RulesVersion::FOURTH);
    let health = |world: &World| {
        assert_eq!(restored(world).reciprocity_of(&fed("e")), world.registry.reciprocity_of(&fed("e")));
        world.registry.collusion_report().health
    };
    let mut proposals = Vec::new();
    for (from, to) in [("e", "f"), ("f", "e"), ("e", "f"), ("f", "e")] {
        world.pass_days(1);
        proposals.push((to, world.propose(from, &[to]).unwrap()));
    }
    for (to, id) in proposals.into_iter().rev() {
        assert_eq!(health(&world), Health::Healthy);
        world.approve(to, id).unwrap();
    }
    assert_eq!(health(&world), Health::Warning);

    for _ in 0..5 {
        world.propose("e", &[]).unwrap();
        world.propose("e", &["a"]).unwrap();
        let with_a_third = world.propose("e", &["f", "a"]).unwrap();
        world.approve("f", with_a_third).unwrap();
    }
    assert_eq!(health(&world), Health::Warning);

    // No witness came, so the proposals expire.
    world.pass_days(8);
    world.registry.advance(world.now).unwrap();
    assert_eq!(health(&world), Health::Healthy);
}
