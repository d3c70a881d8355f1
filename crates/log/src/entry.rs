//! Entries, which are the leaves of a Jurat log. Each has exactly one encoding.
//!
//! ```text
//! entry       = version(1) = 1 || kind(1) || body          at most 65 535 bytes
//! kind        = 1 attestation
//!               2 registry operation
//!               3 private commitment
//!               4 council change
//!               5 ordered time
//!               6 decision to erase an entry
//!               7 standing of a key or a federation
//!               0x81, 0x82: an attestation or operation that was refused at execution
//! attestation = name length(1) || attestor's key name
//!            || key type(1) = 0x01 || public key(32) || signature(64)
//!            || payload type length(1) || payload type
//!            || payload, which is the rest
//! operation   = 1 to 65 533 bytes that only the registry understands
//! commitment  = digest of a sealed event(32) || tag(32)
//! change      = 1 to 16 384 bytes that only the council's members understand
//! time        = sequence (u64) || milliseconds since the Unix epoch (u64), big-endian
//! ```
//!
//! Names and payload types are UTF-8 of 1 to 255 bytes without control characters; a name also has no space
//! and no `+`. The signature is Ed25519 over DSSE's pre-authentication encoding of payload type and payload.
//! A decoded entry is encoded again to the same bytes, so an entry is found by its leaf hash and can't be in
//! the log twice in two spellings.
//!
//! An entry that is ordered and then refused is logged too, with the highest bit of its kind set. This
//! prevents anyone from having it ordered again, gives it a different leaf from an entry that counts, and
//! lets readers of the log judge it as the council did.

use alloc::{borrow::Cow, vec::Vec};

use jurat_crypto::{Digest, KeyCache, KeyError, KeyName, KeyNameError, Signature, SignatureType, Vkey};

use crate::{
    Attestation, AttestationError, AttestationView, Erasure, MAX_ENTRY_BYTES, StandingEntry, UnixMillis,
    leaf_hash,
};

const VERSION: u8 = 1;
const ATTESTATION: u8 = 1;
const REGISTRY_OPERATION: u8 = 2;
const PRIVATE_COMMITMENT: u8 = 3;
const COUNCIL_CHANGE: u8 = 4;
const ORDERED_TIME: u8 = 5;
const ERASURE: u8 = 6;
const STANDING: u8 = 7;
/// Bit set in the kind of a refused entry.
const REFUSED: u8 = 0x80;
const REFUSED_ATTESTATION: u8 = ATTESTATION | REFUSED;
const REFUSED_OPERATION: u8 = REGISTRY_OPERATION | REFUSED;

/// Maximum size of a registry operation with its signatures, in bytes: an entry without its version and kind.
pub const MAX_OPERATION_ENTRY_BYTES: usize = MAX_ENTRY_BYTES - 2;

/// Maximum size of a council change, in bytes: room for a new member and for signatures by 100 members.
pub const MAX_COUNCIL_CHANGE_BYTES: usize = 16_384;

/// Maximum size of a name or payload type, in bytes. Its length is stored in one byte.
pub(crate) const MAX_NAMED_BYTES: usize = 255;
/// Size of an attestation's entry without name, payload type and payload, in bytes.
pub(crate) const ATTESTATION_OVERHEAD: usize = 2 + 1 + 1 + 32 + 64 + 1;

/// One leaf of the log.
///
/// The enum is exhaustive on purpose: code that replays a log must not skip a new kind without knowing it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Entry {
    /// A signed statement.
    Attestation(Attestation),
    /// An operation that the registry accepted.
    RegistryOperation(OpaqueOperation),
    /// A commitment to a sealed event.
    PrivateCommitment(PrivateCommitment),
    /// A change of the council that keeps the log.
    CouncilChange(OpaqueChange),
    /// Time at which the following operations were ordered. The council appends it; clients can't submit one.
    OrderedTime(OrderedTime),
    /// An entry that was ordered and then refused. It has no effect. The council creates it from the
    /// submitted entry; clients can't submit one.
    Refused(RefusedEntry),
    /// The council's decision to erase an earlier entry. Clients can't submit one.
    Erasure(Erasure),
    /// The council's record of a key's or a federation's standing. Clients can't submit one.
    Standing(StandingEntry),
}

/// An entry that was ordered and then refused.
#[expect(clippy::large_enum_variant, reason = "there are few of them")]
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RefusedEntry {
    /// An attestation whose attestor's key was out of use.
    Attestation(Attestation),
    /// An operation that the registry did not allow.
    RegistryOperation(OpaqueOperation),
}

