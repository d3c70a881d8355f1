//! Compares encoded frames, records and rows with the bytes that releases wrote.
//!
//! The codec stores fields and variants by position, so moving one silently changes stored data and the protocol. Each
//! encoded type therefore has a test in a module `pins`, which passes sample values to this crate. The expected bytes are in
//! `tests/compat/encodings.txt`. Give all fields of a sample different values, or two of them could swap unnoticed.

mod variants;

use std::fmt::Debug;

use data_encoding::HEXLOWER;
use jurat_codec::EntryBytes;
use jurat_crypto::{Digest, Signature, SigningKey, VerifyingKey};
use serde::{Serialize, de::DeserializeOwned};

const ENCODINGS: &str = include_str!("../../compat/encodings.txt");

/// Returns the pinned byte strings with this name, in the file's order.
pub fn pinned(name: &str) -> Vec<Vec<u8>> {
    let lines = ENCODINGS.lines().filter_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    lines.map(|hex| HEXLOWER.decode(hex.trim().as_bytes()).expect("hex digits")).collect()
}

/// Checks that the values encode to the pinned bytes, and that these bytes decode to the values.
#[track_caller]
pub fn check_with<T: Debug>(
    name: &str,
    values: &[T],
    encode: impl Fn(&T) -> Vec<u8>,
    decode: impl Fn(&[u8]) -> Option<T>,
) {
    let pinned = pinned(name);
    assert!(pinned.len() <= values.len(), "{name}: a pin has no value, but releases have written it");
    for (i, value) in values.iter().enumerate() {
        let encoded = HEXLOWER.encode(&encode(value));
        assert!(
            i < pinned.len(),
            "{value:?} has no pin; add to tests/compat/encodings.txt:\n{name}: {encoded}"
        );
        assert_eq!(encoded, HEXLOWER.encode(&pinned[i]), "{name}: the encoding of {value:?} has changed");

        let decoded = decode(&pinned[i]);
        assert_eq!(format!("{decoded:?}"), format!("{:?}", Some(value)), "{name}: decoded as another value");
        // `Debug` omits secrets and long byte strings.
        assert_eq!(decoded.as_ref().map(&encode).as_ref(), Some(&pinned[i]), "{name}: decoding lost data");
    }
}

/// Checks values that are stored or sent just as the codec encodes them.
#[track_caller]
pub fn check<T: Debug + Serialize + DeserializeOwned>(name: &str, values: &[T]) {
    check_with(name, values, jurat_codec::encode, |bytes| jurat_codec::decode(bytes).ok());
}

/// Checks the values of an enum, and that they include each of its variants.
#[track_caller]
pub fn check_enum<T: Debug + Serialize + DeserializeOwned>(name: &str, values: &[T]) {
    check(name, values);
    let encoded: Vec<_> = values.iter().map(jurat_codec::encode).collect();
    for (position, variant) in (0_u32..).zip(variants::of::<T>()) {
        let is_pinned = encoded.iter().any(|bytes| bytes.starts_with(&jurat_codec::encode(&position)));
        assert!(is_pinned, "{name}: the variant {variant} has no sample value");
    }
}

/// Returns a sample digest, whose bytes are all `n`.
pub const fn digest(n: u8) -> Digest {
    Digest::from_bytes([n; 32])
}

/// Returns a sample key.
pub fn key(n: u8) -> VerifyingKey {
    SigningKey::from_seed(&[n; 32]).verifying_key()
}

/// Returns a sample signature, which is not valid. Its two halves differ.
pub fn signature(n: u8) -> Signature {
    Signature::from_bytes(std::array::from_fn(|i| if i < 32 { n } else { !n }))
}

/// Returns a sample byte string.
pub fn bytes(text: &str) -> EntryBytes {
    EntryBytes(text.as_bytes().into())
}
