//! The bytes of frames. `jurat-mail` pins each variant of `SpreadMessage`.

use jurat_gossip::{ActionCode, NodeMessage, SpreadMessage, node::Greeting};
use jurat_pins::{check_enum, digest, key};

#[test]
fn frames() {
    check_enum(
        "gossip-net frame",
        &[
            NodeMessage::Greeting(Greeting { code: [1; 8], prekey: vec![2], wants: Some(vec![digest(3)]) }),
            NodeMessage::Spread(SpreadMessage::Shuffle { origin: key(1), peers: vec![key(2)], ttl: 3 }),
            NodeMessage::Ask(vec![1]),
            NodeMessage::Answer(vec![2]),
            NodeMessage::Bulletins { covered: 1, postings: vec![vec![2]] },
            NodeMessage::Sealed { hops: 1, message: vec![2] },
            NodeMessage::Action { code: ActionCode(1), body: vec![2] },
        ],
    );
}
