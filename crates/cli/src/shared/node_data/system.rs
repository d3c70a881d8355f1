//! Owners, permissions and free space of a node's data.

use std::{
    fs, io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use jurat_config::Config;
use rustix::{
    fs::{Access, access, statvfs},
    io::Errno,
    process::geteuid,
};

/// The names in a data directory that a node uses, each with true if its files are opened for writing.
const USED: [(&str, bool); 12] = [
    ("lock", true),
    ("synced", true),
    ("index.redb", true),
    ("index", true),
    ("bulletins.redb", true),
    ("journal/lock", true),
    ("format", false),
    ("journal", false),
    ("staging", false),
    ("owner", false),
    ("evidence", false),
    ("log", false),
];

/// Describes the first file that the owner of the data directory can't use. It needs `chown`, not a repair.
pub(crate) fn denied_access(config: &Config) -> Option<String> {
    let data = fs::metadata(&config.data).ok()?;
    let path = USED
        .iter()
        .find_map(|(name, is_written)| first_denied(&config.data.join(name), &data, *is_written))?;
    let (path, data) = (path.display(), config.data.display());
    Some(format!(
        "the node's user lacks access to {path}: that user must own everything in {data}, and be able to write there"
    ))
}

/// Returns the owner of the data directory if this process is root and the owner isn't. The owner could not use files
/// that this process writes there.
pub(crate) fn other_owner(config: &Config) -> Option<u32> {
    let owner = fs::metadata(&config.data).ok()?.uid();
    (owner != 0 && geteuid().is_root()).then_some(owner)
}

/// Returns those of a node's directory and its `further` folders that have files of another user than the owner of
/// `nodes`. Root's files don't count: it hands them over, or keeps them from the service on purpose.
pub(crate) fn foreign_places(nodes: &Path, dir: &Path, further: &[PathBuf]) -> Vec<PathBuf> {
    let user = fs::metadata(nodes).map_or(0, |nodes| nodes.uid());
    if user == 0 {
        return Vec::new();
    }
    // A group or an access list may let the user write.
    let is_closed = |file: &fs::Metadata| file.uid() != user && file.mode() & 0o022 == 0;
    let has_foreign_files = |place: &Path| {
        let inside = fs::read_dir(place).into_iter().flatten().flatten().map(|entry| entry.metadata());
        inside.chain([fs::metadata(place)]).flatten().any(|file| is_closed(&file) && file.uid() != 0)
    };
    let is_unusable = |folder: &&PathBuf| {
        !folder.starts_with(dir)
            && (fs::metadata(folder).is_ok_and(|top| is_closed(&top)) || has_foreign_files(folder))
    };
    has_foreign_files(dir)
        .then(|| dir.into())
        .into_iter()
        .chain(further.iter().filter(is_unusable).cloned())
        .collect()
}

/// Returns the first file or directory at or below `path` that the owner of the data directory can't use.
fn first_denied(path: &Path, data: &fs::Metadata, is_written: bool) -> Option<PathBuf> {
    let found = fs::symlink_metadata(path).ok()?;
    let (bits, wanted) = match (found.is_dir(), is_written) {
        (true, _) => (0o7, Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK),
        (false, true) => (0o6, Access::READ_OK | Access::WRITE_OK),
        (false, false) => (0o4, Access::READ_OK),
    };
    let is_denied = if geteuid().as_raw() == data.uid() {
        access(path, wanted) == Err(Errno::ACCESS)
    } else {
        let shift = if found.uid() == data.uid() {
            6
        } else if found.gid() == data.gid() {
            3
        } else {
            0
        };
        data.uid() != 0 && found.mode() >> shift & bits != bits
    };
    if is_denied {
        return Some(path.into());
    }
    let below = found.is_dir().then(|| fs::read_dir(path))?.ok()?;
    below.flatten().find_map(|entry| first_denied(&entry.path(), data, false))
}

/// Returns true if this process lacks the permission to write in a directory.
pub(crate) fn is_write_denied(dir: &Path) -> bool {
    access(dir, Access::WRITE_OK) == Err(Errno::ACCESS)
}

/// Returns the number of free bytes on the disk of a path.
pub(crate) fn free_bytes(path: &Path) -> io::Result<u64> {
    let room = statvfs(path)?;
    Ok(room.f_bavail.saturating_mul(room.f_frsize))
}
