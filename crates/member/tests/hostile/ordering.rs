//! A hostile member can't keep entries out, overfill pools, or depose an honest primary that keeps up.

use std::collections::VecDeque;

use jurat_codec::EntryBytes;
use jurat_council::CouncilChange;
use jurat_crypto::Digest;
use jurat_log::{Entry, OrderedTime, UnixMillis};
use jurat_member::{CheckedEntry, Frame, Limits};
use jurat_pbft::{Config, Epoch, Message, ReplicaId, RequestDigest, View};
use jurat_trust::RulesVersion;

use crate::hostile::{
    net::{self, Net, attestation, commitment},
    support,
};

const BACKUPS: [u16; 3] = [1, 2, 3];

/// The primary keeps `ahead` proposals open at members 1 and 2, and completes one with its Commit every 0.8 s. A
/// client's entry is accepted by member 3. Returns the time until it is logged.
fn behind_open_proposals(ahead: usize, limit: u64) -> Result<u64, String> {
    let (mut net, entry) = (Net::new(0, 1), attestation(0, 0));
    let (mut open, mut next, mut accepted) = (VecDeque::new(), 1, None);
    loop {
        while open.len() < ahead {
            let filler: Vec<_> = (0..1_200).map(|i| commitment(next * 10_000 + i)).collect();
            open.push_back((next, net.propose(&[1, 2], next, &filler)));
            next += 1;
            net.run(5);
        }
        let (sequence, batch) = open.pop_front().unwrap();
        net.commit(&BACKUPS, sequence, &batch);
        net.run(800);
        let since = *accepted.get_or_insert_with(|| {
            assert!(net.submit(3, &entry));
            net.now
        });
        if net.is_logged(&entry) {
            return Ok(net.now - since);
        }
        if net.now - since > limit {
            return Err(format!(
                "an accepted entry is not logged after {} s{}",
                limit / 1000,
                net.describe()
            ));
        }
    }
}

#[test]
fn a_primary_that_fills_two_pools_keeps_no_accepted_entry_out() {
    behind_open_proposals(90, 5_000).unwrap_or_else(|fault| panic!("{fault}"));
}

/// 200 entries of clients wait at every member. The primary orders one of them every 7.2 s, and otherwise nine large
/// entries of its own every 0.9 s.
#[test]
fn the_primarys_own_entries_do_not_keep_it_in_place() {
    let mut net = Net::new(0, 1);
    let entries: Vec<_> = (0..200).map(|number| attestation(number, 0)).collect();
    assert!(entries.iter().all(|entry| net.submit(1, entry)));
    let (mut waiting, mut sequence) = (entries.iter(), 0);
    while net.view() == 0 && net.now < 60_000 {
        sequence += 1;
        let mut batch: Vec<_> = (0..9).map(|i| attestation(sequence * 10_000 + i, 59_000)).collect();
        batch.extend((sequence % 8 == 0).then(|| waiting.next().cloned()).flatten());
        net.propose(&BACKUPS, sequence, &batch);
        net.run(900);
    }
    let ordered = entries.len() - waiting.len();
    assert!(
        net.now < 5_000,
        "the primary stayed for {} s, and ordered {ordered} of 200 entries",
        net.now / 1000
    );
}

/// Member 3 gives one backup an entry 400 ms before that backup's housekeeping, whose time its `Clock` frames show,
/// and complains. Returns the view after at most 30 such entries.
fn view_after_timed_entries(latency: u64) -> (u64, u64) {
    let mut net = Net::new(3, latency);
    for number in 0..30 {
        let view = net.view();
        if view >= 3 {
            break;
        }
        let backup = (view as u16 + 1) % 3;
        while net.now + latency != net.clock_sent[usize::from(backup)] + 101 {
            net.run(1);
        }
        net.say(&[backup], &Frame::Entries(vec![attestation(number, 0).bytes().clone()]));
        net.say(&[0, 1, 2], &Frame::Consensus(Message::Complaint(Epoch(0), View(view))));
        net.run(2_000);
    }
    (net.view(), net.now)
}

#[test]
fn one_backup_deposes_no_honest_primary() {
    let views = [1, 10, 15, 25, 50].map(|latency| (latency, view_after_timed_entries(latency)));
    assert!(views.iter().all(|(_, (view, _))| *view == 0), "(one-way latency, (view, ms)): {views:?}");
}

