//! Search terms of entries: the digests of attested files, and the attestor.

use alloc::{string::ToString, vec::Vec};

use jurat_crypto::{Digest, Vkey};

use crate::{Attestation, Entry, Statement, StatementOutline, Subject, redaction::Erasure};

/// A key for searching an index of entries.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum SearchTerm {
    /// An artifact, by the SHA-256 digest of its content.
    Subject(Digest),
    /// An attestor, by the SHA-256 digest of their vkey string.
    Attestor(Digest),
}

impl SearchTerm {
    /// Returns the term for everything that an attestor has attested.
    #[must_use]
    pub fn attestor(attestor: &Vkey) -> Self {
        Self::Attestor(Digest::of(attestor.to_string().as_bytes()))
    }

    /// Returns the terms of an attestation with this statement, sorted and without duplicates.
    #[must_use]
    pub fn of_attestation(attestation: &Attestation, statement: &Statement) -> Vec<Self> {
        let subjects = statement.subjects().iter().filter_map(Subject::sha256);
        let mut terms: Vec<Self> = subjects.map(Self::Subject).collect();
        terms.push(Self::attestor(attestation.attestor()));
        terms.sort_unstable();
        terms.dedup();
        terms
    }

    /// Returns the terms of an encoded entry; none unless it is an attestation, a decision to erase one, or a standing.
    #[must_use]
    pub fn of_entry(entry: &[u8]) -> Vec<Self> {
        match Entry::decode(entry) {
            Ok(Entry::Attestation(attestation)) => {
                StatementOutline::of(&attestation).map_or_default(|outline| outline.terms)
            }
            Ok(Entry::Standing(standing)) => [Self::Subject(standing.subject)].into(),
            Ok(Entry::Erasure(_)) => [Erasure::TERM].into(),
            _ => Vec::new(),
        }
    }

    /// Encodes the kind in one byte, 1 for subjects and 2 for attestors, and then the digest. The bytes sort
    /// like the type itself, for use in indexes.
    #[must_use]
    pub fn to_bytes(self) -> [u8; 33] {
        let (kind, digest) = match self {
            Self::Subject(digest) => (1, digest),
            Self::Attestor(digest) => (2, digest),
        };
        let mut bytes = [kind; 33];
        bytes[1..].copy_from_slice(digest.as_bytes());
        bytes
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use jurat_crypto::{KeyName, SignatureType, SigningKey};

    use super::*;
    use crate::{STATEMENT_PAYLOAD_TYPE, Subject};

    #[test]
    fn an_attestation_is_found_by_its_subjects_and_its_attestor() {
        let key = SigningKey::from_seed(&[1; 32]);
        let name = KeyName::new("ana").unwrap();
        let attestor = Vkey::new(name.clone(), SignatureType::Ed25519, key.verifying_key());
        let [one, two] = [Digest::of(b"one"), Digest::of(b"two")];
        let subjects = [&two, &one, &two].map(|digest| Subject::file("a file", digest));
        let payload = Statement::compose(&subjects, "https://example.com/p", None, &attestor).unwrap();
        let attestation = Attestation::sign(&key, name, STATEMENT_PAYLOAD_TYPE, payload).unwrap();
        let mut expected = vec![SearchTerm::Subject(one), SearchTerm::Subject(two)];
        expected.sort();
        expected.push(SearchTerm::attestor(&attestor));
        let entry = Entry::Attestation(attestation).encode();
        assert_eq!(SearchTerm::of_entry(&entry), expected);
        assert_eq!(SearchTerm::of_entry(&entry[1..]), []);
    }

    /// Attestors choose the digests of subjects, and must not be able to appear as someone else.
    #[test]
    fn a_subject_is_never_taken_for_an_attestor() {
        let digest = Digest::of(b"chosen");
        let [subject, attestor] = [SearchTerm::Subject(digest), SearchTerm::Attestor(digest)];
        assert_ne!(subject.to_bytes(), attestor.to_bytes());
        assert!(subject < attestor && subject.to_bytes() < attestor.to_bytes());
    }
}
