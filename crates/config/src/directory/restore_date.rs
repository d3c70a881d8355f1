//! The date of a restore's record, from the restore until the node's first start.
//!
//! A log's time never goes back. If the clock was wrong during the restore, the operator can repeat it only as long as
//! that record is unpublished.

use std::{
    fs,
    path::{Path, PathBuf},
};

use jurat_api::time::{parse_rfc3339, rfc3339};
use jurat_engine::unix_millis;
use jurat_store::{DataDirError, DiskError};
use jurat_trust::MILLIS_PER_DAY;

use crate::{
    DataError,
    directory::{
        layout::RESTORE_DATE,
        replacement::{Kind, replace},
    },
};

/// Time by which the record may be ahead of the clock, in milliseconds. Readers accept as much.
const MAX_AHEAD: u64 = MILLIS_PER_DAY;

/// The file with the date.
pub struct RestoreDate(PathBuf);

impl RestoreDate {
    /// Returns the file in a data directory.
    pub fn of(data: &Path) -> Self {
        Self(data.join(RESTORE_DATE))
    }

    /// Notes the date of a new record. One that is ahead of the clock has the log's earlier time, and changes nothing.
    pub fn write(&self, date: u64) -> Result<(), DataError> {
        if !is_ahead(date) {
            replace(&self.0, format!("{}\n", rfc3339(date)).as_bytes(), Kind::Ordinary)
                .map_err(|error| DataDirError::from(DiskError::new("write", &self.0, error)))?;
        }
        Ok(())
    }

    /// Refuses data whose unpublished record of a restore is dated too far ahead.
    pub fn check(&self) -> Result<(), DataError> {
        let date = fs::read_to_string(&self.0).ok().and_then(|text| parse_rfc3339(text.trim()));
        let Some(date) = date.filter(|date| is_ahead(*date)) else { return Ok(()) };
        Err(DataError::Refused(format!(
            "the restore is dated {}, but the clock says {}, and a log's time never goes back. Nothing was published. \
             Correct the clock, or if it is right, move the data aside and restore again: docs/recovery.md, \
             \"A wrong clock\"",
            rfc3339(date),
            rfc3339(unix_millis())
        )))
    }

    /// Removes the file, once the node has started.
    pub fn clear(&self) {
        // There usually is no such file.
        let _ = fs::remove_file(&self.0);
    }
}

fn is_ahead(date: u64) -> bool {
    date.saturating_sub(unix_millis()) > MAX_AHEAD
}