/// The bytes of a registry operation with its signatures. Only the registry interprets them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OpaqueOperation(Vec<u8>);

/// Proof that a private event exists. It reveals neither the content nor the author or the recipient. The
/// sealed event travels and is stored outside the log; the entry stays provable even if the event is deleted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PrivateCommitment {
    /// Digest of the sealed event. The event contains a salt or other randomness, so nobody without the event
    /// can guess its content from the digest.
    pub commitment: Digest,
    /// Tag by which the holders of a shared secret recognise the commitment. It looks random to everyone
    /// else, and is random for events that need no tag.
    pub tag: Digest,
}

impl PrivateCommitment {
    /// Decodes a private commitment; returns `None` for other entries without parsing them further.
    #[must_use]
    pub fn of_entry(entry: &[u8]) -> Option<Self> {
        let body = entry.strip_prefix(&[VERSION, PRIVATE_COMMITMENT])?;
        decode_commitment(body).ok()
    }
}

/// Sequence and time of an ordered batch. It precedes the batch's entries if one of them is a registry
/// operation, so that the registry can be replayed from the log alone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OrderedTime {
    /// Consensus sequence of the batch.
    pub sequence: u64,
    /// Time at which the batch was ordered.
    pub time: UnixMillis,
}

/// The bytes of a council change. Only the council that executes them interprets them and checks their
/// signatures.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OpaqueChange(Vec<u8>);

