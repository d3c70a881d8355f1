//! The words of a search. They match in any order, and without regard to case or accents.

use jurat_http::Problem;
use unicode_normalization::{UnicodeNormalization as _, char::is_combining_mark};

use super::wrong;

/// Maximum number of words in a search.
const MAX_WORDS: usize = 16;
/// Minimum number of hex digits with which a word matches the start of a digest. Fewer match by chance.
const MIN_DIGEST_DIGITS: usize = 8;

/// Folded words, each of which has to occur.
#[derive(Debug, Default)]
pub(super) struct Words(Vec<String>);

impl Words {
    pub(super) fn parse(query: &str) -> Result<Self, Problem> {
        let query = fold(query);
        let mut words: Vec<_> = query.split(|letter: char| !letter.is_alphanumeric()).collect();
        words.retain(|word| !word.is_empty());
        if words.is_empty() {
            // A search for an emoji must not match everything.
            words = query.split_whitespace().collect();
        }
        if words.len() > MAX_WORDS {
            return Err(wrong("words", format!("a search has at most {MAX_WORDS} words")));
        }
        Ok(Self(words.into_iter().map(String::from).collect()))
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if a payload certainly lacks one of the words, or `also`. This is much cheaper than parsing it.
    pub(super) fn rule_out(&self, payload: &[u8], also: &str) -> bool {
        let Ok(json) = str::from_utf8(payload) else { return true };
        if json.contains("\\u") {
            return false;
        }
        let json = fold(json);
        !(json.contains(also) && self.0.iter().all(|word| json.contains(word.as_str())))
    }

    /// Returns true if each word is in one of the texts, or begins one of the digests.
    pub(super) fn match_all(&self, texts: &[&str], digests: &[&str]) -> bool {
        let text = fold(&texts.join("\n"));
        self.0.iter().map(String::as_str).all(|word| {
            text.contains(word)
                || (word.len() >= MIN_DIGEST_DIGITS && digests.iter().any(|digest| digest.starts_with(word)))
        })
    }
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
        let words = Words::parse(query).unwrap();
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
    fn too_many_words_are_refused() {
        assert!(Words::parse(&"a ".repeat(MAX_WORDS)).is_ok());
        assert_eq!(Words::parse(&"a ".repeat(MAX_WORDS + 1)).unwrap_err().field.as_deref(), Some("words"));
    }
}
