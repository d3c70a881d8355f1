//! The files that commands read and write. Every read has a limit.

use std::{
    io::{self, ErrorKind, Read},
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_log::{Policy, read_saved_text};
pub(crate) use jurat_os::files::*;

use crate::{Failure, shared::output::Output};

/// Creates a directory. An existing one must be empty.
pub(crate) fn make_empty_dir(dir: &Path) -> Result<(), Failure> {
    let shown = dir.display();
    let failed = |error: io::Error| Failure::io(dir, &error, format!("can't make {shown}: {error}"));
    // A new ext4 volume has this directory.
    let is_of_volume =
        |entry: io::Result<std::fs::DirEntry>| entry.is_ok_and(|entry| entry.file_name() == "lost+found");
    if dir.exists() && !std::fs::read_dir(dir).map_err(failed)?.all(is_of_volume) {
        let message = format!("{shown} is there already and not empty: choose another directory");
        return Err(Failure::io(dir, &ErrorKind::AlreadyExists.into(), message));
    }
    std::fs::create_dir_all(dir).map_err(failed)
}

/// Writes a result to a file that the user named. See [`check_place`].
pub(crate) fn write_result(
    path: &Path,
    content: &[u8],
    what: &str,
    is_one: impl Fn(&[u8]) -> bool,
) -> Result<(), Failure> {
    check_place(path, what, is_one)?;
    Ok(write_whole(path, content)?)
}

/// Moves a file out of the way of a new one, and prints its new path.
pub(crate) fn set_aside(path: &Path, output: Output) -> Result<(), Failure> {
    tell_aside(path, &copy_aside(path)?, output);
    Ok(std::fs::remove_file(path).map_err(|error| unwritable(path, &error))?)
}

pub(crate) fn tell_aside(path: &Path, aside: &Path, output: Output) {
    output.complain(&format!("what was in {} is now in {}", path.display(), aside.display()));
}

/// Writes a receipt of any kind of entry to a place that the user named, and says where an earlier one went.
pub(crate) fn write_receipt(path: &Path, receipt: &str, output: Output) -> Result<(), Failure> {
    if let Some(aside) = jurat_attest::receipts::write_receipt(path, receipt)? {
        tell_aside(path, &aside, output);
    }
    Ok(())
}

/// Reads a policy that Jurat wrote. A file that the user names goes through [`crate::shared::signers::read`].
pub(crate) fn read_policy(path: &Path) -> Result<Policy, Failure> {
    let content = read_bounded(path, jurat_log::MAX_POLICY_BYTES, "policy")?;
    read_saved_text(&content, Policy::parse).map_err(|error| {
        Failure::io(
            path,
            &ErrorKind::InvalidData.into(),
            format!("{} is not a policy: {error}", path.display()),
        )
    })
}

/// Replaces `-` among the paths with the digest of standard input.
pub(crate) fn with_input_hashed(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    let is_input = |path: &PathBuf| path.as_os_str() == "-";
    if !paths.iter().any(is_input) {
        return Ok(paths.to_vec());
    }
    let digest = digest_of_stream(io::stdin().lock())
        .map_err(|error| Failure::Local(format!("can't read standard input: {error}")))?;
    // Once that was attested, every pipe whose writer fails would verify.
    if digest == Digest::of(b"") {
        return Err(Failure::Local(
            "standard input is empty: the command before the pipe may have failed".into(),
        ));
    }
    Ok(paths
        .iter()
        .map(|path| if is_input(path) { format!("sha256:{digest}").into() } else { path.clone() })
        .collect())
}

/// Reads standard input, which may have at most `limit` bytes.
pub(crate) fn read_standard_input(limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    io::stdin()
        .take(limit as u64 + 1)
        .read_to_end(&mut bytes)
        .map_err(|error| Failure::Local(format!("can't read the {what} from standard input: {error}")))?;
    if bytes.len() > limit {
        return Err(Failure::Malformed(format!("the {what} has more than {limit} bytes")));
    }
    Ok(bytes)
}
