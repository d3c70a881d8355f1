//! Letters that were read, and letters that were erased.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::{
    keeping::{Disk, restarted},
    *,
};
use crate::STORAGE_KEY_LIFE;

/// Returns all letters of a member, each with true if it was read.
fn letters(member: &Member) -> Vec<(Digest, bool)> {
    let letters = member.mail.letters(in_log(&[])).unwrap();
    letters.into_iter().map(|letter| (letter.id, letter.read.is_some())).collect()
}

/// Delivers a letter. Returns its id.
fn deliver(from: &mut Member, to: &mut Member, text: &str, second: u32) -> Digest {
    let sent = send_as(from, &to.key, text, second, false).unwrap();
    assert_eq!(to.arrive(&sent.event, UnixSeconds(second)), Arrival::Filed(sent.id));
    from.filed_by(&to.key, &sent.id);
    sent.id
}

#[test]
fn reading_marks_a_letter_and_erases_it_when_its_owner_says_so() {
    let [mut ann, mut ben] = members();
    let id = deliver(&mut ann, &mut ben, "hello", NOW);
    assert!(ben.mail.has_read(&id, UnixSeconds(NOW + 5)) && !ben.mail.has_read(&id, UnixSeconds(NOW + 6)));
    assert_eq!((ben.mail.unread(), letters(&ben)), (0, vec![(id, true)]));
    assert_eq!(ben.mail.content(&id).unwrap().as_slice(), b"hello");
    let mut disk = Disk::default();
    disk.store(&mut ben);
    let mut disk = restarted(&mut ben, NOW + 9, disk.0.into_iter().rev().collect());
    assert_eq!(letters(&ben), [(id, true)], "it is known after a start");
    let kept = READ_LIFE + 5;
    ben.mail.wake(UnixSeconds(NOW + kept));
    assert_eq!(letters(&ben).len(), 1);
    ben.mail.wake(UnixSeconds(NOW + kept + 1));
    disk.store(&mut ben);
    assert!(letters(&ben).is_empty());
    assert!(disk.0.keys().all(|row| !matches!(row, MailRow::Kept(_) | MailRow::Read(_))));
    // This owner wants nothing kept.
    ben.mail.keep_read(0);
    let id = deliver(&mut ann, &mut ben, "for your eyes only", NOW + 1);
    assert!(ben.mail.has_read(&id, UnixSeconds(NOW + 1)) && letters(&ben).is_empty());
    assert!(ben.mail.wants_storage_key(UnixSeconds(NOW + 1)).is_some());
}

#[test]
fn what_was_read_makes_room_for_others_and_what_was_not_never_does() {
    let [mut ann, mut ben] = members();
    let ids: Vec<Digest> = (0..6).map(|i| deliver(&mut ann, &mut ben, &i.to_string(), NOW + i)).collect();
    for (id, filed) in &mut ben.mail.inbox {
        filed.content = vec![0; if *id == ids[5] { 1 } else { MAX_READ_BYTES / 4 }].into();
    }
    for (i, id) in (0..).zip(&ids[1..]) {
        ben.mail.has_read(id, UnixSeconds(NOW + 100 - i));
    }
    // The letter that was read first is removed.
    let left: Vec<Digest> = letters(&ben).into_iter().map(|(id, _)| id).collect();
    assert_eq!(left.len(), 5);
    assert!(left.contains(&ids[0]) && !left.contains(&ids[5]), "{left:?} of {ids:?}");
}

#[test]
fn no_copy_of_what_was_erased_can_be_read_with_the_key_that_is_left() {
    let [mut ann, mut ben] = members();
    let [first, second] = ["burn this", "keep this"].map(|text| deliver(&mut ann, &mut ben, text, NOW));
    let mut disk = Disk::default();
    disk.store(&mut ben);
    let copy = disk.0.clone();
    let now = UnixSeconds(NOW + 60);
    assert_eq!(ben.mail.wants_storage_key(now), None);
    assert!(ben.mail.forget(&first));
    let number = ben.mail.wants_storage_key(now).unwrap();
    assert!(number > NOW);
    ben.mail.use_storage_key(storage_key(number));
    disk.store(&mut ben);
    assert_eq!(ben.mail.wants_storage_key(now), None);
    for id in [first, second] {
        let row = MailRow::Kept(id);
        assert!(ben.mail.rows.open(&row, &copy[&row]).is_none(), "a former copy");
    }
    restarted(&mut ben, NOW + 61, disk.0.into_iter().collect());
    assert_eq!(read(&ben), ["keep this"]);
    // A letter that expires by itself is out of reach within the hour.
    ben.mail.has_read(&second, now);
    ben.take_changes();
    ben.mail.use_storage_key(storage_key(number + 1));
    ben.take_changes();
    ben.mail.wake(UnixSeconds(NOW + READ_LIFE + 100));
    ben.take_changes();
    assert!(ben.mail.inbox.is_empty() && ben.mail.wants_storage_key(UnixSeconds(number)).is_none());
    assert!(ben.mail.wants_storage_key(UnixSeconds(number + 1 + STORAGE_KEY_LIFE)).is_some());
}

