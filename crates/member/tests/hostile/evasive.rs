//! A hostile member gains no time by making the others doubt their own timers.

use std::collections::VecDeque;

use jurat_codec::EntryBytes;
use jurat_council::CouncilChange;
use jurat_crypto::Digest;
use jurat_member::{Event, Frame, Limits};
use jurat_pbft::{Message, ReplicaId};
use jurat_trust::RulesVersion;

use crate::hostile::{
    net::{Net, check, commitment},
    overload::entries,
    support,
};

/// Creates a council with batches of 8, whose primary is played.
fn council() -> Net {
    let mut limits = Limits::default();
    limits.consensus.max_batch_requests = 8;
    Net::with_genesis(&support::genesis(4).with_rules_version(RulesVersion::FOURTH), 0, 50, limits)
}

/// Returns the wait of an entry that is left out. The primary keeps member 3 a few batches behind, so that it
/// copies all the time, and member 2 from the sequence `swap` on.
fn wait_beside_lagging_backups(swap: u64) -> u64 {
    let mut net = council();
    let mut status = *net.cores[&1].replica().status_of(ReplicaId(2)).unwrap();

    let mut withheld = VecDeque::new();
    for sequence in 1..100 {
        if sequence == 10 {
            assert!(entries(0..3).iter().all(|entry| net.submit(1, entry)));
        }
        if net.is_logged(&commitment(2)) {
            return (sequence - 10) * 100;
        }

        let (voter, laggard) = if sequence < swap { (2, 3) } else { (3, 2) };
        status.executed.0 = sequence - 1;
        net.say(&[laggard], &Frame::Consensus(Message::Status(status)));
        while let Some((to, at, batch, bodies)) = withheld
            .pop_front_if(|(to, at, ..): &mut (u16, u64, _, Vec<_>)| *to == voter || *at + 6 <= sequence)
        {
            net.propose_batch(&[to], at, &batch);
            net.hand_in(&[to], &bodies);
            net.commit(&[to], at, &batch);
        }

        let bodies = entries(if sequence == 25 { 0..2 } else { 100 + sequence..101 + sequence });
        let batch = net.propose(&[1, voter], sequence, &bodies);
        net.commit(&[1, voter], sequence, &batch);
        withheld.push_back((laggard, sequence, batch, bodies));
        net.run(100);
    }
    u64::MAX
}

/// Returns the wait of an entry that is left out. The primary orders its own rejoin as its time runs out.
fn wait_across_a_rejoin(reconnects: bool) -> u64 {
    let rejoin_at = 30;
    let mut net = council();
    let history = net.cores[&1].history();
    let seat = history.seat(ReplicaId(0)).unwrap();
    let change = CouncilChange::to_rejoin(history, seat, &support::seed(1), Digest::of(&[0]), false);
    let change = check(vec![EntryBytes(change.to_entry().unwrap().encode().into())]);

    assert!(entries(0..3).iter().all(|entry| net.submit(2, entry)));
    for sequence in 1..100 {
        if net.is_logged(&commitment(2)) {
            return (sequence - 1) * 100;
        }
        if sequence == rejoin_at + 1 && reconnects {
            for member in 1..4 {
                net.step(member, Event::Down(ReplicaId(0)));
                net.step(member, Event::Up(ReplicaId(0)));
            }
        }

        let bodies = entries(if sequence == 15 { 0..2 } else { 100 + sequence..101 + sequence });
        if sequence <= rejoin_at {
            net.propose(&[1, 2, 3], sequence, if sequence == rejoin_at { &change } else { &bodies });
        }
        net.run(100);
    }
    u64::MAX
}

#[test]
fn keeping_the_backups_behind_in_turn_gains_no_time() {
    let wait = wait_beside_lagging_backups(40);
    assert!(wait <= 5_000, "{wait} ms");
}

#[test]
fn reconnecting_after_a_rejoin_gives_no_second_turn() {
    let waits = [false, true].map(wait_across_a_rejoin);
    assert!(waits.iter().all(|wait| *wait <= 4_000), "{waits:?} ms");
}
