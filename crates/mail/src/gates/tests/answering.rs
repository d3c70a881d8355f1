//! Answers to people outside: kept by all members, opened by one reader, and indistinguishable to everybody
//! else.

use super::*;

fn source(seed: u8) -> SigningKey {
    SigningKey::from_seed(&[seed; 32])
}

fn answer(council: &mut Council, i: usize, to: &SigningKey, text: &[u8]) -> Result<Digest, NotAnswered> {
    let (node, now) = (&mut council.nodes[i], council.now);
    node.gates.answer(&to.verifying_key(), text, now, &mut council.entropy)
}

/// Returns the answers that a reader finds at a member's node.
fn found(council: &Council, i: usize, reader: &SigningKey) -> Vec<Vec<u8>> {
    let answers = open_answers(&council.nodes[i].gates.answers_made_by(u32::MAX), reader).unwrap();
    answers.into_iter().map(|answer| answer.text.to_vec()).collect()
}

#[test]
fn an_answer_is_found_at_any_member_by_its_reader_alone_and_for_a_week() {
    let mut council = Council::new(4);
    let (ana, ben) = (source(50), source(51));
    // One member is away when the answer is written, and the author's node when it is fetched.
    council.nodes[3].is_up = false;
    answer(&mut council, 0, &ana, b"call after six").unwrap();
    council.run();
    answer(&mut council, 0, &ana, b"not today").unwrap();
    council.run();
    council.nodes[0].is_up = false;
    council.nodes[3].is_up = true;
    council.run();
    for i in 0..4 {
        assert_eq!(found(&council, i, &ana), [&b"call after six"[..], b"not today"], "at {i}");
        assert!(found(&council, i, &ben).is_empty());
    }
    let by = open_answers(&council.nodes[3].gates.answers_made_by(u32::MAX), &ana).unwrap();
    assert!(by.iter().all(|answer| answer.author == public(0) && answer.time >= START));
    // The answer survives a restart, and is gone at the end of the week.
    council.restart(3);
    assert_eq!(found(&council, 3, &ana).len(), 2);
    council.now.0 += ITEM_LIFE + 1;
    council.run();
    assert!(found(&council, 3, &ana).is_empty());
}

#[test]
fn members_can_tell_an_answer_from_no_invitation() {
    let mut council = Council::new(4);
    council.gate_of(&[0, 1]);
    let before: Vec<_> = council.nodes[2].gates.items().collect();
    for text in [&b""[..], b"yes", &[b'x'; 990]] {
        answer(&mut council, 0, &source(50), text).unwrap();
    }
    council.run();
    let gates = &council.nodes[2].gates;
    let item = |id: &Digest| gates.item(id).unwrap();
    let invitations: Vec<_> = before.iter().map(item).filter(|item| item[4] == spool::INVITATION).collect();
    let answers: Vec<_> = gates.items().filter(|id| !before.contains(id)).map(|id| item(&id)).collect();
    assert_eq!((invitations.len(), answers.len()), (1, 3));
    // Answers and invitations have the same kind, version and number of keys, and a length that reveals
    // nothing.
    for answer in &answers {
        assert_eq!(answer[4..7], invitations[0][4..7]);
        assert_eq!(answer.len(), invitations[0].len());
    }
    assert_eq!(gates.counts().refused.get("bad_invitation"), None);
}

#[test]
fn what_is_too_long_or_has_no_room_is_not_sent() {
    let mut council = Council::new(2);
    let ana = source(50);
    let longest = vec![7; MAX_ANSWER_BYTES];
    answer(&mut council, 0, &ana, &longest).unwrap();
    assert_eq!(found(&council, 0, &ana), [longest]);
    let long = vec![7; MAX_ANSWER_BYTES + 1];
    assert_eq!(answer(&mut council, 0, &ana, &long), Err(NotAnswered::TooLong(long.len())));
    let large = vec![7; 40_000];
    let sent = (0..10_000).take_while(|_| answer(&mut council, 0, &ana, &large).is_ok()).count();
    assert!((100..200).contains(&sent), "{sent}");
    assert_eq!(answer(&mut council, 0, &ana, b"no room"), Err(NotAnswered::Full));
    // Each member has its own share of the room.
    answer(&mut council, 1, &ana, b"there is some").unwrap();
    let gates = &mut council.nodes[1].gates;
    gates.set_members(false, [].iter());
    assert_eq!(answer(&mut council, 1, &ana, b"left"), Err(NotAnswered::NoMember));
}

#[test]
fn answers_that_are_cut_short_are_noticed() {
    let mut council = Council::new(2);
    let ana = source(50);
    answer(&mut council, 0, &ana, b"one").unwrap();
    let whole = council.nodes[0].gates.answers_made_by(u32::MAX);
    assert!(open_answers(&whole, &ana).is_some_and(|answers| answers.len() == 1));
    for length in [0, 31, 33, 36, whole.len() - 1] {
        assert_eq!(open_answers(&whole[..length], &ana), None, "{length}");
    }
    // There are no answers yet.
    assert_eq!(open_answers(&whole[..32], &ana), Some(vec![]));
}
