//! The simulator's view into a driver.

use jurat_pbft::Sequence;

use super::{Driver, laggards::BACKLOG_BYTES};
use crate::state::{CHECKPOINT_INTERVAL, weight};

impl Driver {
    /// Makes the next flush sync the journal.
    pub(crate) fn request_sync(&mut self) {
        self.writer.when_durable(|| ());
    }

    /// Returns the first limit that an idle member exceeds, given the size of its directory in bytes.
    pub(crate) fn excess(&self, disk_bytes: u64) -> Option<String> {
        let stored = self.snapshots.stored_sequence();
        let count_after = |sequence| self.history.after(sequence).count() as u64;
        let journal = self.settings.journal_bytes.max(self.state.period());
        // A snapshot waits for the next checkpoint, and its storage for the one after that.
        let batches = (journal + self.state.period()) / weight(&[]) + 3 * CHECKPOINT_INTERVAL;
        let backlog =
            if self.peers.laggards.is_empty() { 0 } else { BACKLOG_BYTES.max(2 * self.state.period()) };
        // The journal has two steps of zeros, several blocks for each batch, and its bundles.
        let disk = (2 << 20)
            + 6 * weight(&[]) * batches
            + 2 * self.history.weight_after(stored)
            + self.state.period();
        let calls = self.calls.in_flight.len() + self.queued() + self.receipts.open_counters().count();
        let limits = [
            ("batches in its journal", count_after(stored), batches),
            (
                "bytes of batches that nobody needs",
                self.history.bytes_through(self.snapshots.previous),
                backlog,
            ),
            ("bundles", self.pool.bundles().count() as u64, 2 * self.replica.council().size() as u64),
            ("calls", calls as u64, 0),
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

    pub(crate) const fn stored(&self) -> Option<&crate::snapshot::Snapshot> {
        self.snapshots.stored.as_ref()
    }
}
