//! The sources of a restore: receipts, checkpoints, mirrors, backups and its published copy.

use std::{cell::Cell, collections::BTreeMap, path::Path, rc::Rc};

use jurat_api::counts;
use jurat_config::{Config, Restored, Withheld};
use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_log::{Checkpoint, LeafIndex, MAX_NOTE_BYTES, Note, TreeSize, leaf_hash};

use super::{
    LogFiles, Published, ReadFailure, Warn,
    files::{Folder, Pool, latest},
    hashes::{Leaves, SpareTree},
    lost_checkpoint::{self, Replacement},
    opened::OpenedCopy,
};
use crate::{
    batches::{BatchFile, survivors::LastCheckpoint},
    comparison::{Branch, Relation, compare},
    recovery::{OfflineRecovery, certified_checkpoint},
};

/// Checkpoints that the council has certified, and the copies of the log that some of them came with.
#[derive(Default)]
pub struct RestoreSources {
    /// The checkpoints that the restored log must contain.
    pub checkpoints: Vec<Checkpoint>,
    pub(super) notes: Vec<Note>,
    pub(super) copies: Vec<OpenedCopy>,
    /// The batches of those copies that are backups, each with its checkpoint.
    pub(super) batches: Vec<(Checkpoint, BatchFile)>,
    /// The other copies, which may have published batches and a list of redactions.
    pub(super) other_copies: Vec<Rc<dyn LogFiles>>,
    /// The entries in the receipts, by leaf hash.
    pub(super) entries: BTreeMap<Digest, Vec<u8>>,
    /// The leaf hashes of those entries.
    leaves: Leaves,
    /// The withheld lists of other backups.
    pub(super) lists: Vec<BackupList>,
    /// The files of all copies, including those that are too incomplete to be opened alone.
    pub(super) pool: Pool,
    /// The last checkpoint of the published copy.
    pub(super) published_end: Option<Checkpoint>,
    /// The size at which the published copy was opened, if it has no checkpoint and shows signs of later entries.
    pub(super) uncertain_end: Option<TreeSize>,
    /// True if the published copy's decisions end with a damaged line, which may have had a later checkpoint.
    pub(super) has_damaged_end: bool,
    /// True if the node's own data contradicts its published copy.
    pub(super) abandons_own_log: Rc<Cell<bool>>,
    /// True if the pool has the node's own tiles.
    has_own_tiles: bool,
}

/// The withheld list of a backup.
pub(super) struct BackupList {
    pub(super) withheld: Withheld,
    /// The number of entries in the backup.
    size: u64,
    /// The time of the backup in RFC 3339, if its mark has one.
    time: Option<String>,
}

impl BackupList {
    /// Returns true if this list is known to be older than the backup with a size and a mark.
    pub(super) fn is_older_than(&self, size: u64, mark: &Restored) -> bool {
        self.size < size || (self.size == size && self.time.as_ref().is_some_and(|time| *time < mark.time))
    }
}

/// The tiles in a node's data. A restore that abandons them moves them away first, so its plan must not rely on them.
struct OwnTiles {
    folder: Folder,
    is_abandoned: Rc<Cell<bool>>,
}

impl LogFiles for OwnTiles {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
        if self.is_abandoned.get() { Ok(None) } else { self.folder.get(path, limit) }
    }
}

impl RestoreSources {
    /// Adds a checkpoint, which the council must have certified.
    pub fn add_note(&mut self, note: Note, history: &CouncilHistory) -> Result<Checkpoint, ReadFailure> {
        let checkpoint = verify(&note, history)?;
        self.checkpoints.push(checkpoint.clone());
        self.notes.push(note);
        Ok(checkpoint)
    }

    /// Adds a single entry, such as that in a receipt. It takes the place of a stand-in or a damaged entry with its hash.
    pub fn add_entry(&mut self, index: LeafIndex, entry: Vec<u8>) {
        let leaf = leaf_hash(&entry);
        self.leaves.insert(index.value(), leaf);
        self.entries.insert(leaf, entry);
    }

