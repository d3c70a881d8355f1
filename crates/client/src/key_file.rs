//! Key files on disk. They are refused if anyone but their owner can read them, except with the modes that
//! platforms give to the secrets that they mount.

use std::{
    fs::{File, OpenOptions},
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

use jurat_crypto::{KeyFileError, PassphraseCost, SECRET_MARKS, SecretKey};
use jurat_log::read_saved_text;
use zeroize::Zeroizing;

/// Maximum size of a key file in bytes. It is a single line, so a longer file is not a key.
const MAX_BYTES: u64 = 4096;

/// An error reading or writing a key file.
#[derive(Debug, thiserror::Error)]
pub enum KeyFileIoError {
    /// The file can't be read.
    #[error("can't read key file {path}: {error}; if it is elsewhere, name it with --key", path = path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The reason.
        error: io::Error,
    },
    /// The file can't be written.
    #[error("can't write key file {path}: {error}; choose another with -o", path = path.display())]
    Write {
        /// The file.
        path: PathBuf,
        /// The reason.
        error: io::Error,
    },
    /// Users other than the owner can read the file.
    #[error("key file {path} can be read by others (mode {mode:o}): run 'chmod 600 {path}'", path = path.display())]
    Open {
        /// The file.
        path: PathBuf,
        /// Its permissions.
        mode: u32,
    },
    /// The content is not a key.
    #[error("{path}: {error}", path = path.display())]
    Content {
        /// The file.
        path: PathBuf,
        /// The reason.
        error: KeyFileError,
    },
}

impl From<KeyFileError> for KeyFileIoError {
    fn from(error: KeyFileError) -> Self {
        Self::Content { path: PathBuf::new(), error }
    }
}

/// Reads a key file and, if it is sealed, unseals it with the passphrase.
pub fn read(path: &Path, passphrase: Option<&[u8]>) -> Result<SecretKey, KeyFileIoError> {
    match read_private(path, MAX_BYTES + 1, |text| SecretKey::parse(text, passphrase)) {
        // Advice to hide the file would mislead someone who has named the wrong one.
        Err(KeyFileIoError::Open { path, .. }) if is_other_file(&path) => {
            Err(KeyFileIoError::Content { path, error: KeyFileError::Syntax })
        }
        read => read,
    }
}

/// Returns true if a file can be read, and has none of Jurat's secrets.
fn is_other_file(path: &Path) -> bool {
    let mut content = Zeroizing::new(Vec::new());
    let read = File::open(path).and_then(|file| file.take(MAX_BYTES).read_to_end(&mut content));
    // Editors on Windows write two bytes for each character.
    content.retain(|byte| *byte != 0);
    let has = |mark: &&str| content.windows(mark.len()).any(|text| text == mark.as_bytes());
    read.is_ok() && !SECRET_MARKS.iter().any(has)
}

/// Reads at most `max` bytes of a file with secrets. Refuses a file that others can read.
pub fn read_text(path: &Path, max: u64) -> Result<Zeroizing<String>, KeyFileIoError> {
    read_private(path, max, |text| Ok(Zeroizing::new(text.to_owned())))
}

fn read_private<T>(
    path: &Path,
    max: u64,
    parse: impl Fn(&str) -> Result<T, KeyFileError>,
) -> Result<T, KeyFileIoError> {
    let read_error = |error| KeyFileIoError::Read { path: path.into(), error };
    let file = File::open(path).map_err(read_error)?;
    refuse_open_permissions(path, &file)?;
    let mut content = Zeroizing::new(Vec::new());
    file.take(max).read_to_end(&mut content).map_err(read_error)?;
    let parse = |text: &[u8]| parse(str::from_utf8(text).map_err(|_| KeyFileError::Syntax)?);
    read_saved_text(&content, parse).map_err(|error| KeyFileIoError::Content { path: path.into(), error })
}

