//! The words of a search. They match the starts of words in any order, and without regard to case or accents.
//! A URL, with or without its scheme, also matches the address under which a photo was logged.

use std::cmp::Reverse;

use percent_encoding::percent_decode_str;
use unicode_normalization::{UnicodeNormalization as _, char::is_combining_mark};
use url::{Position, Url};

/// Maximum number of words that are compared. Each costs a pass over the text, and the longest say the most.
const MAX_WORDS: usize = 32;
/// Minimum number of hex digits with which a word matches the start of a digest. Fewer match by chance.
const MIN_DIGEST_DIGITS: usize = 8;

/// The text of a search.
#[derive(Debug, Default)]
pub(super) struct Words {
    /// Folded words, each of which has to occur.
    folded: Vec<String>,
    /// The whole text, if it is a URL.
    address: Option<Address>,
}

/// A URL in one spelling, since browsers show and copy it with or without escapes, and its host in Unicode or Punycode.
#[derive(Debug)]
struct Address {
    scheme: Option<String>,
    /// The host, the port and the path.
    bare: String,
    /// The bare address with its query and fragment.
    whole: String,
}

impl Address {
    fn parse(text: &str) -> Option<Self> {
        let full = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let scheme = full.as_ref().map(|url| url.scheme().to_owned());
        let url =
            full.or_else(|| Url::parse(&format!("https://{text}")).ok().filter(|_| begins_with_host(text)))?;
        Some(Self {
            scheme,
            bare: decoded(&url[Position::BeforeHost..Position::AfterPath]),
            whole: decoded(&url[Position::BeforeHost..]),
        })
    }
}

impl Words {
    pub(super) fn parse(query: &str) -> Self {
        let address = Address::parse(query.trim());
        let query = fold(query);
        let mut words: Vec<_> = query.split(|letter: char| !letter.is_alphanumeric()).collect();
        words.retain(|word| !word.is_empty());
        if words.is_empty() {
            // A search for an emoji must not match everything.
            words = query.split_whitespace().collect();
        }
        words.sort_unstable_by_key(|word| (Reverse(word.len()), *word));
        words.dedup();
        let folded = words.into_iter().take(MAX_WORDS).map(String::from).collect();
        Self { folded, address }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.folded.is_empty()
    }

    /// Returns true if a payload certainly lacks one of the words, or `also`. This is much cheaper than parsing it.
    pub(super) fn rule_out(&self, payload: &[u8], also: &str) -> bool {
        let Ok(json) = str::from_utf8(payload) else { return true };
        if json.contains("\\u") || self.address.is_some() {
            return false;
        }
        let json = fold(json);
        !(json.contains(also) && self.folded.iter().all(|word| json.contains(word.as_str())))
    }

    /// Returns true if each word begins a word in one of the texts, or one of the digests.
    pub(super) fn match_all(&self, texts: &[&str], digests: &[&str]) -> bool {
        let text = fold(&texts.join("\n"));
        self.folded.iter().map(String::as_str).all(|word| {
            text.match_indices(word).any(|(at, _)| begins_word(&text[..at], word))
                || (word.len() >= MIN_DIGEST_DIGITS && digests.iter().any(|digest| digest.starts_with(word)))
        })
    }

    /// Returns true if the search is a photo's logged address, or that of a folder which contains it.
    pub(super) fn match_address(&self, logged: &str) -> bool {
        let Some(sought) = &self.address else { return false };
        let Some(logged) = Address::parse(logged) else { return false };
        let is_inside = |rest: &str| sought.whole.ends_with('/') || rest.starts_with('/');
        // Sites add queries and fragments to the addresses that readers copy.
        let is_same = logged.whole == sought.whole || logged.whole == sought.bare;
        (sought.scheme.is_none() || sought.scheme == logged.scheme)
            && (is_same || logged.whole.strip_prefix(sought.whole.as_str()).is_some_and(is_inside))
    }
}

/// Returns true if a word of a text can begin with `word` after `before`.
fn begins_word(before: &str, word: &str) -> bool {
    let (Some(last), Some(first)) = (before.chars().next_back(), word.chars().next()) else { return true };
    let is_spaced = |letter: char| letter.is_alphanumeric() && !is_unspaced(letter);
    // Cameras put a number right after letters, as in DSC0042.
    !(is_spaced(last) && is_spaced(first)) || last.is_numeric() != first.is_numeric()
}

/// Returns true for the scripts that put no spaces between words: Thai, Lao, Tibetan, Myanmar, Khmer, Han and kana.
const fn is_unspaced(letter: char) -> bool {
    matches!(
        letter,
        '\u{e00}'..='\u{109f}' | '\u{1780}'..='\u{17ff}' | '\u{2e80}'..='\u{a4cf}' | '\u{20000}'..='\u{3ffff}'
    )
}

/// Returns a part of an address without escapes, and with its accents composed.
fn decoded(address: &str) -> String {
    percent_decode_str(address).decode_utf8_lossy().chars().nfc().collect()
}

/// Returns true if a text looks like `HOST/PATH`, as browsers show an address. A host alone looks like a file's name.
fn begins_with_host(text: &str) -> bool {
    text.split_once('/')
        .is_some_and(|(host, _)| host.contains(['.', ':']) && !host.contains(char::is_whitespace))
}

