//! Frames that were added since version 4 of the protocol between members.
//!
//! The public enums of frames are exhaustive, so they can't grow. An extension travels as
//! [`BulletinMessage::Postings`] with a count that no answer can have. `docs/formats.md` describes each kind.

use jurat_codec::{self as codec, EntryBytes};
use serde::{Serialize, de::DeserializeOwned};

use crate::BulletinMessage;

/// All kinds of extensions, with their numbers on the wire. The compiler refuses a repeated number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum ExtensionKind {
    /// The roll call, which tells a member whether it has lost its journal.
    RollCall = 0,
    /// A notice of a rejoin, or the roster after a disaster.
    Muster = 1,
    /// A change of the council that a rejoin has overtaken.
    Renewal = 2,
    /// A request to pause or resume new entries.
    Pause = 3,
    /// An echo, which measures the round trip.
    Echo = 8,
    /// A newcomer's progress in copying a solo log.
    Copied = 9,
    // Number 16 is reserved: release 3 used it.
    /// Placeholders of erased entries, with their proofs.
    ProvenErasures = 64,
    /// A request for certified checkpoints, or its response.
    Checkpoints = 65,
    /// Waiting entries that one member forwards for another.
    Relayed = 72,
    /// A guest's visit, or its reply.
    GuestFrame = 144,
}

/// A kind of frame, since version 4 of the protocol.
pub trait Extension: Serialize + DeserializeOwned {
    /// Number of the type's [`ExtensionKind`]. It determines the [`Route`].
    const KIND: u8;

    /// Returns the message that carries this frame.
    fn wrap(&self) -> BulletinMessage {
        BulletinMessage::Postings {
            covered: u32::from_be_bytes([0xff, 0xff, 0xff, Self::KIND]),
            postings: vec![EntryBytes(codec::encode(self).into())],
        }
    }

    /// Returns the frame that a message carries, or `None` if it is of another kind or malformed.
    #[must_use]
    fn unwrap_from(message: &BulletinMessage) -> Option<Self> {
        let BulletinMessage::Postings { postings, .. } = message else { return None };
        match postings.as_slice() {
            [body] if message.extension_kind() == Some(Self::KIND) => codec::decode(&body.0).ok(),
            _ => None,
        }
    }
}

/// The receiver of a message, and its priority on a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Route {
    /// To the member's core, with votes: kinds 0 to 63.
    Votes,
    /// To the member's core, with entries: kinds 64 to 127.
    Entries,
    /// To the exchange, with bulletins: all other messages.
    Exchange,
}

impl BulletinMessage {
    /// Returns the kind of the extension that this message carries, if any.
    #[doc(hidden)]
    #[must_use]
    pub const fn extension_kind(&self) -> Option<u8> {
        let Self::Postings { covered, .. } = self else { return None };
        match covered.to_be_bytes() {
            [0xff, 0xff, 0xff, kind] => Some(kind),
            _ => None,
        }
    }

    /// Returns the receiver and the priority of this message.
    #[doc(hidden)]
    #[must_use]
    pub const fn route(&self) -> Route {
        match self.extension_kind() {
            Some(0..64) => Route::Votes,
            Some(64..128) => Route::Entries,
            _ => Route::Exchange,
        }
    }
}
