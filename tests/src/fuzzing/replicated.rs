//! The decoders of `jurat-pbft-net`: frames with their bundles and offers, rosters, and proofs.

use jurat_crypto::{Digest, SigningKey};
use jurat_pbft::{
    Batch, BatchTime, Checkpoint, CheckpointCertificate, EpochChain, Phase, ReplicaId, RequestDigest,
    Sequence, StateDigest, Statement, View, Vote,
};
use jurat_pbft_net::{
    Cluster, Member, Proof,
    internal::{Bundle, Frame, Head, Offer, Operation, Roster},
};

use super::{Seed, seed};

/// The only update that the cluster has ordered.
const UPDATE: u8 = 7;

fn key() -> SigningKey {
    SigningKey::from_seed(&[1; 32])
}

fn founder() -> Member {
    Member::new(key().verifying_key(), "localhost:1").expect("an address")
}

fn cluster() -> Cluster {
    Cluster::new("fuzz", [founder()]).expect("a cluster of one")
}

pub(super) fn decoders(input: &[u8]) -> Option<()> {
    if let Some(operation) = Operation::decode(input) {
        assert_eq!(operation.encode(), input);
    }
    if let Ok(proof) = Proof::from_bytes(input) {
        assert_eq!(proof.to_bytes(), input);
        let position = proof.verify(&cluster(), &UPDATE).ok()?;
        assert_eq!((position.sequence, position.bundle, position.index), (1, 0, 0), "a forged proof");
    } else if let Some(roster) = Roster::decode(input) {
        assert_eq!(roster.encode(), input);
    } else {
        let frame: Frame = jurat_codec::decode(input).ok()?;
        assert_eq!(jurat_codec::encode(&frame), input);
        if let Frame::Offer(Some(offer)) = frame {
            offer.verify(&EpochChain::new(cluster().first_council().clone()))?;
            assert_eq!(offer.head, certified_offer().head, "a forged offer");
        }
    }
    Some(())
}

pub(super) fn seeds() -> Vec<Seed> {
    let replace = Operation::Replace(Box::new((key().verifying_key(), founder())));
    let operations = [Operation::Update(&[UPDATE]).encode(), replace.encode()];
    let bundle = Bundle::sign(&key(), cluster().first_council().network(), ReplicaId(0), 1, &operations);
    vec![
        seed("bundle", jurat_codec::encode(&Frame::Bundle(bundle))),
        seed("offer", jurat_codec::encode(&Frame::Offer(Some(Box::new(certified_offer()))))),
        seed("roster", Roster::new(&[founder()]).encode()),
        seed("proof", proof()),
    ]
}

fn sign(statement: &impl Statement) -> jurat_crypto::Signature {
    let council = cluster().first_council().clone();
    let mut body = [&[0; 8][..], council.digest().as_bytes(), &[0; 2]].concat();
    statement.layout(&mut body);
    statement.domain().sign(&key(), council.network(), &body)
}

/// Builds an offer from the description in `docs/formats.md`.
fn certified_offer() -> Offer {
    let head = Head { sequence: Sequence(32), length: 5, content: Digest::of(b"state") };
    let numbers = [head.sequence.0, head.length].map(u64::to_be_bytes);
    let state =
        Digest::of_parts(&[b"jurat/v1/pbft-net/snapshot\n", numbers.as_flattened(), head.content.as_bytes()]);
    let checkpoint = Checkpoint { sequence: Sequence(64), state: StateDigest(state), next: None };
    let certificate =
        CheckpointCertificate { checkpoint, signatures: vec![(ReplicaId(0), sign(&checkpoint))] };
    Offer { head, certificate, links: Vec::new() }
}

/// Builds a proof from the description in `docs/formats.md`.
fn proof() -> Vec<u8> {
    let [zero, one, two] = [0, 1, 2].map(u32::to_be_bytes);
    let origin_and_counter = [0; 2 + 16];
    let operation = Digest::of(&[0, UPDATE]);
    let request =
        Digest::of_parts(&[b"jurat/v1/pbft-net/request\n", &origin_and_counter, operation.as_bytes()]);
    let batch = Batch { time: BatchTime(9), requests: vec![RequestDigest(request)] };
    let vote = Vote { phase: Phase::Commit, view: View(0), sequence: Sequence(1), batch: batch.digest() };
    let sections: [&[&[u8]]; 4] = [
        &[b"jurat/v1/pbft-net/proof\n", &zero],
        &[&batch.time.0.to_be_bytes(), &one, request.as_bytes()],
        &[&vote.view.0.to_be_bytes(), &vote.sequence.0.to_be_bytes(), &one, &[0; 2], &sign(&vote).to_bytes()],
        &[&origin_and_counter, &one, operation.as_bytes(), &zero, &two, &[0, UPDATE]],
    ];
    sections.concat().concat()
}
