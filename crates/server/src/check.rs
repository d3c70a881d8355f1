//! The check of a member's files that `jurat run --check` makes.

use std::{path::PathBuf, sync::Arc};

use jurat_backup::{check_start, examine_if_outdated};
use jurat_config::{Config, NodeFiles, Restored, last_stop, tell_conversion};
use jurat_store::StdFs;
use tracing::warn;

use crate::{RunError, losses};

/// Checks a node's files without starting it. It reads everything that [`run_dir`](crate::run_dir) would read, and
/// creates nothing. Before the first start there is no data to check.
pub fn check(config: &Config, files: &NodeFiles) -> Result<Option<PathBuf>, RunError> {
    Restored::check(config)?;
    last_stop::check(config)?;
    // Opening the data rewrites some of the files that show a loss.
    tell_losses(config);
    examine_if_outdated(config, files)?;
    let checked = check_start(Arc::new(StdFs), config, files, || tell_conversion(&config.data))?;
    Ok(checked.map(|_| config.data.clone()))
}

/// Logs a warning for each missing or old file that a node can do without.
pub(crate) fn tell_losses(config: &Config) {
    for loss in losses(config) {
        warn!("{loss}");
    }
}
