//! Phrases: eight words that stand for a key, for people who should not keep a key file.
//!
//! A phrase has 74 random bits and 6 check bits. Each guess costs an Argon2id hash, which puts guessing out
//! of reach for good. The key also depends on the reader's key, so two readers can't tell that the same
//! person writes to them.

use alloc::{string::String, vec::Vec};
use core::fmt;

use argon2::{Algorithm, Argon2, Params, Version};
use zeroize::{Zeroize, Zeroizing};

use crate::{Digest, SigningKey, VerifyingKey};

/// 1 024 words in alphabetical order, which differ in their first four letters.
const WORDS: &str = include_str!("words.txt");
const WORD_BITS: u32 = 10;
/// Number of words in a phrase.
const LENGTH: usize = 8;
/// Number of letters that identify a word.
const PREFIX: usize = 4;
const CHECK_BITS: u32 = 6;
const CHECK_LABEL: &[u8] = b"jurat/v1/phrase-check\n";

/// Cost of one guess: the second recommendation of RFC 9106, section 4.
const MEMORY_KIB: u32 = 64 * 1024;
const PASSES: u32 = 3;

/// Eight words from which keys are derived. Erased when dropped; its `Debug` output contains none of them.
#[derive(Clone, PartialEq, Eq)]
pub struct Phrase([u16; LENGTH]);

/// An error parsing a phrase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PhraseError {
    /// The number of words is wrong.
    #[error("a phrase has {LENGTH} words, this one has {0}")]
    Length(usize),
    /// The word at this position, counted from 1, is not in the word list.
    #[error("word {0} is not in the word list: check its spelling")]
    Word(usize),
    /// All words are in the list, but the check bits don't match.
    #[error("these words are not a valid phrase: one is wrong, or they are in the wrong order")]
    Check,
}

impl Phrase {
    /// Creates a phrase from ten bytes of entropy, whose last six bits are replaced by check bits.
    #[must_use]
    pub fn from_entropy(entropy: &[u8; 10]) -> Self {
        let bits = entropy.iter().fold(0_u128, |bits, byte| bits << 8 | u128::from(*byte));
        Self::from_bits(checked(bits))
    }

    /// Parses a phrase as people type it: in any case, with whitespace, commas or hyphens between words. Only
    /// the first four letters of each word count.
    pub fn parse(text: &str) -> Result<Self, PhraseError> {
        let lower = Zeroizing::new(text.to_lowercase());
        let typed = lower.split(|letter: char| letter.is_whitespace() || ",-".contains(letter));
        let typed: Vec<&str> = typed.filter(|word| !word.is_empty()).collect();
        let mut phrase = Self([0; LENGTH]);
        if typed.len() != LENGTH {
            return Err(PhraseError::Length(typed.len()));
        }
        for (place, (number, word)) in phrase.0.iter_mut().zip(typed).enumerate() {
            let start = word.get(..PREFIX).ok_or(PhraseError::Word(place + 1))?;
            let known = (0..).zip(words()).find(|(_, known)| known.starts_with(start));
            *number = known.ok_or(PhraseError::Word(place + 1))?.0;
        }
        let bits = phrase.0.iter().fold(0, |bits, number| bits << WORD_BITS | u128::from(*number));
        if checked(bits) == bits { Ok(phrase) } else { Err(PhraseError::Check) }
    }

    /// Returns the words in lower case, separated by single spaces.
    #[must_use]
    pub fn to_text(&self) -> Zeroizing<String> {
        let mut text = Zeroizing::new(String::with_capacity(LENGTH * 9));
        for number in self.0 {
            if !text.is_empty() {
                text.push(' ');
            }
            text.push_str(words().nth(number.into()).unwrap_or_default());
        }
        text
    }

    /// Derives the key with which the phrase's owner writes to `reader` and opens the answers. Takes about a
    /// tenth of a second and 64 MiB.
    #[must_use]
    #[expect(clippy::expect_used, reason = "the parameters are constant and valid")]
    pub fn key_for(&self, reader: &VerifyingKey) -> SigningKey {
        let params = Params::new(MEMORY_KIB, PASSES, 1, Some(32)).expect("good parameters");
        let mut seed = Zeroizing::new([0; 32]);
        Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
            .hash_password_into(self.to_text().as_bytes(), reader.as_bytes(), &mut *seed)
            .expect("good lengths");
        SigningKey::from_seed(&seed)
    }

