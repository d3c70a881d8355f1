//! Text files, as an editor, a mail or Windows may have saved them.

use std::path::Path;

use jurat_log::{Note, Receipt, read_saved_text, restore_text};
use zeroize::Zeroizing;

use super::{read_bounded, read_content};
use crate::{Failure, names};

/// Reads a file of at most `limit` bytes in UTF-8 or UTF-16, and keeps its lines and blanks as they are.
pub fn read_unicode(path: &Path, limit: usize, what: &str) -> Result<String, Failure> {
    decode(&Zeroizing::new(read_content(path, limit, what)?))
        .map_err(|reason| Failure::Usage(format!("{}: {reason}", names::shown(path))))
}

/// Decodes UTF-8 or UTF-16, and removes a byte-order mark.
pub fn decode(bytes: &[u8]) -> Result<String, String> {
    let utf16 = |unit: fn([u8; 2]) -> u16| {
        let (pairs, rest) = bytes.as_chunks();
        let text: Result<String, _> = char::decode_utf16(pairs.iter().copied().map(unit)).collect();
        text.ok()
            .filter(|text| rest.is_empty() && !text.contains('\0'))
            .ok_or("it is neither UTF-8 nor UTF-16")
    };
    let mut text = match bytes {
        [0xff, 0xfe, ..] | [_, 0, ..] => utf16(u16::from_le_bytes)?,
        [0xfe, 0xff, ..] | [0, ..] => utf16(u16::from_be_bytes)?,
        _ => str::from_utf8(bytes).map(String::from).map_err(|error| {
            let line = bytes[..error.valid_up_to()].split(|byte| *byte == b'\n').count();
            format!("line {line} is not UTF-8; save it in that encoding")
        })?,
    };
    text.drain(..text.len() - text.trim_start_matches('\u{feff}').len());
    Ok(text)
}

/// Reads a text file of at most `limit` bytes whose exact bytes no signature covers: configurations, policies,
/// JSON. It may come from Windows, from a mail or from an editor (see [`restore_text`]).
pub fn read_text(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    read_bounded(path, limit, what).map(|bytes| restore_text(&bytes).into_owned())
}

/// Restores a file that ends with a signed note to its signed bytes. They stay as they are if `reads` accepts
/// them; otherwise changes to line ends by an editor, a mail or Windows are undone. If `reads` accepts neither,
/// the file stays as it is.
pub fn restore_signed(bytes: Vec<u8>, reads: impl Fn(&[u8]) -> bool) -> Vec<u8> {
    read_saved_text(&bytes, |text| reads(text).then(|| text.to_vec()).ok_or(())).unwrap_or(bytes)
}

/// Returns true if these are the bytes of a receipt with a checkpoint's note.
pub fn is_receipt(bytes: &[u8]) -> bool {
    Receipt::parse(bytes).is_ok_and(|receipt| Note::parse(receipt.checkpoint().as_bytes()).is_ok())
}

/// Returns true if these are the bytes of a signed note. A note's text may begin with a byte-order mark or an empty line,
/// but that of a checkpoint or a manifest never does: an editor has added them.
pub fn is_note(bytes: &[u8]) -> bool {
    Note::parse(bytes).is_ok()
        && !["\u{feff}", "\n", " "].iter().any(|start| bytes.starts_with(start.as_bytes()))
}
