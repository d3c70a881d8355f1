//! Trial starts of a stopped member, which show whether its files need a restore.

use std::sync::Arc;

use jurat_client::outgoing::Outgoing;
use jurat_config::{Config, ConfigError, DataError, NodeFiles, check_stored_data};
use jurat_council::CouncilHistory;
use jurat_store::{LogStore, ScratchFs, Vfs};

use crate::publisher::Destination;

/// Checks a member's files without writing anything, not even the files that each start rewrites. So root may run
/// it, too. Returns the council's history if there is data.
pub fn examine(config: &Config, files: &NodeFiles) -> Result<Option<Arc<CouncilHistory>>, DataError> {
    check_start(Arc::new(ScratchFs::default()), config, files, || ())
}

/// Tries a start without writing, if there is a sign of old files. A real start would replace the checkpoint before
/// it refuses, and with it the evidence.
pub fn examine_if_outdated(config: &Config, files: &NodeFiles) -> Result<(), DataError> {
    if LogStore::outdated_index(&config.data).is_some() {
        examine(config, files)?;
    }
    Ok(())
}

/// Checks a member's settings, the place of its copy, and its data on a file system. Calls `before_recovery` once the data is
/// locked.
pub fn check_start(
    vfs: Arc<dyn Vfs>,
    config: &Config,
    files: &NodeFiles,
    before_recovery: impl FnOnce(),
) -> Result<Option<Arc<CouncilHistory>>, DataError> {
    config.checkpoint_policy()?;
    config.announced()?;
    config.check_ports()?;
    config.owner_listen()?;
    config.check_private()?;
    let outgoing = Outgoing::new(&config.outgoing.of_client(), config.mirror.timeout());
    Destination::of(config, &outgoing.map_err(ConfigError::from)?).map_err(ConfigError::from)?;
    check_stored_data(vfs, config, files, before_recovery)
}
