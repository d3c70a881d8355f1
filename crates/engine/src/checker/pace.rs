//! Pauses between small batches of checks.
//!
//! An entry that is checked alone also costs a sync, a frame to each member and several switches between threads.
//! When many arrive one by one, a short pause lets them share all of that.

use std::time::Duration;

/// Length of a pause.
const PAUSE: Duration = Duration::from_millis(2);
/// Interval in which entries are counted.
const WINDOW: Duration = Duration::from_millis(50);
/// Minimum number of entries in a window for a pause to be likely to gather several.
const BUSY: usize = 50;
/// Number of entries beyond which a batch gains little by growing.
const LARGE: usize = 96;

/// Decides whether to pause, by the recent rate of entries.
#[derive(Debug, Default)]
pub(super) struct Pace {
    window: u128,
    current: usize,
    previous: usize,
}

impl Pace {
    /// Records a batch of `count` entries, and returns the time to wait before the next one.
    pub(super) fn pause_after(&mut self, count: usize, now: Duration) -> Option<Duration> {
        let window = now.as_millis() / WINDOW.as_millis();
        if window != self.window {
            let previous = if window == self.window + 1 { self.current } else { 0 };
            *self = Self { window, current: 0, previous };
        }
        self.current += count;
        (count < LARGE && self.current.max(self.previous) >= BUSY).then_some(PAUSE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_small_batches_at_a_high_rate_are_followed_by_a_pause() {
        let (mut pace, at) = (Pace::default(), Duration::from_millis);
        assert!((0..100).all(|i| pace.pause_after(1, at(2 * i)).is_none()), "one client after the other");
        assert_eq!(pace.pause_after(LARGE, at(200)), None);
        assert_eq!(pace.pause_after(1, at(201)), Some(PAUSE));
        assert_eq!(pace.pause_after(1, at(251)), Some(PAUSE));
        assert_eq!(pace.pause_after(1, at(301)), None);
    }
}
