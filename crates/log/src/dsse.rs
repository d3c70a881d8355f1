//! DSSE envelopes: the JSON form in which attestations travel
//! ([envelope](https://github.com/secure-systems-lab/dsse/blob/master/envelope.md)).
//!
//! ```text
//! {"payload":"<base64>","payloadType":"<type>","signatures":[{"keyid":"<vkey>","sig":"<base64>"}]}
//! ```
//!
//! Envelopes are written compactly and with the fields in this order. They are read with any spacing and
//! order, with unknown fields, and with either base64 alphabet, as DSSE demands. There is exactly one
//! signature. Its keyid, free-form in DSSE, is the attestor's vkey string.

use alloc::{
    string::{String, ToString},
    vec::Vec,
};
use core::str;

use data_encoding::{BASE64, BASE64URL};
use jurat_crypto::{KeyCache, Signature, SignatureType, Vkey, VkeyError};
use serde_json::Value;

use crate::{
    Attestation, AttestationError, AttestationView, Entry, JsonError,
    json::{Object, is_plain, plain_string},
    text::{decode_array, decode_base64, decode_standard, push_base64},
};

/// Maximum size of an envelope, in bytes: the largest payload in base64, and 40 KiB for keys, types and
/// unknown fields.
pub const MAX_ENVELOPE_BYTES: usize = 128 * 1024;

