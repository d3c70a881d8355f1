//! Key files on disk. They are refused if anyone but their owner can read them, except with the modes that
//! platforms give to the secrets that they mount.

use std::{
    fs::{File, OpenOptions},
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

use jurat_crypto::{KeyFileError, PassphraseCost, SECRET_MARKS, SecretKey};
use jurat_log::{EncodingError, check_utf16, read_saved_text};
use jurat_text::Command;
use unicode_normalization::UnicodeNormalization;
use zeroize::Zeroizing;

/// Maximum size of a key file in bytes. It is a single line, so a longer file is not a key.
const MAX_BYTES: u64 = 4096;

/// An error reading or writing a key file.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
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
    #[error("key file {path} can be read by others (mode {mode:o}), so run:{chmod}", path = path.display(), chmod = chmod(path))]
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
    /// The content is not text.
    #[error("key file {path}: {error}", path = path.display())]
    Encoding {
        /// The file.
        path: PathBuf,
        /// The reason.
        error: EncodingError,
    },
}

fn chmod(path: &Path) -> String {
    Command::new("chmod 600").path(path, "FILE").line()
}

impl From<KeyFileError> for KeyFileIoError {
    fn from(error: KeyFileError) -> Self {
        Self::Content { path: PathBuf::new(), error }
    }
}

/// Reads a key file and, if it is sealed, unseals it with the passphrase.
pub fn read(path: &Path, passphrase: Option<&[u8]>) -> Result<SecretKey, KeyFileIoError> {
    match read_private(path, MAX_BYTES + 1, |text| open(text, passphrase)) {
        // Advice to hide the file would mislead someone who has named the wrong one.
        Err(KeyFileIoError::Open { path, .. }) if is_other_file(&path) => {
            Err(KeyFileIoError::Content { path, error: KeyFileError::Syntax })
        }
        read => read,
    }
}

/// Parses the text of a key file and, if it is sealed, unseals it with the passphrase.
pub fn open(text: &str, passphrase: Option<&[u8]>) -> Result<SecretKey, KeyFileError> {
    let normal = passphrase.map(normalised);
    let normal = normal.as_deref().map(Vec::as_slice);
    match SecretKey::parse(text, normal) {
        // The keys of version 0.1 are sealed with the passphrase as it was typed.
        Err(KeyFileError::WrongPassphrase) if normal != passphrase => SecretKey::parse(text, passphrase),
        parsed => parsed,
    }
}

/// Returns the text of a key file, sealed if a passphrase is given. `path` names it in errors.
pub fn encode(
    path: &Path,
    secret: &SecretKey,
    passphrase: Option<&[u8]>,
) -> Result<Zeroizing<String>, KeyFileIoError> {
    let Some(passphrase) = passphrase else { return Ok(secret.to_text()) };
    let (mut salt, mut nonce) = ([0; 16], [0; 12]);
    fill(&mut salt)
        .and_then(|()| fill(&mut nonce))
        .map_err(|error| KeyFileIoError::Write { path: path.into(), error })?;
    let sealed = secret.seal(&normalised(passphrase), PassphraseCost::default(), salt, nonce);
    sealed.map(Zeroizing::new).map_err(|error| KeyFileIoError::Content { path: path.into(), error })
}

/// Returns a passphrase in NFC, since keyboards and systems spell an accented letter in different ways.
fn normalised(passphrase: &[u8]) -> Zeroizing<Vec<u8>> {
    let Ok(text) = str::from_utf8(passphrase) else { return Zeroizing::new(passphrase.into()) };
    // A string that grows would leave copies behind. NFC at most triples the length.
    let mut normal = String::with_capacity(3 * text.len());
    normal.extend(text.nfc());
    Zeroizing::new(normal.into_bytes())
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
    check_utf16(&content).map_err(|error| KeyFileIoError::Encoding { path: path.into(), error })?;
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
    let text = encode(path, secret, passphrase)?;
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
    use jurat_crypto::{KeyName, Seed};

    use super::*;

    #[test]
    fn a_passphrase_opens_its_key_however_an_accent_is_spelt() {
        let (composed, decomposed) = ("caf\u{e9}".as_bytes(), "cafe\u{301}".as_bytes());
        let secret = SecretKey::Seed { name: KeyName::new("n").unwrap(), seed: Seed::from_bytes([1; 32]) };

        let new = encode("key".as_ref(), &secret, Some(decomposed)).unwrap();
        assert!(SecretKey::parse(&new, Some(composed)).is_ok() && open(&new, Some(decomposed)).is_ok());

        let old =
            secret.seal(decomposed, PassphraseCost { memory_kib: 8, passes: 1 }, [0; 16], [0; 12]).unwrap();
        assert!(open(&old, Some(decomposed)).is_ok());
        assert_eq!(open(&old, Some("the\u{301}".as_bytes())).err(), Some(KeyFileError::WrongPassphrase));
    }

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
