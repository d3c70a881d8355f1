//! Tolerant reading of text files that Windows, mail programs or editors have changed.
//!
//! Signed or hashed texts have exactly one spelling, and their parsers are strict. Programs that open a
//! user's file read it through this module, so that a changed line end doesn't make the file invalid.

use alloc::{borrow::Cow, string::String, vec::Vec};

const UTF8_MARK: &[u8] = b"\xef\xbb\xbf";
const UTF16_MARKS: [&[u8]; 2] = [b"\xff\xfe", b"\xfe\xff"];

/// Parses a text file as it is. If that fails, parses it with the changes of editors, mail programs and
/// Windows undone (see [`restore_text`]) and a final line end added, which some editors omit.
///
/// A file that parses as it is always means exactly what its bytes say.
pub fn read_saved_text<T, E>(bytes: &[u8], read: impl Fn(&[u8]) -> Result<T, E>) -> Result<T, E> {
    read(bytes).or_else(|error| {
        let mut restored = restore_text(bytes).into_owned();
        if restored.last().is_some_and(|last| *last != b'\n') {
            restored.push(b'\n');
        }
        if restored == bytes { Err(error) } else { read(&restored) }
    })
}

/// Normalises a text file: UTF-8 without a byte-order mark, LF at the end of each line, no blanks before it,
/// and no empty lines at the start and end.
///
/// Accepts UTF-16 with or without a byte-order mark, and CR LF, CR CR LF or CR alone as line ends. Bytes that
/// are neither UTF-8 nor UTF-16 are kept. No line end is added to the last line, because the file may be cut
/// off there.
#[must_use]
pub fn restore_text(bytes: &[u8]) -> Cow<'_, [u8]> {
    let decoded = decode_utf16(bytes);
    let mut text = decoded.as_deref().map_or(bytes, str::as_bytes);
    while let Some(rest) = text.strip_prefix(UTF8_MARK) {
        text = rest;
    }
    let line_end = if text.contains(&b'\n') { b'\n' } else { b'\r' };
    let lines: Vec<&[u8]> = text.split(|octet| *octet == line_end).map(trim_end).collect();
    let is_filled = |line: &&[u8]| !line.is_empty();
    let (Some(first), Some(last)) = (lines.iter().position(is_filled), lines.iter().rposition(is_filled))
    else {
        return if bytes.is_empty() { Cow::Borrowed(bytes) } else { Cow::Owned(Vec::new()) };
    };
    let mut restored = lines[first..=last].join(&b'\n');
    if last + 1 < lines.len() {
        restored.push(b'\n');
    }
    if restored == bytes { Cow::Borrowed(bytes) } else { Cow::Owned(restored) }
}

fn trim_end(line: &[u8]) -> &[u8] {
    let length = line.iter().rposition(|octet| !matches!(octet, b' ' | b'\t' | b'\r'));
    &line[..length.map_or(0, |last| last + 1)]
}

/// Decodes UTF-16. Without a byte-order mark, it is recognised by an ASCII character at the start.
fn decode_utf16(bytes: &[u8]) -> Option<String> {
    let units: fn([u8; 2]) -> u16 = match bytes {
        [0xff, 0xfe, ..] | [1..=0xff, 0, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] | [0, 1..=0xff, ..] => u16::from_be_bytes,
        _ => return None,
    };
    let bytes = UTF16_MARKS.iter().find_map(|mark| bytes.strip_prefix(*mark)).unwrap_or(bytes);
    let (pairs, rest) = bytes.as_chunks();
    let text = char::decode_utf16(pairs.iter().map(|pair| units(*pair))).collect::<Result<_, _>>();
    text.ok().filter(|_| rest.is_empty())
}

#[cfg(test)]
mod tests {
    use alloc::borrow::ToOwned;

    use proptest::prelude::*;

    use super::*;

    /// A text as saved by a plain editor.
    fn texts() -> impl Strategy<Value = String> {
        let line = "[a-z—é#]([a-z—é ]{0,6}[a-z])?";
        prop::collection::vec(prop_oneof![4 => line, 1 => Just(String::new())], 1..6).prop_map(|lines| {
            let text = lines.join("\n");
            text.trim_matches('\n').to_owned() + "x\n"
        })
    }

    fn utf16(text: &str, to_bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(to_bytes).collect()
    }

    proptest! {
        #[test]
        fn what_editors_and_windows_change_is_undone(text in texts()) {
            let crlf = text.replace('\n', "\r\n");
            let marked = "\u{feff}".to_owned() + &crlf;
            let saved = [
                text.clone().into_bytes(),
                crlf.clone().into_bytes(),
                text.replace('\n', "\r\r\n").into_bytes(),
                text.replace('\n', "\r").into_bytes(),
                text.replace('\n', " \t\n").into_bytes(),
                marked.clone().into_bytes(),
                (text.clone() + "\n\n").into_bytes(),
                ("\r\n".to_owned() + &crlf + "  ").into_bytes(),
                utf16(&marked, u16::to_le_bytes),
                utf16(&marked, u16::to_be_bytes),
            ];
            for saved in saved {
                prop_assert_eq!(&*restore_text(&saved), text.as_bytes(), "{:?}", saved);
            }
            prop_assert!(matches!(restore_text(text.as_bytes()), Cow::Borrowed(_)));
            // A last line without a line end may be cut off, so none is added.
            let cut = text.trim_end();
            let saved = cut.replace('\n', "\r\n");
            prop_assert_eq!(&*restore_text(saved.as_bytes()), cut.as_bytes());
        }

        #[test]
        fn any_bytes_are_taken_and_grow_by_half_at_most(bytes: Vec<u8>) {
            prop_assert!(restore_text(&bytes).len() <= bytes.len() * 3 / 2);
        }
    }

    #[test]
    fn utf16_without_a_mark_is_known_by_its_first_character() {
        for to_bytes in [u16::to_le_bytes, u16::to_be_bytes] {
            assert_eq!(&*restore_text(&utf16("log — x\r\n", to_bytes)), "log — x\n".as_bytes());
        }
        // An odd number of bytes is not UTF-16.
        assert_eq!(&*restore_text(b"a\0b"), b"a\0b");
        assert_eq!(&*restore_text(b""), b"");
        assert_eq!(&*restore_text(b"\r\n \r\n"), b"");
    }

    #[test]
    fn what_reads_as_it_is_is_not_restored() {
        let read = |bytes: &[u8]| if bytes.starts_with(b"ok") { Ok(bytes.to_vec()) } else { Err(()) };
        assert_eq!(read_saved_text(b"ok \r\n", read), Ok(b"ok \r\n".to_vec()));
        assert_eq!(read_saved_text(b"\nok \r\n", read), Ok(b"ok\n".to_vec()));
        assert_eq!(read_saved_text(b"\nok", read), Ok(b"ok\n".to_vec()));
        assert_eq!(read_saved_text(b"no", read), Err(()));
    }
}
