//! What readers are told and can rely on: gaps, expired answers, unsaved files, and members that have left.

use super::*;

fn publish(council: &mut Council, id: &GateId, file: Option<&str>) -> Result<Digest, NotDone> {
    let node = &mut council.nodes[0];
    let message = Outgoing { content: b"snow", file, ..Outgoing::default() };
    node.gates.post_message(id, &message, council.now, &mut council.entropy)
}

#[test]
fn posts_that_expired_are_a_gap_and_those_that_came_in_another_order_are_none() {
    let mut council = Council::new(2);
    let id = council.gate_of(&[0, 1]);
    let together: Vec<_> = (0..6).map(|_| publish(&mut council, &id, None).unwrap()).collect();
    council.run();
    assert!(together.iter().all(|post| council.nodes[1].gates.missing_before(&id, post) == 0));

    council.nodes[1].is_up = false;
    for _ in 0..2 {
        publish(&mut council, &id, None).unwrap();
    }
    council.now.0 += ITEM_LIFE + 1;
    council.run();
    council.restart(0);
    council.nodes[1].is_up = true;
    let later = publish(&mut council, &id, None).unwrap();
    council.run();

    (0..2).for_each(|node| council.restart(node));
    assert_eq!(council.posts(1, &id), ["snow"; 7]);
    assert_eq!(council.nodes[1].gates.missing_before(&id, &later), 2);
    assert_eq!(
        council.nodes[0].gates.own_posts(&id).map(|(_, note)| note.id).collect::<Vec<_>>(),
        [Some(later)]
    );
}

#[test]
fn a_post_that_was_set_aside_outlasts_those_that_were_read() {
    let mut council = Council::new(2);
    let id = council.gate_of(&[0, 1]);
    let file = publish(&mut council, &id, Some("map.png")).unwrap();
    publish(&mut council, &id, None).unwrap();
    council.run();
    assert_eq!(council.nodes[1].gates.set_aside(&id, 2, true), Ok(true));
    council.nodes[1].gates.has_read(&id, 3, council.now).unwrap();
    council.run();

    council.restart(1);
    council.now.0 += 10 * READ_LIFE;
    council.run();
    assert_eq!(council.notes(1, &id).iter().map(|note| note.id).collect::<Vec<_>>(), [Some(file)]);
    assert_eq!(council.nodes[1].gates.view(&id).unwrap().unread, 1);
}

#[test]
fn nothing_is_posted_until_a_member_that_has_left_is_removed() {
    let mut council = Council::new(3);
    let id = council.gate_of(&[0, 1, 2]);
    for node in &mut council.nodes {
        node.gates.expel(|key| *key == public(2), council.now, &mut council.entropy);
    }
    assert_eq!(council.post(0, &id, "too early"), Err(NotDone::Behind));

    council.run();
    council.post(0, &id, "plans").unwrap();
    council.run();
    assert_eq!(council.open(1, &id), Some((2, sorted(&[0, 1]))));
    assert_eq!([1, 2].map(|node| council.posts(node, &id).len()), [1, 0]);
}

#[test]
fn answers_of_one_second_keep_their_order_and_leave_a_notice_for_four_weeks() {
    let mut council = Council::new(2);
    for text in 0..6 {
        council.nodes[0].gates.answer(&public(9), &[text], council.now, &mut council.entropy).unwrap();
    }
    council.run();
    let answers = open_answers(&council.nodes[1].gates.answers_made_by(u32::MAX), &key(9)).unwrap();
    assert!(answers.iter().map(|answer| answer.text[0]).eq(0..6));

    for week in 1..=5 {
        council.restart(0);
        council.now.0 += ITEM_LIFE + 1;
        council.run();
        let sealed = council.nodes[1].gates.answers_made_by(u32::MAX);
        assert_eq!(open_answers(&sealed, &key(9)), Some(vec![]));
        let notice = expired_answers(&sealed, &key(9)).unwrap().pop();
        assert_eq!(notice.as_ref().and_then(answer_number), (week < 5).then_some(6));
    }
}

#[test]
fn no_report_or_notice_returns_to_the_public_list_with_the_same_bytes() {
    let mut council = Council::new(2);
    let tip = crate::mail::TipOutcome { id: Digest::of(b"tip"), source: public(9), file: None, lost: None };
    council.nodes[0].gates.report(&tip, council.now, &mut council.entropy);
    council.nodes[0].gates.answer(&public(9), b"thanks", council.now, &mut council.entropy).unwrap();

    let mut seen = BTreeSet::new();
    let mut reports = Vec::new();
    for week in 0..5 {
        council.run();
        let gates = &council.nodes[1].gates;
        let items: Vec<_> = gates.items().map(|id| spool::body(&gates.item(&id).unwrap()).to_vec()).collect();
        assert_eq!(items.len(), 2, "in week {week}");
        for item in items {
            // Not even a part of the ciphertext returns.
            assert!(item.as_chunks::<32>().0.iter().all(|part| seen.insert(part.to_vec())), "in week {week}");
        }
        reports.extend(open_reports(&gates.answers_made_by(u32::MAX), &key(9)).unwrap());
        council.restart(0);
        council.now.0 += ITEM_LIFE + 1;
    }
    assert_eq!(reports, [reports[0]; 5], "the source sees one report");
}
