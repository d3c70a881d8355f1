//! Limits, proofs, and the errors for mistakes of an application.

use std::{path::Path, sync::Arc};

use jurat_pbft_net::{
    Builder, Cluster, ClusterError, CouncilError, Error, MAX_UPDATE_BYTES, Member, Proof, ProofError,
    StartError, StopReason,
};
use jurat_store::Survivors;
use tokio::time::timeout;

use crate::harness::{Harness, List, TIMEOUT, Update, key};

#[tokio::test]
async fn the_largest_update_commits_and_larger_or_invalid_ones_are_refused() {
    let harness = Harness::start_direct().await;
    let node = &harness.nodes[&1];
    let sized = |bytes: usize| Update::Grow("x".repeat(bytes - 12));
    node.commit(sized(MAX_UPDATE_BYTES)).await.unwrap();
    assert_eq!(
        node.commit(sized(MAX_UPDATE_BYTES + 1)).await.unwrap_err(),
        Error::TooLarge(MAX_UPDATE_BYTES + 1)
    );
    assert_eq!(node.commit(Update::Forbidden).await.unwrap_err(), Error::Invalid);
}

#[tokio::test]
async fn equal_updates_are_distinct_and_each_has_its_own_proof() {
    let harness = Harness::start(4).await;
    let update = Update::Append(7);
    let commit = |index| harness.nodes[&index].commit(update.clone());
    let mut all: [_; 4] = tokio::try_join!(commit(0), commit(1), commit(1), commit(1)).unwrap().into();
    all.sort_by_key(|committed| committed.proof.verify(&harness.cluster, &update).unwrap());
    assert_eq!(all.each_ref().map(|committed| committed.output), [0, 1, 2, 3]);

    let proof = commit(2).await.unwrap().proof;
    assert_eq!(proof.verify(&harness.cluster, &Update::Append(8)), Err(ProofError::OtherUpdate));
    let other = Cluster::new("other", harness.members[..4].to_vec()).unwrap();
    assert!(matches!(proof.verify(&other, &update), Err(ProofError::Signatures(_))));
    let mut bytes = proof.to_bytes();
    assert_eq!(Proof::from_bytes(&bytes), Ok(proof));
    for at in 0..bytes.len() {
        bytes[at] ^= 1;
        assert!(Proof::from_bytes(&bytes).and_then(|proof| proof.verify(&harness.cluster, &update)).is_err());
        bytes[at] ^= 1;
    }
}

#[tokio::test]
async fn a_proof_holds_for_an_equal_update_with_another_encoding() {
    let harness = Harness::start(4).await;
    let [submitted, equal] = [(); 2].map(|()| Update::Unordered((0..100).collect()));
    assert_ne!(jurat_codec::encode(&submitted), jurat_codec::encode(&equal));
    let bytes = harness.nodes[&1].commit(submitted).await.unwrap().proof.to_bytes();
    let proof = Proof::from_bytes(&bytes).unwrap();
    let position = proof.verify(&harness.cluster, &equal).unwrap();
    assert_eq!(proof.verified_update(&harness.cluster), Ok((equal, position)));
    assert_eq!(proof.verified_update::<u8>(&harness.cluster), Err(ProofError::OtherUpdate));
}

#[tokio::test]
async fn a_member_with_another_state_stops_and_the_others_continue() {
    let mut harness = Harness::plan(4).await;
    for index in 0..3 {
        harness.nodes.insert(index, harness.builder(index).create(List::default()).await.unwrap());
    }
    harness.append(0, 33).await;
    let odd = harness.builder(3).create(List { ballast: "odd".into(), ..List::default() }).await.unwrap();
    assert_eq!(timeout(TIMEOUT, odd.stopped()).await, Ok(StopReason::NotDeterministic(32)));
    harness.check().await.unwrap();
}

#[tokio::test]
async fn members_that_all_differ_stop() {
    let harness = Harness::start_with_steady_primary().await;
    for index in 0..32 {
        harness.nodes[&(index % 4)].commit(Update::Random).await.unwrap();
    }
    for node in harness.nodes.values() {
        assert_eq!(timeout(TIMEOUT, node.stopped()).await, Ok(StopReason::NotDeterministic(32)));
    }
}

#[tokio::test]
async fn a_panic_stops_the_node_unless_it_is_a_readers() {
    let harness = Harness::start(1).await;
    let node = harness.nodes[&0].clone();
    assert!(tokio::spawn(async move { node.read_stale(|list| list.items[0]).await }).await.is_err());
    harness.append(0, 1).await;
    assert_eq!(
        harness.nodes[&0].commit(Update::Panic).await.unwrap_err(),
        Error::Stopped(StopReason::Panicked)
    );
}

#[tokio::test]
async fn wrong_clusters_keys_and_directories_are_refused() {
    let mut harness = Harness::start(1).await;
    for size in [0, 2, 3] {
        let error = Cluster::new("test", harness.members[..size].to_vec()).unwrap_err();
        assert!(matches!(error, ClusterError::Council(CouncilError::InsufficientPeers { .. })));
    }
    assert!(matches!(Member::new(key(0).verifying_key(), "localhost"), Err(ClusterError::Address(_))));
    assert!(matches!(harness.builder(1).create(List::default()).await, Err(StartError::NotAFounder)));
    let unplaced =
        Builder::new("/data", key(1), &harness.cluster).file_system(Arc::new(harness.disks[1].clone()));
    assert!(matches!(unplaced.join::<List>().await, Err(StartError::NoAddress)));
    assert!(matches!(harness.builder(0).open::<List>().await, Err(StartError::Listen { .. })));
    assert!(matches!(
        harness.builder(0).listen("127.0.0.1:0").open::<List>().await,
        Err(StartError::InUse(_))
    ));

    harness.cut_power(&[0], Survivors::Nothing).await;
    assert!(matches!(harness.builder(0).create(List::default()).await, Err(StartError::Exists(_))));
    harness.disks[1] = harness.disks[0].clone();
    assert!(matches!(harness.builder(1).open::<List>().await, Err(StartError::WrongDirectory(_))));
    assert!(harness.disks[0].damage(Path::new("/data/snapshot-0"), 0, b"x"));
    assert!(matches!(
        harness.builder(0).open::<List>().await,
        Err(StartError::Stopped(StopReason::Damaged(_)))
    ));
}
