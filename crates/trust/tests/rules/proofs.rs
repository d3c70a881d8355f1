//! Proofs of the actions of approved proposals, for a verifier who has only the registry's digest.

use jurat_crypto::{Digest, NetworkId};
use jurat_trust::{Action, ActionProof, ActionProofError, Event, Parameter, PolicyChange, ProposalId};

use crate::rules::world::{World, fed, network};

/// Creates a world with several proposals, and returns the id and action of each that was carried out.
fn world() -> (World, Vec<(ProposalId, Action)>) {
    let (mut world, mut done) = (World::new(), Vec::new());
    for value in 1..=5 {
        world.propose("b", &["c"]).unwrap();
        let action = Action::SetPolicy(PolicyChange::new([(Parameter::SUCCESS_STEP, value)]).unwrap());
        for event in world.pass(&action, &["b", "c"]) {
            if let Event::ActionCarriedOut { proposal, .. } = event {
                done.push((proposal, action.clone()));
            }
        }
        world.pass_days(40);
    }
    world.registry.settle();
    (world, done)
}

#[test]
fn a_proof_shows_what_each_proposal_did() {
    let (world, done) = world();
    assert_eq!(done.len(), 5);
    let digest = world.registry.digest();
    for (proposal, action) in done {
        let proof = world.registry.prove_action(&proposal).unwrap();
        let read = ActionProof::decode(&proof.encode()).unwrap();
        assert_eq!(read, proof);
        assert_eq!(read.verify(network(), &digest), Ok((proposal, action)));
        let other = Digest::of(b"another registry");
        assert_eq!(read.verify(network(), &other), Err(ActionProofError::OtherRegistry(other)));
        assert!(read.verify(NetworkId(Digest::of(b"another network")), &digest).is_err());
    }
}

#[test]
fn no_altered_byte_of_a_proof_passes() {
    let (world, done) = world();
    let proof = world.registry.prove_action(&done[2].0).unwrap().encode();
    for place in 0..proof.len() {
        let mut altered = proof.clone();
        altered[place] ^= 1;
        let verdict = ActionProof::decode(&altered).map(|proof| {
            assert_eq!(proof.encode(), altered);
            proof.verify(network(), &world.registry.digest())
        });
        assert!(!matches!(verdict, Ok(Ok(_))), "byte {place}");
    }
    assert!((0..proof.len()).all(|length| {
        let cut = ActionProof::decode(&proof[..length]);
        cut.map_or(true, |cut| cut.verify(network(), &world.registry.digest()).is_err())
    }));
}

#[test]
fn nothing_is_proven_that_was_not_carried_out() {
    let (mut world, done) = world();
    let pending = world.propose_action("a", &["c", "d"], &Action::Suspend(fed("b"))).unwrap();
    world.registry.settle();
    assert_eq!(world.registry.prove_action(&pending), None);
    assert_eq!(world.registry.prove_action(&ProposalId(Digest::of(b"unknown"))), None);
    // A proof uses the hashes stored by the last `settle`.
    world.propose("b", &["c"]).unwrap();
    assert_eq!(world.registry.prove_action(&done[0].0), None);
    world.registry.settle();
    assert!(world.registry.prove_action(&done[0].0).is_some());
}