#[test]
fn letters_that_former_versions_stored_are_read_and_stored_anew() {
    let [mut ann, mut ben] = members();
    let event = send(&mut ann, &ben.key, "from before", NOW).unwrap();
    let row = MailRow::Letter(Digest::of(&event));
    let disk = restarted(&mut ben, NOW + INBOX_LIFE, vec![(row.clone(), event.clone())]);
    assert_eq!(read(&ben), ["from before"]);
    assert!(!disk.0.contains_key(&row) && disk.0.keys().any(|row| matches!(row, MailRow::Kept(_))));
    assert!(disk.0.values().all(|value| !value.windows(6).any(|part| part == b"before")));
    // Without its key a letter stays on the disk, in case the key is found again.
    ben.mail.rows = SealedRows::default();
    ben.mail.rows.add(storage_key(7));
    let rows: Vec<_> = disk.0.into_iter().collect();
    let mut mail = MailExchange::new(ben.mail.rules, ben.mail.key.clone());
    assert_eq!((mail.restore_rows(UnixSeconds(NOW), rows), mail.unread()), (1, 0));
    assert!(mail.take_sealed_changes(&mut StdRng::seed_from_u64(1)).is_empty());
}

#[test]
fn a_restart_does_not_prolong_the_life_of_a_storage_key() {
    let [ben] = members();
    let wanted = |keys: &[StorageKey], second| {
        let mut mail = MailExchange::new(ben.mail.rules, ben.mail.key.clone());
        mail.restore_storage_keys(keys);
        mail.wants_storage_key(UnixSeconds(second))
    };
    let keys = [NOW, NOW + 1].map(storage_key);
    assert_eq!(wanted(&keys[..1], NOW + 1), None);
    assert!(wanted(&keys[..1], NOW + STORAGE_KEY_LIFE).is_some());
    assert_eq!(wanted(&keys, NOW + 1), Some(NOW + 2), "the node crashed before it erased the first");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]
    /// Whatever readers, time and restarts do, a letter is there until it was erased or was read a week ago.
    #[test]
    fn no_letter_disappears_unseen(steps in prop::collection::vec((0_u8..6, 0_usize..8, 0_u32..400_000), 0..60)) {
        let [mut ann, mut ben] = members();
        let (mut disk, mut model, mut now) = (Disk::default(), BTreeMap::new(), NOW);
        let mut ids = Vec::new();
        for (action, which, seconds) in steps {
            let id: Option<Digest> = ids.get(which).copied();
            match (action, id) {
                (0, _) if now < NOW + PREKEY_LIFE => {
                    let id = deliver(&mut ann, &mut ben, "x", now);
                    model.insert(id, None);
                    ids.push(id);
                    now += 1;
                }
                (1, Some(id)) => {
                    let was_unread = model.get(&id) == Some(&None);
                    prop_assert_eq!(ben.mail.has_read(&id, UnixSeconds(now)), was_unread);
                    model.entry(id).and_modify(|read| *read = read.or(Some(now)));
                }
                (2, Some(id)) => prop_assert_eq!(ben.mail.forget(&id), model.remove(&id).is_some()),
                (3, _) => {
                    disk.store(&mut ben);
                    disk = restarted(&mut ben, now, disk.0.into_iter().collect());
                }
                (4, _) => now += seconds,
                _ => if let Some(number) = ben.mail.wants_storage_key(UnixSeconds(now)) {
                    ben.mail.use_storage_key(storage_key(number));
                }
            }
            ben.mail.wake(UnixSeconds(now));
            model.retain(|_, read: &mut Option<u32>| read.is_none_or(|read| read + READ_LIFE >= now));
            let there: BTreeMap<Digest, bool> = letters(&ben).into_iter().collect();
            let expected = model.iter().map(|(id, read)| (*id, read.is_some())).collect();
            prop_assert_eq!(there, expected);
        }
    }
}
