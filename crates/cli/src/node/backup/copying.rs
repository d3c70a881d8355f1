//! Copying of the files that a node can't get from other nodes: into a backup, or to the node's successor.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use jurat_backup::{MAX_FILE_BYTES, read_small, read_withheld, withhold_also};
use jurat_config::{
    Config,
    layout::{FILES, MIRROR_SETTINGS, NodeFile, Transfer},
};
use jurat_text::names;

use crate::{
    Failure,
    shared::{files, node_dir::NodeDir, remains::file_failure},
};

/// Copies a node's files as one column of their table says. Returns the number of withheld entries that were new.
pub(crate) fn carry_over(
    from: &NodeDir,
    to: &NodeDir,
    column: fn(&NodeFile) -> Transfer,
) -> Result<usize, Failure> {
    let mut withheld = 0;
    for file in FILES {
        let (Some(source), Some(target)) = (from.path_of(file), to.path_of(file)) else { continue };
        match column(file) {
            Transfer::No | Transfer::Adapted => {}
            Transfer::Whole => copy(&source, &target)?,
            Transfer::Merged => withheld += add_withheld(&from.config, &to.config)?,
            Transfer::MirrorSettings => {
                for log in names_in(&source)? {
                    for name in MIRROR_SETTINGS {
                        copy(&source.join(&log).join(name), &target.join(&log).join(name))?;
                    }
                }
            }
        }
    }
    Ok(withheld)
}

/// Adds one node's withheld entries to another's. Returns the number of those that were new.
pub(crate) fn add_withheld(from: &Config, to: &Config) -> Result<usize, Failure> {
    read_withheld(from).and_then(|withheld| withhold_also(withheld, to)).map_err(file_failure)
}

/// Copies a file or a folder, if it exists. The node replaces each of its files at once, so every copy is whole.
pub(super) fn copy(from: &Path, to: &Path) -> Result<(), Failure> {
    if from.is_dir() {
        return names_in(from)?.iter().try_for_each(|name| copy(&from.join(name), &to.join(name)));
    }
    let Some(content) = read_small(from, MAX_FILE_BYTES).map_err(file_failure)? else { return Ok(()) };
    fs::create_dir_all(files::directory_of(to)).map_err(|error| files::unwritable(to, &error))?;
    Ok(files::write_new_private(to, &content).map(drop)?)
}

/// Makes all names below a folder survive a power cut.
pub(crate) fn sync_folders(folder: &Path) -> Result<(), Failure> {
    let below: Vec<_> = names_in(folder)?.iter().map(|name| folder.join(name)).collect();
    below.iter().filter(|path| path.is_dir()).try_for_each(|path| sync_folders(path))?;
    below.first().map_or(Ok(()), |first| Ok(files::sync_directory_of(first)?))
}

fn names_in(folder: &Path) -> Result<Vec<PathBuf>, Failure> {
    match fs::read_dir(folder)
        .and_then(|entries| entries.map(|entry| Ok(entry?.file_name().into())).collect())
    {
        Err(error) if is_absent(&error) => Ok(Vec::new()),
        names => names.map_err(|error| unreadable(folder, &error)),
    }
}

fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

fn unreadable(path: &Path, reason: &dyn std::fmt::Display) -> Failure {
    Failure::Local(format!("can't read {}: {reason}", names::shown(path)))
}
