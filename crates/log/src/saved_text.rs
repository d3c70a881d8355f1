//! Tolerant reading of text files that Windows, mail programs or editors have changed.
//!
//! Signed or hashed texts have exactly one spelling, and their parsers are strict. Programs that open a
//! user's file read it through this module, so that a changed line end doesn't make the file invalid.

use alloc::{borrow::Cow, string::String, vec::Vec};

const MARK: char = '\u{feff}';

/// The reason why bytes are not text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EncodingError {
    /// This line, counted from 1, is not UTF-8.
    #[error("line {0} is not UTF-8; save it in that encoding")]
    Utf8(usize),
    /// The text has the byte-order mark of UTF-16, but is something else.
    #[error("it is malformed UTF-16; save it as UTF-8")]
    Utf16,
    /// The text has no byte-order mark, and begins with a character of two bytes.
    #[error("it looks like UTF-16 without a byte-order mark; save it as UTF-8")]
    Unmarked,
}

/// Decodes UTF-8, or UTF-16 with a byte-order mark. The mark is removed.
pub fn decode_text(bytes: &[u8]) -> Result<Cow<'_, str>, EncodingError> {
    let text = match bytes {
        [0xff, 0xfe, rest @ ..] => String::from_utf16le(rest),
        [0xfe, 0xff, rest @ ..] => String::from_utf16be(rest),
        [0, _, ..] | [_, 0, ..] => return Err(EncodingError::Unmarked),
        _ => {
            let line_at = |end: usize| bytes[..end].split(|byte| *byte == b'\n').count();
            let text =
                str::from_utf8(bytes).map_err(|error| EncodingError::Utf8(line_at(error.valid_up_to())))?;
            // A tool that adds a mark may find one there already.
            return Ok(text.trim_start_matches(MARK).into());
        }
    };
    // UTF-32 begins with the same mark, and reads as UTF-16 with zeros.
    let mut text = text.ok().filter(|text| !text.contains('\0')).ok_or(EncodingError::Utf16)?;
    text.drain(..text.len() - text.trim_start_matches(MARK).len());
    Ok(text.into())
}

/// Refuses UTF-16 that [`decode_text`] can't read, for formats that may have bytes other than UTF-8.
pub fn check_utf16(bytes: &[u8]) -> Result<(), EncodingError> {
    match decode_text(bytes) {
        Ok(_) | Err(EncodingError::Utf8(_)) => Ok(()),
        Err(error) => Err(error),
    }
}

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
/// Accepts CR LF, CR CR LF or CR alone as line ends. Bytes that [`decode_text`] refuses are kept, for their parser to
/// judge. No line end is added to the last line, because the file may be cut off there.
#[must_use]
pub fn restore_text(bytes: &[u8]) -> Cow<'_, [u8]> {
    let decoded = decode_text(bytes);
    let text = match &decoded {
        Ok(text) => text.as_bytes(),
        Err(EncodingError::Utf8(_)) => bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes),
        Err(_) => return Cow::Borrowed(bytes),
    };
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
    fn what_is_not_text_is_refused_with_its_cause() {
        for (bytes, cause) in [
            (utf16("log — x\r\n", u16::to_le_bytes), EncodingError::Unmarked),
            (utf16("log — x\r\n", u16::to_be_bytes), EncodingError::Unmarked),
            (b"\xff\xfea\0b".to_vec(), EncodingError::Utf16),
            (b"\xff\xfe\0\xd8".to_vec(), EncodingError::Utf16),
            (b"\xff\xfe\0\0a\0\0\0".to_vec(), EncodingError::Utf16),
            (b"a\ncaf\xe9".to_vec(), EncodingError::Utf8(2)),
        ] {
            assert_eq!(decode_text(&bytes), Err(cause));
            assert_eq!(restore_text(&bytes), bytes);
        }
        let unmarked = utf16("quorum none\n", u16::to_le_bytes);
        let cause = EncodingError::Unmarked;
        assert_eq!(read_saved_text(&unmarked, crate::Policy::parse).err(), Some(cause.into()));
        assert_eq!(read_saved_text(&unmarked, crate::Receipt::parse).err(), Some(cause.into()));
    }

    #[test]
    fn blank_lines_are_no_text() {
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
