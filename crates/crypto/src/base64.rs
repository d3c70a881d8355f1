//! Strict base64: each value has exactly one accepted encoding.

use alloc::vec::Vec;

use data_encoding::BASE64;

/// Decodes padded standard base64. Padding within the text is rejected: `data-encoding` would accept several
/// padded texts in a row as one, which would be a second encoding.
pub(crate) fn decode(text: &str) -> Option<Vec<u8>> {
    let padded_within = text.trim_end_matches('=').contains('=');
    if padded_within { None } else { BASE64.decode(text.as_bytes()).ok() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn padding_within_is_no_base64() {
        assert_eq!(decode("Zm8="), Some(b"fo".to_vec()));
        for text in ["Zm8=Zm8=", "Zg==Zm8=", "Zg==Zm9v", "Zg", "Zh==", "===="] {
            assert_eq!(decode(text), None, "{text}");
        }
    }
}
