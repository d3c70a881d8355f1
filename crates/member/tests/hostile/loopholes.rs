//! A hostile primary finds no entry that nobody times: not after restarts, late views or changes of the council.

use jurat_codec::EntryBytes;
use jurat_council::CouncilChange;
use jurat_member::{CheckedEntry, Frame, Limits};
use jurat_pbft::{Epoch, Message, ReplicaId, View};
use jurat_trust::RulesVersion;

use crate::hostile::{
    net::{Net, check, commitment},
    ordering::small_limits,
    overload::entries,
    support,
};

fn limits() -> Limits {
    let mut limits = small_limits();
    limits.consensus.max_batch_requests = 8;
    limits
}

fn council(size: u8) -> Net {
    Net::with_genesis(&support::genesis(size).with_rules_version(RulesVersion::FOURTH), 0, 50, limits())
}

fn honest(net: &Net) -> Vec<u16> {
    net.cores.keys().copied().collect()
}

fn entry_of(change: &CouncilChange) -> Vec<CheckedEntry> {
    check(vec![EntryBytes(change.to_entry().unwrap().encode().into())])
}

fn removal(net: &Net, member: u16, signers: usize) -> Vec<CheckedEntry> {
    let history = net.cores[&2].history();
    entry_of(&support::signed(history, support::leave(history, member), signers))
}

/// The primary orders filler from a sequence on, and two of the `served` entries every 1.5 s. Returns the time until it
/// is replaced, or 15 s.
fn censor(net: &mut Net, first: u64, served: &[CheckedEntry]) -> u64 {
    let began = net.now;
    let mut served = served.chunks(2);
    for beat in 0..60 {
        let filler = [commitment(1_000_000 + net.now)];
        let batch = (beat % 6 == 4).then(|| served.next()).flatten().unwrap_or(&filler);
        net.propose(&honest(net), first + beat, batch);
        net.run(250);
        if net.view() != net.played_view {
            break;
        }
    }
    net.now - began
}

/// Creates a council of five that has called for view 1, whose primary is played.
fn council_in_view_1() -> Net {
    let mut net = Net::with_genesis(&support::genesis(5), 1, 50, limits());
    for member in [4, 1] {
        net.played = member;
        net.say(&[0, 2, 3], &Frame::Consensus(Message::Complaint(Epoch(0), View(0))));
    }
    net.run(200);
    assert_eq!(net.view(), 1);
    net
}

#[test]
fn a_restarted_member_times_the_entries_that_it_accepted() {
    let mut net = council(4);
    let victims = entries(0..20);
    assert!(victims.iter().all(|entry| net.submit(1, entry)));
    net.restart(limits());
    let turn = censor(&mut net, 1, &victims);
    assert!(turn <= 4_500, "{turn} ms");
}

#[test]
fn a_primary_cannot_bury_its_removal_under_a_copy_with_other_signatures() {
    for told in [&[1, 2, 3, 4][..], &[1, 3, 4]] {
        let mut net = council(5);
        net.hand_in(told, &removal(&net, 0, 5));
        net.run(100);
        assert!(net.submit(2, &removal(&net, 0, 4)[0]));
        let turn = censor(&mut net, 1, &[]);
        net.run(1_000);
        assert!(turn <= 4_500 && net.cores[&1].history().epoch().0 == 1, "{turn} ms");
    }
}

#[test]
fn a_primary_that_stays_through_a_change_of_the_council_gets_no_second_turn() {
    let mut net = council(5);
    let victims = entries(0..20);
    assert!(victims.iter().all(|entry| net.submit(1, entry)));
    let began = net.now;
    for (sequence, batch) in (1..=6).zip(victims.chunks(1)) {
        net.propose(&honest(&net), sequence, batch);
        net.run(480);
    }
    net.propose(&honest(&net), 7, &removal(&net, 4, 4));
    net.run(250);
    net.cores.remove(&4);
    net.follow_epoch();
    assert_eq!(net.cores[&1].history().epoch().0, 1);

    censor(&mut net, 8, &victims[6..]);
    assert!(net.now - began <= 4_500, "{} ms", net.now - began);
}

#[test]
fn a_late_new_view_counts_towards_its_primarys_term() {
    for delay in [0, 750] {
        let mut net = council_in_view_1();
        assert!(net.submit(3, &commitment(0)));
        net.run(delay);
        let first = net.begin_view();
        assert_eq!(delay + censor(&mut net, first, &[]), 4_250);
    }
}

#[test]
fn a_change_of_membership_keeps_the_primary_or_leads_to_its_successor() {
    for (removed, primary) in [(4, 1), (0, 1), (1, 2)] {
        let mut net = council(5);
        assert!(net.submit(2, &commitment(0)));
        net.run(3_000);
        assert!(net.submit(2, &removal(&net, removed, 4)[0]));
        net.run(1_000);
        let replica = net.cores[&2].replica();
        assert_eq!((replica.council().epoch().0, replica.primary()), (1, ReplicaId(primary)));
    }
}

/// Member 1 throttles a lane, orders a change at the last moment, and is late to begin its view in the next epoch.
#[test]
fn a_slow_primary_gains_no_time_on_the_way_back_to_its_view() {
    for beats in [1, 6] {
        let mut net = council_in_view_1();
        net.begin_view();
        net.run(100);

        let victims = entries(0..20);
        assert!(victims.iter().all(|entry| net.submit(3, entry)));
        let began = net.now;
        for (sequence, batch) in (1..=beats).zip(victims.chunks(1)) {
            net.propose(&honest(&net), sequence, batch);
            net.run(510);
        }
        net.propose(&honest(&net), beats + 1, &removal(&net, 4, 4));
        net.run(1_200);
        net.cores.remove(&4);
        net.follow_epoch();
        assert_eq!(net.cores[&2].history().epoch().0, 1);

        if net.view() == 1 {
            let first = net.begin_view();
            censor(&mut net, first, &[]);
        }
        net.run((began + 5_000).saturating_sub(net.now));
        let is_done = victims.iter().all(|entry| net.is_logged(entry));
        assert!(is_done && net.now == began + 5_000, "{} ms{}", net.now - began, net.describe());
    }
}

/// Each backup learns of the removal from a different proposal, so none is prepared.
#[test]
fn a_primary_cannot_void_its_removal_by_proposing_it_first() {
    for pause in [100, 1_000] {
        let mut net = council(5);
        let removal = removal(&net, 0, 4).remove(0);
        for member in honest(&net) {
            net.propose(&[member], 1, &[removal.clone(), commitment(member.into())]);
        }
        net.run(pause);
        assert!(net.submit(2, &removal) && net.cores[&2].keeps(removal.bytes()));
        net.run(4_000);
        assert!(net.is_logged(&removal), "{}", net.describe());
    }
}
