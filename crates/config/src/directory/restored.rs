//! The mark in a backup, which keeps a node that is restored from it from starting.
//!
//! Such a node has forgotten its votes, the checkpoints that it witnessed since, and the entries that its operator
//! withheld since. The operator removes the mark with `jurat council rejoin`, which lists these losses.

use std::path::PathBuf;

use super::layout::FROM_BACKUP;
use crate::{Config, DataError, config::read_bounded};

/// A node's directory that comes from a backup.
#[derive(Debug)]
pub struct Restored {
    /// The file that marks it.
    pub mark: PathBuf,
    /// Time of the backup, as the mark's first line states it.
    pub time: String,
}

impl Restored {
    /// Returns the mark of a node, if it has one.
    #[must_use]
    pub fn of(config: &Config) -> Option<Self> {
        let mark = Some(FROM_BACKUP.path(config)).filter(|mark| mark.exists())?;
        let text = read_bounded(&mark).unwrap_or_default();
        let time = text.into_iter().take_while(u8::is_ascii_graphic).map(char::from).collect();
        Some(Self { mark, time })
    }

    /// Refuses a restored node whose operator has not started its recovery.
    pub fn check(config: &Config) -> Result<(), DataError> {
        let Some(Self { time, .. }) = Self::of(config) else { return Ok(()) };
        Err(DataError::Refused(format!(
            "this node was restored from a backup of {time}, and has forgotten what it signed and withheld since: make \
             sure that the old node never runs again, then run 'jurat council rejoin'. If this is the backup itself, work on a copy \
             instead: docs/recovery.md"
        )))
    }
}
