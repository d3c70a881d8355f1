//! Private events: mail for an offline recipient and posts to gates, readable only by their authors and
//! readers.
//!
//! ```text
//! event     = author (32) || sequence (u64) || time (u32) || signature (64) || payload
//! signature = under jurat/v1/private-event, by author, over sequence || time || payload
//! ```
//!
//! The payload is JSON with a closed list of fields. An event that can be read by anyone, or would travel in
//! the open, is refused before anything is stored. One function, [`PrivateRules::check`], does this for events
//! made here, from a peer, or read back from the disk.

use alloc::{
    collections::BTreeMap,
    string::{String, ToString},
    vec::Vec,
};

use data_encoding::{BASE64, HEXLOWER};
use jurat_crypto::{Digest, Domain, NetworkId, Signature, SigningKey, VerifyingKey, has_sealed_shape};
use serde::Deserialize;

use crate::{
    UnixSeconds,
    rules::{NotNow, timely},
};

const PRIVATE_EVENT: Domain = Domain::new("jurat/v1/private-event");

/// The label in the hash of an ordered event's tag.
const ORDER_TAG_LABEL: &[u8] = b"jurat/v1/order-tag\n";
/// Size of the fields before an event's payload, in bytes.
const HEADER_BYTES: usize = 32 + 8 + 4 + 64;
/// Maximum size of a payload, in bytes.
pub const MAX_PAYLOAD_BYTES: usize = 96 * 1024;
/// Life of a private event, in seconds.
const PRIVATE_LIFE: u32 = 3600;
/// Maximum number of remembered sequences, one for each author and domain.
const MAX_SEQUENCES: usize = 65_536;

/// Fields in which a client might put text that it should have sealed.
const PLAINTEXT_FIELDS: [&str; 4] = ["message", "plaintext", "_local_plaintext", "_local_reply_to"];

/// The readable part of an event: as little as it takes to deliver it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum PrivatePayload {
    /// Mail: a sealed letter for the owner of a key.
    Mail {
        /// The recipient's key.
        recipient: [u8; 32],
        /// The sealed letter.
        ciphertext: Vec<u8>,
        /// 32 random bytes that salt the event's commitment, if the event asks to be ordered.
        salt: Option<Digest>,
    },
    /// A post to a gate.
    Post {
        /// The gate.
        gate: Digest,
        /// The epoch of its keys.
        epoch: u64,
        /// The format of the ciphertext, such as `mls1`.
        format: String,
        /// The ciphertext, which only members can open.
        ciphertext: Vec<u8>,
        /// The ciphertext's nonce.
        nonce: Vec<u8>,
        /// A reference to the author that only members can resolve.
        sender_ref: Digest,
    },
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, tag = "kind", rename_all = "snake_case")]
enum Fields {
    Mail {
        recipient: String,
        ciphertext: String,
        salt: Option<String>,
        transport_lock: Option<String>,
    },
    Post {
        gate: String,
        epoch: u64,
        format: String,
        ciphertext: String,
        nonce: String,
        sender_ref: String,
        transport_lock: Option<String>,
    },
}

/// The reason for refusing a private event. Nothing was stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PrivateRefusal {
    /// The bytes are shorter than a header.
    #[error("a private event has at least {HEADER_BYTES} bytes, this one has {0}")]
    Truncated(usize),
    /// The payload is too long.
    #[error("a private payload has at most {MAX_PAYLOAD_BYTES} bytes, this one has {0}")]
    TooLong(usize),
    /// The payload has a field with text that should be sealed.
    #[error("the payload has the plaintext field {0:?}; seal it instead")]
    Plaintext(&'static str),
    /// The payload does not have exactly the fields of its kind.
    #[error("the payload does not have exactly the fields of its kind")]
    Schema,
    /// The ciphertext is readable text, or is not sealed at all.
    #[error("the ciphertext is not sealed")]
    Readable,
    /// The transport lock is missing, or allows the event to travel in the open.
    #[error("the transport lock is missing or too weak for its kind")]
    TransportLock,
    /// The event has expired.
    #[error("the private event of {time} has expired")]
    Expired {
        /// Time of the event.
        time: u32,
    },
    /// The event's time is too far ahead.
    #[error("the private event's time {time} is too far ahead")]
    Future {
        /// Time of the event.
        time: u32,
    },
    /// The event's sequence is not above the last one of its author.
    #[error("the sequence {sequence} is not above {last}, the author's last one here")]
    Replayed {
        /// The event's sequence.
        sequence: u64,
        /// The author's last sequence.
        last: u64,
    },
    /// Too many sequences are remembered.
    #[error("too many authors, try again in {PRIVATE_LIFE} seconds")]
    Full,
    /// The author is unknown, revoked, or did not sign this event.
    #[error("the private event was not accepted")]
    Author,
}

