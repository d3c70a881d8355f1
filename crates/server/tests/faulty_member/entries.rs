//! Entries, requests and clocks of a faulty member.

use std::{cell::Cell, rc::Rc};

use jurat_codec::EntryBytes;
use jurat_crypto::{Digest, KeyName, SigningKey};
use jurat_log::{Attestation, Entry, LeafIndex, RefusedEntry, STATEMENT_PAYLOAD_TYPE};
use jurat_member::{Event, Frame, Ledger as _, Limits};
use jurat_pbft::{Message, Recipient, Sequence};
use jurat_trust::RulesVersion;

use crate::{
    net::{Net, START, commitment, id},
    support::{genesis, leave, signed},
};

/// Returns the size of the frames that one member sends another while that one repeats a request.
fn answers(net: &mut Net, question: &Frame, per_millisecond: usize) -> usize {
    let bytes: Rc<Cell<usize>> = Rc::default();
    let counted = bytes.clone();
    // Most answers are equal, and comparing them is much cheaper than encoding them.
    let mut last = (None, 0);
    net.filter = Box::new(move |from, to, frame| {
        if (from, to) == (1, 3) {
            if last.0.as_ref() != Some(frame) {
                last = (Some(frame.clone()), frame.encode().len());
            }
            counted.set(counted.get() + last.1);
        }
        (from, to) != (1, 3)
    });
    for _ in 0..1_000 {
        for _ in 0..per_millisecond {
            net.send(3, Recipient::One(id(1)), question);
        }
        net.run(1);
    }
    bytes.get()
}

#[test]
fn answers_to_one_member_are_bounded() {
    let mut net = Net::new(4);
    net.submit(0, (0..100).map(commitment).collect());
    net.run(500);
    assert_eq!(net.size(1), 100);
    let checkpoints = answers(&mut net, &Frame::FetchCheckpoint(1), 20);
    assert!(checkpoints < 256 * 1024, "{checkpoints} bytes of checkpoints");
    let leaves: Vec<Digest> = (0..100).map(|number| *commitment(number).leaf()).collect();
    let asked = Frame::FetchEntries(leaves.repeat(20));
    let entries = answers(&mut net, &asked, 10);
    assert!(entries < 32 << 20, "{entries} bytes of entries");
    assert!(net.cores[1].counters().refused_fetches > 10_000);
}

/// A full batch is a thousand times as long as a request for it.
#[test]
fn decisions_for_one_member_are_bounded() {
    let mut net = Net::new(4);
    net.submit(0, (0..2_000).map(commitment).collect());
    net.run(500);
    assert_eq!(net.size(1), 2_000);
    let question = Frame::Consensus(Message::FetchDecided(Sequence(1), Sequence(1)));
    let decisions = answers(&mut net, &question, 10);
    assert!((1 << 20..224 << 20).contains(&decisions), "{decisions} bytes of decisions");
}

#[test]
fn links_between_councils_count_as_answers() {
    let mut net = Net::new(5);
    let history = net.cores[0].history().clone();
    net.submit_change(0, &signed(&history, leave(&history, 4), 4));
    net.run(1_000);
    let links: Rc<Cell<usize>> = Rc::default();
    let counted = links.clone();
    net.filter = Box::new(move |_, _, frame| {
        counted.set(counted.get() + usize::from(matches!(frame, Frame::Consensus(Message::Epoch(_)))));
        true
    });
    let question = Frame::Consensus(Message::FetchDecided(Sequence(1), Sequence(1)));
    // These use up the member's look-ups.
    for _ in 0..50 {
        net.send(3, Recipient::One(id(1)), &Frame::FetchEntries(vec![Digest::of(b""); 2_000]));
    }
    for expected in [0, 1] {
        net.send(3, Recipient::One(id(1)), &question);
        net.run(1);
        assert_eq!(links.get(), expected);
    }
}

#[test]
fn a_former_member_does_not_count_among_clocks() {
    let mut net = Net::new(5);
    let wrong = Frame::Clock(START + 3_600_000);
    let lies = wrong.clone();
    net.filter =
        Box::new(move |from, _, frame| from < 3 || !matches!(frame, Frame::Clock(_)) || *frame == lies);
    // One member sends a wrong clock and leaves, and then another does. Together they would exceed the number
    // of members that may be faulty.
    net.send(4, Recipient::One(id(0)), &wrong);
    let history = net.cores[0].history().clone();
    net.submit_change(0, &signed(&history, leave(&history, 4), 4));
    net.run(1_000);
    assert_eq!(net.epoch(0), 1);
    net.send(3, Recipient::One(id(0)), &wrong);
    // The net panics if a node stops.
    net.run(1_000);
}

