//! Copying of the files that a node can't get from other nodes: into a backup, or to the node's successor.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use jurat_config::{
    Config, Withheld,
    layout::{FILES, MIRROR_SETTINGS, NodeFile, Transfer},
};
use jurat_text::names;
use zeroize::Zeroizing;

use crate::{
    Failure,
    shared::{files, node_dir::NodeDir},
};

/// Maximum size of a copied file, in bytes.
pub(super) const MAX_FILE_BYTES: usize = 64 << 20;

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
    withhold_also(read_withheld(from)?, to)
}

/// Adds entries to a node's withheld list. Returns the number of those that were new.
pub(crate) fn withhold_also(mut withheld: Withheld, to: &Config) -> Result<usize, Failure> {
    let own = read_withheld(to)?;
    let known = own.0.len();
    withheld.0.extend(own.0);
    let added = withheld.0.len() - known;
    if added > 0 {
        super::write_withheld(&withheld, to)?;
    }
    Ok(added)
}

pub(super) fn read_withheld(config: &Config) -> Result<Withheld, Failure> {
    let path = Withheld::path(config);
    is_small_file(&path, MAX_FILE_BYTES)?;
    Withheld::read(&path).map_err(Failure::local)
}

/// Copies a file or a folder, if it exists. The node replaces each of its files at once, so every copy is whole.
pub(super) fn copy(from: &Path, to: &Path) -> Result<(), Failure> {
    if from.is_dir() {
        return names_in(from)?.iter().try_for_each(|name| copy(&from.join(name), &to.join(name)));
    }
    let Some(content) = read_small(from, MAX_FILE_BYTES)? else { return Ok(()) };
    fs::create_dir_all(files::directory_of(to)).map_err(|error| files::unwritable(to, &error))?;
    Ok(files::write_new_private(to, &content).map(drop)?)
}

/// Reads an ordinary file of at most `limit` bytes, if it exists.
pub(super) fn read_small(path: &Path, limit: usize) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
    if !is_small_file(path, limit)? {
        return Ok(None);
    }
    match fs::read(path) {
        Err(error) if is_absent(&error) => Ok(None),
        content => Ok(Some(Zeroizing::new(content.map_err(|error| unreadable(path, &error))?))),
    }
}

/// Returns false if a file is missing. Refuses a large one, and a pipe or a device, whose reader might wait for ever.
pub(super) fn is_small_file(path: &Path, limit: usize) -> Result<bool, Failure> {
    match path.metadata() {
        Ok(found) if found.is_file() && found.len() <= limit as u64 => Ok(true),
        Ok(_) => Err(unreadable(path, &format!("it is not an ordinary file of at most {limit} bytes"))),
        Err(error) if is_absent(&error) => Ok(false),
        Err(error) => Err(unreadable(path, &error)),
    }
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
