//! Extending a solo log by the entries of a copy, which has tiles but no index.
//!
//! A backup and a published copy have the batches too. Tiles alone don't show where most batches ended, so an entry whose
//! batch is lost is dated with the next time that is known, from a checkpoint or an ordered time: never earlier than it was logged.

use std::{collections::BTreeMap, fmt::Display};

use data_encoding::BASE64;
use jurat_config::{DataError, fold};
use jurat_content::StoredBatch;
use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_log::{BatchStamp, Checkpoint, Entry, Note, TILE_WIDTH, TreeSize, UnixMillis, is_attestation};
use jurat_member::{Position, StateToStore};
use jurat_pbft::Sequence;
use jurat_store::{Batch, LogEntry, LogStore};
use jurat_trust::{OrderedTime, Registry};

use super::{OfflineRecovery, VerifiedBatches, open_log};

/// Number of entries in a batch whose true end is unknown.
const BATCH_ENTRIES: u64 = 2048;
/// Size of the appended entries at which they are stored, in bytes.
const FLUSH_BYTES: usize = 32 << 20;
/// Number of sequences after which they are stored, however few entries they have.
const FLUSH_SEQUENCES: u64 = 1 << 16;

/// A copy of the log at a checkpoint that the log's key has signed.
pub trait LogCopy {
    /// Returns the checkpoint.
    fn checkpoint(&self) -> &Checkpoint;

    /// Returns true if the copy begins with the tree of this size and root.
    fn extends(&self, size: TreeSize, root: &Digest) -> bool;

    /// Returns the entries of a bundle, verified against the checkpoint.
    fn entries(&self, bundle: u64) -> Result<Vec<Vec<u8>>, String>;
}

/// For some sequences, a size that the log had reached after them, and a time by which they were ordered.
#[derive(Default)]
struct Bounds(BTreeMap<u64, (u64, UnixMillis)>);

impl Bounds {
    fn add(&mut self, sequence: u64, size: u64, time: UnixMillis) {
        let known = self.0.entry(sequence).or_insert((size, time));
        *known = (known.0.max(size), known.1.min(time));
    }

    /// Splits off the bounds of the lost batches before a stored one.
    fn take_before(&mut self, batch: &StoredBatch) -> Self {
        let later = self.0.split_off(&batch.sequence);
        let mut gap = std::mem::replace(&mut self.0, later);
        // Nothing certifies where the stored batch begins, so an earlier time holds only for the size that came with it.
        let last = batch.sequence.saturating_sub(1);
        if gap.get(&last).is_none_or(|(size, _)| *size != batch.first) {
            gap.insert(last, (batch.first, UnixMillis(batch.time)));
        }
        Self(gap)
    }

    /// Finds the batches that have their time in the log.
    fn of_entries(copy: &dyn LogCopy, from: u64) -> Result<Self, DataError> {
        let mut bounds = Self::default();
        let mut last = None;
        for (index, entry) in (from..).zip(entries_from(copy, from)) {
            match registry_input(&entry?) {
                Some(Entry::OrderedTime(ordered)) => {
                    bounds.add(ordered.sequence.saturating_sub(1), index, ordered.time);
                    last = Some(ordered);
                }
                Some(_) => {}
                None => continue,
            }
            if let Some(ordered) = &last {
                bounds.add(ordered.sequence, index + 1, ordered.time);
            }
        }
        Ok(bounds)
    }
}

/// A log that is being extended, with its registry.
struct Import<'h> {
    store: LogStore,
    registry: Registry,
    history: &'h CouncilHistory,
    size: u64,
    sequence: u64,
}

impl OfflineRecovery {
    /// Appends the entries that a copy has beyond this log. `notes` are certified checkpoints, among them the copy's.
    pub fn import(
        &self,
        history: &CouncilHistory,
        copy: &dyn LogCopy,
        notes: &[Note],
        batches: &VerifiedBatches,
    ) -> Result<(), DataError> {
        let (mut store, state) = open_log(&self.dir)?;
        store.obey_erasures()?;
        store.limit_unflushed(usize::MAX);
        let head = store.reader().head();
        let last = copy.checkpoint();
        if last.size() <= head.size {
            return Ok(());
        }
        if head.size > TreeSize::EMPTY && !copy.extends(head.size, &head.root) {
            return Err(refused("it does not continue this node's log"));
        }
        // A successor's log ends with the change that admitted it, until it takes an entry.
        let ends_epoch = history.steps().last().is_some_and(|step| step.size == last.size());
        if stamp_of(last)?.epoch != history.epoch().0 && !ends_epoch {
            return Err(refused(
                "it is of another epoch than the council's history: name a newer one with --council",
            ));
        }

        let registry = state
            .map_or_else(|| history.genesis().registry(), |state| Ok(state.registry))
            .map_err(refused)?;
        let mut import = Import {
            store,
            registry,
            history,
            size: head.size.value(),
            sequence: head.sequence.unwrap_or(0),
        };

        let first_undecided = batches.first_undecided.unwrap_or(last.size().value());
        let mut bounds = Bounds::of_entries(copy, first_undecided)?;
        let mut certified = BTreeMap::new();
        for note in notes {
            let known = Checkpoint::parse(note.text()).map_err(refused)?;
            if first_undecided < known.size().value()
                && known.size() <= last.size()
                && copy.extends(known.size(), known.root())
            {
                let stamp = stamp_of(&known)?;
                bounds.add(stamp.sequence, known.size().value(), stamp.time);
                certified.insert(known.size(), note.to_string());
            }
        }

        let mut entries = entries_from(copy, import.size);
        for batch in batches.read().map_err(refused)? {
            if batch.sequence > import.sequence + 1 {
                import.append_guessed(&mut entries, bounds.take_before(&batch))?;
            }
            import.append_stored(&mut entries, &batch)?;
            // A batch keeps its own checkpoint, since a copy's may have been cosigned again much later.
            if batch.checkpoint.is_some() {
                certified.remove(&import.store.reader().head().size);
            }
        }
        import.append_guessed(&mut entries, bounds)?;
        import.conclude(last, certified)
    }
}

