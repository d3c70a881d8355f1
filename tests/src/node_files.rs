//! The comparison of a real node's directory with the table of its files.

use std::{
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use jurat_config::{Config, layout::FILES};

/// Returns the files in a node's directory and in its data that the table lacks.
#[must_use]
pub fn unlisted_files(dir: &Path) -> Vec<PathBuf> {
    let config = Config::read(dir).expect("a node's directory");
    let entries = [dir, &config.data].into_iter().flat_map(fs::read_dir).flatten().flatten();
    let mut found: Vec<_> = entries.map(|entry| entry.path()).collect();
    let listed: Vec<_> = FILES.iter().flat_map(|file| file.paths(dir, &config)).collect();
    found.retain(|path| !listed.contains(path));
    found
}

/// Checks that the table has all files of a node, and that nobody else can read the secret ones.
pub fn assert_files_are_listed(dir: &Path) {
    // A running node may be about to rename a file.
    crate::until("the table to have all files of the node", || {
        let unlisted = unlisted_files(dir);
        if unlisted.is_empty() { Ok(()) } else { Err(format!("it lacks {unlisted:?}")) }
    });
    let config = Config::read(dir).expect("a node's directory");
    for path in FILES.iter().filter(|file| file.is_secret).flat_map(|file| file.paths(dir, &config)) {
        assert_eq!(path.metadata().map_or(0, |found| found.mode() & 0o077), 0, "{}", path.display());
    }
}
