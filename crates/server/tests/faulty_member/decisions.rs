//! Decisions that a member requests.

use jurat_member::{Event, Frame, Sealed};
use jurat_pbft::{BatchTime, Message, Now, Sequence};

use crate::net::{Net, START, commitment, id};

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
