//! Messages between members about bulletins, mail and gates.

use jurat_crypto::Digest;
use jurat_gossip::SpreadMessage;
use jurat_pbft::ReplicaId;
use serde::{Deserialize, Serialize};

use crate::EntryBytes;

/// A message between members.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(from = "SentMessage", into = "SentMessage")]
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
    /// An encoded visit or reply, with which members synchronise the mail of guests.
    Guests(EntryBytes),
}

/// The count of postings that marks a message about guests. No real message has that many.
const GUESTS: u32 = 0xffff_ff90;

/// The form of a [`BulletinMessage`] on a link. Protocol 6 has no variant for guests.
#[derive(Serialize, Deserialize)]
enum SentMessage {
    Spread(SpreadMessage<ReplicaId>),
    Ask(EntryBytes),
    Answer(EntryBytes),
    Postings { covered: u32, postings: Vec<EntryBytes> },
    Prekeys(Vec<EntryBytes>),
    Mail(EntryBytes),
    Filed(Digest),
    Packages(Vec<EntryBytes>),
}

impl From<BulletinMessage> for SentMessage {
    fn from(message: BulletinMessage) -> Self {
        match message {
            BulletinMessage::Spread(message) => Self::Spread(message),
            BulletinMessage::Ask(bytes) => Self::Ask(bytes),
            BulletinMessage::Answer(bytes) => Self::Answer(bytes),
            BulletinMessage::Postings { covered, postings } => Self::Postings { covered, postings },
            BulletinMessage::Prekeys(prekeys) => Self::Prekeys(prekeys),
            BulletinMessage::Mail(letter) => Self::Mail(letter),
            BulletinMessage::Filed(id) => Self::Filed(id),
            BulletinMessage::Packages(packages) => Self::Packages(packages),
            BulletinMessage::Guests(body) => Self::Postings { covered: GUESTS, postings: vec![body] },
        }
    }
}

impl From<SentMessage> for BulletinMessage {
    fn from(message: SentMessage) -> Self {
        match message {
            SentMessage::Spread(message) => Self::Spread(message),
            SentMessage::Ask(bytes) => Self::Ask(bytes),
            SentMessage::Answer(bytes) => Self::Answer(bytes),
            SentMessage::Postings { covered: GUESTS, mut postings } if postings.len() == 1 => {
                Self::Guests(postings.remove(0))
            }
            SentMessage::Postings { covered, postings } => Self::Postings { covered, postings },
            SentMessage::Prekeys(prekeys) => Self::Prekeys(prekeys),
            SentMessage::Mail(letter) => Self::Mail(letter),
            SentMessage::Filed(id) => Self::Filed(id),
            SentMessage::Packages(packages) => Self::Packages(packages),
        }
    }
}

impl BulletinMessage {
    /// Encodes the message as the payload of a member's frame.
    #[must_use]
    pub fn to_payload(&self) -> EntryBytes {
        EntryBytes(jurat_codec::encode(self).into())
    }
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
