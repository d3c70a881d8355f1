//! The copy that a node's `[publish]` names, as a source for its restoration.

use std::{
    cmp::Ordering,
    collections::BTreeSet,
    sync::{Arc, Mutex, OnceLock, PoisonError},
};

use jurat_client::internal::without_passwords;
use jurat_log::{
    Checkpoint, MAX_ENTRY_BYTES, MAX_NOTE_BYTES, Note, TILE_WIDTH, TileCoord, TreeSize,
    internal::{Cause, redacted_path},
    split_bundle,
};
use jurat_member::{CouncilHistory, EpochStep, MAX_HISTORY_BYTES};
use jurat_server::{
    Config,
    internal::{BucketReader, Withheld, decided_history},
};
use jurat_verify::{Location, Source};

use crate::{Failure, names, shared::log_source::OpenedLog};

/// Maximum size of a bundle, in bytes.
const MAX_BUNDLE_BYTES: usize = TILE_WIDTH * (2 + MAX_ENTRY_BYTES);

/// A node's published copy.
pub(crate) struct Published {
    /// The directory or URL, for messages.
    pub(crate) name: String,
    files: Result<Files, Failure>,
    /// The first error. An outage must not pass for missing files, or the log would give up what they hold.
    failure: OnceLock<Failure>,
    /// The files that were requested and not found.
    missing: Mutex<BTreeSet<String>>,
}

#[expect(clippy::large_enum_variant, reason = "a command has one")]
enum Files {
    Absent,
    Directory(Location),
    Bucket(BucketReader),
}

impl Published {
    /// Returns `None` if the node doesn't publish.
    pub(crate) fn of(config: &Config) -> Option<Arc<Self>> {
        let to = &config.publish.as_ref()?.to;
        let files = BucketReader::of(config).map_err(Failure::unreachable).and_then(|bucket| match bucket {
            Some(bucket) => Ok(Files::Bucket(bucket)),
            None if matches!(to.try_exists(), Ok(false)) => Ok(Files::Absent),
            None => Location::new(to).map(Files::Directory),
        });
        Some(Arc::new(Self {
            name: without_passwords(&names::shown(to)),
            files,
            failure: OnceLock::new(),
            missing: Mutex::default(),
        }))
    }

    /// Returns the council's history, if the copy has a valid one.
    pub(crate) fn history(&self) -> Option<CouncilHistory> {
        let get = |path: &str, limit| self.get(path, limit).ok()?;
        let shown =
            get("api/v1/council", MAX_HISTORY_BYTES).and_then(|json| CouncilHistory::from_json(&json).ok());
        let checkpoint = self.checkpoint();
        // The node may have died after it stored the last decision of an epoch.
        decided_history(checkpoint.as_ref(), get).into_iter().chain(shown).max_by_key(CouncilHistory::epoch)
    }

    /// Returns the checkpoint that the copy shows, unverified.
    pub(crate) fn checkpoint(&self) -> Option<Checkpoint> {
        let note = Note::parse(&self.get("checkpoint", MAX_NOTE_BYTES).ok()??).ok()?;
        Checkpoint::parse(note.text()).ok()
    }

    /// Compares the copy's end with a change of the council. A missing or unreadable copy ends before it.
    pub(crate) fn compare_end(&self, step: &EpochStep) -> Ordering {
        if self.checkpoint().is_some_and(|shown| shown.size() > step.size) {
            return Ordering::Greater;
        }
        let last_change = self.history().and_then(|history| history.steps().last().map(|last| last.size));
        last_change.cmp(&Some(step.size))
    }

    /// Says why this copy can't be used.
    pub(crate) fn unusable(&self, failure: &Failure) -> String {
        format!("the published copy in {} can't be used: {failure}", self.name)
    }

    /// Returns the entries that the bundles of this copy's log withhold. Its list may be lost, or behind them.
    pub(crate) fn withheld_in(&self, log: &OpenedLog) -> Result<Withheld, Failure> {
        let mut withheld = Withheld::default();
        for bundle in TileCoord::new_entry_tiles(TreeSize::EMPTY, log.size()) {
            let Some(content) = self.get(&redacted_path(bundle), MAX_BUNDLE_BYTES)? else { continue };
            // The backup may have the entries of a damaged bundle, and the list its withholdings.
            let items = split_bundle(bundle, &content).unwrap_or_default();
            for stand_in in items.iter().filter_map(|item| log.redaction(item)) {
                let is_erased = stand_in.decision().is_some_and(|decision| log.size().contains(decision));
                let index = stand_in.tombstone.index;
                if !is_erased && let Cause::Withheld(reason) = stand_in.unproven().cause {
                    withheld.0.insert(index, reason);
                }
            }
        }
        Ok(withheld)
    }

    /// Returns true if the copy was found to lack a tile of its own size. The node only appends, so it won't replace that.
    pub(crate) fn is_incomplete(&self, size: TreeSize, minimum: TreeSize) -> bool {
        let missing = self.missing.lock().unwrap_or_else(PoisonError::into_inner);
        let bundles = TileCoord::entry_tiles(size).filter(|bundle| missing.contains(&redacted_path(*bundle)));
        TileCoord::tree_tiles(size)
            .chain(bundles)
            .any(|tile| !tile.may_be_pruned(minimum) && missing.contains(&tile.path()))
    }

    /// Records that the copy is unusable, unless there is an earlier reason.
    pub(crate) fn fail(&self, failure: Failure) {
        self.failure.get_or_init(|| failure);
    }

    /// Fails if any file so far could not be read.
    pub(crate) fn check(&self) -> Result<(), Failure> {
        self.failure.get().cloned().map_or(Ok(()), Err)
    }
}

impl Source for Published {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        self.check()?;
        let found = match &self.files {
            Ok(Files::Absent) => Ok(None),
            Ok(Files::Directory(directory)) => directory.get(path, limit),
            Ok(Files::Bucket(bucket)) => bucket.get(path, limit).map_err(Failure::Unreachable),
            Err(failure) => Err(failure.clone()),
        };
        if matches!(found, Ok(None)) {
            self.missing.lock().unwrap_or_else(PoisonError::into_inner).insert(path.into());
        }
        found.map_err(|failure| self.failure.get_or_init(|| failure).clone())
    }
}
