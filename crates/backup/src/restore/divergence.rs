//! A solo node whose data contradicts its published copy, because the one or the other took entries after a rollback.

use jurat_config::Withheld;
use jurat_council::CouncilHistory;
use jurat_log::{Checkpoint, LeafIndex, TreeSize};
use jurat_store::LogReader;

use super::{Published, RestoreError, files::decided_checkpoint, opened::OpenedCopy};
use crate::comparison::{Branch, Date, Relation, compare};

/// The branch of the log that only the node has, and that the restore gives up.
pub(super) struct Divergence {
    /// True if the node has served a checkpoint of that branch.
    pub(super) was_served: bool,
    /// The entries that the copy withholds. The node's data may be the last place that has them.
    pub(super) entries: Vec<(LeafIndex, Vec<u8>)>,
}

/// The branch of the log that the published copy has.
pub(super) struct CopiedBranch<'a> {
    pub(super) log: &'a OpenedCopy,
    pub(super) files: &'a Published,
    pub(super) history: &'a CouncilHistory,
    pub(super) withheld: &'a Withheld,
    pub(super) is_synchronous: bool,
}

impl CopiedBranch<'_> {
    /// Compares a node's first `size` entries with the whole copy. Damaged data contradicts nothing.
    fn relation(&self, own: &LogReader, size: TreeSize) -> Relation {
        let common = size.min(self.log.size());
        let date = Date::in_log(own, common).ok().flatten();
        let node = Branch { root: own.root_at(common).ok(), date, ..Branch::of_size(size) };
        let copy = Branch { date: date.and_then(|own| self.date_of(own.sequence)), ..self.log.branch(size) };
        compare(&node, Some(&copy))
    }

    /// Returns the date of the copy's batch with a sequence, if its checkpoint is certified and of this branch.
    fn date_of(&self, sequence: u64) -> Option<Date> {
        let copied = decided_checkpoint(self.files, sequence, self.history)?;
        let date = Date::of_checkpoint(&copied).filter(|_| self.log.has(&copied))?;
        Some(Date { sequence, ..date })
    }

    /// Returns true if a node's log rules out a checkpoint of this branch.
    fn contradicts(&self, own: &LogReader, checkpoint: &Checkpoint) -> bool {
        let head = own.head().size;
        if checkpoint.size() > head {
            return self.relation(own, head) == Relation::Forked;
        }
        let mut node = Branch::of_log(own, checkpoint.size()).unwrap_or_default();
        // An asynchronous node that lacks no entry simply replaces the copy's dates.
        if self.is_synchronous {
            node.date = Date::in_log(own, checkpoint.size()).ok().flatten();
        }
        compare(&node, Some(&Branch::of_checkpoint(checkpoint, head))) == Relation::Forked
    }

    /// Compares a node's log with this branch. `named` has the checkpoints of the backup and of `--reach`.
    ///
    /// Fails at a fork unless those, or the copy's own checkpoint, show that the copy's branch has receipts, and as many as
    /// the node's. A crash loses the node's latest checkpoints, so its branch may have receipts although it shows none.
    pub(super) fn divergence(
        &self,
        own: &LogReader,
        named: &[Checkpoint],
    ) -> Result<Option<Divergence>, RestoreError> {
        if !self.contradicts(own, &self.log.checkpoint) {
            return Ok(None);
        }

        // A synchronous writer issues no receipt before the copy shows its checkpoint, so decisions alone prove none.
        let shown = self.files.certified(self.history).map(|(_, shown)| shown);
        let (copied, others): (Vec<_>, Vec<_>) =
            named.iter().chain(&shown).partition(|known| self.log.has(known) && self.contradicts(own, known));
        let in_copy = copied.iter().map(|known| known.size()).max();

        let served = own.latest_checkpoint().map_err(jurat_config::DataError::from)?.map(|(size, _)| size);
        let owns =
            others.iter().filter(|known| own.root_at(known.size()).is_ok_and(|root| root == *known.root()));
        let is_own_alone =
            |size: &TreeSize| matches!(self.relation(own, *size), Relation::Ahead | Relation::Forked);
        let at_node = owns.map(|known| known.size()).chain(served).filter(is_own_alone).max();
        if in_copy.is_none() || at_node > in_copy {
            return Err(RestoreError::Forked { at_node, in_copy });
        }

        let entries =
            self.withheld.0.keys().filter_map(|index| Some((*index, own.entry(*index).ok()?.to_vec())));
        Ok(Some(Divergence { was_served: at_node.is_some(), entries: entries.collect() }))
    }
}
