//! Limits and timeouts of a replica.

use jurat_crypto::Digest;

use crate::{Council, view_change::longest_window};

/// Configuration of a replica. Members may have different timeouts and delays, but `checkpoint_interval`, `window`,
/// `max_batch_requests`, `max_batch_bytes` and `max_clock_skew` must be equal in all of a council.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// Number of sequences between two checkpoints (K in the paper), at least 1.
    pub checkpoint_interval: u64,
    /// Distance between the low and the high watermark (L in the paper), a multiple of the interval. A
    /// smaller value counts as the interval. No sequence above the window is ordered before the next
    /// checkpoint moves it. Large councils use [a part of it](Self::window_of).
    pub window: u64,
    /// Maximum number of batches that a primary has in flight, at least 1. A backup votes on at most twice as many.
    pub max_in_flight: u64,
    /// Maximum number of requests in a batch, at least 1.
    pub max_batch_requests: usize,
    /// Maximum total size of a batch's request bodies, in bytes, as stated with each request. A larger
    /// request gets a batch of its own. A backup refuses a proposal that exceeds this limit.
    ///
    /// Members don't compare this setting. If it differs, large batches are refused, and the view changes.
    pub max_batch_bytes: usize,
    /// Time for which a primary with batches in flight waits for more requests, in milliseconds.
    pub batch_delay: u64,
    /// Maximum difference between a batch's time and this replica's clock when the batch is first seen, in
    /// milliseconds. There are two exceptions. A batch may always be dated one millisecond after the previous
    /// one, so that clocks that were set back stop nobody. And it may be older by the current timeout,
    /// because it may have been in transit that long.
    pub max_clock_skew: u64,
    /// Time for which a request may wait without progress before the view changes, in milliseconds. It
    /// doubles with every fth view that ends this way. When a batch is executed, it returns to the shortest of these
    /// timeouts that is at least twice the time since the batch's proposal. While other requests are executed, a
    /// request may wait for four times this value, or for two doubled timeouts if that is longer.
    pub view_change_timeout: u64,
    /// Maximum of the doubled timeout, in milliseconds.
    pub max_view_change_timeout: u64,
    /// Interval at which a busy replica sends its status, in milliseconds. An idle replica sends it ten times
    /// less often.
    pub status_interval: u64,
}

impl Config {
    /// Returns the distance between the watermarks in a council. The size of a NewView grows with the window and
    /// with the square of the quorum, so large councils have a shorter window, though never one below the
    /// checkpoint interval.
    #[must_use]
    pub fn window_of(&self, council: &Council) -> u64 {
        self.window.min(longest_window(council)).max(self.checkpoint_interval)
    }

    /// Returns the nearest configuration with which a council can work.
    pub(crate) fn workable(self) -> Self {
        let checkpoint_interval = self.checkpoint_interval.max(1);
        Self {
            checkpoint_interval,
            window: self.window.max(checkpoint_interval),
            max_in_flight: self.max_in_flight.max(1),
            max_batch_requests: self.max_batch_requests.max(1),
            ..self
        }
    }

    /// Returns the digest that members compare to detect different rules. It is the council's digest,
    /// combined with the rules if they differ from the defaults.
    pub(crate) fn bound_to(&self, council: &Digest) -> Digest {
        let rules = |config: &Self| {
            let requests = config.max_batch_requests as u64;
            [config.checkpoint_interval, config.window, requests, config.max_clock_skew]
        };
        if rules(self) == rules(&Self::default()) {
            return *council;
        }
        let [interval, window, requests, skew] = rules(self).map(u64::to_be_bytes);
        let label = b"jurat/v1/pbft-rules\n";
        Digest::of_parts(&[label, council.as_bytes(), &interval, &window, &requests, &skew])
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            checkpoint_interval: 32,
            window: 128,
            max_in_flight: 8,
            max_batch_requests: 2048,
            max_batch_bytes: 4 << 20,
            batch_delay: 5,
            max_clock_skew: 30_000,
            view_change_timeout: 1_000,
            max_view_change_timeout: 60_000,
            status_interval: 200,
        }
    }
}
