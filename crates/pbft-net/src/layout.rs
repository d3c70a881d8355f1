//! Fields that the layouts in `docs/formats.md` share. Numbers are big-endian.

use jurat_crypto::{ByteReader, Digest, VerifyingKey};

/// Appends a length or a count in four bytes. Other limits keep all of them far smaller.
pub(crate) fn push_count(out: &mut Vec<u8>, count: usize) {
    out.extend(u32::try_from(count).unwrap_or(u32::MAX).to_be_bytes());
}

/// Appends bytes with their length, for [`ByteReader::part`].
pub(crate) fn push_part(out: &mut Vec<u8>, bytes: &[u8]) {
    push_count(out, bytes.len());
    out.extend_from_slice(bytes);
}

/// Reads a count and that many items. Memory grows only with the items that are present.
pub(crate) fn read_list<'a, T>(
    reader: &mut ByteReader<'a>,
    read_item: impl Fn(&mut ByteReader<'a>) -> Option<T>,
) -> Option<Vec<T>> {
    let mut items = Vec::new();
    for _ in 0..reader.u32()? {
        items.push(read_item(reader)?);
    }
    Some(items)
}

pub(crate) fn read_key(reader: &mut ByteReader<'_>) -> Option<VerifyingKey> {
    VerifyingKey::from_bytes(*reader.array()?).ok()
}

pub(crate) fn read_digest(reader: &mut ByteReader<'_>) -> Option<Digest> {
    Some(Digest::from_bytes(*reader.array()?))
}
