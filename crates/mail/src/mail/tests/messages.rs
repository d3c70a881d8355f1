//! Messages from non-members: accepted once, kept, paid for, and separate from the letters of members.

use jurat_bulletin::{Effort, MessageRefusal};
use zeroize::Zeroizing;

use super::{
    keeping::{Disk, restarted},
    *,
};

fn stranger() -> SigningKey {
    SigningKey::from_seed(&[77; 32])
}

/// Writes a message to a member by the terms that the member offers to everybody.
fn written(to: &Member, key: &SigningKey, text: &str, second: u32, effort: Effort) -> Vec<u8> {
    letter(to, key, text.as_bytes().to_vec().into(), second, effort)
}

fn letter(
    to: &Member,
    key: &SigningKey,
    content: Zeroizing<Vec<u8>>,
    second: u32,
    effort: Effort,
) -> Vec<u8> {
    let (prekey, _) = to.mail.message_terms(UnixSeconds(second)).unwrap();
    let sealed_to = prekey.key_at(second).unwrap().clone();
    let length = content.len() as u64;
    let letter = Letter { id: LetterId([1; 16]), created: second, expires: second + INBOX_LIFE, content };
    let rules = to.mail.rules;
    let context = Message::context(&rules, to.key.as_bytes());
    let mut entropy = StdRng::seed_from_u64(u64::from(second) + length);
    let body = seal(&letter, key, &[sealed_to], &context, &mut entropy).unwrap();
    let message = Message::sign(key, *to.key.as_bytes(), UnixSeconds(second), body, &rules);
    let search = message.subject(effort, &rules).search(&rules.work);
    let stamp = search.unwrap().try_attempts(0..1 << 20).unwrap();
    message.stamped(&stamp).encode(effort)
}

fn price(member: &Member, second: u32) -> Effort {
    member.mail.message_terms(UnixSeconds(second)).unwrap().1
}

fn take(member: &mut Member, bytes: &[u8], second: u32) -> Result<Digest, NotReceived> {
    member.mail.receive_message(bytes, UnixSeconds(second))
}

/// Returns the rows of messages on a disk.
fn rows(disk: &Disk) -> Vec<&MailRow> {
    disk.0
        .keys()
        .filter(|row| matches!(row, MailRow::Message(_) | MailRow::Kept(_) | MailRow::Received(_)))
        .collect()
}

const REPLAYED: NotReceived = NotReceived::Refused(MessageRefusal::Replayed);

#[test]
fn a_message_is_read_beside_letters_and_its_writer_is_no_member() {
    let [mut ann, mut ben] = members();
    let letter = send(&mut ann, &ben.key, "from ann", NOW).unwrap();
    ben.arrive(&letter, UnixSeconds(NOW));
    let message = written(&ben, &stranger(), "from outside", NOW + 1, price(&ben, NOW + 1));
    let id = take(&mut ben, &message, NOW + 1).unwrap();
    assert_eq!(read(&ben), ["from ann", "from outside"]);
    let [of_ann, of_stranger] = &inbox(&ben)[..] else { panic!("two letters") };
    assert_eq!((of_ann.writer, of_ann.from), (Writer::Member, ann.key));
    assert_eq!((of_stranger.writer, of_stranger.from), (Writer::Anybody, stranger().verifying_key()));
    assert_eq!((of_stranger.id, of_stranger.time, &of_stranger.ordered), (id, NOW + 1, &None));
    assert_eq!((ben.mail.counts().messages, ben.mail.counts().filed), (1, 1));
    // Nobody else hears of the message: nothing waits for another member, and nothing is to be ordered.
    assert_eq!((ben.mail.spooled(), ben.mail.orders().count()), (0, 0));
    assert!(ben.mail.forget(&id) && !ben.mail.forget(&id));
    assert_eq!(read(&ben), ["from ann"]);
}

#[test]
fn a_message_is_taken_once_read_or_not_and_after_every_restart() {
    let [_, mut ben] = members::<2>();
    let message = written(&ben, &stranger(), "once", NOW, price(&ben, NOW));
    let mut disk = Disk::default();
    let id = take(&mut ben, &message, NOW).unwrap();
    disk.store(&mut ben);
    for second in [NOW, NOW + 299] {
        assert_eq!(take(&mut ben, &message, second), Err(REPLAYED));
    }
    // The rows may come back in any order.
    let mut disk = restarted(&mut ben, NOW + 10, disk.0.into_iter().rev().collect());
    assert_eq!(read(&ben), ["once"]);
    assert_eq!(take(&mut ben, &message, NOW + 10), Err(REPLAYED));
    assert!(ben.mail.forget(&id));
    disk.store(&mut ben);
    assert_eq!(rows(&disk), [&MailRow::Received(id)], "what was read is gone");
    let mut disk = restarted(&mut ben, NOW + 20, disk.0.into_iter().collect());
    assert_eq!(take(&mut ben, &message, NOW + 300), Err(REPLAYED));
    assert!(inbox(&ben).is_empty());
    // Once its time is over nothing is remembered, and the message is refused as expired.
    ben.mail.wake(UnixSeconds(NOW + 300));
    disk.store(&mut ben);
    assert_eq!(rows(&disk).len(), 1);
    ben.mail.wake(UnixSeconds(NOW + 301));
    disk.store(&mut ben);
    assert!(rows(&disk).is_empty());
    let expired = NotReceived::Refused(MessageRefusal::Expired { time: NOW });
    assert_eq!(take(&mut ben, &message, NOW + 301), Err(expired));
    let again =
        restarted(&mut ben, NOW + 301, vec![(MailRow::Received(id), (NOW + 300).to_be_bytes().to_vec())]);
    assert!(again.0.is_empty());
}