/// A machine that was paused first reads clocks that were sent during the pause.
#[test]
fn clocks_of_before_a_pause_stop_nobody() {
    let mut net = Net::new(4);
    net.run(1_000);
    for ago in (35_000..40_000).rev().step_by(500) {
        for member in 1..4 {
            net.send(member, Recipient::One(id(0)), &Frame::Clock(net.wall() - ago));
        }
    }
    // The net panics if a node stops.
    net.run(5_000);
}

/// A member that reconnects repeatedly does not get all waiting entries each time.
#[test]
fn members_that_come_and_go_are_not_sent_everything_each_time() {
    let mut net = Net::new(4);
    let frames: Rc<Cell<usize>> = Rc::default();
    let counted = frames.clone();
    net.filter = Box::new(move |_, to, frame| {
        counted.set(counted.get() + usize::from(to == 3 && frame.entries().is_some()));
        // Nothing is ordered, so all entries wait.
        !matches!(frame, Frame::Consensus(_))
    });
    net.submit(0, (0..1_000).map(commitment).collect());
    net.run(10);
    let before = frames.get();
    for _ in 0..200 {
        net.connect(0, 3);
        net.run(1);
    }
    assert!(frames.get() - before < 40, "{} frames", frames.get() - before);
}

/// Each entry is hashed and looked up on the thread that executes batches and casts votes.
#[test]
fn entries_that_are_known_are_looked_up_so_many_times_a_second() {
    let mut net = Net::new(4);
    // The public counter leaves out commitments.
    let statement = r#"{"_type":"https://in-toto.io/Statement/v1","subject":[{"digest":{"sha512":"00"}}],"predicateType":"x"}"#;
    let (key, name) = (SigningKey::from_seed(&[7; 32]), KeyName::new("ana").unwrap());
    let attestation = Attestation::sign(&key, name, STATEMENT_PAYLOAD_TYPE, statement.into()).unwrap();
    let entry = EntryBytes(Entry::Attestation(attestation).encode().into());
    net.submit_bytes(0, entry.clone());
    net.run(500);
    let known = Frame::Entries(vec![entry; 20_000]);
    for _ in 0..100 {
        net.send(3, Recipient::One(id(0)), &known);
    }
    net.run(1);
    let counters = *net.cores[0].counters();
    assert!(counters.repeated_entries < 300_000, "{counters:?}");
    assert_eq!(counters.repeated_entries + counters.overflowed_entries, 2_000_000);
    // Meanwhile, others are served, and after a while so is this member.
    net.send(2, Recipient::One(id(0)), &Frame::Entries(vec![commitment(2).bytes().clone()]));
    net.run(1_000);
    net.send(3, Recipient::One(id(0)), &Frame::Entries(vec![commitment(3).bytes().clone()]));
    net.run(1_000);
    assert_eq!(net.size(0), 3);
}

/// A node that left may hand over its waiting entries, which can't exceed the limit.
#[test]
fn a_former_member_hands_over_no_more_than_could_wait() {
    let limits = Limits { max_waiting_bytes: 1_000, ..Limits::default() };
    let mut net = Net::with_limits(5, limits);
    let history = net.cores[0].history().clone();
    net.submit_change(0, &signed(&history, leave(&history, 4), 4));
    net.run(1_000);
    let size = net.size(0);
    for number in 0..100 {
        net.send(4, Recipient::One(id(0)), &Frame::Entries(vec![commitment(number).bytes().clone()]));
        net.run(50);
    }
    let taken = usize::try_from(net.size(0) - size).unwrap();
    assert_eq!(taken, 1_000 / commitment(0).bytes().0.len());
}

#[test]
fn a_flood_of_one_member_leaves_room_for_others() {
    let limits = Limits { max_waiting_entries: 400, ..Limits::default() };
    let mut net = Net::with_limits(4, limits);
    net.filter = Box::new(|_, _, frame| !matches!(frame, Frame::Consensus(_)));
    for number in 0..1_000 {
        net.send(3, Recipient::One(id(0)), &Frame::Entries(vec![commitment(number).bytes().clone()]));
        net.run(1);
    }
    let view = net.cores[0].view();
    assert_eq!((view.waiting_entries, view.accepts_entries), (200, true));
}

