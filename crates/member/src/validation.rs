//! Checks of entries before they are held, proposed or executed. All members make the same ones.

use std::sync::Arc;

use jurat_crypto::{Digest, KeyCache, NetworkId, SignatureBatch, verify_together};
use jurat_log::{
    AttestationView, Entry, EntryError, OrderedTime, PrivateCommitment, Redaction, SearchTerm,
    StatementError, StatementOutline, Tombstone, UnixMillis,
};
use jurat_trust::{CheckedOperation, KeyBytes, SignedOperation};
use rand_core::CryptoRng;

use jurat_codec::EntryBytes;
use jurat_council::{CouncilChange, LayoutError};

/// An entry that passed every check. It can only come from [`check_entries`] or from this node's own journal.
#[derive(Clone, Debug)]
pub struct CheckedEntry {
    leaf: Digest,
    bytes: EntryBytes,
    terms: Arc<[SearchTerm]>,
    content: Content,
    /// The reason, if the log's indexes would not find the entry.
    unfindable: Option<Arc<StatementError>>,
    /// True if only a commit proof vouches for the entry.
    is_unverified: bool,
}

/// The part of an entry that its execution depends on.
#[derive(Clone, Debug)]
pub(super) enum Content {
    /// An attestation, with the attestor's key.
    Attestation(KeyBytes),
    Operation(Arc<CheckedOperation>),
    PrivateCommitment,
    CouncilChange,
    OrderedTime,
    /// A decision to erase an entry, or a record of standing, which members derive from an operation.
    Derived,
    /// An entry that the council erased after it was executed.
    Erased(Arc<Tombstone>),
}

impl PartialEq for CheckedEntry {
    fn eq(&self, other: &Self) -> bool {
        self.bytes == other.bytes
    }
}

impl Eq for CheckedEntry {}

impl CheckedEntry {
    /// Wraps an entry that was already checked, either by this node, whose journal contains it, or by a
    /// quorum, which has committed it. `leaf` is its leaf hash.
    pub(super) fn assume_checked(
        leaf: Digest,
        bytes: EntryBytes,
        network: NetworkId,
        keys: &mut KeyCache,
    ) -> Result<Self, EntryRefusal> {
        if let Some(Redaction { tombstone, .. }) = Redaction::decode(&bytes.0) {
            let terms = tombstone.attestor().into_iter().collect();
            return Ok(Self::new(tombstone.name, bytes, terms, Content::Erased(tombstone.into())));
        }
        read(leaf, bytes, network, keys, None)
    }

    /// Marks an entry that came with a decision, unless reading it was all that a check would do.
    pub(super) const fn unverified(mut self) -> Self {
        self.is_unverified = !self.is_commitment() && !self.is_council_change();
        self
    }

    /// Returns true if only a commit proof vouches for the entry's signatures, or for a stand-in.
    pub(super) const fn is_unverified(&self) -> bool {
        self.is_unverified
    }

    /// Creates the entry of a private commitment, which needs no checks.
    #[must_use]
    pub fn commitment(private: PrivateCommitment) -> Self {
        let bytes = EntryBytes(Entry::PrivateCommitment(private).encode().into());
        Self::new(jurat_log::leaf_hash(&bytes.0), bytes, Vec::new(), Content::PrivateCommitment)
    }

    /// Returns true if the entry is a private commitment.
    pub(super) const fn is_commitment(&self) -> bool {
        matches!(self.content, Content::PrivateCommitment)
    }

    /// Creates the entry with the time at which a batch was ordered. All members that execute the batch
    /// create the same entry.
    pub(super) fn ordered_time(sequence: u64, time: UnixMillis) -> Self {
        let bytes = EntryBytes(Entry::OrderedTime(OrderedTime { sequence, time }).encode().into());
        Self::new(jurat_log::leaf_hash(&bytes.0), bytes, Vec::new(), Content::OrderedTime)
    }

    /// Wraps a decision to erase an entry, or a record of standing.
    pub(super) fn derived(entry: Vec<u8>) -> Self {
        let (leaf, terms) = (jurat_log::leaf_hash(&entry), SearchTerm::of_entry(&entry));
        Self::new(leaf, EntryBytes(entry.into()), terms, Content::Derived)
    }

    /// Converts the entry to the form that is logged after a refusal. It keeps its leaf hash as submitted, by
    /// which it is found.
    pub(super) fn into_refused(self) -> Self {
        let bytes = EntryBytes(jurat_log::refused_form(self.bytes.0.to_vec()).into());
        Self { bytes, terms: Vec::new().into(), ..self }
    }