/// An error decoding or building an entry.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EntryError {
    /// The entry is longer than [`MAX_ENTRY_BYTES`].
    #[error("an entry has at most {MAX_ENTRY_BYTES} bytes, this one has {0}")]
    TooLong(usize),
    /// The entry ends within a part.
    #[error("the entry ends within its {0}")]
    Truncated(&'static str),
    /// This program does not know the version.
    #[error("the entry has version {0}; this program knows version 1")]
    Version(u8),
    /// The kind is not defined.
    #[error("no entry has kind {0}")]
    Kind(u8),
    /// A part is not UTF-8.
    #[error("the {0} is not UTF-8")]
    NotUtf8(&'static str),
    /// The attestor's name is not a valid key name.
    #[error(transparent)]
    Name(#[from] KeyNameError),
    /// The key type is not 0x01.
    #[error("an attestor's key has type 0x01, not {0:#04x}")]
    KeyType(u8),
    /// The attestor's public key is not valid.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The parts don't make an attestation.
    #[error(transparent)]
    Attestation(#[from] AttestationError),
    /// A council change is empty or longer than [`MAX_COUNCIL_CHANGE_BYTES`].
    #[error("a council change has 1 to {MAX_COUNCIL_CHANGE_BYTES} bytes, this one has {0}")]
    ChangeLength(usize),
    /// A registry operation is empty or longer than [`MAX_OPERATION_ENTRY_BYTES`].
    #[error(
        "a registry operation with its signatures has 1 to {MAX_OPERATION_ENTRY_BYTES} bytes, this one has {0}"
    )]
    OperationLength(usize),
    /// A private commitment has bytes besides its commitment and tag.
    #[error("{0} bytes follow the private commitment")]
    AfterCommitment(usize),
    /// An ordered time has bytes besides its sequence and time.
    #[error("{0} bytes follow the ordered time")]
    AfterTime(usize),
    /// A decision to erase an entry is malformed.
    #[error("the decision to erase an entry is malformed")]
    Erasure,
    /// A record of standing is cut short, or its subject is not a reserved one.
    #[error("the record of standing is malformed")]
    Standing,
}

impl OpaqueOperation {
    /// Wraps 1 to [`MAX_OPERATION_ENTRY_BYTES`] bytes.
    pub fn new(bytes: Vec<u8>) -> Result<Self, EntryError> {
        match bytes.len() {
            1..=MAX_OPERATION_ENTRY_BYTES => Ok(Self(bytes)),
            length => Err(EntryError::OperationLength(length)),
        }
    }

    /// The operation's bytes.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl OpaqueChange {
    /// Wraps 1 to [`MAX_COUNCIL_CHANGE_BYTES`] bytes.
    pub fn new(bytes: Vec<u8>) -> Result<Self, EntryError> {
        match bytes.len() {
            1..=MAX_COUNCIL_CHANGE_BYTES => Ok(Self(bytes)),
            length => Err(EntryError::ChangeLength(length)),
        }
    }

    /// The change's bytes.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl RefusedEntry {
    /// Returns the entry as it was submitted.
    #[must_use]
    pub fn submitted(self) -> Entry {
        match self {
            Self::Attestation(attestation) => Entry::Attestation(attestation),
            Self::RegistryOperation(operation) => Entry::RegistryOperation(operation),
        }
    }
}

impl Entry {
    /// Encodes the entry in at most [`MAX_ENTRY_BYTES`] bytes.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Attestation(attestation) => encode_attestation(attestation),
            Self::RegistryOperation(operation) => [&[VERSION, REGISTRY_OPERATION], &*operation.0].concat(),
            Self::PrivateCommitment(PrivateCommitment { commitment, tag }) => {
                [&[VERSION, PRIVATE_COMMITMENT][..], commitment.as_bytes(), tag.as_bytes()].concat()
            }
            Self::CouncilChange(change) => [&[VERSION, COUNCIL_CHANGE], &*change.0].concat(),
            Self::OrderedTime(OrderedTime { sequence, time }) => {
                [&[VERSION, ORDERED_TIME][..], &sequence.to_be_bytes(), &time.0.to_be_bytes()].concat()
            }
            Self::Refused(RefusedEntry::Attestation(attestation)) => {
                refused_form(encode_attestation(attestation))
            }
            Self::Refused(RefusedEntry::RegistryOperation(operation)) => {
                [&[VERSION, REFUSED_OPERATION], &*operation.0].concat()
            }
            Self::Erasure(erasure) => erasure.encode(),
            Self::Standing(standing) => standing.encode(),
        }
    }

    /// Decodes an entry without verifying any signature.
    pub fn decode(bytes: &[u8]) -> Result<Self, EntryError> {
        Self::decode_with(bytes, &mut KeyCache::new())
    }

    /// Like [`decode`](Self::decode), and faster if the attestor's key is in the cache.
    pub fn decode_with(bytes: &[u8], keys: &mut KeyCache) -> Result<Self, EntryError> {
        if bytes.len() > MAX_ENTRY_BYTES {
            return Err(EntryError::TooLong(bytes.len()));
        }
        let mut rest = bytes;
        let [version, kind] = *take::<2>(&mut rest, "header")?;
        if version != VERSION {
            return Err(EntryError::Version(version));
        }
        match kind {
            ATTESTATION => decode_attestation(rest, keys).map(Self::Attestation),
            REGISTRY_OPERATION => OpaqueOperation::new(rest.to_vec()).map(Self::RegistryOperation),
            PRIVATE_COMMITMENT => decode_commitment(rest).map(Self::PrivateCommitment),
            COUNCIL_CHANGE => OpaqueChange::new(rest.to_vec()).map(Self::CouncilChange),
            ORDERED_TIME => decode_time(rest).map(Self::OrderedTime),
            ERASURE => Erasure::decode(bytes).map(Self::Erasure).ok_or(EntryError::Erasure),
            STANDING => StandingEntry::decode(bytes).map(Self::Standing).ok_or(EntryError::Standing),
            REFUSED_ATTESTATION => decode_attestation(rest, keys)
                .map(|attestation| Self::Refused(RefusedEntry::Attestation(attestation))),
            REFUSED_OPERATION => OpaqueOperation::new(rest.to_vec())
                .map(|operation| Self::Refused(RefusedEntry::RegistryOperation(operation))),
            kind => Err(EntryError::Kind(kind)),
        }
    }

    /// Hash of the entry as a leaf of the tree.
    #[must_use]
    pub fn leaf_hash(&self) -> Digest {
        leaf_hash(&self.encode())
    }
}

/// Returns true if the bytes begin like an attestation that was not refused.
#[must_use]
pub fn is_attestation(entry: &[u8]) -> bool {
    matches!(entry, [VERSION, ATTESTATION, ..])
}

/// Returns true if the bytes are those of a refused entry.
#[must_use]
pub fn is_refused(entry: &[u8]) -> bool {
    matches!(entry, [VERSION, REFUSED_ATTESTATION | REFUSED_OPERATION, ..])
}

/// Converts the bytes of a submitted attestation or operation to those logged after a refusal. Returns all
/// other entries unchanged.
#[must_use]
pub fn refused_form(mut entry: Vec<u8>) -> Vec<u8> {
    if let [VERSION, kind @ (ATTESTATION | REGISTRY_OPERATION), ..] = &mut *entry {
        *kind |= REFUSED;
    }
    entry
}

