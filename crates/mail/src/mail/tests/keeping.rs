//! Letters kept in memory and on disk, and the exact end of their time.

use std::collections::BTreeMap;

use jurat_crypto::Prekey;

use super::*;

/// A disk to which changes are applied.
#[derive(Default)]
pub(super) struct Disk(pub(super) BTreeMap<MailRow, Vec<u8>>);

impl Disk {
    pub(super) fn store(&mut self, member: &mut Member) -> usize {
        for (row, value) in member.take_changes() {
            match value {
                Some(value) => self.0.insert(row, value),
                None => self.0.remove(&row),
            };
        }
        self.letters()
    }

    fn letters(&self) -> usize {
        self.0.keys().filter(|row| matches!(row, MailRow::Letter(_) | MailRow::Kept(_))).count()
    }

    fn filed(&self) -> usize {
        self.0.keys().filter(|row| matches!(row, MailRow::Filed(_))).count()
    }
}

/// Restarts a member at this second. Returns its disk after that.
pub(super) fn restarted(member: &mut Member, at: u32, rows: Vec<(MailRow, Vec<u8>)>) -> Disk {
    let mut mail = MailExchange::new(member.mail.rules, member.mail.key.clone());
    mail.members = member.mail.members.clone();
    std::mem::swap(&mut mail.ring, &mut member.mail.ring);
    std::mem::swap(&mut mail.rows, &mut member.mail.rows);
    let mut disk = Disk(rows.iter().cloned().collect());
    assert_eq!(mail.restore_rows(UnixSeconds(at), rows), 0);
    member.mail = mail;
    disk.store(member);
    disk
}

#[test]
fn a_letter_that_its_recipient_has_already_is_not_spooled_after_all() {
    let [mut ann, mut ben, mut eve] = members();
    let event = send(&mut ann, &ben.key, "hello", NOW).unwrap();
    let id = Digest::of(&event);
    // A notice about a letter counts only if it comes from the recipient.
    eve.filed_by(&ann.key, &id);
    for _ in 0..2 {
        eve.filed_by(&ben.key, &id);
    }
    assert_eq!(eve.arrive(&event, UnixSeconds(NOW)), Arrival::Refused);
    assert_eq!(eve.arrive(&event, UnixSeconds(NOW)), Arrival::Refused);
    let refused: Vec<_> = eve.mail.counts().refused.iter().map(|(reason, n)| (*reason, *n)).collect();
    assert_eq!((refused, eve.mail.spooled()), (vec![("delivered", 2)], 0));
    let next = send(&mut ann, &eve.key, "to another", NOW + 1).unwrap();
    ben.filed_by(&ann.key, &Digest::of(&next));
    assert_eq!(ben.arrive(&next, UnixSeconds(NOW + 1)), Arrival::Spooled);
    // The latest notices of each recipient are remembered: those letters are still on their way.
    for i in 0..100_u8 {
        ben.filed_by(&eve.key, &Digest::of(&[i]));
    }
    assert_eq!(ben.mail.filed_elsewhere[eve.key.as_bytes()].len(), 64);
    assert_eq!(ben.mail.filed_elsewhere[eve.key.as_bytes()][0], Digest::of(&[99]));
    ben.mail.set_members(true, [ann.key].iter());
    assert_eq!(ben.mail.filed_elsewhere.len(), 1);
}

