//! A hostile member that knows the timers gains no time by floods, late views, rejoins or early proposals.

use jurat_crypto::Digest;
use jurat_member::{Core, CouncilChange, EntryBytes, Event, Frame, Keys, Limits, internal::entries_in};
use jurat_pbft::{BatchTime, Now, ReplicaId};
use jurat_trust::RulesVersion;

use crate::hostile::{
    ledger::MemoryLedger,
    net::{Net, START, attestation, commitment},
    ordering::small_limits,
    overload::{Clients, complain, entries, slow_net},
    support,
};

/// Fills the played member's lane everywhere, and the relayed lane of one backup.
pub(crate) fn flood(net: &mut Net) {
    net.hand_in(&[2], &entries(10_000..10_500));
    net.hand_in(&[0, 1, 2, 3], &entries(20_000..21_000));
}

/// A late lane would give a hostile successor an excuse.
#[test]
fn a_flood_makes_no_honest_primary_late_with_a_busy_member() {
    let mut net = slow_net(3);
    let mut clients = Clients::default();
    flood(&mut net);
    for _ in 0..100 {
        clients.beat(&mut net, 2, 7);
    }
    assert!(clients.longest_wait <= 1_800, "{} ms", clients.longest_wait);
}

/// The primary serves just enough to build the longest backlog, and floods its successor.
#[test]
fn a_backlog_is_cleared_in_time_under_a_flood() {
    for served in [1, 2] {
        let mut net = slow_net(0);
        let mut clients = Clients::default();
        let mut next = 0;
        while net.view() == 0 {
            assert!(net.now < 20_000);
            clients.beat(&mut net, 2, 5);
            let first = 1_000_000 + next * served;
            next += 1;
            net.propose(&[1, 2, 3], next, &entries(first..first + served));
        }

        flood(&mut net);
        for _ in 0..60 {
            clients.beat(&mut net, 2, 5);
        }
        assert!(clients.longest_wait <= 5_000, "{served} a batch: {} ms", clients.longest_wait);
    }
}

/// Returns the longest wait at half of the council's rate. The primary serves only the head of member 2's lane, in
/// small batches, and floods its successor from the beat `floods_at` on. In the next view, the clients use `refuges`.
fn wait_when_clients_move(floods_at: u64, refuges: &[u16]) -> u64 {
    let mut limits = small_limits();
    limits.consensus.max_batch_requests = 18;
    let mut net = Net::with_limits(0, 50, limits);
    let mut clients = Clients::default();
    for beat in 0..120 {
        if beat == floods_at {
            net.hand_in(&[1], &entries(20_000..21_000));
        }
        if beat == 33 {
            net.hand_in(&[2], &entries(10_000..10_200));
        }
        if net.view() == 0 {
            let batch = if beat == 18 { 1_000_000..1_000_005 } else { beat..beat + 1 };
            net.propose(&[1, 2, 3], beat + 1, &entries(batch));
        }
        let member = if net.view() == 0 { 2 } else { refuges[beat as usize % refuges.len()] };
        clients.beat(&mut net, member, 12);
    }
    clients.longest_wait
}

#[test]
fn a_backlog_is_cleared_in_time_although_its_clients_move() {
    let waits = [(10, &[1, 3][..]), (33, &[3])].map(|(at, to)| wait_when_clients_move(at, to));
    assert!(waits.iter().all(|wait| *wait <= 5_000), "{waits:?} ms");
}

#[test]
fn a_member_refuses_clients_while_one_turn_could_not_clear_its_backlog() {
    let mut net = slow_net(3);
    net.cores.remove(&0);
    assert!(entries(0..20).iter().all(|entry| net.submit(2, entry)));
    net.run(1_400);
    assert!(net.submit(2, &commitment(20)));
    net.run(300);
    assert!(!net.submit(2, &commitment(21)));
}

#[test]
fn serving_only_the_head_of_a_lane_keeps_a_primary_for_three_and_a_half_seconds() {
    let mut net = slow_net(0);
    assert!(entries(0..8).iter().all(|entry| net.submit(2, entry)));
    for sequence in 1..=7 {
        let batch = if sequence == 4 { 0..2 } else { 100 + sequence..101 + sequence };
        net.propose(&[1, 2, 3], sequence, &entries(batch));
        net.run(500);
    }
    assert_eq!(net.view(), 1);
}

