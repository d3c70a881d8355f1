//! Errors of this crate that concern the disk.

use std::{
    io,
    path::{Path, PathBuf},
};

/// Advice for errors about data that only this node had.
pub(crate) const LOST: &str = "put the very same file back. Without it this data directory is lost, and the node needs \
                               'jurat council rejoin': docs/recovery.md";

/// A disk operation failed. The function that returns this error documents the resulting state.
#[derive(Debug, thiserror::Error)]
#[error("can't {action} {path:?}: {source}")]
pub struct DiskError {
    /// The attempted operation, such as `read`, `write` or `sync`.
    pub action: &'static str,
    /// Path of the file or directory.
    pub path: PathBuf,
    /// Reason given by the operating system.
    pub source: io::Error,
}

impl DiskError {
    /// Creates an error about `path`.
    #[must_use]
    pub fn new(action: &'static str, path: &Path, source: io::Error) -> Self {
        Self { action, path: path.to_owned(), source }
    }

    /// Returns true if the file or directory doesn't exist.
    #[must_use]
    pub fn is_not_found(&self) -> bool {
        self.source.kind() == io::ErrorKind::NotFound
    }
}

/// Returns the failure of the disk that caused a database's error. Any other error says that the file is damaged, and so
/// does a read beyond its end.
pub(crate) fn disk_failure(path: &Path, error: redb::Error) -> Result<DiskError, redb::Error> {
    match error {
        redb::Error::Io(error) if error.kind() != io::ErrorKind::UnexpectedEof => {
            error.downcast().map_err(redb::Error::Io)
        }
        redb::Error::PreviousIo => {
            Ok(DiskError::new("use", path, io::Error::other("the disk has failed before")))
        }
        error => Err(error),
    }
}

impl From<DiskError> for io::Error {
    /// Keeps the kind of the error; the text contains the path and the operation.
    fn from(error: DiskError) -> Self {
        Self::new(error.source.kind(), error)
    }
}
