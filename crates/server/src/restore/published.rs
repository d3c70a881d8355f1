//! The copy that a node's `[publish]` names, as a source for its restore.

use std::{
    cell::{OnceCell, RefCell},
    cmp::Ordering,
    collections::BTreeSet,
    rc::Rc,
};

use jurat_client::internal::without_passwords;
use jurat_log::{
    BatchStamp, Checkpoint, MAX_NOTE_BYTES, Note, TileCoord, TreeSize, UnixMillis,
    internal::{Cause, Redaction, redacted_path},
    split_bundle,
};
use jurat_member::{CouncilHistory, EpochStep, MAX_HISTORY_BYTES};

use super::{
    Files, ReadFailure,
    files::{BUNDLES_AT_ONCE, Folder, MAX_BUNDLE_BYTES, is_hash_tile, latest},
};
use crate::{
    Config, batches::decided_history, publisher::BucketReader, redactions::Withheld,
    salvage::certified_checkpoint,
};

/// A node's published copy.
pub struct Published {
    /// The directory or URL, for messages.
    pub(super) name: String,
    files: Result<Box<dyn Files>, ReadFailure>,
    /// The first error. An outage must not pass for missing files, or the log would give up what they hold.
    failure: OnceCell<ReadFailure>,
    /// The first error for a tile of hashes, which matters only if the tile can't be computed.
    hash_failure: OnceCell<ReadFailure>,
    /// The files that were requested and not found.
    missing: RefCell<BTreeSet<String>>,
}

impl Published {
    /// Returns `None` if the node doesn't publish.
    pub fn of(config: &Config) -> Option<Rc<Self>> {
        let to = &config.publish.as_ref()?.to;
        let files: Result<Box<dyn Files>, _> = match BucketReader::of(config) {
            Ok(Some(bucket)) => Ok(Box::new(bucket)),
            Ok(None) => Folder::at(to).map(|folder| Box::new(folder) as _),
            Err(error) => Err(ReadFailure::Unreadable(error.to_string())),
        };
        Some(Self::new(without_passwords(&to.to_string_lossy()), files))
    }

    pub(crate) fn new(name: String, files: Result<Box<dyn Files>, ReadFailure>) -> Rc<Self> {
        Rc::new(Self {
            name,
            files,
            failure: OnceCell::new(),
            hash_failure: OnceCell::new(),
            missing: RefCell::default(),
        })
    }

    /// Returns the council's history, if the copy has a valid one.
    pub fn history(&self) -> Option<CouncilHistory> {
        let get = |path: &str, limit| self.get(path, limit).ok()?;
        let shown =
            get("api/v1/council", MAX_HISTORY_BYTES).and_then(|json| CouncilHistory::from_json(&json).ok());
        let checkpoint = self.checkpoint();
        // The node may have died after it stored the last decision of an epoch.
        decided_history(checkpoint.as_ref(), get).into_iter().chain(shown).max_by_key(CouncilHistory::epoch)
    }

    /// Returns the checkpoint that the copy shows, unverified.
    fn checkpoint(&self) -> Option<Checkpoint> {
        let note = Note::parse(&self.get("checkpoint", MAX_NOTE_BYTES).ok()??).ok()?;
        Checkpoint::parse(note.text()).ok()
    }

    /// Returns the checkpoint that the copy shows, unless it is missing or the council has not certified it.
    pub(super) fn certified(&self, history: &CouncilHistory) -> Option<(Note, Checkpoint)> {
        let note = latest(self).ok()?;
        let checkpoint = certified_checkpoint(&note, history)?;
        Some((note, checkpoint))
    }

    /// Returns true if the copy has a file in the place of its checkpoint that the council has not certified.
    pub(super) fn has_damaged_checkpoint(&self, history: &CouncilHistory) -> bool {
        self.certified(history).is_none() && matches!(self.get("checkpoint", MAX_NOTE_BYTES), Ok(Some(_)))
    }

    /// Returns the latest signed time in a copy whose log has this `end`. An idle node keeps renewing its cosignature there.
    pub(super) fn last_written(&self, end: &Checkpoint, history: &CouncilHistory) -> Option<UnixMillis> {
        let cosigned = self.certified(history).and_then(|(note, shown)| {
            let keys = history.members_of(history.epoch_at(shown.size())).map(|seat| &seat.member.cosign);
            let seconds = note.verify(keys).ok()?.iter().filter_map(|signature| signature.time).max()?;
            Some(UnixMillis(seconds.value().saturating_mul(1_000)))
        });
        cosigned.max(BatchStamp::of(end).ok().flatten().map(|stamp| stamp.time))
    }

    /// Compares the copy's end with a change of the council. A missing or unreadable copy ends before it.
    pub(super) fn compare_end(&self, step: &EpochStep) -> Ordering {
        if self.checkpoint().is_some_and(|shown| shown.size() > step.size) {
            return Ordering::Greater;
        }
        let last_change = self.history().and_then(|history| history.steps().last().map(|last| last.size));
        last_change.cmp(&Some(step.size))
    }

    /// Says why this copy can't be used.
    pub fn unusable(&self, failure: &ReadFailure) -> String {
        format!("the published copy in {} can't be used: {failure}", self.name)
    }

