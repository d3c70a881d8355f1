//! The check that a solo log starts on the data that it used last, or on a complete copy of it.
//!
//! An outdated data folder is consistent in itself, and a solo node has no other member to contradict it.

use std::path::Path;

use jurat_api::counts;
use jurat_config::{Config, DataError, LastRun, LastStop, NodeFiles, published_size};
use jurat_store::{DataDir, StdFs};

use crate::{examine, recovery::OfflineRecovery};

/// Refuses a solo log whose data is shorter than the records in the node's directory show. Nothing is changed.
pub fn check_latest_data(dir: &Path, config: &Config, files: &NodeFiles) -> Result<(), DataError> {
    let members =
        files.council.as_ref().map_or(files.genesis.members().len(), |known| known.council().size());
    if members > 1 {
        return Ok(());
    }
    check_former_data(dir, config, files, 0)?;
    check_loss(config, files)?;

    let size = LastRun::size_reached(dir, files);
    if published_size(config, files).unwrap_or(0) >= size {
        return Ok(());
    }
    // Data that is missing, damaged or half restored has a more exact refusal.
    examine(config, files)?;
    let own = log_size(config, files);
    if own >= size {
        return Ok(());
    }
    let remedy = "mount or put back its latest data, or restore the log with 'jurat council rejoin'";
    Err(refusal(config, own, &format!("this node had {size} when it last ran"), remedy))
}

/// Refuses data that is shorter than the log of a node that has stopped because its files were gone.
fn check_loss(config: &Config, files: &NodeFiles) -> Result<(), DataError> {
    let Some(size) = LastStop::size_before_loss(config) else { return Ok(()) };
    let own = log_size(config, files);
    if own >= size {
        return Ok(());
    }
    let evidence = format!("this node had {size} when its files were deleted, moved or replaced");
    Err(refusal(
        config,
        own,
        &evidence,
        "put its own files back, or restore the log with 'jurat council rejoin'",
    ))
}

/// Refuses a solo log that would have fewer entries than the folder that it used last, even after a restore of this size.
pub fn check_former_data(
    dir: &Path,
    config: &Config,
    files: &NodeFiles,
    restored: u64,
) -> Result<(), DataError> {
    for data in LastRun::former_data(dir, &config.data) {
        if DataDir::owner(&StdFs, &data).as_ref() != Some(&files.member.link) {
            continue;
        }
        let former = Config { data, ..config.clone() };
        let (own, size) = (log_size(config, files), log_size(&former, files));
        if own.max(restored) < size {
            let evidence = format!("this node last ran with {}, which has {size}", former.data.display());
            let remedy = "use that folder, or copy all of it: docs/recovery.md, \"Detecting data loss\"";
            return Err(refusal(config, own, &evidence, remedy));
        }
    }
    Ok(())
}

fn refusal(config: &Config, own: u64, evidence: &str, remedy: &str) -> DataError {
    DataError::Refused(format!(
        "{} has {}, but {evidence}, so a start would fork the log: {remedy}",
        config.data.display(),
        counts::entries(own)
    ))
}

/// Returns the size with which a node would start. After a crash, only its journal has the last entries.
fn log_size(config: &Config, files: &NodeFiles) -> u64 {
    let replayed =
        OfflineRecovery::replayed_log(config, files).ok().flatten().map(|log| log.head().size.value());
    replayed.max(published_size(config, files)).unwrap_or(0)
}
