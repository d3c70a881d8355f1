//! The rehearsal of a solo log's restore, for `jurat doctor` on a backup.

use std::path::Path;

pub(crate) use jurat_backup::DryRun;
use jurat_backup::{Backup, Published};
use jurat_config::layout::BACKUP_LOG;

use crate::{
    Failure,
    node::{backup::Examined, council::presence},
    shared::{
        node_dir::NodeDir,
        output::Output,
        remains::{kept_history, stopped, warner},
    },
};

/// Rehearses the restoration from a backup. Returns `None` unless it is that of a solo log with a published copy.
pub(crate) fn rehearse(dir: &Path, examined: &Examined, output: Output) -> Result<Option<DryRun>, Failure> {
    let config = NodeDir::as_written(dir)?.config;
    let Some(copy) = Published::of(&config).filter(|_| config.follow.is_none()) else { return Ok(None) };
    let kept = kept_history(&config)?;
    if kept.council().size() > 1 {
        return Ok(None);
    }
    // The node is asked first, since its copy only grows.
    let acknowledged = presence::acknowledged(&config, &kept)?;
    let tiles = Some(dir.join(BACKUP_LOG)).filter(|tiles| tiles.exists());
    let backup = Backup {
        config: &config,
        history: &kept,
        is_synchronous: config.is_synchronous(),
        tiles: tiles.as_deref(),
        size: examined.log.map_or(0, |log| log.size),
        link: examined.link,
    };
    jurat_backup::rehearse(&backup, &copy, acknowledged, &warner(output)).map_err(stopped)
}