    fn new(leaf: Digest, bytes: EntryBytes, terms: Vec<SearchTerm>, content: Content) -> Self {
        Self { leaf, bytes, terms: terms.into(), content, unfindable: None, is_unverified: false }
    }

    /// Returns an error if the log's indexes would not find everything that the entry is about. Nodes refuse
    /// such entries from clients. Members accept them from each other, because they count under the
    /// registry's first rules.
    pub fn check_findable(&self) -> Result<(), StatementError> {
        self.unfindable.as_ref().map_or(Ok(()), |error| Err(StatementError::clone(error)))
    }

    /// Leaf hash of the entry as it was submitted, which identifies it everywhere.
    #[must_use]
    pub const fn leaf(&self) -> &Digest {
        &self.leaf
    }

    /// Returns true if the entry asks for a change of the council. This is cheaper than decoding the change.
    pub(super) const fn is_council_change(&self) -> bool {
        matches!(self.content, Content::CouncilChange)
    }

    /// Returns the change of the council that the entry asks for, if it is such an entry.
    #[must_use]
    pub fn council_change(&self) -> Option<CouncilChange> {
        if !self.is_council_change() {
            return None;
        }
        match Entry::decode(&self.bytes.0) {
            Ok(Entry::CouncilChange(change)) => CouncilChange::decode(change.as_bytes()).ok(),
            _ => None,
        }
    }

    pub(super) const fn content(&self) -> &Content {
        &self.content
    }

    /// The encoded entry. After a refusal, this is the form that is logged.
    #[must_use]
    pub const fn bytes(&self) -> &EntryBytes {
        &self.bytes
    }

    /// Terms by which the entry can be searched for.
    #[must_use]
    pub const fn terms(&self) -> &Arc<[SearchTerm]> {
        &self.terms
    }

    /// Returns the [leaf hash](Self::leaf), the [bytes](Self::bytes) and the [terms](Self::terms).
    #[must_use]
    #[inline]
    pub fn into_parts(self) -> (Digest, EntryBytes, Arc<[SearchTerm]>) {
        (self.leaf, self.bytes, self.terms)
    }
}

