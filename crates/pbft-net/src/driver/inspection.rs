//! The simulator's view into a driver.

use jurat_pbft::{Config, Sequence};

use super::{Driver, calls::MAX_IN_FLIGHT, laggards::BACKLOG_BYTES, receipts::MAX_OPEN};
use crate::{
    pool::QUOTA_BUNDLES,
    state::{CHECKPOINT_INTERVAL, weight},
};

impl Driver {
    /// Makes the next flush sync the journal.
    pub(crate) fn request_sync(&mut self) {
        self.writer.when_durable(|| ());
    }

    /// Returns the first limit that a member exceeds, given the size of its directory in bytes. The limits of an idle
    /// member are lower than those that hold at all times.
    pub(crate) fn excess(&self, disk_bytes: u64, is_idle: bool) -> Option<String> {
        let if_busy = |allowance: u64| if is_idle { 0 } else { allowance };
        let members = self.replica.council().size() as u64;
        let window = Config::default().window;
        let stored = self.snapshots.stored_sequence();
        let period = self.state.period();
        let journal = self.settings.journal_bytes.max(period);
        // A snapshot waits for the next checkpoint, and its storage for the one after that. A busy member may be a window
        // ahead of its last certificate.
        let mut batches = (journal + period) / weight(&[]) + 3 * CHECKPOINT_INTERVAL + if_busy(window);
        if self.is_outdated() || self.snapshots.ahead.is_some() || self.snapshots.is_writing {
            // Members keep only their latest certificate, which may be a whole backlog ahead. A batch takes about 1 KiB of that.
            batches += if_busy(BACKLOG_BYTES >> 10);
        }
        let has_backlog = !is_idle || !self.peers.laggards.is_empty();
        let backlog = if has_backlog { BACKLOG_BYTES.max(2 * period) } else { 0 };
        // The journal has two steps of zeros, several blocks for each batch, and its bundles.
        let held: u64 = self.pool.bundles().map(|bundle| bundle.size() as u64).sum();
        let journal_file = (2 << 20) + 6 * weight(&[]) * batches + 2 * self.history.weight_after(stored);
        // The old journal and snapshot stay until their successors are durable.
        let disk = journal_file + period + if_busy(journal_file + 2 * held + 2 * period);
        let unexecuted =
            self.pool.bundles().filter(|bundle| self.history.bundle(&bundle.id.digest).is_none());
        let bundles = if is_idle { self.pool.bundles().count() } else { unexecuted.count() };
        let limits = [
            ("batches in its journal", self.history.after(stored).count() as u64, batches),
            (
                "bytes of batches that nobody needs",
                self.history.bytes_through(self.snapshots.previous),
                backlog,
            ),
            ("bundles", bundles as u64, 2 * members + if_busy(members * QUOTA_BUNDLES as u64 + window)),
            ("bundles in flight", self.calls.in_flight.len() as u64, if_busy(MAX_IN_FLIGHT as u64)),
            // The simulated clients have few calls open, and abandon them after their timeout.
            ("waiting calls", (self.calls.retries.len() + self.calls.queue.len()) as u64, if_busy(512)),
            (
                "bundles without receipts",
                self.receipts.collections() as u64,
                if_busy((MAX_OPEN + MAX_IN_FLIGHT) as u64),
            ),
            ("bytes on disk", disk_bytes, disk),
        ];
        let (what, count, limit) = limits.into_iter().find(|(_, count, limit)| count > limit)?;
        Some(format!("{count} {what}, where {limit} would do"))
    }

    pub(crate) const fn executed(&self) -> Sequence {
        self.state.executed.sequence
    }
}

/// Parts of a driver's state that simulated liars read to forge their messages.
#[cfg(test)]
impl Driver {
    pub(crate) const fn replica(&self) -> &jurat_pbft::Replica {
        &self.replica
    }

    pub(crate) const fn known(&self) -> &jurat_pbft::EpochChain {
        &self.known
    }

    /// Returns the digests of this member's own waiting bundles.
    pub(crate) fn waiting(&self) -> Vec<jurat_pbft::RequestDigest> {
        self.pool.waiting_of(self.replica.id()).map(|bundle| bundle.id.digest).collect()
    }

    pub(crate) fn machine(&self) -> Option<&dyn std::any::Any> {
        self.state.machine.state()
    }

    pub(crate) const fn stored(&self) -> Option<&crate::snapshot::Snapshot> {
        self.snapshots.stored.as_ref()
    }
}
