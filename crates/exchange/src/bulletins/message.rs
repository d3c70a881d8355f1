//! Messages between members about bulletins, mail and gates.

use jurat_crypto::Digest;
use jurat_gossip::SpreadMessage;
use jurat_pbft::ReplicaId;
use serde::{Deserialize, Serialize};

use crate::EntryBytes;

/// A message between members.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum BulletinMessage {
    /// Spreading new bulletins.
    Spread(SpreadMessage<ReplicaId>),
    /// A question about missing bulletins: a reconciliation message in its own layout.
    Ask(EntryBytes),
    /// The answer to [`Ask`](Self::Ask), in the same layout.
    Answer(EntryBytes),
    /// The postings that were last requested.
    Postings {
        /// Number of requested postings, from the first, that this covers. Those that have expired since are
        /// missing.
        covered: u32,
        /// The postings, as bodies to spread.
        postings: Vec<EntryBytes>,
    },
    /// Prekeys known to the sender.
    Prekeys(Vec<EntryBytes>),
    /// A sealed letter, for the receiver or to be kept for its recipient.
    Mail(EntryBytes),
    /// The sender has filed this letter, which was for it.
    Filed(Digest),
    /// All of the sender's own key packages for gates.
    Packages(Vec<EntryBytes>),
}

#[cfg(test)]
mod pins {
    use jurat_gossip::SpreadId;
    use jurat_pins::{bytes, check_enum, digest};

    use super::*;

    #[test]
    fn messages() {
        check_enum(
            "mail message",
            &[
                BulletinMessage::Spread(SpreadMessage::ForwardJoin { peer: ReplicaId(1), ttl: 2 }),
                BulletinMessage::Ask(bytes("ask")),
                BulletinMessage::Answer(bytes("answer")),
                BulletinMessage::Postings { covered: 1, postings: vec![bytes("posting")] },
                BulletinMessage::Prekeys(vec![bytes("prekey")]),
                BulletinMessage::Mail(bytes("letter")),
                BulletinMessage::Filed(digest(1)),
                BulletinMessage::Packages(vec![bytes("package")]),
            ],
        );
    }

    #[test]
    fn spreading() {
        check_enum(
            "spread message",
            &[
                SpreadMessage::Join,
                SpreadMessage::ForwardJoin { peer: ReplicaId(1), ttl: 2 },
                SpreadMessage::Neighbour { urgent: true, eager: false },
                SpreadMessage::Disconnect,
                SpreadMessage::Shuffle { origin: ReplicaId(1), peers: vec![ReplicaId(2)], ttl: 3 },
                SpreadMessage::ShuffleReply { peers: vec![ReplicaId(1)] },
                SpreadMessage::Body { body: bytes("body").0, hops: 2, pulled: true },
                SpreadMessage::Announce(vec![(SpreadId::of(b"body"), 1)]),
                SpreadMessage::Graft { id: Some(SpreadId::of(b"body")), eager: false },
                SpreadMessage::Prune,
                SpreadMessage::Summary { salt: 1, parts: [2; _], probe: true },
            ],
        );
    }
}
