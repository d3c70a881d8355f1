//! SHA-256 digests, the only hashes in Jurat's own formats.

use core::{borrow::Borrow, cmp::Ordering, fmt, str::FromStr};

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// A SHA-256 digest, displayed as 64 lower-case hex digits.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Digest([u8; 32]);

impl Digest {
    /// Hashes `data`.
    #[must_use]
    pub fn of(data: &[u8]) -> Self {
        Self(Sha256::digest(data).into())
    }

    /// Hashes several pieces as if they were one.
    ///
    /// The pieces are not separated: a layout with variable-length fields must include their lengths itself.
    #[must_use]
    pub fn of_parts(parts: &[&[u8]]) -> Self {
        let mut hasher = Sha256::new();
        for part in parts {
            hasher.update(part);
        }
        Self(hasher.finalize().into())
    }

    /// Creates a digest from its 32 bytes.
    #[must_use]
    pub const fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// Returns the 32 bytes.
    #[must_use]
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// Returns the bytes as two big-endian numbers, which are compared and hashed faster than an array.
    #[must_use]
    #[inline]
    pub fn halves(&self) -> (u128, u128) {
        let half = |i: usize| u128::from_be_bytes(self.0.as_chunks().0[i]);
        (half(0), half(1))
    }
}

/// The order of the bytes. Digests are keys of many maps, and two comparisons of numbers are faster than a call
/// of `memcmp`.
impl Ord for Digest {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.halves().cmp(&other.halves())
    }
}

impl PartialOrd for Digest {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl AsRef<[u8]> for Digest {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Borrow<[u8; 32]> for Digest {
    fn borrow(&self) -> &[u8; 32] {
        &self.0
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(HEXLOWER.encode_mut_str(&self.0, &mut [0; 64]))
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Eight digits distinguish digests in a trace; all 64 would clutter it.
        write!(f, "{}..", HEXLOWER.encode(&self.0[..4]))
    }
}

/// An error parsing a digest: the text is not 64 lower-case hex digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not a digest: expected 64 lower-case hex digits, got {length} characters")]
pub struct ParseDigestError {
    /// Length of the rejected text, in characters.
    pub length: usize,
}

impl FromStr for Digest {
    type Err = ParseDigestError;

    fn from_str(text: &str) -> Result<Self, ParseDigestError> {
        // Members parse a digest in every entry. Without branches and tables, the compiler handles many digits at once.
        let is_digit = |digit: &u8| digit.is_ascii_digit() | matches!(digit, b'a'..=b'f');
        let digits = <&[u8; 64]>::try_from(text.as_bytes())
            .ok()
            .filter(|digits| digits.iter().fold(true, |are_digits, digit| are_digits & is_digit(digit)))
            .ok_or_else(|| ParseDigestError { length: text.chars().count() })?;
        // Letters have bit 6 set, and 1 to 6 in their lowest four bits.
        let value = |digit: u8| (digit & 0xf) + 9 * (digit >> 6);
        Ok(Self(core::array::from_fn(|i| value(digits[2 * i]) << 4 | value(digits[2 * i + 1]))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digest_of_the_empty_string_is_the_one_in_fips_180_4() {
        let expected = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
        assert_eq!(Digest::of(b"").to_string(), expected);
        assert_eq!(expected.parse(), Ok(Digest::of(b"")));
    }

    proptest::proptest! {
        #[test]
        fn digests_sort_like_their_bytes(one: [u8; 32], other: [u8; 32], common in 0_usize..=32) {
            let mut other = other;
            other[..common].copy_from_slice(&one[..common]);
            assert_eq!(Digest(one).cmp(&Digest(other)), one.cmp(&other));
        }
    }

    #[test]
    fn parts_hash_as_one() {
        assert_eq!(Digest::of_parts(&[b"ab", b"", b"c"]), Digest::of(b"abc"));
    }

    #[test]
    fn each_character_in_each_place_is_read_as_the_hex_library_reads_it() {
        for (place, character) in
            (0..64).flat_map(|place| ('\0'..'\u{100}').map(move |character| (place, character)))
        {
            let mut text = Digest::of(b"").to_string();
            text.replace_range(place..64.min(place + character.len_utf8()), &character.to_string());
            let parsed = text.parse().map(|digest: Digest| digest.0.to_vec());
            assert_eq!(parsed.ok(), HEXLOWER.decode(text.as_bytes()).ok(), "{text:?}");
        }
    }

    #[test]
    fn only_64_lower_case_digits_parse() {
        for text in ["", "e3b0", &"E3".repeat(32), &"zz".repeat(32), &"00".repeat(33)] {
            assert!(text.parse::<Digest>().is_err(), "{text}");
        }
    }
}
