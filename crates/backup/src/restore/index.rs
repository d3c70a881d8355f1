//! The replacement of a missing or damaged index. A solo log builds it from its tiles; a member needs the others' decisions.

use std::{path::PathBuf, sync::Arc};

use jurat_config::{Config, DataError, check_recovery_finished};
use jurat_council::CouncilHistory;
use jurat_crypto::{NetworkId, Vkey};
use jurat_store::{DataDir, Journal, LogError, LogStore, StdFs};

use super::{Published, RestoreError, RestoreLoss, RestoreSources, Warn};
use crate::recovery::{KeptData, OfflineRecovery};

/// A stopped node that has lost its index, and nothing else.
pub struct LostIndex<'a> {
    config: &'a Config,
    network: NetworkId,
    owner: Vkey,
}

/// The result of a solo log's new index.
pub struct RebuiltIndex {
    /// The dates and decisions that no source has.
    pub losses: Vec<RestoreLoss>,
    /// The reason why the published copy could not supply them, if it can't be read.
    pub unusable_copy: Option<String>,
    /// The folder with the old log.
    pub aside: Option<PathBuf>,
}

impl<'a> LostIndex<'a> {
    /// Returns `None` if a node's index is sound. Fails if more is lost, since the operator then has to decide.
    pub fn of(config: &'a Config) -> Result<Option<Self>, DataError> {
        let Some(owner) = DataDir::owner(&StdFs, &config.data) else { return Ok(None) };
        let network = config.read_genesis()?.network();
        let dir = DataDir::open_for(Arc::new(StdFs), &config.data, network, &owner)?;
        let is_missing = config.data.join("index.redb").metadata().map_or(true, |index| index.len() == 0);
        if !is_missing && matches!(LogStore::check_index(&config.data), Ok(()) | Err(LogError::Disk(_))) {
            return Ok(None);
        }
        check_recovery_finished(config)?;
        Journal::check_begun(&dir).and_then(|()| Journal::read(&dir))?;
        Ok(Some(Self { config, network, owner }))
    }

    /// Builds a solo log's index from its own tiles, its published copy and any further sources.
    pub fn rebuild(
        self,
        mut sources: RestoreSources,
        history: &CouncilHistory,
        warn: Warn<'_>,
    ) -> Result<RebuiltIndex, RestoreError> {
        // The tiles have the entries, so only the batches come from the published copy.
        let published = Published::of(self.config);
        if let Some(copy) = &published {
            sources.add_decisions_of(copy.clone());
        }
        let plan = sources.plan(self.config, history, warn)?;
        let unusable_copy = published.and_then(|copy| Some(copy.unusable(&copy.check().err()?)));

        let recovery = OfflineRecovery::begin(self.config, self.network, &self.owner)?;
        sources.restore(&plan, &recovery, history)?;
        recovery.check_reached(&sources.checkpoints)?;
        Ok(RebuiltIndex { losses: plan.losses(), unusable_copy, aside: recovery.finish()? })
    }

    /// Lets a council's member copy the log again at its next start. Returns the folder with the old log.
    pub fn rejoin(self) -> Result<Option<PathBuf>, DataError> {
        let recovery = OfflineRecovery::begin(self.config, self.network, &self.owner)?;
        recovery.rejoin(KeptData::Nothing, Vec::new(), &[])?;
        recovery.finish()
    }
}
