//! Reading of the files given to commands. Every read has a limit.

mod digests;
mod text;
mod write;

use std::{
    fs::File,
    io::{self, Read},
    path::{Path, PathBuf},
};

use jurat_log::restore_text;

pub(super) use self::{digests::*, text::*, write::*};
use super::{Failure, secrets::is_secret};

/// The extension of receipts. The receipt of a file lies beside it: `NAME.jurat`.
pub(super) const RECEIPT_SUFFIX: &str = "jurat";

/// Number of bytes of a file that are searched for a secret key.
const MAX_SECRET_BYTES: usize = 4096;

/// Returns the path for the receipt of a file.
pub(super) fn receipt_path(file: &Path) -> PathBuf {
    let mut name = file.file_name().unwrap_or_default().to_owned();
    name.push(".");
    name.push(RECEIPT_SUFFIX);
    file.with_file_name(name)
}

/// Returns the failure for a file that can't be read.
pub(super) fn unreadable(path: &Path, error: &io::Error) -> Failure {
    Failure::Unreachable(format!("can't read {}: {error}", path.display()))
}

/// Reads the first `limit` bytes of a file. A file with a secret key is refused before anything quotes it.
pub(super) fn read_up_to(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    let content = read_start(path, limit, what)?;
    if is_secret(&content) {
        let message = format!("{} holds a secret key, not a {what}", path.display());
        return Err(Failure::Unreachable(message));
    }
    Ok(content)
}

/// Returns the name under which a file is sent.
pub(super) fn name_of(path: &Path) -> Option<String> {
    path.file_name().map(|name| name.to_string_lossy().into_owned())
}

/// Reads a file of at most `limit` bytes with any content, since a sender may choose what to send.
pub(super) fn read_content(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    if path.metadata().is_ok_and(|there| there.is_file() && there.len() > limit as u64) {
        return Err(too_large(path, limit, what));
    }
    within(read_start(path, limit + 1, what)?, path, limit, what)
}

/// Returns true if a file holds a secret key, and false if it can't be read.
pub(super) fn holds_secret(path: &Path) -> bool {
    path.is_file() && read_start(path, MAX_SECRET_BYTES, "file").is_ok_and(|content| is_secret(&content))
}

/// Returns true if a file holds one of Jurat's keys and nothing else.
pub(super) fn is_key(path: &Path) -> bool {
    let one_line =
        |content: Vec<u8>| restore_text(&content).trim_ascii_end().iter().all(|byte| *byte != b'\n');
    holds_secret(path) && read_content(path, MAX_SECRET_BYTES, "key").is_ok_and(one_line)
}

fn read_start(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    let unreadable =
        |error: io::Error| Failure::Unreachable(format!("can't read {what} {}: {error}", path.display()));
    let mut content = Vec::with_capacity(limit.min(8192));
    let file = File::open(path).map_err(unreadable)?;
    file.take(limit as u64).read_to_end(&mut content).map_err(unreadable)?;
    Ok(content)
}

/// Reads a file of at most `limit` bytes. A larger one can't be of the expected kind.
pub(super) fn read_bounded(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    within(read_up_to(path, limit + 1, what)?, path, limit, what)
}

fn within(content: Vec<u8>, path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    if content.len() > limit { Err(too_large(path, limit, what)) } else { Ok(content) }
}

fn too_large(path: &Path, limit: usize, what: &str) -> Failure {
    Failure::False(format!("{} is not a {what}: more than {limit} bytes", path.display()))
}

/// Reads standard input, which may have at most `limit` bytes.
pub(super) fn read_standard_input(limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    io::stdin().take(limit as u64 + 1).read_to_end(&mut bytes).map_err(|error| {
        Failure::Unreachable(format!("can't read the {what} from standard input: {error}"))
    })?;
    if bytes.len() > limit {
        return Err(Failure::False(format!("the {what} has more than {limit} bytes")));
    }
    Ok(bytes)
}
