//! The reason for which a node stopped by itself. Some reasons, such as the other members' clocks, leave no other trace
//! for `jurat doctor`.
//!
//! The record of a fork also keeps a solo node from starting. The copy can't be relied on for that: once it has gone back,
//! a losing clone would publish its own branch, and stop the rightful node.

use std::{
    fmt::Display,
    fs::{self, File},
    io::{self, Write as _},
};

use jurat_client::{time::rfc3339, without_passwords};
use jurat_engine::{Stopped, unix_millis};
use jurat_member::Halt;

use super::{layout::LAST_STOP, new_copy::NewCopy};
use crate::{Config, DataError, config::read_bounded};

/// The line in the record of a solo node that has forked from its copy, or that a clone has evicted.
const FORKED: &str = "forked: this node does not start until 'jurat council rejoin' or the file new-copy";

/// The start of the line with the size that a node had certified when it lost its files.
const CERTIFIED: &str = "certified entries: ";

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
    /// Returns the likely cause of an engine's stop.
    pub const fn of(stopped: &Stopped) -> Self {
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

    /// Returns the time and the reason of a stop at a fork, if no branch has been chosen since.
    pub fn open_fork(config: &Config) -> Option<String> {
        has_forked(config).then(|| Self::of(config).map_or_default(|stop| stop.reason))
    }

    /// Returns the size that the node had certified, if it has stopped because its files were gone.
    pub fn size_before_loss(config: &Config) -> Option<u64> {
        let record = read_bounded(&LAST_STOP.path(config)).ok()?;
        String::from_utf8_lossy(&record).lines().find_map(|line| line.strip_prefix(CERTIFIED)?.parse().ok())
    }

    /// Lets a node start that has stopped at a fork or a loss, once a restore has decided on its branch.
    pub fn resolve(config: &Config) -> io::Result<()> {
        let bars_start = has_forked(config) || Self::size_before_loss(config).is_some();
        if bars_start { fs::remove_file(LAST_STOP.path(config)) } else { Ok(()) }
    }
}

fn has_forked(config: &Config) -> bool {
    let record = read_bounded(&LAST_STOP.path(config)).unwrap_or_default();
    String::from_utf8_lossy(&record).lines().any(|line| line == FORKED)
}

/// Refuses a node that has stopped at a fork, unless its operator keeps its branch by asking for a new copy.
pub fn check(config: &Config) -> Result<(), DataError> {
    let Some(reason) = LastStop::open_fork(config).filter(|_| !NewCopy::of(config).is_allowed()) else {
        return Ok(());
    };
    Err(DataError::Refused(format!(
        "this node has forked from its published copy, and doesn't start until you run 'jurat council rejoin' or start \
         a new copy: docs/recovery.md, \"A fork\". It stopped at {reason}"
    )))
}

/// Records a stop after which the node may start again.
pub fn record(config: &Config, reason: &dyn Display, suspect: Suspect) {
    write(config, &format!("{reason}\n{}", suspect.line()));
}

/// Records a stop after which the node must not start by itself.
pub fn record_fork(config: &Config, reason: &str) {
    // A request for a new copy that is older than this stop is no choice between its branches.
    NewCopy::of(config).consume();
    write(config, &format!("{reason}\n{FORKED}\n{}", Suspect::Storage.line()));
}

/// Records a stop because the node's files were gone. A service manager restarts it on whatever has replaced them.
pub fn record_loss(config: &Config, reason: &str, certified: u64) {
    write(config, &format!("{reason}\n{CERTIFIED}{certified}\n{}", Suspect::Storage.line()));
}

fn write(config: &Config, lines: &str) {
    let text = without_passwords(&format!("{}: {lines}", rfc3339(unix_millis())));
    let durably = || {
        let mut file = File::create(LAST_STOP.path(config))?;
        file.write_all(text.as_bytes())?;
        file.sync_all()
    };
    // The disk may be the reason. The node's log has it in any case.
    let _ = durably();
}

/// Removes the record, once the node has started.
pub fn clear(config: &Config) {
    // There usually is no such file.
    let _ = fs::remove_file(LAST_STOP.path(config));
}
