//! Encodings of numbers, bytes and hashes shared by the text formats. Each value has exactly one spelling.

use alloc::{string::String, vec::Vec};

use data_encoding::{BASE64, BASE64_NOPAD, Encoding};
use jurat_crypto::Digest;

/// Parses an unsigned decimal number without leading zeros.
pub(crate) fn parse_decimal(text: &str) -> Option<u64> {
    let canonical = text.bytes().all(|byte| byte.is_ascii_digit()) && (text == "0" || !text.starts_with('0'));
    if canonical { text.parse().ok() } else { None }
}

/// Decodes one of the padded base64 alphabets. Several padded texts in a row are refused: `data-encoding`
/// would join them, which would be a second spelling.
pub(crate) fn decode_base64(alphabet: &Encoding, text: &str) -> Option<Vec<u8>> {
    let padded_within = text.trim_end_matches('=').contains('=');
    if padded_within { None } else { alphabet.decode(text.as_bytes()).ok() }
}

/// Like [`decode_base64`], for the standard alphabet.
pub(crate) fn decode_standard(text: &str) -> Option<Vec<u8>> {
    #[cfg(feature = "vector-base64")]
    return base64_simd::STANDARD.decode_to_vec(text).ok();
    #[cfg(not(feature = "vector-base64"))]
    decode_base64(&BASE64, text)
}

/// Parses a hash of 32 bytes in padded standard base64 with zero trailing bits.
pub(crate) fn parse_hash(text: &str) -> Option<Digest> {
    decode_array(text).map(Digest::from_bytes)
}

/// Decodes exactly `N` bytes from padded standard base64 with zero trailing bits.
pub(crate) fn decode_array<const N: usize>(text: &str) -> Option<[u8; N]> {
    let (digits, padding) = text.as_bytes().split_at_checked(BASE64_NOPAD.encode_len(N))?;
    let mut bytes = [0; N];
    let is_padded = text.len() == BASE64.encode_len(N) && padding.iter().all(|byte| *byte == b'=');
    (is_padded && BASE64_NOPAD.decode_mut(digits, &mut bytes).is_ok()).then_some(bytes)
}

/// Writes a hash for [`parse_hash`].
pub(crate) fn write_hash(hash: &Digest) -> String {
    BASE64.encode(hash.as_bytes())
}

/// Appends bytes in padded standard base64.
pub(crate) fn push_base64(bytes: &[u8], text: &mut String) {
    #[cfg(feature = "vector-base64")]
    base64_simd::STANDARD.encode_append(bytes, text);
    #[cfg(not(feature = "vector-base64"))]
    BASE64.encode_append(bytes, text);
}

/// Returns the first control character.
pub(crate) fn first_control(text: &str) -> Option<char> {
    // A fast path for ASCII. Unlike `all`, `fold` has no early exit, so the compiler vectorises it.
    let is_printable =
        text.bytes().fold(true, |is_printable, byte| is_printable & matches!(byte, b' '..=b'~'));
    if is_printable { None } else { text.chars().find(|c| c.is_control()) }
}

/// Returns the first ASCII control character besides LF. Signed notes may not contain any.
pub(crate) fn ascii_control(text: &str) -> Option<char> {
    text.chars().find(|c| *c < ' ' && *c != '\n')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn padding_within_is_no_base64() {
        assert_eq!(decode_base64(&BASE64, "Zm8="), Some(b"fo".to_vec()));
        assert_eq!(decode_base64(&BASE64, ""), Some(Vec::new()));
        for text in ["Zm8=Zm8=", "Zg==Zm8=", "Zg==Zm9v", "Zg", "Zh==", "===="] {
            assert_eq!(decode_base64(&BASE64, text), None, "{text}");
            assert_eq!(decode_standard(text), None, "{text}");
        }
    }

    #[test]
    #[cfg(feature = "vector-base64")]
    fn both_decoders_of_base64_accept_the_same_texts() {
        for length in [0, 1, 2, 3, 23, 24, 25, 49, 74, 99] {
            let valid = BASE64.encode(&(0..length).map(|byte: u8| byte.wrapping_mul(37)).collect::<Vec<_>>());
            for (place, character) in
                (0..=valid.len()).flat_map(|place| ('\0'..='\u{80}').map(move |c| (place, c)))
            {
                let (before, after) = (&valid[..place], valid.get(place + 1..).unwrap_or_default());
                for text in [
                    format!("{before}{character}{after}"),
                    format!("{before}{character}"),
                    format!("{before}{character}=="),
                ] {
                    assert_eq!(decode_standard(&text), decode_base64(&BASE64, &text), "{text:?}");
                }
            }
        }
    }

    #[test]
    fn control_characters_are_found_within_and_beyond_ascii() {
        for character in '\0'..'\u{200}' {
            assert_eq!(
                first_control(&format!("a {character}~")),
                character.is_control().then_some(character)
            );
        }
    }

    #[test]
    fn a_hash_has_one_spelling() {
        let text = write_hash(&Digest::from_bytes([0; 32]));
        assert!(parse_hash(&text).is_some());
        let padded_within = ["AAA=", &text[..40]].concat();
        assert_eq!(padded_within.len(), text.len());
        assert_eq!(parse_hash(&padded_within), None);
    }
}
