//! The comparison of a solo node with its copy, which shows an old snapshot of the node, and a copy that is missing.

use std::cell::RefCell;

use jurat_council::CouncilHistory;
use jurat_engine::Cosigners;
use jurat_log::{Note, TreeSize};
use jurat_store::LogError;

use super::{CHECKPOINT, HISTORY, destination::PublishError, mode::Writers, source::Source};
use crate::{
    batches::{last_decided, last_decided_below, published_batches},
    comparison::{Branch, Date, Relation, compare},
    recovery::certified_checkpoint,
};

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
    pub(super) fn examine_copy(
        &self,
        writers: Writers,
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
        if let Some(shown) = &shown
            && !self.has(shown, writers)?
        {
            return Err(PublishError::Behind(shown.size()));
        }

        // Decisions are public before the checkpoint is, and a restore takes them too.
        let reading = RefCell::new((read, Ok(())));
        let get = |path: &str, _| {
            let (read, outcome) = &mut *reading.borrow_mut();
            read(path).map_err(|error| *outcome = Err(error)).ok()?
        };
        let original = last_decided(shown.as_ref(), get);
        let decided = original.as_ref().and_then(|note| certified_checkpoint(note, history));
        if let Some(decided) = &decided
            && !self.has(decided, writers)?
        {
            // A synchronous node has released only what the copy had, so another batch in its place came after a rollback.
            // Without the copy's checkpoint, nothing suggests that the other batch got no receipt.
            let released = self.log.latest_checkpoint()?.map_or(0, |(size, _)| size.value());
            let rival = last_decided_below(released, shown.as_ref(), get);
            return Err(match rival.and_then(|note| certified_checkpoint(&note, history)) {
                Some(rival)
                    if writers == Writers::Synchronous
                        && shown.is_some()
                        && !self.has(&rival, writers)? =>
                {
                    PublishError::Forked
                }
                _ => PublishError::Behind(decided.size()),
            });
        }
        reading.into_inner().1?;

        Ok(match (shown, decided) {
            (Some(shown), Some(decided)) if shown == decided => Found::Checkpoint(shown.size(), original),
            (Some(shown), _) => Found::Checkpoint(shown.size(), None),
            (None, Some(_)) => Found::Decisions,
            (None, None) => Found::Nothing,
        })
    }

    /// Compares the log with a longer copy, by the last batch that both have decided.
    pub(super) fn relation_to_longer_copy(
        &self,
        read: impl FnMut(&str) -> Option<Vec<u8>>,
    ) -> Result<Relation, LogError> {
        let read = RefCell::new(read);
        let get = |path: &str, _| read.borrow_mut()(path);
        let size = self.log.head().size;
        let last = self.sequence_at(size)?;

        // The copy may have more entries in fewer batches.
        let shown = get(CHECKPOINT, 0).and_then(|note| Date::of_checkpoint(&self.certified(&note)?));
        let first = shown.map_or(last, |shown| shown.sequence.min(last));
        let batches = published_batches(first, get).take_while(|batch| batch.sequence <= last);
        let note = batches.filter_map(|batch| batch.checkpoint).last();
        let Some(rival) = note.and_then(|note| self.certified(note.as_bytes())) else {
            return Ok(Relation::Behind);
        };
        if rival.size() <= size {
            return Ok(match self.relation(&rival, Writers::Synchronous)? {
                Relation::Forked => Relation::Forked,
                _ => Relation::Behind,
            });
        }
        let node = Branch { date: Date::in_log(&self.log, size)?, ..Branch::of_size(size) };
        Ok(compare(
            &node,
            Some(&Branch { date: Date::of_checkpoint(&rival), ..Branch::of_size(rival.size()) }),
        ))
    }
}
