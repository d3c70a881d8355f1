//! A member whose checks of entries take long.

use std::{cell::RefCell, rc::Rc};

use jurat_member::{Event, Frame};
use jurat_pbft::{Message, Phase};

use crate::net::{Net, commitment, id};

const ENTRIES: u64 = 50;

/// Returns a council whose member 3 never finishes a check, after member 1 has received some entries.
fn stuck() -> Net {
    let mut net = Net::new(4);
    net.stuck = Some(3);
    net.submit(1, (0..ENTRIES).map(commitment).collect());
    net
}

#[test]
fn entries_of_a_decided_batch_need_no_check() {
    let mut net = stuck();
    net.run(700);
    assert_eq!([net.size(0), net.size(3)], [ENTRIES; 2]);
}

/// It has the copy of the member that the client asked, that of the primary, and the one entry that the third repeats.
#[test]
fn entries_of_a_proposal_wait_for_their_check_and_are_not_fetched_again_and_again() {
    let mut net = stuck();
    net.filter = Box::new(|_, _, frame| !matches!(frame, Frame::Consensus(Message::Vote(_))));
    net.run(950);
    assert_eq!((net.cores[3].view().waiting_entries, net.size(3)), (0, 0));
    assert_eq!(net.unchecked as u64, 2 * ENTRIES + 1);
}

/// Otherwise a faulty member could keep an entry out by sending it first, behind many others.
#[test]
fn a_waiting_copy_only_keeps_out_those_of_the_same_member() {
    let mut net = Net::new(4);
    let (now, core) = (net.time(), &mut net.cores[3]);
    let checks = [(2, false), (2, false), (0, false), (1, false), (2, true)].map(|(from, was_dropped)| {
        if was_dropped {
            core.drop_checks(id(from));
        }
        core.step(now, Event::Frame(id(from), Frame::Entries(vec![commitment(1).bytes().clone()])));
        core.take_effects().check.len()
    });
    assert_eq!(checks, [1, 0, 1, 1, 1]);
}

/// Leaves member 3's first requests for the entries of a large batch unanswered. Returns the members that it asked, and
/// true if it complained about the primary.
fn asked_in_vain(members: u8, unanswered: usize) -> (Vec<usize>, bool) {
    let (mut net, requests) = (Net::new(members), Rc::new(RefCell::new(Vec::new())));
    let asked = requests.clone();
    net.filter = Box::new(move |from, to, frame| {
        if from == 3 && matches!(frame, Frame::FetchEntries(_)) {
            asked.borrow_mut().push(to);
        }
        to != 3 || !matches!(frame, Frame::Entries(_)) || asked.borrow().len() > unanswered
    });
    net.submit(1, (0..300).map(commitment).collect());
    net.run(700);
    assert_eq!((requests.borrow().len(), net.size(0), net.size(3)), (1, 300, 0));
    net.run(1_300 * unanswered as u64);
    assert_eq!(net.size(3), 300);
    (requests.take(), net.cores[3].replica().complaints() > 0)
}

#[test]
fn the_entries_of_a_large_decided_batch_are_requested_slowly_and_from_each_member_in_turn() {
    assert_eq!(asked_in_vain(4, 3).0, [0, 1, 2, 0]);
    assert_eq!(asked_in_vain(7, 6).0, [0, 1, 2, 4, 5, 6, 0]);
}

#[test]
fn one_unanswered_request_causes_no_complaint() {
    assert_eq!(asked_in_vain(4, 1), (vec![0, 1], false));
}

#[test]
fn a_primary_that_withholds_a_prepared_batch_does_not_cost_its_successor_the_view() {
    // In the larger council, the first member that the successor asks is silent too.
    for (members, silent, sees_proposal) in
        [(4, [0, 0], false), (4, [0, 0], true), (7, [0, 2], false), (7, [0, 2], true)]
    {
        let mut net = Net::new(members);
        let asked = RefCell::new(Vec::new());
        net.filter = Box::new(move |from, to, frame| match frame {
            Frame::Consensus(Message::Vote(vote)) => {
                vote.statement.phase != Phase::Commit || vote.statement.view.0 > 0
            }
            Frame::Consensus(Message::PrePrepare(..)) => to != 1 || sees_proposal,
            Frame::FetchEntries(_) if !silent.contains(&to) => {
                asked.borrow_mut().push(to);
                true
            }
            _ => to != 1 || frame.entries().is_none() || asked.borrow().contains(&from),
        });
        net.submit(0, vec![commitment(1)]);
        net.run_until(5_000, |net| net.size(1) == 1);
        assert_eq!(net.cores[1].replica().view().0, 1, "{members} members, {sees_proposal}");
    }
}
