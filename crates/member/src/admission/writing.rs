//! The parts of an entry that admission reads. Reading them verifies nothing.

use std::sync::LazyLock;

use data_encoding::BASE64;
use jurat_crypto::SignatureType;
use jurat_log::{
    Attestation, Entry, Redaction, STATEMENT_PAYLOAD_TYPE, SearchTerm, Statement, Subject, WITHDRAWAL_TYPE,
    is_attestation, redaction::is_erasable, validate_attestation,
};
use jurat_trust::{Act, CheckedOperation, KeyBytes};
use memchr::memmem;

use super::{MAX_COMPARED, Search};
use crate::{CheckedEntry, validation::Content};
use jurat_codec::EntryBytes;

/// The predicates without free text, by type, as they are before the attestor is added.
const BARE_PREDICATES: [(&str, &str); 3] = [
    ("urn:jurat:attestation:v1", "{}"),
    ("urn:jurat:manifest:v1", "{}"),
    (WITHDRAWAL_TYPE, r#"{"reason":"-"}"#),
];
/// Maximum length of the key's name in an attestation without free text, in bytes.
const MAX_BARE_NAME_BYTES: usize = 64;
/// Size above which no statement is without free text, in bytes.
const MAX_BARE_PAYLOAD_BYTES: usize = 512;
/// Maximum size of a stranger's entry that can't be erased, in bytes. A withdrawal under the longest name fits.
pub(super) const MAX_LASTING_BYTES: usize = 1024;

static ATTESTOR_FIELD: LazyLock<memmem::Finder<'static>> =
    LazyLock::new(|| memmem::Finder::new(r#""attestor":""#));

/// An entry, as far as its payer depends on it.
pub(crate) enum Writing<'a> {
    Attestation(Envelope<'a>),
    Operation(&'a CheckedOperation),
    Commitment,
    /// An entry that only a quorum can bring about.
    ByCouncil,
}

impl<'a> Writing<'a> {
    pub(crate) fn of(entry: &'a CheckedEntry) -> Self {
        match entry.content() {
            Content::Operation(operation) => Self::Operation(operation),
            Content::PrivateCommitment => Self::Commitment,
            _ => Envelope::read(&entry.bytes().0).map_or(Self::ByCouncil, |envelope| {
                Self::Attestation(Envelope {
                    terms: Some(entry.terms()),
                    is_unfindable: entry.check_findable().is_err(),
                    ..envelope
                })
            }),
        }
    }

    /// Returns the number of bytes by which an entry that can't be erased exceeds [`MAX_LASTING_BYTES`]. An operation's
    /// signatures, new keys and evidence don't count: they are verified, so their writer can't choose them freely.
    pub(super) fn lasting_excess(&self) -> usize {
        let bytes = match self {
            Self::Attestation(envelope) if envelope.is_long_and_lasting() => envelope.entry.len(),
            Self::Operation(checked) => {
                let operation = checked.operation();
                operation.encode().len().saturating_sub(verified_bytes(&operation.act)) + checked.name_bytes()
            }
            _ => 0,
        };
        bytes.saturating_sub(MAX_LASTING_BYTES)
    }

    /// Returns true if the entry has no free text besides a short name for its key.
    pub(super) fn is_bare(&self) -> bool {
        match self {
            Self::Attestation(envelope) => {
                envelope.name.len() <= MAX_BARE_NAME_BYTES
                    && envelope.payload.len() <= MAX_BARE_PAYLOAD_BYTES
                    && envelope.bare_payload().is_some_and(|bare| bare == envelope.payload)
            }
            Self::Operation(operation) => operation.operation().as_self_revocation().is_some(),
            Self::Commitment | Self::ByCouncil => true,
        }
    }
}

/// Returns the size of an act's lists of new keys, or of its evidence.
fn verified_bytes(act: &Act) -> usize {
    let keys = match act {
        Act::Accuse { evidence } => return evidence.len(),
        Act::Register(new) => {
            new.teams.iter().map(|team| &team.keys).chain([&new.admin]).map(|set| set.keys().len()).sum()
        }
        Act::AddTeam(team) => team.keys.keys().len(),
        Act::ChangeKeys { add: keys, .. } | Act::AddAttestors { keys } => keys.len(),
        _ => 0,
    };
    keys * size_of::<KeyBytes>()
}

/// The relation between an envelope's name, which anyone can change, and its signed statement.
pub(super) enum Naming {
    Signed,
    /// The statement names this key differently.
    Contradicted,
    Unsigned,
}

/// An attestation's entry, split without decoding its key.
pub(crate) struct Envelope<'a> {
    entry: &'a [u8],
    name: &'a [u8],
    pub(super) key: KeyBytes,
    pub(super) signature: &'a [u8; 64],
    payload: &'a [u8],
    /// The entry's search terms, if they are known already.
    terms: Option<&'a [SearchTerm]>,
    /// True if a subject is known to lack its SHA-256 digest.
    pub(super) is_unfindable: bool,
}

/// Returns the key of a logged attestation, even of an erased one.
pub(super) fn signer_of(logged: &EntryBytes) -> Option<KeyBytes> {
    let erased = || Redaction::decode(&logged.0).map(|erased| KeyBytes(erased.tombstone.signer));
    Envelope::read(&logged.0).map(|envelope| envelope.key).or_else(erased)
}

impl<'a> Envelope<'a> {
    pub(super) fn read(entry: &'a [u8]) -> Option<Self> {
        let short = |bytes: &'a [u8]| {
            let (length, rest) = bytes.split_first()?;
            rest.split_at_checked(usize::from(*length))
        };
        let (name, rest) = short(entry.get(2..).filter(|_| is_attestation(entry))?)?;
        let ([_, key @ ..], rest) = rest.split_first_chunk::<33>()?;
        let (signature, rest) = rest.split_first_chunk()?;
        Some(Self {
            entry,
            name,
            key: KeyBytes(*key),
            signature,
            payload: short(rest)?.1,
            terms: None,
            is_unfindable: false,
        })
    }

    /// Returns the rest of the statement after the start of its first `attestor`, as Jurat writes that field.
    fn named(&self) -> Option<&[u8]> {
        self.payload.get(ATTESTOR_FIELD.find(self.payload)? + ATTESTOR_FIELD.needle().len()..)
    }

    /// Returns true if the statement plainly has the envelope's name. This is the usual case, and needs no parsing.
    pub(super) fn is_plainly_named(&self) -> bool {
        self.named()
            .and_then(|named| named.strip_prefix(self.name))
            .is_some_and(|rest| rest.starts_with(b"+"))
    }

    pub(super) fn naming(&self) -> Naming {
        if self.is_plainly_named() {
            return Naming::Signed;
        }

        let key = BASE64.encode(&[&[SignatureType::Ed25519.byte()][..], &self.key.0].concat());
        let named = self.named().and_then(|named| named.split(|byte| *byte == b'"').next());
        match named {
            // A name with escapes may be the envelope's in another spelling.
            Some(vkey) if vkey.ends_with(key.as_bytes()) && !vkey.contains(&b'\\') => Naming::Contradicted,
            _ => Naming::Unsigned,
        }
    }

    /// Returns the log's first entries about one of the statement's files. A copy of the envelope has the same files.
    pub(super) fn about_same_file(&self, search: Search<'_>) -> Vec<EntryBytes> {
        let first = match self.terms {
            Some(terms) => terms.first().copied(),
            None => SearchTerm::of_entry(self.entry).first().copied(),
        };
        first.map_or_default(|term| search(term, MAX_COMPARED))
    }

    /// Returns true if a logged entry about the same file may be this envelope. An erased one has lost its signature,
    /// so the same key under another name is enough.
    pub(super) fn may_repeat(&self, logged: &EntryBytes) -> bool {
        let Some(erased) = Redaction::decode(&logged.0) else {
            return Envelope::read(&logged.0).is_some_and(|logged| logged.signature == self.signature);
        };
        erased.tombstone.signer == self.key.0
            && self.decode().is_some_and(|own| !erased.tombstone.has(SearchTerm::attestor(own.attestor())))
    }

    /// Returns false for an invalid statement too, so that a later check names its fault.
    fn is_long_and_lasting(&self) -> bool {
        self.entry.len() > MAX_LASTING_BYTES
            && !is_erasable(self.entry)
            && self.decode().is_some_and(|attestation| validate_attestation(&attestation).is_ok())
    }

    fn decode(&self) -> Option<Attestation> {
        if let Ok(Entry::Attestation(attestation)) = Entry::decode(self.entry) {
            Some(attestation)
        } else {
            None
        }
    }

    /// Returns the statement as it would be with its first digest alone.
    fn bare_payload(&self) -> Option<Vec<u8>> {
        let attestation = self.decode().filter(|decoded| decoded.payload_type() == STATEMENT_PAYLOAD_TYPE)?;
        let statement = validate_attestation(&attestation).ok()?;
        let (kind, predicate) =
            BARE_PREDICATES.into_iter().find(|(kind, _)| *kind == statement.predicate_type())?;
        let subject = Subject::unnamed(&statement.subjects().first()?.sha256()?);
        Statement::compose(&[subject], kind, Some(predicate), attestation.attestor()).ok()
    }
}
