//! Limits and intervals of a member, apart from consensus.

use jurat_pbft::Config;

/// Limits and intervals of a member. All times are in milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// Configuration of the consensus replica.
    pub consensus: Config,
    /// Maximum number of waiting entries. Above it, entries are refused until some are ordered.
    pub max_waiting_entries: usize,
    /// Maximum total size of waiting entries, in bytes.
    pub max_waiting_bytes: usize,
    /// Time for which a checkpoint with its quorum waits for the other connected members.
    pub cosign_grace: u64,
    /// Interval at which members compare their clocks, and send overdue messages again.
    pub housekeeping: u64,
    /// Minimum time between two regular repeats of entries, or of a request for one.
    pub overdue: u64,
    /// Time for which an entry may be in transit before it is requested, or sent again to a council that stands still.
    pub fetch_delay: u64,
    /// Maximum difference between this machine's clock and those of other members.
    pub max_clock_offset: u64,
}

impl Limits {
    /// Sets the [timeout](Config::view_change_timeout) in milliseconds, and the intervals that follow from it.
    #[must_use]
    pub fn with_timeout(self, timeout: u64) -> Self {
        let timeout = timeout.min(self.consensus.max_view_change_timeout);
        let consensus = Config { view_change_timeout: timeout, ..self.consensus };
        Self { consensus, overdue: timeout, fetch_delay: timeout / 2, ..self }
    }

    /// Maximum time by which this node's clock may be behind the last batch in its log, in milliseconds. A
    /// batch may be dated ahead of one honest clock, which may itself be ahead of another, each by up to
    /// `max_clock_offset`.
    #[must_use]
    pub const fn max_behind_log(&self) -> u64 {
        2 * self.max_clock_offset
    }
}

impl Default for Limits {
    fn default() -> Self {
        // Each batch costs every member a dozen signatures and three syncs. Eight batches in flight, this far
        // apart, still cover the round trips of a council across continents.
        let consensus = Config { batch_delay: 25, ..Config::default() };
        Self {
            consensus,
            max_waiting_entries: 100_000,
            max_waiting_bytes: 128 << 20,
            cosign_grace: 10,
            housekeeping: 500,
            overdue: consensus.view_change_timeout,
            fetch_delay: consensus.view_change_timeout / 2,
            max_clock_offset: consensus.max_clock_skew,
        }
    }
}
