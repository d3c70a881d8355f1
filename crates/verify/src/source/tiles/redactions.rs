//! Erased and withheld entries in a log.

use jurat_crypto::Digest;
use jurat_log::{Nodes as _, Redaction, leaf_hash, redaction::may_have_redactions};

use super::{OpenedLog, proof_failure};
use crate::Failure;

impl OpenedLog {
    /// Decodes an item of this log's bundles if it is a stand-in. That of an erased entry is proven.
    pub fn redaction(&self, item: &[u8]) -> Option<Redaction> {
        Redaction::decode(item).filter(|_| may_have_redactions(&self.checkpoint))
    }

    /// Like [`bundle`](Self::bundle), but fails at a withheld entry, since nothing proves what its stand-in says.
    pub fn proven_bundle(&self, index: u64) -> Result<Vec<Vec<u8>>, Failure> {
        let items = self.bundle(index)?;
        let withheld =
            items.iter().filter_map(|item| self.redaction(item)).find(|item| item.decision().is_none());
        match withheld.map(|withheld| withheld.tombstone.index) {
            Some(index) => {
                Err(Failure::Incomplete(format!("entry {index} is withheld; use another copy of the log")))
            }
            None => Ok(items),
        }
    }

    /// Returns the leaf hash of an entry, or of the entry that an item stands in for.
    pub fn hash_of(&self, item: &[u8]) -> Digest {
        self.redaction(item).map_or_else(|| leaf_hash(item), |redaction| redaction.tombstone.leaf_hash)
    }

    /// Marks each erased entry as merely withheld unless its decision is under the checkpoint.
    pub(crate) fn check_erasures(&self, items: &mut [Vec<u8>]) -> Result<(), Failure> {
        for item in items {
            let Some(redaction) = self.redaction(item) else { continue };
            let Some((decision, hash)) = redaction.proving_leaf() else { continue };
            if !self.size().contains(decision)
                || self.reader.node(0, decision.value()).map_err(proof_failure)? != hash
            {
                *item = redaction.unproven().encode();
            }
        }
        Ok(())
    }
}
