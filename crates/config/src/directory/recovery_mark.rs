//! The mark of an unfinished recovery. A data directory that is half restored looks like a sound one with a shorter log.

use super::error::DataError;
use crate::Config;

/// Name of the mark in the data directory.
pub const RECOVERY_MARK: &str = "recovering";

/// Refuses a data directory whose recovery was interrupted or refused.
pub fn check_recovery_finished(config: &Config) -> Result<(), DataError> {
    if !config.data.join(RECOVERY_MARK).exists() {
        return Ok(());
    }
    Err(DataError::Refused(format!(
        "the recovery of {} has not finished: run 'jurat council rejoin'; docs/recovery.md",
        config.data.display()
    )))
}
