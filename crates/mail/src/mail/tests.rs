//! Letters that arrive, once, and those that don't.

mod keeping;
mod messages;
mod reading;
mod refusals;
mod secrets;
mod waiting;

use jurat_bulletin::{Message, mail_payload, sign_private};
use jurat_crypto::{Letter, LetterId, NetworkId, SealingKey, seal};
use jurat_log::LeafIndex;
use rand::{SeedableRng, rngs::StdRng};

use super::*;
use crate::StorageKey;

/// Returns a function that finds the place of a commitment in a log of these.
fn in_log(
    log: &[PrivateCommitment],
) -> impl Fn(&PrivateCommitment) -> Result<Option<LeafIndex>, std::convert::Infallible> {
    |private| {
        let index = log.iter().position(|logged| logged == private);
        Ok(index.map(|index| LeafIndex::new(index as u64).unwrap()))
    }
}

const NOW: u32 = 1_700_000_000;

struct Member {
    mail: MailExchange,
    key: VerifyingKey,
}

/// Size of an event's fields before its payload, in bytes: author, sequence, time, signature.
const EVENT_HEADER: usize = 32 + 8 + 4 + 64;

/// A letter that was sent, with its first event.
struct Written {
    id: Digest,
    event: Vec<u8>,
    order: Option<PrivateCommitment>,
}

impl Member {
    /// Receives a letter from its author.
    fn arrive(&mut self, letter: &[u8], now: UnixSeconds) -> Arrival {
        let author = letter.first_chunk().and_then(|author| VerifyingKey::from_bytes(*author).ok());
        self.mail.arrive_from(&author.unwrap_or(self.key), letter, now)
    }

    /// Receives another member's notice that it has a letter.
    fn filed_by(&mut self, recipient: &VerifyingKey, id: &Digest) {
        self.mail.take_notice(recipient, id, UnixSeconds(NOW));
    }

    fn take_changes(&mut self) -> Vec<MailChange> {
        self.mail.take_sealed_changes(&mut StdRng::seed_from_u64(5))
    }
}

fn storage_key(number: u32) -> StorageKey {
    StorageKey { number, key: Digest::of(&number.to_be_bytes()).as_bytes().to_owned().into() }
}

/// Creates members who know each other's prekeys.
fn members<const N: usize>() -> [Member; N] {
    let mut members: [Member; N] = std::array::from_fn(|i| {
        let key = SigningKey::from_seed(&[u8::try_from(i).unwrap(); 32]);
        let rules = Rules::new(NetworkId(Digest::of(b"network")));
        Member { key: key.verifying_key(), mail: MailExchange::new(rules, key) }
    });
    let keys: Vec<VerifyingKey> = members.iter().map(|member| member.key).collect();
    for (i, member) in members.iter_mut().enumerate() {
        member.mail.set_members(true, keys.iter());
        member.mail.publish(SealingKey::from_bytes(&[100 + u8::try_from(i).unwrap(); 32]), UnixSeconds(NOW));
        member.mail.use_storage_key(storage_key(NOW));
    }
    let prekeys: Vec<Vec<u8>> =
        members.iter().flat_map(|member| member.mail.prekeys().collect::<Vec<_>>()).collect();
    for member in &mut members {
        for prekey in &prekeys {
            member.mail.accept_prekey(prekey, UnixSeconds(NOW)).unwrap();
        }
    }
    members
}

fn send(from: &mut Member, to: &VerifyingKey, content: &str, second: u32) -> Result<Vec<u8>, NotSent> {
    send_as(from, to, content, second, false).map(|sent| sent.event)
}

fn send_as(
    from: &mut Member,
    to: &VerifyingKey,
    content: &str,
    second: u32,
    ordered: bool,
) -> Result<Written, NotSent> {
    let mut entropy = StdRng::seed_from_u64(u64::from(second));
    let message = Outgoing { content: content.as_bytes(), ordered, ..Outgoing::default() };
    let SentLetter { id, order, .. } =
        from.mail.send_message(to, &message, u64::from(second) * 1000, &mut entropy)?;
    Ok(Written { id, event: from.mail.letter(&id).unwrap_or_default().to_vec(), order })
}

