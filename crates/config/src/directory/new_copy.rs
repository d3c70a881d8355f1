//! The operator's permission to start a solo log's copy in an empty place.
//!
//! An empty place looks the same as a disk that is not mounted. No backup has this file, so a restore never inherits
//! the permission.

use std::{fs, io, path::PathBuf};

use tracing::warn;

use super::layout::NEW_COPY;
use crate::Config;

/// The file that gives the permission. The node removes it once the copy exists.
#[derive(Debug)]
pub struct NewCopy(pub PathBuf);

impl NewCopy {
    /// Returns the file of a node.
    #[must_use]
    pub fn of(config: &Config) -> Self {
        Self(NEW_COPY.path(config))
    }

    /// Returns true if the place may be empty.
    #[must_use]
    pub fn is_allowed(&self) -> bool {
        self.0.exists()
    }

    /// Removes the request, so that it allows only one new copy.
    pub fn consume(&self) {
        match fs::remove_file(&self.0) {
            Err(error) if error.kind() != io::ErrorKind::NotFound && self.is_allowed() => {
                warn!(%error, path = %self.0.display(), "remove this file, or a missing copy goes unnoticed");
            }
            _ => {}
        }
    }
}
