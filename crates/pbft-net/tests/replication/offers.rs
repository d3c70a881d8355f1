//! The snapshots for which a certificate vouches, in a cluster whose only member is replaced.

use jurat_codec::EntryBytes;
use jurat_crypto::Digest;
use jurat_pbft::{
    Change, Checkpoint, CheckpointCertificate, Council, EpochChain, EpochLink, ReplicaId, Sequence,
    StateDigest, Statement,
};
use jurat_pbft_net::{
    Counter, Role,
    wire::{Frame, Head, Offer},
};
use jurat_store::Survivors;

use crate::harness::{Harness, List, Update, eventually, key};

/// Creates an offer that the only member of a council has certified at sequence `at`.
fn offer(council: &Council, head: Head, at: u64, next: Option<&Council>) -> Offer {
    let numbers = [head.sequence.0, head.length].map(u64::to_be_bytes);
    let state =
        Digest::of_parts(&[b"jurat/v1/pbft-net/snapshot\n", numbers.as_flattened(), head.content.as_bytes()]);
    let next = next.map(|next| *next.digest());
    let checkpoint = Checkpoint { sequence: Sequence(at), state: StateDigest(state), next };
    let signer = council.members().next().unwrap();
    let epoch = council.epoch().0.to_be_bytes();
    let mut body = [&epoch[..], council.digest().as_bytes(), &signer.0.to_be_bytes()].concat();
    checkpoint.layout(&mut body);
    let signature = checkpoint.domain().sign(&key(signer.0.into()), council.network(), &body);
    let certificate = CheckpointCertificate { checkpoint, signatures: vec![(signer, signature)] };
    Offer { head, certificate, links: Vec::new() }
}

#[tokio::test]
async fn a_replaced_council_vouches_only_for_the_snapshot_in_its_link() {
    let old = Harness::plan(1).await.cluster.first_council().clone();
    let change = Change::Replace { leave: ReplicaId(0), join: key(1).verifying_key() };
    let new = old.successor(&change, Sequence(40)).unwrap();
    let head = |sequence| Head::of(Sequence(sequence), b"state");
    let last = offer(&old, head(40), 40, Some(&new));
    let link = EpochLink { change, certificate: last.certificate.clone() };
    let known = EpochChain::verify(old.clone(), [link.clone()]).unwrap();
    let unaware = EpochChain::new(old.clone());
    assert_eq!(last.verify(&unaware), None);

    let cases = [
        (last, true),
        (offer(&new, head(40), 64, None), true),
        (offer(&new, head(64), 96, None), true),
        (offer(&new, head(96), 64, None), false),
        (offer(&new, head(32), 64, None), false),
        (offer(&old, head(64), 1, None), false),
        (offer(&old, head(64), 64, None), false),
        (offer(&old, head(32), 32, None), false),
        (offer(&old, head(40), 40, None), false),
        (offer(&old, Head::of(Sequence(40), b"other"), 40, Some(&new)), false),
    ];
    for (mut offer, is_valid) in cases {
        let expected = is_valid.then(|| known.clone());
        assert_eq!(offer.verify(&known), expected, "{offer:?}");
        offer.links.push(EntryBytes(link.encode().into()));
        assert_eq!(offer.verify(&unaware), expected, "{offer:?}");
    }
}

#[tokio::test]
async fn a_joining_node_rejects_the_offers_of_a_council_that_its_cluster_knows_to_have_ended() {
    let mut harness = Harness::start(1).await;
    let stolen = harness.disks[0].after_kill();
    harness.replace(&[0], 0, 1).await;
    let proof = harness.nodes[&1].commit(Update::Length).await.unwrap().proof;
    harness.cut_power(&[0, 1], Survivors::Nothing).await;

    // The founder's key continues another history, in which it admits node 2.
    harness.disks[0] = stolen;
    harness.open(&[0]).await;
    harness.append(0, 3).await;
    harness.nodes[&0].replace(key(0).verifying_key(), harness.members[2].clone()).await.unwrap();
    let (report, requests) = std::sync::mpsc::channel();
    harness.network.filter(move |_, _, frame| {
        if matches!(frame, Frame::FetchChunk(..)) {
            report.send(()).ok()?;
        }
        Some(vec![frame])
    });
    harness.cluster.learn(&proof).unwrap();
    harness.nodes.insert(2, harness.builder(2).join::<List>().await.unwrap());
    eventually("the offers", async || harness.count(2, Counter::InvalidFrames).await >= 2).await;
    assert_eq!((harness.status(2).await.role, requests.try_iter().count()), (Role::Joining, 0));
}