/// Returns the unread letters, with nothing in the log.
fn inbox(member: &Member) -> Vec<LetterHead> {
    let mut letters = member.mail.letters(in_log(&[])).unwrap();
    letters.retain(|letter| letter.read.is_none());
    letters
}

fn read(member: &Member) -> Vec<String> {
    let content = |letter: LetterHead| {
        let content = member.mail.content(&letter.id).unwrap();
        assert_eq!(letter.length, content.len());
        String::from_utf8(content.to_vec()).unwrap()
    };
    inbox(member).into_iter().map(content).collect()
}

#[test]
fn a_letter_is_spooled_by_all_and_filed_once_by_its_recipient() {
    let [mut ann, mut ben, mut eve] = members();
    let event = send(&mut ann, &ben.key, "meet me", NOW).unwrap();
    assert_eq!(eve.arrive(&event, UnixSeconds(NOW)), Arrival::Spooled);
    assert!(inbox(&eve).is_empty());
    assert_eq!(eve.mail.waiting_for(&ben.key).count(), 1);
    let id = Digest::of(&event);
    for _ in 0..3 {
        assert_eq!(ben.arrive(&event, UnixSeconds(NOW + 1)), Arrival::Filed(id));
    }
    assert_eq!(read(&ben), ["meet me"]);
    assert_eq!(inbox(&ben)[0].from, ann.key);
    // Only the recipient can end the waiting of a letter.
    eve.filed_by(&ann.key, &id);
    assert_eq!(eve.mail.waiting_for(&ben.key).count(), 1);
    eve.filed_by(&ben.key, &id);
    assert_eq!(eve.mail.waiting_for(&ben.key).count(), 0);
    assert!(ben.mail.forget(&id) && !ben.mail.forget(&id));
    // A letter that was erased does not come back.
    assert_eq!(ben.arrive(&event, UnixSeconds(NOW + 2)), Arrival::Filed(id));
    assert!(inbox(&ben).is_empty());
    assert_eq!(ben.mail.counts().filed, 1);
}

#[test]
fn letters_of_one_second_are_read_in_the_order_they_were_written() {
    let [mut ann, mut ben, _] = members();
    let texts: Vec<String> = (0..6).map(|i| i.to_string()).collect();
    for text in &texts {
        let sent = send_as(&mut ann, &ben.key, text, NOW, false).unwrap();
        assert_eq!(ben.arrive(&sent.event, UnixSeconds(NOW)), Arrival::Filed(sent.id));
        ann.filed_by(&ben.key, &sent.id);
    }
    assert_eq!(read(&ben), texts);
}

