//! A hostile backup tries to end an honest primary's view before its term is over.

use jurat_codec::EntryBytes;
use jurat_council::CouncilChange;
use jurat_crypto::Digest;
use jurat_member::{Event, Frame, Limits};
use jurat_pbft::ReplicaId;
use jurat_trust::RulesVersion;

use crate::hostile::{
    net::{Net, commitment},
    overload::{complain, entries},
    support,
};

/// The backup passes the entry on before its timeout.
#[test]
fn an_entry_for_one_backup_ends_no_view() {
    let mut net = Net::new(3, 100);
    for number in 0..4 {
        let backup = (net.view() as u16 % 4 + 1) % 3;
        complain(&mut net);
        net.hand_in(&[backup], &[commitment(number)]);
        net.run(10_000);
        assert!(net.submit(0, &commitment(100 + number)));
        net.run(5_000);
        assert!(net.is_logged(&commitment(number)));
    }
    assert_eq!(net.view(), 0, "{}", net.describe());
}

/// Copies reach the check together once their sender has more entries there than are remembered.
#[test]
fn copies_of_a_proposed_commitment_cost_the_primary_nothing() {
    let mut net = Net::with_limits(3, 50, Limits { max_waiting_entries: 8_000, ..Limits::default() });
    complain(&mut net);
    net.hand_in(&[0], &entries(0..1_500));
    net.run(140);
    for number in 0..6 {
        let entries = vec![commitment(number); 4_096];
        net.step(1, Event::Checked { from: ReplicaId(3), refused: 0, entries });
    }
    net.run(3_000);
    assert_eq!((net.view(), net.cores[&1].counters().overflowed_commitments), (0, 0));
}

/// Member 3 gives another member 16 different requests to rejoin.
fn ask_to_rejoin(net: &mut Net, to: u16) {
    let history = net.cores[&to].history();
    let seat = history.seat(ReplicaId(3)).unwrap();
    let requests = (0..16).map(|number| {
        let nonce = Digest::of(&[history.epoch().0 as u8, to as u8, number]);
        let change = CouncilChange::to_rejoin(history, seat, &support::seed(4), nonce, false);
        EntryBytes(change.to_entry().unwrap().encode().into())
    });
    let frame = Frame::Entries(requests.collect());
    net.say(&[to], &frame);
}

/// The requests reach the primary by three ways, while it collects one batch.
#[test]
fn many_requests_to_rejoin_end_no_view() {
    let genesis = support::genesis(4).with_rules_version(RulesVersion::FOURTH);
    let mut net = Net::with_genesis(&genesis, 3, 50, Limits::default());
    for round in 0..3 {
        complain(&mut net);
        ask_to_rejoin(&mut net, 1);
        ask_to_rejoin(&mut net, 2);
        net.run(440);
        net.hand_in(&[0, 1, 2], &[commitment(round)]);
        net.run(5);
        ask_to_rejoin(&mut net, 0);
        net.run(6_555);
    }
    assert_eq!((net.cores[&1].history().epoch().0, net.view()), (3, 0));
}
