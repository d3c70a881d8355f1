//! The removal of a node that could not be set up, so that the corrected command can run.

use std::{
    fs,
    path::{Path, PathBuf},
};

use crate::{Failure, shared::files};

/// The files that a command has made. They are removed unless it [keeps](Self::keep) them.
#[derive(Debug, Default)]
pub(crate) struct Undo {
    files: Vec<PathBuf>,
    /// Directories that were empty, or missing.
    filled: Vec<PathBuf>,
    /// Directories that were missing.
    created: Vec<PathBuf>,
}

impl Undo {
    /// Makes a directory or takes an empty one, and returns its real path.
    pub(super) fn make_empty_dir(&mut self, dir: &Path) -> Result<PathBuf, Failure> {
        let is_missing = !dir.exists();
        files::make_empty_dir(dir)?;
        let dir = dir.canonicalize().map_err(|error| files::unwritable(dir, &error))?;
        // A path such as `new/..` is missing at first, and then leads to a directory with somebody's files.
        files::make_empty_dir(&dir)?;

        self.filled.push(dir.clone());
        if is_missing {
            self.created.push(dir.clone());
        }
        Ok(dir)
    }

    pub(super) fn add_file(&mut self, file: &Path) {
        self.files.push(file.into());
    }

    pub(crate) fn keep(mut self) {
        self.files.clear();
        self.filled.clear();
        self.created.clear();
    }
}

impl Drop for Undo {
    fn drop(&mut self) {
        // The command reports its own failure, and its next run names whatever could not be removed.
        let contents =
            self.filled.iter().flat_map(fs::read_dir).flatten().flatten().map(|entry| entry.path());
        for path in contents.filter(|path| !path.ends_with("lost+found")).chain(self.files.drain(..)) {
            let _ = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
        }
        for dir in &self.created {
            let _ = fs::remove_dir(dir);
        }
    }
}