/// The entries of a copy that are still to be appended.
type Entries<'a> = dyn Iterator<Item = Result<Vec<u8>, DataError>> + 'a;

impl Import<'_> {
    /// Appends a batch exactly as it was executed.
    fn append_stored(&mut self, entries: &mut Entries<'_>, batch: &StoredBatch) -> Result<(), DataError> {
        self.flush_if_due()?;

        let own = (self.size..batch.end).zip(entries).map(|(_, entry)| entry);
        let record = BASE64.decode(batch.record.as_bytes()).map_err(refused)?;
        self.append(own.collect::<Result<_, _>>()?, UnixMillis(batch.time), record)?;
        if let Some(note) = &batch.checkpoint {
            let reader = self.store.reader();
            reader.put_checkpoint(reader.head().size, note)?;
        }
        Ok(())
    }

    /// Appends batches without decisions, up to the last of some bounds.
    fn append_guessed(&mut self, entries: &mut Entries<'_>, bounds: Bounds) -> Result<(), DataError> {
        for (last, (size, time)) in bounds.0 {
            while self.sequence < last {
                self.flush_if_due()?;

                let later = (last - self.sequence - 1).saturating_mul(BATCH_ENTRIES);
                let batch =
                    (self.size..size.saturating_sub(later)).zip(&mut *entries).map(|(_, entry)| entry);
                self.append(batch.collect::<Result<_, _>>()?, time, Vec::new())?;
            }
        }
        Ok(())
    }

    fn append(&mut self, entries: Vec<Vec<u8>>, time: UnixMillis, record: Vec<u8>) -> Result<(), DataError> {
        self.sequence += 1;
        for entry in entries.iter().filter(|entry| registry_input(entry).is_some()) {
            fold(&mut self.registry, self.history, &mut Sequence(self.sequence), entry)
                .ok_or_else(|| refused("the registry refuses one of its operations"))?;
        }
        let time = time.max(UnixMillis(self.registry.time().0));
        self.registry.advance(OrderedTime(time.0)).map_err(refused)?;

        let entries = entries.into_iter().map(LogEntry::stored).collect::<Result<_, _>>()?;
        let head =
            self.store.append(Batch { sequence: self.sequence, time, record: record.into(), entries })?;
        self.size = head.size.value();
        Ok(())
    }

    /// Compares the result with the copy's checkpoint, and stores it.
    fn conclude(mut self, last: &Checkpoint, certified: BTreeMap<TreeSize, String>) -> Result<(), DataError> {
        let reader = self.store.reader();
        if reader.head().root != *last.root() || self.stamp() != stamp_of(last)? {
            return Err(refused("its entries don't lead to the root and the registry in its checkpoint"));
        }
        for (size, note) in certified {
            reader.put_checkpoint(size, &note)?;
        }
        self.flush()
    }

    fn stamp(&mut self) -> BatchStamp {
        let time = UnixMillis(self.registry.time().0);
        BatchStamp {
            epoch: self.history.epoch_at(self.store.reader().head().size).0,
            sequence: self.sequence,
            time,
            registry: self.registry.settle(),
        }
    }

    fn flush_if_due(&mut self) -> Result<(), DataError> {
        let is_due = self.sequence % FLUSH_SEQUENCES == FLUSH_SEQUENCES - 1;
        if is_due || self.store.reader().unflushed_bytes() >= FLUSH_BYTES { self.flush() } else { Ok(()) }
    }

    fn flush(&mut self) -> Result<(), DataError> {
        let position = Position::rebuilt(self.history, self.stamp());
        let stored = StateToStore::new(&position, &self.registry, 0, None);
        if let Some(plan) = self.store.plan_flush(stored.state, stored.snapshot.map(Into::into))? {
            plan.write()?;
        }
        Ok(())
    }
}

fn entries_from(copy: &dyn LogCopy, first: u64) -> impl Iterator<Item = Result<Vec<u8>, DataError>> {
    let width = TILE_WIDTH as u64;
    (first / width..copy.checkpoint().size().value().div_ceil(width)).flat_map(move |bundle| {
        match copy.entries(bundle) {
            Ok(entries) => {
                let wanted = (bundle * width..).zip(entries).filter(|(index, _)| *index >= first);
                wanted.map(|(_, entry)| Ok(entry)).collect()
            }
            Err(reason) => vec![Err(refused(reason))],
        }
    })
}

/// Decodes an ordered time, or an entry that is always in a batch with one.
fn registry_input(entry: &[u8]) -> Option<Entry> {
    let decoded = (!is_attestation(entry)).then(|| Entry::decode(entry))?.ok()?;
    matches!(decoded, Entry::OrderedTime(_) | Entry::RegistryOperation(_) | Entry::Refused(_))
        .then_some(decoded)
}

fn stamp_of(checkpoint: &Checkpoint) -> Result<BatchStamp, DataError> {
    BatchStamp::of(checkpoint)
        .map_err(refused)?
        .ok_or_else(|| refused("a checkpoint lacks the time of its batch"))
}

fn refused(reason: impl Display) -> DataError {
    DataError::Refused(format!("a copy of the log can't be used: {reason}"))
}
