//! Damage that a start doesn't look for, because finding it means reading all files.

use std::{
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_server::{Config, NodeFiles};
use jurat_store::{BulletinStore, DataDir, LogStore, REPAIR_ADVICE, ScratchFs};
use rustix::{
    fs::{Access, access},
    io::Errno,
    process::geteuid,
};

/// The warning that goes with missing data, which may be on a volume that is not mounted.
pub(crate) const IF_IT_HAS_RUN: &str = "if this node has run before, don't start it without its data: \
    docs/operating.md, \"A lost or an old data directory\"";

/// The names in a data directory that a node uses, each with true if it is a file that is written in place.
const USED: [(&str, bool); 11] = [
    ("lock", true),
    ("synced", true),
    ("index.redb", true),
    ("bulletins.redb", true),
    ("journal/lock", true),
    ("format", false),
    ("journal", false),
    ("staging", false),
    ("owner", false),
    ("evidence", false),
    ("log", false),
];

/// Reads a stopped node's databases, tiles and bundles without changing them, and describes the first damage.
/// Faults that keep the directory or the log from opening are left to the checks of a start.
pub(crate) fn hidden_damage(config: &Config, files: &NodeFiles) -> Option<String> {
    if let Some(denied) = denied_access(config) {
        return Some(denied);
    }
    let (scratch, network) = (Arc::new(ScratchFs::default()), files.genesis.network());
    let dir = DataDir::open_for(scratch, &config.data, network, &files.member.link).ok()?;
    if let Err(error) = LogStore::check_index(&config.data) {
        return Some(error.to_string());
    }
    if let Err(error) = BulletinStore::check_file(&config.data) {
        return Some(error.to_string());
    }
    drop(LogStore::open_existing(&dir).ok()?);
    let report = match jurat_store::scrub(&dir) {
        Ok(report) => report,
        Err(error) => return Some(error.to_string()),
    };
    let (first, rest) = report.findings.split_first()?;
    Some(match rest.len() as u64 + report.more {
        0 => format!("{first}: {REPAIR_ADVICE}"),
        more => format!("{first} (and {more} more): {REPAIR_ADVICE}"),
    })
}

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
