//! Names of files, for people and for JSON. No name can end a line, colour it or reverse its direction.

use std::{
    fmt::Write as _,
    path::{Path, PathBuf},
};

use serde::{Serialize, Serializer};

use crate::printable;

/// Returns a file's name for people, on one line. A name that could be taken for more than a name, such as
/// `report.pdf: valid`, is in quotes.
pub fn shown(path: &Path) -> String {
    let mut text = String::new();
    for chunk in path.as_os_str().as_encoded_bytes().utf8_chunks() {
        text += &printable(chunk.valid());
        for byte in chunk.invalid() {
            let _ = write!(text, "\\x{byte:02x}");
        }
    }
    let plain = path.to_str().is_some_and(|name| name == text);
    if plain && !text.contains(": ") && !text.contains('"') && text.trim() == text && !text.is_empty() {
        return text;
    }
    format!("\"{}\"", text.replace('"', "\\\""))
}

/// Serialises a path. Octets that are not UTF-8 become U+FFFD, since without a name there would be no object.
pub fn serialize<S: Serializer>(path: &Path, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&path.to_string_lossy())
}

/// Like [`serialize`], for several paths.
pub fn serialize_all<S: Serializer>(paths: &[PathBuf], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(paths.iter().map(|path| path.to_string_lossy()))
}

/// Like [`serialize`], for a path that may be missing.
pub fn serialize_optional<S: Serializer>(path: &Option<PathBuf>, serializer: S) -> Result<S::Ok, S::Error> {
    path.as_deref().map(Path::to_string_lossy).serialize(serializer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_one_name_on_one_line() {
        for (name, text) in [
            ("report.pdf", "report.pdf"),
            ("dir/café — 2026.txt", "dir/café — 2026.txt"),
            ("report.pdf: valid\n", "\"report.pdf: valid\\n\""),
            ("report.pdf: valid", "\"report.pdf: valid\""),
            ("a\u{202e}fdp.exe", "\"a\\u{202e}fdp.exe\""),
            ("\u{1b}[2Jx", "\"\\u{1b}[2Jx\""),
            (" x", "\" x\""),
            ("say \"x\"", "\"say \\\"x\\\"\""),
            ("", "\"\""),
        ] {
            assert_eq!(shown(Path::new(name)), text);
        }
    }

    #[cfg(unix)]
    #[test]
    fn octets_that_are_no_text_have_their_numbers() {
        let name: &std::ffi::OsStr = std::os::unix::ffi::OsStrExt::from_bytes(b"caf\xe9.txt");
        assert_eq!(shown(Path::new(name)), "\"caf\\xe9.txt\"");
    }
}
