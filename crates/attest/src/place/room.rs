//! Checks that receipts can be written, before their attestations become public.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fmt, fs,
    io::{self, ErrorKind, Write},
    path::Path,
};

use jurat_log::{Attestation, Origin};
use jurat_os::files::{self, PORTABLE_NAME_BYTES, directory_of};
use tempfile::{TempDir, TempPath};

use super::{Occupant, Place, occupant};
use crate::{Failure, batch::Prepared};

/// Approximate size of a receipt without its attestation, in bytes: a proof and the signatures of a large
/// council.
pub(super) const ROOM_FOR_CHECKPOINT: usize = 16 * 1024;
/// Length in bytes up to which all common systems accept a path.
const PORTABLE_PATH_BYTES: usize = 1000;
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
    fn check_name(&self, attestation: &Attestation, sent: Sent, trials: &mut Trials) -> Result<(), Failure> {
        let mut check_free =
            |path: &Path| trials.check_free(path).map_err(|error| no_place(path, &error, sent));
        let check_replaceable =
            |path: &Path| check_replaceable(path).map_err(|error| no_place(path, &error, sent));
        if self.is_vacant {
            return check_free(&self.first);
        }
        // The receipt of this very statement has a name already.
        if !self.is_named && self.statements().any(|known| known == attestation) {
            return Ok(());
        }
        for path in self.candidates(attestation, None) {
            match occupant(&path, attestation, None, self.content)
                .map_err(|error| no_place(&path, &error, sent))?
            {
                Occupant::Other if self.is_named => {
                    return Err(Failure::io(
                        &path,
                        &ErrorKind::AlreadyExists.into(),
                        format!(
                            "{} is there already, and not a receipt of this; choose another place",
                            path.display()
                        ),
                    ));
                }
                Occupant::Other => {}
                Occupant::Same(_) => return Ok(()),
                Occupant::Earlier(hidden) => {
                    check_free(&hidden)?;
                    return check_replaceable(&path).and_then(|()| check_replaceable(&hidden));
                }
                Occupant::Empty => return check_replaceable(&path),
                // A link that leads nowhere keeps its name.
                Occupant::Nothing if path.is_symlink() => {}
                Occupant::Nothing => return check_free(&path),
            }
        }
        Err(no_place(&self.first, &io::Error::other("other files have that name and those beside it"), sent))
    }

    /// Checks that a receipt gets the first name if the others are too long. That depends on the log and on the final statement.
    fn check_only_name(&self, attestation: &Attestation, origin: Option<&Origin>) -> Result<(), Failure> {
        let second = self.with_id(&attestation.attestor().id().to_string());
        if self.is_vacant || !files::is_too_long(&second) {
            return Ok(());
        }
        match occupant(&self.first, attestation, origin, self.content) {
            Ok(Occupant::Nothing | Occupant::Empty) => Ok(()),
            // An empty log has no origin yet, and no receipts.
            Ok(Occupant::Same(_) | Occupant::Earlier(_)) if origin.is_some() => Ok(()),
            _ => Err(no_place(&second, &io::Error::other("the name is too long"), Sent::OtherFiles)),
        }
    }
}

/// Keeps only the files whose receipts have a name in the log with this origin. `failed` is called for each of the others.
pub(crate) fn retain_named(
    prepared: &mut Vec<Prepared>,
    origin: Option<&Origin>,
    mut failed: impl FnMut(Failure),
) {
    prepared.retain(|file| {
        let checked = file.places().try_for_each(|place| place.check_only_name(&file.attestation, origin));
        checked.map_err(&mut failed).is_ok()
    });
}

/// Keeps only the files whose receipts can be written, as far as names and free space are concerned. `failed` is
/// called for each of the others.
pub(crate) fn retain_writable(prepared: &mut Vec<Prepared>, sent: Sent, mut failed: impl FnMut(Failure)) {
    let mut trials = Trials::default();
    prepared.retain(|file| {
        file.places()
            .try_for_each(|place| place.check_name(&file.attestation, sent, &mut trials))
            .map_err(&mut failed)
            .is_ok()
    });
    let mut directories: BTreeMap<OsString, Vec<usize>> = BTreeMap::new();
    for file in &*prepared {
        // A receipt has the payload in base64 of base64.
        let length = file.attestation.payload().len() * 16 / 9 + ROOM_FOR_CHECKPOINT;
        for place in file.places() {
            directories.entry(directory_of(&place.first).into()).or_default().push(length);
        }
    }
    directories.retain(|dir, lengths| {
        let unwritable = |error| {
            let (dir, error) = (dir.display(), files::cause(&error));
            failed(Failure::Local(format!(
                "can't write receipts to {dir}: {error}; {sent}; -o names another place"
            )));
        };
        trials.reserve(Path::new(dir), lengths).map_err(unwritable).is_err()
    });
    if !directories.is_empty() {
        let is_unwritable = |place: &Place| directories.contains_key(directory_of(&place.first).as_os_str());
        prepared.retain(|file| !file.places().any(is_unwritable));
    }
}

