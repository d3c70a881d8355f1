//! How members' frames and stored records are encoded: the one place that knows bincode.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod entry_bytes;

use bincode::{
    config::{Configuration, Fixint, Limit, LittleEndian},
    enc::write::SizeWriter,
};
use serde::{Serialize, de::DeserializeOwned};

pub use entry_bytes::EntryBytes;

/// Maximum size of an encoded value, in bytes. It also limits frames and journal records.
pub const MAX_ENCODED: usize = 16 << 20;

/// Fixed-width integers: the size of a value does not depend on its numbers, so limits are exact.
const CONFIG: Configuration<LittleEndian, Fixint, Limit<MAX_ENCODED>> =
    bincode::config::standard().with_fixed_int_encoding().with_limit::<MAX_ENCODED>();

/// An error decoding a value.
#[derive(Debug, thiserror::Error)]
pub enum DecodeError {
    /// The bytes are too many, too few, or not of this type.
    #[error("not decodable: {0}")]
    Malformed(#[from] bincode::error::DecodeError),
    /// Further bytes follow the value.
    #[error("{0} bytes follow the value")]
    Trailing(usize),
}

/// Encodes a value of the project's own types.
#[must_use]
pub fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode_over(value, &mut bytes);
    bytes
}

/// Like [`encode`], but overwrites a buffer, so that many values can share one allocation.
#[expect(clippy::expect_used, reason = "the types encoded here have no state that serde refuses")]
pub fn encode_over<T: Serialize>(value: &T, bytes: &mut Vec<u8>) {
    // Digests are written byte by byte, which is four times as fast into a slice as into a growing vector.
    let mut size = SizeWriter::default();
    bincode::serde::encode_into_writer(value, &mut size, CONFIG).expect("counting does not fail");
    bytes.reserve_exact(size.bytes_written.saturating_sub(bytes.len()));
    bytes.resize(size.bytes_written, 0);
    bincode::serde::encode_into_slice(value, bytes, CONFIG).expect("the size was counted");
}

/// Decodes exactly one value from bytes of at most [`MAX_ENCODED`].
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    // Borrowed decoding compares the length of a byte string with the input before allocating memory for it.
    let (value, used) = bincode::serde::borrow_decode_from_slice(bytes, CONFIG)?;
    match bytes.len() - used {
        0 => Ok(value),
        trailing => Err(DecodeError::Trailing(trailing)),
    }
}
