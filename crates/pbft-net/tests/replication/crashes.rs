//! Power cuts, failing disks and partitions.

use std::{path::Path, time::Duration};

use jurat_pbft::Message;
use jurat_pbft_net::{Counter, Error, MAX_UPDATE_BYTES, StopReason, wire::Frame};
use jurat_store::{Fault, Operation, Survivors, Vfs};
use tokio::{
    task::JoinSet,
    time::{Instant, timeout, timeout_at},
};

use crate::harness::{Harness, List, TIMEOUT, Update, eventually};

const ALL: [usize; 4] = [0, 1, 2, 3];

#[tokio::test]
async fn power_cuts_under_load_lose_no_acknowledged_update() {
    let mut harness = Harness::start(4).await;
    let victims: [&[usize]; 6] = [&ALL, &[0], &ALL, &[1, 2], &ALL, &ALL];
    for (victims, seed) in victims.into_iter().zip(0..) {
        let _load = harness.load();
        harness.progress(100).await;
        for index in ALL {
            assert!(harness.status(index).await.evidence.is_empty());
        }
        let survivors = if seed % 4 == 0 { Survivors::Nothing } else { Survivors::Scattered { seed } };
        harness.cut_power(victims, survivors).await;
        if victims.len() == 1 {
            harness.progress(40).await;
        }
        harness.open(victims).await;
    }
    harness.check().await.unwrap();
}

#[tokio::test]
async fn the_check_notices_disks_that_only_pretend_to_sync() {
    let mut harness = Harness::start(4).await;
    for disk in &harness.disks {
        disk.set_faults(|_| Some(Fault::SyncLost));
    }
    harness.append(0, 3).await;
    harness.cut_power(&ALL, Survivors::Nothing).await;
    harness.open(&ALL).await;
    assert!(harness.check().await.unwrap_err().contains("has lost"));
}

/// A single member has nobody to repair what it forgets.
#[tokio::test]
async fn a_power_cut_at_each_step_of_storing_a_snapshot_loses_nothing() {
    for seed in 0.. {
        assert!(seed < 500, "no snapshot is ever stored");
        let mut harness = Harness::start(1).await;
        harness.append(0, 31).await;
        let mut steps = 0..seed;
        harness.disks[0].set_faults(move |_| steps.next().is_none().then_some(Fault::PowerCut));
        harness.load().join_all().await;
        assert!(matches!(harness.nodes[&0].stopped().await, StopReason::Disk(_)));
        // Deleting the old snapshot is the last step.
        let is_complete =
            harness.disks[0].after_kill().file_len(Path::new("/data/snapshot-0")).unwrap().is_none();
        let survivors = if seed % 2 == 0 { Survivors::Nothing } else { Survivors::Scattered { seed } };
        harness.cut_power(&[0], survivors).await;
        harness.open(&[0]).await;
        harness.check().await.unwrap();
        if is_complete {
            break;
        }
    }
}

#[tokio::test]
async fn one_update_at_a_backup_replaces_a_dead_primary() {
    let mut harness = Harness::start(4).await;
    harness.cut_power(&[0], Survivors::Nothing).await;
    harness.append(2, 1).await;
    harness.check().await.unwrap();
}

#[tokio::test]
async fn a_minority_commits_nothing_and_catches_up_after_the_partition() {
    let mut harness = Harness::start(4).await;
    harness.check().await.unwrap();
    harness.network.partition(&[0]);
    let node = harness.nodes[&0].clone();
    let isolated = tokio::spawn(async move { node.commit(Update::Append(u64::MAX)).await });
    // The snapshot takes several chunks.
    harness.nodes[&1].commit(Update::Grow("x".repeat(300_000))).await.unwrap();
    harness.outrun(&[1, 2, 3]).await;
    assert!(!isolated.is_finished());
    assert_eq!(harness.nodes[&0].read_stale(|list| list.items.len()).await, Ok(0));

    harness.network.heal();
    assert!(matches!(isolated.await.unwrap(), Ok(_) | Err(Error::Skipped)));
    assert_ne!(harness.count(0, Counter::InstalledSnapshots).await, 0);
    // The installed state is durable, and the member's vote is needed from here on.
    harness.cut_power(&[0, 3], Survivors::Nothing).await;
    harness.open(&[0]).await;
    harness.check().await.unwrap();

    eventually("old snapshots are deleted", async || {
        let names = harness.disks[1].list(Path::new("/data")).unwrap();
        names.iter().filter(|name| name.starts_with("snapshot")).count() == 1
    })
    .await;
}

