//! Strict decoding of the layouts that others verify offline.

use alloc::vec::Vec;

use jurat_crypto::{FieldError, FieldReader, KeyError};

use crate::{Checkpoint, CheckpointCertificate, MAX_MEMBERS, ReplicaId, Sequence, Signatures, StateDigest};

/// An error decoding a signed structure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DecodeError {
    /// The bytes don't begin with the label of the expected format.
    #[error("the bytes do not begin with the label of this format")]
    Label,
    /// The bytes end too early.
    #[error("the bytes end too early")]
    Short,
    /// Bytes are left after the end.
    #[error("{0} bytes too many")]
    Trailing(usize),
    /// A byte that selects a variant has an unknown value.
    #[error("{0} is not a known value here")]
    Unknown(u8),
    /// There are more signatures than a council can have members.
    #[error("{0} signatures, a council has at most {MAX_MEMBERS} members")]
    TooManySignatures(u16),
    /// A voting key is not valid.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The two statements of evidence are equal, or are not in ascending order of their bytes.
    #[error("the two statements are not different and in ascending order")]
    Order,
}

impl FieldError for DecodeError {
    fn truncated(_: &'static str) -> Self {
        Self::Short
    }

    fn trailing(count: usize) -> Self {
        Self::Trailing(count)
    }
}

/// A reader with the errors of this crate.
pub(crate) type Reader<'a> = FieldReader<'a, DecodeError>;

/// Decoding of this crate's types.
pub(crate) trait Read {
    fn replica(&mut self) -> Result<ReplicaId, DecodeError>;

    fn checkpoint(&mut self) -> Result<Checkpoint, DecodeError>;

    fn signatures(&mut self) -> Result<Signatures, DecodeError>;

    fn certificate(&mut self) -> Result<CheckpointCertificate, DecodeError>;
}

impl Read for Reader<'_> {
    fn replica(&mut self) -> Result<ReplicaId, DecodeError> {
        self.u16("number").map(ReplicaId)
    }

    fn checkpoint(&mut self) -> Result<Checkpoint, DecodeError> {
        let sequence = Sequence(self.u64("number")?);
        let state = StateDigest(self.digest("digest")?);
        let next = match self.u8("kind")? {
            0 => None,
            1 => Some(self.digest("digest")?),
            unknown => return Err(DecodeError::Unknown(unknown)),
        };
        Ok(Checkpoint { sequence, state, next })
    }

    fn signatures(&mut self) -> Result<Signatures, DecodeError> {
        let number = self.u16("number")?;
        if usize::from(number) > MAX_MEMBERS {
            return Err(DecodeError::TooManySignatures(number));
        }
        let mut signatures = Vec::with_capacity(usize::from(number));
        for _ in 0..number {
            signatures.push((self.replica()?, self.signature("signature")?));
        }
        Ok(signatures)
    }

    fn certificate(&mut self) -> Result<CheckpointCertificate, DecodeError> {
        Ok(CheckpointCertificate { checkpoint: self.checkpoint()?, signatures: self.signatures()? })
    }
}
