//! Letters that wait for absent members for up to a month, and the states that their senders see.

use proptest::prelude::*;

use super::{
    keeping::{Disk, restarted},
    *,
};

const DAY: u32 = 24 * 3600;

fn states(member: &Member, second: u32) -> Vec<SentState> {
    member.mail.sent(UnixSeconds(second)).into_iter().map(|sent| sent.state).collect()
}

/// Sends a message to a member, in as many letters as needed.
fn send_message(from: &mut Member, to: &VerifyingKey, message: &Outgoing<'_>) -> Result<SentLetter, NotSent> {
    from.mail.send_message(to, message, u64::from(NOW) * 1000, &mut StdRng::seed_from_u64(1))
}

#[test]
fn a_member_that_was_away_for_six_days_gets_every_letter_in_order() {
    let [mut ann, mut ben, mut eve] = members();
    let mut written = Vec::new();
    for hour in 0..6 * 24 {
        let second = NOW + hour * 3600;
        for text in [format!("hour {hour}"), format!("hour {hour}, again")] {
            let letter = send(&mut ann, &ben.key, &text, second).unwrap();
            assert_eq!(eve.arrive(&letter, UnixSeconds(second)), Arrival::Spooled);
            written.push(text);
        }
        ann.mail.wake(UnixSeconds(second));
        eve.mail.wake(UnixSeconds(second));
    }
    let back = NOW + 6 * DAY;
    assert_eq!(states(&ann, back), vec![SentState::Waiting; written.len()]);
    // The author is gone. Another member has all of the letters, and delivers them in the order of writing.
    for id in eve.mail.letters_for(&ben.key, false) {
        let letter = eve.mail.letter(&id).unwrap().to_vec();
        assert_eq!(ben.mail.arrive_from(&eve.key, &letter, UnixSeconds(back)), Arrival::Filed(id));
        assert_eq!(read(&ben).last(), written.get(ben.mail.unread() - 1), "each after the one before");
        eve.filed_by(&ben.key, &id);
        ann.mail.take_notice(&ben.key, &id, UnixSeconds(back));
    }
    assert_eq!((read(&ben), eve.mail.spooled(), ann.mail.spooled()), (written, 0, 0));
    assert!(states(&ann, back).iter().all(|state| *state == SentState::Delivered(UnixSeconds(back))));
    assert!(inbox(&ben).iter().all(|letter| letter.arrived == back));
}

#[test]
fn a_sender_sees_what_became_of_a_letter_also_after_a_restart() {
    let [mut ann, mut ben] = members();
    let [read, unseen] = ["one", "two"].map(|text| send_as(&mut ann, &ben.key, text, NOW, false).unwrap());
    ben.arrive(&read.event, UnixSeconds(NOW));
    assert_eq!(states(&ann, NOW), [SentState::Waiting; 2]);
    ann.mail.take_notice(&ben.key, &read.id, UnixSeconds(NOW + 1));
    // Only the reader can report that a letter was read, and only a letter of this node.
    for (who, mark) in [(ann.key, read_mark(&read.id)), (ben.key, read_mark(&Digest::of(b"another")))] {
        ann.mail.take_notice(&who, &mark, UnixSeconds(NOW + 2));
    }
    let mut disk = Disk::default();
    disk.store(&mut ann);
    assert!(disk.0.iter().all(|(row, value)| {
        !matches!(row, MailRow::Sent(_)) || !value.windows(32).any(|part| part == ben.key.as_bytes())
    }));
    restarted(&mut ann, NOW + 5, disk.0.into_iter().collect());
    let state = |member: &Member, id: Digest, second: u32| {
        member.mail.sent(UnixSeconds(second)).into_iter().find(|sent| sent.id == id).unwrap().state
    };
    assert_eq!(state(&ann, read.id, NOW + 5), SentState::Delivered(UnixSeconds(NOW + 1)));
    ann.mail.take_notice(&ben.key, &read_mark(&read.id), UnixSeconds(NOW + 9));
    assert_eq!(state(&ann, read.id, NOW + 9), SentState::Read(UnixSeconds(NOW + 9)));
    let until = ann.mail.sent(UnixSeconds(NOW)).iter().find(|sent| sent.id == unseen.id).unwrap().until;
    assert_eq!(until.0, NOW + INBOX_LIFE);
    assert_eq!(state(&ann, unseen.id, until.0), SentState::Waiting);
    assert_eq!(state(&ann, unseen.id, until.0 + 1), SentState::Expired);
    ann.mail.wake(UnixSeconds(NOW + SENT_LIFE + 1));
    assert!(states(&ann, NOW).is_empty());
}

