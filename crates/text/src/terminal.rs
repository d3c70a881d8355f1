//! Safe output of other people's text: it can't end a line, colour it or reverse its direction.

use icu_properties::{CodePointSetData, props::DefaultIgnorableCodePoint};

/// The variation selector that asks for an emoji in colour.
const EMOJI_SELECTOR: char = '\u{fe0f}';

/// Escapes control characters in a text, and those that are invisible or change the direction of others.
#[must_use]
pub fn printable(text: &str) -> String {
    if is_plain(text) {
        return text.into();
    }
    let mut printable = String::with_capacity(text.len());
    let mut before = None;
    let mut characters = text.chars().peekable();
    while let Some(c) = characters.next() {
        // Persian, the Indic scripts and emoji are spelt with joiners. Elsewhere those only make names look alike.
        let is_spelling = matches!(c, '\u{200c}' | '\u{200d}')
            && before.is_some_and(takes_joiners)
            && characters.peek().copied().is_some_and(takes_joiners);
        let is_stray_selector =
            c == EMOJI_SELECTOR && before.is_none_or(|before| before < '\u{2000}' || before == c);
        if (is_hidden(c) && !is_spelling) || is_stray_selector {
            printable.extend(c.escape_default());
        } else {
            printable.push(c);
        }
        before = Some(c);
    }
    printable
}

/// Returns true for controls, line and paragraph separators, the marks of interlinear annotations, and Unicode's
/// default-ignorable characters except the selector of coloured emoji.
fn is_hidden(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{2028}' | '\u{2029}' | '\u{fff9}'..='\u{fffb}')
        || (c != EMOJI_SELECTOR && CodePointSetData::new::<DefaultIgnorableCodePoint>().contains(c))
}

/// Returns true for the visible characters of the scripts from Arabic to Sinhala, and for emoji.
fn takes_joiners(c: char) -> bool {
    matches!(u32::from(c), 0x600..=0xdff | 0x2600..=0x27bf | 0xfe0f | 0x1_f300..=0x1_faff) && !is_hidden(c)
}

/// Returns true if a text has only printable ASCII. Unoptimised, this loop is many times as fast as an iterator.
const fn is_plain(text: &str) -> bool {
    let mut rest = text.as_bytes();
    while let [b' '..=b'~', after @ ..] = rest {
        rest = after;
    }
    rest.is_empty()
}
