//! A member catches up on a topic whose price rose while it was offline.

use jurat_bulletin::MAX_CONTENT_BYTES;

use super::*;

/// Creates two members with these limits on a topic. The second is offline.
fn council(per_topic: [usize; 2]) -> Council {
    let mut council = Council::new(2);
    for (member, per_topic) in council.members.iter_mut().zip(per_topic) {
        member.board = Board::new(rules(), BoardLimits { per_topic, ..BoardLimits::default() });
    }
    council.set_up(1, false);
    council
}

/// Posts at the first member, for the lowest price that it accepts.
fn post(council: &mut Council, topic: TopicId, content: Vec<u8>) {
    let member = &mut council.members[0];
    let effort = member.board().price_for(&topic, content.len(), jurat_bulletin::TRUSTED);
    let posting = Posting::new(effort, Bulletin::new(topic, unix_seconds(council.now), 0, content).unwrap());
    let stamp = posting.subject(&rules()).search(&rules().work).unwrap().try_attempts(0..1 << 20).unwrap();
    member.post(&posting.stamped(&stamp).encode(), jurat_bulletin::TRUSTED, council.now).unwrap();
}

/// Reconnects the second member once spreading has forgotten the posts, and returns the size of its board.
fn catch_up(council: &mut Council) -> usize {
    council.run(200_000);
    council.set_up(1, true);
    council.run(2_000);
    council.members[1].board().len()
}

#[test]
fn a_late_member_fetches_a_full_topic_in_one_session() {
    let mut council = council([300, 300]);
    post(&mut council, topic(), vec![0; MAX_CONTENT_BYTES]);
    for number in 1..300_u16 {
        post(&mut council, topic(), number.to_be_bytes().into());
    }
    assert_eq!(catch_up(&mut council), 300);
}

#[test]
fn a_full_topic_does_not_hide_the_others() {
    let mut council = council([100, 1]);
    for number in 0..20 {
        post(&mut council, topic(), vec![number]);
        post(&mut council, TopicId(Digest::of(&[number])), vec![number]);
    }
    assert_eq!(catch_up(&mut council), 21);
}
