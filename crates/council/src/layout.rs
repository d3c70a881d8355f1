//! Strict decoding of the structures that members sign and store. Numbers are big-endian, and each text is
//! preceded by its length in one byte.

use jurat_crypto::{FieldError, FieldReader, KeyError};
use jurat_pbft::ReplicaId;

/// An error decoding a signed or stored structure.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LayoutError {
    /// The bytes end too early.
    #[error("the bytes end within the {0}")]
    Short(&'static str),
    /// Bytes are left after the end.
    #[error("{0} bytes follow the end")]
    Trailing(usize),
    /// A byte that selects a variant has an unknown value.
    #[error("{0} is not a known value of the {1}")]
    Unknown(u8, &'static str),
    /// A text is not UTF-8, or is invalid for its purpose.
    #[error("{0:?} is not a valid {1}")]
    Text(String, &'static str),
    /// A list has too many elements.
    #[error("{count} {what}, the limit is {most}")]
    TooMany {
        /// Kind of the elements.
        what: &'static str,
        /// Actual number.
        count: usize,
        /// Maximum number.
        most: usize,
    },
    /// Signers are not in strictly ascending order.
    #[error("signers must be distinct and ascending, replica {0} is not")]
    Unordered(ReplicaId),
    /// A public key is not valid.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The link in a step is invalid.
    #[error("the link: {0}")]
    Link(#[from] jurat_pbft::DecodeError),
    /// The proof in a step is invalid.
    #[error("the proof of the change: {0}")]
    Proof(#[from] jurat_trust::DecodeError),
}

impl FieldError for LayoutError {
    fn truncated(field: &'static str) -> Self {
        Self::Short(field)
    }

    fn trailing(count: usize) -> Self {
        Self::Trailing(count)
    }
}

/// A reader with the errors of this crate.
pub type Reader<'a> = FieldReader<'a, LayoutError>;

/// Decoding of this crate's types.
pub trait Read {
    /// Reads a member's id.
    fn replica(&mut self, part: &'static str) -> Result<ReplicaId, LayoutError>;

    /// Reads a text preceded by its length in one byte.
    fn text(&mut self, part: &'static str) -> Result<String, LayoutError>;
}

impl Read for Reader<'_> {
    fn replica(&mut self, part: &'static str) -> Result<ReplicaId, LayoutError> {
        self.u16(part).map(ReplicaId)
    }

    fn text(&mut self, part: &'static str) -> Result<String, LayoutError> {
        let length = self.u8(part)?;
        let bytes = self.bytes(usize::from(length), part)?;
        let lossy = || String::from_utf8_lossy(bytes).into_owned();
        String::from_utf8(bytes.to_vec()).map_err(|_| LayoutError::Text(lossy(), part))
    }
}

/// Appends a text of at most 255 bytes, preceded by its length.
pub fn push_text(out: &mut Vec<u8>, text: &str) {
    out.push(u8::try_from(text.len()).unwrap_or(u8::MAX));
    out.extend_from_slice(text.as_bytes());
}

/// Appends bytes, preceded by their length in four bytes.
pub fn push_block(out: &mut Vec<u8>, block: &[u8]) {
    out.extend_from_slice(&u32::try_from(block.len()).unwrap_or(u32::MAX).to_be_bytes());
    out.extend_from_slice(block);
}
