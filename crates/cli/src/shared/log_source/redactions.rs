//! Warnings about withheld entries, and proposals to erase entries.

use std::collections::BTreeSet;

use jurat_log::{
    LeafIndex, TILE_WIDTH, Tombstone,
    redaction::{MAX_TOMBSTONES, is_erasable},
};

use super::{LogArguments, OpenedLog};
use crate::{Failure, shared::output::Output};

pub(crate) use jurat_verify::rules::withheld_warning;

/// Warns of each entry among these that the source withholds.
pub(crate) fn warn_of_withheld(log: &OpenedLog, items: &[Vec<u8>], output: Output) {
    let redactions = items.iter().filter_map(|item| log.redaction(item));
    for withheld in redactions.filter(|redaction| redaction.decision().is_none()) {
        output.complain(&withheld_warning(&withheld));
    }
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
                return Err(Failure::Rejected(format!("{erased} already")));
            }
            // Every member compares the node's word with the entry.
            Some(withheld) => Some(withheld.tombstone),
            None => Tombstone::of(*index, &entry).filter(|_| is_erasable(&entry)),
        };
        tombstones.push(tombstone.ok_or_else(|| {
            Failure::Rejected(format!(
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
