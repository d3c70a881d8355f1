//! Evidence files, of which each directory holds only a few. Evidence of forks is stored with the other data
//! of a log, as `forks/<hex SHA-256>.evidence`; for evidence against members, see
//! [`EvidenceDir`](crate::EvidenceDir).

use std::path::{Path, PathBuf};

use jurat_crypto::Digest;

use crate::{
    DiskError, Vfs,
    vfs::{replace_file, sync_parent},
};

/// Maximum number of evidence files in a directory. A single one would suffice.
const MAX_FILES: usize = 16;

const FORKS: &str = "forks";

/// Directory of checkpoints that commit to a subject map which does not follow from the log's entries.
const FALSE_SUBJECTS: &str = "false-subjects";

/// Result of storing evidence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Kept {
    /// The evidence is now stored durably in this file.
    New(PathBuf),
    /// A file of this name already existed, and was not changed.
    Before(PathBuf),
    /// The maximum number of files for this log or member is already stored.
    NoRoom,
}

impl Kept {
    /// Path of the file with the evidence, if there is one.
    #[must_use]
    pub fn path(self) -> Option<PathBuf> {
        match self {
            Self::New(path) | Self::Before(path) => Some(path),
            Self::NoRoom => None,
        }
    }
}

/// Stores evidence durably as `<name>.evidence` in a directory. The directory and its parent are created if
/// needed. A crash leaves either the complete file or none.
pub(crate) fn keep(vfs: &dyn Vfs, dir: &Path, name: &str, evidence: &[u8]) -> Result<Kept, DiskError> {
    let path = dir.join(format!("{name}.evidence"));
    if vfs.file_len(&path)?.is_some() {
        return Ok(Kept::Before(path));
    }
    if files(vfs, dir)?.len() >= MAX_FILES {
        return Ok(Kept::NoRoom);
    }
    vfs.create_dir_all(dir)?;
    for made in dir.ancestors().take(2) {
        sync_parent(vfs, made)?;
    }
    replace(vfs, &path, evidence)?;
    Ok(Kept::New(path))
}

/// Returns the paths of all evidence in a directory.
pub(crate) fn files(vfs: &dyn Vfs, dir: &Path) -> Result<Vec<PathBuf>, DiskError> {
    match vfs.list(dir) {
        Err(error) if error.is_not_found() => Ok(Vec::new()),
        names => {
            let evidence = names?.into_iter().filter(|name| name.ends_with(".evidence"));
            Ok(evidence.map(|name| dir.join(name)).collect())
        }
    }
}

/// Stores evidence of a fork in a log's directory. Returns the path, or `None` if enough evidence is already
/// stored.
pub(crate) fn keep_fork(vfs: &dyn Vfs, log: &Path, evidence: &[u8]) -> Result<Option<PathBuf>, DiskError> {
    keep(vfs, &log.join(FORKS), &Digest::of(evidence).to_string(), evidence).map(Kept::path)
}

/// Stores a signed checkpoint with a false subject map in a log's directory.
pub(crate) fn keep_false_subjects(vfs: &dyn Vfs, log: &Path, checkpoint: &[u8]) -> Result<Kept, DiskError> {
    keep(vfs, &log.join(FALSE_SUBJECTS), &Digest::of(checkpoint).to_string(), checkpoint)
}

/// Returns the stored checkpoints of a log with false subject maps.
pub(crate) fn false_subjects(vfs: &dyn Vfs, log: &Path) -> Result<Vec<PathBuf>, DiskError> {
    files(vfs, &log.join(FALSE_SUBJECTS))
}

/// Returns the stored evidence of a log's forks.
pub(crate) fn forks(vfs: &dyn Vfs, log: &Path) -> Result<Vec<PathBuf>, DiskError> {
    files(vfs, &log.join(FORKS))
}

/// Replaces a file that has a single writer. A crash leaves either the old file or the new one.
pub(crate) fn replace(vfs: &dyn Vfs, path: &Path, content: &[u8]) -> Result<(), DiskError> {
    replace_file(vfs, &free_staging(vfs, path)?, path, content)
}

/// Like [`replace`], for a file that other users may not read.
pub(crate) fn replace_privately(vfs: &dyn Vfs, path: &Path, content: &[u8]) -> Result<(), DiskError> {
    let staging = free_staging(vfs, path)?;
    let file = vfs.create_private(&staging)?;
    file.write_at(0, content)?;
    file.sync()?;
    vfs.rename(&staging, path)?;
    sync_parent(vfs, path)
}

/// Returns an unused name under which a file is prepared.
fn free_staging(vfs: &dyn Vfs, path: &Path) -> Result<PathBuf, DiskError> {
    let staging = path.with_extension("new");
    // A crash may have left this file.
    if vfs.file_len(&staging)?.is_some() {
        vfs.remove_file(&staging)?;
    }
    Ok(staging)
}
