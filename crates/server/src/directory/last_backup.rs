//! The size of a solo log at its last backup. No other copy has a withheld entry, so the operator must know whether
//! a backup does.

use std::path::PathBuf;

use jurat_api::internal::{Trouble, Urgency};
use jurat_log::LeafIndex;

use super::layout::LAST_BACKUP;
use crate::{Config, config::read_bounded};

/// The file in which `jurat backup` records that size.
#[derive(Debug)]
pub struct LastBackup(pub PathBuf);

impl LastBackup {
    /// Returns the record of a node.
    #[must_use]
    pub fn of(config: &Config) -> Self {
        Self(LAST_BACKUP.path(config))
    }

    /// Returns the number of entries in the backup. An unreadable record counts as no backup.
    #[must_use]
    pub fn size(&self) -> u64 {
        let text = read_bounded(&self.0).unwrap_or_default();
        String::from_utf8_lossy(&text).trim().parse().unwrap_or(0)
    }

    /// Asks for a new backup if the last one lacks this withheld entry.
    #[must_use]
    pub fn problem_of(&self, withheld: LeafIndex) -> Option<Trouble> {
        if withheld.value() < self.size() {
            return None;
        }
        Some(Urgency::Warning.of(
            "backup",
            format!("no backup has the withheld entry {withheld}, and the log can't be restored without it"),
            "make a new backup with 'jurat backup', and copy it to another machine; the timer's backups on this disk \
             don't count",
        ))
    }
}
