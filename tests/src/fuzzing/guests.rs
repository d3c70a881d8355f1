//! Visits of guests and the replies to them, sealed and opened.

use std::collections::BTreeMap;

use jurat_bulletin::{BoardLimits, Rules};
use jurat_crypto::{Digest, NetworkId, SealingKey, SigningKey};
use jurat_mail::{BulletinExchange, GuestRequest, Session, Ticket};
use jurat_pbft::{BatchTime, Now, ReplicaId};
use rand::{SeedableRng as _, rngs::StdRng};

use super::{Seed, seed};

const NETWORK: NetworkId = NetworkId(Digest::from_bytes([7; 32]));
const SECONDS: u32 = 1_700_000_000;
const NOW: Now = Now { elapsed: 0, wall: BatchTime(SECONDS as u64 * 1_000) };

fn key(number: u8) -> SigningKey {
    SigningKey::from_seed(&[number; 32])
}

/// Returns a member and its guest.
fn nodes() -> [BulletinExchange; 2] {
    let node = |number| {
        BulletinExchange::new(
            Rules::new(NETWORK),
            BoardLimits::default(),
            key(number),
            StdRng::seed_from_u64(0),
        )
    };
    let [mut member, mut guest] = [0, 1].map(node);
    member.set_council(Some(ReplicaId(0)), &BTreeMap::new(), NOW);
    guest.set_hosts(&[(ReplicaId(0), key(0).verifying_key())].into(), "ana", false, NOW);
    [member, guest]
}

/// Nothing that the seeds' keys have not signed may make a guest or a letter.
pub(super) fn visit(input: &[u8]) -> Option<()> {
    let [mut member, mut guest] = nodes();
    if let Ok(reply) = jurat_codec::decode(input) {
        let mut session = Session::new(key(0).verifying_key());
        guest.begin_visit(&mut session, true, NOW);
        guest.end_visit(&mut session, reply, NOW);
    } else {
        let opened = Ticket::open(input, &key(0), NETWORK, SECONDS).map(|(_, _, errand)| errand);
        let GuestRequest::Mail(visit) = opened.or_else(|_| jurat_codec::decode(input)).ok()? else {
            return Some(());
        };
        member.host(&key(1).verifying_key(), "fed:press".into(), visit, NOW).ok()?;
    }

    assert!(member.guest_names().values().all(|name| name == "ana@fed:press"));
    assert_eq!(member.mail().unread() + member.mail().spooled() + guest.mail().unread(), 0);
    Some(())
}

pub(super) fn visit_seeds() -> Vec<Seed> {
    let [mut member, mut guest] = nodes();
    guest.publish_prekey(SealingKey::from_bytes(&[2; 32]), NOW);
    guest.wake(NOW);
    let host = key(0).verifying_key();
    let mut session = Session::new(host);
    let offer = guest.begin_visit(&mut session, true, NOW).expect("a visit");
    let reply = member.host(&key(1).verifying_key(), "fed:press".into(), offer, NOW).expect("a reply");
    guest.end_visit(&mut session, reply.clone(), NOW);

    let card = GuestRequest::Mail(guest.begin_visit(&mut session, true, NOW).expect("a visit"));
    let (_, sealed) = Ticket::seal(&card, (&key(1), &host), NETWORK, SECONDS, &mut StdRng::seed_from_u64(0))
        .expect("a ticket");
    vec![
        seed("card", jurat_codec::encode(&card)),
        seed("reply", jurat_codec::encode(&reply)),
        seed("sealed", sealed),
    ]
}
