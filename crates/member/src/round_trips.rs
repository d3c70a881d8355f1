//! Measurement of a link's round trip, which needs no agreement between clocks.
//!
//! Each end returns the other's last time, plus the time for which it has held it. Echoes only accompany other frames,
//! so they neither cause answers nor keep the link of a stalled member alive. Times are elapsed milliseconds.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

/// Minimum time between two echoes, in milliseconds.
const INTERVAL: u64 = 900;
/// Number of measurements of which the shortest counts. A single one would show when a letter was in its way.
const WINDOW: usize = 8;
/// Unit of the result in milliseconds, which hides the load of the two machines.
const STEP: u64 = 10;

/// The frame that measures a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Echo {
    /// The sender's time.
    pub(crate) sent: u64,
    /// The time in the receiver's last echo, plus the time since that arrived.
    pub(crate) returned: Option<u64>,
}

/// The measurements at one end of a link. The other end can falsify them, so they only inform the operator.
#[derive(Debug, Default)]
pub struct RoundTrips {
    next_echo: u64,
    /// The time in the other end's last echo, and the time of its arrival.
    heard: Option<(u64, u64)>,
    latest: VecDeque<u64>,
}

impl RoundTrips {
    /// Returns the echo to send with other frames, if one is due.
    pub fn echo(&mut self, now: u64) -> Option<Echo> {
        if now < self.next_echo {
            return None;
        }

        self.next_echo = now + INTERVAL;
        let returned = self.heard.map(|(sent, arrived)| sent.saturating_add(now.saturating_sub(arrived)));
        Some(Echo { sent: now, returned })
    }

    /// Records an echo from the other end.
    pub fn hear(&mut self, echo: Echo, now: u64) {
        self.heard = Some((echo.sent, now));
        if let Some(returned) = echo.returned {
            self.latest.truncate(WINDOW - 1);
            self.latest.push_front(now.saturating_sub(returned));
        }
    }

    /// Returns the shortest of the latest round trips, rounded down.
    #[must_use]
    pub fn millis(&self) -> Option<u64> {
        self.latest.iter().min().map(|millis| millis / STEP * STEP)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lasting_delay_shows_whatever_the_other_clock_reads() {
        const AHEAD: u64 = 123_456;
        let mut here = RoundTrips::default();
        let mut there = RoundTrips::default();
        let mut now = 0;
        let mut exchange = |one_way| {
            now += 2_000;
            there.hear(here.echo(now).unwrap(), AHEAD + now + one_way);
            assert!(here.echo(now + 1).is_none());
            here.hear(there.echo(AHEAD + now + 700).unwrap(), now + 700 + one_way);
            here.millis()
        };

        assert_eq!(exchange(26), Some(50));
        assert!((1..WINDOW).all(|_| exchange(200) == Some(50)));
        assert_eq!(exchange(200), Some(400));
        assert_eq!(exchange(1), Some(0));
    }
}
