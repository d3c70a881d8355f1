//! The copy that a node's `[publish]` names, as a source for its restore.

use std::{
    cell::{OnceCell, RefCell},
    cmp::Ordering,
    collections::BTreeSet,
    ops::Range,
    rc::Rc,
};

use jurat_client::without_passwords;
use jurat_config::{Config, Withheld};
use jurat_council::{CouncilHistory, EpochStep, MAX_HISTORY_BYTES};
use jurat_log::{
    BatchStamp, Checkpoint, Entry, LeafIndex, MAX_NOTE_BYTES, Note, Redaction, TILE_WIDTH, TileCoord,
    TileKind, TreeSize, UnixMillis,
    redaction::{Cause, redacted_path},
};

use super::{
    LogFiles, ReadFailure,
    dates::signed_time,
    files::{BUNDLES_AT_ONCE, Folder, MAX_BUNDLE_BYTES, is_hash_tile, latest, redactions},
    fragments::{is_item_of, legible_items},
    opened::OpenedCopy,
};
use crate::{
    batches::survivors::decided_history,
    publisher::{BucketReader, LIST},
    recovery::certified_checkpoint,
};

/// A node's published copy.
pub struct Published {
    /// The directory or URL, for messages.
    pub(super) name: String,
    files: Result<Box<dyn LogFiles>, ReadFailure>,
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
        let files: Result<Box<dyn LogFiles>, _> = match BucketReader::of(config) {
            Ok(Some(bucket)) => Ok(Box::new(bucket)),
            Ok(None) => Folder::at(to).map(|folder| Box::new(folder) as _),
            Err(error) => Err(ReadFailure::Unreadable(error.to_string())),
        };
        Some(Self::new(without_passwords(&to.to_string_lossy()), files))
    }

    pub(crate) fn new(name: String, files: Result<Box<dyn LogFiles>, ReadFailure>) -> Rc<Self> {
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

    /// Returns the latest signed time in a copy whose log has this `end`.
    pub(super) fn last_written(&self, end: &Checkpoint, history: &CouncilHistory) -> Option<UnixMillis> {
        let cosigned = self.certified(history).and_then(|(note, _)| signed_time(&note, history));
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
                // The backup may have the entries of a damaged bundle, so its legible stand-ins count. Their places name
                // their entries, since a flipped bit in an index would name another.
                for (index, item) in legible_items(bundle.index(), content.as_deref().unwrap_or_default()) {
                    let (Some(stand_in), Ok(index)) = (Redaction::decode(item), LeafIndex::new(index)) else {
                        continue;
                    };
                    let is_erased = stand_in.decision().is_some_and(|decision| size.contains(decision));
                    if !is_erased && let Cause::Withheld(reason) = stand_in.unproven().cause {
                        withheld.0.insert(index, reason);
                    }
                }
            }
        }
        Ok(withheld)
    }

    /// Returns the entries of which neither the list nor a sound bundle says whether they are withheld. Call it after
    /// [`withheld_in`](Self::withheld_in), which finds out which bundles have stand-ins.
    pub(super) fn unknown_withholdings(&self, log: &OpenedCopy) -> Vec<Range<u64>> {
        if self.has_list() {
            return Vec::new();
        }
        let content = |path: String| self.get(&path, MAX_BUNDLE_BYTES).ok().flatten().unwrap_or_default();
        let is_sound = |bundle: TileCoord, content: &[u8]| {
            let leaves = log.leaves(bundle.index()).unwrap_or_default();
            let items = legible_items(bundle.index(), content).zip(&leaves);
            items.filter(|((index, item), leaf)| is_item_of(item, *index, leaf)).count() == bundle.width()
        };
        let redacted =
            TileCoord::entry_tiles(log.size()).filter(|bundle| !self.is_missing(&redacted_path(*bundle)));
        let is_known = |bundle: TileCoord| {
            let stand_ins = content(redacted_path(bundle));
            // A losing clone may have left its version beside a sound bundle. If all its items decode, no withholding is lost.
            let is_item = |item: &[u8]| Redaction::decode(item).is_some() || Entry::decode(item).is_ok();
            let items = legible_items(bundle.index(), &stand_ins).filter(|(_, item)| is_item(item));
            is_sound(bundle, &stand_ins)
                || (items.count() == bundle.width() && is_sound(bundle, &content(bundle.path())))
        };
        redacted.filter(|bundle| !is_known(*bundle)).map(entries_of).collect()
    }

    /// Like [`unknown_withholdings`](Self::unknown_withholdings), for those of some requested bundles that this copy of
    /// a size has in neither form.
    pub(super) fn vanished_withholdings(
        &self,
        size: TreeSize,
        numbers: impl Iterator<Item = u64>,
    ) -> Vec<Range<u64>> {
        let is_gone =
            |bundle: &TileCoord| self.is_missing(&bundle.path()) && self.is_missing(&redacted_path(*bundle));
        let bundles = numbers.filter_map(|number| TileCoord::in_tree(TileKind::Entries, number, size));
        let gone: Vec<_> = bundles.filter(is_gone).map(entries_of).collect();
        if gone.is_empty() || self.has_list() { Vec::new() } else { gone }
    }

    /// Returns true if the copy has a sound list of redactions. It has none before its first redaction.
    fn has_list(&self) -> bool {
        redactions(self).is_ok() && !self.is_missing(LIST)
    }

    fn is_missing(&self, path: &str) -> bool {
        self.missing.borrow().contains(path)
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

fn entries_of(bundle: TileCoord) -> Range<u64> {
    let first = bundle.index() * TILE_WIDTH as u64;
    first..first + bundle.width() as u64
}

impl LogFiles for Published {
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
    use jurat_log::{Entry, PrivateCommitment, Tombstone, push_entry};

    use super::*;

    /// A copy with one file, which counts the round trips to it.
    struct Counting {
        file: (String, Vec<u8>),
        round_trips: Rc<Cell<usize>>,
    }

    impl LogFiles for Counting {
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