impl PrivateRefusal {
    /// The name of the reason, for counters.
    #[must_use]
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Truncated(_) => "truncated",
            Self::TooLong(_) => "too_long",
            Self::Plaintext(_) => "plaintext",
            Self::Schema => "schema",
            Self::Readable => "readable",
            Self::TransportLock => "transport_lock",
            Self::Expired { .. } => "expired",
            Self::Future { .. } => "future",
            Self::Replayed { .. } => "replayed",
            Self::Full => "full",
            Self::Author => "author",
        }
    }
}

/// A domain in which sequences are counted. Mail and each gate have their own, so that one never blocks
/// another.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum SequenceDomain {
    /// Mail, to any recipient.
    Mail,
    /// Posts to one gate.
    Gate(Digest),
}

impl PrivatePayload {
    /// Parses and checks a payload.
    pub fn parse(payload: &[u8]) -> Result<Self, PrivateRefusal> {
        if payload.len() > MAX_PAYLOAD_BYTES {
            return Err(PrivateRefusal::TooLong(payload.len()));
        }
        let fields: Fields = serde_json::from_slice(payload).map_err(|_| fault(payload))?;
        match fields {
            Fields::Mail { recipient, ciphertext, salt, transport_lock } => {
                lock(transport_lock.as_deref(), &["private_strong"])?;
                let recipient = digest(&recipient)?;
                let salt = salt.as_deref().map(digest).transpose()?;
                let ciphertext = unreadable(&ciphertext)?;
                if !has_sealed_shape(&ciphertext) {
                    return Err(PrivateRefusal::Readable);
                }
                Ok(Self::Mail { recipient: *recipient.as_bytes(), ciphertext, salt })
            }
            Fields::Post { gate, epoch, format, ciphertext, nonce, sender_ref, transport_lock } => {
                lock(transport_lock.as_deref(), &["private", "private_strong", "rns", "onion"])?;
                // A field with any other content could carry readable text.
                if format != "mls1" {
                    return Err(PrivateRefusal::Schema);
                }
                let nonce = HEXLOWER.decode(nonce.as_bytes()).ok().filter(|nonce| nonce.len() <= 32);
                let nonce = nonce.ok_or(PrivateRefusal::Schema)?;
                let (gate, sender_ref) = (digest(&gate)?, digest(&sender_ref)?);
                let ciphertext = unreadable(&ciphertext)?;
                Ok(Self::Post { gate, epoch, format, ciphertext, nonce, sender_ref })
            }
        }
    }

    /// Returns the tag of the event's entry in the log, if the event asks to be ordered. Without the event,
    /// nobody can tell the tag from a random one.
    #[must_use]
    pub fn order_tag(&self) -> Option<Digest> {
        match self {
            Self::Mail { salt, .. } => salt.map(|salt| Digest::of_parts(&[ORDER_TAG_LABEL, salt.as_bytes()])),
            Self::Post { .. } => None,
        }
    }

    /// The domain in which the event's sequence is counted.
    #[must_use]
    pub const fn domain(&self) -> SequenceDomain {
        match self {
            Self::Mail { .. } => SequenceDomain::Mail,
            Self::Post { gate, .. } => SequenceDomain::Gate(*gate),
        }
    }
}

/// Returns the reason why a payload does not parse. A plaintext field has a reason of its own, since it means
/// that some client leaks.
fn fault(payload: &[u8]) -> PrivateRefusal {
    let object: serde_json::Map<String, serde_json::Value> =
        serde_json::from_slice(payload).unwrap_or_default();
    let leak = PLAINTEXT_FIELDS.into_iter().find(|field| object.contains_key(*field));
    leak.map_or(PrivateRefusal::Schema, PrivateRefusal::Plaintext)
}

fn lock(lock: Option<&str>, allowed: &[&str]) -> Result<(), PrivateRefusal> {
    if lock.is_some_and(|lock| allowed.contains(&lock)) { Ok(()) } else { Err(PrivateRefusal::TransportLock) }
}

fn digest(text: &str) -> Result<Digest, PrivateRefusal> {
    text.parse().map_err(|_| PrivateRefusal::Schema)
}

/// Decodes a ciphertext, unless it is readable text.
fn unreadable(ciphertext: &str) -> Result<Vec<u8>, PrivateRefusal> {
    let bytes = BASE64.decode(ciphertext.as_bytes()).map_err(|_| PrivateRefusal::Readable)?;
    // 16 random bytes are valid text without control characters about once in a hundred million.
    let text = core::str::from_utf8(&bytes)
        .is_ok_and(|text| text.chars().all(|c| !c.is_control() || c.is_whitespace()));
    if bytes.len() < 16 || text { Err(PrivateRefusal::Readable) } else { Ok(bytes) }
}

/// A private event that passed every check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PrivateEvent {
    /// The author, who signed it.
    pub author: VerifyingKey,
    /// Its number among the author's events of the same [`SequenceDomain`].
    pub sequence: u64,
    /// Time of signing, according to the author.
    pub time: UnixSeconds,
    /// The readable part.
    pub payload: PrivatePayload,
    /// The digest of the event's bytes, to which an entry of the log commits.
    pub commitment: Digest,
}

