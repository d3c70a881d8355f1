//! Writing of files, so that a crash or a mistyped name loses nothing.

use std::{
    fs::File,
    io::{self, Write},
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_log::restore_text;
use tempfile::{NamedTempFile, TempPath};

use super::{
    Access, FileError, IoError, affixed, directory_of, holds_secret, lock_directory_of, read_start, replace,
    sync_directory, unreadable,
};
use crate::waits;

/// Number of bytes of a file that are read to recognise its kind. No result that is read whole is larger.
const MAX_RESULT_BYTES: usize = 2 << 20;
/// Length in bytes up to which all common file systems accept a name.
pub const PORTABLE_NAME_BYTES: usize = 128;

/// Writes a file whole or not at all: into a temporary file beside it, which is then renamed. A link stays, and
/// its target is written; a device or pipe is written to directly.
pub fn write_whole(path: &Path, content: &[u8]) -> Result<(), FileError> {
    // A file named by mistake may be the only copy of a key.
    if holds_secret(path) {
        let message = format!("{} holds a secret key, which is never overwritten", path.display());
        return Err(IoError::of_kind(path, io::ErrorKind::AlreadyExists, message).into());
    }
    let written = match path.metadata() {
        Ok(there) if !there.is_file() && !there.is_dir() => {
            waits::report_pipe(path);
            File::options().write(true).open(path).and_then(|mut special| special.write_all(content))
        }
        _ => replace(path, content, Access::default()),
    };
    written.map_err(|error| unwritable(path, &error))
}

/// Checks that a result can be written: the directory accepts a file, and any existing file is an earlier
/// result of the same kind. Another file may be the very document that the result is about.
pub fn check_place(path: &Path, what: &str, is_one: impl Fn(&[u8]) -> bool) -> Result<(), FileError> {
    if path.is_file() {
        let there = read_start(path, MAX_RESULT_BYTES, "file")?;
        if !there.is_empty() && !is_one(&restore_text(&there)) {
            let shown = path.display();
            let message = format!("{shown} is there already, and not {what}: choose another place");
            return Err(IoError::of_kind(path, io::ErrorKind::AlreadyExists, message).into());
        }
    } else if path.exists() && !path.is_dir() {
        return Ok(());
    }
    temporary(path, &[]).map(drop).map_err(|error| unwritable(path, &error))
}

/// Copies a file that is about to be replaced to a hidden name, and returns that. Its own name is never free for others to take.
pub fn copy_aside(path: &Path) -> Result<PathBuf, FileError> {
    let content = std::fs::read(path).map_err(|error| unreadable(path, &error))?;
    let aside = aside_path(path, &Digest::of(&content));
    // `fs::copy` fails on a file system that can't change a mode.
    #[cfg(unix)]
    let mode = path.metadata().ok().map(|old| std::os::unix::fs::MetadataExt::mode(&old));
    #[cfg(not(unix))]
    let mode = None;
    replace(&aside, &content, Access { mode, replaces_link: true, ..Access::default() })
        .map_err(|error| unwritable(path, &error))?;
    Ok(aside)
}

/// Returns the hidden path that keeps a file's content with this digest.
pub fn aside_path(path: &Path, content: &Digest) -> PathBuf {
    hidden_path(path, &format!(".{}", &content.to_string()[..8]))
}

/// Returns a path with a dot before its name, and a suffix. If the file system refuses so long a name, a digest replaces the
/// end of the old one.
pub fn hidden_path(path: &Path, suffix: &str) -> PathBuf {
    let hidden = affixed(".", path, suffix);
    if !is_too_long(&hidden) {
        return hidden;
    }
    let name = path.file_name().unwrap_or_default();
    let start = name.to_string_lossy();
    let start = &start[..start.floor_char_boundary(PORTABLE_NAME_BYTES / 2)];
    path.with_file_name(format!(".{start}~{}{suffix}", &Digest::of(name.as_encoded_bytes()).to_string()[..8]))
}

/// Returns true if the file system refuses a name for its length.
pub fn is_too_long(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.len() > PORTABLE_NAME_BYTES)
        && path.symlink_metadata().is_err_and(|error| error.kind() == io::ErrorKind::InvalidFilename)
}

