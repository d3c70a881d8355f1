//! The reason for which a node stopped by itself. Some reasons, such as the other members' clocks, leave no other trace
//! for `jurat doctor`.

use std::fs;

use jurat_client::{internal::without_passwords, time::rfc3339};
use jurat_engine::Stopped;
use jurat_member::Halt;

use super::layout::LAST_STOP;
use crate::{Config, RunError, config::read_bounded, unix_millis};

/// The part of a node that may have caused its stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Suspect {
    /// The machine's clock.
    Clock,
    /// The disk, or the data on it.
    Storage,
    /// Any part.
    Unknown,
}

impl Suspect {
    pub(crate) const fn of(stopped: &Stopped) -> Self {
        match stopped {
            Stopped::Halt(Halt::Clock { .. }) => Self::Clock,
            Stopped::Halt(_) | Stopped::Disk(_) => Self::Storage,
        }
    }

    /// Returns the last line of a record.
    const fn line(self) -> &'static str {
        match self {
            Self::Clock => "suspect: clock\n",
            Self::Storage => "suspect: storage\n",
            Self::Unknown => "",
        }
    }
}

/// The record of a node that stopped by itself, and has not run since.
#[derive(Debug)]
pub struct LastStop {
    /// The time and the reason.
    pub reason: String,
    /// The likely cause.
    pub suspect: Suspect,
}

impl LastStop {
    /// Reads a node's record, if it has one.
    #[must_use]
    pub fn of(config: &Config) -> Option<Self> {
        let text = String::from_utf8(read_bounded(&LAST_STOP.path(config)).ok()?).ok()?;
        let suspect =
            [Suspect::Clock, Suspect::Storage].into_iter().find(|suspect| text.ends_with(suspect.line()));
        Some(Self { reason: text.lines().next()?.into(), suspect: suspect.unwrap_or(Suspect::Unknown) })
    }
}

pub(crate) fn record(config: &Config, reason: &RunError, suspect: Suspect) {
    // The disk may be the reason. The node's log has it in any case.
    let _ = fs::write(
        LAST_STOP.path(config),
        without_passwords(&format!("{}: {reason}\n{}", rfc3339(unix_millis()), suspect.line())),
    );
}

pub(crate) fn clear(config: &Config) {
    // There usually is no such file.
    let _ = fs::remove_file(LAST_STOP.path(config));
}
