//! Faults in a node's data: denied access, and damage that a start doesn't look for because that means reading all files.

#[cfg_attr(not(unix), path = "node_data/other_system.rs")]
mod system;

use std::sync::Arc;

use jurat_config::{Config, NodeFiles};
use jurat_store::{BulletinStore, DataDir, LogStore, REPAIR_ADVICE, ScratchFs};

pub(crate) use self::system::{denied_access, foreign_places, free_bytes, is_write_denied, other_owner};

/// The warning that goes with missing data, which may be on a volume that is not mounted.
pub(crate) const IF_IT_HAS_RUN: &str = "if this node has run before, don't start it without its data: \
    docs/recovery.md";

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
