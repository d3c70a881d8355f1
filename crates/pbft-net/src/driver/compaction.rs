//! Stores certified snapshots, and drops the batches that they include.
//!
//! Only a certified snapshot replaces batches. So a member can always help another that is behind, with either.

use std::{collections::VecDeque, sync::Arc};

use jurat_pbft::{CheckpointCertificate, Record, ReplicaId, Sequence};
use tokio::sync::oneshot;

use super::{Driver, rollback::Rollback};
use crate::{
    Counter, StopReason,
    disk::Entry,
    snapshot::{Head, Offer, Snapshot},
    state::CHECKPOINT_INTERVAL,
};

/// Maximum number of snapshots that wait to be stored: that of the stable checkpoint, and those of one window.
const MAX_CANDIDATES: usize = 5;

/// A journal whose snapshot is damaged or discarded. It is kept unchanged, and no replica resumes from it, until another
/// snapshot has arrived.
pub(super) struct Lost {
    pub(super) head: Head,
    pub(super) certificate: Option<CheckpointCertificate>,
    pub(super) records: Vec<Record>,
    /// Present if the operator has asked for a download, because the snapshot or its replay gives a wrong state.
    pub(super) rollback: Option<Rollback>,
}

#[derive(Default)]
pub(super) struct Snapshots {
    /// The snapshot from which the journal continues. A node has none while it joins, or if it has lost it.
    pub(super) stored: Option<Snapshot>,
    pub(super) lost: Option<Lost>,
    /// Sequence of the snapshot that was stored before. The batches since then stay in memory.
    pub(super) previous: Sequence,
    /// Later snapshots of this member's own state, oldest first.
    candidates: VecDeque<Snapshot>,
    /// The latest stable checkpoint that this member has reached.
    pub(super) stable: Option<CheckpointCertificate>,
    /// A stable checkpoint that this member will reach. The replica keeps only the newest, and so reaches none while it
    /// stays behind.
    pub(super) ahead: Option<CheckpointCertificate>,
    /// A verified snapshot from another member, which is stored next.
    pub(super) downloaded: Option<Snapshot>,
    pub(super) is_writing: bool,
    /// True if the snapshot that was written last came from another member.
    is_written_download: bool,
    /// Is told once the journal on disk names the snapshot that has replaced a lost one.
    replacement_synced: Option<oneshot::Receiver<()>>,
}

impl Snapshots {
    pub(super) fn stored_sequence(&self) -> Sequence {
        self.stored.as_ref().map_or(Sequence(0), |stored| stored.head.sequence)
    }

    /// Returns true while a crash would bring back a lost snapshot, although the member already runs on a downloaded one.
    pub(super) fn is_replacement_unsynced(&self) -> bool {
        self.replacement_synced.as_ref().is_some_and(oneshot::Receiver::is_empty)
    }

    pub(super) fn rollback(&self) -> Option<&Rollback> {
        self.lost.as_ref()?.rollback.as_ref()
    }

    pub(super) fn rollback_mut(&mut self) -> Option<&mut Rollback> {
        self.lost.as_mut()?.rollback.as_mut()
    }

    /// Returns the latest snapshot that a quorum has certified, which need not be stored yet.
    pub(super) fn latest_certified(&self) -> Option<Snapshot> {
        let named = self.stable.as_ref().and_then(|stable| {
            let mut own = self.candidates.iter().chain(&self.stored);
            let snapshot = own.find(|snapshot| snapshot.head.digest() == stable.checkpoint.state)?;
            Some(Snapshot { certificate: Some(stable.clone()), ..snapshot.clone() })
        });
        // A download is stored before this member's own checkpoints reach it.
        let all = self.stored.clone().into_iter().chain(named);
        all.filter(|snapshot| snapshot.certificate.is_some()).max_by_key(|snapshot| snapshot.head.sequence)
    }

    /// Returns false if a journal that has lost its snapshot can't continue from the offered one.
    pub(super) fn can_continue_from(&self, offer: &Offer) -> bool {
        let Some(lost) = &self.lost else { return true };
        let is_current =
            self.stable.as_ref().is_none_or(|stable| stable.sequence() <= offer.certificate.sequence());
        offer.head.sequence >= lost.head.sequence && (is_current || lost.rollback.is_none())
    }

