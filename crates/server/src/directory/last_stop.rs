//! The reason for which a node stopped by itself. Some reasons, such as the other members' clocks, leave no other trace
//! for `jurat doctor`.

use std::fs;

use jurat_client::{internal::without_passwords, time::rfc3339};

use super::layout::LAST_STOP;
use crate::{Config, RunError, config::read_bounded, unix_millis};

/// Returns the time and the reason if the node stopped by itself, and has not run since.
#[must_use]
pub fn last_stop(config: &Config) -> Option<String> {
    let text = String::from_utf8(read_bounded(&LAST_STOP.path(config)).ok()?).ok()?;
    text.lines().next().map(Into::into)
}

pub(crate) fn record(config: &Config, reason: &RunError) {
    // The disk may be the reason. The node's log has it in any case.
    let _ = fs::write(
        LAST_STOP.path(config),
        without_passwords(&format!("{}: {reason}\n", rfc3339(unix_millis()))),
    );
}

pub(crate) fn clear(config: &Config) {
    // There usually is no such file.
    let _ = fs::remove_file(LAST_STOP.path(config));
}
