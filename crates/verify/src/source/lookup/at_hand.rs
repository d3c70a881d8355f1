//! Entries that the reader has in receipts, or that a node has sent singly. Each saves a bundle, whose other 255 entries are
//! usually somebody else's.

use jurat_api::evidence::{entry_path, proven_entry};
use jurat_crypto::Digest;
use jurat_log::{Attestation, Entry, Nodes as _, leaf_hash};

use super::Lookup;

impl Lookup {
    /// Offers the attestation that a receipt places at an index. It is used only if the checkpoint has it there, and the
    /// node doesn't list it as withheld or erased. That list is only the node's word.
    pub fn offer(&self, index: u64, attestation: &Attestation) {
        self.at_hand.borrow_mut().insert(index, Entry::Attestation(attestation.clone()).encode());
    }

    /// Returns false if the node has sent an entry, or its list of redactions was read and lacks it.
    pub(crate) fn may_be_redacted(&self, index: u64) -> bool {
        !self.was_sent(index) && self.redactions.as_ref().is_none_or(|redactions| redactions.may_have(index))
    }

    /// Returns true if the node claims to have sent the entry at an index.
    pub(crate) fn was_sent(&self, index: u64) -> bool {
        self.cache.as_ref().is_some_and(|cache| cache.has(&entry_path(index, self.size())))
    }

    /// Returns the entry at an index, if the node has sent it with a proof that leads to the checkpoint.
    pub(super) fn sent_entry(&self, index: u64) -> Option<Vec<u8>> {
        let part = self.cache.as_ref()?.peek(&entry_path(index, self.size()))?;
        let entry = proven_entry(&part, index, &self.log.checkpoint)?;
        // Only a bundle's stand-ins are checked against the decisions that they name.
        self.log.redaction(entry).is_none().then(|| entry.to_vec())
    }

    /// Returns true if the checkpoint has this leaf at an index. That takes a tile of hashes, but no bundle.
    pub(crate) fn has_leaf(&self, index: u64, leaf: &Digest) -> bool {
        index < self.size() && self.log.reader.node(0, index).is_ok_and(|there| there == *leaf)
    }

    /// Returns true if an entry was offered, so that its bundle is probably not needed.
    pub(super) fn is_offered(&self, index: u64) -> bool {
        self.at_hand.borrow().contains_key(&index) && !self.may_be_redacted(index)
    }

    /// Returns the offered entry at an index, if it may stand in for the log's.
    pub(super) fn entry_at_hand(&self, index: u64) -> Option<Vec<u8>> {
        let entry = self.at_hand.borrow().get(&index)?.clone();
        (!self.may_be_redacted(index) && self.has_leaf(index, &leaf_hash(&entry))).then_some(entry)
    }
}
