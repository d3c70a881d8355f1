//! The parts of a node work at their documented limits.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use jurat_crypto::{Digest, KeyName, NetworkId, SignatureType, SigningKey, Vkey};
use jurat_gossip::{
    Address, FollowOutput, Follower, MAX_ADDRESS_BYTES, MAX_FOLLOWED_SOURCES, SpreadId, SpreadMessage,
    Spreader, SyncTimes, ViewSize,
    peers::{
        BootstrapManifest, Bucket, Failure, MAX_MANIFEST_PEERS, MAX_MANIFEST_SECONDS, MAX_PEER_ERROR_BYTES,
        MAX_PEERS, PeerKey, PeerStore, Role, Source,
    },
    spread::{MAX_HELD, MAX_HELD_BYTES, MAX_MISSING, MAX_MISSING_OF_ONE, MAX_SPREAD_BYTES},
};
use jurat_log::{Origin, Policy, UnixMillis, UnixSeconds};

const NETWORK: NetworkId = NetworkId(Digest::from_bytes([1; 32]));

fn longest_address(number: usize) -> Address {
    let start = format!("https://node-{number}.example/");
    format!("{start:a<MAX_ADDRESS_BYTES$}").parse().unwrap()
}

fn keys() -> (SigningKey, Vkey) {
    let key = SigningKey::from_seed(&[7; 32]);
    let vkey = Vkey::new(KeyName::new("log.example").unwrap(), SignatureType::Ed25519, key.verifying_key());
    (key, vkey)
}

#[test]
fn the_largest_manifest_opens() {
    let manifest = |peers| {
        let [issued, until] = [1, 1 + MAX_MANIFEST_SECONDS].map(|time| UnixSeconds::new(time).unwrap());
        let peers = (0..peers).map(|number| (longest_address(number), Role::Relay)).collect();
        BootstrapManifest::new(NETWORK, issued, until, peers)
    };
    let (key, vkey) = keys();
    let largest = manifest(MAX_MANIFEST_PEERS).unwrap();
    let signed = largest.sign(vkey.name().clone(), &key).unwrap().to_string();
    assert_eq!(BootstrapManifest::open(signed.as_bytes(), [&vkey], NETWORK, UnixMillis(1_000)), Ok(largest));
    assert!(manifest(MAX_MANIFEST_PEERS + 1).is_err());
    assert!(format!("{}a", longest_address(0)).parse::<Address>().is_err());
}

#[test]
fn the_largest_peer_file_opens() {
    // JSON takes six bytes for a control character.
    let error = "\u{1}".repeat(MAX_PEER_ERROR_BYTES + 1);
    let now = UnixMillis(1_700_000_000_000);
    let mut store = PeerStore::new();
    for number in 0..MAX_PEERS {
        let key = PeerKey { bucket: Bucket::Sync, address: longest_address(number) };
        store.add(key.clone(), Source::Operator, Role::Relay, now).unwrap();
        store.failed(&key, Failure { error: &error, answered: true, cooldown_until: now }, now);
    }
    assert_eq!(PeerStore::from_file(&store.to_file().unwrap()).unwrap().len(), MAX_PEERS);
}

#[test]
fn a_spreader_holds_the_newest_bodies_up_to_its_limits() {
    for (length, most) in [(8, MAX_HELD), (MAX_SPREAD_BYTES, MAX_HELD_BYTES / MAX_SPREAD_BYTES)] {
        let mut node = Spreader::new(0, ViewSize::FullMesh, &[], 1, 0);
        let broadcast = |number: usize| {
            let mut body = number.to_be_bytes().to_vec();
            body.resize(length, 0);
            node.broadcast(body.into(), 0).unwrap().0
        };
        let ids: Vec<_> = (0..=most).map(broadcast).collect();
        assert!(node.body_of(&ids[0]).is_none());
        assert!(ids[1..].iter().all(|id| node.body_of(id).is_some()));
    }
}

#[test]
fn a_spreader_counts_announcements_beyond_its_limit() {
    let mut node = Spreader::new(0, ViewSize::FullMesh, &[], 1, 0);
    for number in 0..=MAX_MISSING {
        let announcement = SpreadMessage::Announce(vec![(SpreadId::of(&number.to_be_bytes()), 0)]);
        node.receive(1 + number / MAX_MISSING_OF_ONE, announcement, 0);
    }
    assert_eq!(node.counts().missing_full, 1);
}

#[test]
fn a_follower_polls_the_maximum_number_of_sources() {
    let policy = Policy::parse(format!("log {}\nquorum none\n", keys().1).as_bytes()).unwrap();
    let origin = Origin::new("log.example").unwrap();
    let mut follower =
        Follower::new(origin, policy, SyncTimes::default(), MAX_FOLLOWED_SOURCES + 1, None).unwrap();
    let outputs = follower.wake(UnixMillis(1_700_000_000_000), 0);
    let requests = outputs.iter().filter(|output| matches!(output, FollowOutput::Get { .. }));
    assert_eq!(requests.count(), MAX_FOLLOWED_SOURCES);
}
