//! Mail that was stored without a storage key, as 8fca680 did.

use std::collections::BTreeMap;

use jurat_bulletin::{BoardLimits, Rules, UnixSeconds};
use jurat_crypto::{Digest, NetworkId, SealingKey, SigningKey};
use jurat_mail::{
    Arrival, BulletinExchange, INBOX_LIFE, MailChange, MailExchange, MailRow, Outgoing, SentLetter,
    StorageKey,
};
use jurat_mail_node::OwnerRequest;
use jurat_pbft::{BatchTime, Now, ReplicaId};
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
    let letters = mail.letters(|_| Ok::<_, ()>(None)).unwrap();
    letters.iter().map(|letter| mail.content(&letter.id).unwrap().to_vec()).collect()
}

/// Starts the mail of one of two members. Member 1 has a prekey.
fn start(member: u8, disk: &Disk) -> MailExchange {
    let mut mail = MailExchange::new(rules(), key(member));
    mail.set_members(true, [key(1 - member).verifying_key()].iter());
    if member == 1 && !disk.is_empty() {
        mail.keep_secret(secret(), SECONDS.0 + 3600);
    }
    mail.restore_rows(SECONDS, disk.clone().into_iter().collect());
    mail
}

#[test]
fn letters_arrive_and_survive_restarts_without_a_storage_key() {
    let (mut disk, entropy) = (Disk::new(), &mut StdRng::seed_from_u64(1));
    let (mut ana, mut ben, to) = (start(0, &disk), start(1, &disk), key(1).verifying_key());
    ben.publish(secret(), SECONDS);
    store(&mut disk, ben.take_changes());
    ana.restore_rows(SECONDS, disk.clone().into_iter().collect());

    let SentLetter { id, event, .. } =
        ana.send_message(&to, &Outgoing::text(b"a secret"), MILLIS, entropy).unwrap();
    assert_eq!(ben.arrive_from(&key(0).verifying_key(), &event, SECONDS), Arrival::Filed(id));
    assert!(ana.waits(&id));
    ana.take_notice(&to, &id, SECONDS);
    assert_eq!(
        ana.arrive_from(&to, &event, SECONDS),
        Arrival::Refused,
        "a delivered letter is passed on again"
    );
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
        ben.restore_rows(now, vec![row]);
        ben.forget(&id);
        ben.arrive_from(&key(0).verifying_key(), &event, now);
        assert_eq!(ben.unread(), 0, "an erased letter comes back");
    }
}

#[test]
fn the_first_storage_key_takes_over_the_letters() {
    let storage_key = |number| StorageKey { number, key: [7; 32].into() };
    let start = |disk: &Disk, keys: Vec<StorageKey>| {
        let mut node =
            BulletinExchange::new(rules(), BoardLimits::default(), key(0), StdRng::seed_from_u64(1));
        node.set_council(Some(ReplicaId(0)), &BTreeMap::new(), NOW);
        node.restore_secret(secret(), SECONDS.0 + 3600);
        node.restore_storage_keys(&keys);
        node.restore_mail_rows(NOW, disk.clone().into_iter().collect());
        node.restore_gates(NOW, keys, Vec::new());
        node
    };
    let (mut disk, own) = (Disk::new(), key(0).verifying_key());
    let mut node = start(&disk, Vec::new());
    node.publish_prekey(secret(), NOW);
    let first = node.send_message(&own, &Outgoing::text(b"one"), NOW).unwrap().id;
    for number in 1..4 {
        store(&mut disk, node.take_effects().mail);
        node = start(&disk, vec![storage_key(number)]);
        node.use_storage_key(storage_key(number + 1));
        if number == 1 {
            node.send_message(&own, &Outgoing::text(b"two"), Now { wall: BatchTime(MILLIS + 1), ..NOW })
                .unwrap();
        }
        assert_eq!(contents(node.mail()), [b"one", b"two"]);
    }
    assert!(node.forget_letter(&first));
    store(&mut disk, node.take_effects().mail);
    assert_eq!(contents(start(&disk, vec![storage_key(4)]).mail()), [b"two"]);
}

#[test]
fn requests_to_send_and_post_need_no_further_fields() {
    for json in [
        r#"{"do":"send","to":"ben","content":"YQ==","ordered":true}"#,
        r#"{"do":"gate","request":{"do":"post","gate":"snow","content":"YQ=="}}"#,
    ] {
        let request: OwnerRequest = serde_json::from_str(json).unwrap();
        assert_eq!(serde_json::to_string(&request).unwrap(), json);
    }
}