#[test]
fn a_late_new_view_counts_towards_its_primarys_turn() {
    for delay in [200, 1_000, 1_800] {
        let mut net = slow_net(1);
        flood(&mut net);
        complain(&mut net);
        while net.view() == 0 {
            net.run(10);
            assert!(net.now < 10_000);
        }

        let entry = commitment(0);
        assert!(net.submit(3, &entry));
        net.run(delay);
        net.begin_view();
        net.run(3_200 - delay);
        assert!(net.is_logged(&entry), "{delay} ms late{}", net.describe());
    }
}

/// The primary of view 0 orders filler, and then its own rejoin just before its time is up.
#[test]
fn a_rejoin_gives_no_second_turn() {
    let genesis = support::genesis(4).with_rules_version(RulesVersion::FOURTH);
    let mut net = Net::with_genesis(&genesis, 0, 50, Limits::default());
    let history = net.cores[&1].history();
    let seat = history.seat(ReplicaId(0)).unwrap();
    let change = CouncilChange::to_rejoin(history, seat, &support::seed(1), Digest::of(&[0]), false);
    let change = crate::hostile::net::check(vec![EntryBytes(change.to_entry().unwrap().encode().into())]);

    assert!(net.submit(2, &commitment(0)));
    for sequence in 1..=3 {
        net.propose(&[1, 2, 3], sequence, &[commitment(sequence)]);
        net.run(600);
    }
    net.propose(&[1, 2, 3], 4, &change);
    net.run(900);
    assert_eq!(net.cores[&1].history().epoch().0, 1);
    assert!(net.is_logged(&commitment(0)), "{}", net.describe());
}

/// The next primary first sees the entry in a proposal that stays open, behind a flood.
#[test]
fn an_early_proposal_takes_no_entry_out_of_its_submitters_lane() {
    for entry in [attestation(0, 0), commitment(0)] {
        for has_body in [true, false] {
            let mut net = slow_net(0);
            net.hand_in(&[1], &entries(1..1_000));
            let propose = if has_body { Net::propose } else { Net::propose_without_bodies };
            propose(&mut net, &[1], 1, std::slice::from_ref(&entry));
            net.run(10);
            assert!(net.submit(2, &entry));
            net.run(100);

            // Without the submitter's later copies, the entry must keep the place that it has.
            net.gets_no_entries = Some(1);
            net.run(2_500);
            assert!(net.is_logged(&entry), "{has_body}{}", net.describe());
        }
    }
}

#[test]
fn supplied_entries_do_not_count_as_those_of_the_supplier() {
    let mut net = slow_net(0);
    let filler = entries(0..8);
    net.propose(&[2], 1, &filler);
    net.run(60);

    let now = Now { elapsed: net.now, wall: BatchTime(START + net.now) };
    let fetch = Frame::FetchEntries(filler.iter().map(|entry| *entry.leaf()).collect());
    let core = net.cores.get_mut(&2).unwrap();
    core.step(now, Event::Frame(ReplicaId(1), fetch));
    let frames = core.take_effects().frames;
    let relayed = frames.iter().filter(|(_, frame)| !matches!(frame, Frame::Entries(_)));
    assert_eq!(relayed.filter_map(|(_, frame)| entries_in(frame)).flatten().count(), 8);
}

#[test]
fn a_restart_keeps_a_flood_apart_from_the_entries_of_clients() {
    let mut net = slow_net(0);
    net.hand_in(&[1], &entries(0..100));
    net.run(60);
    assert!(entries(99..102).iter().all(|entry| net.submit(1, entry)));

    for journal in [net.journal.clone(), net.cores[&1].live_records()] {
        let keys = Keys { seed: support::seed(2) };
        let now = Now::default();
        let mut core = Core::recover(
            support::genesis(4),
            small_limits(),
            &keys,
            MemoryLedger::new(),
            None,
            journal,
            now,
        )
        .unwrap();
        core.step(now, Event::Up(ReplicaId(2)));

        let frames = core.take_effects().frames;
        let own = frames.iter().map(|(_, frame)| if let Frame::Entries(own) = frame { own.len() } else { 0 });
        assert_eq!((own.sum::<usize>(), core.view().waiting_entries), (3, 102));
    }
}