    /// Prepares the tree of a checkpoint from the sources so far.
    fn spare_tree(&self, checkpoint: &Checkpoint) -> Rc<SpareTree> {
        SpareTree::new(&self.pool, &self.leaves, checkpoint)
    }

    /// Adds the tiles and the withheld list of another backup, which has these settings.
    pub fn add_other_backup(
        &mut self,
        config: &Config,
        tiles: &Path,
        history: &CouncilHistory,
        warn: Warn<'_>,
    ) -> Result<(), ReadFailure> {
        let withheld = Withheld::read(&Withheld::path(config))
            .map_err(|error| ReadFailure::Unreadable(error.to_string()))?;
        let size = self.add_backup(tiles, history, warn)?.size().value();
        let time = Restored::of(config).map(|mark| mark.time).filter(|time| !time.is_empty());
        self.lists.push(BackupList { withheld, size, time });
        Ok(())
    }

    /// Adds a log that shows the checkpoint in a note. It is a backup if its file of `batches` exists.
    pub fn add_log(
        &mut self,
        files: Rc<dyn LogFiles>,
        note: Note,
        batches: BatchFile,
        history: &CouncilHistory,
    ) -> Result<(), ReadFailure> {
        self.pool.0.push(files.clone());
        let checkpoint = self.add_note(note, history)?;
        // Another copy may have the tiles that this one lacks.
        let copy = OpenedCopy::new(files.clone(), self.spare_tree(&checkpoint)).ok();
        if batches.0.is_file() {
            self.batches.push((checkpoint, batches));
        } else {
            self.add_source(files, &checkpoint, history);
        }
        self.copies.extend(copy);
        Ok(())
    }

    /// Adds a directory of tiles.
    pub(super) fn add_folder(&mut self, tiles: &Path, history: &CouncilHistory) -> Result<(), ReadFailure> {
        let files = Rc::new(Folder::at(tiles)?);
        let note = latest(&*files).inspect_err(|_| self.pool.0.push(files.clone()))?;
        self.add_log(files, note, BatchFile::beside(tiles), history)
    }

    /// Lets the node's own tiles, and those that it has set aside, supply the files that other sources lack.
    pub(super) fn pool_own_tiles(&mut self, config: &Config) -> Result<(), ReadFailure> {
        if std::mem::replace(&mut self.has_own_tiles, true) {
            return Ok(());
        }
        let current = config.data.join("log");
        if current.exists() {
            let is_abandoned = self.abandons_own_log.clone();
            self.pool.0.push(Rc::new(OwnTiles { folder: Folder::at(&current)?, is_abandoned }));
        }
        for tiles in OfflineRecovery::logs_aside(config) {
            self.pool.0.push(Rc::new(Folder::at(&tiles)?));
        }
        Ok(())
    }

    /// Adds the tiles of a backup, and returns the checkpoint that the log must reach.
    pub fn add_backup(
        &mut self,
        tiles: &Path,
        history: &CouncilHistory,
        warn: Warn<'_>,
    ) -> Result<Checkpoint, ReadFailure> {
        let files = Rc::new(Folder::at(tiles)?);
        let batches = BatchFile::beside(tiles);
        let note = match certified_note(&*files, history) {
            Ok(note) => note,
            Err(failure) => {
                match lost_checkpoint::replace(
                    &*files,
                    &LastCheckpoint::in_backup(&batches),
                    &self.notes,
                    history,
                )? {
                    Some(Replacement::Whole(note)) => {
                        warn(&format!(
                            "{}: the checkpoint is missing or damaged; using a sound copy of it",
                            tiles.display()
                        ));
                        note
                    }
                    Some(Replacement::Short(_, size)) => {
                        return Err(ReadFailure::Invalid(format!(
                            "the backup's checkpoint is missing or damaged, and its file 'batches' has none beyond {}, \
                             although the backup seems to have more: use another backup",
                            counts::entries(size)
                        )));
                    }
                    None => return Err(failure),
                }
            }
        };
        let checkpoint = verify(&note, history)?;
        self.add_log(files, note, batches, history)?;
        Ok(checkpoint)
    }

