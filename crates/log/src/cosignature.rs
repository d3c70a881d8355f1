//! Cosignatures of type 0x04 (C2SP tlog-cosignature): timestamped Ed25519 signatures. The cosigner states
//! that the checkpoint is the largest consistent one of the log that it has seen.
//!
//! ```text
//! signature = timestamp[8, big-endian] || Ed25519 signature[64]
//! message   = "cosignature/v1" LF "time " decimal LF checkpoint text
//! ```
//!
//! The message does not name the cosigner, so each key may serve only one cosigner.

use alloc::{format, vec::Vec};

use jurat_crypto::{KeyName, Signature, SignatureType, SigningKey, VerifyError, VerifyingKey, Vkey};

use crate::{Checkpoint, NoteSignature, NoteText, UnixSeconds};

/// A parsed cosignature of type 0x04; its signature is not yet verified.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Cosignature {
    time: UnixSeconds,
    signature: Signature,
}

impl Cosignature {
    /// Cosigns a checkpoint with the given time.
    ///
    /// A cosignature can't be revoked. The caller must ensure, durably, that this key never signs a smaller
    /// checkpoint of the log after this one, nor a different one of the same size.
    #[must_use]
    pub fn sign(checkpoint: &Checkpoint, key: &SigningKey, time: UnixSeconds) -> Self {
        Self { time, signature: key.sign(&message(&checkpoint.to_text(), time)) }
    }

    /// Parses the bytes of a signature line. They must be 72 bytes, with a time below 2^63.
    #[must_use]
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (time, signature) = bytes.split_first_chunk()?;
        let time = UnixSeconds::new(u64::from_be_bytes(*time)).ok()?;
        Some(Self { time, signature: Signature::from_bytes(signature.try_into().ok()?) })
    }

    /// Time of signing, as stated by the cosigner.
    #[must_use]
    pub const fn time(&self) -> UnixSeconds {
        self.time
    }

    /// The Ed25519 signature, without the time that it also covers.
    #[must_use]
    pub const fn signature(&self) -> Signature {
        self.signature
    }

    /// Verifies the signature over a checkpoint's text.
    pub fn verify(&self, text: &NoteText, key: &VerifyingKey) -> Result<(), VerifyError> {
        key.verify(&self.message(text), &self.signature)
    }

    /// The bytes that the signature is over.
    pub(crate) fn message(&self, text: &NoteText) -> Vec<u8> {
        message(text, self.time)
    }

    /// Creates the signature line for the checkpoint's note. `key` is the key that signed.
    #[must_use]
    pub fn to_line(&self, cosigner: KeyName, key: VerifyingKey) -> NoteSignature {
        let vkey = Vkey::new(cosigner, SignatureType::CosignatureV1, key);
        let mut bytes = [0; 72];
        bytes[..8].copy_from_slice(&self.time.value().to_be_bytes());
        bytes[8..].copy_from_slice(&self.signature.to_bytes());
        NoteSignature::by(&vkey, &bytes)
    }
}

/// Returns the message that a cosigner's key signs.
fn message(text: &NoteText, time: UnixSeconds) -> Vec<u8> {
    format!("cosignature/v1\ntime {time}\n{text}").into_bytes()
}