#[test]
fn a_letter_that_came_when_its_secret_was_erased_is_not_called_delivered() {
    let [mut ann, mut ben] = members();
    let (written, back) = (NOW + 4 * DAY, NOW + 9 * DAY);
    let letter = send_as(&mut ann, &ben.key, "too late", written, false).unwrap();
    ben.mail.ring = Ring::default();
    assert_eq!(ben.arrive(&letter.event, UnixSeconds(back)), Arrival::Refused);
    assert!(inbox(&ben).is_empty());
    assert_eq!(
        ben.mail.losses(),
        [(letter.id, Loss::new(Some(*ann.key.as_bytes()), written, LossReason::Unopened))]
    );

    // Only the recipient can report the loss.
    let mark = ben.mail.loss_mark(&letter.id).unwrap();
    for (reporter, state) in [(ann.key, SentState::Waiting), (ben.key, SentState::Expired)] {
        ann.mail.take_notice(&reporter, &mark, UnixSeconds(back));
        assert_eq!(states(&ann, back), [state]);
    }
    assert_eq!((ann.mail.why_lost(&letter.id), ann.mail.spooled()), (Some(LossReason::Unopened), 0));
}

#[test]
fn a_letter_that_never_finds_room_is_a_loss_that_no_flood_displaces() {
    let [mut ann, mut ben] = members();
    ben.mail.unread_shares.add(*ann.key.as_bytes(), MAX_INBOX_BYTES_OF_ONE);
    ben.arrive(&send(&mut ann, &ben.key, "one more", NOW).unwrap(), UnixSeconds(NOW));
    assert_eq!((ben.mail.deferred(), ben.mail.losses().len()), (1, 0));

    ben.mail.wake(UnixSeconds(NOW + INBOX_LIFE + 1));
    for number in 1..1_000_u32 {
        ben.mail.lose(Digest::of(&number.to_be_bytes()), Loss::new(None, NOW + number, LossReason::Unopened));
    }
    let all = ben.mail.losses();
    assert_eq!((all[0].1.reason, all.len()), (LossReason::NoRoom, 1 + losses::MAX_LOSSES_ALIKE));
}

#[test]
fn nobodys_letters_keep_those_of_others_waiting() {
    let [mut ann, ben, mut cem, mut eve, mut dan] = members();
    let share = vec![b'x'; MAX_MESSAGE_BYTES];
    let large = Outgoing { content: &share, ..Outgoing::default() };
    let sent = std::iter::from_fn(|| send_message(&mut ann, &ben.key, &large).ok()).count();
    assert_eq!(sent, 2, "of {MAX_INBOX_BYTES_OF_ONE} bytes");
    assert!(matches!(send_message(&mut ann, &ben.key, &large), Err(NotSent::Full)));
    for id in ann.mail.letters_for(&ben.key, true) {
        let letter = ann.mail.letter(&id).unwrap().to_vec();
        assert_eq!(eve.arrive(&letter, UnixSeconds(NOW)), Arrival::Spooled);
    }
    let other = send(&mut cem, &ben.key, "there is room", NOW).unwrap();
    assert_eq!(eve.arrive(&other, UnixSeconds(NOW)), Arrival::Spooled);
    // A letter to someone else is accepted from its author only: others who have seen it can't fill the
    // author's share.
    assert_eq!(dan.mail.arrive_from(&eve.key, &other, UnixSeconds(NOW)), Arrival::Refused);
    assert_eq!(dan.mail.counts().refused["passed_on"], 1);
}

