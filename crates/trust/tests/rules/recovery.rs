//! Recovery of federations that lost their admin keys, or had them stolen.

use jurat_trust::{
    Act, Action, ActionError, KeyBytes, KeyGroup, KeySet, KeyStanding, Operation, OrderedTime, Recovery,
    Rejection, RulesVersion, Settings, WitnessRule,
};

use crate::rules::{
    fourth_rules::restored,
    revocations::revoke_itself,
    world::{World, admin_key, fed, public, registration, signed, team, team_key, trust},
};

/// Creates a world with the federation `g`, which opted in to recovery or did not.
fn world(opted_in: bool) -> World {
    let mut world = World::under(RulesVersion::SECOND);
    let mut registration = registration("g");
    registration.settings = registration.settings.with_recovery(opted_in);
    world.run("g", Act::Register(registration)).unwrap();
    world.run("a", trust("e", 5_000)).unwrap();
    world
}

/// Lets `a` propose new admin keys for `g`, which sign too, and the council approve.
fn recover(world: &mut World, keys: &[&str]) -> Result<(), Rejection> {
    let admin = KeySet::new(keys.iter().map(|key| public(key)), 1).unwrap();
    let action = Action::Recover(Recovery { federation: fed("g"), admin }.into());
    let draft = world.draft(&["b", "c"], action.name(), action.payload());
    let act = Act::Propose(draft.with_witness(WitnessRule::BySettings));
    let mut signers = vec![admin_key("a"), team_key("a", 1)];
    signers.extend(keys.iter().map(|key| (*key).to_owned()));
    let operation = signed(world.operation("a", act), &signers);
    world.apply(&operation)?;
    let id = jurat_trust::ProposalId(operation.id());
    world.witness("e", id)?;
    for name in ["a", "b", "c"] {
        world.approve(name, id)?;
    }
    Ok(())
}

#[test]
fn a_quorum_replaces_lost_keys_of_those_who_opted_in() {
    let mut world = world(true);
    recover(&mut world, &["g/new", "g/other"]).unwrap();
    let gone = Rejection::RevokedKey {
        key: KeyBytes::from(&public("g/admin")),
        grace_until: OrderedTime(world.now.0 - 1),
    };
    assert_eq!(world.run("g", trust("a", 5_000)), Err(gone), "at once");
    world.run_signed("g", trust("a", 5_000), &["g/other"]).unwrap();
    let retired = world.registry.retired_keys(&fed("g")).unwrap();
    assert_eq!((retired.len(), &retired[0].group), (1, &KeyGroup::Admin));
    let restored = jurat_trust::Registry::restore(&world.registry.snapshot(), &world.registry.settle());
    assert_eq!(restored.unwrap(), world.registry);
}

#[test]
fn nobody_else_gets_other_keys() {
    let mut world = world(false);
    let refused = Rejection::Action(ActionError::NotRecoverable(fed("g")));
    assert_eq!(recover(&mut world, &["g/new"]), Err(refused));
    let settings = Settings::new(registration("g").settings.name);
    let late = Act::Configure(settings.clone().with_recovery(true));
    assert_eq!(world.run("g", late), Err(Rejection::RecoveryTooLate(fed("g"))));
    // Whoever opted in stays opted in, even if a thief changes the settings.
    let mut world = self::world(true);
    world.run("g", Act::Configure(settings)).unwrap();
    recover(&mut world, &["g/new"]).unwrap();
}

#[test]
fn new_keys_are_new_and_prove_themselves() {
    let mut world = world(true);
    let taken = Rejection::KeyInUse(KeyBytes::from(&public("f/admin")));
    assert_eq!(recover(&mut world, &["f/admin"]), Err(taken));
    let admin = KeySet::new([public("g/new")], 1).unwrap();
    let action = Action::Recover(Recovery { federation: fed("g"), admin }.into());
    let draft = world.draft(&["b", "c"], action.name(), action.payload());
    let missing = Rejection::MissingSignature(KeyBytes::from(&public("g/new")));
    assert_eq!(draft.obeyed(), Ok(Some(action)));
    assert_eq!(world.run("a", Act::Propose(draft.clone())), Err(missing));

    // In the first encoding of a draft, which lacks the rule for witnesses, this type is only recorded.
    let mut bytes = Operation { federation: fed("a"), sequence: 1, act: Act::Propose(draft) }.encode();
    bytes[1] = 13;
    bytes.pop();
    let Act::Propose(first) = Operation::decode(&bytes).unwrap().act else { panic!("not a proposal") };
    assert_eq!(first.obeyed(), Ok(None));
    let id = world.run_draft("a", first).unwrap();
    assert_eq!(world.registry.proposal(&id).unwrap().team, team(1));
}

#[test]
fn a_recovery_does_not_revive_a_key_that_was_revoked_when_the_list_was_full() {
    let mut world = World::under(RulesVersion::FOURTH);
    world.run("d", Act::Configure(registration("d").settings.with_recovery(true))).unwrap();
    world.run("a", trust("e", 5_000)).unwrap();
    for number in 0..1024 {
        revoke_itself(&mut world, &format!("junk {number}"), None).unwrap();
    }

    let admin = KeySet::new([public("found")], 1).unwrap();
    let action = Action::Recover(Recovery { federation: fed("d"), admin }.into());
    let draft = world.draft(&["b", "c"], action.name(), action.payload());
    let act = Act::Propose(draft.with_witness(WitnessRule::BySettings));
    let operation = signed(world.operation("a", act), &[admin_key("a"), team_key("a", 1), "found".into()]);
    world.apply(&operation).unwrap();
    world.registry = restored(&world);
    revoke_itself(&mut world, "found", None).unwrap();

    let id = jurat_trust::ProposalId(operation.id());
    world.witness("e", id).unwrap();
    for name in ["a", "b", "c"] {
        world.approve(name, id).unwrap();
    }
    assert!(world.registry.carried_out(&id).is_none());
    let report = restored(&world).key_report(&KeyBytes::from(&public("found")));
    assert!(matches!(report.standing, KeyStanding::Revoked(_)));
}