/// Reasons for which an entry is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EntryRefusal {
    /// The bytes are not a canonical entry.
    #[error(transparent)]
    Entry(#[from] EntryError),
    /// The attestation's statement is invalid.
    #[error(transparent)]
    Statement(#[from] jurat_log::StatementError),
    /// The attestor's signature is invalid.
    #[error("the attestor's signature does not verify")]
    Signature,
    /// The bytes are not a registry operation. Whether the operation is allowed is only judged when it is
    /// executed.
    #[error("not a registry operation: {0}")]
    Operation(#[from] jurat_trust::DecodeError),
    /// A signature on a registry operation is invalid.
    #[error("the signature by key {0} does not verify for this operation and network")]
    OperationSignature(KeyBytes),
    /// The bytes are not a council change. Whether the change is allowed is only judged when it is executed.
    #[error("not a council change: {0}")]
    Change(#[from] LayoutError),
    /// The entry is an ordered time or a refused entry, which clients can't submit.
    #[error("ordered times and refused entries are written by the council and can't be submitted")]
    MadeInOrder,
}

/// The signatures of attestations, which are verified together.
struct Signatures {
    batch: SignatureBatch,
    /// Space for the message of an attestation.
    message: Vec<u8>,
}

/// Verifies an operation's signatures one by one, up to the first invalid one. They carry authority, so they never go
/// to the arithmetic in vector lanes.
fn verify_operation(operation: &SignedOperation, network: NetworkId) -> Result<(), EntryRefusal> {
    let message = operation.checks(network).message;
    let signatures = operation
        .signatures()
        .iter()
        .filter(|signed| signed.key.verify(&message, &signed.signature).is_err());
    let federation = &operation.operation().federation;
    let requests = operation.requests().iter().filter(|request| request.verify(network, federation).is_err());
    let forged = signatures.map(|signed| &signed.key).chain(requests.map(|request| &request.key)).next();
    forged.map_or(Ok(()), |key| Err(EntryRefusal::OperationSignature(key.into())))
}

/// Returns the leaf hash of an entry with an invalid signature, if there is one. Entries that can't be read have none.
pub(super) fn find_forgery(entries: &[(Digest, EntryBytes)], network: NetworkId) -> Option<Digest> {
    let (mut keys, mut leaves, mut signed) = (KeyCache::new(), Vec::new(), Vec::new());
    for (leaf, entry) in entries {
        match Entry::decode_with(&entry.0, &mut keys) {
            Ok(Entry::Attestation(attestation)) => {
                leaves.push(*leaf);
                signed.push((
                    *attestation.attestor().key(),
                    attestation.signed_message(),
                    *attestation.signature(),
                ));
            }
            Ok(Entry::RegistryOperation(operation)) => {
                let operation = SignedOperation::decode(operation.as_bytes());
                if operation.is_ok_and(|operation| verify_operation(&operation, network).is_err()) {
                    return Some(*leaf);
                }
            }
            _ => {}
        }
    }
    if signed.is_empty() || verify_together(&signed).is_ok() {
        return None;
    }
    let forged = signed.iter().position(|(key, message, signature)| key.verify(message, signature).is_err());
    forged.map(|place| leaves[place])
}

/// Checks an entry, and adds its attestor's signature to `signatures`. Without these, all signatures are trusted. A
/// private commitment has none, and those of a council change are verified when it is executed.
fn read(
    leaf: Digest,
    bytes: EntryBytes,
    network: NetworkId,
    keys: &mut KeyCache,
    signatures: Option<&mut Signatures>,
) -> Result<CheckedEntry, EntryRefusal> {
    if let Some(attestation) = AttestationView::of_entry(&bytes.0, keys)
        && let Some(terms) = attestation.terms_if_composed()
    {
        let key = attestation.attestor().key();
        if let Some(signatures) = signatures {
            attestation.write_signed_message(&mut signatures.message);
            signatures.batch.push(key, &signatures.message, attestation.signature());
        }
        let content = Content::Attestation(key.into());
        return Ok(CheckedEntry::new(leaf, bytes, terms, content));
    }
    let content = match Entry::decode_with(&bytes.0, keys)? {
        Entry::Attestation(attestation) => {
            let StatementOutline { terms, findable } = StatementOutline::of(&attestation)?;
            let key = attestation.attestor().key();
            if let Some(Signatures { batch, .. }) = signatures {
                batch.push(key, &attestation.signed_message(), attestation.signature());
            }
            let entry = CheckedEntry::new(leaf, bytes, terms, Content::Attestation(key.into()));
            return Ok(CheckedEntry { unfindable: findable.err().map(Arc::new), ..entry });
        }
        Entry::RegistryOperation(operation) => {
            let operation = SignedOperation::decode(operation.as_bytes())?;
            if signatures.is_some() {
                verify_operation(&operation, network)?;
            }
            Content::Operation(Arc::new(operation.assume_checked_with_requests(network).logged_as(leaf)))
        }
        Entry::PrivateCommitment(private) => return Ok(CheckedEntry::commitment(private)),
        Entry::CouncilChange(change) => {
            CouncilChange::decode(change.as_bytes())?;
            Content::CouncilChange
        }
        Entry::OrderedTime(_) | Entry::Refused(_) | Entry::Erasure(_) | Entry::Standing(_) => {
            return Err(EntryRefusal::MadeInOrder);
        }
    };
    Ok(CheckedEntry::new(leaf, bytes, Vec::new(), content))
}

/// Checks entries of a network's log and verifies their signatures as one batch. `rng` must meet the
/// requirements of [`SignatureBatch::verify`].
/// `keys` caches the attestors' keys from one call to the next.
pub fn check_entries(
    entries: Vec<EntryBytes>,
    network: NetworkId,
    rng: impl CryptoRng,
    keys: &mut KeyCache,
) -> Vec<Result<CheckedEntry, EntryRefusal>> {
    let mut signatures =
        Signatures { batch: SignatureBatch::with_capacity(entries.len()), message: Vec::new() };
    // The place of the entry that each signature belongs to.
    let mut places = Vec::with_capacity(entries.len());
    let add = |(place, (leaf, bytes))| {
        let verdict = read(leaf, bytes, network, keys, Some(&mut signatures));
        places.resize(signatures.batch.len(), place);
        verdict
    };
    let mut verdicts: Vec<_> =
        jurat_log::leaf_hashes(&entries).into_iter().zip(entries).enumerate().map(add).collect();
    for number in signatures.batch.find_invalid(rng) {
        verdicts[places[number]] = Err(EntryRefusal::Signature);
    }
    verdicts
}
