//! Digests that councils certified under each version of the rules. Old logs have to replay to them, so none of these
//! values may ever change; a new version adds one.

use jurat_trust::{
    Act, Action, KeyGroup, KeySet, OrderedTime, ProposalId, Recovery, RevocationTerms, Rotation,
    RulesVersion, WitnessRule,
};

use crate::rules::world::{World, admin_key, fed, public, registration, signed, team, team_key, trust};

/// `a` proposes an action, and the council approves it if it may be proposed.
fn pass(world: &mut World, action: &Action, newcomers: &[&str]) {
    let draft = world.draft(&["b", "c"], action.name(), action.payload());
    let act = Act::Propose(draft.with_witness(WitnessRule::BySettings));
    let mut signers = vec![admin_key("a"), team_key("a", 1)];
    signers.extend(newcomers.iter().map(|key| (*key).to_owned()));
    let operation = signed(world.operation("a", act), &signers);
    if world.apply(&operation).is_ok() {
        let id = ProposalId(operation.id());
        world.witness("e", id).unwrap();
        for by in ["a", "b", "c"] {
            world.approve(by, id).unwrap();
        }
    }
}

/// Applies operations that the versions judge differently. Each accepted one advances its federation's
/// sequence, so the digest also shows which were refused.
fn history(world: &mut World, name: &str) {
    let (admin, new, found) = (admin_key(name), format!("{name}/new"), format!("{name}/found"));
    let mut registration = registration(name);
    registration.settings = registration.settings.with_recovery(true);
    world.run(name, Act::Register(registration.clone())).unwrap();
    let _ = world.run("d", Act::Configure(registration.settings));
    for _ in 0..4 {
        let _ = world.run("a", Act::RecordInteraction { target: fed("e"), successful: true });
        let _ = world.propose("e", &["f"]);
    }
    let rotation = Rotation { old: public(&admin), new: public(&new), grace_until: world.now.plus_days(7) };
    world.run_signed(name, Act::RotateKey(rotation.into()), &[&admin, &new]).unwrap();
    world.pass_days(1);
    let group = KeyGroup::Team(team(1));
    let _ = world.run(name, Act::ChangeKeys { group, add: vec![], threshold: 1 });
    for grace_until in [world.now.plus_days(1), OrderedTime(0)] {
        let _ =
            world.run_signed(name, RevocationTerms::GraceUntil(grace_until).revoke(public(&admin)), &[&new]);
        let _ = world.run(name, trust("b", 1_000));
    }
    let admin = KeySet::new([public(&found)], 1).unwrap();
    pass(world, &Action::Recover(Recovery { federation: fed(name), admin }.into()), &[&found]);
    let _ = world.run(name, trust("c", 1_000));
    world.run_signed(name, trust("d", 1_000), &[&found]).unwrap();
}

#[test]
fn a_history_under_each_version_ends_in_the_certified_digest() {
    let [first, second, third] = [1, 2, 3].map(|number| RulesVersion::numbered(number).unwrap());
    for (began, adopted, certified) in [
        (first, None, "88b49661b652fe5bcce828c4cb6ffd43627d3d8f701e880f9f4a86e3e06922a2"),
        (second, None, "2f0860ac2bba3d749ae98636a24e1f683cfcdedd8b6e90c92185cefa1886d3b9"),
        (third, None, "a87ed2652cc1a626d62a5fe7d472eadf282b01e20ac4f66b378a776a874d0e9b"),
        (first, Some(second), "8edb1e4569c728fc9968d06210ff4ba45f98cb20175e7e99c382342196d5b7e9"),
        (first, Some(third), "20c8d624aba973564d933c8ee50d40ce967db48f0ebb465ebc7c979c6ed9428e"),
        (second, Some(third), "57218f0ffb2e6ecb720d72760fbf2add9f5f31b895888e0abfd5a255f57f8a21"),
    ] {
        let mut world = World::under(began);
        world.run("a", trust("e", 5_000)).unwrap();
        history(&mut world, "g");
        if let Some(rules) = adopted {
            pass(&mut world, &rules.adoption(), &[]);
            assert_eq!(world.registry.version(), rules);
            history(&mut world, "h");
        }
        assert_eq!(world.registry.digest().to_string(), certified, "from {began} to {adopted:?}");
    }
}