    fn from_bits(bits: u128) -> Self {
        let number = |place: usize| {
            let shift = WORD_BITS as usize * (LENGTH - 1 - place);
            u16::try_from(bits >> shift & ((1 << WORD_BITS) - 1)).unwrap_or_default()
        };
        Self(core::array::from_fn(number))
    }
}

fn words() -> impl Iterator<Item = &'static str> {
    WORDS.split_ascii_whitespace()
}

/// Replaces the last six of 80 bits with their check bits.
fn checked(bits: u128) -> u128 {
    let random = bits >> CHECK_BITS << CHECK_BITS;
    let digest = Digest::of_parts(&[CHECK_LABEL, &random.to_be_bytes()[6..]]);
    random | u128::from(digest.as_bytes()[0] >> (8 - CHECK_BITS))
}

impl Drop for Phrase {
    fn drop(&mut self) {
        self.0.zeroize();
    }
}

impl fmt::Debug for Phrase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Phrase(..)")
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_words_are_sorted_and_differ_in_their_first_letters() {
        let starts: Vec<&str> = words().map(|word| &word[..PREFIX]).collect();
        assert_eq!(starts.len(), 1 << WORD_BITS);
        assert!(starts.is_sorted_by(|one, next| one < next));
        assert!(words().all(|word| word.len() <= 8 && word.bytes().all(|byte| byte.is_ascii_lowercase())));
    }

    #[test]
    fn a_phrase_gives_each_reader_another_key_and_the_same_one_again() {
        let phrase = Phrase::from_entropy(&[7; 10]);
        let readers = [1, 2].map(|seed| SigningKey::from_seed(&[seed; 32]).verifying_key());
        let keys = readers.map(|reader| phrase.key_for(&reader).verifying_key());
        assert_ne!(keys[0], keys[1]);
        let typed = Phrase::parse(&phrase.to_text()).unwrap();
        assert_eq!(typed.key_for(&readers[0]).verifying_key(), keys[0]);
        assert_eq!(format!("{phrase:?}"), "Phrase(..)");
    }

    #[test]
    fn mistakes_are_named() {
        let text = Phrase::from_entropy(&[7; 10]).to_text();
        let words: Vec<&str> = text.split(' ').collect();
        assert_eq!(Phrase::parse(&words[1..].join(" ")), Err(PhraseError::Length(7)));
        assert_eq!(Phrase::parse(""), Err(PhraseError::Length(0)));
        for wrong in ["xylophone", "a", "åäö", "ééé"] {
            let mut words = words.clone();
            words[2] = wrong;
            assert_eq!(Phrase::parse(&words.join(" ")), Err(PhraseError::Word(3)), "{wrong}");
        }
    }

    #[test]
    fn words_in_another_order_are_noticed_nearly_always() {
        let noticed = (0..200_u8).filter(|seed| {
            let mut swapped = Phrase::from_entropy(&[*seed; 10]);
            swapped.0.swap(2, 3);
            Phrase::parse(&swapped.to_text()) == Err(PhraseError::Check)
        });
        // One wrong order in 64 has the same check bits.
        assert!(noticed.count() > 180);
    }

    proptest! {
        #[test]
        fn a_phrase_is_read_as_people_type_it(entropy: [u8; 10]) {
            let phrase = Phrase::from_entropy(&entropy);
            let text = phrase.to_text();
            prop_assert_eq!(Phrase::parse(&text), Ok(phrase.clone()));
            prop_assert_eq!(Phrase::parse(&text.to_uppercase().replace(' ', " - ")), Ok(phrase.clone()));
            let short: Vec<&str> = text.split(' ').map(|word| &word[..PREFIX]).collect();
            prop_assert_eq!(Phrase::parse(&short.join("\n")), Ok(phrase));
        }
    }
}