    /// Records a stable checkpoint, unless a later one is known.
    pub(super) fn reach(&mut self, certificate: CheckpointCertificate) {
        if self.stable.as_ref().is_none_or(|stable| stable.sequence() < certificate.sequence()) {
            self.stable = Some(certificate);
        }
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
    /// Keeps a certificate that is far ahead, so that this member can store a snapshot of its own while it catches up.
    pub(super) fn note_certificate(&mut self, from: ReplicaId, certificate: &CheckpointCertificate) {
        let executed = self.state.executed.sequence;
        let is_wanted = self.snapshots.ahead.as_ref().is_none_or(|ahead| ahead.sequence() <= executed)
            && certificate.sequence() > executed.plus(CHECKPOINT_INTERVAL)
            && certificate.checkpoint.next.is_none();
        if !is_wanted || self.is_epoch_over() || self.is_penalised(from) {
            return;
        }
        match certificate.verify(self.replica.council()) {
            Ok(()) => self.snapshots.ahead = Some(certificate.clone()),
            Err(_) => self.penalise(from),
        }
    }

    pub(super) fn store_snapshot_if_due(&mut self) {
        self.snapshots.drop_superseded();
        if self.snapshots.is_writing {
            return;
        }
        let stored = self.snapshots.stored_sequence();
        // A new member needs a snapshot of its own epoch.
        let is_due = self.history.weight_after(stored) >= self.settings.journal_bytes
            || stored < self.chain.last().base();
        self.snapshots.is_written_download = self.snapshots.downloaded.is_some();
        let next = match self.snapshots.downloaded.take() {
            None if is_due => self.snapshots.take_certified(),
            downloaded => downloaded,
        };
        let has_none = self.snapshots.stored.is_none();
        if let Some(snapshot) = next.filter(|snapshot| has_none || snapshot.head.sequence > stored) {
            self.snapshots.is_writing = true;
            self.writer.store_quiet(self.history.quiet_through(snapshot.head.sequence));
            self.writer.store(snapshot);
        }
    }

    pub(super) fn on_stored(&mut self, snapshot: Snapshot) -> Result<(), StopReason> {
        let sequence = snapshot.head.sequence;
        self.snapshots.is_writing = false;
        if self.snapshots.is_written_download && self.is_download_outdated() {
            self.counters.add(Counter::AbandonedDownloads);
            self.writer.discard(snapshot);
            return Ok(());
        }
        self.snapshots.candidates.retain(|candidate| candidate.head.sequence > sequence);
        self.snapshots.previous = self.snapshots.stored_sequence();
        self.trim_history();
        let mut previous = self.snapshots.stored.take();
        if let Some(Lost { head, certificate, records, .. }) = self.snapshots.lost.take() {
            if head.sequence != sequence {
                previous = Some(Snapshot { head, bytes: Arc::default(), certificate });
            }
            self.snapshots.replacement_synced = Some(self.ready());
            self.install(&snapshot, records)?;
        } else if sequence > self.state.executed.sequence {
            self.install(&snapshot, self.live_records())?;
        }
        self.snapshots.stored = Some(snapshot);
        self.rewrite_journal();
        if let Some(previous) = previous {
            self.writer.remove(previous);
        }
        Ok(())
    }

    /// Returns the promises that no stable checkpoint covers yet.
    fn live_records(&self) -> Vec<Record> {
        match &self.snapshots.lost {
            Some(lost) => lost.records.clone(),
            None => self
                .replica
                .live_records()
                .into_iter()
                .map(|record| self.promises.as_signed(record))
                .collect(),
        }
    }

    /// Drops the bundles that no restart needs.
    pub(super) fn sweep_pool(&mut self) {
        if self.snapshots.lost.is_none() {
            self.pool.sweep(self.replica.named_requests());
        }
    }

    /// Replaces the journal with the entries that a restart from the stored snapshot needs.
    pub(super) fn rewrite_journal(&mut self) {
        debug_assert_eq!(self.replica.executed(), self.state.executed.sequence);
        let stored = self.snapshots.stored_sequence();
        let snapshot = match &self.snapshots.lost {
            Some(lost) => Some((lost.head, lost.certificate.clone())),
            None => self.snapshots.stored.as_ref().map(|stored| (stored.head, stored.certificate.clone())),
        };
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
        self.sweep_pool();
        entries.extend(self.pool.bundles().cloned().map(Entry::Bundle));
        entries.extend(self.live_records().into_iter().map(Box::new).map(Entry::Consensus));
        self.writer.rewrite(entries);
    }
}
