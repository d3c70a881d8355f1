//! Safe output of texts from others: whole, and without power over the terminal.

use std::path::Path;

use jurat_log::decode_text;
use jurat_text::printable;

/// Number of digits of an id that people are shown.
pub(crate) const SHORT_ID: usize = 8;

/// Returns the first digits of an id, for people.
pub(crate) fn short_id(id: &str) -> &str {
    id.get(..SHORT_ID).unwrap_or_default()
}

/// Formats received content for people: a text with its paragraphs, or the path of a saved file. `options` are the
/// flags that save a file.
pub(crate) fn shown_content(
    content: &[u8],
    file: Option<&str>,
    saved: Option<&Path>,
    options: &str,
) -> String {
    match (file, saved) {
        (_, Some(path)) => format!("saved as {}", path.display()),
        (Some(name), None) => {
            let name = shown_text(name.as_bytes());
            format!("file {name}, {} bytes; get it with {options}", content.len())
        }
        (None, None) if is_file(content, None) => format!("{}; get them with {options}", shown_text(content)),
        (None, None) => shown_paragraphs(content),
    }
}

/// Returns true if content is not shown to people, and has to be saved: it has a name, or is not text.
pub(crate) fn is_file(content: &[u8], name: Option<&str>) -> bool {
    name.is_some() || decode_text(content).is_err()
}

/// Returns a text on one line.
pub(crate) fn shown_text(content: &[u8]) -> String {
    match decode_text(content) {
        Ok(text) => printable(&text),
        Err(_) => format!("({} bytes that are not text)", content.len()),
    }
}

/// Returns a text with its paragraphs. All lines but the first are indented, so that none looks like the next
/// message.
pub(crate) fn shown_paragraphs(content: &[u8]) -> String {
    let Ok(text) = decode_text(content) else { return shown_text(content) };
    let text = text.replace("\r\n", "\n").replace('\t', "    ");
    let text = text.strip_suffix('\n').unwrap_or(&text);
    if !text.contains('\n') {
        return shown_text(text.as_bytes());
    }
    let lines = text.split('\n').map(|line| {
        let line = printable(line);
        if line.is_empty() { line } else { format!("    {line}") }
    });
    format!("\n{}", lines.collect::<Vec<_>>().join("\n"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn is_dangerous(c: char) -> bool {
        c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{206f}' | '\u{feff}')
    }

    #[test]
    fn text_in_every_script_stays_as_it_was_written() {
        for text in [
            "می‌خواهم فردا بیایم",
            "สวัสดี\u{200b}ครับ",
            "👩\u{200d}👩\u{200d}👧 🏴\u{e0067}\u{e0062}\u{e0065}\u{e006e}\u{e0067}\u{e007f} ❤\u{fe0f}",
            "שלום\u{200f}!",
            "für alle",
        ] {
            assert_eq!(shown_text(text.as_bytes()), text);
            assert_eq!(shown_paragraphs(text.as_bytes()), text);
        }
    }

    #[test]
    fn paragraphs_stay_and_none_looks_like_another_message() {
        let text = "Dear editor,\r\n\r\n2026-01-01T00:00:00Z  node-1  forged\n\tindented\n";
        let shown = "\n    Dear editor,\n\n    2026-01-01T00:00:00Z  node-1  forged\n        indented";
        assert_eq!(shown_paragraphs(text.as_bytes()), shown);
        assert_eq!(shown_text(b"one\ntwo"), "one\\ntwo");
    }

    #[test]
    fn text_of_other_encodings_is_read_if_it_says_so() {
        let utf16 =
            |bytes: fn(u16) -> [u8; 2]| "\u{feff}héllo".encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        assert_eq!(shown_text(&utf16(u16::to_le_bytes)), "héllo");
        assert_eq!(shown_text(&utf16(u16::to_be_bytes)), "héllo");
        assert_eq!(shown_text("\u{feff}héllo".as_bytes()), "héllo");
        for bytes in [&[0xff, 0][..], &[0xff, 0xfe, 0], &[0xff, 0xfe, 0, 0xd8]] {
            assert_eq!(shown_text(bytes), format!("({} bytes that are not text)", bytes.len()));
        }
    }

    proptest! {
        /// Whatever was sent, no line of it begins at the margin, and nothing commands the terminal.
        #[test]
        fn nothing_that_others_wrote_commands_the_terminal(content in prop::collection::vec(any::<u8>(), 0..60), text in ".{0,40}") {
            for content in [content, text.into_bytes(), "\u{1b}[2J\u{202e}\u{2066}\n\u{85}x".into()] {
                let shown = shown_paragraphs(&content);
                prop_assert!(shown.chars().all(|c| c == '\n' || !is_dangerous(c)));
                prop_assert!(shown.split('\n').skip(1).all(|line| line.is_empty() || line.starts_with("    ")));
                prop_assert!(!shown_text(&content).chars().any(is_dangerous));
            }
        }
    }
}