    /// Returns the entries that the bundles of this copy withhold, up to a size. Its list may be lost, or behind them.
    pub(super) fn withheld_in(&self, size: TreeSize) -> Result<Withheld, ReadFailure> {
        let mut withheld = Withheld::default();
        let bundles: Vec<_> = TileCoord::entry_tiles(size).collect();
        for bundles in bundles.chunks(BUNDLES_AT_ONCE) {
            let paths: Vec<_> = bundles.iter().copied().map(redacted_path).collect();
            for (bundle, content) in bundles.iter().zip(self.get_all(&paths, MAX_BUNDLE_BYTES)?) {
                // The backup may have the entries of a damaged bundle, and the list its withholdings.
                let items = split_bundle(*bundle, content.as_deref().unwrap_or_default()).unwrap_or_default();
                for stand_in in items.iter().filter_map(|item| Redaction::decode(item)) {
                    let is_erased = stand_in.decision().is_some_and(|decision| size.contains(decision));
                    let index = stand_in.tombstone.index;
                    if !is_erased && let Cause::Withheld(reason) = stand_in.unproven().cause {
                        withheld.0.insert(index, reason);
                    }
                }
            }
        }
        Ok(withheld)
    }

    /// Returns true if the copy was found to lack a tile of its own size. The node only appends, so it won't replace that.
    pub(super) fn is_incomplete(&self, size: TreeSize, minimum: TreeSize) -> bool {
        let missing = self.missing.borrow();
        let bundles = TileCoord::entry_tiles(size).filter(|bundle| missing.contains(&redacted_path(*bundle)));
        TileCoord::tree_tiles(size)
            .chain(bundles)
            .any(|tile| !tile.may_be_pruned(minimum) && missing.contains(&tile.path()))
    }

    /// Records that the copy is unusable, unless there is an earlier reason.
    pub(super) fn fail(&self, failure: ReadFailure) {
        self.failure.get_or_init(|| failure);
    }

    /// Records that the copy is unusable if one of its tiles of hashes could not be read.
    pub(super) fn require_hashes(&self) {
        if let Some(failure) = self.hash_failure.get() {
            self.fail(failure.clone());
        }
    }

    /// Fails if any file so far could not be read.
    pub fn check(&self) -> Result<(), ReadFailure> {
        self.failure.get().cloned().map_or(Ok(()), Err)
    }
}

impl Files for Published {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
        self.check()?;
        let found = self.files.as_ref().map_err(Clone::clone).and_then(|files| files.get(path, limit));
        if matches!(found, Ok(None)) {
            self.missing.borrow_mut().insert(path.into());
        }
        let first = if is_hash_tile(path) { &self.hash_failure } else { &self.failure };
        found.inspect_err(|failure| drop(first.set(failure.clone())))
    }

    fn get_all(&self, paths: &[String], limit: usize) -> Result<Vec<Option<Vec<u8>>>, ReadFailure> {
        self.check()?;
        let found = self.files.as_ref().map_err(Clone::clone).and_then(|files| files.get_all(paths, limit));
        let found = found.inspect_err(|failure| self.fail(failure.clone()))?;
        let missing = paths.iter().zip(&found).filter(|(_, content)| content.is_none());
        self.missing.borrow_mut().extend(missing.map(|(path, _)| path.clone()));
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use jurat_crypto::Digest;
    use jurat_log::{Entry, LeafIndex, PrivateCommitment, TileKind, internal::Tombstone, push_entry};

    use super::*;

    /// A copy with one file, which counts the round trips to it.
    struct Counting {
        file: (String, Vec<u8>),
        round_trips: Rc<Cell<usize>>,
    }

    impl Files for Counting {
        fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
            Ok(self.get_all(&[path.into()], limit)?.pop().flatten())
        }

        fn get_all(&self, paths: &[String], _: usize) -> Result<Vec<Option<Vec<u8>>>, ReadFailure> {
            self.round_trips.update(|count| count + 1);
            Ok(paths.iter().map(|path| (*path == self.file.0).then(|| self.file.1.clone())).collect())
        }
    }

    #[test]
    fn a_withholding_in_any_old_bundle_is_found_with_few_round_trips() {
        let commitment = Digest::of(b"");
        let entry = Entry::PrivateCommitment(PrivateCommitment { commitment, tag: commitment }).encode();
        for number in [0, 15, 16, 200, 399] {
            let index = LeafIndex::new(number * 256 + 255).unwrap();
            let tombstone = Tombstone::of(index, &entry).unwrap();
            let stand_in = Redaction { tombstone, cause: Cause::Withheld("order".into()) }.encode();
            let mut bundle = Vec::new();
            for item in [&entry; 255].into_iter().chain([&stand_in]) {
                push_entry(&mut bundle, item).unwrap();
            }

            let path = redacted_path(TileCoord::new(TileKind::Entries, number, 256).unwrap());
            let round_trips = Rc::default();
            let files = Counting { file: (path, bundle), round_trips: Rc::clone(&round_trips) };
            let copy = Published::new("copy".into(), Ok(Box::new(files)));
            let withheld = copy.withheld_in(TreeSize::new(400 * 256).unwrap()).unwrap();
            assert_eq!(withheld, Withheld([(index, "order".into())].into()));
            assert_eq!(round_trips.get(), 25);
        }
    }
}