    /// Adds the intact files and batches of a backup that doesn't show where it ends. Returns the size of its last batch
    /// that is certified. The caller has to check that the log reaches [its end](Self::covers_backup).
    pub(super) fn add_damaged_backup(
        &mut self,
        tiles: &Path,
        history: &CouncilHistory,
    ) -> Result<u64, ReadFailure> {
        let (files, batches) = (Rc::new(Folder::at(tiles)?), BatchFile::beside(tiles));
        match LastCheckpoint::in_backup(&batches)
            .note()
            .and_then(|note| Some((verify(&note, history).ok()?, note)))
        {
            Some((last, note)) => self.add_log(files, note, batches, history).map(|()| last.size().value()),
            None => {
                self.pool.0.push(files);
                Ok(0)
            }
        }
    }

    /// Returns true if a backup shows no sign of an entry beyond a log of this size.
    pub(super) fn covers_backup(size: u64, tiles: &Path) -> Result<bool, ReadFailure> {
        let (files, size) = (Folder::at(tiles)?, TreeSize::new(size).unwrap_or(TreeSize::MAX));
        let shown = latest(&files).ok().and_then(|note| Checkpoint::parse(note.text()).ok());
        Ok(shown.is_none_or(|shown| shown.size() <= size)
            && !lost_checkpoint::has_bundle_beyond(&files, size)?)
    }

    /// Like [`add_folder`](Self::add_folder), for tiles that the node itself has left, if any. They may be damaged.
    pub(super) fn add_own(&mut self, tiles: &Path, history: &CouncilHistory, warn: Warn<'_>) {
        if tiles.exists()
            && let Err(failure) = self.add_folder(tiles, history)
        {
            warn(&format!("{}: {failure}", tiles.display()));
        }
    }

    /// Adds only the checkpoints in a node's data. An ordinary rejoin may have set its log aside before a disaster was known.
    pub fn add_own_checkpoints(&mut self, config: &Config, history: &CouncilHistory, warn: Warn<'_>) {
        for tiles in OfflineRecovery::logs_aside(config).into_iter().chain([config.data.join("log")]) {
            self.add_own_checkpoint(&tiles, history, warn);
        }
    }

    /// Adds only the checkpoint of a directory of tiles that the node itself has left, if it has one.
    pub(super) fn add_own_checkpoint(&mut self, tiles: &Path, history: &CouncilHistory, warn: Warn<'_>) {
        let file = tiles.join("checkpoint");
        if file.exists()
            && let Err(failure) = Folder::at(tiles).and_then(|files| self.add_note(latest(&files)?, history))
        {
            warn(&format!("{}: {failure}", file.display()));
        }
    }

    /// Adds only the decisions of the node's published copy, for a node that still has its tiles.
    pub(super) fn add_decisions_of(&mut self, copy: Rc<Published>) {
        self.other_copies.push(copy);
    }

    /// Adds the node's published copy, and returns its log if it has one.
    pub(super) fn add_published(
        &mut self,
        copy: &Rc<Published>,
        history: &CouncilHistory,
    ) -> Result<Option<&OpenedCopy>, ReadFailure> {
        let Some(note) = self.published_note(copy, history)? else { return Ok(None) };
        let mut end = self.add_note(note, history)?;
        let decided = last_decided(&**copy, Some(&end));
        self.has_damaged_end = decided.precedes_damage;
        // The decisions are the commit record, so the log must reach them.
        if let Some((note, _)) = if_later(&decided, &end, history) {
            end = self.add_note(note, history)?;
        }

        self.pool.0.push(copy.clone());
        self.other_copies.push(copy.clone());
        let spare = self.spare_tree(&end);
        let log = OpenedCopy::new(copy.clone(), spare.clone())
            .or_else(|failure| OpenedCopy::pooled(&self.pool, spare).next().ok_or(failure))?;
        self.copies.push(log);
        self.published_end = Some(end);
        Ok(self.copies.last())
    }

