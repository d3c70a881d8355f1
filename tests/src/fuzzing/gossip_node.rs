//! Nodes for applications: their beacons, and a node with a neighbour that sends anything.

use std::collections::BTreeMap;

use jurat_bulletin::{Bulletin, Effort, Message, Posting, Rules, SignedPost, Topic, UnixSeconds};
use jurat_codec::{decode, encode};
use jurat_crypto::{Digest, NetworkId, Prekey, SealingKey, SignedPrekey, SigningKey};
use jurat_gossip::{
    ActionCode, Initiator, Moment, Node, NodeMessage, NodeSettings, ReconcileSalt, RecordName, SpreadMessage,
    node::{Beacon, Greeting},
};
use rand::{SeedableRng, rngs::StdRng};

use super::{Seed, seed};

const START: u32 = 1_700_000_000;
/// Maximum number of messages from one step: an answer, signs of life, and greetings.
const MAX_SENT: usize = 1_000;

fn key(node: u8) -> SigningKey {
    SigningKey::from_seed(&[node; 32])
}

/// Returns rules by which work costs nothing, so that the fuzzer gets past it.
fn rules() -> Rules {
    let mut rules = Rules::new(NetworkId(Digest::of(b"network")));
    (rules.work.bulletins, rules.work.messages) = (Effort::new(0), Effort::new(0));
    rules
}

fn beacon_of(text: &[u8]) -> Bulletin {
    let topic = Topic::beacon().id();
    let content = SignedPost::sign(&key(1), rules().network, topic, UnixSeconds(START), text);
    Bulletin::new(topic, UnixSeconds(START), 0, content).expect("a short text")
}

/// The input is the text of a beacon, which is signed here: no signature can make a text valid that the layout
/// forbids.
pub(super) fn beacon(input: &[u8]) -> Option<()> {
    let raw = Bulletin::new(Topic::beacon().id(), UnixSeconds(START), 0, input.to_vec()).ok()?;
    assert!(Beacon::open(&raw, rules().network).is_err(), "nobody signed it");
    let bulletin = beacon_of(input.get(..60_000).unwrap_or(input));
    let beacon = Beacon::open(&bulletin, rules().network).ok()?;
    let again = Beacon::sign(&key(1), rules().network, beacon.time, &beacon.prekey, beacon.address.as_ref());
    assert_eq!(again, bulletin.content());
    Some(())
}

pub(super) fn beacon_seeds() -> Vec<Seed> {
    let prekey = prekey_of(1).encode();
    let with = |address: &str| [&prekey, address.as_bytes()].concat();
    vec![seed("hidden", with("")), seed("listening", with("tcp://127.0.0.1:4000"))]
}

struct Running {
    node: Node,
    disk: BTreeMap<RecordName, Vec<u8>>,
    now: Moment,
}

impl Running {
    fn start(key: SigningKey, disk: BTreeMap<RecordName, Vec<u8>>, now: Moment) -> Self {
        let entropy = Box::new(StdRng::seed_from_u64(now.elapsed));
        let node = Node::new(NodeSettings::new(key, rules()), disk.clone(), entropy, now);
        Self { node, disk, now }
    }

    /// Lets the node do its work.
    fn process(&mut self) {
        let effects = self.node.process(&mut (), self.now);
        assert!(effects.send.len() <= MAX_SENT, "{} messages", effects.send.len());
        for (name, record) in effects.store {
            match record {
                Some(record) => self.disk.insert(name, record),
                None => self.disk.remove(&name),
            };
        }
    }

    fn wait(&mut self, seconds: u32) {
        self.now.elapsed += u64::from(seconds) * 1_000;
        self.now.unix.0 += seconds;
    }
}

const BEGIN: Moment = Moment { unix: UnixSeconds(START), elapsed: 0 };

/// Messages of a neighbour, each after its length in two bytes; a length of 0 lets a second pass. Afterwards a
/// node must start with the records that this one has stored.
pub(super) fn gossip_node(mut input: &[u8]) -> Option<()> {
    let hostile = key(2).verifying_key();
    let mut running = Running::start(key(1), BTreeMap::new(), BEGIN);
    assert!(running.node.up(hostile, None, running.now));
    let mut taken = None;
    while let Some((length, rest)) = input.split_first_chunk() {
        let length = usize::from(u16::from_be_bytes(*length));
        let (message, behind) = rest.split_at_checked(length)?;
        input = behind;
        if length == 0 {
            running.wait(1);
        } else if let Ok(message) = decode::<NodeMessage>(message) {
            taken = Some(());
            running.node.receive(hostile, message, length, running.now);
        }
        running.process();
    }
    let again = Running::start(key(1), running.disk.clone(), running.now);
    assert_eq!(again.node.counts().refused_records, 0, "a record can't be read");
    assert_eq!(again.node.board().len(), running.node.board().len());
    taken
}

fn prekey_of(node: u8) -> SignedPrekey {
    let secret = SealingKey::from_bytes(&[node + 10; 32]);
    let prekey = Prekey { key: secret.public(), from: START, until: START + 86_400 };
    prekey.sign(&key(node), rules().network).expect("it ends after it begins")
}

/// Returns one message of each kind, a second apart.
pub(super) fn gossip_node_seeds() -> Vec<Seed> {
    let bulletin =
        Bulletin::new(Topic::new(b"lobby".to_vec()).id(), UnixSeconds(START), 0, b"hello".to_vec());
    let posting = Posting::new(Effort::new(0), bulletin.expect("a short text")).encode();
    let (_, hello) = Initiator::new([Digest::of(b"item")], ReconcileSalt([1; 16])).expect("one item");
    let letter = Message::sign(&key(2), [7; 32], UnixSeconds(START), b"a letter".to_vec(), &rules());
    let body = SpreadMessage::Body { body: posting.into(), hops: 0, pulled: false };
    let messages = [
        NodeMessage::Greeting(Greeting { code: [1; 8], prekey: prekey_of(2).encode(), wants: None }),
        NodeMessage::Spread(SpreadMessage::Join),
        NodeMessage::Spread(body),
        NodeMessage::Spread(SpreadMessage::ShuffleReply { peers: vec![key(3).verifying_key()] }),
        NodeMessage::Ask(hello.encode()),
        NodeMessage::Answer(hello.encode()),
        NodeMessage::Bulletins { covered: 1, postings: vec![b"none".to_vec()] },
        NodeMessage::Sealed { hops: 1, message: letter.encode(Effort::new(0)) },
        NodeMessage::Action { code: ActionCode(1), body: b"do".to_vec() },
    ];
    let mut said = Vec::new();
    for message in messages {
        let frame = encode(&message);
        said.extend(u16::try_from(frame.len()).expect("a short message").to_be_bytes());
        said.extend(frame);
        said.extend([0, 0]);
    }
    vec![seed("session", said)]
}
