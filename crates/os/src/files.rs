//! Reading and writing of files. Every read has a limit, and a crash or a mistyped name loses nothing.

mod digests;
mod error;
mod lock;
mod replacement;
mod text;
mod write;

use std::{
    ffi::OsString,
    fs::{File, FileType},
    io::{self, Read},
    path::{Path, PathBuf},
};

use jurat_crypto::is_secret;

pub use self::{digests::*, error::*, lock::*, replacement::*, text::*, write::*};
use crate::waits;

/// Number of bytes of a file that are searched for a secret key.
const MAX_SECRET_BYTES: usize = 4096;

/// Returns the error for a file that can't be read.
pub fn unreadable(path: &Path, error: &io::Error) -> FileError {
    let is_digest =
        error.kind() == io::ErrorKind::NotFound && path.to_str().is_some_and(digests::is_mistyped_digest);
    let message = if is_digest {
        digests::not_file_or_digest(path)
    } else {
        format!("can't read {}: {error}", path.display())
    };
    IoError::new(path, error, message).into()
}

/// Reads the first `limit` bytes of a file. A file with a secret key is refused before anything quotes it.
pub fn read_up_to(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, FileError> {
    let content = read_start(path, limit, what)?;
    refuse_secret(path, &content, what)?;
    Ok(content)
}

/// Fails if a file's content is a secret key.
pub fn refuse_secret(path: &Path, content: &[u8], what: &str) -> Result<(), FileError> {
    if is_secret(content) {
        let message = format!("{} holds a secret key, not a {what}", path.display());
        return Err(IoError::of_kind(path, io::ErrorKind::InvalidData, message).into());
    }
    Ok(())
}

/// Returns the name under which a file is sent.
pub fn name_of(path: &Path) -> Option<String> {
    path.file_name().map(|name| name.to_string_lossy().into_owned())
}

/// Reads a file of at most `limit` bytes with any content, since a sender may choose what to send.
pub fn read_content(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, FileError> {
    if path.metadata().is_ok_and(|there| there.is_file() && there.len() > limit as u64) {
        return Err(too_large(path, limit, what));
    }
    within(read_start(path, limit + 1, what)?, path, limit, what)
}

/// Reads the first `limit` bytes of a file with any content.
pub fn read_start(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, FileError> {
    let unreadable = |error: io::Error| {
        IoError::new(path, &error, format!("can't read {what} {}: {error}", path.display()))
    };
    let mut content = Vec::with_capacity(limit.min(8192));
    let file = open(path).map_err(unreadable)?;
    file.take(limit as u64).read_to_end(&mut content).map_err(unreadable)?;
    Ok(content)
}

/// Opens a file for reading, and says so if that may wait.
fn open(path: &Path) -> io::Result<File> {
    waits::report_pipe(path);
    File::open(path)
}

/// Reads a file of at most `limit` bytes. A larger one can't be of the expected kind.
pub fn read_bounded(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, FileError> {
    within(read_up_to(path, limit + 1, what)?, path, limit, what)
}

fn within(content: Vec<u8>, path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, FileError> {
    if content.len() > limit { Err(too_large(path, limit, what)) } else { Ok(content) }
}

fn too_large(path: &Path, limit: usize, what: &str) -> FileError {
    FileError::TooLarge(format!("{} is not a {what}: more than {limit} bytes", path.display()))
}

/// Lists a directory by name. Unlike a `DirEntry`, the result keeps no descriptor open, so a walk may go to any depth.
pub fn sorted_entries(dir: &Path) -> io::Result<Vec<(OsString, io::Result<FileType>)>> {
    let entries = dir.read_dir()?.map(|entry| entry.map(|entry| (entry.file_name(), entry.file_type())));
    let mut entries = entries.collect::<io::Result<Vec<_>>>()?;
    entries.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
    Ok(entries)
}

/// Returns the directory of a file.
pub fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Returns a path with text before and after its last name.
pub fn affixed(before: &str, path: &Path, after: &str) -> PathBuf {
    let parts = [before.as_ref(), path.file_name().unwrap_or_default(), after.as_ref()];
    path.with_file_name(parts.into_iter().collect::<OsString>())
}

/// Returns the absolute path of a directory entry. Links are resolved in its folders, but not in its last part.
pub fn located(path: &Path) -> Option<PathBuf> {
    match path.file_name() {
        Some(name) => Some(directory_of(path).canonicalize().ok()?.join(name)),
        None => path.canonicalize().ok(),
    }
}

/// Returns true if a file may hold a secret key, and false if it can't be read.
pub fn holds_secret(path: &Path) -> bool {
    is_secret(&start_of(path))
}

/// Returns the first bytes of a regular file, among which a secret key would be. Any other file has none.
pub fn start_of(path: &Path) -> Vec<u8> {
    // Opening a pipe would wait for its writer.
    if path.is_file() { read_start(path, MAX_SECRET_BYTES, "file").unwrap_or_default() } else { Vec::new() }
}

/// Returns the directory of a link's target, or `None` if the path is not a link.
pub fn directory_behind(path: &Path) -> Option<PathBuf> {
    let real = path.is_symlink().then(|| path.canonicalize())?.ok()?;
    Some(directory_of(&real).into())
}
