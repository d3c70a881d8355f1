//! Saving received files under safe names.

#[cfg(unix)]
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::{
    fs::{DirBuilder, File, OpenOptions},
    io::{self, ErrorKind, Read},
    path::{Path, PathBuf},
};

use crate::Failure;

/// Maximum number of files with one name in one directory.
const MAX_COPIES: u32 = 10_000;
/// Maximum length of a name, in bytes. Every file system accepts it with a number added.
const MAX_NAME_BYTES: usize = 200;

/// Returns true for text with zero bytes, which usually is an archive, or UTF-16 without its mark.
pub(crate) fn is_text_with_zeros(content: &[u8]) -> bool {
    str::from_utf8(content).is_ok_and(|text| text.contains('\0'))
}

/// Saves a file, durably and readable only by its owner. If the name is taken, the new file gets a number.
pub(crate) fn save_in(dir: &Path, name: &str, mut content: impl Read) -> Result<PathBuf, Failure> {
    let failed = |path: &Path, error: io::Error| {
        Failure::io(path, &error, format!("can't write {}: {error}", path.display()))
    };
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    options.mode(0o600);
    make_dir(dir)?;
    let name = safe_name(name);
    for number in 0..MAX_COPIES {
        let path = dir.join(numbered(&name, number));
        let file = options.write(true).create_new(true).open(&path);
        let mut file = match file {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => continue,
            file => file.map_err(|error| failed(&path, error))?,
        };
        let written = io::copy(&mut content, &mut file).and_then(|_| file.sync_all());
        let written = written.and_then(|()| if cfg!(unix) { File::open(dir)?.sync_all() } else { Ok(()) });
        if let Err(error) = written {
            // Somebody could take half a file for the whole.
            let _ = std::fs::remove_file(&path);
            return Err(failed(&path, error));
        }
        return Ok(path);
    }
    Err(Failure::io(
        dir,
        &ErrorKind::AlreadyExists.into(),
        format!("{} has {MAX_COPIES} files called {name}", dir.display()),
    ))
}

/// Creates a directory that only its owner can enter, unless it exists.
pub(crate) fn make_dir(dir: &Path) -> Result<(), Failure> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    builder.mode(0o700);
    builder
        .recursive(true)
        .create(dir)
        .map_err(|error| Failure::io(dir, &error, format!("can't write {}: {error}", dir.display())))
}

/// Characters that a careless script could interpret.
const SPECIAL: &[char] = &['$', '`', '"', '\'', ';', '&', '|', '<', '>', '*', '?'];

/// Returns a safe name: the last part of a path, not hidden, and without characters that a shell or a terminal
/// interprets.
fn safe_name(name: &str) -> String {
    let last = name.rsplit(['/', '\\']).next().unwrap_or_default();
    let mut name = jurat_text::replace_hidden(last, |_, name| name.push('_')).replace(SPECIAL, "_");
    while name.len() > MAX_NAME_BYTES {
        // Cut from the front, so that the extension stays.
        name.remove(0);
    }
    let name = name.trim_matches(' ').trim_start_matches(['.', '-']);
    if name.is_empty() { "file".into() } else { name.into() }
}

/// Adds a number to a name: `map.png`, `map-1.png`, `map-2.png`.
fn numbered(name: &str, number: u32) -> String {
    if number == 0 {
        return name.into();
    }
    match name.rsplit_once('.').filter(|(stem, _)| !stem.is_empty()) {
        Some((stem, ending)) => format!("{stem}-{number}.{ending}"),
        None => format!("{name}-{number}"),
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::PermissionsExt as _};

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_file_keeps_its_bytes_and_name_and_overwrites_none() {
        let dir = tempfile::tempdir().unwrap();
        let inner = dir.path().join("saved");
        let names = [b"one".as_slice(), b"", b"three"].map(|content| {
            let path = save_in(&inner, "نقشه.png", content).unwrap();
            assert_eq!(fs::read(&path).unwrap(), content);
            assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
            path.file_name().unwrap().to_str().unwrap().to_owned()
        });
        assert_eq!(names, ["نقشه.png", "نقشه-1.png", "نقشه-2.png"]);
        // A link counts as an existing file, wherever it leads.
        std::os::unix::fs::symlink(dir.path().join("outside"), inner.join("link")).unwrap();
        assert_eq!(save_in(&inner, "link", &b"x"[..]).unwrap(), inner.join("link-1"));
        assert!(!dir.path().join("outside").exists());
    }

    #[test]
    fn names_lead_nowhere_else() {
        for (name, safe) in [
            ("../../etc/passwd", "passwd"),
            ("C:\\temp\\a.txt", "a.txt"),
            ("..", "file"),
            (".bashrc", "bashrc"),
            ("-rf", "rf"),
            ("a\u{202e}gpj.exe", "a_gpj.exe"),
            ("$(reboot)`x`\n", "_(reboot)_x__"),
            ("แผนที่ ๑.png", "แผนที่ ๑.png"),
            ("", "file"),
        ] {
            assert_eq!(safe_name(name), safe);
        }
    }

    proptest! {
        #[test]
        fn whatever_a_file_is_called_it_lies_in_the_directory(name in ".{0,300}", number in 0_u32..3) {
            let name = numbered(&safe_name(&name), number);
            prop_assert!(name.len() <= MAX_NAME_BYTES + 2 && !name.starts_with(['.', '-']));
            let parts: Vec<_> = Path::new(&name).components().collect();
            prop_assert!(matches!(parts[..], [std::path::Component::Normal(part)] if part == &*name));
        }
    }
}
