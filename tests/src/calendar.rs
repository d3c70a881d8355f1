//! A wrong calendar for real processes.
//!
//! This works only on Linux: a small library that is loaded before all others replaces the system's clock.

use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
    sync::OnceLock,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use crate::preload;

/// The difference between the calendar of some processes and this machine's. Their other clocks are right.
#[derive(Debug, Clone, Copy)]
pub struct Calendar {
    /// Seconds by which the calendar is ahead; negative if it is behind.
    pub ahead: i64,
}

impl Calendar {
    /// Returns a calendar that shows this time now, in seconds since the Unix epoch, and goes on from there.
    #[must_use]
    pub fn showing(unix_seconds: u64) -> Self {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).as_ref().map_or(0, Duration::as_secs);
        Self { ahead: unix_seconds.cast_signed() - now.cast_signed() }
    }

    /// Sets the calendar of a process that is about to start, and of all processes that it starts.
    pub fn give(self, command: &mut Command) {
        command.env("LD_PRELOAD", library()).env("CALENDAR_AHEAD", self.ahead.to_string());
    }

    /// Like [`give`](Self::give), with whichever calendar was last [put](Self::put) at an absolute path.
    pub fn give_from(place: &Path, command: &mut Command) {
        command.env("LD_PRELOAD", library()).env("CALENDAR_AHEAD", place);
    }

    /// Sets the calendar of the running processes that read it from a path.
    pub fn put(self, place: &Path) {
        let next = place.with_extension("next");
        symlink(self.ahead.to_string(), &next)
            .and_then(|()| fs::rename(next, place))
            .expect("a link can be replaced");
    }
}

/// Compiles the library once.
fn library() -> &'static PathBuf {
    static LIBRARY: OnceLock<PathBuf> = OnceLock::new();
    LIBRARY.get_or_init(|| preload("calendar"))
}
