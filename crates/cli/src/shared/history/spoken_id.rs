//! A network's id as words that people can read to each other on the phone.
//!
//! Someone who makes a genesis could look for two with equal words, and give them to different members. With
//! 160 bits that takes some 2^80 attempts.

use std::fmt;

use jurat_crypto::{Digest, NetworkId};

/// 1024 everyday English words in alphabetical order. No two begin with the same four letters.
const WORDS: &str = include_str!("spoken_words.txt");
const WORDS_OF_AN_ID: usize = 16;
const BITS_OF_A_WORD: usize = 10;
const WORDS_ON_A_LINE: usize = 4;

fn words() -> Vec<&'static str> {
    WORDS.split_ascii_whitespace().collect()
}

/// Returns the first 160 bits of an id as words of 10 bits each.
pub(crate) fn spoken(network: NetworkId) -> Vec<&'static str> {
    let words = words();
    let bytes = network.0.as_bytes();
    let bit = |at: usize| usize::from((bytes[at / 8] >> (7 - at % 8)) & 1);
    let word = |place: usize| {
        let first = place * BITS_OF_A_WORD;
        words[(first..first + BITS_OF_A_WORD).fold(0, |number, at| (number << 1) | bit(at))]
    };
    (0..WORDS_OF_AN_ID).map(word).collect()
}

/// Formats the words in lines of four, as they are read aloud.
pub(crate) fn in_lines(words: &[&str]) -> String {
    words.chunks(WORDS_ON_A_LINE).map(|line| format!("\n    {}", line.join(" "))).collect()
}

/// A network's id as a person gives it: in digits, or in the words that were read on the phone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TypedNetwork {
    /// All 64 digits.
    Whole(NetworkId),
    /// The places of the words in the list.
    Words([u16; WORDS_OF_AN_ID]),
}

impl TypedNetwork {
    /// Returns true if this network is meant.
    pub(crate) fn is(self, network: NetworkId) -> bool {
        match self {
            Self::Whole(id) => id == network,
            Self::Words(places) => {
                let words = words();
                places.iter().map(|place| words[usize::from(*place)]).eq(spoken(network))
            }
        }
    }

    /// Reads an argument.
    pub(crate) fn new(typed: &str) -> Result<Self, String> {
        let typed = typed.to_lowercase();
        let parts: Vec<&str> =
            typed.split(|c: char| !c.is_alphanumeric()).filter(|part| !part.is_empty()).collect();
        if let [one] = parts[..]
            && let Ok(id) = one.parse::<Digest>()
        {
            return Ok(Self::Whole(NetworkId(id)));
        }
        let known = words();
        let place = |word: &&str| {
            let place = known.binary_search(word).ok().and_then(|place| u16::try_from(place).ok());
            place.ok_or_else(|| format!("{word:?} is none of the words that stand for networks"))
        };
        let places = if parts.len() > 1 {
            parts.iter().map(place).collect::<Result<Vec<_>, _>>()?
        } else {
            Vec::new()
        };
        let places = places.try_into().map(Self::Words);
        places.map_err(|_| {
            format!("a network has an id of 64 hex digits, or of {WORDS_OF_AN_ID} words in quotes")
        })
    }
}

impl fmt::Display for TypedNetwork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Whole(id) => id.fmt(f),
            Self::Words(places) => {
                let words = words();
                let words: Vec<&str> = places.iter().map(|place| words[usize::from(*place)]).collect();
                f.write_str(&words.join(" "))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn no_word_is_taken_for_another() {
        let words = words();
        assert_eq!(words.len(), 1 << BITS_OF_A_WORD);
        assert!(words.is_sorted());
        let starts: BTreeSet<&str> = words.iter().map(|word| &word[..word.len().min(4)]).collect();
        assert_eq!(starts.len(), words.len());
    }

    #[test]
    fn an_id_is_read_from_its_first_bit_on() {
        let mut bytes = [0; 32];
        // 0000000001 1111111111, then zeros.
        bytes[..3].copy_from_slice(&[0b0000_0000, 0b0111_1111, 0b1111_0000]);
        let network = NetworkId(Digest::from_bytes(bytes));
        let words = spoken(network);
        assert_eq!(words[..3], ["accent", "zucchini", "abbey"]);
        assert_eq!(words.len(), WORDS_OF_AN_ID);
        let typed = TypedNetwork::new;
        for text in [words.join(", ").to_uppercase(), format!("\n{network} "), words.join("  ")] {
            let typed = typed(&text).unwrap();
            assert!(typed.is(network) && !typed.is(NetworkId(Digest::of(b"other"))), "{text}");
            assert_eq!(TypedNetwork::new(&typed.to_string()), Ok(typed));
        }
        for wrong in [&words[1..].join(" "), "", &network.to_string()[1..], "abbey accent"] {
            assert!(typed(wrong).unwrap_err().contains("64 hex digits, or of 16 words"), "{wrong}");
        }
        assert!(typed("abbey accemt").unwrap_err().contains("\"accemt\" is none of the words"));
    }
}