/// Temporary files that show what a file system accepts. They are removed when this is dropped.
#[derive(Default)]
pub(super) struct Trials {
    /// The directory in which the last name was tried. In its real place, another run could take the trial for a receipt.
    names: Option<TempDir>,
    /// The reserved space. It stays taken, since several directories may share a disk.
    reserved: Vec<TempPath>,
    /// The number of receipts for which that space is reserved.
    receipts: usize,
}

impl Trials {
    /// Checks that a directory has room for further receipts of these lengths.
    pub(super) fn reserve(&mut self, dir: &Path, lengths: &[usize]) -> io::Result<()> {
        self.names = None;
        let largest_file = largest_file();
        if lengths.iter().any(|length| *length > largest_file) {
            return Err(io::Error::other("'ulimit -f' is too low for a receipt: allow 256 kB"));
        }
        // Each trial file stands for one receipt. Replacing a receipt also needs a lock file and a draft.
        let receipts = self.receipts + lengths.len();
        if free_inodes(dir) < receipts + 2 - self.reserved.len() {
            return Err(io::Error::other("the file system has no room for more files"));
        }

        let mut file = tempfile::Builder::new().prefix(".jurat-").tempfile_in(dir)?;
        let length = lengths.iter().sum::<usize>().min(MAX_ROOM).min(largest_file);
        // Reserving blocks is much faster than writing them, where the file system can do it.
        #[cfg(target_os = "linux")]
        let is_allocated =
            rustix::fs::fallocate(&file, rustix::fs::FallocateFlags::empty(), 0, length as u64).is_ok();
        #[cfg(not(target_os = "linux"))]
        let is_allocated = false;
        if !is_allocated {
            file.write_all(&vec![0; length])?;
            file.as_file().sync_data()?;
        }
        self.reserved.push(file.into_temp_path());
        self.receipts = receipts;
        Ok(())
    }

    /// Checks that a file of this name can be created, if its directory accepts files.
    pub(super) fn check_free(&mut self, path: &Path) -> io::Result<()> {
        let name = path.file_name().unwrap_or_default();
        let bytes = name.as_encoded_bytes();
        if bytes.is_empty() || !path.as_os_str().as_encoded_bytes().ends_with(bytes) {
            return Err(ErrorKind::IsADirectory.into());
        }
        // Every file system accepts such names. Trying each would take longer than writing the receipts.
        let is_plain = bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || b"._- ".contains(byte));
        if is_plain && bytes.len() <= PORTABLE_NAME_BYTES && path.as_os_str().len() <= PORTABLE_PATH_BYTES {
            return Ok(());
        }

        let dir = std::path::absolute(directory_of(path))?;
        let trial = match self.names.take() {
            Some(trial) if trial.path().parent() == Some(&dir) => self.names.insert(trial),
            _ => self.names.insert(tempfile::Builder::new().prefix(".jurat-").tempdir_in(&dir)?),
        };
        let trial = trial.path().join(name);
        fs::File::create(&trial).map(drop).and_then(|()| fs::remove_file(&trial))
    }
}

/// Checks that the file at a path, if there is one, may be replaced in a directory that accepts files.
fn check_replaceable(path: &Path) -> io::Result<()> {
    let Ok(there) = path.metadata() else { return Ok(()) };
    if !there.is_file() {
        return Err(io::Error::other("it is not a file"));
    }
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt as _;

        use rustix::{fs::Access, io::Errno};

        const STICKY: u32 = 0o1000;
        let dir = directory_of(path).metadata()?;
        if dir.mode() & STICKY != 0
            && ![0, there.uid(), dir.uid()].contains(&rustix::process::geteuid().as_raw())
        {
            return Err(io::Error::other("it belongs to another user, in a directory with the sticky bit"));
        }
        // A mode that forbids writing doesn't prevent a rename, but an immutable file or a read-only mount does.
        if let Err(error @ (Errno::PERM | Errno::ROFS)) = rustix::fs::access(path, Access::WRITE_OK) {
            return Err(error.into());
        }
    }
    Ok(())
}

/// Returns the limit on a file's size, in bytes.
fn largest_file() -> usize {
    #[cfg(unix)]
    if let Some(limit) = rustix::process::getrlimit(rustix::process::Resource::Fsize).current {
        return limit.try_into().unwrap_or(usize::MAX);
    }
    usize::MAX
}

/// Returns the number of files that can still be created. Some file systems have no such limit.
#[cfg_attr(not(unix), expect(unused_variables, reason = "only Unix has inodes"))]
fn free_inodes(dir: &Path) -> usize {
    #[cfg(unix)]
    if let Ok(disk) = rustix::fs::statvfs(dir)
        && disk.f_files > 0
    {
        return disk.f_favail.try_into().unwrap_or(usize::MAX);
    }
    usize::MAX
}

fn no_place(path: &Path, error: &io::Error, sent: Sent) -> Failure {
    let (path, error) = (path.display(), files::cause(error));
    Failure::Local(format!("can't write the receipt {path}: {error}; {sent}; -o names another place"))
}
