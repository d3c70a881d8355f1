//! Histograms that show where a member spends its time.

use std::time::{Duration, Instant};

use prometheus_client::{
    metrics::histogram::{Histogram, exponential_buckets},
    registry::Registry,
};

/// Creates a histogram of durations from 0.25 ms to half a minute.
pub fn seconds_histogram() -> Histogram {
    Histogram::new(exponential_buckets(0.000_25, 2.0, 18))
}

/// The durations of one stage.
#[derive(Debug)]
pub(crate) struct Durations(Histogram);

impl Default for Durations {
    fn default() -> Self {
        Self(seconds_histogram())
    }
}

impl Durations {
    /// Records and returns the time since a stage began.
    pub(crate) fn observe_since(&self, began: Instant) -> Duration {
        let took = began.elapsed();
        self.0.observe(took.as_secs_f64());
        took
    }
}

/// The numbers of entries in batches.
#[derive(Debug)]
pub(crate) struct Sizes(Histogram);

impl Default for Sizes {
    fn default() -> Self {
        Self(Histogram::new(exponential_buckets(1.0, 2.0, 12)))
    }
}

impl Sizes {
    #[expect(clippy::cast_precision_loss, reason = "a batch has a few thousand entries at most")]
    pub(crate) fn observe(&self, entries: usize) {
        self.0.observe(entries as f64);
    }
}

/// The histograms of a member. [`register_histograms`] describes each.
#[derive(Debug, Default)]
pub(crate) struct Histograms {
    pub(crate) receipt: Durations,
    pub(crate) check: Durations,
    pub(crate) sync: Durations,
    pub(crate) cosigning: Durations,
    pub(crate) flush: Durations,
    pub(crate) batch: Sizes,
}

/// Adds a member's histograms to a registry of metrics.
pub fn register_histograms(member: &crate::Handle, registry: &mut Registry) {
    let Histograms { receipt, check, sync, cosigning, flush, batch } = &*member.histograms;
    for (name, help, histogram) in [
        ("receipt_seconds", "Time for which a submission of new entries waited for receipts", &receipt.0),
        ("check_seconds", "Time for checking a batch of signatures", &check.0),
        ("journal_sync_seconds", "Time for writing and syncing the journal", &sync.0),
        ("cosigning_seconds", "Time from executing a batch to its certified checkpoint", &cosigning.0),
        ("flush_seconds", "Time for storing tiles and index", &flush.0),
        ("batch_entries", "Entries in an executed batch", &batch.0),
    ] {
        registry.register(name, help, histogram.clone());
    }
}
