//! The files that commands read and write. Every read has a limit.

mod write;

use std::{
    io::{self, Read},
    path::Path,
};

use jurat_log::{Policy, read_saved_text, restore_text};
pub(crate) use jurat_verify::internal::files::*;

pub(crate) use self::write::*;
use crate::{Failure, secrets};

/// Number of bytes of a file that are searched for a secret key.
const MAX_SECRET_BYTES: usize = 4096;

/// Returns true if a file may hold a secret key, and false if it can't be read.
pub(crate) fn holds_secret(path: &Path) -> bool {
    secrets::is_secret(&start_of(path))
}

/// Like [`holds_secret`], but a text that only mentions a kind of key doesn't count.
pub(crate) fn holds_key(path: &Path) -> bool {
    secrets::is_key(&start_of(path))
}

/// Returns true if a file holds one of Jurat's keys and nothing else.
pub(crate) fn is_key(path: &Path) -> bool {
    holds_secret(path) && !restore_text(&start_of(path)).trim_ascii_end().contains(&b'\n')
}

fn start_of(path: &Path) -> Vec<u8> {
    // Opening a pipe would wait for its writer.
    if path.is_file() { read_start(path, MAX_SECRET_BYTES, "file").unwrap_or_default() } else { Vec::new() }
}

/// Reads a policy that Jurat wrote. A file that the user names goes through [`crate::signers::read`].
pub(crate) fn read_policy(path: &Path) -> Result<Policy, Failure> {
    let content = read_bounded(path, jurat_log::MAX_POLICY_BYTES, "policy")?;
    read_saved_text(&content, Policy::parse)
        .map_err(|error| Failure::Unreachable(format!("{} is not a policy: {error}", path.display())))
}

/// Reads standard input, which may have at most `limit` bytes.
pub(crate) fn read_standard_input(limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    io::stdin().take(limit as u64 + 1).read_to_end(&mut bytes).map_err(|error| {
        Failure::Unreachable(format!("can't read the {what} from standard input: {error}"))
    })?;
    if bytes.len() > limit {
        return Err(Failure::False(format!("the {what} has more than {limit} bytes")));
    }
    Ok(bytes)
}
