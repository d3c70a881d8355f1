//! Erased and withheld entries in a log that a command reads.

use std::collections::BTreeSet;

use jurat_crypto::Digest;
use jurat_log::{
    LeafIndex, Nodes as _, TILE_WIDTH,
    internal::{MAX_TOMBSTONES, Redaction, Tombstone, is_erasable, may_have_redactions},
    leaf_hash,
};

use super::{LogArguments, OpenedLog, proof_failure};
use crate::{Failure, names::printable, output::Output};

impl OpenedLog {
    /// Decodes an item of this log's bundles if it is a stand-in. That of an erased entry is proven.
    pub(crate) fn redaction(&self, item: &[u8]) -> Option<Redaction> {
        Redaction::decode(item).filter(|_| may_have_redactions(&self.checkpoint))
    }

    /// Like [`bundle`](Self::bundle), but fails at a withheld entry, since nothing proves what its stand-in says.
    pub(crate) fn proven_bundle(&self, index: u64) -> Result<Vec<Vec<u8>>, Failure> {
        let items = self.bundle(index)?;
        let withheld =
            items.iter().filter_map(|item| self.redaction(item)).find(|item| item.decision().is_none());
        match withheld.map(|withheld| withheld.tombstone.index) {
            Some(index) => {
                Err(Failure::unreachable(format!("entry {index} is withheld; use another copy of the log")))
            }
            None => Ok(items),
        }
    }

    /// Returns the leaf hash of an entry, or of the entry that an item stands in for.
    pub(crate) fn hash_of(&self, item: &[u8]) -> Digest {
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

    /// Warns of each entry among these that the source withholds.
    pub(crate) fn warn_of_withheld(&self, items: &[Vec<u8>], output: Output) {
        let redactions = items.iter().filter_map(|item| self.redaction(item));
        for withheld in redactions.filter(|redaction| redaction.decision().is_none()) {
            output.complain(&withheld_warning(&withheld));
        }
    }
}

/// Returns the warning that a result may be incomplete.
pub(crate) fn withheld_warning(withheld: &Redaction) -> String {
    printable(&format!("this source is incomplete, try another: {withheld}"))
}

pub(crate) fn warn_of_tile_readers(index: LeafIndex, output: Output) {
    let bundle = index.value() / TILE_WIDTH as u64;
    output.complain(&format!(
        "older mirrors and other tile readers will stop at bundle {bundle}, which has entry {index}"
    ));
}

/// Returns the payload of a proposal to erase these entries of a node's log.
pub(crate) fn tombstones_at(node: &str, indices: &[LeafIndex], output: Output) -> Result<Vec<u8>, Failure> {
    let indices: BTreeSet<LeafIndex> = indices.iter().copied().collect();
    if indices.len() > MAX_TOMBSTONES {
        return Err(Failure::Usage(format!("a proposal erases at most {MAX_TOMBSTONES} entries")));
    }

    let log = LogArguments::latest_of(node).open_certified()?;
    let mut tombstones = Vec::new();
    for index in &indices {
        let entry = log.entry(index.value())?;
        let tombstone = match log.redaction(&entry) {
            Some(erased) if erased.decision().is_some() => {
                return Err(Failure::False(format!("{erased} already")));
            }
            // Every member compares the node's word with the entry.
            Some(withheld) => Some(withheld.tombstone),
            None => Tombstone::of(*index, &entry).filter(|_| is_erasable(&entry)),
        };
        tombstones.push(tombstone.ok_or_else(|| {
            Failure::False(format!(
                "entry {index} can't be erased: only attestations other than withdrawals, and refused entries can; \
                 'jurat log withhold' stops a node from serving it"
            ))
        })?);
    }
    if let Some(first) = indices.first() {
        warn_of_tile_readers(*first, output);
    }
    Ok(tombstones.iter().flat_map(Tombstone::encode).collect())
}

/// Describes the effect of a proposal to erase entries.
pub(crate) fn erasure_in_words(payload: &[u8]) -> Option<String> {
    let describe =
        |tombstone: &Tombstone| format!("entry {} (leaf hash {})", tombstone.index, tombstone.leaf_hash);
    let entries: Vec<String> = Tombstone::decode_all(payload)?.iter().map(describe).collect();
    Some(format!(
        "all members erase {} for ever; older mirrors and other tile readers stop there",
        entries.join(", ")
    ))
}
