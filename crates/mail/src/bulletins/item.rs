//! Items to spread and reconcile: postings, and items kept for gates.
//!
//! ```text
//! body = kind (1) || a posting (kind 1), or a gate item (kind 2)
//! ```

use jurat_bulletin::{BulletinKey, Refusal};
use jurat_crypto::Digest;

use crate::ItemRefusal;

pub(super) const POSTING: u8 = 1;
pub(super) const GATE_ITEM: u8 = 2;

/// The place of an item that can be passed on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Item {
    Bulletin(BulletinKey),
    Gate(Digest),
}

/// The reason for refusing an item that was passed on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NotTaken {
    Posting(Refusal),
    Gate(ItemRefusal),
    /// The item is of neither kind.
    Kind,
}

impl NotTaken {
    /// Returns true if the item is already here.
    pub(super) const fn is_duplicate(&self) -> bool {
        matches!(self, Self::Posting(Refusal::Duplicate) | Self::Gate(ItemRefusal::Again))
    }

    /// Returns true if no honest member passes the item on. Clocks and boards differ a little, but something
    /// that was never a bulletin is the sender's fault.
    pub(super) const fn is_bad(&self) -> bool {
        matches!(
            self,
            Self::Posting(Refusal::Bulletin(_) | Refusal::Solution(_) | Refusal::NoWork)
                | Self::Gate(ItemRefusal::Shape)
                | Self::Kind
        )
    }
}

pub(super) fn body(kind: u8, bytes: &[u8]) -> Vec<u8> {
    [&[kind], bytes].concat()
}

/// The name of a bulletin in reconciliation. It is not the digest of the posting: the same content with another
/// stamp is the same bulletin, and two boards may hold one each.
pub(super) fn name(key: &BulletinKey) -> Digest {
    Digest::of_parts(&[key.topic.0.as_bytes(), key.content.0.as_bytes()])
}

/// The name in reconciliation of the item in a body that was accepted.
pub(super) fn name_of(body: &[u8]) -> Option<Digest> {
    match body.split_first()? {
        (&GATE_ITEM, item) => Some(Digest::of(item)),
        (_, posting) => {
            let header = jurat_bulletin::Posting::header_of(posting).ok()?;
            Some(Digest::of_parts(&[header.topic.0.as_bytes(), header.content_id.0.as_bytes()]))
        }
    }
}
