//! The record of a node's backups. The backup of a council's member has no entries, so its sizes are 0.
//!
//! A node with a new key inherits no record, so every recorded backup has the current key.

use std::{
    fmt,
    path::PathBuf,
    time::{SystemTime, UNIX_EPOCH},
};

use jurat_api::time::{parse_rfc3339, rfc3339};
use tracing::warn;

use super::{
    layout::{LAST_BACKUP, SETTINGS},
    replacement::{Kind, replace},
};
use crate::{Config, config::read_bounded};

/// The beginning of the record's second line, which is there unless the last backup is current and on another disk.
const OFF_DISK: &str = "on another disk: ";
/// The rest of that line after the copy has moved. Like any word there, it says that no backup on another disk will do.
const OUTDATED: &str = "outdated";
/// The beginning of the line with the time of the last backup.
const MADE: &str = "made: ";
/// The beginning of the line with a backup's directory.
const PLACE: &str = "place: ";
/// The line of a node that has made no backup since it was restored from one.
const RESTORED: &str = "restored since";

/// The facts about a node's backups.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BackupRecord {
    /// The number of entries in the last backup.
    pub last: u64,
    /// The number of entries in the last backup on another disk, if there is one.
    pub off_disk: Option<u64>,
    /// True if all backups name a former place of the published copy.
    pub is_outdated: bool,
    /// True if the node has made no backup since it was restored from one.
    pub is_restored: bool,
    /// The time of the last backup, in milliseconds since the Unix epoch.
    pub made: Option<u64>,
    /// The directory of the last backup on another disk, or else of the last backup.
    pub place: Option<PathBuf>,
}

impl BackupRecord {
    /// Returns true if the recorded backup is known to be gone. Only its maker can enter one, so a refusal proves nothing.
    #[must_use]
    pub fn has_vanished(&self) -> bool {
        self.place.as_ref().is_some_and(|place| matches!(place.join(SETTINGS).try_exists(), Ok(false)))
    }
}

impl fmt::Display for BackupRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.last)?;
        match self.off_disk {
            _ if self.is_outdated => writeln!(f, "{OFF_DISK}{OUTDATED}")?,
            Some(size) if size == self.last => {}
            Some(size) => writeln!(f, "{OFF_DISK}{size}")?,
            None => writeln!(f, "{OFF_DISK}none")?,
        }
        if let Some(made) = self.made {
            writeln!(f, "{MADE}{}", rfc3339(made))?;
        }
        if let Some(place) = self.place.as_ref().and_then(|place| place.to_str())
            && !place.contains(['\n', '\r'])
        {
            writeln!(f, "{PLACE}{place}")?;
        }
        if self.is_restored {
            writeln!(f, "{RESTORED}")?;
        }
        Ok(())
    }
}

/// The file in which `jurat backup` keeps the record.
#[derive(Debug)]
pub struct LastBackup(pub PathBuf);

impl LastBackup {
    /// Returns the record of a node.
    #[must_use]
    pub fn of(config: &Config) -> Self {
        Self(LAST_BACKUP.path(config))
    }

    /// Reads the record. An unreadable one counts as no backup.
    #[must_use]
    pub fn read(&self) -> Option<BackupRecord> {
        let text = String::from_utf8(read_bounded(&self.0).ok()?).ok()?;
        let value = |label: &str| text.lines().find_map(|line| line.strip_prefix(label));
        let last = text.lines().next()?.trim();
        let off_disk = value(OFF_DISK).map_or(last, str::trim);
        // Release 8 and earlier wrote no time.
        let written = || u64::try_from(self.modified()?.duration_since(UNIX_EPOCH).ok()?.as_millis()).ok();
        Some(BackupRecord {
            last: last.parse().ok()?,
            off_disk: off_disk.parse().ok(),
            is_outdated: off_disk == OUTDATED,
            is_restored: value(RESTORED).is_some(),
            made: value(MADE).and_then(parse_rfc3339).or_else(written),
            place: value(PLACE).map(PathBuf::from),
        })
    }

    /// Returns the time at which the record was last written.
    pub fn modified(&self) -> Option<SystemTime> {
        self.0.metadata().and_then(|file| file.modified()).ok()
    }

    /// Returns the number of entries in the last backup.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.read().map_or(0, |record| record.last)
    }

    /// Records that the published copy has moved since the last backup, if there is one.
    pub fn outdate(&self) {
        let Some(record) = self.read() else { return };
        let record = BackupRecord { is_outdated: true, ..record }.to_string();
        if let Err(error) = replace(&self.0, record.as_bytes(), Kind::Ordinary) {
            warn!(%error, "the published copy has moved, and that can't be recorded: make a new backup");
        }
    }
}
