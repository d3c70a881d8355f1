//! Relative paths in manifests and archives. They stay inside their folder, and mean one file on every system.

use std::{
    collections::HashMap,
    path::{Component, Path},
};

use unicode_normalization::{UnicodeNormalization, is_nfc};

/// Maximum length of a path, in bytes.
const MAX_BYTES: usize = 4096;

/// Returns a name in Unicode's normal form C. macOS may decompose the names that it stores.
pub fn normal(name: &str) -> String {
    if name.is_ascii() { name.into() } else { name.nfc().collect() }
}

/// Returns a relative path as a manifest spells it.
pub fn spell(path: &Path) -> String {
    let parts = path.components().filter(|part| *part != Component::CurDir);
    normal(&parts.map(|part| part.as_os_str().to_string_lossy()).collect::<Vec<_>>().join("/"))
}

/// Checks one path.
pub(crate) fn check(path: &str) -> Result<(), String> {
    if path.len() > MAX_BYTES {
        return Err(format!("a name has more than {MAX_BYTES} bytes"));
    }
    let fault = if matches!(path.as_bytes(), [b'/', ..] | [b'a'..=b'z' | b'A'..=b'Z', b':', ..]) {
        "is an absolute path"
    } else if path.split('/').any(|part| matches!(part, "" | "." | "..")) {
        "has a part that is empty, '.' or '..'"
    } else if path.contains(|c: char| c == '\\' || c.is_control()) {
        "has a backslash or a control character"
    } else if !path.is_ascii() && !is_nfc(path) {
        "is not in Unicode's normal form C"
    } else {
        return Ok(());
    };
    Err(format!("the name {path:?} {fault}"))
}

/// Checks all paths of a folder.
pub(crate) fn check_all<'a>(paths: impl Iterator<Item = &'a str>) -> Result<(), String> {
    let mut seen = HashMap::new();
    for path in paths {
        check(path)?;
        if let Some(other) = seen.insert(path.to_lowercase(), path) {
            return Err(format!(
                "the names {other:?} and {path:?} differ at most in case or normal form, so macOS takes them for one"
            ));
        }
    }
    Ok(())
}

/// Returns true if Windows can store a path unchanged.
pub fn suits_windows(path: &str) -> bool {
    let is_device = |part: &str| {
        let stem = part.split('.').next().unwrap_or_default().to_ascii_uppercase();
        matches!(
            stem.as_bytes(),
            b"CON"
                | b"PRN"
                | b"AUX"
                | b"NUL"
                | [b'C', b'O', b'M', b'1'..=b'9']
                | [b'L', b'P', b'T', b'1'..=b'9']
        )
    };
    !path.contains(['<', '>', ':', '"', '|', '?', '*'])
        && !path.split('/').any(|part| part.ends_with(['.', ' ']) || is_device(part))
}
