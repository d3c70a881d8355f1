//! A solo node whose data contradicts its published copy, because the one or the other took entries after a rollback.

use jurat_api::internal::counts;
use jurat_crypto::Digest;
use jurat_log::{BatchStamp, Checkpoint, LeafIndex, Note, ReadError, TreeSize, leaf_hash};
use jurat_member::CouncilHistory;
use jurat_server::{
    Config, NodeFiles,
    internal::{Salvage, Withheld, certified_checkpoint, has_other_date, published_batches},
};
use jurat_store::LogReader;
use jurat_verify::Source as _;

use super::{Published, Remains};
use crate::{Failure, shared::log_source::OpenedLog};

/// The branch of the log that only the node has.
pub(crate) struct Divergence {
    /// True if the node has served a checkpoint of that branch.
    pub(crate) was_served: bool,
    /// The entries that the copy withholds, by leaf hash. The node's data may be the last place that has them.
    entries: Vec<(Digest, Vec<u8>)>,
}

/// The branch of the log that the published copy has.
pub(crate) struct CopiedBranch<'a> {
    pub(crate) log: &'a OpenedLog,
    pub(crate) files: &'a Published,
    pub(crate) history: &'a CouncilHistory,
    pub(crate) withheld: &'a Withheld,
    pub(crate) is_synchronous: bool,
}

impl CopiedBranch<'_> {
    /// Returns true if a node's first `size` entries are not the copy's.
    fn has_other_entries(&self, own: &LogReader, size: TreeSize) -> bool {
        let size = size.min(self.log.size()).min(own.head().size);
        own.root_at(size)
            .is_ok_and(|root| matches!(self.log.reader.confirm(size, &root), Err(ReadError::Forked { .. })))
    }

    /// Returns true if the copy has another batch in the place of the one that brought a node to `size` entries. A clone
    /// that gets the same entry has the same root, but another date.
    fn has_other_batch(&self, own: &LogReader, size: TreeSize) -> bool {
        let differs = || {
            let batch = own.batch_of(LeafIndex::new(size.value().checked_sub(1)?).ok()?).ok()?;
            // A log that was restored from tiles has guessed its dates.
            own.sequence_record(batch.sequence).ok()?.filter(|batch| !batch.record.is_empty())?;
            let get = |path: &str, limit| self.files.get(path, limit).ok()?;
            let note =
                Note::parse(published_batches(batch.sequence, get).next()?.checkpoint?.as_bytes()).ok()?;
            let copied = certified_checkpoint(&note, self.history)?;
            Some(self.log.confirm(&copied).is_ok() && BatchStamp::of(&copied).ok()??.time != batch.time)
        };
        differs() == Some(true)
    }

    /// Returns true if a node's log rules out a checkpoint of this branch.
    fn contradicts(&self, own: &LogReader, checkpoint: &Checkpoint) -> bool {
        let head = own.head().size;
        self.has_other_entries(own, checkpoint.size())
            || if checkpoint.size() > head {
                self.has_other_batch(own, head)
            } else {
                // An asynchronous node that lacks no entry simply replaces the copy's dates.
                self.is_synchronous && has_other_date(own, checkpoint).is_ok_and(|has| has)
            }
    }
}

impl Divergence {
    /// Compares a node's data with its copy. `named` has the checkpoints of the backup and of `--reach`.
    ///
    /// Fails unless those, or the copy's own checkpoint, show that the copy's branch has receipts, and as many as the
    /// node's. A crash loses the node's latest checkpoints, so its branch may have receipts although it shows none.
    pub(crate) fn find(
        config: &Config,
        files: &NodeFiles,
        copy: &CopiedBranch<'_>,
        named: &[Checkpoint],
    ) -> Result<Option<Self>, Failure> {
        let own = Salvage::replayed_log(config, files).map_err(Failure::unreachable)?;
        let Some(own) = own.filter(|own| copy.contradicts(own, &copy.log.checkpoint)) else {
            return Ok(None);
        };

        // A synchronous writer issues no receipt before the copy shows its checkpoint, so decisions alone prove none.
        let shown = copy.files.checkpoint();
        let (copied, others): (Vec<_>, Vec<_>) = (named.iter().chain(&shown))
            .partition(|known| copy.log.confirm(known).is_ok() && copy.contradicts(&own, known));
        let in_copy = copied.iter().map(|known| known.size()).max();

        let served = own.latest_checkpoint().map_err(Failure::unreachable)?.map(|(size, _)| size);
        let owns =
            others.iter().filter(|known| own.root_at(known.size()).is_ok_and(|root| root == *known.root()));
        let is_own_alone = |size: &TreeSize| {
            *size > copy.log.size()
                || copy.has_other_entries(&own, *size)
                || copy.has_other_batch(&own, *size)
        };
        let at_node = owns.map(|known| known.size()).chain(served).filter(is_own_alone).max();
        if in_copy.is_none() || at_node > in_copy {
            return Err(Failure::False(describe_fork(at_node, in_copy)));
        }

        let entries = copy.withheld.0.keys().filter_map(|index| own.entry(*index).ok());
        let entries = entries.map(|entry| (leaf_hash(&entry), entry.to_vec())).collect();
        Ok(Some(Self { was_served: at_node.is_some(), entries }))
    }
}

/// Says how far each branch is known to have receipts, and how to continue either.
fn describe_fork(at_node: Option<TreeSize>, in_copy: Option<TreeSize>) -> String {
    let [at_node, in_copy] = [at_node, in_copy].map(|size| match size {
        Some(size) => format!("has receipts up to {}", counts::entries(size)),
        None => "shows no receipt of its own".into(),
    });
    format!(
        "the log has forked, and nothing was changed: this node's branch {at_node}, and that of its published copy \
         {in_copy}. Either may have later ones, so ask your writers for their latest receipt, and name it with --reach. \
         If that is of the node's branch, or there is none, start a new copy: move this one aside, create the file \
         new-copy in the node's directory, and start the node. To give up the node's branch instead, restore a backup from \
         before the fork: docs/recovery.md, \"A solo log\""
    )
}

impl Remains {
    /// Returns true if one source has a checkpoint that the log of another rules out.
    pub(crate) fn have_forked(&self) -> bool {
        let mut pairs =
            self.copies.iter().flat_map(|copy| self.checkpoints.iter().map(move |known| (copy, known)));
        pairs.any(|(copy, known)| {
            matches!(copy.reader.confirm(known.size(), known.root()), Err(ReadError::Forked { .. }))
        })
    }

    /// Makes the restoration follow the copies instead of the node's own data.
    pub(crate) fn abandon(&mut self, branch: Divergence) {
        self.entries.extend(branch.entries);
        self.abandons_own_log = true;
    }
}
