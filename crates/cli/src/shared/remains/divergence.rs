//! A solo node whose data contradicts its published copy, because the one or the other took entries after a rollback.

use jurat_api::internal::counts;
use jurat_crypto::Digest;
use jurat_log::{Checkpoint, ReadError, TreeSize, leaf_hash};
use jurat_server::{
    Config, NodeFiles,
    internal::{Salvage, Withheld, has_other_date},
};

use super::Remains;
use crate::{Failure, shared::log_source::OpenedLog};

/// The branch of the log that only the node has.
pub(crate) struct Divergence {
    /// True if the node has served a checkpoint of that branch.
    pub(crate) was_served: bool,
    /// The entries that the copy withholds, by leaf hash. The node's data may be the last place that has them.
    entries: Vec<(Digest, Vec<u8>)>,
}

impl Divergence {
    /// Compares a node's data with its copy. `released` has the checkpoints that are known to have had receipts.
    ///
    /// Fails unless they show that the copy's branch has receipts, and as many as the node's. A crash loses the node's latest
    /// checkpoints, so its branch may have receipts although it shows none.
    pub(crate) fn find(
        config: &Config,
        files: &NodeFiles,
        copy: &OpenedLog,
        released: &[Checkpoint],
        withheld: &Withheld,
        is_synchronous: bool,
    ) -> Result<Option<Self>, Failure> {
        let Some(own) = Salvage::replayed_log(config, files).map_err(Failure::unreachable)? else {
            return Ok(None);
        };
        let differs_at = |size: TreeSize| {
            let size = size.min(copy.size()).min(own.head().size);
            own.root_at(size)
                .is_ok_and(|root| matches!(copy.reader.confirm(size, &root), Err(ReadError::Forked { .. })))
        };
        // A clone may have the copy's entries from a batch of its own. Its roots are then the copy's, but its dates are not.
        let is_redated = |checkpoint: &Checkpoint| {
            is_synchronous
                && checkpoint.size() <= own.head().size
                && has_other_date(&own, checkpoint).is_ok_and(|has| has)
        };
        let contradicts = |checkpoint: &Checkpoint| differs_at(checkpoint.size()) || is_redated(checkpoint);
        if !contradicts(&copy.checkpoint) {
            return Ok(None);
        }

        let is_own = |checkpoint: &&Checkpoint| {
            own.root_at(checkpoint.size()).is_ok_and(|root| root == *checkpoint.root())
                && !is_redated(checkpoint)
        };
        let served = own.latest_checkpoint().map_err(Failure::unreachable)?.map(|(size, _)| size);
        let at_node = released.iter().filter(is_own).map(Checkpoint::size).chain(served);
        let at_node = at_node.filter(|size| differs_at(*size) || *size > copy.size()).max();
        let in_copy = released.iter().filter(|known| copy.confirm(known).is_ok() && contradicts(known));
        let in_copy = in_copy.map(Checkpoint::size).max();
        if in_copy.is_none() || at_node > in_copy {
            return Err(Failure::False(describe_fork(at_node, in_copy)));
        }

        let entries = withheld.0.keys().filter_map(|index| own.entry(*index).ok());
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
         {in_copy}. To keep the node's, start a new copy: move this one aside, create the file new-copy in the node's \
         directory, and start the node. To keep the copy's, name its latest receipt with --reach, or restore a backup \
         from before the fork: docs/recovery.md, \"A solo log\""
    )
}

impl Remains {
    /// Makes the restoration follow the copies instead of the node's own data.
    pub(crate) fn abandon(&mut self, branch: Divergence) {
        self.entries.extend(branch.entries);
        self.abandons_own_log = true;
    }
}