#[test]
fn nothing_readable_is_stored_and_former_versions_messages_are_stored_anew() {
    let [_, mut ben] = members::<2>();
    let message = written(&ben, &stranger(), "a secret from outside", NOW, price(&ben, NOW));
    let mut disk = Disk::default();
    take(&mut ben, &message, NOW).unwrap();
    disk.store(&mut ben);
    assert!(disk.0.values().all(|value| !value.windows(6).any(|part| part == b"secret")));
    let stored = |id: Digest| vec![(MailRow::Message(id), message.clone())];
    let id = Digest::of(b"any");
    let disk = restarted(&mut ben, NOW + INBOX_LIFE, stored(id));
    assert_eq!(read(&ben), ["a secret from outside"]);
    assert!(matches!(rows(&disk)[..], [MailRow::Kept(_)]));
    ben.mail.wake(UnixSeconds(NOW + INBOX_LIFE));
    assert_eq!(ben.mail.unread(), 1);
    // A message does not come back if it was stored too long ago, or if its secret is erased.
    assert!(restarted(&mut ben, NOW + INBOX_LIFE + 1, stored(id)).0.is_empty());
    ben.mail.ring = Ring::default();
    assert!(restarted(&mut ben, NOW, stored(id)).0.is_empty());
}

#[test]
fn the_price_rises_with_what_waits_and_a_full_inbox_takes_nothing_of_anybody_but_letters() {
    let [mut ann, mut ben] = members();
    ben.mail.limit_messages(8);
    let first = price(&ben, NOW);
    let mut taken = Vec::new();
    for i in 0..8 {
        let message = written(&ben, &stranger(), &"x".repeat(i), NOW, price(&ben, NOW));
        taken.push(take(&mut ben, &message, NOW).unwrap());
    }
    assert!(price(&ben, NOW) > first);
    let cheap = written(&ben, &stranger(), "one too many", NOW, first);
    assert_eq!(take(&mut ben, &cheap, NOW), Err(NotReceived::InboxFull));
    let letter = send(&mut ann, &ben.key, "from ann", NOW).unwrap();
    assert!(matches!(ben.arrive(&letter, UnixSeconds(NOW)), Arrival::Filed(_)));
    // With one message read there is room, for a sender who pays the price.
    ben.mail.forget(&taken[0]);
    let asked = price(&ben, NOW).amount();
    let refusal = MessageRefusal::Cheap { promised: first.amount(), asked };
    assert_eq!(take(&mut ben, &cheap, NOW), Err(NotReceived::Refused(refusal)));
    let paid = written(&ben, &stranger(), "one too many", NOW, price(&ben, NOW));
    assert!(take(&mut ben, &paid, NOW).is_ok());
    let refused: Vec<_> = ben.mail.messages_refused().collect();
    assert_eq!(refused, [("cheap", 1), ("inbox_full", 1)]);
    for id in &taken {
        ben.mail.forget(id);
    }
    assert_eq!(price(&ben, NOW), first);
}

#[test]
fn messages_of_a_members_key_take_no_room_of_its_letters() {
    let [mut ann, mut ben] = members();
    for i in 0..20 {
        let message = written(&ben, &ann.mail.key, &"x".repeat(i), NOW, price(&ben, NOW));
        take(&mut ben, &message, NOW).unwrap();
    }
    let letter = send(&mut ann, &ben.key, "a letter", NOW).unwrap();
    assert!(matches!(ben.arrive(&letter, UnixSeconds(NOW)), Arrival::Filed(_)));
}

#[test]
fn a_node_that_wants_none_or_is_no_member_takes_none() {
    let [_, mut ben] = members::<2>();
    let message = written(&ben, &stranger(), "hello", NOW, price(&ben, NOW));
    ben.mail.limit_messages(0);
    assert!(ben.mail.message_terms(UnixSeconds(NOW)).is_none());
    assert_eq!(take(&mut ben, &message, NOW), Err(NotReceived::Closed));
    assert_eq!(ben.mail.messages_refused().collect::<Vec<_>>(), [("closed", 1)]);
    ben.mail.limit_messages(1);
    assert!(
        ben.mail.message_terms(UnixSeconds(NOW + PREKEY_LIFE + INBOX_LIFE + 1)).is_none(),
        "its prekey is over"
    );
    ben.mail.set_members(false, std::iter::empty());
    assert_eq!(take(&mut ben, &message, NOW), Err(NotReceived::Closed));
}

