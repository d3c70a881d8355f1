//! Several copies of a log, read as one. A backup lacks the later entries, and a published copy the withheld ones.

use std::{cell::RefCell, collections::BTreeMap};

use jurat_config::Withheld;
use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, LeafIndex, Redaction, TILE_WIDTH, TreeSize,
    redaction::{Cause, bundle_widths},
};

use super::{RestoreSources, fragments, opened::OpenedCopy};
use crate::recovery::LogCopy;

/// The log at one checkpoint, with each entry from the first copy that has it.
pub(super) struct Merged<'a> {
    checkpoint: &'a Checkpoint,
    /// The copies that the checkpoint extends. The shortest comes first, so that a backup saves downloads.
    copies: Vec<&'a OpenedCopy>,
    sources: &'a RestoreSources,
    /// Number of entries that the node still has. No copy needs to have them, and they are read as empty.
    kept: u64,
    /// The withheld entries in the bundles that were read.
    pub(super) withheld: RefCell<Withheld>,
    /// The bundles that had to be pieced together, by number, with their faults.
    pub(super) faults: RefCell<BTreeMap<u64, String>>,
}

/// An entry, or the reason why it is missing.
type Slot = Result<Vec<u8>, String>;

impl<'a> Merged<'a> {
    pub(super) fn new(sources: &'a RestoreSources, checkpoint: &'a Checkpoint, kept: u64) -> Self {
        let whole: Vec<_> =
            sources.copies.iter().filter(|copy| copy.checkpoint.root() == checkpoint.root()).collect();
        let is_part = |copy: &&OpenedCopy| whole.iter().any(|whole| whole.has(&copy.checkpoint));
        let mut copies: Vec<_> = sources.copies.iter().filter(is_part).collect();
        copies.sort_by_key(|copy| copy.size());
        Self { checkpoint, copies, sources, kept, withheld: RefCell::default(), faults: RefCell::default() }
    }

    /// Returns true if a copy proves that this log has erased an entry.
    pub(super) fn has_erased(&self, index: LeafIndex) -> bool {
        let is_erased = |item: &Vec<u8>| {
            Redaction::decode(item).is_some_and(|stand_in| {
                stand_in.tombstone.index == index && !matches!(stand_in.cause, Cause::Withheld(_))
            })
        };
        let copies = self.copies.iter().filter(|copy| copy.size().contains(index));
        copies
            .filter_map(|copy| copy.bundle(index.value() / TILE_WIDTH as u64).ok())
            .any(|items| items.iter().any(is_erased))
    }

    /// Returns an entry, or the proven stand-in of an erased one. Nothing proves the stand-in of a withheld one.
    fn proven(&self, item: Vec<u8>) -> Slot {
        let Some(stand_in) = Redaction::decode(&item) else { return Ok(item) };
        let Cause::Withheld(reason) = stand_in.cause else { return Ok(item) };
        let index = stand_in.tombstone.index;
        self.withheld.borrow_mut().0.insert(index, reason);
        self.sources.entries.get(&stand_in.tombstone.leaf_hash).cloned().ok_or_else(|| {
            format!("entry {index} is withheld: name a backup or a mirror that has it, or its receipt, with --reach")
        })
    }

    /// Fills the gaps in a damaged bundle from the other versions of it in any source, and from receipts.
    fn piece_together(&self, bundle: u64, entries: &mut [Slot]) {
        let mut whole = self.copies.iter().filter(|copy| copy.size() == self.checkpoint.size());
        let Some((log, leaves)) = whole.find_map(|copy| Some((copy, copy.leaves(bundle)?))) else { return };
        let widths: Vec<_> = bundle_widths(bundle).collect();
        for (_, content) in
            self.sources.pool.0.iter().flat_map(|files| fragments::versions(&**files, &widths))
        {
            for (entry, item) in entries.iter_mut().zip(fragments::find_items(bundle, &content, &leaves)) {
                // A stand-in records its withholding, even if a backup has supplied the entry.
                if let Some(item) = item.and_then(|item| log.prove(item)).map(|item| self.proven(item))
                    && entry.is_err()
                {
                    *entry = item;
                }
            }
            if entries.iter().all(Result::is_ok) {
                return;
            }
        }
        // Receipts come last, since a stand-in shows that its entry must stay withheld.
        for (entry, leaf) in entries.iter_mut().zip(&leaves).filter(|(entry, _)| entry.is_err()) {
            if let Some(found) = self.sources.entries.get(leaf) {
                *entry = Ok(found.clone());
            }
        }
    }
}

impl LogCopy for Merged<'_> {
    fn checkpoint(&self) -> &Checkpoint {
        self.checkpoint
    }

    fn extends(&self, size: TreeSize, root: &Digest) -> bool {
        self.copies.iter().any(|copy| copy.extends(size, root))
    }

    fn entries(&self, bundle: u64) -> Result<Vec<Vec<u8>>, String> {
        let indexes = (bundle * TILE_WIDTH as u64..self.checkpoint.size().value()).take(TILE_WIDTH);
        let unread = |index| {
            if index < self.kept {
                Ok(Vec::new())
            } else {
                Err(format!("no copy has entry {index}: name its receipt with --reach"))
            }
        };
        let mut entries: Vec<_> = indexes.map(unread).collect();

        let mut fault = None;
        for copy in self.copies.iter().filter(|copy| bundle < copy.bundles()) {
            match copy.bundle(bundle) {
                Ok(items) => {
                    let items: Vec<_> = items.into_iter().map(|item| self.proven(item)).collect();
                    for (entry, item) in entries.iter_mut().zip(items).filter(|(entry, _)| entry.is_err()) {
                        *entry = item;
                    }
                }
                Err(failure) => fault = Some(failure.to_string()),
            }
            if entries.iter().all(Result::is_ok) {
                return entries.into_iter().collect();
            }
        }

        let Some(fault) = fault else { return entries.into_iter().collect() };
        self.piece_together(bundle, &mut entries);
        self.faults.borrow_mut().insert(bundle, fault.clone());
        entries.into_iter().map(|entry| entry.map_err(|reason| format!("{fault}; {reason}"))).collect()
    }
}
