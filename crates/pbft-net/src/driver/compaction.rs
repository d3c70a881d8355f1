//! Stores certified snapshots, and drops the batches that they include.
//!
//! Only a certified snapshot replaces batches. So a member can always help another that is behind, with either.

use std::collections::VecDeque;

use jurat_pbft::{CheckpointCertificate, Record, Sequence};

use super::Driver;
use crate::{StopReason, disk::Entry, snapshot::Snapshot};

/// Maximum number of snapshots that wait to be stored: that of the stable checkpoint, and those of one window.
const MAX_CANDIDATES: usize = 5;

#[derive(Default)]
pub(super) struct Snapshots {
    /// The snapshot from which the journal continues. Only a joining node has none.
    pub(super) stored: Option<Snapshot>,
    /// Later snapshots of this member's own state, oldest first.
    candidates: VecDeque<Snapshot>,
    /// The replica's latest stable checkpoint.
    pub(super) stable: Option<CheckpointCertificate>,
    /// A verified snapshot from another member, which is stored next.
    pub(super) downloaded: Option<Snapshot>,
    pub(super) is_writing: bool,
}

impl Snapshots {
    pub(super) fn stored_sequence(&self) -> Sequence {
        self.stored.as_ref().map_or(Sequence(0), |stored| stored.head.sequence)
    }

    pub(super) fn add_candidate(&mut self, snapshot: Snapshot) {
        if self.candidates.len() == MAX_CANDIDATES {
            self.candidates.pop_front();
        }
        self.candidates.push_back(snapshot);
    }

    /// Drops the candidates that a later one supersedes at the stable checkpoint.
    fn drop_superseded(&mut self) {
        let Some(stable) = &self.stable else { return };
        while self.candidates.get(1).is_some_and(|next| next.head.sequence <= stable.sequence()) {
            self.candidates.pop_front();
        }
    }

    fn take_certified(&mut self) -> Option<Snapshot> {
        let stable = self.stable.as_ref()?;
        let snapshot =
            self.candidates.pop_front_if(|first| first.head.digest() == stable.checkpoint.state)?;
        Some(Snapshot { certificate: Some(stable.clone()), ..snapshot })
    }
}

impl Driver {
    pub(super) fn store_snapshot_if_due(&mut self) {
        self.snapshots.drop_superseded();
        if self.snapshots.is_writing {
            return;
        }
        let stored = self.snapshots.stored_sequence();
        // A new member needs a snapshot of its own epoch.
        let is_due = self.history.weight_after(stored) >= self.settings.journal_bytes
            || stored < self.chain.last().base();
        let next = match self.snapshots.downloaded.take() {
            None if is_due => self.snapshots.take_certified(),
            downloaded => downloaded,
        };
        if let Some(snapshot) = next.filter(|snapshot| snapshot.head.sequence > stored) {
            self.snapshots.is_writing = true;
            self.writer.store(snapshot);
        }
    }

    pub(super) fn on_stored(&mut self, snapshot: Snapshot) -> Result<(), StopReason> {
        let sequence = snapshot.head.sequence;
        self.snapshots.is_writing = false;
        self.snapshots.candidates.retain(|candidate| candidate.head.sequence > sequence);
        // The batches since the previous snapshot stay in memory, for members that are still loading that one.
        self.history.forget_through(self.snapshots.stored_sequence());
        if sequence > self.state.executed.sequence {
            self.install(&snapshot)?;
        }
        let previous = self.snapshots.stored.replace(snapshot);
        self.rewrite_journal();
        if let Some(previous) = previous {
            self.writer.remove(previous);
        }
        Ok(())
    }

    /// Replaces the journal with the entries that a restart from the stored snapshot needs.
    pub(super) fn rewrite_journal(&mut self) {
        debug_assert_eq!(self.replica.executed(), self.state.executed.sequence);
        let stored = self.snapshots.stored_sequence();
        let snapshot = self.snapshots.stored.as_ref().map(|stored| (stored.head, stored.certificate.clone()));
        let mut entries = vec![Entry::Header { directory: self.directory_id, starts: self.starts, snapshot }];
        entries.extend(self.chain.links_from(Sequence(0)).map(|link| Entry::Link(Box::new(link.clone()))));
        entries.extend(self.peers.directories.iter().map(|(key, directory)| Entry::Peer(*key, *directory)));
        for decided in self.history.after(stored) {
            entries.extend(decided.bundles.iter().cloned().map(Entry::Bundle));
            entries.push(Entry::Consensus(Box::new(Record::Decided(
                decided.batch.clone(),
                decided.proof.clone(),
            ))));
        }
        self.pool.sweep(self.replica.named_requests());
        entries.extend(self.pool.bundles().cloned().map(Entry::Bundle));
        entries.extend(self.replica.live_records().into_iter().map(Box::new).map(Entry::Consensus));
        self.writer.rewrite(entries);
    }
}