#[test]
fn a_full_inbox_takes_no_letter_until_one_is_read() {
    let [mut ann, mut ben, mut eve] = members();
    let first = send_as(&mut ann, &ben.key, "first", NOW, false).unwrap();
    ben.arrive(&first.event, UnixSeconds(NOW));
    for _ in 1..MAX_INBOX_OF_ONE {
        ben.mail.unread_shares.add(*ann.key.as_bytes(), 1);
    }
    let last = send(&mut ann, &ben.key, "last", NOW + 1).unwrap();
    assert_eq!(ben.arrive(&last, UnixSeconds(NOW + 1)), Arrival::Refused);
    assert_eq!(ben.mail.counts().refused["inbox_full"], 1);
    let other = send(&mut eve, &ben.key, "of another", NOW + 1).unwrap();
    assert!(matches!(ben.arrive(&other, UnixSeconds(NOW + 1)), Arrival::Filed(_)));
    ben.mail.has_read(&first.id, UnixSeconds(NOW + 1));
    assert!(matches!(ben.arrive(&last, UnixSeconds(NOW + 1)), Arrival::Filed(_)));
}

#[test]
fn an_inbox_that_is_full_for_files_takes_words() {
    let [mut ann, mut ben] = members();
    for _ in 0..MAX_INBOX_OF_ONE / 8 * 7 {
        ben.mail.unread_shares.add(*ann.key.as_bytes(), 1);
    }
    let file = Outgoing { content: b"map", file: Some("map.png"), ..Outgoing::default() };
    let id = send_message(&mut ann, &ben.key, &file).unwrap().id;
    assert_eq!(ben.arrive(ann.mail.letter(&id).unwrap(), UnixSeconds(NOW)), Arrival::Refused);
    assert_eq!(ben.mail.counts().refused["inbox_full"], 1);
    let words = send(&mut ann, &ben.key, "call me", NOW + 1).unwrap();
    ben.arrive(&words, UnixSeconds(NOW + 1));
    assert_eq!(read(&ben), ["call me"]);
}

#[test]
fn a_file_comes_in_parts_in_any_order_and_is_shown_once_it_is_whole() {
    let [mut ann, mut ben] = members();
    let content: Vec<u8> = (0..200_000_u32).flat_map(u32::to_be_bytes).take(300_000).collect();
    let reply_to = Some(Digest::of(b"a question"));
    let file = Outgoing { content: &content, file: Some("map.png"), reply_to, ordered: false };
    let sent = send_message(&mut ann, &ben.key, &file).unwrap();
    assert_eq!(sent.events.len(), 6);
    let mut disk = Disk::default();
    for (left, id) in sent.events.iter().rev().enumerate() {
        assert!(inbox(&ben).is_empty(), "{left} of 6");
        let letter = ann.mail.letter(id).unwrap().to_vec();
        assert_eq!(states(&ann, NOW), [SentState::Waiting]);
        assert_eq!(ben.arrive(&letter, UnixSeconds(NOW + 3)), Arrival::Filed(*id));
        ann.filed_by(&ben.key, id);
        disk.store(&mut ben);
        disk = restarted(&mut ben, NOW + 3, disk.0.into_iter().collect());
    }
    assert_eq!(states(&ann, NOW), [SentState::Delivered(UnixSeconds(NOW))]);
    let [letter] = &inbox(&ben)[..] else { panic!("one message") };
    assert_eq!((letter.id, letter.file.as_deref(), letter.reply_to), (sent.id, Some("map.png"), reply_to));
    assert_eq!((letter.length, &**ben.mail.content(&sent.id).unwrap()), (content.len(), &*content));
    // The parts are read and erased as one message.
    assert!(ben.mail.has_read(&sent.id, UnixSeconds(NOW + 4)) && ben.mail.unread() == 0);
    assert!(ben.mail.unread_shares.has_room(ann.key.as_bytes(), MAX_INBOX_OF_ONE, MAX_INBOX_BYTES_OF_ONE));
    disk.store(&mut ben);
    let mut disk = restarted(&mut ben, NOW + 5, disk.0.into_iter().collect());
    assert!(inbox(&ben).is_empty() && ben.mail.forget(&sent.id));
    disk.store(&mut ben);
    assert!(ben.mail.inbox.is_empty() && ben.mail.parts.is_empty());
    assert!(
        disk.0.keys().all(|row| !matches!(row, MailRow::Kept(_) | MailRow::Read(_))),
        "{:?}",
        disk.0.keys()
    );
}