/// An error parsing an envelope.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EnvelopeError {
    /// The envelope is larger than [`MAX_ENVELOPE_BYTES`].
    #[error("an envelope has at most {MAX_ENVELOPE_BYTES} bytes, this one has {0}")]
    TooLarge(usize),
    /// The envelope is not UTF-8.
    #[error("the envelope is not UTF-8")]
    NotUtf8,
    /// A field is missing or wrong.
    #[error(transparent)]
    Json(#[from] JsonError),
    /// A field is not base64.
    #[error("{0} is not base64, standard or URL-safe, with padding")]
    Base64(&'static str),
    /// The number of signatures is not one.
    #[error("signatures has {0} elements; an attestation has one signature")]
    Signatures(usize),
    /// The keyid is not a vkey.
    #[error("signatures[0].keyid is the attestor's vkey: {0}")]
    KeyId(VkeyError),
    /// The length of the signature is not that of an Ed25519 signature.
    #[error("signatures[0].sig has {0} bytes, a signature has 64")]
    SignatureLength(usize),
    /// The parts don't make an attestation.
    #[error(transparent)]
    Attestation(#[from] AttestationError),
}

impl Attestation {
    /// Parses an envelope without verifying the signature.
    pub fn from_envelope(bytes: &[u8]) -> Result<Self, EnvelopeError> {
        let keys = &mut KeyCache::new();
        let text = envelope_text(bytes)?;
        match read_compact(text, keys, |view| view.to_attestation()) {
            Some(attestation) => Ok(attestation?),
            None => Self::read_any_envelope(text, keys),
        }
    }

    /// Returns the [encoded entry](Entry::encode) of what [`from_envelope`](Self::from_envelope) would return. This is
    /// faster if the attestor's key is in the cache.
    pub fn entry_of_envelope(bytes: &[u8], keys: &mut KeyCache) -> Result<Vec<u8>, EnvelopeError> {
        let text = envelope_text(bytes)?;
        match read_compact(text, keys, |view| view.encode()) {
            Some(entry) => Ok(entry),
            None => Ok(Entry::Attestation(Self::read_any_envelope(text, keys)?).encode()),
        }
    }

    fn read_any_envelope(text: &str, keys: &mut KeyCache) -> Result<Self, EnvelopeError> {
        let envelope = Object::parse("the envelope", text)?;
        let payload = decode("payload", &envelope.string("payload")?)?;
        let payload_type = envelope.string("payloadType")?;
        let signatures = envelope.objects("signatures")?;
        let [signature] = signatures.as_slice() else {
            return Err(EnvelopeError::Signatures(signatures.len()));
        };
        let attestor = Vkey::parse_with(&signature.string("keyid")?, keys).map_err(EnvelopeError::KeyId)?;
        let signature = decode("signatures[0].sig", &signature.string("sig")?)?;
        let length = signature.len();
        let signature = signature.try_into().map_err(|_| EnvelopeError::SignatureLength(length))?;
        Ok(Self::new(attestor, payload_type, payload, Signature::from_bytes(signature))?)
    }

    /// Writes the envelope. An attestation always gives the same bytes.
    #[must_use]
    pub fn to_envelope(&self) -> String {
        write_envelope(&self.attestor().to_string(), self.payload_type(), self.payload(), self.signature())
    }
}

fn envelope_text(bytes: &[u8]) -> Result<&str, EnvelopeError> {
    if bytes.len() > MAX_ENVELOPE_BYTES {
        return Err(EnvelopeError::TooLarge(bytes.len()));
    }
    str::from_utf8(bytes).map_err(|_| EnvelopeError::NotUtf8)
}

/// Writes an envelope. `attestor` is the text of a vkey.
pub(crate) fn write_envelope(
    attestor: &str,
    payload_type: &str,
    payload: &[u8],
    signature: &Signature,
) -> String {
    let mut text = String::with_capacity(payload.len() * 4 / 3 + payload_type.len() + attestor.len() + 160);
    text.push_str(r#"{"payload":""#);
    push_base64(payload, &mut text);
    text.push_str(r#"","payloadType":"#);
    push_string(&mut text, payload_type);
    text.push_str(r#","signatures":[{"keyid":"#);
    push_string(&mut text, attestor);
    text.push_str(r#","sig":""#);
    push_base64(&signature.to_bytes(), &mut text);
    text + r#""}]}"#
}

fn push_string(json: &mut String, text: &str) {
    if is_plain(text) {
        json.extend(["\"", text, "\""]);
    } else {
        json.push_str(&Value::from(text).to_string());
    }
}

/// Passes a valid envelope in the layout of [`Attestation::to_envelope`] to `convert`. Returns `None` for everything
/// else, so that only the general parser ever refuses an envelope.
fn read_compact<T>(
    text: &str,
    keys: &mut KeyCache,
    convert: impl FnOnce(AttestationView<'_>) -> T,
) -> Option<T> {
    let (payload, rest) = plain_string(text.strip_prefix(r#"{"payload":"#)?)?;
    let (payload_type, rest) = plain_string(rest.strip_prefix(r#","payloadType":"#)?)?;
    let (vkey, rest) = plain_string(rest.strip_prefix(r#","signatures":[{"keyid":"#)?)?;
    let (signature, "}]}") = plain_string(rest.strip_prefix(r#","sig":"#)?)? else { return None };
    let signature = Signature::from_bytes(decode_array(signature)?);
    // The comparison of the whole text covers the key's id and type.
    let (name, rest) = vkey.split_once('+')?;
    let [_, key @ ..] = decode_array::<33>(rest.split_once('+')?.1)?;
    let attestor = keys
        .named::<VkeyError>(name, SignatureType::Ed25519, key)
        .ok()
        .filter(|known| known.text() == vkey)?;
    AttestationView::new(attestor, payload_type, &decode_standard(payload)?, signature).ok().map(convert)
}

fn decode(field: &'static str, text: &str) -> Result<Vec<u8>, EnvelopeError> {
    let decoded = decode_base64(&BASE64, text).or_else(|| decode_base64(&BASE64URL, text));
    decoded.ok_or(EnvelopeError::Base64(field))
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{KeyName, SigningKey};

    use super::*;

    #[test]
    fn both_parsers_agree_after_any_small_change() {
        let (key, keys) = (SigningKey::from_seed(&[1; 32]), &mut KeyCache::new());
        let sign =
            |name, kind| Attestation::sign(&key, KeyName::new(name).unwrap(), kind, b"abcd".into()).unwrap();
        let escaped = sign("a\"", "\\");
        assert_eq!(Attestation::from_envelope(escaped.to_envelope().as_bytes()), Ok(escaped));
        let text = sign("ana", "t").to_envelope();
        assert_eq!(read_compact(&text, keys, |view| view.to_envelope()).as_ref(), Some(&text));
        for at in 0..text.len() {
            for piece in ["", " ", "\n", "\\", "\\/", "\"", "=", "-", "A", "}", r#","payload":"""#] {
                for rest in [at, at + 1] {
                    // Only the general parser accepts a space at the start.
                    let changed = [" ", &text[..at], piece, &text[rest..]].concat().into_bytes();
                    let general = Attestation::from_envelope(&changed);
                    assert_eq!(Attestation::from_envelope(&changed[1..]), general);
                    let entry = general.map(|attestation| Entry::Attestation(attestation).encode());
                    assert_eq!(Attestation::entry_of_envelope(&changed[1..], keys), entry);
                }
            }
        }
    }
}
