//! Text files, as an editor, a mail or Windows may have saved them.

use std::path::Path;

use jurat_log::{Note, Receipt, check_utf16, decode_text, read_saved_text, restore_text};
use zeroize::Zeroizing;

use super::{read_bounded, read_content};
use crate::{Failure, names};

/// Reads a file of at most `limit` bytes in UTF-8 or UTF-16, and keeps its lines and blanks as they are.
pub fn read_unicode(path: &Path, limit: usize, what: &str) -> Result<String, Failure> {
    decode_text(&Zeroizing::new(read_content(path, limit, what)?))
        .map(String::from)
        .map_err(|reason| Failure::Usage(format!("{}: {reason}", names::shown(path))))
}

/// Reads a text file of at most `limit` bytes whose exact bytes no signature covers: configurations, policies,
/// JSON. It may come from Windows, from a mail or from an editor (see [`restore_text`]).
pub fn read_text(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    let bytes = read_bounded(path, limit, what)?;
    check_utf16(&bytes).map_err(|reason| Failure::Usage(format!("{}: {reason}", names::shown(path))))?;
    Ok(restore_text(&bytes).into_owned())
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
