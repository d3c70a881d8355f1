//! Encoding and decoding of lengths and parts.

pub(crate) use jurat_crypto::ByteReader as Reader;
use zeroize::Zeroizing;

/// Appends `part` after its length as u32.
pub(crate) fn put(bytes: &mut Vec<u8>, part: &[u8]) {
    // All parts are far below this limit; a longer one could not be decoded.
    append(bytes, &u32::try_from(part.len()).unwrap_or(u32::MAX).to_be_bytes());
    append(bytes, part);
}

/// Appends `more`. If the bytes have to move for that, their old place is erased, because they may be secret.
pub(crate) fn append(bytes: &mut Vec<u8>, more: &[u8]) {
    if bytes.capacity() - bytes.len() < more.len() {
        let mut larger = Vec::with_capacity((bytes.len() + more.len()).max(2 * bytes.len()));
        larger.extend_from_slice(bytes);
        drop(Zeroizing::new(std::mem::replace(bytes, larger)));
    }
    bytes.extend_from_slice(more);
}