#[test]
fn what_is_stored_is_there_after_a_restart_and_nothing_of_it_is_readable() {
    let [mut ann, mut ben, mut eve] = members();
    let event = send(&mut ann, &ben.key, "a secret that nobody else reads", NOW).unwrap();
    eve.arrive(&event, UnixSeconds(NOW));
    ben.arrive(&event, UnixSeconds(NOW));
    let [ann_key, ben_key, eve_key] = [&ann, &ben, &eve].map(|member| member.key);
    for member in [&mut ann, &mut ben, &mut eve] {
        let rows: Vec<_> =
            member.take_changes().into_iter().filter_map(|(row, value)| Some((row, value?))).collect();
        assert!(rows.iter().all(|(_, value)| !value.windows(6).any(|part| part == b"secret")));
        let mut again = MailExchange::new(member.mail.rules, member.mail.key.clone());
        again.set_members(true, [&ann_key, &ben_key, &eve_key].into_iter());
        std::mem::swap(&mut again.ring, &mut member.mail.ring);
        again.restore_storage_keys(&[storage_key(NOW)]);
        assert_eq!(again.restore_rows(UnixSeconds(NOW + 60), rows), 0);
        member.mail = again;
        assert_eq!(member.take_changes(), [], "nothing is over");
    }
    assert_eq!(read(&ben), ["a secret that nobody else reads"]);
    assert_eq!(ann.mail.waiting_for(&ben.key).count() + eve.mail.waiting_for(&ben.key).count(), 2);
    assert_eq!(ben.arrive(&event, UnixSeconds(NOW + 61)), Arrival::Filed(Digest::of(&event)));
    assert_eq!(read(&ben).len(), 1);
    // A month later the letter waits nowhere, but its reader has all the time in the world.
    for member in [&mut ann, &mut ben, &mut eve] {
        member.mail.wake(UnixSeconds(NOW + INBOX_LIFE + 1));
    }
    assert_eq!(ann.mail.waiting_for(&ben.key).count() + eve.mail.waiting_for(&ben.key).count(), 0);
    assert_eq!(read(&ben).len(), 1);
    ben.mail.wake(UnixSeconds(NOW + 50 * INBOX_LIFE));
    assert_eq!(read(&ben).len(), 1);
}

#[test]
fn letters_that_are_forged_stale_or_for_other_keys_are_not_filed() {
    let [mut ann, mut ben, mut eve] = members();
    let event = send(&mut ann, &ben.key, "good", NOW).unwrap();
    for bit in (0..event.len() * 8).step_by(97) {
        let mut altered = event.clone();
        altered[bit / 8] ^= 1 << (bit % 8);
        assert_eq!(ben.arrive(&altered, UnixSeconds(NOW)), Arrival::Refused);
        assert_eq!(ben.arrive(&event[..bit / 8], UnixSeconds(NOW)), Arrival::Refused);
    }
    assert_eq!(ben.arrive(&event, UnixSeconds(NOW + INBOX_LIFE + 1)), Arrival::Refused);
    assert_eq!(ben.arrive(&event, UnixSeconds(NOW - 121)), Arrival::Refused);
    // Eve signs Ann's ciphertext. She gets the same answer as for any letter that does not open.
    let PrivatePayload::Mail { ciphertext, .. } = PrivatePayload::parse(&event[EVENT_HEADER..]).unwrap()
    else {
        panic!("mail")
    };
    let payload = mail_payload(&ben.key, &ciphertext, None);
    let network = eve.mail.rules.network;
    let stolen = sign_private(&eve.mail.key, network, 1, UnixSeconds(NOW), &payload).unwrap();
    assert_eq!(ben.arrive(&stolen, UnixSeconds(NOW)), Arrival::Refused);
    assert!(inbox(&ben).is_empty());
    assert_eq!(ben.mail.counts().refused["sealed"], 1);
    // A stranger's letter is refused.
    let stranger = SigningKey::from_seed(&[77; 32]);
    let strange = sign_private(&stranger, network, 1, UnixSeconds(NOW), &payload).unwrap();
    assert_eq!(ben.arrive(&strange, UnixSeconds(NOW)), Arrival::Refused);
    assert_eq!(ben.arrive(&event, UnixSeconds(NOW)), Arrival::Filed(Digest::of(&event)));
    assert_eq!(read(&ben), ["good"]);
    assert!(matches!(send(&mut eve, &stranger.verifying_key(), "x", NOW), Err(NotSent::Nobody)));
}

#[test]
fn a_letter_does_not_show_how_long_it_is() {
    let [mut ann, ben] = members();
    let lengths = [(0, 1), (1, 20), (2, 150)].map(|(hours, length)| {
        let second = NOW + hours * 3_600;
        send(&mut ann, &ben.key, &"x".repeat(length), second).unwrap().len()
    });
    assert_eq!(lengths[0], lengths[1]);
    assert_eq!(lengths[1], lengths[2]);
}