/// Returns true if a file contains a key that is sealed with a passphrase.
#[must_use]
pub fn is_sealed(path: &Path) -> bool {
    let mut content = Zeroizing::new(Vec::new());
    let read = File::open(path).and_then(|file| file.take(MAX_BYTES).read_to_end(&mut content));
    let is_sealed =
        |text: &[u8]| str::from_utf8(text).is_ok_and(SecretKey::is_sealed).then_some(()).ok_or(());
    read.is_ok() && read_saved_text(&content, is_sealed).is_ok()
}

#[cfg(unix)]
fn refuse_open_permissions(path: &Path, file: &File) -> Result<(), KeyFileIoError> {
    use std::os::unix::fs::{MetadataExt, PermissionsExt};
    let metadata = file.metadata().map_err(|error| KeyFileIoError::Read { path: path.into(), error })?;
    let mode = metadata.permissions().mode() & 0o777;
    let is_own = metadata.uid() == rustix::process::geteuid().as_raw();
    if is_private(mode, is_own) { Ok(()) } else { Err(KeyFileIoError::Open { path: path.into(), mode }) }
}

/// Returns true if only authorised users can read the file. A service's group may read it where a platform set
/// that: systemd's credentials have mode 0440, and Kubernetes adds 0440, for its `fsGroup`, to files of another
/// user.
#[cfg(unix)]
const fn is_private(mode: u32, is_own: bool) -> bool {
    const OTHERS: u32 = 0o077;
    const OTHERS_BUT_GROUP_READS: u32 = 0o037;
    let by_platform = mode & OTHERS_BUT_GROUP_READS == 0 && (!is_own || mode & 0o200 == 0);
    mode & OTHERS == 0 || by_platform
}

#[cfg(not(unix))]
fn refuse_open_permissions(_: &Path, _: &File) -> Result<(), KeyFileIoError> {
    Ok(())
}

/// Writes a new key file, sealed if a passphrase is given. Never overwrites an existing file, which may be
/// the only copy of a key.
pub fn write(path: &Path, secret: &SecretKey, passphrase: Option<&[u8]>) -> Result<(), KeyFileIoError> {
    let write_error = |error| KeyFileIoError::Write { path: path.into(), error };
    let text = match passphrase {
        None => secret.to_text(),
        Some(passphrase) => {
            let (mut salt, mut nonce) = ([0; 16], [0; 12]);
            fill(&mut salt).map_err(write_error)?;
            fill(&mut nonce).map_err(write_error)?;
            let sealed = secret.seal(passphrase, PassphraseCost::default(), salt, nonce);
            Zeroizing::new(sealed.map_err(|error| KeyFileIoError::Content { path: path.into(), error })?)
        }
    };
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.open(path).map_err(|error| match error.kind() {
        kind @ io::ErrorKind::AlreadyExists => {
            write_error(io::Error::new(kind, "the file exists, and a key never replaces one"))
        }
        _ => write_error(error),
    })?;
    file.write_all(text.as_bytes()).and_then(|()| file.sync_all()).map_err(|error| {
        // An incomplete key file would block the next attempt. This call created it, so it can be removed.
        let _ = std::fs::remove_file(path);
        write_error(error)
    })
}

/// Fills a buffer with entropy from the operating system.
pub fn fill(bytes: &mut [u8]) -> io::Result<()> {
    getrandom::fill(bytes).map_err(io::Error::other)
}

#[cfg(all(test, unix))]
mod tests {
    use super::is_private;

    #[test]
    fn a_group_reads_a_key_only_where_a_platform_says_so() {
        for (mode, is_own) in [(0o600, true), (0o400, true), (0o440, true), (0o440, false), (0o640, false)] {
            assert!(is_private(mode, is_own), "{mode:o}");
        }
        for (mode, is_own) in [(0o640, true), (0o644, true), (0o444, false), (0o660, false), (0o604, false)] {
            assert!(!is_private(mode, is_own), "{mode:o}");
        }
    }
}