#[test]
fn a_primary_logs_no_changes_that_nobody_signed() {
    let mut net = Net::new(0, 1);
    let history = net.cores[&1].history().clone();
    let unsigned = |id| -> Entry { support::leave(&history, id).to_entry().unwrap() };
    let changes: Vec<CheckedEntry> =
        net::check((0..2_000).map(|id| EntryBytes(unsigned(id).encode().into())).collect());
    net.propose(&BACKUPS, 1, &changes);
    net.run(100);
    assert_eq!(changes.iter().filter(|change| net.is_logged(change)).count(), 0);
}

pub(crate) fn small_limits() -> Limits {
    let consensus =
        Config { max_batch_requests: 32, max_batch_bytes: 16_000, max_in_flight: 2, ..Config::default() };
    Limits { consensus, max_waiting_entries: 4_000, max_waiting_bytes: 300_000, ..Limits::default() }
}

/// Only member 1 gets the proposals, so they stay open. They are too many, or too large.
#[test]
fn proposals_keep_to_the_limits_of_batch_and_pool() {
    for (batches, count, padding) in [(60, 2, 7_000), (4, 32, 7_000)] {
        let mut net = Net::with_limits(0, 1, small_limits());
        for sequence in 1..=batches {
            let entries: Vec<_> = (0..count).map(|i| attestation(sequence * 100 + i, padding)).collect();
            net.propose(&[1], sequence, &entries);
            net.run(5);
        }
        let view = net.cores[&1].view();
        assert!(view.accepts_entries && view.waiting_bytes < 300_000, "{}", net.describe());
    }
}

#[test]
fn an_abandoned_proposal_leaves_only_the_share_of_its_primary_and_the_entries_of_clients() {
    let mut net = Net::with_limits(0, 1, Limits { max_waiting_entries: 8, ..small_limits() });
    let entries: Vec<_> = (0..32).map(commitment).collect();
    // Member 3 does not lead the next view, so its entries are not proposed at once.
    net.propose(&[3], 1, &entries);
    net.run(5);
    assert!(net.submit(3, &entries[31]));
    net.run(10_000);
    assert!(net.is_logged(&entries[31]));
    assert!(net.cores[&3].counters().overflowed_entries > 0);
    assert!(net.cores.values().all(|core| core.view().waiting_entries == 0), "{}", net.describe());
}

/// Member 1 gets other proposals than the ones that are decided, and one far ahead that names their entries again.
#[test]
fn a_distant_proposal_keeps_no_entries_in_the_pool() {
    let mut net = Net::with_limits(0, 1, Limits { max_waiting_bytes: 16_000, ..small_limits() });
    let entries: Vec<_> = (0..8).map(|number| attestation(number, 7_000)).collect();
    for (sequence, pair) in (1..).zip(entries.chunks(2)) {
        net.propose(&[1], sequence, pair);
        let decided = net.propose(&[2, 3], sequence, &[commitment(sequence)]);
        net.commit(&BACKUPS, sequence, &decided);
        net.run(5);
    }
    net.propose(&[1], 60, &entries);
    assert!(net.cores[&1].view().waiting_entries >= 8);

    net.run(900);
    assert_eq!((net.view(), net.cores[&1].replica().executed().0), (0, 4));
    assert!(net.cores[&1].view().waiting_entries <= 2, "{}", net.describe());
}

#[test]
fn a_proposal_keeps_its_size_limit_after_another_is_decided() {
    let mut net = Net::with_limits(0, 1, small_limits());
    let entries: Vec<_> = (0..8).map(|number| attestation(number, 7_000)).collect();
    net.propose_without_bodies(&[1], 1, &entries);
    net.run(5);
    let is_wanted = |net: &Net| net.cores[&1].replica().is_wanted(&RequestDigest(*entries[7].leaf()));
    assert!(is_wanted(&net));

    net.decide(commitment(0).bytes().clone());
    net.hand_in(&[1], &entries[..3]);
    net.run(5);
    assert!(net.is_logged(&commitment(0)) && !is_wanted(&net));
}