/// Indexes and proofs of absence identify files only by their SHA-256 digests. Nodes refuse statements
/// without one from clients. If a faulty member submits such a statement, it does not count under the second
/// rules.
#[test]
fn an_attestation_that_nobody_would_find_counts_under_the_first_rules_only() {
    let statement = r#"{"_type":"https://in-toto.io/Statement/v1","subject":[{"digest":{"sha512":"00"}}],"predicateType":"x"}"#;
    let (key, name) = (SigningKey::from_seed(&[7; 32]), KeyName::new("ana").unwrap());
    let attestation = Attestation::sign(&key, name, STATEMENT_PAYLOAD_TYPE, statement.into()).unwrap();
    let entry = Entry::Attestation(attestation.clone());
    for (rules, logged) in [
        (RulesVersion::FIRST, entry.clone()),
        (RulesVersion::SECOND, Entry::Refused(RefusedEntry::Attestation(attestation))),
    ] {
        let mut net = Net::founded(genesis(4).with_rules_version(rules), Limits::default());
        net.submit_bytes(3, EntryBytes(entry.encode().into()));
        net.run(500);
        for core in &net.cores {
            let last = LeafIndex::new(core.ledger().head().0.value() - 1).unwrap();
            let bytes = core.ledger().reader().entry(last).unwrap();
            assert_eq!(Entry::decode(&bytes).unwrap(), logged, "{rules:?}");
        }
    }
}

/// The entry is lost on its way to the others, and the primary ignores it. Its member leaves the view alone.
#[test]
fn a_member_that_calls_for_a_view_alone_gets_its_entries_ordered() {
    let mut net = Net::new(4);
    net.filter = Box::new(|_, _, frame| frame.entries().is_none());
    net.submit(1, vec![commitment(1)]);
    net.run(1);
    net.filter = Box::new(|_, to, frame| to != 0 || frame.entries().is_none());
    net.run(6_000);
    assert_eq!(net.size(1), 1);
}

/// A member that floods only the backups could otherwise keep their oldest entry from an honest primary.
#[test]
fn the_oldest_entries_are_passed_on_first() {
    let mut net = Net::new(4);
    let entries = |numbers: std::ops::Range<u64>| -> Vec<EntryBytes> {
        numbers.map(|number| commitment(number).bytes().clone()).collect()
    };
    let forwarded: Rc<Cell<usize>> = Rc::default();
    let (counted, oldest) = (forwarded.clone(), entries(0..50));
    net.filter = Box::new(move |from, _, frame| {
        let (1, Some(sent)) = (from, frame.entries()) else { return true };
        counted.set(counted.get() + sent.iter().filter(|entry| oldest.contains(entry)).count());
        false
    });
    for (from, numbers) in [(3, 0..50), (3, 50..2_000), (2, 2_000..4_000)] {
        net.send(from, Recipient::One(id(1)), &Frame::Entries(entries(numbers)));
        net.run(1);
    }
    net.run(900);
    assert_eq!(forwarded.get(), 3, "one of them goes to each member");
}

#[test]
fn entries_that_were_checked_together_share_a_batch_and_are_logged_once() {
    let mut net = Net::new(4);
    let checked =
        |from, number| Event::Checked { from: id(from), entries: vec![commitment(number)], refused: 0 };
    for _ in 0..2 {
        let now = net.time();
        net.cores[0].step_all(
            now,
            [checked(1, 1), checked(2, 2), checked(3, 1), Event::Submitted(vec![commitment(3)])],
        );
        net.run(2_000);
        assert_eq!((net.size(1), net.cores[1].replica().executed()), (3, Sequence(1)));
    }
}

#[test]
fn receipts_stop_waiting_for_a_member_that_never_cosigns() {
    let (mut net, grace) = (Net::new(4), Limits::default().cosign_grace);
    let waited = (1..=7).map(|size| {
        net.filter = Box::new(move |from, _, frame| {
            size == 6 || from != 3 || !matches!(frame, Frame::Signatures(_) | Frame::Checkpoint(_))
        });
        net.submit(0, vec![commitment(size)]);
        net.run_until(100, |net| net.cores[0].view().certified.value() == size) >= grace
    });
    assert_eq!(waited.collect::<Vec<_>>(), [true, true, true, false, false, false, true]);
}

#[test]
fn a_slow_link_carries_no_overdue_entry() {
    // The entry is from the member's own client, or from a faulty member that leaves out the primary.
    for is_own in [true, false] {
        let (mut net, copies) = (Net::new(4), Rc::new(Cell::new(0)));
        let counted = copies.clone();
        // Nobody else gets it, so the member first asks the primary to order it, and then all to change the view.
        net.filter = Box::new(move |from, to, frame| {
            let is_entries = frame.entries().is_some();
            counted.set(counted.get() + usize::from(is_entries && (from, to) == (1, 0)));
            !is_entries || to == 1
        });
        net.cores[1].set_slow_links([id(0)]);
        if is_own {
            net.submit(1, vec![commitment(1)]);
        } else {
            net.send(2, Recipient::One(id(1)), &Frame::Entries(vec![commitment(1).bytes().clone()]));
        }
        net.run(10_000);
        assert_eq!(copies.get(), usize::from(is_own), "own: {is_own}");
        net.cores[1].set_slow_links([]);
        net.run(5_000);
        assert!(copies.get() > 1, "own: {is_own}");
    }
}
