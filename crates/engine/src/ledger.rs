//! Adapts the stored log to the interface of the core.

use std::{
    borrow::Cow,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use jurat_codec::EntryBytes;
use jurat_crypto::Digest;
use jurat_log::{InclusionProof, LeafIndex, SearchTerm, SubjectRoot, TreeSize, UnixMillis};
use jurat_member::LedgerError;
use jurat_member::{Appended, CheckedEntry, Core, Ledger, MAX_DERIVED_ENTRIES, StateToStore};
use jurat_store::{Batch, FlushPlan, LogEntry, LogError, LogReader, LogStore};
use jurat_trust::{KeyBytes, Revision, RevocationNotice};

use crate::replication::Replication;

/// The log of this node's data directory.
#[derive(Debug)]
pub struct StoredLedger {
    store: LogStore,
    reader: LogReader,
    certified: TreeSize,
    /// Number of operations in the registry when it was last stored since the start.
    operations: Option<u64>,
    /// Revision of the registry up to which its parts are stored.
    revision: Revision,
    /// The place where checkpoints wait for a synchronous copy.
    replication: Option<Arc<Replication>>,
}

/// Maximum size of the entries, and of the data derived from them, that wait to be stored, in bytes. A disk
/// that can't keep up slows the node down, but does not fill the memory or the journal that covers the
/// entries.
const MAX_UNSTORED: usize = 128 << 20;

impl StoredLedger {
    /// Creates a ledger over an open log.
    pub fn new(mut store: LogStore) -> Result<Self, LogError> {
        store.obey_erasures()?;
        // A decided batch can't be refused, however many records it has. The core waits for room between batches.
        store.limit_unflushed(usize::MAX);
        let reader = store.reader();
        let certified = reader.latest_checkpoint()?.map_or(TreeSize::EMPTY, |(size, _)| size);
        Ok(Self {
            store,
            reader,
            certified,
            operations: None,
            revision: Revision::default(),
            replication: None,
        })
    }

    /// Leaves it to the driver to store the checkpoints that this node signs alone.
    pub(crate) fn replicate(&mut self, replication: Arc<Replication>) {
        self.replication = Some(replication);
    }

    /// Returns a reader of the log.
    #[must_use]
    pub const fn reader(&self) -> &LogReader {
        &self.reader
    }

    /// Plans a flush of everything appended so far. Returns `None` if there is nothing to store, or if a
    /// flush is under way.
    pub fn plan_flush(&mut self, state: StateToStore) -> Result<Option<FlushPlan>, LogError> {
        if state.snapshot.is_some() {
            self.revision = Revision::default();
        }
        let takes_state = !self.store.has_unwritten_plan();
        let plan = self.store.plan_flush(state.state, state.snapshot.map(Into::into))?;
        if takes_state && plan.is_some() {
            self.operations = Some(state.operations);
        }
        Ok(plan)
    }

    /// Plans a [flush](Self::plan_flush) of the core's state that writes only the changed records of the registry.
    pub fn plan_incremental_flush(core: &mut Core<Self>) -> Result<Option<FlushPlan>, LogError> {
        let stored = core.ledger().operations;
        let applied = core.counters().applied_operations;
        if stored == Some(applied) || !core.registry().is_stored_in_parts() {
            let state = core.state(stored);
            return core.ledger_mut().plan_flush(state);
        }

        let state = core.state(Some(applied)).state;
        let mut parts = vec![(0, core.registry().digest().as_bytes().to_vec())];
        let revision = core
            .registry()
            .write_parts(core.ledger().revision, &mut |number, part| parts.push((number, part.into())));

        let ledger = core.ledger_mut();
        let takes_parts = !ledger.store.has_unwritten_plan();
        let plan = ledger.store.plan_flush_in_parts(state, parts)?;
        if takes_parts && plan.is_some() {
            ledger.operations = Some(applied);
            ledger.revision = revision;
        }
        Ok(plan)
    }

    /// Returns the number of operations in the registry when it was last stored, or `None` if it was not
    /// stored since the start.
    #[must_use]
    pub const fn stored_operations(&self) -> Option<u64> {
        self.operations
    }
}

#[expect(clippy::needless_pass_by_value, reason = "the form that map_err takes")]
fn ledger_error(error: LogError) -> LedgerError {
    static COUNT: AtomicU64 = AtomicU64::new(1);
    // The core goes on if only an answer needed the file. Members may ask for it often, so lines become rarer.
    if COUNT.fetch_add(1, Ordering::Relaxed).is_power_of_two() {
        tracing::error!(%error, "the log can't be used");
    }
    LedgerError(error.to_string())
}

/// Returns an entry of the log as it was submitted. The log stores refused entries in another form.
fn as_submitted(bytes: Arc<[u8]>) -> EntryBytes {
    EntryBytes(match jurat_log::submitted_form(&bytes) {
        Cow::Borrowed(_) => bytes,
        Cow::Owned(submitted) => submitted.into(),
    })
}

/// Returns the first entries with a search term. Admission can do without their payloads, and without the entries that
/// can't be read.
pub(crate) fn starts_of(reader: &LogReader, term: SearchTerm, limit: usize) -> Vec<EntryBytes> {
    first_with(reader, term, limit)
        .filter_map(|index| reader.entry_start(index).ok())
        .map(EntryBytes)
        .collect()
}

fn first_with(reader: &LogReader, term: SearchTerm, limit: usize) -> impl Iterator<Item = LeafIndex> {
    reader.find(term, LeafIndex::default(), limit).map_err(ledger_error).into_iter().flatten()
}

impl Ledger for StoredLedger {
    fn head(&self) -> (TreeSize, Digest) {
        let head = self.reader.head();
        (head.size, head.root)
    }

    fn root_at(&self, size: TreeSize) -> Option<Digest> {
        self.reader.root_at(size).ok()
    }

    fn subjects(&self) -> SubjectRoot {
        self.reader.head().subjects
    }

    fn index_of(&self, leaf: &Digest) -> Result<Option<LeafIndex>, LedgerError> {
        self.reader.index_of(leaf).map_err(ledger_error)
    }

    fn may_have(&self, leaves: &[Digest]) -> Vec<bool> {
        self.reader.may_have(leaves)
    }

    fn holds_unstored(&self) -> bool {
        true
    }

    fn entry(&self, leaf: &Digest) -> Result<Option<EntryBytes>, LedgerError> {
        let Some(index) = self.index_of(leaf)? else { return Ok(None) };
        let bytes = self.reader.entry(index).map_err(ledger_error)?;
        Ok(Some(as_submitted(bytes)))
    }

    fn entries_with(&self, term: SearchTerm, limit: usize) -> Vec<EntryBytes> {
        first_with(&self.reader, term, limit).filter_map(|index| self.item(index).ok()).collect()
    }

    fn last_about(&self, subject: &Digest) -> Result<Option<EntryBytes>, LedgerError> {
        let last = self.reader.find_last(SearchTerm::Subject(*subject)).map_err(ledger_error)?;
        last.map(|index| self.item(index)).transpose()
    }

    fn starts_of(&self, term: SearchTerm, limit: usize) -> Vec<EntryBytes> {
        starts_of(&self.reader, term, limit)
    }

    fn append(
        &mut self,
        sequence: u64,
        time: UnixMillis,
        record: Vec<u8>,
        entries: Vec<CheckedEntry>,
    ) -> Result<Appended, LedgerError> {
        let mut logged = Vec::with_capacity(entries.len());
        for (name, bytes, terms) in entries.into_iter().map(CheckedEntry::into_parts) {
            logged.push(LogEntry::with_name(name, bytes.0, terms).map_err(ledger_error)?);
        }
        let head = self
            .store
            .append(Batch { sequence, time, record: record.into(), entries: logged })
            .map_err(ledger_error)?;
        Ok(Appended { size: head.size, root: head.root })
    }

    fn has_room(&self) -> bool {
        self.reader.unflushed_bytes() < MAX_UNSTORED
    }

    fn record(&self, sequence: u64) -> Result<Option<Vec<u8>>, LedgerError> {
        let record = self.reader.sequence_record(sequence).map_err(ledger_error)?;
        Ok(record.map(|record| record.record.to_vec()))
    }

    fn entries_of(&self, sequence: u64, leaves: &[Digest]) -> Result<Vec<EntryBytes>, LedgerError> {
        let Some(record) = self.reader.sequence_record(sequence).map_err(ledger_error)? else {
            return Ok(Vec::new());
        };
        // Nobody asks for records of standing, and a batch may have gigabytes of them.
        if record.count > (leaves.len() + MAX_DERIVED_ENTRIES) as u64 {
            return leaves.iter().filter_map(|leaf| self.entry(leaf).transpose()).collect();
        }
        let (mut next, end) = (record.first.value(), record.first.value() + record.count);
        let mut entries = Vec::new();
        while next < end {
            let read = self.reader.entries(next..end).map_err(ledger_error)?;
            if read.is_empty() {
                break;
            }
            next += read.len() as u64;
            entries.extend(read.into_iter().map(as_submitted));
        }
        Ok(entries)
    }

    fn item(&self, index: LeafIndex) -> Result<EntryBytes, LedgerError> {
        self.reader.entry(index).map(EntryBytes).map_err(ledger_error)
    }

    fn time_of(&self, index: LeafIndex) -> Option<UnixMillis> {
        Some(self.reader.batch_of(index).ok()?.time)
    }

    fn finds_revocations(&self) -> bool {
        true
    }

    fn self_revocation(&self, key: &KeyBytes) -> Result<Option<RevocationNotice>, LedgerError> {
        self.reader.self_revocation(key).map_err(ledger_error)
    }

    fn inclusion_proof(&self, index: LeafIndex, size: TreeSize) -> Option<InclusionProof> {
        self.reader.inclusion_proof(index, size).ok()
    }

    fn certify(&mut self, size: TreeSize, note: &str) -> Result<(), LedgerError> {
        if size <= self.certified {
            return self.reader.backfill_checkpoint(size, note).map_err(ledger_error);
        }
        self.certified = size;
        if self.replication.as_ref().is_some_and(|replication| replication.hold(size, note)) {
            return Ok(());
        }
        self.reader.put_checkpoint(size, note).map_err(ledger_error)
    }

    fn refresh(&mut self, size: TreeSize, note: &str) {
        match &self.replication {
            Some(replication) => replication.state().refreshed = Some((size, note.into())),
            None => self.reader.refresh_checkpoint(size, note),
        }
    }

    fn certified(&self) -> TreeSize {
        self.certified.min(self.reader.public_size())
    }

    fn certified_from(&self, size: TreeSize) -> Result<Option<String>, LedgerError> {
        // The checkpoint that covers the last leaf of `size` is the smallest of at least that size.
        let Some(last) = size.value().checked_sub(1).and_then(|last| LeafIndex::new(last).ok()) else {
            return Ok(None);
        };
        let covering = self.reader.checkpoint_covering(last).map_err(ledger_error)?;
        Ok(covering.map(|(_, note)| note.to_string()))
    }
}
