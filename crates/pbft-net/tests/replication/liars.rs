//! A member that lies. The proxies change its frames, and sign with its key.

use std::{
    collections::BTreeMap,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use jurat_codec::EntryBytes;
use jurat_pbft::{Batch, Council, Message, ReplicaId, Sequence, Signed, Statement, Vote};
use jurat_pbft_net::{
    Counter,
    wire::{Bundle, Frame, Operation},
};
use jurat_store::{Survivors, Vfs};
use tokio::time::timeout;

use crate::harness::{Harness, TIMEOUT, Update, eventually, key};

/// The first primary.
const LIAR: usize = 0;

fn bundle(council: &Council, origin: u16, counter: u128, update: &Update) -> Frame {
    let operation = Operation::Update(&jurat_codec::encode(update)).encode();
    Frame::Bundle(Bundle::sign(&key(LIAR), council.network(), ReplicaId(origin), counter, &[operation]))
}

/// Returns a proposal of another batch for the slot of `vote`.
fn propose(council: &Council, vote: &Signed<Vote>, batch: Batch) -> Frame {
    let statement = Vote { batch: batch.digest(), ..vote.statement };
    let epoch = council.epoch().0.to_be_bytes();
    let mut body = [&epoch[..], council.digest().as_bytes(), &vote.signer.0.to_be_bytes()].concat();
    statement.layout(&mut body);
    let signature = statement.domain().sign(&key(LIAR), council.network(), &body);
    Frame::Consensus(Box::new(Message::PrePrepare(
        Signed { signer: vote.signer, statement, signature },
        batch,
    )))
}

#[tokio::test]
async fn an_equivocating_primary_is_exposed_and_splits_nothing() {
    let harness = Harness::start_with_steady_primary().await;
    let council = harness.cluster.first_council().clone();
    harness.network.filter(move |from, to, frame| {
        if let (LIAR, 1, Frame::Consensus(message)) = (from, to, &frame)
            && let Message::PrePrepare(vote, batch) = &**message
        {
            let mut other = batch.clone();
            other.time.0 += 1;
            other.requests.reverse();
            return Some(vec![propose(&council, vote, other), frame]);
        }
        Some(vec![frame])
    });
    let load = harness.load();
    harness.progress(100).await;
    eventually("evidence", async || !harness.status(1).await.evidence.is_empty()).await;
    drop(load);
    assert_eq!(harness.status(1).await.evidence[0].0, harness.members[LIAR].key());
    harness.check().await.unwrap();
}

#[tokio::test]
async fn bundles_that_a_primary_orders_again_are_applied_once() {
    let harness = Harness::start_with_steady_primary().await;
    let council = harness.cluster.first_council().clone();
    let replays = Arc::new(AtomicU64::new(0));
    let counted = replays.clone();
    let mut proposed = BTreeMap::new();
    harness.network.filter(move |from, _, frame| {
        if let (LIAR, Frame::Consensus(message)) = (from, &frame)
            && let Message::PrePrepare(vote, batch) = &**message
        {
            let sequence = vote.statement.sequence.0;
            proposed.insert(sequence, batch.requests.clone());
            if let Some(earlier) = proposed.get(&(sequence / 2)) {
                counted.fetch_add(1, Ordering::Relaxed);
                let requests = [&earlier[..], &batch.requests].concat();
                return Some(vec![propose(&council, vote, Batch { time: batch.time, requests })]);
            }
        }
        Some(vec![frame])
    });
    harness.append(1, 10).await;
    assert_ne!(replays.load(Ordering::Relaxed), 0);
    harness.check().await.unwrap();
}

#[tokio::test]
async fn forged_invalid_and_conflicting_bundles_harm_no_other_member() {
    let mut harness = Harness::start(4).await;
    let council = harness.cluster.first_council().clone();
    let mut turns = [0; 4];
    harness.network.filter(move |from, to, frame| {
        if from != LIAR || !matches!(frame, Frame::FetchOffer(_)) {
            return Some(vec![frame]);
        }
        turns[to] += 1;
        let invalid = match turns[to] % 4 {
            // If this were applied, it would use up all counters of member 1.
            0 | 1 => bundle(&council, 1, u128::MAX, &Update::Length),
            _ => bundle(&council, 0, 1, &Update::Forbidden),
        };
        Some(vec![
            bundle(&council, 0, 2 << 64, &Update::Grow(to.to_string())),
            invalid,
            Frame::KeyReused,
            frame,
        ])
    });
    for index in 1..4 {
        eventually("the lies", async || harness.count(index, Counter::InvalidFrames).await >= 2).await;
    }
    let node = harness.nodes[&1].clone();
    let ballast = async || node.read_stale(|list| list.ballast.len()).await.unwrap();
    eventually("a bundle that only backups received", async || ballast().await > 0).await;
    harness.append(1, 5).await;
    harness.nodes.remove(&LIAR);
    harness.check().await.unwrap();
    assert_eq!(ballast().await, 1);
}

#[tokio::test]
async fn a_flood_of_invalid_bundles_is_dropped_unchecked_for_a_while() {
    let harness = Harness::start_with_steady_primary().await;
    let invalid = |counter| bundle(harness.cluster.first_council(), 0, counter, &Update::Forbidden);
    let mut floods = vec![(0..100).map(invalid).collect::<Vec<_>>(); 4];
    harness.network.filter(move |from, to, frame| {
        let mut frames = if from == LIAR { std::mem::take(&mut floods[to]) } else { Vec::new() };
        frames.push(frame);
        Some(frames)
    });
    // This bundle follows the flood, so it commits only because the penalty ends.
    harness.append(LIAR, 1).await;
    let checked = async || harness.count(1, Counter::InvalidFrames).await;
    eventually("the flood", async || {
        checked().await + harness.count(1, Counter::DroppedBundles).await >= 100
    })
    .await;
    assert!((1..50).contains(&checked().await));
}

#[tokio::test]
async fn a_proposal_of_all_earlier_bundles_adds_only_one_batch_to_the_journal() {
    // The third of these exceeds a batch.
    const BYTES: usize = 350_000;
    const BUNDLES: usize = 6;
    let harness = Harness::start_with_steady_primary().await;
    let council = harness.cluster.first_council().clone();
    let mut proposed = BTreeMap::new();
    harness.network.filter(move |from, to, frame| {
        if let (LIAR, 1, Frame::Consensus(message)) = (from, to, &frame)
            && let Message::PrePrepare(vote, batch) = &**message
        {
            if vote.statement.sequence.0 > BUNDLES as u64 {
                let requests = proposed.values().copied().collect();
                return Some(vec![propose(&council, vote, Batch { time: batch.time, requests })]);
            }
            proposed.insert(vote.statement.sequence, batch.requests[0]);
        }
        Some(vec![frame])
    });
    for _ in 0..BUNDLES {
        harness.nodes[&1].commit(Update::Grow("x".repeat(BYTES))).await.unwrap();
    }
    harness.append(1, 1).await;

    let disk = &harness.disks[1];
    let folder = Path::new("/data/journal");
    let read = |name: String| disk.read(&folder.join(name), 1 << 30).unwrap();
    let journal = disk.list(folder).unwrap().into_iter().flat_map(read);
    let copies = journal.filter(|byte| *byte == b'x').count() / BYTES;
    assert!((BUNDLES..=BUNDLES + 3).contains(&copies), "{copies}");
}

#[tokio::test]
async fn false_snapshots_are_rejected() {
    let mut harness = Harness::start(4).await;
    harness.cut_power(&[3], Survivors::Nothing).await;
    harness.outrun(&[0, 1, 2]).await;
    let mut offers = 0;
    harness.network.filter(move |from, _, frame| {
        Some(vec![match (from, frame) {
            (LIAR, Frame::Offer(Some(mut offer))) => {
                offers += 1;
                offer.head.length += offers % 2;
                Frame::Offer(Some(offer))
            }
            (LIAR, Frame::Chunk(sequence, offset, bytes)) => {
                let mut bytes = bytes.0.to_vec();
                bytes[8] ^= 1;
                Frame::Chunk(sequence, offset, EntryBytes(bytes.into()))
            }
            // The honest members hold back until the liar has told both lies.
            (_, Frame::Offer(_)) if offers < 2 => Frame::Offer(None),
            (_, frame) => frame,
        }])
    });
    harness.open(&[3]).await;
    harness.check().await.unwrap();
    assert_ne!(harness.count(3, Counter::InvalidFrames).await, 0);
}

#[tokio::test]
async fn a_certificate_that_only_the_liar_had_spreads_with_its_snapshot() {
    let mut harness = Harness::start_with_steady_primary().await;
    harness.cut_power(&[2], Survivors::Nothing).await;
    // Member 3 lies here: it withholds its checkpoints, so 0 and 1 fill their window. Member 2 reaches only the liar.
    harness.network.filter(|from, to, frame| match (from, to, &frame) {
        (0 | 1, 2, _) | (2, 0 | 1, _) => None,
        (3, _, Frame::Consensus(message))
            if matches!(**message, Message::Checkpoint(_) | Message::Stable(_)) =>
        {
            Some(vec![])
        }
        _ => Some(vec![frame]),
    });
    harness.append(0, 128).await;
    eventually("the liar's snapshot", async || harness.status(3).await.snapshot == 128).await;
    harness.open(&[2]).await;
    eventually("its installation", async || harness.status(2).await.applied == 128).await;
    harness.cut_power(&[3], Survivors::Nothing).await;
    harness.network.heal();
    harness.check().await.unwrap();
}

#[tokio::test]
async fn a_replaced_key_is_served_nothing_new() {
    let mut harness = Harness::start(1).await;
    harness.replace(&[0], 0, 1).await;
    harness.append(1, 3).await;
    harness.cut_power(&[0], Survivors::Nothing).await;
    let (report, mut responses) = tokio::sync::mpsc::unbounded_channel();
    harness.network.filter(move |from, _, frame| {
        if from != LIAR {
            report.send(frame.clone()).ok()?;
            return Some(vec![frame]);
        }
        let batches = Frame::Consensus(Box::new(Message::FetchDecided(Sequence(2), Sequence(4))));
        let requests = vec![[Frame::FetchOffer(None), batches]; 4].concat();
        Some([vec![frame], requests].concat())
    });
    harness.open(&[0]).await;
    // Each response to the request for batches begins with the link.
    let mut links = 0;
    while links < 4 {
        let frame = timeout(TIMEOUT, responses.recv()).await.unwrap().unwrap();
        assert!(matches!(frame, Frame::Consensus(_)), "{frame:?}");
        links +=
            usize::from(matches!(frame, Frame::Consensus(message) if matches!(*message, Message::Epoch(_))));
    }
}
