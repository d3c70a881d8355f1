//! The time at which the secret of a prekey is erased, and what senders are promised.

use jurat_crypto::Prekey;

use super::*;

const DAY: u32 = 24 * 3600;

/// Makes a new prekey. Returns it as it travels.
fn renew(member: &mut Member, second: u32) -> Vec<u8> {
    member.mail.publish(SealingKey::from_bytes(&[200; 32]), UnixSeconds(second));
    member.mail.own_prekey().unwrap().encode()
}

fn secrets_at(member: &mut Member, second: u32) -> usize {
    member.mail.wake(UnixSeconds(second));
    member.mail.needed_secrets().len()
}

#[test]
fn a_secret_stays_until_a_week_after_its_successor_is_published() {
    let [mut ann, _] = members();
    let successor = renew(&mut ann, NOW + DAY);
    let published = NOW + 20 * DAY;
    assert_eq!(secrets_at(&mut ann, published), 2);

    ann.mail.accept_prekey(&successor, UnixSeconds(published)).unwrap();
    assert_eq!([WEEK - 1, WEEK].map(|later| secrets_at(&mut ann, published + later)), [2, 1]);
}

#[test]
fn a_secret_goes_sooner_once_all_writers_know_its_successor_and_nothing_waits() {
    for (is_back, is_linked, left) in [(true, true, 1), (false, true, 2), (true, false, 2)] {
        let [mut ann, mut ben] = members();
        let successor = renew(&mut ann, NOW + DAY);
        ann.mail.accept_prekey(&successor, UnixSeconds(NOW + DAY)).unwrap();
        if is_back {
            ann.mail.accept_prekey(&renew(&mut ben, NOW + 2 * DAY), UnixSeconds(NOW + 2 * DAY)).unwrap();
        }
        ann.mail.contact.is_complete = is_linked;
        assert_eq!([1, 3_601].map(|later| secrets_at(&mut ann, NOW + 2 * DAY + later)), [2, left]);
    }
}

#[test]
fn a_member_whose_prekeys_last_for_a_day_limits_the_promise_to_a_week() {
    let [mut ann, ben, old] = members();
    ann.mail.contact.holders = [ben.key, old.key].map(|key| *key.as_bytes()).into();
    let written = NOW + 4 * DAY;
    let until = |ann: &Member, to: &Member| {
        ann.mail.usable_prekey(to.key.as_bytes(), UnixSeconds(written)).unwrap().1.0
    };
    assert_eq!(until(&ann, &ben), written + 30 * DAY);

    let short = Prekey { key: SealingKey::from_bytes(&[9; 32]).public(), from: NOW, until: NOW + DAY };
    ann.mail.keep_prekey(short.sign(&old.mail.key, old.mail.rules.network).unwrap());
    assert_eq!([until(&ann, &ben), until(&ann, &old)], [written + WEEK, NOW + 8 * DAY - CLOCKS]);

    // That member confirms a letter even if it has erased the secret.
    let letter = send_as(&mut ann, &old.key, "late", written, false).unwrap();
    ann.mail.take_notice(&old.key, &letter.id, UnixSeconds(NOW + 9 * DAY));
    assert_eq!(ann.mail.sent(UnixSeconds(NOW + 9 * DAY))[0].state, SentState::Expired);
}

#[test]
fn a_node_that_returns_reaches_the_council_before_it_writes_or_renews_its_prekey() {
    let [mut ann, ben] = members();
    ann.mail.note_reached(UnixSeconds(NOW));
    let back = UnixSeconds(NOW + 10 * DAY);
    assert_eq!(send(&mut ann, &ben.key, "back", back.0), Err(NotSent::NoPrekey));
    assert_eq!(ann.mail.wants_prekey(back), None);

    ann.mail.note_reached(back);
    assert!(send(&mut ann, &ben.key, "back", back.0).is_ok() && ann.mail.wants_prekey(back).is_some());
}

#[test]
fn a_returning_guest_gets_ten_minutes_to_collect_the_mail_of_an_overdue_secret() {
    for (is_complete, seconds) in [(false, 600), (true, 0)] {
        let [mut ann, _] = members();
        renew(&mut ann, NOW + DAY);
        ann.mail.note_published(UnixSeconds(NOW + DAY));
        ann.mail.contact.is_guest = true;
        ann.mail.contact.is_complete = is_complete;
        assert_eq!((0..700).find(|later| secrets_at(&mut ann, NOW + 40 * DAY + later) == 1), Some(seconds));
    }
}
