//! Messages between neighbours.

use alloc::vec::Vec;

use jurat_bulletin::TopicId;
use jurat_crypto::{Digest, VerifyingKey};
use serde::{Deserialize, Serialize};

use crate::SpreadMessage;

/// Maximum number of topics in a greeting. A node that wants more is sent everything.
pub const MAX_WANTED_TOPICS: usize = 1_024;

/// Maximum size of an action's body, in bytes.
pub const MAX_ACTION_BYTES: usize = 64 * 1024;

/// Maximum number of links that a sealed message crosses.
pub const MAX_HOPS: u8 = 32;

/// The kind of an action. An application defines its own codes; the node has none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ActionCode(pub u16);

/// A message between neighbours. The transport authenticates the sender, and lets nobody else read it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum NodeMessage {
    /// A description of the sender: first on each link, and again whenever something in it changes.
    Greeting(Greeting),
    /// Spreading new bulletins.
    Spread(SpreadMessage<VerifyingKey>),
    /// A question about missing bulletins: a [`ReconcileMessage`](crate::ReconcileMessage) in its own layout.
    Ask(Vec<u8>),
    /// The answer to [`Ask`](Self::Ask), in the same layout.
    Answer(Vec<u8>),
    /// The bulletins that were last requested.
    Bulletins {
        /// Number of requested bulletins, from the first, that this covers. Those that have expired since are
        /// missing.
        covered: u32,
        /// Postings.
        postings: Vec<Vec<u8>>,
    },
    /// A sealed [message](jurat_bulletin::Message), for the receiver or to be passed on.
    Sealed {
        /// The number of links crossed before this one.
        hops: u8,
        /// The message.
        message: Vec<u8>,
    },
    /// A request defined by the application.
    Action {
        /// The kind of request.
        code: ActionCode,
        /// The body, at most [`MAX_ACTION_BYTES`].
        body: Vec<u8>,
    },
}

/// A node's description of itself for its neighbours.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Greeting {
    /// The node's [delivery code](jurat_bulletin::DeliveryCode).
    pub code: [u8; 8],
    /// The [prekey](jurat_crypto::SignedPrekey) for sealing messages to the node.
    pub prekey: Vec<u8>,
    /// The topics that the node wants, at most [`MAX_WANTED_TOPICS`]; `None` means all.
    pub wants: Option<Vec<Digest>>,
}

impl Greeting {
    /// Returns true if the greeting names more topics than it may.
    pub(super) fn is_too_long(&self) -> bool {
        self.wants.as_ref().is_some_and(|topics| topics.len() > MAX_WANTED_TOPICS)
    }

    /// The wanted topics, as a set.
    pub(super) fn topics(&self) -> Option<alloc::collections::BTreeSet<TopicId>> {
        self.wants.as_ref().map(|topics| topics.iter().copied().map(TopicId).collect())
    }
}
