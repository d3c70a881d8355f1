//! The errors of reading and writing files.

use std::{
    error::Error,
    fmt, io,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The reason why a file was not read or written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FileError {
    /// The system has refused, or the file is in the way.
    #[error(transparent)]
    Io(#[from] IoError),
    /// The file is larger than any of the expected kind.
    #[error("{0}")]
    TooLarge(String),
    /// The file is not text, or its name is not a digest.
    #[error("{0}")]
    Malformed(String),
}

/// An error of the local file system, with the path that it concerns.
///
/// Besides the system's own kinds, `AlreadyExists` means that a file would have been overwritten, and `InvalidData` that a
/// file is not what it should be, such as a secret key in place of a receipt.
#[derive(Debug, Clone)]
pub struct IoError {
    path: PathBuf,
    source: Arc<io::Error>,
    message: String,
}

impl IoError {
    /// Describes the system's error about a path. `message` is the whole text for people.
    pub fn new(path: impl AsRef<Path>, source: &io::Error, message: impl Into<String>) -> Self {
        let copy = || io::Error::new(source.kind(), source.to_string());
        let source = source.raw_os_error().map_or_else(copy, io::Error::from_raw_os_error);
        Self { path: path.as_ref().into(), source: source.into(), message: message.into() }
    }

    /// Describes a fault that the system has not reported itself.
    pub fn of_kind(path: impl AsRef<Path>, kind: io::ErrorKind, message: impl Into<String>) -> Self {
        Self::new(path, &kind.into(), message)
    }

    /// The file or directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The kind of the system's error, which is the [source](Error::source).
    pub fn kind(&self) -> io::ErrorKind {
        self.source.kind()
    }

    /// The text for people.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Returns the same error with another message.
    #[must_use]
    pub fn map_message(self, change: impl FnOnce(String) -> String) -> Self {
        Self { message: change(self.message), ..self }
    }
}

impl fmt::Display for IoError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl Error for IoError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(&*self.source)
    }
}

impl PartialEq for IoError {
    fn eq(&self, other: &Self) -> bool {
        (&self.path, self.kind(), &self.message) == (&other.path, other.kind(), &other.message)
    }
}

impl Eq for IoError {}