/// Like [`write_whole`], but for a new file. Returns false if somebody has created it in the meantime.
pub fn write_new(path: &Path, content: &[u8]) -> Result<bool, FileError> {
    let file = temporary(path, content).map_err(|error| unwritable(path, &error))?;
    put_new_durably(file.into_temp_path(), path)
}

/// Like [`write_new`], for a file that only its owner may read.
pub fn write_new_private(path: &Path, content: &[u8]) -> Result<bool, FileError> {
    let written = NamedTempFile::with_prefix_in(".jurat-", directory_of(path)).and_then(|mut file| {
        file.write_all(content)?;
        file.as_file().sync_all()?;
        Ok(file.into_temp_path())
    });
    put_new_durably(written.map_err(|error| unwritable(path, &error))?, path)
}

fn put_new_durably(file: TempPath, path: &Path) -> Result<bool, FileError> {
    let is_new = put_new(file, path)?;
    sync_directory_of(path)?;
    Ok(is_new)
}

/// Gives a file its final name. Returns false if that is taken. The caller must not hold a directory's lock.
pub fn put_new(file: TempPath, path: &Path) -> Result<bool, FileError> {
    match file.persist_noclobber(path) {
        Ok(()) => Ok(true),
        Err(failed) if failed.error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
        // exFAT and some network drives have neither hard links nor a rename that refuses to replace.
        Err(failed) => {
            let _lock = lock_directory_of(path)?;
            if path.symlink_metadata().is_ok() {
                return Ok(false);
            }
            failed.path.persist(path).map(|()| true).map_err(|failed| unwritable(path, &failed.error))
        }
    }
}

/// Returns the error for a file that can't be written.
pub fn unwritable(path: &Path, error: &io::Error) -> FileError {
    IoError::new(path, error, format!("can't write {}: {}", path.display(), cause(error))).into()
}

/// Returns the system's error without the name of the temporary file, which the user never chose.
pub fn cause(error: &io::Error) -> String {
    let inner = error.get_ref().and_then(|error| error.source());
    let text = inner.map_or_else(|| error.to_string(), ToString::to_string);
    // The library's error has no accessor for the system's.
    text.split(" at path \"").next().unwrap_or_default().into()
}

/// Creates a file with this content beside its destination and syncs it to the disk. It is removed if it is not
/// renamed.
fn temporary(path: &Path, content: &[u8]) -> io::Result<NamedTempFile> {
    let file = unsynced(path, content)?;
    file.as_file().sync_all()?;
    Ok(file)
}

/// Creates a file with this content beside its destination. It may be lost in a power cut.
pub fn unsynced(path: &Path, content: &[u8]) -> io::Result<NamedTempFile> {
    let mut builder = tempfile::Builder::new();
    // These are the permissions of an ordinary new file, before the umask.
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o666));
    let mut file = builder.prefix(".jurat-").tempfile_in(directory_of(path))?;
    file.write_all(content)?;
    Ok(file)
}

/// Syncs a file to the disk.
pub fn sync(path: &Path) -> io::Result<()> {
    File::options().read(true).write(cfg!(windows)).open(path)?.sync_all()
}

/// Makes the name of a new file survive a power cut, on systems that can sync a directory.
pub fn sync_directory_of(path: &Path) -> Result<(), FileError> {
    sync_directory(directory_of(path)).map_err(|error| unwritable(path, &error))
}

/// Syncs the file systems of these directories, which is much faster than syncing many files one by one.
/// Returns false if the system can't do that.
#[cfg(target_os = "linux")]
pub fn sync_file_systems<'a>(directories: impl Iterator<Item = &'a Path>) -> io::Result<bool> {
    let mut synced = std::collections::BTreeSet::new();
    let mut directories: Vec<_> = directories.map(Path::as_os_str).collect();
    directories.dedup();
    for directory in directories {
        let directory = File::open(directory)?;
        if synced.insert(std::os::unix::fs::MetadataExt::dev(&directory.metadata()?)) {
            rustix::fs::syncfs(&directory)?;
        }
    }
    Ok(true)
}

/// Syncs the file systems of these directories, which is much faster than syncing many files one by one.
/// Returns false if the system can't do that.
#[cfg(not(target_os = "linux"))]
pub fn sync_file_systems<'a>(_: impl Iterator<Item = &'a Path>) -> io::Result<bool> {
    Ok(false)
}
