//! Checks that receipts can be written, before their attestations become public.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fmt, fs,
    io::{self, ErrorKind, Write},
    path::Path,
};

use jurat_log::Attestation;

use super::{Occupant, Place, occupant};
use crate::{
    Failure,
    batch::Prepared,
    files::{self, directory_of},
};

/// Approximate size of a receipt without its attestation, in bytes: a proof and the signatures of a large
/// council.
pub(super) const ROOM_FOR_CHECKPOINT: usize = 16 * 1024;
/// Length in bytes up to which all common file systems accept a name.
const PORTABLE_NAME_BYTES: usize = 128;
/// Maximum number of bytes written to check for free space.
const MAX_ROOM: usize = 64 << 20;

/// The part of a batch's attestations that is sent if a check fails.
#[derive(Clone, Copy)]
pub(crate) enum Sent {
    Nothing,
    OtherFiles,
}

impl fmt::Display for Sent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Nothing => "nothing was sent",
            Self::OtherFiles => "the files concerned were not sent",
        })
    }
}

impl Place {
    /// Checks that the receipt's name can be created, as far as possible before the log is known.
    fn check_name(&self, attestation: &Attestation, sent: Sent) -> Result<(), Failure> {
        let check_free = |path: &Path| check_free(path).map_err(|error| no_place(path, &error, sent));
        if self.is_vacant {
            return check_free(&self.first);
        }
        // The receipt of this very statement has a name already.
        if !self.is_named && self.statements.contains(attestation) {
            return Ok(());
        }
        for path in self.candidates(attestation, None) {
            match occupant(&path, attestation, None, self.content)
                .map_err(|error| no_place(&path, &error, sent))?
            {
                Occupant::Other if self.is_named => {
                    return Err(Failure::Unreachable(format!(
                        "{} is there already, and not a receipt of this; choose another place",
                        path.display()
                    )));
                }
                Occupant::Other => {}
                Occupant::Same(_) => return Ok(()),
                Occupant::Earlier(free) => return check_free(&free),
                Occupant::Nothing | Occupant::Empty => return check_free(&path),
            }
        }
        Ok(())
    }
}

/// Keeps only the files whose receipts can be written, as far as names and free space are concerned. `failed` is
/// called for each of the others.
pub(crate) fn retain_writable(prepared: &mut Vec<Prepared>, sent: Sent, mut failed: impl FnMut(Failure)) {
    prepared.retain(|file| {
        file.places()
            .try_for_each(|place| place.check_name(&file.attestation, sent))
            .map_err(&mut failed)
            .is_ok()
    });
    let mut directories: BTreeMap<OsString, usize> = BTreeMap::new();
    for file in &*prepared {
        // A receipt has the payload in base64 of base64.
        let length = file.attestation.payload().len() * 16 / 9 + ROOM_FOR_CHECKPOINT;
        for place in file.places() {
            *directories.entry(directory_of(&place.first).into()).or_default() += length;
        }
    }
    directories.retain(|dir, length| {
        let unwritable = |error| {
            let (dir, error) = (dir.display(), files::cause(&error));
            failed(Failure::Unreachable(format!(
                "can't write receipts to {dir}: {error}; {sent}; -o names another place"
            )));
        };
        check_room(Path::new(dir), *length).map_err(unwritable).is_err()
    });
    if !directories.is_empty() {
        let is_unwritable = |place: &Place| directories.contains_key(directory_of(&place.first).as_os_str());
        prepared.retain(|file| !file.places().any(is_unwritable));
    }
}

/// Checks that a directory has room for `length` bytes.
pub(super) fn check_room(dir: &Path, length: usize) -> io::Result<()> {
    let mut file = tempfile::Builder::new().prefix(".jurat-").tempfile_in(dir)?;
    // Reserving blocks is much faster than writing them, where the file system can do it.
    #[cfg(target_os = "linux")]
    if rustix::fs::fallocate(&file, rustix::fs::FallocateFlags::empty(), 0, length.min(MAX_ROOM) as u64)
        .is_ok()
    {
        return Ok(());
    }
    file.write_all(&vec![0; length.min(MAX_ROOM)])?;
    file.as_file().sync_data()
}

/// Checks that a file of this name can be created, if its directory accepts files.
pub(super) fn check_free(path: &Path) -> io::Result<()> {
    // Every file system accepts such names. Trying each would take longer than writing the receipts.
    let name = path.file_name().unwrap_or_default().as_encoded_bytes();
    if path.as_os_str().as_encoded_bytes().ends_with(name)
        && (1..=PORTABLE_NAME_BYTES).contains(&name.len())
        && name.iter().all(|byte| byte.is_ascii_alphanumeric() || b"._- ".contains(byte))
    {
        return Ok(());
    }
    match fs::File::options().write(true).create_new(true).open(path) {
        Ok(_) => fs::remove_file(path),
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        Err(error) => Err(error),
    }
}

fn no_place(path: &Path, error: &io::Error, sent: Sent) -> Failure {
    let (path, error) = (path.display(), files::cause(error));
    Failure::Unreachable(format!("can't write the receipt {path}: {error}; {sent}; -o names another place"))
}
