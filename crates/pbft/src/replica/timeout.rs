//! The length of the timeout (section 4.4 of the TOCS paper).
//!
//! Nobody knows how long the network takes, so the timeout doubles while views end without progress. It shrinks again
//! when batches are fast. It also *decays* with age, because a faulty primary can make every batch look slow.

use crate::Config;

/// Number of timeouts after which a doubled timeout is halved, however long batches take.
const DECAY_TIMEOUTS: u64 = 32;
/// Maximum number of times that this period is doubled, on a network that needs the longer timeout.
const MAX_FAILED_DECAYS: u32 = 6;

/// The current timeout. Times are in milliseconds.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Timeout {
    /// Number of times that the configured timeout is doubled.
    doublings: u32,
    /// Number of views that have failed since the timeout was last doubled, or a batch was fast.
    failed_views: usize,
    /// Time of the last failed view or decay. The next decay counts from here.
    ages_since: u64,
    /// True if the timeout has decayed since the last failed view.
    has_decayed: bool,
    /// Number of decays that a failed view followed, since a batch was last fast.
    failed_decays: u32,
}

impl Timeout {
    pub(super) fn length(&self, config: &Config) -> u64 {
        doubled(config, self.doublings)
    }

    /// Returns to the configured timeout.
    pub(super) const fn reset(&mut self) {
        self.doublings = 0;
        self.failed_views = 0;
    }

    /// Records a view that has ended without progress.
    pub(super) fn note_failed_view(&mut self, config: &Config, max_faulty: usize, now: u64) {
        if self.has_decayed {
            // The network probably needs the longer timeout, so the next decay comes later.
            self.has_decayed = false;
            self.failed_decays = MAX_FAILED_DECAYS.min(self.failed_decays + 1);
        }
        self.ages_since = now;
        self.failed_views += 1;

        // Only every fth failure doubles the timeout, so that faulty primaries in a row cost the same time each.
        let can_grow = self.length(config) < config.max_view_change_timeout;
        if self.failed_views >= max_faulty && can_grow {
            self.failed_views = 0;
            self.doublings += 1;
        }
    }

    /// Records the time from a batch's proposal to its execution, and shortens the timeout as far as that allows.
    ///
    /// On a healthy network, the first batch brings back the configured timeout. On a slower one, that would cause a view
    /// change for every batch.
    pub(super) fn note_batch(&mut self, config: &Config, took: u64) {
        // Two rounds of messages follow a proposal, and up to two messages lie between a request's arrival and its
        // proposal.
        let needed = 2 * took;
        if let Some(enough) = (0..self.doublings).find(|times| doubled(config, *times) >= needed) {
            self.doublings = enough;
        }

        let is_fast = needed <= config.view_change_timeout;
        if is_fast {
            self.has_decayed = false;
            self.failed_decays = 0;
            self.failed_views = 0;
        }
    }

    /// Halves a timeout that has been doubled for long. A faulty primary can keep [`note_batch`](Self::note_batch) from
    /// doing so, by proposing each batch early and withholding a body or a vote.
    pub(super) fn decay(&mut self, config: &Config, now: u64) {
        let age = now.saturating_sub(self.ages_since);
        let period = self.length(config).saturating_mul(DECAY_TIMEOUTS << self.failed_decays);
        if self.doublings > 0 && age >= period {
            self.has_decayed = true;
            self.doublings -= 1;
            self.ages_since = now;
        }
    }
}

/// Returns the configured timeout after it was doubled some times, up to its maximum.
fn doubled(config: &Config, times: u32) -> u64 {
    let factor = 1_u64.checked_shl(times).unwrap_or(u64::MAX);
    let length = config.view_change_timeout.saturating_mul(factor);
    length.clamp(config.view_change_timeout, config.max_view_change_timeout)
}