#[test]
fn a_delivered_and_a_read_letter_are_gone_from_the_disk() {
    let [mut ann, mut ben, mut eve] = members();
    let (mut of_ben, mut of_eve) = (Disk::default(), Disk::default());
    let event = send(&mut ann, &ben.key, "hello", NOW).unwrap();
    let id = Digest::of(&event);
    for _ in 0..2 {
        assert_eq!(eve.arrive(&event, UnixSeconds(NOW)), Arrival::Spooled);
    }
    assert!(eve.mail.counts().refused.is_empty(), "it is no replay while it waits");
    assert_eq!((eve.mail.waiting_for(&ben.key).count(), eve.mail.waiting_for(&ann.key).count()), (1, 0));
    ben.arrive(&event, UnixSeconds(NOW));
    assert_eq!((of_eve.store(&mut eve), of_ben.store(&mut ben), of_ben.filed()), (1, 1, 1));
    eve.filed_by(&ben.key, &id);
    ben.mail.forget(&id);
    assert_eq!((of_eve.store(&mut eve), of_ben.store(&mut ben), of_ben.filed()), (0, 0, 1));
    // The memory that a letter was filed lasts for as long as the event could come again.
    ben.mail.wake(UnixSeconds(NOW + INBOX_LIFE));
    assert_eq!(ben.arrive(&event, UnixSeconds(NOW + INBOX_LIFE)), Arrival::Filed(id));
    ben.mail.wake(UnixSeconds(NOW + INBOX_LIFE + EARLY));
    of_ben.store(&mut ben);
    assert_eq!(of_ben.filed(), 1);
    ben.mail.wake(UnixSeconds(NOW + INBOX_LIFE + EARLY + 1));
    of_ben.store(&mut ben);
    assert_eq!((of_ben.filed(), ben.mail.filed.iter().count(), ben.mail.counts().filed), (0, 0, 1));
}

#[test]
fn letters_go_from_memory_and_disk_right_after_their_last_second() {
    let [mut ann, mut ben, mut eve] = members();
    let (mut of_ben, mut of_eve) = (Disk::default(), Disk::default());
    let event = send(&mut ann, &ben.key, "hello", NOW).unwrap();
    eve.arrive(&event, UnixSeconds(NOW));
    ben.arrive(&event, UnixSeconds(NOW));
    eve.mail.wake(UnixSeconds(NOW + INBOX_LIFE));
    assert_eq!((eve.mail.spooled(), of_eve.store(&mut eve)), (1, 1));
    eve.mail.wake(UnixSeconds(NOW + INBOX_LIFE + 1));
    assert_eq!((eve.mail.spooled(), of_eve.store(&mut eve)), (0, 0));
    // The secret of its prekey is gone, but the reader does not need it any more.
    ben.mail.publish(SealingKey::from_bytes(&[200; 32]), UnixSeconds(NOW + PREKEY_LIFE));
    ben.mail.note_published(UnixSeconds(NOW + PREKEY_LIFE));
    ben.mail.wake(UnixSeconds(NOW + PREKEY_LIFE + INBOX_LIFE + 1));
    assert_eq!(ben.mail.ring.keys().count(), 1, "only the successor is left");
    assert_eq!((ben.mail.unread(), of_ben.store(&mut ben)), (1, 1));
    assert_eq!(read(&ben), ["hello"]);
}

#[test]
fn a_restart_keeps_what_is_not_over_and_removes_what_is() {
    let [mut ann, mut ben, mut eve] = members();
    let (mut of_ben, mut of_eve) = (Disk::default(), Disk::default());
    for second in [NOW, NOW + 1] {
        let sent = send_as(&mut ann, &ben.key, "hello", second, false).unwrap();
        ann.filed_by(&ben.key, &sent.id);
        ben.arrive(&sent.event, UnixSeconds(second));
    }
    let waiting = send(&mut ben, &ann.key, "wait", NOW).unwrap();
    eve.arrive(&waiting, UnixSeconds(NOW));
    of_ben.store(&mut ben);
    of_eve.store(&mut eve);
    let rows: Vec<_> = of_ben.0.clone().into_iter().collect();
    // The rows may come in any order, and long after the letters would be accepted as new.
    for rows in [rows.clone(), rows.iter().rev().cloned().collect()] {
        restarted(&mut ben, NOW + INBOX_LIFE, rows);
        assert_eq!(read(&ben).len(), 2);
    }
    let disk = restarted(&mut ben, NOW + INBOX_LIFE + EARLY + 2, rows);
    assert_eq!((ben.mail.unread(), disk.letters(), disk.filed()), (2, 2, 0));
    for (at, left) in [(NOW + INBOX_LIFE, 1), (NOW + INBOX_LIFE + 1, 0)] {
        let disk = restarted(&mut eve, at, of_eve.0.clone().into_iter().collect());
        assert_eq!((eve.mail.spooled(), disk.letters()), (left, left));
    }
}

