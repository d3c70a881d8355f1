//! The published files of a log: its tiles, look-up files, the council's history and a page for readers.

use std::{collections::BTreeSet, sync::Arc};

use jurat_config::{Config, Withheld, WithheldFile};
use jurat_content::{PageSettings, PhotoLists};
use jurat_council::CouncilHistory;
use jurat_engine::{Cosigners, Replication, Unreplicated};
use jurat_log::{
    Checkpoint, Note, NoteText, Origin, SearchTerm, TileCoord, TileKind, TreeSize,
    lookup::{LOOKUP_RUN, LookupRun},
    redaction::redacted_path,
};
use jurat_store::{LogError, LogReader};
use tokio::sync::watch;

use super::{
    HISTORY, PAGE, STORED,
    decisions::OpenFile,
    destination::{File, PublishError, Writer},
    mode::Writers,
    photos::PhotoFiles,
    redaction_list::Rows,
    redactions::Applied,
};
use crate::{
    comparison::{Branch, Date, Relation, compare},
    recovery::certified_checkpoint,
};

/// Path and content of a file.
pub(super) type Page = (&'static str, Vec<u8>);

/// Maximum number of files that are stored together.
const FILES_AT_ONCE: usize = 64;
/// Size in bytes at which no further file is added to a group.
const BYTES_AT_ONCE: usize = 16 << 20;

pub(super) struct Source {
    pub(super) config: Config,
    pub(super) log: LogReader,
    /// Index of the first published entry.
    pub(super) minimum: TreeSize,
    pub(super) cosigners: Cosigners,
    /// The replication of a solo log; `None` on a follower, and in a council.
    pub(super) replication: Option<Arc<Replication>>,
    /// The signed data that waits for the present round.
    pub(super) unreplicated: Unreplicated,
    pub(super) open_decisions: OpenFile,
    pub(super) own_list: Arc<WithheldFile>,
    /// The entries that any node keeps from the place.
    pub(super) withheld: Withheld,
    /// The rows of those entries.
    pub(super) obeyed: Rows,
    /// The entries that this node itself has kept from the place at any time since the start.
    pub(super) once_withheld: BTreeSet<u64>,
    /// The redactions that the published bundles are known to have.
    pub(super) applied: Option<Applied>,
    pub(super) photos: PhotoFiles,
    /// Number of epochs covered by the published pages.
    pub(super) published_epochs: Option<usize>,
    /// The look-up files that were last inspected, with their run.
    pub(super) last_lookup: Option<(u64, Vec<File>)>,
}

/// Returns the size at which the run of the next entry is complete.
pub(super) fn end_of_run(size: TreeSize) -> TreeSize {
    TreeSize::new((size.value() / LOOKUP_RUN + 1) * LOOKUP_RUN).unwrap_or(TreeSize::MAX)
}

impl Source {
    /// Creates the source of the part of a log that is configured to be public.
    pub(super) fn new(
        config: &Config,
        log: LogReader,
        cosigners: Cosigners,
        photos: Arc<PhotoLists>,
    ) -> Self {
        Self {
            config: config.clone(),
            log,
            minimum: TreeSize::new(config.http.minimum_index).unwrap_or(TreeSize::MAX),
            cosigners,
            replication: None,
            unreplicated: Unreplicated::default(),
            open_decisions: OpenFile::default(),
            own_list: WithheldFile::of(config),
            withheld: Withheld::default(),
            obeyed: Rows::new(),
            once_withheld: BTreeSet::new(),
            applied: None,
            photos: PhotoFiles::new(photos),
            published_epochs: None,
            last_lookup: None,
        }
    }

    /// Returns the size of a place's checkpoint, if it belongs to this log.
    pub(super) fn shown(
        &self,
        note: Option<&[u8]>,
        origin: &Origin,
        writers: Writers,
    ) -> Result<TreeSize, PublishError> {
        let Some(note) = note else { return Ok(TreeSize::EMPTY) };
        let note = Note::parse(note).map_err(|_| PublishError::NotALog)?;
        let checkpoint = Checkpoint::parse(note.text()).map_err(|_| PublishError::NotALog)?;
        if checkpoint.origin() != origin {
            return Err(PublishError::OtherLog(checkpoint.origin().clone()));
        }
        if !self.has(&checkpoint, writers)? {
            return Err(PublishError::OtherHistory(checkpoint.size()));
        }
        Ok(checkpoint.size())
    }

    /// Reads the size up to which a long copy of this log has stored its tiles.
    pub(super) fn stored(
        &self,
        writer: &mut dyn Writer,
        origin: &Origin,
        writers: Writers,
    ) -> Result<Option<TreeSize>, PublishError> {
        Ok(writer.page(STORED)?.and_then(|text| {
            let checkpoint = Checkpoint::parse(&NoteText::new(String::from_utf8(text).ok()?).ok()?).ok()?;
            let is_ours = checkpoint.origin() == origin && self.has(&checkpoint, writers).ok()?;
            is_ours.then_some(checkpoint.size())
        }))
    }

    /// Records the size up to which a long copy has stored its tiles.
    pub(super) fn mark_stored(
        &self,
        writer: &mut dyn Writer,
        origin: &Origin,
        size: TreeSize,
    ) -> Result<(), PublishError> {
        let reached = Checkpoint::new(origin.clone(), size, self.log.root_at(size)?).to_text();
        writer.put_page(STORED, reached.as_str().into())
    }

    /// Compares this log with the one at a checkpoint. Dates count only for a synchronous writer.
    pub(super) fn relation(&self, checkpoint: &Checkpoint, writers: Writers) -> Result<Relation, LogError> {
        let mut node = Branch::of_log(&self.log, checkpoint.size())?;
        let copy = Branch::of_checkpoint(checkpoint, node.size);
        if writers == Writers::Synchronous && copy.date.is_some() {
            node.date = Date::in_log(&self.log, copy.size)?;
        }
        Ok(compare(&node, Some(&copy)))
    }

    /// Returns false if a checkpoint is known not to belong to this log.
    pub(super) fn has(&self, checkpoint: &Checkpoint, writers: Writers) -> Result<bool, LogError> {
        Ok(match self.relation(checkpoint, writers)? {
            Relation::Same | Relation::Ahead | Relation::Missing => true,
            // Nobody is ahead of a solo node, unless it has lost entries.
            Relation::Behind => writers == Writers::Many,
            Relation::Forked => false,
        })
    }

    /// Returns the checkpoint in a note, if this log's council has certified it.
    pub(super) fn certified(&self, note: &[u8]) -> Option<Checkpoint> {
        certified_checkpoint(&Note::parse(note).ok()?, &*self.history()?)
    }

    /// Copies the files that the log has at size `new` but not at size `old`. Both are in the same run.
    pub(super) fn copy(
        &self,
        writer: &mut dyn Writer,
        old: TreeSize,
        new: TreeSize,
        stop: &watch::Receiver<bool>,
    ) -> Result<(), PublishError> {
        let tiles = TileCoord::new_entry_tiles(old, new).chain(TileCoord::new_tree_tiles(old, new));
        self.in_groups(tiles, stop, |files| writer.put(files))?;
        if new.value().is_multiple_of(LOOKUP_RUN) && new > self.minimum {
            writer.put(self.lookup_files(new.value() / LOOKUP_RUN - 1)?)?;
        }
        Ok(())
    }

    /// Passes the public ones among some tiles to `store`, in groups that fit into memory.
    pub(super) fn in_groups(
        &self,
        tiles: impl Iterator<Item = TileCoord>,
        stop: &watch::Receiver<bool>,
        mut store: impl FnMut(Vec<File>) -> Result<(), PublishError>,
    ) -> Result<(), PublishError> {
        let (mut files, mut bytes) = (Vec::new(), 0);
        for coord in tiles.filter(|coord| !coord.may_be_pruned(self.minimum)) {
            let (path, content) = self.file(coord)?;
            bytes += content.len();
            files.push((path, content));
            if files.len() == FILES_AT_ONCE || bytes >= BYTES_AT_ONCE {
                if stop.has_changed().unwrap_or(true) {
                    return Err(PublishError::Stopped);
                }
                store(std::mem::take(&mut files))?;
                bytes = 0;
            }
        }
        store(files)
    }

    /// Returns a tile or bundle as it is published.
    pub(super) fn file(&self, coord: TileCoord) -> Result<File, LogError> {
        if coord.kind() != TileKind::Entries {
            return Ok((coord.path(), self.log.served(coord)?));
        }
        let (bundle, redaction) = self.withheld.bundle(&self.log, coord)?;
        Ok((redaction.map_or_else(|| coord.path(), |_| redacted_path(coord)), bundle))
    }

    /// Creates the look-up files of a run. The log has all of its entries.
    pub(super) fn lookup_files(&self, run: u64) -> Result<Vec<File>, LogError> {
        let (mut next, end) = (run * LOOKUP_RUN, (run + 1) * LOOKUP_RUN);
        let mut lookup = LookupRun::default();
        while next < end {
            let entries = self.log.entries(next..end)?;
            for entry in &entries {
                lookup.add(&SearchTerm::of_entry(entry));
            }
            next += entries.len().max(1) as u64;
        }
        Ok(lookup.into_files(run))
    }

    /// Returns the number of epochs that the [pages](Self::pages) would cover.
    pub(super) fn epochs(&self) -> usize {
        self.history().map_or(0, |history| history.steps().len())
    }

    /// Returns the history to publish, unless the node follows its log by a policy.
    pub(super) fn history(&self) -> Option<Arc<CouncilHistory>> {
        let Cosigners::Council(shown) = &self.cosigners else { return None };
        Some(self.unreplicated.history.clone().unwrap_or_else(|| shown.borrow().clone()))
    }

    /// Creates the files that readers need besides the log: the log's policy or the council's history, and a
    /// page that checks receipts. Also returns the number of epochs that they cover.
    pub(super) fn pages(&self) -> (usize, Vec<Page>) {
        let (epochs, settings, history) = match &self.cosigners {
            Cosigners::Council(history) => {
                let history = self.unreplicated.history.clone().unwrap_or_else(|| history.borrow().clone());
                (history.steps().len(), PageSettings::of_history(&history), Some(history.to_json()))
            }
            Cosigners::Policy(policy) => (0, PageSettings::of_policy(policy), None),
        };
        let history = history.map(|history| (HISTORY, history.into_bytes()));
        let page = (PAGE, settings.with_log(".").verify_page().into_bytes());
        (epochs, history.into_iter().chain([page]).collect())
    }

    /// Replaces the pages if an epoch has begun, unless those of another node cover more epochs.
    pub(super) fn put_pages(&mut self, writer: &mut dyn Writer) -> Result<(), PublishError> {
        if self.published_epochs == Some(self.epochs()) {
            return Ok(());
        }
        let (epochs, pages) = self.pages();
        // The history is written first and read last, so no page that was read is newer than the history that was read.
        let mut is_newest = true;
        for (name, _) in pages.iter().rev() {
            let history = writer.page(name)?.filter(|_| *name == HISTORY);
            let history = history.and_then(|json| CouncilHistory::from_json(&json).ok());
            is_newest &= history.is_none_or(|history| history.steps().len() <= epochs);
        }
        if is_newest {
            pages.into_iter().try_for_each(|(name, content)| writer.put_page(name, content))?;
        }
        self.published_epochs = Some(epochs);
        Ok(())
    }
}
