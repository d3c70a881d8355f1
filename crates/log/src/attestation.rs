//! Attestations: payloads signed by an attestor, as DSSE prescribes.

use alloc::{boxed::Box, string::String, vec::Vec};

use jurat_crypto::{KeyName, Signature, SignatureType, SigningKey, VerifyError, Vkey};

use crate::{
    MAX_ENTRY_BYTES,
    entry::{ATTESTATION_OVERHEAD, MAX_NAMED_BYTES},
};

/// A signed payload with its attestor's key and signature.
///
/// It fits into an entry of the log; nothing else about it is checked. To check the signature, call
/// [`verify_signature`](Self::verify_signature) or add it to a
/// [`SignatureBatch`](jurat_crypto::SignatureBatch) with many others; to check the payload, call
/// [`validate_attestation`](crate::validate_attestation).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Attestation {
    attestor: Vkey,
    signature: Signature,
    payload_type: String,
    payload: Vec<u8>,
}

/// An error creating an attestation.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AttestationError {
    /// The attestor's key is not of type 0x01.
    #[error("{0} can't attest: an attestor's key has type 0x01")]
    KeyType(Box<Vkey>),
    /// The payload type is empty or has more than 255 bytes.
    #[error("a payload type has 1 to 255 bytes, this one has {0}")]
    PayloadTypeLength(usize),
    /// The payload type has a control character.
    #[error("a payload type can't contain the control character {0:?}")]
    PayloadTypeControl(char),
    /// The entry would be too long for the log.
    #[error("the attestation has {0} bytes as an entry, the limit is 65535")]
    TooLong(usize),
}

impl Attestation {
    /// Creates an attestation from a payload that was signed elsewhere. The key must have type 0x01.
    pub fn new(
        attestor: Vkey,
        payload_type: impl Into<String>,
        payload: Vec<u8>,
        signature: Signature,
    ) -> Result<Self, AttestationError> {
        let payload_type = payload_type.into();
        check_parts(&attestor, &payload_type, &payload)?;
        Ok(Self { attestor, signature, payload_type, payload })
    }

    /// Signs a payload.
    pub fn sign(
        key: &SigningKey,
        name: KeyName,
        payload_type: impl Into<String>,
        payload: Vec<u8>,
    ) -> Result<Self, AttestationError> {
        let payload_type = payload_type.into();
        let attestor = Vkey::new(name, SignatureType::Ed25519, key.verifying_key());
        let signature = key.sign(&pre_authentication_encoding(&payload_type, &payload));
        Self::new(attestor, payload_type, payload, signature)
    }

    /// The attestor's named key. The signature covers the key but not its name; call
    /// [`Statement::attestor`](crate::Statement::attestor) to see whether the payload states the name.
    #[must_use]
    pub const fn attestor(&self) -> &Vkey {
        &self.attestor
    }

    /// The signature over [`signed_message`](Self::signed_message).
    #[must_use]
    pub const fn signature(&self) -> &Signature {
        &self.signature
    }

    /// Type of the payload, which tells a reader how to parse it.
    #[must_use]
    pub fn payload_type(&self) -> &str {
        &self.payload_type
    }

    /// The signed payload.
    #[must_use]
    pub fn payload(&self) -> &[u8] {
        &self.payload
    }

    /// The bytes that the attestor's key signs: DSSE's pre-authentication encoding of payload type
    /// and payload.
    #[must_use]
    pub fn signed_message(&self) -> Vec<u8> {
        pre_authentication_encoding(&self.payload_type, &self.payload)
    }

    /// Checks the attestor's signature.
    pub fn verify_signature(&self) -> Result<(), VerifyError> {
        self.attestor.key().verify(&self.signed_message(), &self.signature)
    }
}

/// Checks that the parts of an attestation fit into an entry.
pub(crate) fn check_parts(
    attestor: &Vkey,
    payload_type: &str,
    payload: &[u8],
) -> Result<(), AttestationError> {
    if attestor.kind() != SignatureType::Ed25519 {
        return Err(AttestationError::KeyType(Box::new(attestor.clone())));
    }
    if payload_type.is_empty() || payload_type.len() > MAX_NAMED_BYTES {
        return Err(AttestationError::PayloadTypeLength(payload_type.len()));
    }
    if let Some(control) = crate::text::first_control(payload_type) {
        return Err(AttestationError::PayloadTypeControl(control));
    }
    let length = ATTESTATION_OVERHEAD + attestor.name().as_str().len() + payload_type.len() + payload.len();
    if length > MAX_ENTRY_BYTES {
        return Err(AttestationError::TooLong(length));
    }
    Ok(())
}

/// The pre-authentication encoding (PAE) of the [DSSE
/// protocol](https://github.com/secure-systems-lab/dsse/blob/master/protocol.md). It contains the lengths of
/// both parts, so that no two pairs have the same encoding.
fn pre_authentication_encoding(payload_type: &str, payload: &[u8]) -> Vec<u8> {
    let mut message = Vec::new();
    write_signed_message(payload_type, payload, &mut message);
    message
}

/// Writes the [pre-authentication encoding](pre_authentication_encoding) over the content of `message`.
pub(crate) fn write_signed_message(payload_type: &str, payload: &[u8], message: &mut Vec<u8>) {
    message.clear();
    message.reserve(32 + payload_type.len() + payload.len());
    message.extend_from_slice(b"DSSEv1");
    for part in [payload_type.as_bytes(), payload] {
        message.extend(*b" ");
        message.extend_from_slice(itoa::Buffer::new().format(part.len()).as_bytes());
        message.extend(*b" ");
        message.extend_from_slice(part);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of the DSSE protocol page.
    #[test]
    fn the_encoding_is_that_of_dsse() {
        let encoded = pre_authentication_encoding("http://example.com/HelloWorld", b"hello world");
        assert_eq!(encoded, b"DSSEv1 29 http://example.com/HelloWorld 11 hello world");
    }

    #[test]
    fn only_what_fits_into_an_entry_is_an_attestation() {
        let key = SigningKey::from_seed(&[1; 32]);
        let name = || KeyName::new("ana").unwrap();
        let sign = |kind: &str, length| Attestation::sign(&key, name(), kind, alloc::vec![b'x'; length]);
        let room = MAX_ENTRY_BYTES - ATTESTATION_OVERHEAD - 3 - 1;
        assert!(sign("t", room).is_ok());
        assert_eq!(sign("t", room + 1), Err(AttestationError::TooLong(MAX_ENTRY_BYTES + 1)));
        assert_eq!(sign("", 1), Err(AttestationError::PayloadTypeLength(0)));
        assert_eq!(sign(&"t".repeat(256), 1), Err(AttestationError::PayloadTypeLength(256)));
        assert_eq!(sign("a\nb", 1), Err(AttestationError::PayloadTypeControl('\n')));
        let cosigner = Vkey::new(name(), SignatureType::CosignatureV1, key.verifying_key());
        let refused = Attestation::new(cosigner.clone(), "t", Vec::new(), key.sign(b""));
        assert_eq!(refused, Err(AttestationError::KeyType(Box::new(cosigner))));
    }
}
