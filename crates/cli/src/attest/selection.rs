//! The selection of files to attest in a directory.

use std::{
    fs,
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;

use crate::{
    Failure,
    files::{self, RECEIPT_SUFFIX},
    secrets::is_secret,
};

/// Maximum size of a key file, in bytes. Larger files are not opened to look for a key.
const MAX_KEY_BYTES: usize = 4096;
/// Maximum number of skipped files that are listed by name.
const NAMED: usize = 10;

/// A file to attest.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Selected {
    pub(super) file: PathBuf,
    /// The file's directory, relative to the one that the user named.
    pub(super) below: PathBuf,
    /// The digest of a file that was read whole to look for a key.
    pub(super) digest: Option<Digest>,
}

/// The files to attest, and the skipped ones.
#[derive(Debug, Default)]
pub(super) struct Selection {
    pub(super) files: Vec<Selected>,
    /// Skipped files, with the reason.
    left_out: Vec<(PathBuf, &'static str)>,
    receipts: usize,
    /// Files and directories that can't be read.
    pub(super) unreadable: Vec<Failure>,
}

impl Selection {
    /// Selects the files that the user named and, with `recursive`, those in directories. They are sorted by
    /// name, so that every run is the same.
    pub(super) fn of(paths: &[PathBuf], recursive: bool) -> Result<Self, Failure> {
        let mut selection = Self::default();
        for path in paths {
            if !fs::metadata(path).map_err(|error| unreadable(path, &error))?.is_dir() {
                selection.files.push(Selected { file: path.clone(), below: PathBuf::new(), digest: None });
            } else if recursive {
                selection.add_directory(path, Path::new(""));
            } else {
                let message = format!("{} is a directory: add -r to attest what is in it", path.display());
                return Err(Failure::Usage(message));
            }
        }
        Ok(selection)
    }

    fn add_directory(&mut self, dir: &Path, below: &Path) {
        let entries = fs::read_dir(dir).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        let mut entries = match entries {
            Ok(entries) => entries,
            Err(error) => return self.unreadable.push(unreadable(dir, &error)),
        };
        entries.sort_by_cached_key(fs::DirEntry::file_name);
        for entry in entries {
            let (path, name) = (entry.path(), entry.file_name());
            let kind = match entry.file_type() {
                Ok(kind) => kind,
                Err(error) => {
                    self.unreadable.push(unreadable(&path, &error));
                    continue;
                }
            };
            let reason = if name.as_encoded_bytes().starts_with(b".") {
                "hidden"
            } else if kind.is_dir() {
                self.add_directory(&path, &below.join(&name));
                continue;
            } else if kind.is_symlink() {
                // A link could lead out of the directory, or in circles.
                "a link"
            } else if !kind.is_file() {
                "not a file"
            } else if path.extension().is_some_and(|extension| extension == RECEIPT_SUFFIX) {
                self.receipts += 1;
                continue;
            } else {
                let content = read_small(&path, &entry);
                if !content.as_deref().is_some_and(is_secret) {
                    let digest = content.as_deref().map(Digest::of);
                    self.files.push(Selected { file: path, below: below.into(), digest });
                    continue;
                }
                "a secret key"
            };
            self.left_out.push((path, reason));
        }
    }

    /// Describes the skipped files, if there are any.
    pub(super) fn describe_left_out(&self) -> Option<String> {
        let named = self.left_out.iter().take(NAMED);
        let mut parts: Vec<String> =
            named.map(|(path, reason)| format!("{} ({reason})", path.display())).collect();
        if self.left_out.len() > NAMED {
            parts.push(format!("{} more", self.left_out.len() - NAMED));
        }
        match self.receipts {
            0 => {}
            1 => parts.push("1 receipt".into()),
            receipts => parts.push(format!("{receipts} receipts")),
        }
        (!parts.is_empty()).then(|| format!("left out: {}", parts.join(", ")))
    }
}

/// Reads a file that is small enough to be a key. An error is reported when the file is hashed.
fn read_small(path: &Path, entry: &fs::DirEntry) -> Option<Vec<u8>> {
    entry.metadata().ok().filter(|metadata| metadata.len() <= MAX_KEY_BYTES as u64)?;
    files::read_content(path, MAX_KEY_BYTES, "file").ok()
}

fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::Unreachable(format!("can't read {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_left_out_is_named() {
        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        fs::create_dir_all(at("sub/.git")).unwrap();
        for name in ["b", "a", "a.jurat", ".hidden", "sub/c", "sub/.git/config"] {
            fs::write(at(name), name).unwrap();
        }
        fs::write(at("ana.key"), "PRIVATE+KEY+ana+00000000+AAAA\n").unwrap();
        std::os::unix::fs::symlink(at("a"), at("link")).unwrap();
        let selection = Selection::of(&[dir.path().into()], true).unwrap();
        let files: Vec<_> =
            selection.files.iter().map(|file| (file.file.clone(), file.below.to_str().unwrap())).collect();
        assert_eq!(files, [(at("a"), ""), (at("b"), ""), (at("sub/c"), "sub")]);
        assert_eq!(selection.files[0].digest, Some(Digest::of(b"a")));
        let said = selection.describe_left_out().unwrap();
        for part in
            [".hidden (hidden)", "ana.key (a secret key)", "link (a link)", ".git (hidden)", "1 receipt"]
        {
            assert!(said.contains(part), "{part} in {said}");
        }
        assert!(Selection::of(&[dir.path().into()], false).is_err());
        assert_eq!(Selection::of(&[at("a")], false).unwrap().describe_left_out(), None);
    }
}
