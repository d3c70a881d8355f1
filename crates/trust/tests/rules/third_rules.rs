//! Differences between the second and the third version of the rules.

use jurat_crypto::KeyName;
use jurat_trust::{
    Act, Action, Event, KeyBytes, KeyGroup, KeySet, KeyStanding, MAX_SEQUENCE_STEP, NewMember, NewTeam,
    Operation, OrderedTime, Outcome, Recovery, Registry, Rejection, Revocation, RevocationTerms, Rotation,
    RulesVersion, SequenceDomain, WitnessRule,
};

use crate::rules::world::{
    World, admin_key, fed, public, registration, score, signed, team, team_key, trust,
};

fn worlds() -> [World; 2] {
    [RulesVersion::SECOND, RulesVersion::THIRD].map(World::under)
}

fn rotate(world: &mut World, name: &str, grace_until: OrderedTime) {
    let (old, new) = (admin_key(name), format!("{name}/new"));
    let rotation = Rotation { old: public(&old), new: public(&new), grace_until };
    world.run_signed(name, Act::RotateKey(rotation.into()), &[&old, &new]).unwrap();
}

fn revoke(label: &str, grace_until: OrderedTime) -> Act {
    RevocationTerms::GraceUntil(grace_until).revoke(public(label))
}

#[test]
fn a_grace_can_end_sooner_but_not_later() {
    let [mut second, mut third] = worlds();
    let (start, week) = (second.now, second.now.plus_days(7));
    for world in [&mut second, &mut third] {
        rotate(world, "a", week);
        world.pass_days(1);
    }
    let known = Rejection::RevokedKey { key: KeyBytes::from(&public("a/admin")), grace_until: week };
    let at_once = revoke("a/admin", OrderedTime(0));
    assert_eq!(second.run_signed("a", at_once.clone(), &["a/new"]), Err(known.clone()));
    for later in [week, week.plus_days(1)] {
        assert_eq!(third.run_signed("a", revoke("a/admin", later), &["a/new"]), Err(known.clone()));
    }
    // The grace period is shortened by a moment, and then ended. The time of the replacement stays on record.
    let revocation = Revocation { revoked_at: start, grace_until: OrderedTime(week.0 - 1) };
    let events = third.run_signed("a", revoke("a/admin", revocation.grace_until), &["a/new"]).unwrap();
    let key = KeyBytes::from(&public("a/admin"));
    assert_eq!(events, [Event::KeyRevoked { federation: fed("a"), key, revocation }]);
    third.run_signed("a", trust("b", 1), &["a/admin"]).unwrap();
    third.run_signed("a", at_once.clone(), &["a/new"]).unwrap();
    // Even in the same batch.
    let revocation = Revocation { revoked_at: start, grace_until: OrderedTime(third.now.0 - 1) };
    assert!(matches!(
        third.run_signed("a", trust("c", 1), &["a/admin"]),
        Err(Rejection::RevokedKey { grace_until, .. }) if grace_until == revocation.grace_until
    ));
    assert_eq!(third.registry.key_standing(&public("a/admin")), KeyStanding::Revoked(revocation));
    assert!(third.run_signed("a", at_once, &["a/new"]).is_err(), "it is over");
    let restored = Registry::restore(&third.registry.snapshot(), &third.registry.settle());
    assert_eq!(restored.unwrap(), third.registry);
}

