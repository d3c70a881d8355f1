//! Encoding and decoding of lengths and parts.

pub(crate) use jurat_crypto::ByteReader as Reader;

/// Appends `part` after its length as u32.
pub(crate) fn put(bytes: &mut Vec<u8>, part: &[u8]) {
    // All parts are far below this limit; a longer one could not be decoded.
    bytes.extend_from_slice(&u32::try_from(part.len()).unwrap_or(u32::MAX).to_be_bytes());
    bytes.extend_from_slice(part);
}
