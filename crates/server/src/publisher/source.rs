//! The published files of a log: its tiles, look-up files, the council's history and a page for readers.

use std::sync::Arc;

use jurat_engine::{
    Cosigners,
    internal::{Replication, Unreplicated},
};
use jurat_log::{
    Checkpoint, LOOKUP_RUN, LookupRun, Note, NoteText, Origin, SearchTerm, TileCoord, TileKind, TreeSize,
    internal::redacted_path,
};
use jurat_member::CouncilHistory;
use jurat_store::{LogError, LogReader};
use tokio::sync::watch;

use super::{
    CHECKPOINT, HISTORY, STORED,
    decisions::OpenFile,
    photos::PhotoFiles,
    place::{File, PublishError, Writer},
    redactions::Applied,
};
use crate::{
    pages::PageSettings,
    redactions::{Withheld, WithheldFile},
};

/// Path and content of a file.
pub(super) type Page = (&'static str, Vec<u8>);

/// Maximum number of files that are stored together.
const FILES_AT_ONCE: usize = 64;
/// Size in bytes at which no further file is added to a group.
const BYTES_AT_ONCE: usize = 16 << 20;

pub(super) struct Source {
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
    pub(super) applied: Option<Applied>,
    pub(super) photos: PhotoFiles,
}

/// The state of a published log.
pub(super) struct There {
    /// Size of the published checkpoint.
    pub(super) shown: TreeSize,
    /// Size up to which all tiles are stored.
    pub(super) stored: TreeSize,
}

impl Source {
    /// Reads the state of the log at a place. Fails if another log is published there, which is left
    /// unchanged.
    pub(super) fn there(&self, writer: &mut dyn Writer, origin: &Origin) -> Result<There, PublishError> {
        let note = writer.page(CHECKPOINT)?.map(|note| Note::parse(&note));
        let note = note.transpose().map_err(|_| PublishError::NotALog)?;
        let shown = match &note {
            None => TreeSize::EMPTY,
            Some(note) => {
                let checkpoint = Checkpoint::parse(note.text()).map_err(|_| PublishError::NotALog)?;
                if checkpoint.origin() != origin {
                    return Err(PublishError::OtherLog(checkpoint.origin().clone()));
                }
                if !self.has(&checkpoint)? {
                    return Err(PublishError::OtherHistory(checkpoint.size()));
                }
                checkpoint.size()
            }
        };
        let stored = writer.page(STORED)?.and_then(|text| {
            let checkpoint = Checkpoint::parse(&NoteText::new(String::from_utf8(text).ok()?).ok()?).ok()?;
            let is_ours = checkpoint.origin() == origin && self.has(&checkpoint).ok()?;
            is_ours.then_some(checkpoint.size())
        });
        Ok(There { shown, stored: stored.unwrap_or_default().max(shown) })
    }

    /// Returns false if a checkpoint is known not to belong to this log.
    pub(super) fn has(&self, checkpoint: &Checkpoint) -> Result<bool, LogError> {
        if checkpoint.size() > self.log.head().size {
            // Nobody is ahead of a solo node, unless it has lost entries.
            let is_waiting =
                self.replication.as_ref().is_some_and(|replication| replication.is_synchronous());
            return Ok(!self.is_solo() && !is_waiting);
        }
        Ok(self.log.root_at(checkpoint.size())? == *checkpoint.root())
    }

    /// Copies the files that the log has at size `new` but not at size `old`. Both are in the same run.
    pub(super) fn copy(
        &self,
        writer: &mut dyn Writer,
        old: TreeSize,
        new: TreeSize,
        stop: &watch::Receiver<bool>,
    ) -> Result<(), PublishError> {
        let (mut files, mut bytes) = (Vec::new(), 0);
        let tiles = TileCoord::new_entry_tiles(old, new).chain(TileCoord::new_tree_tiles(old, new));
        for coord in tiles.filter(|coord| !coord.may_be_pruned(self.minimum)) {
            let (path, content) = self.file(coord)?;
            bytes += content.len();
            files.push((path, content));
            if files.len() == FILES_AT_ONCE || bytes >= BYTES_AT_ONCE {
                if stop.has_changed().unwrap_or(true) {
                    return Err(PublishError::Stopped);
                }
                writer.put(std::mem::take(&mut files))?;
                bytes = 0;
            }
        }
        if new.value().is_multiple_of(LOOKUP_RUN) && new > self.minimum {
            files.extend(self.lookup_files(new.value() / LOOKUP_RUN - 1)?);
        }
        writer.put(files)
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
    fn lookup_files(&self, run: u64) -> Result<Vec<File>, LogError> {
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
        let page = ("verify.html", settings.with_log(".").verify_page().into_bytes());
        (epochs, history.into_iter().chain([page]).collect())
    }
}
