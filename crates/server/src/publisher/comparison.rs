//! The comparison of a solo node with its copy, which shows an old snapshot of the node, and a copy that is missing.

use std::cell::RefCell;

use jurat_engine::Cosigners;
use jurat_log::{Checkpoint, Note, TreeSize};
use jurat_member::CouncilHistory;

use super::{CHECKPOINT, HISTORY, place::PublishError, source::Source};
use crate::{batches::last_decided, salvage::certified_checkpoint};

/// The state of a copy that is not ahead of its node.
pub(super) enum Found {
    /// The place has nothing that the log has signed.
    Nothing,
    /// The place has decisions, but its checkpoint is missing or damaged.
    Decisions,
    /// The place has a checkpoint of this size. The note is the one in its receipts, if the decisions end there.
    Checkpoint(TreeSize, Option<Note>),
}

impl Source {
    /// Fails if the copy has a valid checkpoint that the log lacks. Others can't stop the node by writing to the copy,
    /// since they can't sign one.
    pub(super) fn compare(
        &self,
        mut read: impl FnMut(&str) -> Result<Option<Vec<u8>>, PublishError>,
    ) -> Result<Found, PublishError> {
        let Cosigners::Council(own) = &self.cosigners else { return Ok(Found::Nothing) };
        let own = own.borrow().clone();
        let note = read(CHECKPOINT)?.and_then(|note| Note::parse(&note).ok());
        // A snapshot may be older than a change of the key, or than the log's growth.
        let published = read(HISTORY)?.and_then(|json| CouncilHistory::from_json(&json).ok());
        let history = published.as_ref().filter(|published| published.continues(&own)).unwrap_or(&own);

        let shown = note.and_then(|note| certified_checkpoint(&note, history));
        // The node may have crashed after it handed the log over, and its successors may have gone on.
        let size = self.log.head().size;
        if let (Some(shown), Some(published), Some(replication)) = (&shown, &published, &self.replication)
            && shown.size() > size
            && replication.is_succeeded_in(published)
        {
            return Ok(Found::Checkpoint(size, None));
        }
        shown.iter().try_for_each(|shown| self.check_contains(shown))?;

        // Decisions are public before the checkpoint is, and a restore takes them too.
        let reading = RefCell::new((read, Ok(())));
        let original = last_decided(shown.as_ref(), |path, _| {
            let (read, outcome) = &mut *reading.borrow_mut();
            read(path).map_err(|error| *outcome = Err(error)).ok()?
        });
        let decided = original.as_ref().and_then(|note| certified_checkpoint(note, history));
        decided.iter().try_for_each(|decided| self.check_contains(decided))?;
        reading.into_inner().1?;

        Ok(match (shown, decided) {
            (Some(shown), Some(decided)) if shown == decided => Found::Checkpoint(shown.size(), original),
            (Some(shown), _) => Found::Checkpoint(shown.size(), None),
            (None, Some(_)) => Found::Decisions,
            (None, None) => Found::Nothing,
        })
    }

    fn check_contains(&self, checkpoint: &Checkpoint) -> Result<(), PublishError> {
        if self.has(checkpoint)? { Ok(()) } else { Err(PublishError::Behind(checkpoint.size())) }
    }
}
