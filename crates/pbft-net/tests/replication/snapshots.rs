//! Snapshots that are slow to take, to store or to download.

use std::{
    collections::BTreeMap,
    sync::mpsc,
    time::{Duration, Instant},
};

use jurat_crypto::Digest;
use jurat_pbft::{Message, Phase, Sequence};
use jurat_pbft_net::wire::{Frame, Head};
use jurat_store::{Operation, Survivors};

use crate::harness::{Harness, List, eventually};

#[test]
fn a_snapshot_is_hashed_in_the_documented_pieces() {
    let [first, second] = [1, 2].map(|byte| vec![byte; 8 << 20]);
    let cases: [&[&[u8]]; 3] = [&[b"short"], &[&first, b""], &[&first, &second, b"rest"]];
    for pieces in cases {
        let digests: Vec<_> = pieces.iter().flat_map(|piece| *Digest::of(piece).as_bytes()).collect();
        assert_eq!(Head::of(Sequence(0), &pieces.concat()).content, Digest::of(&digests));
    }
}

#[tokio::test]
async fn a_member_sends_its_vote_before_it_pauses_for_a_snapshot() {
    let mut harness = Harness::start_with_steady_primary().await;
    harness.cut_power(&[3], Survivors::Nothing).await;
    harness.append(2, 31).await;
    let (resume, pause) = mpsc::channel();
    harness.nodes[&2].read_stale(|list| list.pause.set(Some(pause))).await.unwrap();

    // Member 2 receives the Prepare after both Commits, so it votes and executes in one step.
    let mut votes = BTreeMap::new();
    harness.network.filter(move |from, to, frame| {
        if let (2, Frame::Consensus(message)) = (to, &frame)
            && let Message::Vote(vote) = &**message
            && vote.statement.sequence.0 == 32
        {
            votes.insert((vote.statement.phase == Phase::Prepare, from), frame.clone());
            return Some(if votes.len() == 3 { votes.values().cloned().collect() } else { Vec::new() });
        }
        Some(vec![frame])
    });
    harness.append(0, 1).await;
    drop(resume);
    harness.check().await.unwrap();
}

#[tokio::test]
async fn a_large_snapshot_is_synced_in_parts() {
    let mut harness = Harness::plan(1).await;
    let (report, syncs) = mpsc::channel();
    harness.disks[0].set_faults(move |step| {
        if step.operation == Operation::Sync && step.path.ends_with("snapshot-0") {
            report.send(()).unwrap();
        }
        None
    });
    let large = List { ballast: "x".repeat(5 << 20), ..List::default() };
    harness.nodes.insert(0, harness.builder(0).create(large).await.unwrap());
    assert_eq!(syncs.try_iter().count(), 2);
    harness.cut_power(&[0], Survivors::Nothing).await;
    harness.open(&[0]).await;
    assert_eq!(harness.nodes[&0].read_stale(|list| list.ballast.len()).await, Ok(5 << 20));
}

#[tokio::test]
async fn a_slow_download_from_the_only_source_completes() {
    // This exceeds the first timeout.
    const DELAY: Duration = Duration::from_secs(4);
    let mut harness = Harness::start(4).await;
    harness.cut_power(&[3], Survivors::Nothing).await;
    harness.outrun(&[0]).await;
    harness.cut_power(&[1, 2], Survivors::Nothing).await;
    let mut delayed = None;
    harness.network.filter(move |from, _, frame| {
        if matches!(frame, Frame::Chunk(..)) {
            delayed = Some((Instant::now(), frame));
            return Some(Vec::new());
        }
        let due = delayed.take_if(|(since, _)| from == 0 && since.elapsed() > DELAY);
        Some(due.map(|(_, chunk)| chunk).into_iter().chain([frame]).collect())
    });
    harness.open(&[3]).await;
    eventually("the snapshot", async || harness.status(3).await.snapshot > 0).await;
}

#[tokio::test]
async fn a_member_votes_after_installing_a_snapshot_that_is_older_than_its_certificate() {
    let mut harness = Harness::plan(4).await;
    // A state of this size has a snapshot at every second checkpoint, and the journal fills after the checkpoint between.
    let initial = || List { ballast: "x".repeat(450_000), ..List::default() };
    for index in 0..3 {
        let builder = harness.builder(index).journal_bytes(1_400_000);
        harness.nodes.insert(index, builder.create(initial()).await.unwrap());
    }
    harness.outrun(&[0, 1, 2]).await;
    let (report, offers) = mpsc::channel();
    harness.network.filter(move |_, _, frame| {
        if let Frame::Offer(Some(offer)) = &frame {
            report.send(offer.clone()).ok()?;
        }
        Some(vec![frame])
    });
    harness.cut_power(&[0], Survivors::Nothing).await;
    harness.nodes.insert(3, harness.builder(3).create(initial()).await.unwrap());
    harness.check().await.unwrap();
    assert!(offers.try_iter().any(|offer| offer.head.sequence < offer.certificate.sequence()));

    harness.cut_power(&[1, 2, 3], Survivors::Nothing).await;
    harness.open(&[1, 2, 3]).await;
    harness.check().await.unwrap();
}
