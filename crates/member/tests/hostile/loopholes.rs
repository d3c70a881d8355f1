//! A hostile primary finds no entry that nobody times: not after restarts, changes of the council or charges.

use jurat_crypto::Digest;
use jurat_member::{CheckedEntry, CouncilChange, EntryBytes, Frame, Limits};
use jurat_pbft::{Epoch, Message, ReplicaId, View};
use jurat_trust::RulesVersion;

use crate::hostile::{
    evasive::council_after_an_overload,
    net::{Net, check, commitment},
    ordering::small_limits,
    overload::{complain, entries},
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

/// Repeats an action until a view of the played member is due, begins it, and returns its first free sequence.
fn take_the_lead(net: &mut Net, view: u64, mut action: impl FnMut(&mut Net)) -> u64 {
    while net.view() < view {
        action(net);
        net.run(100);
        assert!(net.now < 40_000, "{}", net.describe());
    }
    net.run(100);
    assert_eq!(net.view(), view);
    net.follow_epoch();
    net.begin_view()
}

#[test]
fn a_restarted_member_appeals_for_the_entries_that_it_accepted() {
    let mut net = council(4);
    let victims = entries(0..20);
    assert!(victims.iter().all(|entry| net.submit(1, entry)));
    net.restart(limits());
    let turn = censor(&mut net, 1, &victims);
    assert!(turn <= 4_000, "{turn} ms");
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
        assert!(turn <= 4_000 && net.cores[&1].history().epoch().0 == 1, "{turn} ms");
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

/// Member 2 pays for one overload and for one hostile turn. Floods then bring that primary round again.
#[test]
fn a_primary_that_floods_its_way_back_answers_for_a_lane_without_credit() {
    let (mut net, first) = council_after_an_overload();
    assert!(net.submit(2, &commitment(0)));
    censor(&mut net, first, &[]);
    net.run(1_000);
    assert_eq!((net.charged_views(), net.view()), (2, 3));

    let first = take_the_lead(&mut net, 5, |net| {
        for member in honest(net) {
            let first = 2_000_000 + net.now + 20 * u64::from(member);
            net.hand_in(&[member], &entries(first..first + 12));
        }
        complain(net);
    });
    assert!(net.submit(2, &commitment(1)));
    let turn = censor(&mut net, first, &[]);
    assert!(turn <= 4_000, "{turn} ms");
}

/// Member 0 leaves a backlog, and rejoins to cut short the turn of member 1. Its accomplice leads next.
#[test]
fn a_turn_that_a_rejoin_cut_short_excuses_no_primary() {
    let mut net = council(7);
    net.cores.remove(&2);
    let mut victims = entries(0..160);
    assert!(victims.iter().all(|entry| net.submit(3, entry)));
    censor(&mut net, 1, &[]);

    let history = net.cores[&1].history();
    let seat = history.seat(ReplicaId(0)).unwrap();
    let rejoin = CouncilChange::to_rejoin(history, seat, &support::seed(1), Digest::of(&[0]), false);
    net.hand_in(&honest(&net), &entry_of(&rejoin));
    let first = take_the_lead(&mut net, 2, |net| {
        for member in [0, 2] {
            net.played = member;
            complain(net);
        }
    });

    net.run(250);
    victims.retain(|entry| !net.is_logged(entry));
    let turn = censor(&mut net, first, &victims);
    assert!(turn <= 4_000, "{turn} ms");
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
        let mut net = Net::with_genesis(&support::genesis(5), 1, 50, limits());
        for member in [4, 1] {
            net.played = member;
            net.say(&[0, 2, 3], &Frame::Consensus(Message::Complaint(Epoch(0), View(0))));
        }
        take_the_lead(&mut net, 1, |_| {});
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
