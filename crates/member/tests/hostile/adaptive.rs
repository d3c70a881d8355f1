//! A hostile member that knows the timers gains no time by floods, late views, rejoins or early proposals.

use jurat_codec::EntryBytes;
use jurat_council::CouncilChange;
use jurat_crypto::Digest;
use jurat_member::{Core, Event, Frame, Keys, Limits, Start};
use jurat_pbft::{BatchTime, Now, ReplicaId};
use jurat_trust::RulesVersion;

use crate::hostile::{
    ledger::MemoryLedger,
    net::{Net, START, attestation, commitment},
    ordering::small_limits,
    overload::{entries, slow_net},
    support,
};

#[test]
fn a_replaced_primary_does_not_regain_the_lead_by_rejoining() {
    let genesis = support::genesis(4).with_rules_version(RulesVersion::FOURTH);
    let mut net = Net::with_genesis(&genesis, 0, 50, Limits::default());
    assert!(net.submit(2, &commitment(0)));
    net.run(3_000);

    let history = net.cores[&1].history();
    let seat = history.seat(ReplicaId(0)).unwrap();
    let change = CouncilChange::to_rejoin(history, seat, &support::seed(1), Digest::of(&[0]), false);
    net.say(&[1, 2, 3], &Frame::Entries(vec![EntryBytes(change.to_entry().unwrap().encode().into())]));
    net.run(1_000);
    assert_eq!((net.cores[&1].history().epoch().0, net.view()), (1, 1));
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
    assert_eq!(relayed.filter_map(|(_, frame)| frame.entries()).flatten().count(), 8);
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
            Start::without_roll_call(now),
        )
        .unwrap();
        core.step(now, Event::Up(ReplicaId(2)));

        let frames = core.take_effects().frames;
        let own = frames.iter().map(|(_, frame)| if let Frame::Entries(own) = frame { own.len() } else { 0 });
        assert_eq!((own.sum::<usize>(), core.view().waiting_entries), (3, 102));
    }
}
