//! Requests of a node to its runner: records to store, messages to send, addresses to dial.

use alloc::{collections::BTreeMap, vec::Vec};

use jurat_crypto::{Digest, VerifyingKey};

use super::NodeMessage;
use crate::Address;

/// The name of a record: its kind, and an identifier within the kind. Records build on each other in the order
/// of their names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RecordName(pub [u8; 33]);

/// The kind of a record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub(super) enum RecordKind {
    /// A secret key for opening messages, by its public half.
    Prekey = 1,
    /// The delivery code.
    Code = 2,
    /// The beacon of another node, by that node's key.
    Known = 3,
    /// A posting, by its [`item`](super::item).
    Posting = 4,
    /// A mark, without content, that the application has not seen the posting of this name.
    Unseen = 5,
    /// A message on its way to another node, by its number.
    Outgoing = 6,
    /// A message to this node, by author and id. Its content is removed once the application has seen it.
    Incoming = 7,
}

impl RecordKind {
    pub(super) fn of(self, name: &[u8; 32]) -> RecordName {
        let mut bytes = [self as u8; 33];
        bytes[1..].copy_from_slice(name);
        RecordName(bytes)
    }

    pub(super) fn split(name: &RecordName) -> Option<(Self, [u8; 32])> {
        let kinds = [
            Self::Prekey,
            Self::Code,
            Self::Known,
            Self::Posting,
            Self::Unseen,
            Self::Outgoing,
            Self::Incoming,
        ];
        let (kind, rest) = name.0.split_first()?;
        Some((kinds.into_iter().find(|known| *known as u8 == *kind)?, *rest.first_chunk()?))
    }

    pub(super) fn named(self, item: &Digest) -> RecordName {
        self.of(item.as_bytes())
    }
}

/// A link to open.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Dial {
    /// The address.
    pub address: Address,
    /// True if the operator named the address. Other nodes announce the rest, and may say anything.
    pub is_seed: bool,
}

/// Work for the caller, to be done in the order of the fields.
///
/// Store the records before anything is sent, or a crash could make the node forget what it has told others.
#[derive(Debug, Default)]
pub struct NodeEffects {
    /// Records to store, or to remove if `None`, all together or none.
    pub store: BTreeMap<RecordName, Option<Vec<u8>>>,
    /// Messages to neighbours, in order. They may get lost with the link.
    pub send: Vec<(VerifyingKey, NodeMessage)>,
    /// Links to open. Nobody waits for them: report successful ones to [`Node::up`](super::Node::up).
    pub dial: Vec<Dial>,
    /// Unused links to close.
    pub close: Vec<VerifyingKey>,
}
