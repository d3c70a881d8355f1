//! The record of a node's backups, and the one check of a solo log's. The backup of a council's member has no entries.
//!
//! No other copy has a solo node's key or a withheld entry. A node with a new key inherits no record, so every recorded
//! backup has the current key.

use std::{fmt, path::PathBuf};

use jurat_api::internal::{Trouble, Urgency};
use jurat_log::LeafIndex;

use super::layout::LAST_BACKUP;
use crate::{Config, config::read_bounded};

/// The beginning of the record's second line, which is there only if the last backup is on the node's own disk.
const OFF_DISK: &str = "on another disk: ";

/// The numbers of entries in a log's backups.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BackupSizes {
    /// The size of the last backup.
    pub last: u64,
    /// The size of the last backup on another disk, if there is one.
    pub off_disk: Option<u64>,
}

impl fmt::Display for BackupSizes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.last)?;
        match self.off_disk {
            Some(size) if size == self.last => Ok(()),
            Some(size) => writeln!(f, "{OFF_DISK}{size}"),
            None => writeln!(f, "{OFF_DISK}none"),
        }
    }
}

/// The file in which `jurat backup` records the sizes.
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
    pub fn read(&self) -> Option<BackupSizes> {
        let text = String::from_utf8(read_bounded(&self.0).ok()?).ok()?;
        let (last, off_disk) = text.split_once(OFF_DISK).unwrap_or((&text, &text));
        Some(BackupSizes { last: last.trim().parse().ok()?, off_disk: off_disk.trim().parse().ok() })
    }

    /// Returns the number of entries in the last backup.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.read().map_or(0, |sizes| sizes.last)
    }

    /// Checks that a backup on another disk has the node's key, and the entries up to the last withheld one. Unless such
    /// a backup `is_required`, only a withheld entry that is in no backup at all needs a person.
    #[must_use]
    pub fn check(&self, withheld: Option<LeafIndex>, is_required: bool) -> Option<Trouble> {
        let sizes = self.read().unwrap_or(BackupSizes { last: 0, off_disk: None });
        let urgency = if is_required { Urgency::Warning } else { Urgency::Note };
        let (urgency, lack) = match (withheld, sizes.off_disk) {
            (Some(entry), _) if entry.value() >= sizes.last => {
                (Urgency::Warning, format!("no backup has the withheld entry {entry}"))
            }
            (_, None) => (urgency, "no backup on another disk has this node's key".into()),
            (Some(entry), Some(size)) if entry.value() >= size => {
                (urgency, format!("no backup on another disk has the withheld entry {entry}"))
            }
            _ => return None,
        };

        let mut advice = "make a new backup on another disk with 'jurat backup DIR FOLDER'".to_owned();
        if is_required {
            advice += "; if you copy backups off this disk yourself, remove needs_backup from node.toml";
        }
        Some(urgency.of("backup", format!("{lack}, and the log can't be restored without it"), advice))
    }
}
