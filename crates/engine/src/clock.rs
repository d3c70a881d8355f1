//! The monotonic and the calendar time for the node's core.

use std::time::{Instant, SystemTime, UNIX_EPOCH};

use jurat_log::UnixMillis;
use jurat_pbft::Now;

/// Reads the machine's clocks.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    start: Instant,
    /// Calendar time at the start, in milliseconds since the Unix epoch.
    wall: u64,
}

impl Clock {
    /// Starts to count the elapsed time.
    pub fn start() -> Self {
        Self { start: Instant::now(), wall: unix_millis() }
    }

    /// Returns the elapsed and the calendar time.
    pub fn now(&self) -> Now {
        Now { elapsed: self.elapsed(), wall: UnixMillis(unix_millis()) }
    }

    pub(crate) fn elapsed(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Returns the calendar time at the start plus the time elapsed since then. Waiting for such a time ends
    /// as planned, even if somebody sets the calendar meanwhile.
    pub fn steady(&self) -> UnixMillis {
        UnixMillis(self.wall.saturating_add(self.elapsed()))
    }

    /// Returns the instant at which `elapsed` reaches a value.
    pub fn instant(&self, elapsed: u64) -> Instant {
        // Limit the delay, so that the sum can't overflow. A timer that far away never matters.
        let year = 365 * 24 * 60 * 60 * 1_000;
        self.start + std::time::Duration::from_millis(elapsed.min(self.elapsed().saturating_add(year)))
    }
}

/// Returns the calendar time in milliseconds since the Unix epoch, or 0 before it.
pub fn unix_millis() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn timers_lie_ahead_after_years() {
        // Some systems have no instants before they booted.
        let now = Instant::now();
        let clock = Clock { start: now.checked_sub(Duration::from_hours(20_000)).unwrap_or(now), wall: 0 };
        for deadline in [clock.elapsed() + 1_000, u64::MAX] {
            assert!(clock.instant(deadline) > now);
        }
    }
}
