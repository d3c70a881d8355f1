//! Messages between spreading nodes.

use alloc::{sync::Arc, vec::Vec};
use core::{fmt, marker::PhantomData};

use jurat_crypto::Digest;
use serde::{Deserialize, Deserializer, Serialize, de};

/// Maximum size of a body, in bytes: 64 KiB, and 128 bytes for a header.
pub const MAX_SPREAD_BYTES: usize = 64 * 1024 + 128;

/// Maximum number of messages in one announcement.
pub const MAX_ANNOUNCED: usize = 256;

/// Maximum number of peers in one shuffle.
pub const MAX_SHUFFLED: usize = 8;

/// Number of parts of the id space in a [`SpreadMessage::Summary`].
pub const SUMMARY_PARTS: usize = 16;

/// Identifies a message by the digest of its body, so that nobody can announce one and send another.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SpreadId(Digest);

impl SpreadId {
    /// Returns the id of a body.
    #[must_use]
    pub fn of(body: &[u8]) -> Self {
        Self(Digest::of(body))
    }

    /// The digest of the body.
    #[must_use]
    pub const fn digest(&self) -> &Digest {
        &self.0
    }

    pub(crate) fn part(self) -> usize {
        usize::from(self.0.as_bytes()[0]) % SUMMARY_PARTS
    }
}

impl fmt::Debug for SpreadId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, f)
    }
}

/// A message between two nodes. `P` identifies a peer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(bound(deserialize = "P: Deserialize<'de>"))]
pub enum SpreadMessage<P> {
    /// The sender is new: take it as a neighbour and tell others (HyParView, 4.2).
    Join,
    /// A peer is new. A node that receives this with a `ttl` of 0 takes it as a neighbour.
    ForwardJoin {
        /// The new peer.
        peer: P,
        /// Number of steps left.
        ttl: u8,
    },
    /// The sender asks to be a neighbour (HyParView, 4.3).
    Neighbour {
        /// True if the sender has no neighbours left: accept it even if there is no room.
        urgent: bool,
        /// True if bodies go over this link at once, both ways.
        eager: bool,
    },
    /// The sender is not a neighbour, or no longer.
    Disconnect,
    /// Peers to know of, on a random walk (HyParView, 4.4).
    Shuffle {
        /// The node that began the shuffle, and gets the reply.
        origin: P,
        /// The peers, at most [`MAX_SHUFFLED`].
        #[serde(deserialize_with = "few")]
        peers: Vec<P>,
        /// Number of steps left.
        ttl: u8,
    },
    /// Peers to know of, in return for a [`Shuffle`](Self::Shuffle).
    ShuffleReply {
        /// The peers, at most [`MAX_SHUFFLED`].
        #[serde(deserialize_with = "few")]
        peers: Vec<P>,
    },
    /// A message in full (Plumtree's GOSSIP).
    Body {
        /// The body.
        #[serde(with = "shared")]
        body: Arc<[u8]>,
        /// Number of links that the message has crossed before this one.
        hops: u8,
        /// True if the body was requested by a `Graft` that left the link lazy.
        pulled: bool,
    },
    /// Messages that the sender holds (Plumtree's IHAVE), with the number of links that each crossed to reach
    /// it.
    Announce(Vec<(SpreadId, u8)>),
    /// The sender requests a message (Plumtree's GRAFT).
    Graft {
        /// The requested message; `None` only to make the link eager.
        id: Option<SpreadId>,
        /// True if the sender wants bodies at once from now on.
        eager: bool,
    },
    /// The sender wants only announcements from now on (Plumtree's PRUNE).
    Prune,
    /// A sign of life, with a summary of the messages that the sender holds. A receiver that holds others
    /// announces them.
    Summary {
        /// A salt drawn for this summary, so that nobody can prepare ids that hide a difference.
        salt: u64,
        /// For each part of the id space, eight bytes of the digest of the salt and the ids in order.
        parts: [u64; SUMMARY_PARTS],
        /// True between nodes that are not neighbours.
        probe: bool,
    },
}

/// Reads at most [`MAX_SHUFFLED`] peers. Reading a peer may include a check of its key, so a long list is
/// refused before the rest of it is read.
fn few<'de, P: Deserialize<'de>, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<P>, D::Error> {
    struct Few<P>(PhantomData<P>);
    impl<'de, P: Deserialize<'de>> de::Visitor<'de> for Few<P> {
        type Value = Vec<P>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "at most {MAX_SHUFFLED} peers")
        }

        fn visit_seq<A: de::SeqAccess<'de>>(self, mut peers: A) -> Result<Vec<P>, A::Error> {
            let mut few = Vec::new();
            while let Some(peer) = peers.next_element()? {
                if few.len() >= MAX_SHUFFLED {
                    return Err(de::Error::invalid_length(few.len() + 1, &self));
                }
                few.push(peer);
            }
            Ok(few)
        }
    }
    deserializer.deserialize_seq(Few(PhantomData))
}

/// Serialises an `Arc` of bytes as a sequence of bytes.
mod shared {
    use alloc::{sync::Arc, vec::Vec};

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(super) fn serialize<S: Serializer>(bytes: &Arc<[u8]>, serializer: S) -> Result<S::Ok, S::Error> {
        bytes.as_ref().serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Arc<[u8]>, D::Error> {
        Ok(Vec::deserialize(deserializer)?.into())
    }
}
