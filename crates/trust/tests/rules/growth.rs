//! The registry's size: its limits, and the cost of storing it.

use std::collections::BTreeMap;

use jurat_crypto::{Digest, Signature};
use jurat_trust::{
    Act, CheckedOperation, OperationSignature, ProposalId, Registry, Rejection, Revision, RevocationTerms,
    RulesVersion, SignedOperation,
};
use proptest::prelude::*;

use crate::rules::{
    fourth_rules::admit,
    revocations::{revoke_itself, vouch},
    world::{World, network, public, registration, signed, trust},
};

/// A proposal as a node applies it. The registry looks only at the signers, so the signatures are blank.
fn proposal(world: &World, name: &str, payload_bytes: usize) -> CheckedOperation {
    let act = Act::Propose(world.draft(&[], "share.data", vec![7; payload_bytes]));
    let signers = World::signers(name, &act);
    let mut operation = SignedOperation::new(world.operation(name, act)).unwrap();
    for key in signers {
        operation
            .add(OperationSignature { key: public(&key), signature: Signature::from_bytes([0; 64]) })
            .unwrap();
    }
    operation.assume_checked(network()).logged_as(Digest::of(b"its entry"))
}

/// Makes proposals until a node refuses one, and returns that one.
fn fill(world: &mut World, name: &str, payload_bytes: usize) -> CheckedOperation {
    let refused = (0..300).find_map(|_| {
        let operation = proposal(world, name, payload_bytes);
        if let Err(Rejection::Full(_)) = world.registry.check_before_ordering(&operation, world.now) {
            return Some(operation);
        }
        world.registry.apply(&operation, world.now).unwrap();
        None
    });
    refused.unwrap()
}

#[test]
fn earlier_rules_meet_the_limit_only_before_ordering() {
    let mut world = World::under(RulesVersion::THIRD);
    let refused = fill(&mut world, "e", 65_000);
    world.apply(&refused).unwrap();
    assert!(world.registry.snapshot().len() < 2 << 20);
}

#[test]
fn strangers_who_fill_their_room_stop_neither_the_council_nor_a_revocation() {
    let mut world = World::under(RulesVersion::FOURTH);
    vouch(&mut world, "e", "ana").unwrap();
    for name in ["s1", "s2", "s3", "s4", "s5", "s6", "s7", "s8"] {
        world.run(name, Act::Register(registration(name))).unwrap();
        let refused = fill(&mut world, name, 65_000);
        assert!(matches!(world.apply(&refused), Err(Rejection::Full(_))));
    }
    fill(&mut world, "e", 65_000);
    fill(&mut world, "e", 0);
    assert!(world.registry.snapshot().len() < 1 << 20);
    world.registry = Registry::restore_own(&world.registry.snapshot(), &world.registry.digest()).unwrap();

    world.run("e", RevocationTerms::at_once(None, false).revoke(public("ana"))).unwrap();
    revoke_itself(&mut world, "ben", None).unwrap();

    let act = Act::Register(registration("late"));
    assert!(matches!(world.run("late", act.clone()), Err(Rejection::Full(_))));
    for (sponsor, is_accepted) in [("f/admin", false), ("a/team-1", false), ("a/admin", true)] {
        let signers = [World::signers("late", &act), vec![sponsor.into()]].concat();
        let operation = signed(world.operation("late", act.clone()), &signers);
        assert_eq!(world.apply(&operation).is_ok(), is_accepted);
    }
    assert!(world.propose("late", &[]).is_err());
    admit(&mut world, "late", true);
    world.propose("late", &[]).unwrap();
}

#[test]
fn a_snapshot_without_payloads_is_only_for_its_node_and_shows_damage() {
    let mut world = World::under(RulesVersion::FOURTH);
    let before = world.registry.snapshot().len();
    let operation = proposal(&world, "e", 1_000);
    world.apply(&operation).unwrap();
    revoke_itself(&mut world, "ana", None).unwrap();
    assert_eq!(
        world.registry.entry_with_payload(&ProposalId(operation.id())),
        Some(Digest::of(b"its entry"))
    );

    let snapshot = world.registry.snapshot();
    let digest = world.registry.digest();
    assert!(Registry::restore(&snapshot, &digest).is_err());
    for place in before - 8..snapshot.len() {
        let mut damaged = snapshot.clone();
        damaged[place] ^= 1;
        assert!(Registry::restore_own(&damaged, &digest).is_err(), "byte {place}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn the_changed_parts_keep_a_stored_snapshot_complete(steps in prop::collection::vec((0..6_u8, 0..4_usize, any::<bool>()), 1..30)) {
        let mut world = World::under(RulesVersion::FOURTH);
        let mut stored = BTreeMap::new();
        let mut revision = Revision::default();
        for (step, who, settles) in steps {
            let name = ["a", "e", "g", "h"][who];
            world.pass_days(2);
            let _ = match step {
                0 => world.run(name, Act::Register(registration(name))),
                1 => world.apply(&proposal(&world, name, 300)),
                2 => world.run(name, trust("b", 1_000)),
                3 => vouch(&mut world, name, name),
                4 => revoke_itself(&mut world, name, None),
                _ => world.run(name, RevocationTerms::at_once(Some(world.now), true).revoke(public(name))),
            };
            if settles {
                world.registry.settle();
            }
            revision = world.registry.write_parts(revision, &mut |number, part| drop(stored.insert(number, part.to_vec())));
            prop_assert_eq!(stored.values().flatten().copied().collect::<Vec<_>>(), world.registry.snapshot());
        }

        world.registry.advance(world.now).unwrap();
        world.registry.settle();
        revision = world.registry.write_parts(revision, &mut |_, _| ());
        world.run("c", trust("d", 1_000)).unwrap();
        let mut written = 0;
        world.registry.write_parts(revision, &mut |_, part| written += part.len());
        prop_assert!(written < 512, "{written} bytes for one trust relation");
    }
}
