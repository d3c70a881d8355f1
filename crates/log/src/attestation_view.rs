//! Attestations that are read where they lie, without copies.

use alloc::{string::String, vec::Vec};

use jurat_crypto::{CachedVkey, Signature, Vkey};

use crate::{
    Attestation, AttestationError,
    attestation::{check_parts, write_signed_message},
};

/// An [`Attestation`] that borrows its parts from an entry, and its attestor from a cache of keys. A node reads each
/// entry several times, and copies would cost more than the reading.
#[derive(Debug)]
pub struct AttestationView<'a> {
    pub(crate) attestor: &'a CachedVkey,
    pub(crate) signature: Signature,
    pub(crate) payload_type: &'a str,
    pub(crate) payload: &'a [u8],
}

impl<'a> AttestationView<'a> {
    /// Makes the same checks as [`Attestation::new`].
    pub(crate) fn new(
        attestor: &'a CachedVkey,
        payload_type: &'a str,
        payload: &'a [u8],
        signature: Signature,
    ) -> Result<Self, AttestationError> {
        check_parts(attestor.vkey(), payload_type, payload)?;
        Ok(Self { attestor, signature, payload_type, payload })
    }

    /// The attestor's named key.
    #[must_use]
    pub const fn attestor(&self) -> &Vkey {
        self.attestor.vkey()
    }

    /// The attestor's signature.
    #[must_use]
    pub const fn signature(&self) -> &Signature {
        &self.signature
    }

    /// Writes [the signed bytes](Attestation::signed_message) over the content of `message`.
    pub fn write_signed_message(&self, message: &mut Vec<u8>) {
        write_signed_message(self.payload_type, self.payload, message);
    }

    /// Writes the same envelope as [`Attestation::to_envelope`].
    #[must_use]
    pub fn to_envelope(&self) -> String {
        crate::dsse::write_envelope(self.attestor.text(), self.payload_type, self.payload, &self.signature)
    }

    pub(crate) fn to_attestation(&self) -> Result<Attestation, AttestationError> {
        Attestation::new(self.attestor().clone(), self.payload_type, self.payload.to_vec(), self.signature)
    }
}