/// Returns a text in lower case, and without accents.
fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let mut folded = String::with_capacity(text.len());
    for letter in text.nfkd().filter(|letter| !is_combining_mark(*letter)).flat_map(char::to_lowercase) {
        // Unicode doesn't decompose these letters, but people type them like this.
        match letter {
            'ß' => folded.push_str("ss"),
            'æ' => folded.push_str("ae"),
            'œ' => folded.push_str("oe"),
            'ø' => folded.push('o'),
            'ł' => folded.push('l'),
            'đ' => folded.push('d'),
            'ı' => folded.push('i'),
            'ς' => folded.push('σ'),
            // Text from a web page has invisible hints for hyphenation, line breaks and direction.
            '\u{ad}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2060}' | '\u{feff}' => {}
            _ => folded.push(letter),
        }
    }
    folded
}

#[cfg(test)]
mod tests {
    use super::*;

    const DIGEST: &str = "0123456789abcdef";

    fn finds(query: &str, text: &str) -> bool {
        let words = Words::parse(query);
        let is_match = words.match_all(&[text], &[DIGEST]);

        let escaped: Vec<_> = text.encode_utf16().map(|unit| format!("\\u{unit:04x}")).collect();
        for spelling in [serde_json::to_string(text).unwrap(), escaped.concat()] {
            let payload = format!("{spelling}{DIGEST}");
            assert!(!(is_match && words.rule_out(payload.as_bytes(), "")), "{query} in {payload}");
        }
        is_match
    }

    #[test]
    fn words_match_in_any_order_case_and_accent() {
        for (query, text) in [
            ("winner MARATHON", "marathon-winner.jpg"),
            ("\u{201c}marathon winner\u{201d}", "marathon_winner.jpg"),
            ("zurich", "Fog over Zürich"),
            ("Zürich", "ZURICH"),
            ("Zürich", "Zu\u{308}rich"),
            ("lodz strasse tromso", "Łódź, Straße, Tromsø"),
            ("istanbul diyarbakir", "İstanbul, Diyarbakır"),
            ("ΟΔΟΣ", "οδός"),
            ("Erd\u{ad}beben", "Erdbeben"),
            ("Erdbeben", "Erd\u{ad}beben"),
            ("東京", "東京都の写真"),
            ("🌊", "The \"flood\" 🌊"),
            ("01234567", ""),
        ] {
            assert!(finds(query, text), "{query} in {text}");
        }
        for (query, text) in [("marathon loser", "marathon-winner.jpg"), ("🌊", "flood"), ("0123", "")] {
            assert!(!finds(query, text), "{query} in {text}");
        }
    }

    #[test]
    fn an_address_matches_its_photo_and_the_photos_in_its_folder() {
        let logged = "https://paper.example/2026/launch.jpg";
        let matches = |query: &str| Words::parse(query).match_address(logged);
        for query in [logged, "https://paper.example/2026/launch.jpg?w=600#top", "https://paper.example/2026"]
        {
            assert!(matches(query), "{query}");
        }
        for query in ["https://paper.example/20", "https://other.example/2026/launch.jpg", "paper", ""] {
            assert!(!matches(query), "{query}");
        }

        for query in
            ["paper.example/2026/launch.jpg", "paper.example/2026/launch.jpg?w=600", "paper.example/"]
        {
            assert!(matches(query), "{query}");
        }
        for query in ["paper.example", "example/2026", "aper.example/2026", "http://paper.example/2026"] {
            assert!(!matches(query), "{query}");
        }
        assert!(finds("paper.example/desk", "Ask the desk of paper.example"));

        let long = format!("https://paper.example/{}launch.jpg", "a/".repeat(MAX_WORDS));
        assert!(Words::parse(&long).match_address(&long));
        assert!(finds(&long, &format!("First published at {long}")));
        assert!(!finds(&long, logged));
    }

    #[test]
    fn a_word_matches_only_where_a_word_begins() {
        for (query, text) in
            [("Iran", "Tirana, and Iranian ships"), ("0042", "DSC0042.jpg"), ("京都", "東京都")]
        {
            assert!(finds(query, text), "{query} in {text}");
        }
        for (query, text) in [("Iran", "Tirana"), ("42", "DSC0042.jpg")] {
            assert!(!finds(query, text), "{query} in {text}");
        }
    }

    #[test]
    fn an_address_matches_however_it_is_encoded() {
        let spellings = ["Café Müller.jpg", "Caf%C3%A9%20M%c3%bcller.jpg", "Cafe%CC%81%20Mu\u{308}ller.jpg"];
        for (logged, sought) in spellings.into_iter().flat_map(|one| spellings.map(|other| (one, other))) {
            let words = Words::parse(&format!("paper.example/{sought}"));
            assert!(words.match_address(&format!("https://paper.example/{logged}")), "{sought} in {logged}");
        }
    }

    #[test]
    fn a_host_matches_in_any_case_and_in_punycode() {
        let hosts = ["zürich.example", "Zürich.Example", "xn--zrich-kva.example"];
        for (logged, sought) in hosts.into_iter().flat_map(|one| hosts.map(|other| (one, other))) {
            let words = Words::parse(&format!("Https://{sought}/lake.jpg"));
            assert!(words.match_address(&format!("https://{logged}/lake.jpg")), "{sought} in {logged}");
        }
    }

    #[test]
    fn a_whole_caption_finds_itself() {
        let words: Vec<_> = (0..3 * MAX_WORDS).map(|number| format!("word{number}")).collect();
        assert!(finds(&words.join(" "), &words.join(" ")));
        assert!(!finds(&words.join(" "), "word10 word11"));
    }
}