#[test]
fn prekeys_are_replaced_by_later_ones_of_members_only() {
    let [mut ann, mut ben] = members();
    let old: Vec<u8> = ben.mail.prekeys().find(|prekey| prekey[..32] == *ben.key.as_bytes()).unwrap();
    let later = UnixSeconds(NOW + PREKEY_LIFE / 2 + 200);
    assert!(ben.mail.wants_prekey(UnixSeconds(NOW + 1)).is_none() && ben.mail.wants_prekey(later).is_some());
    ben.mail.publish(SealingKey::from_bytes(&[200; 32]), later);
    let new: Vec<u8> = ben.mail.prekeys().find(|prekey| prekey[..32] == *ben.key.as_bytes()).unwrap();
    assert_ne!(old, new);
    ann.mail.accept_prekey(&new, later).unwrap();
    assert_eq!(ann.mail.accept_prekey(&old, later), Err(MailRefusal::OldPrekey));
    let mut forged = new.clone();
    forged[40] ^= 1;
    assert_eq!(ann.mail.accept_prekey(&forged, later), Err(MailRefusal::BadPrekey));
    forged[..32].fill(9);
    assert_eq!(ann.mail.accept_prekey(&forged, later), Err(MailRefusal::PrekeyOfNobody));
    let event = send(&mut ann, &ben.key, "to the new key", later.0).unwrap();
    ben.arrive(&event, later);
    assert_eq!(read(&ben), ["to the new key"]);
}

#[test]
fn a_letter_that_asks_for_it_is_shown_once_its_own_commitment_is_in_the_log() {
    let [mut ann, mut ben, mut eve] = members();
    let sent = send_as(&mut ann, &ben.key, "first come, first served", NOW, true).unwrap();
    let order = sent.order.unwrap();
    assert_eq!(order.commitment, Digest::of(&sent.event));
    assert_eq!(ben.arrive(&sent.event, UnixSeconds(NOW)), Arrival::Filed(sent.id));
    assert_eq!(eve.arrive(&sent.event, UnixSeconds(NOW)), Arrival::Spooled);
    // Each member that holds the letter knows its commitment, even if the sender is gone.
    for holder in [&ann, &ben, &eve] {
        assert_eq!(holder.mail.orders().collect::<Vec<_>>(), [order]);
    }
    let PrivateCommitment { commitment, tag } = order;
    let other = Digest::of(b"other");
    let others = [PrivateCommitment { commitment: other, tag }, PrivateCommitment { commitment, tag: other }];
    assert!(ben.mail.letters(in_log(&others)).unwrap().is_empty(), "another's commitment is none to it");
    let log = [others[0], order];
    let letters = ben.mail.letters(in_log(&log)).unwrap();
    assert_eq!(letters[0].ordered, Some((order, LeafIndex::new(1).unwrap())));
    // The entries of two identical letters have nothing in common.
    ann.filed_by(&ben.key, &sent.id);
    let again =
        send_as(&mut ann, &ben.key, "first come, first served", NOW + 1, true).unwrap().order.unwrap();
    assert!(again.commitment != commitment && again.tag != tag);
    // The letter is restored as it was, and expires like others; the log stays as it is.
    let rows: Vec<_> =
        eve.take_changes().into_iter().filter_map(|(row, value)| Some((row, value?))).collect();
    let mut restored = MailExchange::new(eve.mail.rules, eve.mail.key.clone());
    restored.set_members(true, [&ann.key, &ben.key, &eve.key].into_iter());
    restored.restore_rows(UnixSeconds(NOW + 60), rows);
    assert_eq!(restored.orders().collect::<Vec<_>>(), [order]);
    restored.wake(UnixSeconds(NOW + INBOX_LIFE + 1));
    assert!(ben.mail.has_read(&sent.id, UnixSeconds(NOW)));
    assert_eq!(restored.orders().chain(ben.mail.orders()).count(), 0);
}
