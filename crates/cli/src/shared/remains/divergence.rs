//! A solo node whose data contradicts its published copy, because it took entries after a rollback.

use jurat_api::internal::counts;
use jurat_crypto::Digest;
use jurat_log::{ReadError, TreeSize, leaf_hash};
use jurat_server::{
    Config, NodeFiles,
    internal::{Salvage, Withheld},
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
    /// Compares a node's data with its copy. Fails if following the copy would give up the branch with more receipts.
    /// The copy's branch may have receipts for `acknowledged` entries.
    pub(crate) fn find(
        config: &Config,
        files: &NodeFiles,
        copy: &OpenedLog,
        acknowledged: TreeSize,
        withheld: &Withheld,
    ) -> Result<Option<Self>, Failure> {
        let Some(own) = Salvage::replayed_log(config, files).map_err(Failure::unreachable)? else {
            return Ok(None);
        };
        let differs_at = |size: TreeSize| {
            let size = size.min(copy.size());
            own.root_at(size)
                .is_ok_and(|root| matches!(copy.reader.confirm(size, &root), Err(ReadError::Forked { .. })))
        };
        if !differs_at(own.head().size) {
            return Ok(None);
        }

        let served = own.latest_checkpoint().map_err(Failure::unreachable)?;
        let served = served.map_or(TreeSize::EMPTY, |(size, _)| size);
        let was_served = differs_at(served);
        if was_served && served > acknowledged.min(copy.size()) {
            return Err(Failure::False(format!(
                "the log has forked: this node has signed {}, which contradict the {} of its published copy. To continue \
                 the node's branch, which has more receipts, start a new copy; to continue the copy's, restore a backup \
                 from before the fork: docs/recovery.md, \"A solo log\"",
                counts::entries(served),
                copy.size()
            )));
        }
        let entries = withheld.0.keys().filter_map(|index| own.entry(*index).ok());
        let entries = entries.map(|entry| (leaf_hash(&entry), entry.to_vec())).collect();
        Ok(Some(Self { was_served, entries }))
    }
}

impl Remains {
    /// Makes the restoration follow the copies instead of the node's own data.
    pub(crate) fn abandon(&mut self, branch: Divergence) {
        self.entries.extend(branch.entries);
        self.abandons_own_log = true;
    }
}
