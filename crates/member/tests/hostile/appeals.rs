//! A lane ends a view only at its member's cost, and neither floods nor rejoins give a member the lead.

use jurat_crypto::Digest;
use jurat_member::{
    CouncilChange, EntryBytes, Event, Frame, Limits, ProtocolVersion,
    internal::{Extension as _, LateLane},
};
use jurat_pbft::{Epoch, Message, ReplicaId, View};
use jurat_trust::RulesVersion;

use crate::hostile::{
    net::{Net, commitment},
    overload::{Clients, complain, entries, slow_net},
    support,
};

const HONEST: [u16; 3] = [0, 1, 3];

/// Member 2 floods the next backup in each view and complains, but appeals only to those that `told` makes of that backup.
fn siege(told: fn(u16) -> Vec<u16>) -> Net {
    let mut net = slow_net(2);
    let mut clients = Clients::default();
    for beat in 0..200 {
        let view = View(net.view());
        let backup = [1, 3, 3, 0][view.0 as usize % 4];
        net.hand_in(&[backup], &entries(15 * beat..15 * beat + 15));
        net.say(&HONEST, &Frame::Consensus(Message::Complaint(Epoch(0), view)));
        net.say(&told(backup), &Frame::Bulletins(LateLane(Epoch(0), view, ReplicaId(2)).wrap()));
        clients.beat(&mut net, 1, 4);
    }
    assert!(clients.longest_wait <= 1_500, "{} ms", clients.longest_wait);
    net
}

#[test]
fn a_flooder_that_hides_its_appeal_ends_no_view() {
    assert_eq!([siege(|_| Vec::new()).view(), siege(|backup| vec![backup]).view()], [0, 0]);
}

#[test]
fn all_members_charge_a_flooder_and_pass_it_over_although_it_tells_only_some() {
    let net = siege(|_| vec![1, 3]);
    assert_eq!((net.charged_views(), net.view()), (2, 3));
}

#[test]
fn appeals_without_a_late_lane_cost_nobody_anything() {
    let mut net = slow_net(3);
    let mut clients = Clients::default();
    for _ in 0..40 {
        complain(&mut net);
        clients.beat(&mut net, 2, 5);
    }
    assert_eq!((net.charged_views(), net.view()), (0, 0));
}

/// Member 3 gives an entry to two backups, and can't or won't appeal. The primary orders only filler.
#[test]
fn a_lane_whose_member_is_away_or_older_is_still_protected() {
    let member = ReplicaId(3);
    for event in [Event::Down, |member| Event::Speaks(member, ProtocolVersion::OLDEST)] {
        let mut net = slow_net(0);
        assert!(net.submit(3, &commitment(0)));
        net.cores.remove(&3);
        for id in [1, 2] {
            net.step(id, event(member));
        }
        for sequence in 1..=6 {
            let batch = net.propose(&[1, 2], sequence, &[commitment(sequence)]);
            net.commit(&[1, 2], sequence, &batch);
            net.run(500);
        }
        assert_eq!((net.view(), net.cores[&1].replica().charges(member)), (1, 1));
    }
}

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