/// Converts the bytes of a logged entry, refused or not, to those that were submitted. The leaf hash of the
/// submitted bytes identifies an entry both before and after it is logged.
#[must_use]
pub fn submitted_form(entry: &[u8]) -> Cow<'_, [u8]> {
    if !is_refused(entry) {
        return Cow::Borrowed(entry);
    }
    let mut bytes = entry.to_vec();
    if let Some(kind) = bytes.get_mut(1) {
        *kind &= !REFUSED;
    }
    Cow::Owned(bytes)
}

impl<'a> AttestationView<'a> {
    /// Reads an entry that [`Entry::decode`] would return as an [`Entry::Attestation`]. Returns `None` for all other
    /// bytes.
    pub fn of_entry(entry: &'a [u8], keys: &'a mut KeyCache) -> Option<Self> {
        view_attestation(entry.strip_prefix(&[VERSION, ATTESTATION])?, keys).ok()
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        encode_parts(self.attestor(), self.payload_type, self.payload, &self.signature)
    }
}

fn encode_attestation(attestation: &Attestation) -> Vec<u8> {
    encode_parts(
        attestation.attestor(),
        attestation.payload_type(),
        attestation.payload(),
        attestation.signature(),
    )
}

fn encode_parts(attestor: &Vkey, payload_type: &str, payload: &[u8], signature: &Signature) -> Vec<u8> {
    let named = attestor.name().as_str().len() + payload_type.len();
    let mut bytes = Vec::with_capacity(ATTESTATION_OVERHEAD + named + payload.len());
    bytes.extend([VERSION, ATTESTATION]);
    push_short(&mut bytes, attestor.name().as_str());
    bytes.push(attestor.kind().byte());
    bytes.extend_from_slice(attestor.key().as_bytes());
    bytes.extend_from_slice(&signature.to_bytes());
    push_short(&mut bytes, payload_type);
    bytes.extend_from_slice(payload);
    bytes
}

fn decode_attestation(rest: &[u8], keys: &mut KeyCache) -> Result<Attestation, EntryError> {
    Ok(view_attestation(rest, keys)?.to_attestation()?)
}

fn view_attestation<'a>(
    mut rest: &'a [u8],
    keys: &'a mut KeyCache,
) -> Result<AttestationView<'a>, EntryError> {
    let name = take_short(&mut rest, "attestor's name")?;
    KeyName::check(name)?;
    let [key_type] = *take::<1>(&mut rest, "key type")?;
    if key_type != SignatureType::Ed25519.byte() {
        return Err(EntryError::KeyType(key_type));
    }
    let attestor = keys.named::<EntryError>(name, SignatureType::Ed25519, *take(&mut rest, "key")?)?;
    let signature = Signature::from_bytes(*take(&mut rest, "signature")?);
    let payload_type = take_short(&mut rest, "payload type")?;
    Ok(AttestationView::new(attestor, payload_type, rest, signature)?)
}

fn decode_commitment(mut rest: &[u8]) -> Result<PrivateCommitment, EntryError> {
    let commitment = Digest::from_bytes(*take(&mut rest, "commitment")?);
    let tag = Digest::from_bytes(*take(&mut rest, "tag")?);
    match rest.len() {
        0 => Ok(PrivateCommitment { commitment, tag }),
        trailing => Err(EntryError::AfterCommitment(trailing)),
    }
}

fn decode_time(mut rest: &[u8]) -> Result<OrderedTime, EntryError> {
    let sequence = u64::from_be_bytes(*take(&mut rest, "sequence")?);
    let time = UnixMillis(u64::from_be_bytes(*take(&mut rest, "time")?));
    match rest.len() {
        0 => Ok(OrderedTime { sequence, time }),
        trailing => Err(EntryError::AfterTime(trailing)),
    }
}

fn take<'a, const N: usize>(rest: &mut &'a [u8], part: &'static str) -> Result<&'a [u8; N], EntryError> {
    let (taken, after) = rest.split_first_chunk().ok_or(EntryError::Truncated(part))?;
    *rest = after;
    Ok(taken)
}

fn take_short<'a>(rest: &mut &'a [u8], part: &'static str) -> Result<&'a str, EntryError> {
    let [length] = *take::<1>(rest, part)?;
    let (taken, after) = rest.split_at_checked(usize::from(length)).ok_or(EntryError::Truncated(part))?;
    *rest = after;
    str::from_utf8(taken).map_err(|_| EntryError::NotUtf8(part))
}

#[expect(clippy::cast_possible_truncation, reason = "names and payload types have at most 255 bytes")]
fn push_short(bytes: &mut Vec<u8>, text: &str) {
    bytes.push(text.len() as u8);
    bytes.extend_from_slice(text.as_bytes());
}
