//! A hostile member gains no time by making the others doubt their own timers.

use std::collections::VecDeque;

use jurat_crypto::Digest;
use jurat_member::{CouncilChange, EntryBytes, Event, Frame, Limits, ProtocolVersion};
use jurat_pbft::{Message, ReplicaId};
use jurat_trust::RulesVersion;

use crate::hostile::{
    net::{Net, check, commitment},
    overload::{complain, entries, slow_net},
    support,
};

/// Creates a council with batches of 8, whose primary is played.
fn council() -> Net {
    let mut limits = Limits::default();
    limits.consensus.max_batch_requests = 8;
    Net::with_genesis(&support::genesis(4).with_rules_version(RulesVersion::FOURTH), 0, 50, limits)
}

/// Returns the wait of an entry behind the head of its lane. The primary keeps member 3 a few batches behind, so that it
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

/// Returns the wait of an entry behind the head of its lane. The primary orders its own rejoin as its time runs out.
fn wait_across_a_rejoin(feigns_age: bool) -> u64 {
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
        if sequence == rejoin_at + 1 && feigns_age {
            for member in 1..4 {
                net.step(member, Event::Down(ReplicaId(0)));
                net.step(member, Event::Speaks(ReplicaId(0), ProtocolVersion::OLDEST));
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

/// Returns a council whose played primary is excused for the empty lane of member 2, and its next sequence.
pub(crate) fn council_after_an_overload() -> (Net, u64) {
    let mut net = slow_net(1);
    let mut burst = entries(1_000..1_600);
    assert!(burst.iter().all(|entry| net.submit(2, entry)));
    complain(&mut net);
    while net.view() == 0 {
        net.run(10);
        assert!(net.now < 10_000);
    }
    net.run(200);
    let mut sequence = net.begin_view();
    net.run(200);

    burst.retain(|entry| !net.is_logged(entry));
    for batch in burst.chunks(8) {
        net.propose(&[0, 2, 3], sequence, batch);
        net.run(75);
        sequence += 1;
    }
    assert_eq!(net.view(), 1);
    (net, sequence)
}

/// Returns the wait of 20 entries of member 2. An excused primary serves only the head of their lane, and keeps that
/// member `lag` batches behind.
fn wait_at_a_lagging_member(lag: usize) -> u64 {
    let (mut net, first) = council_after_an_overload();
    let mut status = *net.cores[&0].replica().status_of(ReplicaId(3)).unwrap();
    let victims = entries(0..20);
    let mut heads = victims.chunks(2);

    let mut withheld = VecDeque::new();
    for (beat, sequence) in (0..200).zip(first..) {
        if beat == 10 {
            assert!(victims.iter().all(|entry| net.submit(2, entry)));
        }
        if victims.iter().all(|entry| net.is_logged(entry)) {
            return (beat - 10) * 100;
        }

        let head = (beat > 10 && beat % 15 == 10).then(|| heads.next()).flatten();
        let bodies = head.map_or_else(|| vec![commitment(100 + beat)], <[_]>::to_vec);
        let batch = net.propose(&[0, 3], sequence, &bodies);
        net.commit(&[0, 3], sequence, &batch);
        withheld.push_back((sequence, batch, bodies));

        status.executed.0 = sequence - 1;
        net.say(&[2], &Frame::Consensus(Message::Status(status)));
        for (at, batch, bodies) in withheld.drain(..withheld.len().saturating_sub(lag)) {
            net.propose_batch(&[2], at, &batch);
            net.hand_in(&[2], &bodies);
            net.commit(&[2], at, &batch);
        }
        net.run(100);
    }
    u64::MAX
}

#[test]
fn an_excused_primary_gains_no_time_by_keeping_its_victim_behind() {
    let waits = [0, 6].map(wait_at_a_lagging_member);
    assert!(waits.iter().all(|wait| *wait <= 4_200), "{waits:?} ms");
}

#[test]
fn keeping_the_backups_behind_in_turn_gains_no_time() {
    let wait = wait_beside_lagging_backups(40);
    assert!(wait <= 4_000, "{wait} ms");
}

#[test]
fn feigning_age_after_a_rejoin_gives_no_second_turn() {
    let waits = [false, true].map(wait_across_a_rejoin);
    assert!(waits.iter().all(|wait| *wait <= 4_000), "{waits:?} ms");
}
