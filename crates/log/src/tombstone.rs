//! Tombstones: the facts about an entry from which a log's state follows, without any text of its writer.

use alloc::vec::Vec;

use jurat_crypto::{ByteReader, Digest};

use crate::{
    Entry, LeafIndex, SearchTerm, attribution::WITHDRAWAL_TYPE, is_attestation, is_refused, leaf_hash,
    subject_node::subject_key, submitted_form, validate_attestation,
};

/// Maximum number of entries that one proposal erases. Members read each of them while they execute it.
pub const MAX_TOMBSTONES: usize = 64;

/// Maximum number of keys in a tombstone. An entry spells each subject in 64 hex digits, so none has more.
const MAX_KEYS: usize = 1024;

/// The facts that remain of an entry.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Tombstone {
    /// Index of the entry.
    pub index: LeafIndex,
    /// The entry's version and kind.
    header: [u8; 2],
    /// Length of the entry, in bytes.
    pub length: u16,
    /// Hash of the entry in the tree.
    pub leaf_hash: Digest,
    /// Leaf hash of the entry as it was submitted.
    pub name: Digest,
    /// Public key of the attestor; zeros for other kinds.
    pub signer: [u8; 32],
    /// Digest of the attestor's vkey; zeros for other kinds.
    attestor: [u8; 32],
    /// The entry's keys in the subject map, ascending. Subjects themselves are bytes that the writer chose.
    keys: Vec<Digest>,
}

impl Tombstone {
    /// Describes a logged entry. Returns `None` if it is too long for a log.
    #[must_use]
    pub fn of(index: LeafIndex, entry: &[u8]) -> Option<Self> {
        let submitted = submitted_form(entry);
        let mut tombstone = Self {
            index,
            header: entry.first_chunk().copied().unwrap_or_default(),
            length: entry.len().try_into().ok()?,
            leaf_hash: leaf_hash(entry),
            name: leaf_hash(&submitted),
            signer: [0; 32],
            attestor: [0; 32],
            keys: Vec::new(),
        };

        if let Ok(Entry::Attestation(attestation)) = Entry::decode(&submitted) {
            let [_kind, attestor @ ..] = SearchTerm::attestor(attestation.attestor()).to_bytes();
            tombstone.signer = *attestation.attestor().key().as_bytes();
            tombstone.attestor = attestor;
        }
        for term in SearchTerm::of_entry(entry) {
            if let SearchTerm::Subject(subject) = term {
                tombstone.keys.push(subject_key(&subject));
            }
        }
        tombstone.keys.sort_unstable();
        Some(tombstone)
    }

    /// Returns true if the entry was an attestation that took effect.
    #[must_use]
    pub fn is_attestation(&self) -> bool {
        is_attestation(&self.header)
    }

    /// Returns true if the entry was logged as refused.
    #[must_use]
    pub fn is_refused(&self) -> bool {
        is_refused(&self.header)
    }

    /// Returns the term under which the entry is listed among its attestor's.
    #[must_use]
    pub fn attestor(&self) -> Option<SearchTerm> {
        self.is_attestation().then_some(SearchTerm::Attestor(Digest::from_bytes(self.attestor)))
    }

    /// The entry's keys in the subject map.
    #[must_use]
    pub fn keys(&self) -> &[Digest] {
        &self.keys
    }

    /// Returns the key of a subject in the subject map.
    #[must_use]
    pub fn key_of(subject: &Digest) -> Digest {
        subject_key(subject)
    }

    /// Returns true if a search for this term would find the entry.
    #[must_use]
    pub fn has(&self, term: SearchTerm) -> bool {
        match term {
            SearchTerm::Subject(subject) => self.keys.contains(&subject_key(&subject)),
            SearchTerm::Attestor(_) => self.attestor() == Some(term),
        }
    }

    /// Encodes the tombstone. The payload of a proposal is several of them in a row.
    #[must_use]
    #[expect(clippy::cast_possible_truncation, reason = "a tombstone has at most `MAX_KEYS` keys")]
    pub fn encode(&self) -> Vec<u8> {
        let fields: [&[u8]; 8] = [
            &self.index.value().to_be_bytes(),
            &self.header,
            &self.length.to_be_bytes(),
            self.leaf_hash.as_bytes(),
            self.name.as_bytes(),
            &self.signer,
            &self.attestor,
            &(self.keys.len() as u16).to_be_bytes(),
        ];
        let mut bytes = fields.concat();
        bytes.extend(self.keys.iter().flat_map(Digest::as_bytes));
        bytes
    }

    /// Decodes the payload of a proposal: 1 to [`MAX_TOMBSTONES`] tombstones, by ascending index.
    #[must_use]
    pub fn decode_all(payload: &[u8]) -> Option<Vec<Self>> {
        let mut reader = ByteReader(payload);
        let mut all = alloc::vec![Self::read(&mut reader)?];
        while reader.end().is_none() && all.len() < MAX_TOMBSTONES {
            all.push(Self::read(&mut reader)?);
        }
        reader.end()?;
        all.is_sorted_by(|one, next| one.index < next.index).then_some(all)
    }

    pub(crate) fn read(reader: &mut ByteReader<'_>) -> Option<Self> {
        Some(Self {
            index: LeafIndex::new(reader.u64()?).ok()?,
            header: *reader.array()?,
            length: reader.u16()?,
            leaf_hash: Digest::from_bytes(*reader.array()?),
            name: Digest::from_bytes(*reader.array()?),
            signer: *reader.array()?,
            attestor: *reader.array()?,
            keys: read_keys(reader)?,
        })
    }
}

fn read_keys(reader: &mut ByteReader<'_>) -> Option<Vec<Digest>> {
    let count = reader.u16().map(usize::from).filter(|count| *count <= MAX_KEYS)?;
    Some(reader.bytes(32 * count)?.as_chunks().0.iter().copied().map(Digest::from_bytes).collect())
}

/// Returns true if a council may erase this entry. Without a withdrawal or an operation, verdicts would change.
///
/// A withdrawal that counts for nothing stays too, since its statement may be logged later.
#[must_use]
pub fn is_erasable(entry: &[u8]) -> bool {
    match Entry::decode(entry) {
        Ok(Entry::Attestation(attestation)) => validate_attestation(&attestation)
            .is_ok_and(|statement| statement.predicate_type() != WITHDRAWAL_TYPE),
        decoded => matches!(decoded, Ok(Entry::Refused(_))),
    }
}
