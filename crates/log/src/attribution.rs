//! Identifiers of keys and statements that ignore the attestor's name, which anyone can choose.

use alloc::{string::String, vec::Vec};

use data_encoding::HEXLOWER;
use jurat_crypto::{Digest, VerifyingKey};

use crate::{Attestation, is_attestation};

/// The predicate type of an attestation that withdraws another.
pub const WITHDRAWAL_TYPE: &str = "urn:jurat:withdrawal:v1";

const WITHDRAWAL_LABEL: &[u8] = b"jurat/v1/withdrawal\n";

/// Returns 128 bits of a key's digest, grouped for reading aloud. The 32 bits of a key id are easy to match.
#[must_use]
pub fn fingerprint(key: &VerifyingKey) -> String {
    let digest = Digest::of(key.as_bytes());
    let groups = digest.as_bytes().chunks(2).take(8).map(|group| HEXLOWER.encode(group));
    groups.collect::<Vec<_>>().join(" ")
}

/// Returns the subject of a withdrawal of this statement. Copies with another key name or signature share it.
#[must_use]
pub fn withdrawal_subject(attestation: &Attestation) -> Digest {
    let signed = Digest::of(&attestation.signed_message());
    Digest::of_parts(&[WITHDRAWAL_LABEL, attestation.attestor().key().as_bytes(), signed.as_bytes()])
}

/// Returns the public key and the payload of an encoded attestation, unchecked. Decoding the key as a curve point
/// would take most of the time of a search through a whole log.
#[must_use]
pub fn key_and_payload(entry: &[u8]) -> Option<(&[u8; 32], &[u8])> {
    let [_version, _kind, name_length, rest @ ..] = entry else { return None };
    let (_key_type, rest) = rest.get(usize::from(*name_length)..)?.split_first()?;
    let (key, rest) = rest.split_first_chunk::<32>()?;
    let (_signature, rest) = rest.split_first_chunk::<64>()?;
    let (type_length, rest) = rest.split_first()?;
    is_attestation(entry).then_some((key, rest.get(usize::from(*type_length)..)?))
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{KeyName, SigningKey};
    use proptest::prelude::*;

    use super::*;
    use crate::{Entry, refused_form};

    fn signed(seed: u8, name: &str, payload_type: &str, payload: &str) -> Attestation {
        let key = SigningKey::from_seed(&[seed; 32]);
        Attestation::sign(&key, KeyName::new(name).unwrap(), payload_type, payload.as_bytes().to_vec())
            .unwrap()
    }

    #[test]
    fn a_withdrawal_depends_on_the_key_and_the_signed_bytes_only() {
        let subject = withdrawal_subject(&signed(1, "ana", "a", "bc"));
        assert_eq!(withdrawal_subject(&signed(1, "ben", "a", "bc")), subject);
        for other in [signed(2, "ana", "a", "bc"), signed(1, "ana", "ab", "c"), signed(1, "ana", "a", "b")] {
            assert_ne!(withdrawal_subject(&other), subject);
        }
    }

    proptest! {
        #[test]
        fn key_and_payload_agree_with_the_decoder(name in "[a-z]{1,255}", kind in "[a-z]{1,255}", payload in ".+") {
            let attestation = signed(1, &name, &kind, &payload);
            let key = *attestation.attestor().key().as_bytes();
            let entry = Entry::Attestation(attestation).encode();
            prop_assert_eq!(key_and_payload(&entry), Some((&key, payload.as_bytes())));
            for cut in 0..entry.len() - payload.len() {
                prop_assert!(key_and_payload(&entry[..cut]).is_none());
            }
            prop_assert!(key_and_payload(&refused_form(entry)).is_none());
        }
    }
}
