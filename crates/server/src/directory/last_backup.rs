//! The record of a node's backups, and the one check of a solo log's. The backup of a council's member has no entries.
//!
//! No other copy has a solo node's key or a withheld entry. A node with a new key inherits no record, so every recorded
//! backup has the current key. A restore finds the published copy through the backup's settings, so a backup is also
//! outdated once the copy has moved.

use std::{fmt, path::PathBuf};

use jurat_api::internal::{Trouble, Urgency};
use jurat_log::LeafIndex;
use tracing::warn;

use super::{council_files::replace, layout::LAST_BACKUP};
use crate::{Config, config::read_bounded};

/// The beginning of the record's second line, which is there unless the last backup is current and on another disk.
const OFF_DISK: &str = "on another disk: ";
/// The rest of that line after the copy has moved. Like any word there, it says that no backup on another disk will do.
const OUTDATED: &str = "outdated";

/// The numbers of entries in a log's backups.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BackupSizes {
    /// The size of the last backup.
    pub last: u64,
    /// The size of the last backup on another disk, if there is one.
    pub off_disk: Option<u64>,
    /// True if all backups name a former place of the published copy.
    pub is_outdated: bool,
}

impl fmt::Display for BackupSizes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.last)?;
        match self.off_disk {
            _ if self.is_outdated => writeln!(f, "{OFF_DISK}{OUTDATED}"),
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
        Some(BackupSizes {
            last: last.trim().parse().ok()?,
            off_disk: off_disk.trim().parse().ok(),
            is_outdated: off_disk.trim() == OUTDATED,
        })
    }

    /// Returns the number of entries in the last backup.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.read().map_or(0, |sizes| sizes.last)
    }

    /// Records that the published copy has moved since the last backup, if there is one.
    pub(crate) fn outdate(&self) {
        let Some(sizes) = self.read() else { return };
        let record = BackupSizes { is_outdated: true, ..sizes }.to_string();
        if let Err(error) = replace(&self.0, record.as_bytes()) {
            warn!(%error, "the published copy has moved, and that can't be recorded: make a new backup");
        }
    }

    /// Checks that a backup on another disk has the node's key, and the entries up to the last withheld one. Unless such
    /// a backup `is_required`, only a copy that has moved, and a withheld entry that is in no backup at all, need a person.
    #[must_use]
    pub fn check(&self, withheld: Option<LeafIndex>, is_required: bool) -> Option<Trouble> {
        let sizes = self.read().unwrap_or(BackupSizes { last: 0, off_disk: None, is_outdated: false });
        let mut advice = "make a new backup on another disk with 'jurat backup DIR FOLDER'".to_owned();
        if sizes.is_outdated {
            let found = "the published copy may have moved since the last backup, so a restore would read the former \
                         one and lose all later entries";
            return Some(Urgency::Warning.of("backup", found, advice));
        }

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

        if is_required {
            advice += "; if you copy backups off this disk yourself, remove needs_backup from node.toml";
        }
        Some(urgency.of("backup", format!("{lack}, and the log can't be restored without it"), advice))
    }
}