#[test]
fn a_clock_that_was_set_back_changes_no_order() {
    let [mut ann, mut ben, mut eve] = members();
    let mut letters = Vec::new();
    for (text, second) in [("one", NOW + 100), ("two", NOW)] {
        letters.push(send(&mut ann, &ben.key, text, second).unwrap());
    }
    let mut disk = Disk::default();
    disk.store(&mut ann);
    restarted(&mut ann, NOW + 1, disk.0.into_iter().collect());
    letters.push(send(&mut ann, &ben.key, "three", NOW + 1).unwrap());
    letters.push(send(&mut eve, &ben.key, "of another", NOW + 50).unwrap());
    for letter in letters {
        assert!(matches!(ben.arrive(&letter, UnixSeconds(NOW + 100)), Arrival::Filed(_)));
    }
    assert_eq!(read(&ben), ["of another", "one", "two", "three"]);
}

#[test]
fn what_is_too_long_is_refused_before_anything_is_sent() {
    let [mut ann, ben] = members();
    ann.take_changes();
    let content = vec![0; MAX_MESSAGE_BYTES + 1];
    let too_long = Outgoing { content: &content, ..Outgoing::default() };
    assert!(matches!(send_message(&mut ann, &ben.key, &too_long), Err(NotSent::TooLong(_))));
    let name = "n".repeat(MAX_FILE_NAME_BYTES + 1);
    let named = Outgoing { content: b"x", file: Some(&name), ..Outgoing::default() };
    assert!(matches!(send_message(&mut ann, &ben.key, &named), Err(NotSent::FileName)));
    assert!(ann.mail.spooled() == 0 && ann.take_changes().is_empty() && states(&ann, NOW).is_empty());
}

#[test]
fn parts_without_the_rest_go_when_nothing_can_come_any_more() {
    let [mut ann, mut ben] = members();
    let content = vec![b'x'; 100_000];
    let sent =
        send_message(&mut ann, &ben.key, &Outgoing { content: &content, ..Outgoing::default() }).unwrap();
    let letter = ann.mail.letter(&sent.events[1]).unwrap().to_vec();
    ben.arrive(&letter, UnixSeconds(NOW));
    let end = NOW + PREKEY_LIFE + INBOX_LIFE;
    ben.mail.wake(UnixSeconds(end));
    assert_eq!(ben.mail.inbox.len(), 1);
    ben.mail.wake(UnixSeconds(end + 1));
    assert!(ben.mail.inbox.is_empty() && ben.mail.parts.is_empty());
    assert_eq!(ben.mail.loss_mark(&sent.id), Some(LossReason::Incomplete.mark(&sent.id)));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]
    /// However letters are lost, doubled or swapped, and whenever nodes restart, each message that was sent is
    /// read once in the end, and the sender knows.
    #[test]
    fn every_message_is_delivered_once(
        lengths in prop::collection::vec(0_usize..150_000, 1..5),
        order in prop::collection::vec((any::<prop::sample::Index>(), any::<bool>()), 0..30),
    ) {
        let [mut ann, mut ben] = members();
        let contents: Vec<Vec<u8>> = lengths.iter().map(|length| vec![b'x'; *length]).collect();
        let mut letters = Vec::new();
        for content in &contents {
            let message = Outgoing { content, ..Outgoing::default() };
            let sent = send_message(&mut ann, &ben.key, &message).unwrap();
            letters.extend(sent.events.iter().map(|id| ann.mail.letter(id).unwrap().to_vec()));
        }
        for (which, restarts) in order {
            let letter: &Vec<u8> = which.get(&letters);
            ben.arrive(letter, UnixSeconds(NOW));
            if restarts {
                let mut disk = Disk::default();
                ben.mail.use_storage_key(storage_key(NOW + 1));
                for (id, filing) in ben.mail.filed.iter() {
                    disk.0.insert(MailRow::Filed(*id), filing.encode());
                }
                disk.store(&mut ben);
                restarted(&mut ben, NOW, disk.0.into_iter().collect());
            }
        }
        for letter in &letters {
            let Arrival::Filed(id) = ben.arrive(letter, UnixSeconds(NOW)) else { panic!("refused") };
            ann.filed_by(&ben.key, &id);
        }
        let delivered = inbox(&ben);
        prop_assert_eq!(delivered.len(), contents.len());
        for (letter, content) in delivered.iter().zip(&contents) {
            prop_assert_eq!(&**ben.mail.content(&letter.id).unwrap(), &**content);
        }
        prop_assert_eq!(states(&ann, NOW), vec![SentState::Delivered(UnixSeconds(NOW)); contents.len()]);
        prop_assert_eq!(ann.mail.spooled(), 0);
    }
}
