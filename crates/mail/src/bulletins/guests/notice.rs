//! Signed statements that any member can pass on and none can change. `docs/formats.md` has their layout.

use jurat_codec as codec;
use jurat_crypto::{Digest, Domain, NetworkId, Signature, SigningKey, VerifyingKey};
use serde::{Deserialize, Serialize};

use super::Key;
use crate::{EntryBytes, INBOX_LIFE, ITEM_LIFE, PREKEY_LIFE};

const NOTICE: Domain = Domain::new("jurat/v1/guest-notice");

/// Maximum size of a notice, in bytes: a sealed message with its stamp, or the longest list.
const MAX_NOTICE_BYTES: usize = 96 << 10;
/// Maximum length of a guest's name, in bytes.
const MAX_NAME_BYTES: usize = 64;
/// Time for which a silent node stays known, in seconds.
const CARD_LIFE: u32 = 90 * 24 * 3600;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Notice {
    pub(super) author: Key,
    /// Time of signing, in milliseconds since the Unix epoch.
    pub(super) time: u64,
    pub(super) content: Content,
    signature: EntryBytes,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Content {
    /// The guests that a member knows, each with the federation that vouches for it, or none if that has ended.
    List(Vec<(Key, Option<EntryBytes>)>),
    Card(Card),
    /// The author has a letter, message or file, or has read or lost it. `to` is the node that waits for this news.
    Confirmation {
        to: Key,
        of: Digest,
    },
    /// A guest has made this item of a gate.
    Claim(Digest),
    /// A member has accepted this message of a source for a guest.
    Message {
        to: Key,
        id: Digest,
        message: EntryBytes,
    },
    /// A guest has raised its price, and still takes the messages that were paid for with this effort.
    FormerPrice(u32),
    /// The next place for a text in a guest's inbox costs this effort.
    Price(u32),
}

/// Everything that others need to write to a node or to invite it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Card {
    /// The name that a guest gave itself; empty for a member.
    pub(super) name: EntryBytes,
    pub(super) prekey: EntryBytes,
    /// Key packages for gates. A guest without the log has none.
    pub(super) packages: Vec<EntryBytes>,
    /// Maximum number of sources' messages that may wait.
    pub(super) from_anybody: u32,
    /// Price of such a message without congestion.
    pub(super) effort: u32,
}

/// The kinds of notices. Each may depend on those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum NoticeKind {
    List,
    Card,
    FormerPrice,
    Price,
    Confirmation,
    Claim,
    Message,
}

/// The place of a notice. A later notice replaces an earlier one in the same place.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Slot {
    pub(super) kind: NoticeKind,
    pub(super) author: Key,
    pub(super) subject: Digest,
}

impl Slot {
    /// Returns the place of an author's card, list or price. For other kinds, it precedes all places of that author.
    pub(super) const fn only(kind: NoticeKind, author: Key) -> Self {
        Self { kind, author, subject: Digest::from_bytes([0; 32]) }
    }
}

impl Content {
    pub(super) const fn slot(&self, author: Key) -> Slot {
        match *self {
            Self::List(_) => Slot::only(NoticeKind::List, author),
            Self::Card(_) => Slot::only(NoticeKind::Card, author),
            Self::Price(_) => Slot::only(NoticeKind::Price, author),
            Self::FormerPrice(_) => Slot::only(NoticeKind::FormerPrice, author),
            Self::Confirmation { of: subject, .. } => {
                Slot { kind: NoticeKind::Confirmation, author, subject }
            }
            Self::Claim(subject) => Slot { kind: NoticeKind::Claim, author, subject },
            Self::Message { id: subject, .. } => Slot { kind: NoticeKind::Message, author, subject },
        }
    }
}

impl Card {
    /// Returns the name if it is safe to show, and can't be mistaken for one with a federation.
    pub(super) fn name(&self) -> Option<&str> {
        let is_plain = self.name.0.iter().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(byte));
        str::from_utf8(&self.name.0)
            .ok()
            .filter(|name| is_plain && (1..=MAX_NAME_BYTES).contains(&name.len()))
    }
}

impl Notice {
    pub(super) fn sign(content: Content, time: u64, key: &SigningKey, network: NetworkId) -> Self {
        let signature = NOTICE.sign(key, network, &codec::encode(&(time, &content)));
        let signature = EntryBytes(signature.to_bytes().as_slice().into());
        Self { author: *key.verifying_key().as_bytes(), time, content, signature }
    }

    /// Returns the author's key if the notice has a permitted size and a valid signature.
    pub(super) fn verify(&self, network: NetworkId) -> Option<VerifyingKey> {
        let author = VerifyingKey::from_bytes(self.author).ok()?;
        let signature = Signature::from_bytes(self.signature.0[..].try_into().ok()?);
        let signed = codec::encode(&(self.time, &self.content));
        (signed.len() <= MAX_NOTICE_BYTES && NOTICE.verify(&author, network, &signed, &signature).is_ok())
            .then_some(author)
    }

    pub(super) fn name(&self) -> Digest {
        Digest::of(&codec::encode(self))
    }

    pub(super) const fn slot(&self) -> Slot {
        self.content.slot(self.author)
    }

    pub(super) const fn card(&self) -> Option<&Card> {
        if let Content::Card(card) = &self.content { Some(card) } else { None }
    }

    /// Returns the end of the notice's life, in milliseconds since the Unix epoch.
    pub(super) fn until(&self) -> u64 {
        let life = match self.slot().kind {
            NoticeKind::List | NoticeKind::Card | NoticeKind::Price => CARD_LIFE,
            NoticeKind::Claim => ITEM_LIFE,
            NoticeKind::Message => INBOX_LIFE,
            // A confirmation outlives its letter, which could otherwise be handed in again.
            NoticeKind::Confirmation | NoticeKind::FormerPrice => INBOX_LIFE + PREKEY_LIFE,
        };
        self.time.saturating_add(u64::from(life) * 1_000)
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{bytes, check, check_enum, digest};

    use super::*;

    #[test]
    fn contents() {
        let (name, prekey, packages) = (bytes("name"), bytes("prekey"), vec![bytes("package")]);
        check_enum(
            "notice content",
            &[
                Content::List(vec![([1; 32], Some(bytes("federation"))), ([2; 32], None)]),
                Content::Card(Card { name, prekey, packages, from_anybody: 1, effort: 2 }),
                Content::Confirmation { to: [1; 32], of: digest(2) },
                Content::Claim(digest(1)),
                Content::Message { to: [1; 32], id: digest(2), message: bytes("message") },
                Content::FormerPrice(1),
                Content::Price(1),
            ],
        );
    }

    #[test]
    fn signed_notice() {
        let (key, network) = (SigningKey::from_seed(&[1; 32]), NetworkId(digest(2)));
        check("notice", &[Notice::sign(Content::Price(3), 4, &key, network)]);
    }
}
