//! The interval between flushes of the log, and the throttle for a node whose flushes fall behind.
//!
//! Every flush creates and syncs a dozen files, however few entries it has. Under load, flushes therefore become rarer
//! instead of taking up the processor. The journal covers what has not been flushed.
//!
//! A flush can take seconds. At 128 MiB of unflushed data a node executes nothing until its disk has caught up, so it
//! pauses after each batch well before that, and the longer the more is waiting.

use std::time::Duration;

/// Shortest interval, in milliseconds.
pub(crate) const MIN_INTERVAL: u64 = 1_000;
/// Longest interval, in milliseconds. It bounds what a node has to replay after a crash.
const MAX_INTERVAL: u64 = 10_000;
/// Ratio of the interval to the duration of the last flush.
const FACTOR: u64 = 10;
/// Size of unflushed data, in bytes, at which a flush is due at once.
const MAX_UNFLUSHED: usize = 16 << 20;
/// Size of unflushed data, in bytes, at which a flush doesn't wait for the shortest interval either.
pub(crate) const URGENT_BYTES: usize = 24 << 20;
/// Size of unflushed data, in bytes, above which the node pauses.
const THROTTLE_BYTES: usize = 36 << 20;
/// Pause for each MiB appended and each MiB above [`THROTTLE_BYTES`].
const THROTTLE: Duration = Duration::from_millis(2);
/// Longest pause. Votes wait for it too.
const MAX_PAUSE: Duration = Duration::from_millis(150);
/// Shortest pause. The timer is too coarse for less, so small batches share one.
const MIN_PAUSE: Duration = Duration::from_millis(4);

/// Slows the log's growth down to the speed of its flushes.
#[derive(Debug, Default)]
pub(crate) struct WriteThrottle {
    /// Size of unflushed data at the previous call, in bytes.
    unflushed: usize,
    owed: Duration,
}

impl WriteThrottle {
    /// Returns the pause for the data that was appended since the previous call, if one is due.
    pub(crate) fn pause(&mut self, unflushed: usize) -> Option<Duration> {
        let appended = unflushed.saturating_sub(std::mem::replace(&mut self.unflushed, unflushed));
        let excess = unflushed.saturating_sub(THROTTLE_BYTES) >> 20;
        self.owed += u32::try_from(appended.saturating_mul(excess))
            .map_or(MAX_PAUSE, |load| THROTTLE * load / (1 << 20));
        (self.owed >= MIN_PAUSE).then(|| std::mem::take(&mut self.owed).min(MAX_PAUSE))
    }
}

/// Decides when to flush the log. Times are in milliseconds.
#[derive(Debug, Default)]
pub(crate) struct FlushPace {
    began: u64,
    due: u64,
    /// Size of unflushed data at the previous check, in bytes.
    unflushed: usize,
}

impl FlushPace {
    /// Returns true if a flush should begin, given the size of unflushed data. If that has not changed since the
    /// previous check, the load has ended, and waiting would save nothing.
    pub(crate) const fn is_due(&mut self, now: u64, unflushed: usize) -> bool {
        let is_idle = std::mem::replace(&mut self.unflushed, unflushed) == unflushed;
        is_idle || now >= self.due || unflushed >= MAX_UNFLUSHED
    }

    /// Records the beginning of a flush.
    pub(crate) const fn begin(&mut self, now: u64) {
        (self.began, self.unflushed) = (now, 0);
    }

    /// Records the end of a flush.
    pub(crate) fn end(&mut self, now: u64) {
        let took = now.saturating_sub(self.began);
        self.due = self.began + took.saturating_mul(FACTOR).clamp(MIN_INTERVAL, MAX_INTERVAL);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_flush_leaves_a_small_backlog_whatever_the_size_of_batches() {
        for batch in [500, 600_000, 1 << 20] {
            let mut throttle = WriteThrottle::default();
            assert_eq!(throttle.pause(THROTTLE_BYTES), None);

            let mut unflushed = THROTTLE_BYTES;
            let mut paused = Duration::ZERO;
            while paused < Duration::from_secs(2) {
                unflushed += batch;
                paused += throttle.pause(unflushed).unwrap_or_default();
                assert!(unflushed < 84 << 20, "{batch}");
            }
            assert_eq!(throttle.pause(unflushed), None, "nothing was appended");
            assert_eq!(throttle.pause(usize::MAX), Some(MAX_PAUSE));
        }
    }

    #[test]
    fn long_flushes_become_rare_and_never_stop() {
        let mut pace = FlushPace::default();
        assert!(pace.is_due(0, 0));
        for (took, interval) in [(5, MIN_INTERVAL), (300, 3_000), (60_000, MAX_INTERVAL)] {
            pace.begin(7);
            pace.end(7 + took);
            assert!(!pace.is_due(6 + interval, 3) && pace.is_due(7 + interval, 4), "{took} ms");
            assert!(pace.is_due(8, MAX_UNFLUSHED), "too much is waiting");
            assert!(!pace.is_due(8, 3) && pace.is_due(8, 3), "nothing more has come");
        }
    }
}
