//! The decoders of `jurat-pbft-net`: frames with their bundles and offers, rosters, proofs and receipts.

use jurat_crypto::{Digest, Domain, SigningKey};
use jurat_pbft::{
    Batch, BatchTime, Checkpoint, CheckpointCertificate, EpochChain, Phase, ReplicaId, RequestDigest,
    Sequence, StateDigest, Statement, View, Vote,
};
use jurat_pbft_net::{
    Cluster, Member, Position, Proof, Receipt,
    wire::{Bundle, Frame, Head, Offer, Operation, Roster},
};

use super::{Seed, seed};

/// The only update that the cluster has ordered.
const UPDATE: u8 = 7;
const OUTPUT: u8 = 8;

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
        assert_eq!(proof.verified_details(&cluster()).map(|details| details.unix_millis), Ok(9));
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

pub(super) fn receipts(input: &[u8]) -> Option<()> {
    let receipt = Receipt::from_bytes(input).ok()?;
    assert_eq!(receipt.to_bytes(), input);
    let mut learnt = cluster();
    let _ = learnt.learn_from_receipt(&receipt);
    let verified = receipt.verified_content::<u8, u8>(&learnt).ok()?;
    let content = (verified.update, verified.output, verified.position, verified.unix_millis);
    assert_eq!(content, (UPDATE, OUTPUT, Position::new(1, 2, 5), 9), "a forged receipt");
    Some(())
}

/// Builds a receipt from the description in `docs/formats.md`.
pub(super) fn receipt_seeds() -> Vec<Seed> {
    let [zero, one] = [0, 1].map(u32::to_be_bytes);
    let index = 5;
    let salt = [0xaa; 32];
    let siblings = [0, 1, 2, 3, 4, 5, 6, 7].map(|level| [level; 32]);
    let mut node = Digest::of_parts(&[&[0], &salt, &1_u64.to_be_bytes(), &[UPDATE, OUTPUT]]);
    for (level, sibling) in siblings.iter().enumerate() {
        let pair = if index & (1 << level) == 0 {
            [*node.as_bytes(), *sibling]
        } else {
            [*sibling, *node.as_bytes()]
        };
        node = Digest::of_parts(&[&[1], pair.as_flattened()]);
    }
    let place = [&1_u64.to_be_bytes()[..], &2_u32.to_be_bytes(), &9_u64.to_be_bytes()].concat();
    let council = cluster().first_council().clone();
    let body = [council.digest().as_bytes(), &place[..], node.as_bytes()].concat();
    let signature = Domain::new("jurat/v1/pbft-net/outputs").sign(&key(), council.network(), &body);
    let sections: [&[&[u8]]; 2] = [
        &[b"jurat/v1/pbft-net/receipt\n", &zero, &place, &one, &[0; 2], &signature.to_bytes()],
        &[&[index], &salt, siblings.as_flattened(), &one, &[UPDATE], &one, &[OUTPUT]],
    ];
    vec![seed("receipt", sections.concat().concat())]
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
