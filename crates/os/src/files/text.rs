//! Text files, as an editor, a mail or Windows may have saved them.

use std::path::Path;

use jurat_log::{check_utf16, decode_text, restore_text};
use jurat_text::names;
use zeroize::Zeroizing;

use super::{FileError, read_bounded, read_content};

/// Reads a file of at most `limit` bytes in UTF-8 or UTF-16, and keeps its lines and blanks as they are.
pub fn read_unicode(path: &Path, limit: usize, what: &str) -> Result<String, FileError> {
    decode_text(&Zeroizing::new(read_content(path, limit, what)?))
        .map(String::from)
        .map_err(|reason| FileError::Malformed(format!("{}: {reason}", names::shown(path))))
}

/// Reads a text file of at most `limit` bytes whose exact bytes no signature covers: configurations, policies,
/// JSON. It may come from Windows, from a mail or from an editor (see [`restore_text`]).
pub fn read_text(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, FileError> {
    let bytes = read_bounded(path, limit, what)?;
    check_utf16(&bytes)
        .map_err(|reason| FileError::Malformed(format!("{}: {reason}", names::shown(path))))?;
    Ok(restore_text(&bytes).into_owned())
}