/// A thief can use a replaced key until its grace period ends, or until its owner ends it.
#[test]
fn yesterdays_key_signs_no_operation_once_it_is_revoked() {
    let mut world = World::under(RulesVersion::THIRD);
    world.run("a", trust("e", 4_000)).unwrap();
    world.run("b", trust("a", 5_000)).unwrap();
    let own = world.propose("a", &["b"]).unwrap();
    let [asked, outside] = ["a", "c"].map(|other| world.propose("b", &[other]).unwrap());
    let soon = OrderedTime(world.now.0 + 60_000);
    rotate(&mut world, "a", soon);
    world.now.0 += 1;

    let keys = |label: &str| KeySet::new([public(label)], 1).unwrap();
    let rotation = Rotation { old: public("a/admin"), new: public("a/thief"), grace_until: world.now };
    let (target, successful) = (fed("e"), true);
    let acts: [(Act, &[&str]); 19] = [
        (Act::Register(registration("a")), &["a/team-1", "a/team-2", "a/team-3"]),
        (Act::Configure(registration("a").settings), &[]),
        (Act::AddTeam(NewTeam { id: team(4), keys: keys("a/thief") }), &["a/thief"]),
        (Act::SetTeam { team: team(1), active: false }, &[]),
        (Act::Dissolve, &[]),
        (
            Act::ChangeKeys { group: KeyGroup::Admin, add: vec![public("a/thief")], threshold: 1 },
            &["a/thief"],
        ),
        (Act::AddAttestors { keys: vec![public("a/thief")] }, &["a/thief"]),
        (Act::RotateKey(rotation.into()), &["a/thief"]),
        (revoke("a/new", OrderedTime(0)), &[]),
        (trust("b", 1), &[]),
        (Act::RecordInteraction { target: target.clone(), successful }, &[]),
        (Act::NoteInteraction { target: target.clone(), successful }, &[]),
        (Act::SetScore { target, score: score(1) }, &[]),
        (Act::Propose(world.draft(&["d"], "share.data", vec![])), &["a/team-1"]),
        (Act::Withdraw { proposal: own }, &[]),
        (Act::Approve { proposal: asked, teams: vec![team(1)] }, &["a/team-1"]),
        (Act::Reject { proposal: asked }, &[]),
        (Act::Witness { proposal: outside, team: team(1) }, &["a/team-1"]),
        (Act::Accuse { evidence: vec![1] }, &[]),
    ];
    let verdicts = |world: &World| {
        acts.clone().map(|(act, others)| {
            let signers: Vec<_> = ["a/admin"].iter().chain(others).map(|&label| label.to_owned()).collect();
            let operation = signed(world.operation("a", act), &signers);
            world.registry.check(&operation, world.now)
        })
    };
    let is_refused = |verdict: &Result<(), Rejection>| {
        matches!(
            verdict,
            Err(Rejection::RevokedKey { .. } | Rejection::RetiredKey(_) | Rejection::FederationExists(_))
        )
    };
    // In its grace period, the key can't make lasting changes.
    for ((act, _), verdict) in acts.iter().zip(verdicts(&world)) {
        let lasts = matches!(act.domain(), SequenceDomain::Federation | SequenceDomain::Keys);
        assert_eq!(is_refused(&verdict), lasts, "{act:?}: {verdict:?}");
    }
    world.run_signed("a", revoke("a/admin", OrderedTime(0)), &["a/new"]).unwrap();
    for ((act, _), verdict) in acts.iter().zip(verdicts(&world)) {
        assert!(is_refused(&verdict), "{act:?}: {verdict:?}");
    }
}

/// `a` proposes new admin keys for `name`, which sign, and the council approves.
fn recover(world: &mut World, name: &str) -> Result<(), Rejection> {
    if world.registry.trust(&fed("a"), &fed("e")).is_none() {
        world.run("a", trust("e", 5_000))?;
    }
    let admin = KeySet::new([public("found")], 1).unwrap();
    let action = Action::Recover(Recovery { federation: fed(name), admin }.into());
    let draft = world.draft(&["b", "c"], action.name(), action.payload());
    let act = Act::Propose(draft.with_witness(WitnessRule::BySettings));
    let operation = signed(world.operation("a", act), &[admin_key("a"), team_key("a", 1), "found".into()]);
    world.apply(&operation)?;
    let id = jurat_trust::ProposalId(operation.id());
    world.witness("e", id)?;
    ["a", "b", "c"].iter().try_for_each(|by| world.approve(by, id).map(drop))
}

#[test]
fn a_recovery_ends_the_graces_of_former_admin_keys() {
    for (mut world, ends) in worlds().into_iter().zip([false, true]) {
        let mut registration = registration("g");
        registration.settings = registration.settings.with_recovery(true);
        world.run("g", Act::Register(registration)).unwrap();
        let week = world.now.plus_days(7);
        rotate(&mut world, "g", week);
        recover(&mut world, "g").unwrap();
        assert!(world.run_signed("g", trust("a", 1), &["g/new"]).is_err());
        assert_eq!(world.run_signed("g", trust("a", 1), &["g/admin"]).is_err(), ends);
        world.run_signed("g", trust("b", 1), &["found"]).unwrap();
    }
}

