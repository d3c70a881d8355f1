//! Differences between the first and the second version of the rules.

use jurat_trust::{
    Act, Action, Event, FederationId, KeyBytes, KeyGroup, KeyStanding, OrderedTime, Parameter, PolicyChange,
    ProposalStatus, Registry, Rejection, Relationship, RevocationTerms, Rotation, RulesVersion, WitnessRule,
};

use crate::rules::world::{START, World, fed, public, registration, score, team, trust};

fn worlds() -> [World; 2] {
    [RulesVersion::FIRST, RulesVersion::SECOND].map(World::under)
}

fn second() -> World {
    World::under(RulesVersion::SECOND)
}

type History<'a> = &'a dyn Fn(&mut World) -> Result<(), Rejection>;

fn policy(value: u32) -> Action {
    Action::SetPolicy(PolicyChange::new([(Parameter::SUCCESS_STEP, value)]).unwrap())
}

/// Ordinary months of a council, which the first rules mistake for a conspiracy.
#[test]
fn the_collusion_check_lets_a_council_work() {
    let withdrawn = |world: &mut World| {
        for _ in 0..2 {
            let proposal = world.propose("a", &["b", "c", "d"])?;
            world.run("a", Act::Withdraw { proposal })?;
        }
        world.propose("a", &["b", "c", "d"]).map(drop)
    };
    let ten_policies = |world: &mut World| {
        (0..10).try_for_each(|i| {
            world.pass_days(2);
            world.try_to_pass(&policy(100 + i), &["b", "c", "d"]).map(drop)
        })
    };
    let suspensions = |world: &mut World| {
        (0..3).try_for_each(|_| {
            world.try_to_pass(&Action::Suspend(fed("d")), &["b", "c"])?;
            world.try_to_pass(&Action::Reinstate(fed("d")), &["b", "c"]).map(drop)
        })
    };
    let histories: [History<'_>; 3] = [&withdrawn, &ten_policies, &suspensions];
    for history in histories {
        let [mut first, mut second] = worlds();
        assert!(matches!(history(&mut first), Err(Rejection::Reciprocity { .. })));
        history(&mut second).unwrap();
        assert_eq!(second.registry.collusion_report().rings, []);
    }
}

#[test]
fn a_pair_that_only_serves_each_other_is_found() {
    let mut world = second();
    for _ in 0..2 {
        for (by, other) in [("e", "f"), ("f", "e")] {
            let id = world.propose(by, &[other]).unwrap();
            world.approve(other, id).unwrap();
        }
    }
    let refused = Rejection::Reciprocity { partner: fed("f"), mutual: 4, all: 4, share: score(10_000) };
    assert_eq!(world.propose("e", &["f"]), Err(refused));
    assert_eq!(world.registry.collusion_report().rings, [(fed("e"), fed("f"))]);
    // Proposals that concern others make up for it.
    world.propose("e", &["f", "a"]).unwrap();
    world.propose("e", &["a"]).unwrap();
    world.propose("e", &["f"]).unwrap();
    let restored = Registry::restore(&world.registry.snapshot(), &world.registry.settle()).unwrap();
    assert_eq!(restored.reciprocity_of(&fed("e")), world.registry.reciprocity_of(&fed("e")));
}

#[test]
fn favours_in_one_direction_are_not_returned() {
    let mut world = second();
    for _ in 0..10 {
        let id = world.propose("e", &["f"]).unwrap();
        world.approve("f", id).unwrap();
    }
    assert_eq!(world.registry.collusion_report().rings, []);
}

#[test]
fn a_key_is_revoked_at_once() {
    let revoke = |at| RevocationTerms::GraceUntil(at).revoke(public("a/second"));
    let add = |key: &str| Act::ChangeKeys { group: KeyGroup::Admin, add: vec![public(key)], threshold: 1 };
    let [mut first, mut second] = worlds();
    for world in [&mut first, &mut second] {
        world.run_signed("a", add("a/second"), &["a/admin", "a/second"]).unwrap();
    }
    assert!(matches!(first.run("a", revoke(OrderedTime(0))), Err(Rejection::GraceBeforeRevocation { .. })));
    second.run("a", revoke(OrderedTime(0))).unwrap();
    // The revocation already applies to operations of the same batch.
    let stolen = second.run_signed("a", add("a/thief"), &["a/second", "a/thief"]);
    assert!(matches!(stolen, Err(Rejection::RevokedKey { .. })));
    assert!(matches!(second.registry.key_standing(&public("a/second")), KeyStanding::Revoked(_)));
    let retired = second.registry.retired_keys(&fed("a")).unwrap();
    assert_eq!((retired[0].key, &retired[0].group), (KeyBytes::from(&public("a/second")), &KeyGroup::Admin));
}

#[test]
fn in_its_grace_a_key_can_not_take_the_federation_over() {
    let [first, second] = worlds().map(|mut world| {
        let (old, new, grace_until) = (public("a/admin"), public("a/new"), world.now.plus_days(1));
        let rotation = Act::RotateKey(Rotation { old, new, grace_until }.into());
        world.run_signed("a", rotation, &["a/admin", "a/new"]).unwrap();
        world.run_signed("a", trust("b", 1), &["a/admin"]).unwrap();
        let add = Act::ChangeKeys { group: KeyGroup::Admin, add: vec![public("a/thief")], threshold: 1 };
        world.run_signed("a", add, &["a/admin", "a/thief"])
    });
    first.unwrap();
    assert_eq!(second, Err(Rejection::RetiredKey(KeyBytes::from(&public("a/admin")))));
}

#[test]
fn whoever_dissolved_leaves_the_quorum() {
    let [first, second] = worlds().map(|mut world| {
        world.run("c", Act::Dissolve).unwrap();
        world.run("d", Act::Dissolve).unwrap();
        world.try_to_pass(&policy(1), &["b"]).map(drop)
    });
    assert_eq!(first, Err(Rejection::CouncilQuorum { action: "policy.set", present: 2, needed: 3 }));
    second.unwrap();
}

#[test]
fn founders_earn_trust_like_everyone_else() {
    for (mut world, most) in worlds().into_iter().zip([5_500, 5_000]) {
        world.run("e", trust("a", 5_000)).unwrap();
        for _ in 0..3 {
            world.run("e", Act::RecordInteraction { target: fed("a"), successful: true }).unwrap();
            world.pass_days(1);
        }
        let now = world.registry.trust(&fed("e"), &fed("a")).unwrap().score;
        assert_eq!(now, score(most));
    }
    assert_eq!(second().registry.federation(&fed("a")).unwrap().created_at, OrderedTime(START));
}

#[test]
fn a_hundred_successes_in_six_seconds_count_as_one() {
    let mut world = second();
    world.run("e", trust("a", 1_000)).unwrap();
    world.pass_days(400);
    for _ in 0..100 {
        world.now.0 += 60;
        world.run("e", Act::RecordInteraction { target: fed("a"), successful: true }).unwrap();
    }
    let status = world.registry.bootstrap_status(&fed("e"), &fed("a")).unwrap();
    assert_eq!((status.successful, status.counted, status.score), (100, 1, score(1_500)));
    assert!(!status.can_rise);
    world.pass_days(1);
    world.registry.answer_as_of(world.now);
    assert!(world.registry.bootstrap_status(&fed("e"), &fed("a")).unwrap().can_rise);
}

#[test]
fn a_forecast_is_what_happens() {
    for mut world in worlds() {
        world.run("e", trust("f", 4_000)).unwrap();
        let rules = world.registry.version();
        let forecast = |world: &World, successes, until| {
            world.registry.bootstrap_forecast(&fed("e"), &fed("f"), successes, until).unwrap()
        };
        let (expected, at) = forecast(&world, 10, None);
        let until = world.now.plus_days(8);
        let by_then = forecast(&world, 10, Some(until));
        for i in 0..10 {
            if i > 0 && rules == RulesVersion::SECOND {
                world.pass_days(1);
            }
            world.run("e", Act::RecordInteraction { target: fed("f"), successful: true }).unwrap();
            if world.now == until {
                let status = world.registry.bootstrap_status(&fed("e"), &fed("f")).unwrap();
                assert_eq!(by_then, (status, until));
            }
        }
        assert_eq!(
            (world.registry.bootstrap_status(&fed("e"), &fed("f")).unwrap(), world.now),
            (expected, at)
        );
    }
}

#[test]
fn an_interaction_can_be_noted_without_moving_the_score() {
    for mut world in worlds() {
        world.run("e", trust("a", 3_000)).unwrap();
        for successful in [true, false] {
            let events = world.run("e", Act::NoteInteraction { target: fed("a"), successful }).unwrap();
            let (source, target, from, to) = (fed("e"), fed("a"), score(3_000), score(3_000));
            assert_eq!(events, [Event::Interaction { source, target, successful, from, to }]);
        }
        let trust = world.registry.trust(&fed("e"), &fed("a")).unwrap();
        assert_eq!((trust.successful, trust.failed, trust.last_interaction), (1, 1, Some(world.now)));
        assert_eq!(world.registry.bootstrap_status(&fed("e"), &fed("a")).unwrap().counted, 0);
        let restored = Registry::restore(&world.registry.snapshot(), &world.registry.settle());
        assert_eq!(restored.unwrap(), world.registry);
    }
}

#[test]
fn trust_in_a_suspended_federation_can_fall_but_not_rise() {
    let establish = |relationship, witness_allowed| Act::EstablishTrust {
        target: fed("d"),
        relationship,
        witness_allowed,
        score: score(0),
    };
    let falls = [
        Act::SetScore { target: fed("d"), score: score(2_000) },
        Act::RecordInteraction { target: fed("d"), successful: false },
        establish(Relationship::Trusted, false),
        establish(Relationship::None, false),
    ];
    let rises = [
        Act::SetScore { target: fed("d"), score: score(4_500) },
        Act::RecordInteraction { target: fed("d"), successful: true },
        establish(Relationship::Allied, true),
    ];
    let [mut first, mut second] = worlds();
    for world in [&mut first, &mut second] {
        world.run("a", trust("d", 4_000)).unwrap();
        world.pass(&Action::Suspend(fed("d")), &["b", "c"]);
    }
    for act in rises {
        assert!(matches!(second.run("a", act), Err(Rejection::NotActive { .. })));
    }
    for act in falls {
        assert!(matches!(first.run("a", act.clone()), Err(Rejection::NotActive { .. })));
        second.run("a", act).unwrap();
    }
}

/// `a` trusts nobody but the accused, `d`, which therefore decides about its own suspension under the first
/// rules.
#[test]
fn the_accused_is_never_the_only_possible_witness() {
    let [first, second] = worlds().map(|mut world| {
        for name in ["e", "f"] {
            world.run(name, Act::Dissolve).unwrap();
        }
        world.run("a", trust("d", 5_000)).unwrap();
        let id = world.propose_action("a", &["b", "c"], &Action::Suspend(fed("d"))).unwrap();
        let testimony = world.witness("d", id).map(drop);
        for name in ["a", "b", "c"] {
            world.approve(name, id).unwrap();
        }
        (testimony, world.registry.proposal(&id).unwrap().status, id)
    });
    assert_eq!(first.0, Ok(()));
    let refused = Rejection::AccusedWitness { proposal: second.2, federation: fed("d") };
    assert_eq!((second.0, second.1), (Err(refused), ProposalStatus::Approved));
}

#[test]
fn a_proposal_asks_for_a_witness_or_waives_one() {
    for mut world in worlds() {
        let modest = |name: &str| {
            let mut settings = registration(name).settings;
            settings.requires_external_witness = false;
            Act::Configure(settings)
        };
        let needs = |world: &mut World, rule| {
            let draft = world.draft(&["f"], "share.data", vec![]).with_witness(rule);
            let id = world.run_draft("e", draft)?;
            Ok(world.registry.proposal(&id).unwrap().requires_external_witness)
        };
        world.run("e", modest("e")).unwrap();
        assert_eq!(needs(&mut world, WitnessRule::Waived), Err(Rejection::WitnessNeeded(fed("f"))));
        world.run("f", modest("f")).unwrap();
        assert_eq!(needs(&mut world, WitnessRule::Waived), Ok(false));
        assert_eq!(needs(&mut world, WitnessRule::Required), Ok(true));
    }
}

#[test]
fn who_proposes_something_approves_it() {
    let approvals = |world: &World, id| {
        let approvals = world.registry.proposal(id).unwrap().approvals;
        approvals.into_iter().map(|approval| (approval.federation, approval.teams)).collect::<Vec<_>>()
    };
    let [mut first, mut second] = worlds();
    let id = first.propose("e", &["f"]).unwrap();
    assert_eq!(approvals(&first, &id), []);
    let id = second.propose("e", &["f"]).unwrap();
    assert_eq!(approvals(&second, &id), [(fed("e"), vec![team(1)])]);
    // Approving again does no harm, and adds another team.
    second.run("e", Act::Approve { proposal: id, teams: vec![team(2)] }).unwrap();
    assert_eq!(approvals(&second, &id), [(fed("e"), vec![team(1), team(2)])]);
    second.approve("f", id).unwrap();
    assert!(matches!(second.approve("f", id), Err(Rejection::DecidedAlready { .. })));

    // A proposal that affects nobody else is decided at once.
    let mut settings = registration("e").settings;
    settings.requires_external_witness = false;
    second.run("e", Act::Configure(settings)).unwrap();
    let id = second.propose("e", &[]).unwrap();
    assert_eq!(second.registry.proposal(&id).unwrap().status, ProposalStatus::Approved);
}

#[test]
fn answers_are_as_of_now() {
    let mut world = second();
    let id = world.propose("e", &["f"]).unwrap();
    let digest = world.registry.digest();
    world.registry.answer_as_of(world.now.plus_days(11));
    assert_eq!(world.registry.proposal(&id).unwrap().status, ProposalStatus::Expired);
    assert_eq!(world.registry.digest(), digest, "the state is the same");
    world.approve("f", id).unwrap();
    let page: Vec<FederationId> = world.registry.trust_relations().map(|trust| trust.source).collect();
    assert_eq!(page, []);
}

/// The new rules apply from the entry that adopts them, and nothing before it changes.
#[test]
fn a_network_adopts_newer_rules() {
    let adopt = |world: &mut World| {
        let action = RulesVersion::SECOND.adoption();
        let draft = world.draft(&["b", "c"], action.name(), action.payload());
        let id = world.run_draft("a", draft.with_witness(WitnessRule::BySettings))?;
        world.witness("e", id)?;
        ["a", "b", "c"].iter().try_for_each(|name| world.approve(name, id).map(drop))
    };
    let mut world = World::new();
    world.run("a", trust("e", 5_000)).unwrap();
    world.pass_days(100);
    for _ in 0..2 {
        world.propose("e", &["f"]).unwrap();
    }
    assert!(world.propose("e", &["f"]).is_err());
    let created = |world: &World| world.registry.federation(&fed("a")).unwrap().created_at;
    assert_eq!((world.registry.version(), created(&world)), (RulesVersion::FIRST, OrderedTime(0)));
    adopt(&mut world).unwrap();
    assert_eq!((world.registry.version(), created(&world)), (RulesVersion::SECOND, OrderedTime(START)));
    world.propose("e", &["f"]).unwrap();
    let restored = Registry::restore(&world.registry.snapshot(), &world.registry.settle());
    assert_eq!(restored.unwrap(), world.registry);
    assert!(adopt(&mut world).is_err(), "once");
}

/// Members with different programs agree on a proposal for rules that only some of them know. Once it is approved,
/// those that don't know the rules can tell.
#[test]
fn unknown_rules_are_recorded_and_told_of_once_adopted() {
    let mut world = World::new();
    world.run("a", trust("e", 5_000)).unwrap();
    world.pass_days(100);
    let draft = world.draft(&["b", "c"], "registry.rules", vec![u8::MAX]);
    let id = world.run_draft("a", draft.with_witness(WitnessRule::BySettings)).unwrap();
    world.witness("e", id).unwrap();
    for name in ["a", "b", "c"] {
        assert_eq!(world.registry.later_rules(), None);
        world.approve(name, id).unwrap();
    }
    assert_eq!(world.registry.later_rules(), Some(u8::MAX));
    let draft = world.draft(&["b", "c"], "registry.rules", vec![0]);
    assert!(
        world.run_draft("a", draft.with_witness(WitnessRule::BySettings)).is_err(),
        "there is no version 0"
    );
}
