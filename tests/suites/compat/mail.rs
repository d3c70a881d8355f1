//! Programs that handle mail with nothing but the interface of 8fca680.

use std::collections::BTreeMap;

use jurat_bulletin::{BoardLimits, Rules, UnixSeconds};
use jurat_crypto::{Digest, MAX_LETTER_BYTES, NetworkId, SealingKey, SigningKey};
use jurat_exchange::{
    Arrival, BulletinExchange, INBOX_LIFE, MailChange, MailExchange, MailRow, NotSent, SentLetter,
    StorageKey, WaitingLetter,
};
use jurat_pbft::{BatchTime, Now, ReplicaId};
use jurat_server::{GateRequest, OwnerRequest};
use rand::{SeedableRng as _, rngs::StdRng};

const SECONDS: UnixSeconds = UnixSeconds(1_700_000_000);
const MILLIS: u64 = 1_700_000_000_000;
const NOW: Now = Now { elapsed: 0, wall: BatchTime(MILLIS) };

type Disk = BTreeMap<MailRow, Vec<u8>>;

fn rules() -> Rules {
    Rules::new(NetworkId(Digest::of(b"network")))
}

fn key(member: u8) -> SigningKey {
    SigningKey::from_seed(&[member; 32])
}

fn secret() -> SealingKey {
    SealingKey::from_bytes(&[9; 32])
}

fn store(disk: &mut Disk, changes: Vec<MailChange>) {
    for (row, value) in changes {
        match value {
            Some(value) => disk.insert(row, value),
            None => disk.remove(&row),
        };
    }
}

fn contents(mail: &MailExchange) -> Vec<Vec<u8>> {
    let content = |WaitingLetter { opened, .. }| opened.unwrap().letter.content.to_vec();
    mail.inbox(|_| Ok::<_, ()>(None)).unwrap().into_iter().map(content).collect()
}

/// Starts the mail of one of two members. Member 1 has a prekey.
fn start(member: u8, disk: &Disk) -> MailExchange {
    let mut mail = MailExchange::new(rules(), key(member));
    mail.set_members(true, [key(1 - member).verifying_key()].iter());
    if member == 1 && !disk.is_empty() {
        mail.keep_secret(secret(), SECONDS.0 + 3600);
    }
    let () = mail.restore(SECONDS, disk.clone().into_iter().collect());
    mail
}

#[test]
fn letters_arrive_and_survive_restarts_without_a_storage_key() {
    let (mut disk, entropy) = (Disk::new(), &mut StdRng::seed_from_u64(1));
    let (mut ana, mut ben, to) = (start(0, &disk), start(1, &disk), key(1).verifying_key());
    ben.publish(secret(), SECONDS);
    store(&mut disk, ben.take_changes());
    let () = ana.restore(SECONDS, disk.clone().into_iter().collect());

    let SentLetter { id, event, .. } = ana.send(&to, b"a secret", false, MILLIS, entropy).unwrap();
    assert_eq!(ben.arrive(&event, SECONDS), Arrival::Filed(id));
    assert!(ana.waits(&id));
    ana.filed_by(&to, &id);
    assert_eq!(ana.arrive(&event, SECONDS), Arrival::Refused, "a delivered letter is passed on again");
    assert!(!ana.waits(&id));
    for _ in 0..2 {
        store(&mut disk, ben.take_changes());
        assert!(!disk.values().any(|row| row.windows(8).any(|bytes| bytes == b"a secret")));
        ben = start(1, &disk);
        assert_eq!(contents(&ben), [b"a secret"]);
    }
    let mut later = start(1, &disk);
    later.wake(UnixSeconds(SECONDS.0 + INBOX_LIFE + 1));
    assert_eq!(later.unread(), 0);
    assert!(ben.forget(&id));
    let unread = disk.clone();
    store(&mut disk, ben.take_changes());
    assert!(contents(&start(1, &disk)).is_empty());

    // 8fca680 remembers a letter for an hour, in a row without a sequence. Its author may offer it for a week.
    let remembered = [&(SECONDS.0 + 3720).to_be_bytes()[..], key(0).verifying_key().as_bytes()].concat();
    for row in [(MailRow::Filed(id), remembered), (MailRow::Letter(id), unread[&MailRow::Letter(id)].clone())]
    {
        let (mut ben, now) = (start(1, &Disk::new()), UnixSeconds(SECONDS.0 + 7200));
        ben.keep_secret(secret(), SECONDS.0 + 3600);
        ben.restore(now, vec![row]);
        ben.forget(&id);
        ben.arrive(&event, now);
        assert_eq!(ben.unread(), 0, "an erased letter comes back");
    }

    let mut send = |length| ana.send(&to, &vec![0; length], false, MILLIS, entropy);
    assert!(matches!(send(MAX_LETTER_BYTES + 1), Err(NotSent::Seal(_))));
    assert!(matches!((0..5000).find_map(|_| send(MAX_LETTER_BYTES).err()), Some(NotSent::Mail(_))));
}

#[test]
fn storage_keys_may_come_with_the_gates() {
    let storage_key = |number| StorageKey { number, key: [7; 32].into() };
    let start = |disk: &Disk, keys: Vec<StorageKey>| {
        let mut node =
            BulletinExchange::new(rules(), BoardLimits::default(), key(0), StdRng::seed_from_u64(1));
        node.set_council(Some(ReplicaId(0)), &BTreeMap::new(), NOW);
        node.restore_secret(secret(), SECONDS.0 + 3600);
        let () = node.restore_mail(NOW, disk.clone().into_iter().collect());
        node.restore_gates(NOW, keys, Vec::new());
        node
    };
    let (mut disk, own) = (Disk::new(), key(0).verifying_key());
    let mut node = start(&disk, Vec::new());
    node.publish_prekey(secret(), NOW);
    let first = node.send_letter(&own, b"one", false, NOW).unwrap().id;
    for number in 1..4 {
        store(&mut disk, node.take_effects().mail);
        node = start(&disk, vec![storage_key(number)]);
        node.use_storage_key(storage_key(number + 1));
        if number == 1 {
            node.send_letter(&own, b"two", false, Now { wall: BatchTime(MILLIS + 1), ..NOW }).unwrap();
        }
        assert_eq!(contents(node.mail()), [b"one", b"two"]);
    }
    assert!(node.forget_letter(&first));
    store(&mut disk, node.take_effects().mail);
    assert_eq!(contents(start(&disk, vec![storage_key(4)]).mail()), [b"two"]);

    for (used, restored) in [(4, 3), (5, 4)] {
        let mut node = start(&disk, Vec::new());
        assert_ne!(node.restore_gates(NOW, Vec::new(), Vec::new()), 0, "locked rows are not counted");
        node.use_storage_key(storage_key(used));
        assert_eq!(node.restore_gates(NOW, vec![storage_key(restored)], Vec::new()), 0);
        assert_eq!(contents(node.mail()), [b"two"]);
    }
}

#[test]
fn requests_to_send_and_post_need_no_further_fields() {
    let send = OwnerRequest::Send { to: "ben".into(), content: "YQ==".into(), ordered: true };
    let post =
        OwnerRequest::Gate { request: GateRequest::Post { gate: "snow".into(), content: "YQ==".into() } };
    for request in [send, post] {
        let read: OwnerRequest = serde_json::from_str(&serde_json::to_string(&request).unwrap()).unwrap();
        assert_eq!(format!("{read:?}"), format!("{request:?}"));
    }
}
