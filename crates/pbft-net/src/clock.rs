//! The driver's only source of time, which a simulator replaces.

use std::time::{Duration, Instant, SystemTime};

pub(crate) trait Clock: Send {
    /// Returns the time since the node's start, in milliseconds.
    fn elapsed(&self) -> u64;
    /// Returns the time since the Unix epoch, in milliseconds.
    fn wall(&self) -> u64;
}

/// The operating system's clocks, from the node's start on.
pub(crate) struct SystemClock(pub(crate) Instant);

impl Clock for SystemClock {
    fn elapsed(&self) -> u64 {
        millis(self.0.elapsed())
    }

    fn wall(&self) -> u64 {
        unix_millis()
    }
}

/// Returns the operating system's time since the Unix epoch, in milliseconds.
pub(crate) fn unix_millis() -> u64 {
    millis(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default())
}

pub(crate) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