/// The registry of authors.
pub trait Authors {
    /// Returns true if this key belongs to an author and is not revoked.
    fn may_write(&self, author: &VerifyingKey) -> bool;
}

/// The check of an event's time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Freshness {
    /// The event is new: it must be timely at this moment.
    At(UnixSeconds),
    /// The event is read back from storage. It was timely once, so its time is not checked.
    Stored,
}

/// Checks private events, and remembers the last sequence of each author.
#[derive(Debug)]
pub struct PrivateRules {
    network: NetworkId,
    ahead: u32,
    sequences: BTreeMap<([u8; 32], SequenceDomain), u64>,
}

impl PrivateRules {
    /// Creates the rules of a network in which clocks are at most `ahead` seconds ahead.
    #[must_use]
    pub const fn new(network: NetworkId, ahead: u32) -> Self {
        Self { network, ahead, sequences: BTreeMap::new() }
    }

    /// Checks an event, the cheap questions first. This changes nothing.
    pub fn check(
        &self,
        bytes: &[u8],
        freshness: Freshness,
        authors: &impl Authors,
    ) -> Result<PrivateEvent, PrivateRefusal> {
        let (author, sequence, time, signature, payload) =
            split(bytes).ok_or(PrivateRefusal::Truncated(bytes.len()))?;
        if let Freshness::At(now) = freshness {
            timely(now, time, PRIVATE_LIFE, self.ahead).map_err(|not_now| match not_now {
                NotNow::Expired => PrivateRefusal::Expired { time: time.0 },
                NotNow::Future => PrivateRefusal::Future { time: time.0 },
            })?;
        }
        let parsed = PrivatePayload::parse(payload)?;
        let place = (*author, parsed.domain());
        match self.sequences.get(&place) {
            Some(last) if sequence <= *last => {
                return Err(PrivateRefusal::Replayed { sequence, last: *last });
            }
            None if self.sequences.len() >= MAX_SEQUENCES => return Err(PrivateRefusal::Full),
            _ => {}
        }
        let author = VerifyingKey::from_bytes(*author).map_err(|_| PrivateRefusal::Author)?;
        if !authors.may_write(&author) {
            return Err(PrivateRefusal::Author);
        }
        PRIVATE_EVENT
            .verify(
                &author,
                self.network,
                &signed(sequence, time, payload),
                &Signature::from_bytes(*signature),
            )
            .map_err(|_| PrivateRefusal::Author)?;
        Ok(PrivateEvent { author, sequence, time, payload: parsed, commitment: Digest::of(bytes) })
    }

    /// Records that a checked event was accepted: its sequence, and those before it, are used.
    pub fn note(&mut self, event: &PrivateEvent) {
        let last = self.sequences.entry((*event.author.as_bytes(), event.payload.domain())).or_default();
        *last = event.sequence.max(*last);
    }
}

/// Signs a payload if it passes the checks. Sequences begin at 1.
pub fn sign_private(
    key: &SigningKey,
    network: NetworkId,
    sequence: u64,
    time: UnixSeconds,
    payload: &[u8],
) -> Result<Vec<u8>, PrivateRefusal> {
    PrivatePayload::parse(payload)?;
    let signature = PRIVATE_EVENT.sign(key, network, &signed(sequence, time, payload));
    let author = key.verifying_key();
    Ok([
        author.as_bytes().as_slice(),
        &sequence.to_be_bytes(),
        &time.0.to_be_bytes(),
        &signature.to_bytes(),
        payload,
    ]
    .concat())
}

/// Returns the payload of mail, ready to be signed. With a salt, which must be random, the event asks to be
/// ordered.
#[must_use]
pub fn mail_payload(recipient: &VerifyingKey, ciphertext: &[u8], salt: Option<&Digest>) -> Vec<u8> {
    let mut payload = serde_json::json!({
        "kind": "mail",
        "recipient": HEXLOWER.encode(recipient.as_bytes()),
        "ciphertext": BASE64.encode(ciphertext),
        "transport_lock": "private_strong",
    });
    if let Some(salt) = salt {
        payload["salt"] = salt.to_string().into();
    }
    payload.to_string().into_bytes()
}

type Split<'a> = (&'a [u8; 32], u64, UnixSeconds, &'a [u8; 64], &'a [u8]);

fn split(bytes: &[u8]) -> Option<Split<'_>> {
    let (author, rest) = bytes.split_first_chunk::<32>()?;
    let (sequence, rest) = rest.split_first_chunk::<8>()?;
    let (time, rest) = rest.split_first_chunk::<4>()?;
    let (signature, payload) = rest.split_first_chunk::<64>()?;
    let time = UnixSeconds(u32::from_be_bytes(*time));
    Some((author, u64::from_be_bytes(*sequence), time, signature, payload))
}

fn signed(sequence: u64, time: UnixSeconds, payload: &[u8]) -> Vec<u8> {
    [sequence.to_be_bytes().as_slice(), &time.0.to_be_bytes(), payload].concat()
}

#[cfg(test)]
mod tests;
