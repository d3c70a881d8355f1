//! Resumes from a snapshot: the stored one after a start, or a downloaded one.

use std::{collections::BTreeMap, io};

use jurat_pbft::{Config, Epoch, EpochChain, Executed, Record, Replica};
use jurat_store::Journal;
use tokio::sync::watch;

use super::{
    Driver,
    calls::Calls,
    compaction::{Lost, Snapshots},
    consensus::MAX_BATCH_BUNDLES,
    health::Health,
    millis,
    pace::Pace,
    peers::Peers,
    receipts::Receipts,
    rollback::Rollback,
    signing::Signing,
    transfer::Transfer,
};
use crate::{
    Builder, Counter, Recovery, StartError, StopReason,
    builder::Mode,
    clock::Clock,
    cluster::extend_chain,
    disk::{DirectoryId, Entry, damaged},
    divergence::Divergence,
    history::History,
    machine::Machine,
    pool::Pool,
    promises::Promises,
    snapshot::{Head, Snapshot},
    state::{CHECKPOINT_INTERVAL, State},
    status::Counters,
    writer::Writer,
};

/// Maximum size of the bundles in a batch of several, in bytes.
const MAX_BATCH_BYTES: usize = 1 << 20;
/// Time for which a primary with a batch in flight waits for more bundles, in milliseconds.
const BATCH_DELAY: u64 = 2;

impl Driver {
    /// Opens the directory, and replays its journal. `new_id` becomes the id of a directory that has none yet.
    pub(crate) fn load(
        settings: Builder,
        mode: Mode,
        machine: Box<dyn Machine>,
        clock: Box<dyn Clock>,
        new_id: DirectoryId,
        start_writer: impl FnOnce(Journal) -> io::Result<Writer>,
    ) -> Result<Self, StartError> {
        let chain = EpochChain::new(settings.cluster.first_council().clone());
        let key = settings.key.verifying_key();
        let (journal, entries) = settings.directory.open(chain.last().network(), &key, mode != Mode::Open)?;
        let replica = recover_replica(&settings, &chain, Executed::default(), Vec::new());
        let mut driver = Self {
            directory_id: new_id,
            starts: 0,
            clock,
            next_maintenance: 0,
            usual_term: replica.term_length(),
            replica,
            chain,
            known: settings.cluster.known.clone(),
            stored_epoch: Epoch(0),
            state: State::new(machine, &settings.cluster.founders),
            pool: Pool::default(),
            history: History::default(),
            calls: Calls::new(0, new_id.0),
            receipts: Receipts::default(),
            signing: Signing::default(),
            diagnosis: watch::Sender::default(),
            snapshots: Snapshots::default(),
            transfer: Transfer::default(),
            peers: Peers::default(),
            pace: Pace::default(),
            health: Health::default(),
            divergence: Divergence::default(),
            promises: Promises::default(),
            evidence: BTreeMap::new(),
            counters: Counters::default(),
            writer: start_writer(journal)?,
            settings,
        };
        driver.replay(mode, entries)?;
        Ok(driver)
    }

    fn replay(&mut self, mode: Mode, entries: Vec<Entry>) -> Result<(), StartError> {
        let files = self.settings.directory.clone();
        // This id is new at each start, until the journal's header replaces it.
        let DirectoryId(random) = self.directory_id;
        let mut named = None;
        let mut links = Vec::new();
        let mut records = Vec::new();
        for entry in entries {
            match entry {
                Entry::Header { directory, starts, snapshot } => {
                    self.directory_id = directory;
                    self.starts = starts;
                    named = snapshot;
                }
                Entry::Link(link) => links.push(*link),
                Entry::Peer(key, directory) => {
                    self.peers.directories.insert(key, directory);
                }
                Entry::Bundle(bundle) => {
                    self.pool.insert(bundle);
                }
                Entry::Consensus(record) => {
                    if let Record::Epoch(link) = &*record {
                        links.push(link.clone());
                    }
                    records.push(*record);
                }
            }
        }
        extend_chain(&mut self.chain, &links).map_err(|_| damaged(&files.path))?;
        self.starts += 1;
        self.calls = Calls::new(self.starts, random);

        self.learn_own_chain();
        self.recall_learnt_links()?;
        self.history.quiet = files.read_quiet().map_err(StopReason::from)?;
        if self.settings.recovery == Some(Recovery::SignAgain) {
            records.retain(|record| !matches!(record, Record::Checkpoint(..)));
        }

        let is_spare = |sequence| named.as_ref().is_none_or(|(head, _)| head.sequence != sequence);
        files.remove_snapshots(is_spare).map_err(StopReason::from)?;
        if let Some((head, certificate)) = named {
            let rollback = self.begin_rollback(head.sequence, &records);
            let Some(snapshot) = self.read_stored(&head)? else {
                self.await_download(Lost { head, certificate, records, rollback });
                return Ok(());
            };
            // A cluster of one has no later snapshot than its own, so the replay would apply these batches again.
            if self.chain.last().size() == 1
                && let Some(batches) = rollback.as_ref().and_then(Rollback::at_risk)
            {
                return Err(StartError::ReceiptsAtRisk { first: *batches.start(), last: *batches.end() });
            }
            self.snapshots.stored = Some(Snapshot { certificate, ..snapshot });
        } else if mode == Mode::Create {
            let initial = self.state.take_snapshot();
            files.write_snapshot(&initial).map_err(StopReason::from)?;
            self.snapshots.stored = Some(initial);
        }
        if let Some(stored) = &self.snapshots.stored {
            self.state.restore(stored)?;
        }
        self.resume(records)?;
        self.rewrite_journal();
        Ok(())
    }

