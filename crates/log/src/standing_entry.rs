//! Entries in which a council records the standing of a key or a federation.
//!
//! Each names a reserved subject, so anyone who has the entries arrives at the same subject map, without a registry.

use alloc::vec::Vec;

use jurat_crypto::{ByteReader, Digest};

const HEADER: [u8; 2] = [1, 7];
/// The start of every reserved subject. Finding a file with such a digest takes 2^64 attempts, and harms only that file.
const RESERVED: &[u8; 8] = b"standing";

/// An entry of kind 7. Members derive it from the registry; nobody can submit one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StandingEntry {
    /// The reserved subject by which the entry is found.
    pub subject: Digest,
    /// The entry's own index. A standing can return to an earlier one, and a log has no entry twice.
    pub index: u64,
    /// The record, which `jurat_trust::standing::Standing::decode` reads.
    pub record: Vec<u8>,
}

impl StandingEntry {
    /// Returns the reserved subject of an encoded topic.
    #[must_use]
    pub fn subject_of(topic: &[u8]) -> Digest {
        let mut subject = *Digest::of(topic).as_bytes();
        subject[..RESERVED.len()].copy_from_slice(RESERVED);
        Digest::from_bytes(subject)
    }

    /// Returns true if a subject is reserved for such entries.
    #[must_use]
    #[inline]
    pub fn reserves(subject: &Digest) -> bool {
        subject.as_bytes().starts_with(RESERVED)
    }

    /// Encodes the entry.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        [&HEADER[..], self.subject.as_bytes(), &self.index.to_be_bytes(), &self.record].concat()
    }

    /// Decodes an entry, if it is of this kind.
    #[must_use]
    pub fn decode(entry: &[u8]) -> Option<Self> {
        let mut reader = ByteReader(entry.strip_prefix(&HEADER)?);
        let subject = Some(Digest::from_bytes(*reader.array()?)).filter(Self::reserves)?;
        Some(Self { subject, index: reader.u64()?, record: reader.0.to_vec() })
    }
}
