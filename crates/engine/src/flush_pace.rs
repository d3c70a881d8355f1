//! The interval between flushes of the log.
//!
//! Every flush creates and syncs a dozen files, however few entries it has. Under load, flushes therefore become rarer
//! instead of taking up the processor. The journal covers what has not been flushed.

/// Shortest interval, in milliseconds.
pub(crate) const MIN_INTERVAL: u64 = 1_000;
/// Longest interval, in milliseconds. It bounds what a node has to replay after a crash.
const MAX_INTERVAL: u64 = 10_000;
/// Ratio of the interval to the duration of the last flush.
const FACTOR: u64 = 10;
/// Size of unflushed data, in bytes, at which a flush is due at once.
const MAX_UNFLUSHED: usize = 16 << 20;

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
