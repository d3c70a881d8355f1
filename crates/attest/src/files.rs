//! Reading and writing of files, and the recognition of those that hold keys.

pub(crate) mod lock;
pub(crate) mod write;

use std::path::{Path, PathBuf};

use jurat_crypto::is_secret;
use jurat_log::restore_text;
pub(crate) use jurat_verify::internal::files::*;

pub(crate) use self::{lock::lock_directory_of, write::*};
use crate::secrets;

/// Number of bytes of a file that are searched for a secret key.
const MAX_SECRET_BYTES: usize = 4096;

/// Returns true if a file may hold a secret key, and false if it can't be read.
pub fn holds_secret(path: &Path) -> bool {
    is_secret(&start_of(path))
}

/// Like [`holds_secret`], but a text that only mentions a kind of key doesn't count.
pub fn holds_key(path: &Path) -> bool {
    secrets::is_key(&start_of(path))
}

/// Returns true if a file holds a secret of several lines, as the key files of other programs do.
pub(crate) fn holds_foreign_key(path: &Path) -> bool {
    holds_secret(path) && restore_text(&start_of(path)).trim_ascii_end().contains(&b'\n')
}

/// Returns the directory of a link's target, which has the target's private manifests.
pub(crate) fn directory_behind(path: &Path) -> Option<PathBuf> {
    let real = path.is_symlink().then(|| path.canonicalize())?.ok()?;
    Some(directory_of(&real).into())
}

fn start_of(path: &Path) -> Vec<u8> {
    // Opening a pipe would wait for its writer.
    if path.is_file() { read_start(path, MAX_SECRET_BYTES, "file").unwrap_or_default() } else { Vec::new() }
}
