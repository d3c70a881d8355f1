//! The small files that backups and restores read and write. Root may do that in a directory of the node's user.

use std::{fs, io, path::Path};

use jurat_config::{BackupRecord, Config, LastBackup, Withheld};
use jurat_os::files::{self, FileError};
use jurat_text::names;
use zeroize::Zeroizing;

use crate::checksums::write_withheld;

/// The reason why a node's file was not read or written.
#[derive(Debug, thiserror::Error)]
pub enum NodeFileError {
    /// The file can't be read, for this reason.
    #[error("{0}")]
    Unreadable(String),
    /// The file can't be written.
    #[error(transparent)]
    Unwritable(#[from] FileError),
}

/// Maximum size of a copied file, in bytes.
pub const MAX_FILE_BYTES: usize = 64 << 20;

/// Reads an ordinary file of at most `limit` bytes, if it exists.
pub fn read_small(path: &Path, limit: usize) -> Result<Option<Zeroizing<Vec<u8>>>, NodeFileError> {
    if !is_small_file(path, limit)? {
        return Ok(None);
    }
    match fs::read(path) {
        Err(error) if is_absent(&error) => Ok(None),
        content => Ok(Some(Zeroizing::new(content.map_err(|error| unreadable(path, &error))?))),
    }
}

/// Returns false if a file is missing. Refuses a large one, and a pipe or a device, whose reader might wait for ever.
fn is_small_file(path: &Path, limit: usize) -> Result<bool, NodeFileError> {
    match path.metadata() {
        Ok(found) if found.is_file() && found.len() <= limit as u64 => Ok(true),
        Ok(_) => Err(unreadable(path, &format!("it is not an ordinary file of at most {limit} bytes"))),
        Err(error) if is_absent(&error) => Ok(false),
        Err(error) => Err(unreadable(path, &error)),
    }
}

/// Reads a node's withheld list, if that is an ordinary file.
pub fn read_withheld(config: &Config) -> Result<Withheld, NodeFileError> {
    let path = Withheld::path(config);
    is_small_file(&path, MAX_FILE_BYTES)?;
    Withheld::read(&path).map_err(|error| NodeFileError::Unreadable(error.to_string()))
}

/// Adds entries to a node's withheld list. Returns the number of those that were new.
pub fn withhold_also(mut withheld: Withheld, to: &Config) -> Result<usize, NodeFileError> {
    let own = read_withheld(to)?;
    let known = own.0.len();
    withheld.0.extend(own.0);
    let added = withheld.0.len() - known;
    if added > 0 {
        write_withheld(&withheld, to)?;
    }
    Ok(added)
}

/// Tells a restored solo node how many of its entries a backup has.
pub(crate) fn record_backup(config: &Config, size: u64) -> Result<(), FileError> {
    // A restored backup doesn't show which disk it came from.
    let earlier = LastBackup::of(config).read().unwrap_or_default();
    write_backup_record(
        config,
        &BackupRecord { last: size, off_disk: earlier.off_disk.min(Some(size)), ..earlier },
    )
}

/// Tells a node that it comes from a backup, so that it asks for a new one. That shows that backups work on its machine.
pub(crate) fn record_restore(config: &Config) -> Result<(), FileError> {
    let earlier = LastBackup::of(config).read().unwrap_or_default();
    write_backup_record(config, &BackupRecord { is_restored: true, ..earlier })
}

/// Replaces a node's record of its backups.
pub fn write_backup_record(config: &Config, record: &BackupRecord) -> Result<(), FileError> {
    let LastBackup(path) = LastBackup::of(config);
    // Root may run this in the node's directory. So it follows no link there, and lets the node's user read the file.
    let access = files::Access { mode: Some(0o644), replaces_link: true, ..files::Access::default() };
    files::replace(&path, record.to_string().as_bytes(), access)
        .map_err(|error| files::unwritable(&path, &error))
}

fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

fn unreadable(path: &Path, reason: &dyn std::fmt::Display) -> NodeFileError {
    NodeFileError::Unreadable(format!("can't read {}: {reason}", names::shown(path)))
}
