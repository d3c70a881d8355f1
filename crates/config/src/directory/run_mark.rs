//! The record that a member's key has run in a network.
//!
//! An empty data directory may be a first start, or a volume that is not mounted. In the second case the key would
//! sign a second history. So a small file outside the data directory tells the two apart.

use std::{
    fs::File,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use tracing::warn;

use crate::{Config, DataError, NodeFiles};

const CONTENT: &str = "This node has run. While this file exists, it refuses to start without its data.\n";

/// Fails if the key has run in this network. Call it when there is no data.
pub(crate) fn check_first_start(config: &Config, files: &NodeFiles) -> Result<(), DataError> {
    let Some(mark) = places(config, files).into_iter().find(|place| place.exists()) else { return Ok(()) };
    Err(DataError::Refused(format!(
        "{} has no data, but this node has run before, as {} records: don't start it without its data, or its key \
         contradicts itself. Mount the volume, or see docs/recovery.md",
        config.data.display(),
        mark.display()
    )))
}

/// Records that the key runs. Call it once the data exists, and before any signature leaves the node.
pub fn write(config: &Config, files: &NodeFiles) {
    let [first, second] = places(config, files);
    if first.exists() || second.exists() {
        return;
    }
    if let Err(error) = create(&first).or_else(|_| create(&second)) {
        warn!(%error, path = %second.display(), "can't record that this node has run: it won't notice missing data");
    }
}

/// Returns the place beside the key, which is present whenever the node can sign, and another for keys in read-only
/// directories.
fn places(config: &Config, files: &NodeFiles) -> [PathBuf; 2] {
    let name = format!("has-run-{}", id(files));
    [&config.key, &config.witness].map(|path| path.with_file_name(&name))
}

/// Returns a short name for a key in a network.
pub(super) fn id(files: &NodeFiles) -> String {
    let id = Digest::of_parts(&[files.genesis.network().0.as_bytes(), files.member.link.key().as_bytes()]);
    id.to_string()[..16].into()
}

fn create(path: &Path) -> io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(CONTENT.as_bytes())?;
    file.sync_all()?;
    File::open(path.with_file_name("."))?.sync_all()
}