#[test]
fn a_file_of_anybody_takes_the_room_of_its_letters_and_an_unfinished_one_keeps_nobody_out() {
    let [_, mut ben] = members::<2>();
    ben.mail.limit_messages(4);
    let first_price = price(&ben, NOW);
    let dearest = Effort::new(first_price.amount() + 8);
    let content: Vec<u8> = (0..40_000_u32).flat_map(u32::to_le_bytes).collect();
    let file = Outgoing { content: &content, file: Some("photo.jpg"), ..Outgoing::default() };
    assert!(content.len() <= ben.mail.longest_message());
    assert_eq!(file.parts(), 3);
    // The ends of files that never begin, and one that comes again with another beginning.
    for i in 0..12_u8 {
        let part = file.part(1 + usize::from(i % 2), Some(&Digest::of(&[i / 2])));
        let part = letter(&ben, &stranger(), part, NOW + u32::from(i), dearest);
        take(&mut ben, &part, NOW + u32::from(i)).unwrap();
        assert!(ben.mail.inbox.len() <= 4);
    }
    assert_eq!(price(&ben, NOW + 12), first_price);
    // Unfinished files raise the price of files, and a refusal stays the same if the letter comes again.
    let cheap = letter(&ben, &stranger(), file.part(0, None), NOW + 12, first_price);
    for _ in 0..2 {
        assert!(matches!(
            take(&mut ben, &cheap, NOW + 12),
            Err(NotReceived::Refused(MessageRefusal::Cheap { .. }))
        ));
    }
    let mut first = None;
    for index in 0..file.parts() {
        let part = file.part(index, first.as_ref());
        let part = letter(&ben, &stranger(), part, NOW + 20, dearest);
        first.get_or_insert(take(&mut ben, &part, NOW + 20).unwrap());
    }
    let [shown] = &inbox(&ben)[..] else { panic!("one file") };
    assert_eq!((shown.id, shown.file.as_deref()), (first.unwrap(), Some("photo.jpg")));
    assert_eq!(**ben.mail.content(&shown.id).unwrap(), content);
    // Letters that repeat a part of it are not kept beside it for long.
    for i in 0..8_u8 {
        let again = letter(&ben, &stranger(), file.part(1, first.as_ref()), NOW + 30 + u32::from(i), dearest);
        take(&mut ben, &again, NOW + 30 + u32::from(i)).unwrap();
        assert!(ben.mail.inbox.len() <= 3 + 4);
    }
    let short = Outgoing { content: b"short", ..file };
    let [last, full] =
        [50, 51].map(|second| letter(&ben, &stranger(), short.part(0, None), NOW + second, dearest));
    take(&mut ben, &last, NOW + 50).unwrap();
    assert_eq!(take(&mut ben, &full, NOW + 51), Err(NotReceived::InboxFull));
    let text = written(&ben, &stranger(), "words have room of their own", NOW + 51, first_price);
    take(&mut ben, &text, NOW + 51).unwrap();
    assert!(ben.mail.has_read(&first.unwrap(), UnixSeconds(NOW + 52)));
    assert_eq!(inbox(&ben).len(), 2);
    assert_eq!(**ben.mail.content(&first.unwrap()).unwrap(), content);
}

#[test]
fn messages_of_one_second_keep_their_order_and_no_erased_id_is_taken_for_a_key() {
    let [mut ben] = members();
    let texts = ["0", "1", "2", "3", "4", "5", "6", "7"];
    let ids = texts.map(|text| {
        let message = written(&ben, &stranger(), text, NOW, price(&ben, NOW));
        take(&mut ben, &message, NOW).unwrap()
    });
    assert_eq!(read(&ben), texts);
    let key = stranger().verifying_key();
    let digits = data_encoding::HEXLOWER.encode(key.as_bytes());
    assert_eq!(ben.mail.outside_writer(&digits), Ok(key));
    assert!(ids.iter().any(|id| VerifyingKey::from_bytes(*id.as_bytes()).is_ok()));
    for id in ids {
        ben.mail.forget(&id);
        assert_eq!(ben.mail.outside_writer(&id.to_string()), Err(NoWriter::NoMessage));
    }
    assert_eq!(ben.mail.outside_writer(&format!("key:{digits}")), Ok(key));
}

#[test]
fn a_message_that_raised_the_price_or_filled_the_inbox_is_recognised() {
    let [mut ben] = members();
    ben.mail.limit_messages(4);
    for text in ["0", "1", "2", "3"] {
        let message = written(&ben, &stranger(), text, NOW, price(&ben, NOW));
        take(&mut ben, &message, NOW).unwrap();
        assert_eq!(take(&mut ben, &message, NOW), Err(REPLAYED));
    }
}
