//! Safe output of other people's text: it can't end a line, colour it or reverse its direction.

use icu_properties::{
    CodePointMapData, CodePointSetData,
    props::{BidiClass, CanonicalCombiningClass, DefaultIgnorableCodePoint, Emoji, LineBreak},
};

/// The emoji that tags turn into the flag of a region, such as Scotland.
const BLACK_FLAG: char = '\u{1f3f4}';
/// Maximum number of tags in such a flag.
const MAX_TAGS: usize = 7;
/// The mark that turns a digit into an emoji.
const KEYCAP: char = '\u{20e3}';

/// Escapes control characters in a text, and those that are invisible or change the direction of others. The
/// invisible characters that scripts and emoji are spelt with stay where they belong.
#[must_use]
pub fn printable(text: &str) -> String {
    if is_plain(text) {
        return text.into();
    }
    replace_hidden(text, |hidden, text| text.extend(hidden.escape_default()))
}

/// Makes each line of a text [`printable`], whoever wrote its parts.
pub fn printable_lines(text: &str) -> String {
    text.split('\n').map(printable).collect::<Vec<_>>().join("\n")
}

/// Like [`printable`], but `replace` writes what stands in for a hidden character.
pub fn replace_hidden(text: &str, replace: impl Fn(char, &mut String)) -> String {
    let mut shown = String::with_capacity(text.len());
    let mut characters = text.chars().peekable();
    while let Some(c) = characters.next() {
        if is_hidden(c) && !is_spelling(&shown, c, characters.peek().copied().unwrap_or(' ')) {
            replace(c, &mut shown);
        } else {
            shown.push(c);
        }
    }
    shown
}

/// Returns true for controls, line and paragraph separators, the marks of interlinear annotations, and Unicode's
/// default-ignorable characters.
fn is_hidden(c: char) -> bool {
    if c.is_ascii() {
        return c.is_ascii_control();
    }
    c.is_control()
        || matches!(c, '\u{2028}' | '\u{2029}' | '\u{fff9}'..='\u{fffb}')
        || CodePointSetData::new::<DefaultIgnorableCodePoint>().contains(c)
}

/// Returns true if a hidden character is part of the spelling where it stands. Elsewhere it only makes names look alike.
fn is_spelling(earlier: &str, c: char, after: char) -> bool {
    let before = earlier.chars().next_back().unwrap_or(' ');
    match c {
        '\u{200b}' => has_no_spaces(before) && has_no_spaces(after),
        '\u{200c}' | '\u{200d}' => {
            let is_virama = CodePointMapData::<CanonicalCombiningClass>::new().get(before)
                == CanonicalCombiningClass::Virama;
            is_virama || ((takes_joiners(before) || before == '\u{fe0f}') && takes_joiners(after))
        }
        // A directional mark has no more effect than the letter beside it.
        '\u{61c}' | '\u{200e}' | '\u{200f}' => is_right_to_left(before) || is_right_to_left(after),
        '\u{fe0e}' | '\u{fe0f}' => is_emoji(before) || (before.is_ascii_graphic() && after == KEYCAP),
        _ if is_tag(c) => earlier.chars().rev().take(MAX_TAGS).find(|c| !is_tag(*c)) == Some(BLACK_FLAG),
        _ => false,
    }
}

/// Returns true for the visible characters of the scripts from Arabic to Sinhala and of South-East Asia, and for emoji.
fn takes_joiners(c: char) -> bool {
    (matches!(c, '\u{600}'..='\u{dff}') && !is_hidden(c)) || has_no_spaces(c) || is_emoji(c)
}

/// Returns true for scripts like Thai, in which an invisible space marks the end of a word.
fn has_no_spaces(c: char) -> bool {
    CodePointMapData::<LineBreak>::new().get(c) == LineBreak::ComplexContext && !is_hidden(c)
}

fn is_right_to_left(c: char) -> bool {
    let class = CodePointMapData::<BidiClass>::new().get(c);
    (class == BidiClass::RightToLeft || class == BidiClass::ArabicLetter) && !is_hidden(c)
}

fn is_emoji(c: char) -> bool {
    !c.is_ascii() && CodePointSetData::new::<Emoji>().contains(c)
}

const fn is_tag(c: char) -> bool {
    matches!(c, '\u{e0020}'..='\u{e007f}')
}

/// Returns true if a text has only printable ASCII. Unoptimised, this loop is many times as fast as an iterator.
const fn is_plain(text: &str) -> bool {
    let mut rest = text.as_bytes();
    while let [b' '..=b'~', after @ ..] = rest {
        rest = after;
    }
    rest.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_and_emoji_keep_their_spelling() {
        for text in [
            "می\u{200c}خواهم",
            "क्\u{200d}ष അവന്\u{200d}.",
            "สวัสดี\u{200b}ครับ",
            "שלום\u{200f}!",
            "👩🏽\u{200d}🚀 🐈\u{200d}⬛ ❤\u{fe0f}\u{200d}🔥 ©\u{fe0f} 1\u{fe0f}\u{20e3}",
            "🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}",
        ] {
            assert_eq!(printable(text), text);
        }
    }

    #[test]
    fn elsewhere_each_hidden_character_is_escaped_once() {
        let hidden = "\n\u{1b}\u{85}\u{ad}\u{61c}\u{200b}\u{200c}\u{200d}\u{200f}\u{2028}\u{202e}\u{2067}\u{3164}\u{fe0f}\u{feff}\u{e0041}";
        for c in hidden.chars() {
            let shown = printable(&format!("a{c}{c}b"));
            assert_eq!(shown, format!("a{0}{0}b", c.escape_default()));
            assert_eq!(printable(&shown), shown);
        }
        assert_eq!(printable("ש\u{202e}ל"), r"ש\u{202e}ל");
        assert!(printable(&format!("🏴{}", "\u{e0041}".repeat(8))).ends_with(r"\u{e0041}"));
    }
}
