//! The division of the room that the members keep for this node's items.
//!
//! The other members can't tell a file from a text or a removal, so the author's node holds room back: files leave
//! some for words, posts and answers for each other, and all of them for changes and removals.

use jurat_crypto::MAX_SEALED_BYTES;

use super::{
    GateExchange, MAX_ITEM_BYTES_OF_ONE, MAX_ITEMS_OF_ONE,
    spool::{Kind, SHARE},
};
use crate::mail::Cargo;

/// The reason for making an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Post(Cargo),
    Answer(Cargo),
    /// Strangers can cause any number of these.
    Report,
    Change,
    Removal,
}

impl Purpose {
    /// Returns true if `more` fits beside the gates' messages and the sealed items of this node. `room` is the
    /// limit that any one kind of item may reach.
    fn fits(self, messages: usize, sealed: usize, more: usize, room: usize) -> bool {
        let reserve = room / 8;
        let (used, sixteenths) = match self {
            Self::Post(Cargo::File) | Self::Answer(Cargo::File) => (messages + sealed, 16),
            Self::Post(Cargo::Attachment) | Self::Answer(Cargo::Attachment) => (messages + sealed, 18),
            Self::Post(Cargo::Words) => (messages + sealed.max(reserve), 22),
            Self::Answer(Cargo::Words) => (messages.clamp(reserve, room / 16 * 20) + sealed, 22),
            Self::Report => (messages.max(room / 16 * 10) + sealed, 18),
            Self::Change => (messages + sealed.max(reserve), 23),
            Self::Removal => (messages + sealed, SHARE),
        };
        used + more <= room / 16 * sixteenths
    }
}

impl GateExchange {
    /// Returns true if this node may make one more item of any size.
    pub(super) fn has_room(&self, purpose: Purpose) -> bool {
        let own = *self.key.verifying_key().as_bytes();
        let messages = self.spool.usage(&own, |kind| kind != Kind::Invitation);
        let sealed = self.spool.usage(&own, |kind| kind == Kind::Invitation);
        self.spool.has_room(&own).is_ok()
            && purpose.fits(messages.0, sealed.0, 1, MAX_ITEMS_OF_ONE)
            && purpose.fits(messages.1, sealed.1, MAX_SEALED_BYTES, MAX_ITEM_BYTES_OF_ONE)
    }

    /// Returns true if a short file can travel in its post or answer. Otherwise it has to be a sealed file.
    #[must_use]
    pub fn has_room_for_files(&self) -> bool {
        self.has_room(Purpose::Post(Cargo::File))
    }
}
