//! `jurat log prune`

use std::{
    fs,
    io::ErrorKind,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_api::counts;
use jurat_log::{TileCoord, redaction::redacted_path};
use jurat_text::names;
use serde::Serialize;

use crate::{
    Failure,
    shared::{log_source::LogArguments, node_dir::NodeDir, output::Output},
};

/// Remove the beginning of a log from a directory of tiles (C2SP tlog-tiles, "Pruning")
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat log prune log-2026 --below 100000\n\
    Entries from there on can still be read and proven, and receipts of all entries stay valid. A node\n\
    needs its whole log; to stop serving early entries, set http.minimum_index in node.toml.")]
pub(crate) struct Arguments {
    /// A directory of tiles, such as 'jurat log export' makes
    dir: PathBuf,
    /// The first index that must stay readable
    #[arg(long, value_name = "INDEX")]
    below: u64,
}

/// The result, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Pruned {
    /// The directory of tiles.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    dir: PathBuf,
    /// The log size in its checkpoint.
    log_size: u64,
    /// The first entry that must stay readable.
    minimum_index: u64,
    /// The number of removed files.
    removed: u64,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let dir = &arguments.dir;
    // Only the real path shows the parent of `.`, and only the typed one that of a linked `data/log`.
    let real = dir.canonicalize().unwrap_or_default();
    let is_data = |up: &Path| up.join("index.redb").exists();
    if NodeDir::exists(dir) || [dir.parent(), real.parent()].into_iter().flatten().any(is_data) {
        let message =
            "a node needs its whole log: to publish less of it, set http.minimum_index in its node.toml";
        return Err(Failure::Usage(message.into()));
    }
    if !dir.is_dir() {
        return Err(Failure::Local(format!(
            "only a directory can be pruned, and {} is none",
            names::shown(dir)
        )));
    }
    // Only the right edge is needed to recognise a log, and a pruned one may have nothing else.
    let log = LogArguments::latest_of(dir).open(None)?;
    let minimum = log.size_within(arguments.below)?;
    crate::shared::confirmation::confirm(&format!("The tiles before entry {minimum} will be deleted."))?;
    let mut removed = 0;
    for coord in TileCoord::tree_tiles(log.size()).chain(TileCoord::entry_tiles(log.size())) {
        if coord.may_be_pruned(minimum) {
            removed +=
                u64::from(remove(&dir.join(coord.path()))? || remove(&dir.join(redacted_path(coord)))?);
        }
    }
    let pruned =
        Pruned { dir: dir.clone(), log_size: log.size().value(), minimum_index: minimum.value(), removed };
    output.result(&pruned, || {
        format!(
            "{}: {} removed before entry {minimum}; the log has {}",
            names::shown(dir),
            counts::counted(removed, "file", "files"),
            counts::entries(log.size())
        )
    });
    Ok(())
}

/// Removes a file. Returns false if there was none: an earlier run may have removed it.
fn remove(path: &Path) -> Result<bool, Failure> {
    match fs::remove_file(path) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(Failure::io(path, &error, format!("can't remove {}: {error}", names::shown(path)))),
    }
}