#[test]
fn prekeys_are_used_and_kept_in_their_time_only() {
    let [mut ann, ben, eve] = members();
    let own: Vec<u8> = ben.mail.prekeys().find(|prekey| prekey[..32] == *ben.key.as_bytes()).unwrap();
    let late = NOW + PREKEY_LIFE + INBOX_LIFE + 1;
    // While its owner is away, letters are sealed to its last prekey, for as long as they could be opened.
    let end = NOW - EARLY + PREKEY_LIFE + INBOX_LIFE - CLOCKS;
    assert!(matches!(send(&mut ann, &ben.key, "late", end), Err(NotSent::NoPrekey)));
    assert!(send(&mut ann, &ben.key, "in time", end - 1).is_ok());
    // A prekey with the same beginning is not a later one.
    let begins = NOW - EARLY;
    let same = Prekey { key: SealingKey::from_bytes(&[9; 32]).public(), from: begins, until: late };
    let same = same.sign(&ben.mail.key, ben.mail.rules.network).unwrap().encode();
    assert_eq!(ann.mail.accept_prekey(&same, UnixSeconds(NOW)), Err(MailRefusal::OldPrekey));
    // A prekey is refused by a member that hears of it only after its time.
    let mut dan = Member { mail: MailExchange::new(ann.mail.rules, ann.mail.key.clone()), key: ann.key };
    dan.mail.set_members(true, [&ben.key].into_iter());
    assert_eq!(dan.mail.accept_prekey(&own, UnixSeconds(late)), Err(MailRefusal::OldPrekey));
    dan.mail.accept_prekey(&own, UnixSeconds(NOW)).unwrap();
    let stored = dan.take_changes();
    assert_eq!(stored, [(MailRow::Prekey(*ben.key.as_bytes()), Some(own.clone()))]);
    // A prekey is restored only under its owner's name, and only while the owner is a member.
    let rows = |owner: &VerifyingKey| vec![(MailRow::Prekey(*owner.as_bytes()), own.clone())];
    for (owner, kept) in [(&ben.key, 1), (&ann.key, 0), (&eve.key, 0)] {
        let disk = restarted(&mut dan, NOW, rows(owner));
        assert_eq!((dan.mail.prekeys().count(), disk.0.len()), (kept, kept));
    }
    dan.mail.set_members(true, [].into_iter());
    let disk = restarted(&mut dan, NOW, rows(&ben.key));
    assert_eq!((dan.mail.prekeys().count(), disk.0.len()), (0, 0));
    // Nobody seals letters to a former member.
    ann.mail.set_members(true, [&eve.key].into_iter());
    assert!(ann.mail.prekeys().all(|prekey| prekey[..32] != *ben.key.as_bytes()));
}

#[test]
fn who_is_no_member_writes_to_nobody() {
    let [mut ann, ben] = members();
    ann.mail.set_members(false, [&ben.key].into_iter());
    let own = ann.key;
    assert!(matches!(send(&mut ann, &own, "to myself", NOW), Err(NotSent::Nobody)));
}

#[test]
fn a_secret_without_its_prekey_is_replaced_at_once() {
    let [_, mut ben] = members::<2>();
    let now = UnixSeconds(NOW + 1);
    assert_eq!(ben.mail.wants_prekey(now), None);
    // As after a crash between the two writes, and as after the loss of the secret.
    let prekeys = std::mem::take(&mut ben.mail.prekeys);
    assert!(ben.mail.wants_prekey(now).is_some());
    ben.mail.prekeys = prekeys;
    ben.mail.ring = Ring::default();
    assert!(ben.mail.wants_prekey(now).is_some());
}
