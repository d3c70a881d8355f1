//! Decisions that a member requests, or finds in its journal.

use jurat_member::{Event, Frame, MembershipState, Record, RecoverError, Sealed};
use jurat_pbft::{BatchTime, Message, Now, Sequence};

use crate::{
    net::{Net, START, commitment, id},
    support::{leave, signed},
};

/// The proof of a decision may contain a vote that its member would forget if the power failed now. Whoever
/// has the proof could then show it to some members, while the others decide otherwise.
#[test]
fn a_decision_leaves_when_the_votes_for_it_are_durable() {
    let mut net = Net::new(4);
    net.submit(0, vec![commitment(1)]);
    net.run(100);
    let now = Now { elapsed: 1_000, wall: BatchTime(START + 1_000) };
    let question = Message::FetchDecided(Sequence(1), Sequence(1));
    net.cores[0].step(now, Event::Frame(id(3), Frame::Consensus(question)));
    let effects = net.cores[0].take_effects();
    let is_decision = |frame: &Frame| matches!(frame, Frame::Consensus(Message::Decided(..)));
    let at_once = effects.frames.iter().filter(|(_, frame)| is_decision(frame)).count();
    let waiting =
        effects.sealed.iter().filter(|of| matches!(of, Sealed::Send(_, frame) if is_decision(frame)));
    assert_eq!((at_once, waiting.count()), (0, 1));
}

/// A gap in the journal can't be filled once the epoch has ended, since only its own council can prove a decision.
#[test]
fn a_compacted_journal_has_the_decision_that_waits_for_execution() {
    let mut net = Net::new(4);
    net.filter = Box::new(|from, to, _| from != 3 && to != 3);
    for batch in 0..4 {
        // Each member may hand in 2 000 commitments at once.
        net.submit(
            batch % 3,
            (0..if batch < 3 { 1_900 } else { 1 }).map(|i| commitment(2_000 * batch as u64 + i)).collect(),
        );
        net.run(100);
    }
    let now = Now { elapsed: 1_000, wall: BatchTime(START + 1_000) };
    // The entries of each backup reach the primary in two frames, which make two batches.
    let last = Sequence(6);
    assert_eq!(net.cores[0].replica().executed(), last);
    net.cores[0].step(now, Event::Frame(id(3), Frame::FetchBatches(Sequence(1), last)));
    let answer = net.cores[0].take_effects().sealed.into_iter().find_map(|sealed| match sealed {
        Sealed::Send(_, frame @ Frame::Batches(_)) => Some(frame),
        _ => None,
    });
    let late = &mut net.cores[3];
    late.step(now, Event::Frame(id(0), answer.unwrap()));
    assert_eq!(late.replica().executed(), Sequence(4), "one step executes only some thousand entries");
    let decided = late.live_records().into_iter().filter_map(|record| match record {
        Record::Consensus(jurat_pbft::Record::Decided(_, proof)) => Some(proof.sequence.0),
        _ => None,
    });
    assert_eq!(decided.collect::<Vec<_>>(), [1, 2, 3, 4, 5]);
}

#[test]
fn a_removed_member_executes_its_journal_after_a_crash() {
    let mut net = Net::new(5);
    let history = net.cores[0].history().clone();
    net.submit(0, vec![commitment(1)]);
    net.run(100);
    net.submit_change(0, &signed(&history, leave(&history, 4), 4));
    net.run(1_000);
    let again = net.recovered(4, net.cores[4].live_records());
    let change = &net.cores[0].history().steps()[0];
    assert_eq!((again.view().head, again.history().epoch().0), ((change.size, change.root), 1));
    assert_eq!(again.membership(), MembershipState::Former);
}

#[test]
fn the_decisions_of_another_network_are_not_replayed() {
    let (mut net, other) = (Net::new(1), Net::new(4));
    net.submit(0, vec![commitment(1)]);
    net.run(100);
    let journal = net.cores[0].live_records();
    assert_eq!(net.recovered(0, journal.clone()).view().head, net.cores[0].view().head);
    assert!(matches!(other.recover(0, journal), Err(RecoverError::OtherNetwork)));
}