    /// Returns the checkpoint of the published copy or its replacement, or `None` if the copy has no log.
    fn published_note(
        &mut self,
        copy: &Published,
        history: &CouncilHistory,
    ) -> Result<Option<Note>, ReadFailure> {
        let failure = match certified_note(copy, history) {
            Ok(note) => return Ok(Some(note)),
            Err(failure) => failure,
        };
        let mut decided = last_decided(copy, self.batches.last().map(|(end, _)| end));
        if decided.note().is_none() {
            decided = last_decided(copy, None);
        }
        let has_file = copy.get("checkpoint", MAX_NOTE_BYTES)?.is_some();
        match lost_checkpoint::replace(copy, &decided, &self.notes, history)? {
            Some(Replacement::Whole(note)) => Ok(Some(note)),
            Some(Replacement::Short(_, size)) if has_file => Err(ReadFailure::Invalid(format!(
                "its file 'checkpoint' is damaged, and its decisions have none beyond {}, although the copy seems to \
                 have more. The log's latest receipt in --reach would replace it",
                counts::entries(size)
            ))),
            // A node that died in its first round leaves the same files, so the operator decides.
            Some(Replacement::Short(note, size)) => {
                self.uncertain_end = Some(size);
                Ok(Some(note))
            }
            None if has_file || decided.note().is_some() => Err(failure),
            None => Ok(None),
        }
    }

    /// Adds the log at the largest known checkpoint, with each file from any copy that has it.
    pub(super) fn add_pooled(&mut self) {
        let known = self.notes.iter().filter_map(|note| Checkpoint::parse(note.text()).ok());
        if let Some(largest) = known.max_by_key(Checkpoint::size) {
            self.copies.extend(OpenedCopy::pooled(&self.pool, self.spare_tree(&largest)));
        }
    }

    /// Adds a copy's decisions. They are stored after their tiles and before the checkpoint, so a solo node that died
    /// while it published may have left more entries than `shown`.
    fn add_source(&mut self, files: Rc<dyn LogFiles>, shown: &Checkpoint, history: &CouncilHistory) {
        if history.council().size() == 1
            && let Some((note, later)) = if_later(&last_decided(&*files, Some(shown)), shown, history)
            && let Ok(log) = OpenedCopy::new(files.clone(), self.spare_tree(&later))
            && log.has(shown)
        {
            self.notes.push(note);
            self.copies.push(log);
        }
        self.other_copies.push(files);
    }

    /// Returns true if one source has a checkpoint that the log of another rules out.
    pub(super) fn have_forked(&self) -> bool {
        self.copies.iter().any(|copy| {
            self.checkpoints.iter().any(|known| {
                let known = Branch::of_checkpoint(known, copy.size());
                compare(&known, Some(&copy.branch(known.size))) == Relation::Forked
            })
        })
    }
}

fn verify(note: &Note, history: &CouncilHistory) -> Result<Checkpoint, ReadFailure> {
    let uncertified =
        "this council has not certified the checkpoint; if members have changed, name a newer history";
    certified_checkpoint(note, history).ok_or_else(|| ReadFailure::Invalid(uncertified.into()))
}

/// Returns the checkpoint that some files show, which the council must have certified.
fn certified_note(files: &dyn LogFiles, history: &CouncilHistory) -> Result<Note, ReadFailure> {
    let note = latest(files)?;
    verify(&note, history).map(|_| note)
}

/// Searches a copy's decisions for their last checkpoint.
fn last_decided(files: &dyn LogFiles, from: Option<&Checkpoint>) -> LastCheckpoint {
    LastCheckpoint::in_copy(from, |path, limit| files.get(path, limit).ok()?)
}

/// Returns the last checkpoint of a copy's decisions, if it is certified and larger than the one that the copy shows.
fn if_later(
    decided: &LastCheckpoint,
    shown: &Checkpoint,
    history: &CouncilHistory,
) -> Option<(Note, Checkpoint)> {
    let note = decided.note()?;
    let later = certified_checkpoint(&note, history).filter(|later| later.size() > shown.size())?;
    Some((note, later))
}