#[test]
fn founders_can_choose_to_be_recoverable() {
    let settings = |name: &str| Act::Configure(registration(name).settings.with_recovery(true));
    let [mut second, mut third] = worlds();
    assert_eq!(second.run("d", settings("d")), Err(Rejection::RecoveryTooLate(fed("d"))));
    assert_eq!(third.run("e", settings("e")), Err(Rejection::RecoveryTooLate(fed("e"))), "it registered");
    third.run("d", settings("d")).unwrap();
    // A thief can't undo this choice.
    third.run("d", Act::Configure(registration("d").settings)).unwrap();
    recover(&mut third, "d").unwrap();
    third.run_signed("d", trust("a", 1), &["found"]).unwrap();
}

/// Replaces a key of `a`, and leaves the old one working for a year.
fn replace(world: &mut World, old: &str, new: &str) -> Result<Vec<Event>, Rejection> {
    let rotation = Rotation { old: public(old), new: public(new), grace_until: world.now.plus_days(365) };
    world.run_signed("a", Act::RotateKey(rotation.into()), &[old, new])
}

#[test]
fn a_thief_cannot_rotate_ahead_of_a_revocation() {
    let [mut second, mut third] = worlds();
    for world in [&mut second, &mut third] {
        replace(world, "a/team-1", "thief-1").unwrap();
    }
    replace(&mut second, "thief-1", "thief-2").unwrap();
    for [old, new] in [["thief-1", "thief-2"], ["thief-2", "thief-3"]] {
        third.registry = Registry::restore(&third.registry.snapshot(), &third.registry.settle()).unwrap();
        let (key, earliest) = (KeyBytes::from(&public(old)), third.now.plus_days(1));
        third.now.0 = earliest.0 - 1;
        assert_eq!(replace(&mut third, old, new), Err(Rejection::RotationTooSoon { key, earliest }));
        third.now = earliest;
        replace(&mut third, old, new).unwrap();
    }
}

#[test]
fn a_revocation_ends_the_grace_periods_of_earlier_keys() {
    for (mut world, ends) in worlds().into_iter().zip([false, true]) {
        let add = Act::ChangeKeys { group: KeyGroup::Admin, add: vec![public("stolen")], threshold: 1 };
        world.run_signed("a", add, &["a/admin", "stolen"]).unwrap();
        replace(&mut world, "stolen", "thief-1").unwrap();
        world.pass_days(1);
        replace(&mut world, "thief-1", "thief-2").unwrap();
        let successor =
            |world: &World| world.registry.retired_keys(&fed("a")).unwrap().pop().unwrap().successor;
        assert_eq!(successor(&world), Some(KeyBytes::from(&public("thief-2"))));
        world.run("a", revoke("thief-2", OrderedTime(0))).unwrap();
        assert_eq!(successor(&world), None);
        for key in ["stolen", "thief-1"] {
            assert_eq!(world.run_signed("a", trust("b", 1), &[key]).is_err(), ends, "{key}");
        }
    }
}

#[test]
fn high_sequence_numbers_rise_slowly() {
    for (mut world, step) in worlds().into_iter().zip([MAX_SEQUENCE_STEP, 1 << 16]) {
        let mut run = |sequence| {
            let operation = Operation { federation: fed("a"), sequence, act: trust("b", 1) };
            world.apply(&signed(operation, &[admin_key("a")]))
        };
        run(MAX_SEQUENCE_STEP).unwrap();
        assert!(matches!(run(MAX_SEQUENCE_STEP + step + 1), Err(Rejection::SequenceTooFar { .. })));
        run(MAX_SEQUENCE_STEP + step).unwrap();
    }
}

#[test]
fn a_former_member_does_not_complete_a_quorum() {
    for (mut world, outcome) in worlds().into_iter().zip([Outcome::Done, Outcome::Void]) {
        let kept = world.propose_action("a", &["b", "c"], &Action::Suspend(fed("d"))).unwrap();
        let [link, vote, log, cosign] = ["link", "vote", "log", "cosign"].map(public);
        let member =
            NewMember { federation: fed("f"), name: KeyName::new("f").unwrap(), link, vote, log, cosign };
        world.pass(&Action::CouncilAdd(member.into()), &["b", "c"]);
        world.pass(&Action::CouncilRemove(fed("c")), &["b", "d", "f"]);
        world.witness("e", kept).unwrap();
        world.approve("b", kept).unwrap();
        world.approve("c", kept).unwrap();
        assert_eq!(world.registry.proposal(&kept).unwrap().outcome, outcome);
    }
}