/// Four members have eight allowances of 2 000 at once, and the pool holds 1 000.
#[test]
fn a_primary_logs_no_more_commitments_than_an_honest_one_could_hold() {
    let mut net = Net::with_limits(0, 1, Limits { max_waiting_entries: 1_000, ..Limits::default() });
    let entries: Vec<_> = (0..24_000).map(commitment).collect();
    for (sequence, batch) in (1..).zip(entries.chunks(1_000)) {
        net.propose(&BACKUPS, sequence, batch);
        net.run(5);
    }
    assert_eq!(net.cores[&1].view().head.0.value(), 17_000);

    assert!(net.submit(2, &entries[23_999]));
    net.run(3_000);
    assert!(net.view() == 1 && net.is_logged(&entries[23_999]), "{}", net.describe());
}

/// Member 3 is left with more commitments than it may pass on.
#[test]
fn abandoned_commitments_depose_no_honest_primary() {
    let mut net = Net::new(0, 1);
    let entries: Vec<_> = (0..10_000).map(commitment).collect();
    for (sequence, batch) in (1..).zip(entries.chunks(2_000)) {
        net.propose(&[3], sequence, batch);
        net.run(5);
    }
    for _ in 0..30 {
        net.say(&BACKUPS, &Frame::Consensus(Message::Complaint(Epoch(0), View(net.view()))));
        net.run(200);
    }
    assert_eq!(net.view(), 1, "{}", net.describe());
}

#[test]
fn a_members_rejoins_leave_time_to_replace_a_primary() {
    let genesis = support::genesis(4).with_rules_version(RulesVersion::FOURTH);
    let mut net = Net::with_genesis(&genesis, 3, 1, Limits::default());
    let epochs = [0, 1, 2, 3, 4].map(|nonce| {
        let history = net.cores[&1].history();
        let seat = history.seat(ReplicaId(3)).unwrap();
        let change = CouncilChange::to_rejoin(history, seat, &support::seed(4), Digest::of(&[nonce]), false);
        net.say(&[0, 1, 2], &Frame::Entries(vec![EntryBytes(change.to_entry().unwrap().encode().into())]));
        net.run(1_500);
        net.cores[&1].history().epoch().0
    });
    assert_eq!(epochs, [1, 1, 1, 1, 2]);
}

/// The flood also uses up the member's allowance of commitments, and the backup has used its own.
#[test]
fn a_flood_at_one_backup_is_ordered_after_a_term() {
    let mut net = Net::new(3, 50);
    let entries: Vec<_> = (0..4_000).map(commitment).collect();
    assert!(entries[..2_000].iter().all(|entry| net.submit(1, entry)));
    net.hand_in(&[1], &entries[2_000..]);
    net.say(&[0, 1, 2], &Frame::Consensus(Message::Complaint(Epoch(0), View(0))));
    net.run(7_000);
    assert_eq!((net.view(), net.cores[&0].view().head.0.value()), (1, 4_000));
}

#[test]
fn an_entry_overtakes_a_flood_even_if_the_flooder_sent_it_first() {
    let mut net = Net::with_limits(3, 50, small_limits());
    let flood: Vec<_> = (0..1_500).map(commitment).collect();
    net.hand_in(&[0, 1, 2], &flood);
    net.run(60);
    assert!(net.submit(1, &flood[1_499]));
    net.run(600);
    assert!(net.is_logged(&flood[1_499]) && !net.is_logged(&flood[700]));
}

#[test]
fn a_decided_entry_of_an_unknown_kind_stops_a_member_with_advice() {
    let mut net = Net::new(0, 1);
    net.decide(EntryBytes(vec![200; 9].into()));
    net.run(10);
    assert!(net.halted[0].1.to_string().ends_with("install a newer one"));
}

/// Backups accept a proposal that names a logged entry, and a member that is behind then asks for that entry.
#[test]
fn a_decided_entry_that_the_council_wrote_stops_no_member() {
    let mut net = Net::new(0, 1);
    let time = Entry::OrderedTime(OrderedTime { sequence: 1, time: UnixMillis(net::START) });
    net.decide(EntryBytes(time.encode().into()));
    net.run(10);
    assert!(net.halted.is_empty());
    assert_eq!(net.cores[&1].view().waiting_entries, 0);
}