#[tokio::test]
async fn a_stalled_bundle_is_announced_again_but_not_sent_again() {
    let harness = Harness::start(4).await;
    // A member whose first status is lost counts as far behind, and gets no announcements.
    harness.append(1, 1).await;
    eventually("the first update at the primary", async || harness.status(0).await.applied >= 1).await;
    let (report, mut frames) = tokio::sync::mpsc::unbounded_channel();
    harness.network.filter(move |from, to, frame| {
        if (from, to) == (1, 0) {
            report.send(frame.clone()).ok()?;
        }
        Some(if matches!(frame, Frame::Consensus(_)) { vec![] } else { vec![frame] })
    });
    let node = harness.nodes[&1].clone();
    let commit = tokio::spawn(async move { node.commit(Update::Length).await });
    let mut copies = 0;
    let mut announcements = 0;
    let deadline = Instant::now() + TIMEOUT;
    while announcements < 4 {
        match timeout_at(deadline, frames.recv()).await.unwrap().unwrap() {
            Frame::Bundle(_) => copies += 1,
            Frame::Waiting(_) => announcements += 1,
            _ => {}
        }
    }
    assert_eq!(copies, 1);
    harness.network.heal();
    commit.await.unwrap().unwrap();
}

#[tokio::test]
async fn no_vote_leaves_before_it_is_durable() {
    let harness = Harness::start_with_steady_primary().await;
    // A read waits for the journal, so the next write is that of a vote.
    harness.nodes[&3].read_stale(|_| ()).await.unwrap();
    let (release, released) = std::sync::mpsc::channel::<()>();
    harness.disks[3].set_faults(move |_| released.recv().ok().map(|()| Fault::NoEffect));
    let (report, votes) = std::sync::mpsc::channel();
    harness.network.filter(move |from, _, frame| {
        if from == 3 && matches!(&frame, Frame::Consensus(message) if matches!(**message, Message::Vote(_))) {
            report.send(()).ok()?;
        }
        Some(vec![frame])
    });
    harness.append(0, 3).await;
    eventually("the member with the hanging disk", async || harness.status(3).await.applied >= 3).await;
    assert_eq!(votes.try_iter().count(), 0);
    release.send(()).unwrap();
    assert!(matches!(timeout(TIMEOUT, harness.nodes[&3].stopped()).await, Ok(StopReason::Disk(_))));
    assert_eq!(votes.try_iter().count(), 0);
}

#[tokio::test]
async fn a_member_that_sees_no_stable_checkpoint_still_compacts_its_journal() {
    let mut harness = Harness::start_with_steady_primary().await;
    harness.network.filter(|_, to, frame| {
        let is_checkpoint =
            |message: &Message| matches!(message, Message::Checkpoint(_) | Message::Stable(_));
        let is_lost = to == 3 && matches!(&frame, Frame::Consensus(message) if is_checkpoint(message));
        Some(if is_lost { vec![] } else { vec![frame] })
    });
    harness.append(3, 70).await;
    eventually("a stored snapshot", async || harness.status(3).await.snapshot == 64).await;
    harness.cut_power(&[3], Survivors::Nothing).await;
    harness.open(&[3]).await;
    harness.check().await.unwrap();
}

#[tokio::test]
async fn power_cuts_while_a_snapshot_is_installed_lose_nothing() {
    let mut harness = Harness::start(4).await;
    harness.cut_power(&[3], Survivors::Nothing).await;
    harness.outrun(&[0, 1, 2]).await;
    // The power fails at the first sync or rename after the download, then at the second, and so on.
    for seed in 0..5 {
        let mut has_begun = false;
        let mut steps = 0..seed;
        harness.disks[3].set_faults(move |step| {
            has_begun |=
                step.operation == Operation::Create && step.path.to_string_lossy().contains("snapshot");
            let counts = has_begun && !matches!(step.operation, Operation::Create | Operation::Write);
            (counts && steps.next().is_none()).then_some(Fault::PowerCut)
        });
        harness.open(&[3]).await;
        let stopped = timeout(TIMEOUT, harness.nodes[&3].stopped()).await;
        assert!(matches!(stopped, Ok(StopReason::Disk(_))));
        harness.cut_power(&[3], Survivors::Nothing).await;
    }
    harness.open(&[3]).await;
    harness.check().await.unwrap();
}

#[tokio::test]
async fn two_halves_stall_and_then_continue() {
    let harness = Harness::start(4).await;
    let _load = harness.load();
    harness.progress(20).await;
    harness.network.partition(&[0, 1]);
    assert!(timeout(Duration::from_secs(2), harness.nodes[&0].commit(Update::Length)).await.is_err());
    harness.network.heal();
    harness.progress(40).await;
    harness.check().await.unwrap();
}

#[tokio::test]
async fn a_node_without_a_quorum_times_out_and_bounds_its_queue() {
    let harness = Harness::plan(4).await;
    let node = harness.builder(0).timeout(Duration::from_millis(500)).create(List::default()).await.unwrap();
    let error = node.commit(Update::Length).await.unwrap_err();
    assert_eq!(error, Error::Timeout);
    assert!(error.is_outcome_unknown());

    let mut calls = JoinSet::new();
    for node in std::iter::repeat_n(node, 100) {
        calls.spawn(async move {
            node.commit(Update::Grow("x".repeat(MAX_UPDATE_BYTES - 12))).await.unwrap_err()
        });
    }
    assert!(timeout(TIMEOUT, calls.join_all()).await.unwrap().contains(&Error::Busy));
}