    /// Reads the snapshot that the journal names. Returns `None` if it is to be downloaded instead.
    fn read_stored(&self, head: &Head) -> Result<Option<Snapshot>, StopReason> {
        let council = self.chain.last();
        let can_download = council.size() > 1 && council.id_of(&self.settings.key.verifying_key()).is_some();
        if can_download && self.settings.recovery == Some(Recovery::Download) {
            return Ok(None);
        }
        match self.settings.directory.read_snapshot(head) {
            Err(StopReason::Damaged(_)) if can_download => Ok(None),
            read => read.map(Some),
        }
    }

    /// Runs like a joining node. Its replica is told of no peer and no request, so it signs nothing.
    fn await_download(&mut self, lost: Lost) {
        for record in lost.records.iter().filter(|record| !matches!(record, Record::Checkpoint(..))) {
            self.observe(record);
        }
        self.snapshots.lost = Some(lost);
        self.publish_contacts();
        self.rewrite_journal();
    }

    /// Continues from a downloaded snapshot, as a restart would. `Input::Installed` does not fit, because the
    /// certificate may be for a later sequence than the snapshot.
    pub(super) fn install(
        &mut self,
        snapshot: &Snapshot,
        mut records: Vec<Record>,
    ) -> Result<(), StopReason> {
        tracing::info!(sequence = snapshot.head.sequence.0, "installing a snapshot from another member");
        self.counters.add(Counter::InstalledSnapshots);
        self.state.restore(snapshot)?;
        self.history = History::default();
        self.transfer.executed_at = self.elapsed();
        if let Some(chain) = self.transfer.chain.take()
            && chain.last().epoch() > self.chain.last().epoch()
        {
            // Votes bind only within their epoch, and this member has cast none in the snapshot's.
            records = chain.links_from(chain.last().base()).cloned().map(Record::Epoch).collect();
            self.chain = chain;
        }
        // This member never signs the checkpoints that it skips, so the others may need the certificate from it.
        if let Some(certificate) = &snapshot.certificate
            && certificate.sequence() == snapshot.head.sequence
            && certificate.checkpoint.next.is_none()
        {
            records.push(Record::Stable(certificate.clone()));
        }
        self.resume(records)
    }

    /// Replaces the replica with one that continues from the current state, and keeps the promises in `records`.
    fn resume(&mut self, mut records: Vec<Record>) -> Result<(), StopReason> {
        // The new replica's records don't continue the journal on disk.
        self.writer.suspend_until_rewrite();
        self.promises.take_from(&mut records);
        for record in &records {
            self.observe(record);
        }
        self.replica = recover_replica(&self.settings, &self.chain, self.state.executed, records);
        // The new replica must not vote in an epoch whose end this member has learnt of.
        for link in self.known.links_from(self.replica.council().base().next()) {
            self.replica.recall_link(link.clone());
        }
        self.pool.withdraw(|_| true);
        for peer in self.peers.linked.values_mut() {
            peer.id = None;
        }
        self.process_ready()?;

        let mut bundles: Vec<_> = self.pool.bundles().cloned().collect();
        bundles.sort_by_key(|bundle| bundle.id.counter);
        for bundle in bundles {
            let is_awaited = self.calls.waits_for(&bundle) && self.state.roster.is_fresh(&bundle.id);
            if is_awaited || self.may_wait(&bundle.id) {
                self.submit(bundle)?;
            }
        }
        self.publish_contacts();
        self.introduce_peers()
    }
}

fn recover_replica(
    settings: &Builder,
    chain: &EpochChain,
    executed: Executed,
    records: Vec<Record>,
) -> Replica {
    let config = Config {
        checkpoint_interval: CHECKPOINT_INTERVAL,
        max_batch_requests: MAX_BATCH_BUNDLES,
        max_batch_bytes: MAX_BATCH_BYTES,
        batch_delay: BATCH_DELAY,
        view_change_timeout: millis(settings.view_timeout),
        ..Config::default()
    };
    // A replaced member resumes in its last council, and then finds its removal among the records.
    let key = settings.key.verifying_key();
    let council = chain.councils().rfind(|council| council.id_of(&key).is_some()).unwrap_or(chain.last());
    Replica::follow(config, council.clone(), settings.key.clone(), executed, records)
}
