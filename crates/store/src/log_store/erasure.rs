//! Erasure of entries from the bundles, as the decisions in the log demand.
//!
//! The index holds only digests, so it stays as it is. No progress is stored: each start goes through all decisions
//! again, which completes an interrupted erasure, and also covers bundles that came back from a backup.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use jurat_crypto::Digest;
use jurat_log::{
    Erasure, LeafIndex, Redaction, TILE_WIDTH, Tombstone,
    redaction::{bundle_widths, rewrite_bundle},
};

use super::{LogEntry, LogError, LogReader, LogStore, MAX_FOUND};

/// The progress of erasing.
#[derive(Default)]
pub(super) struct Erasures(Mutex<Progress>);

#[derive(Default)]
struct Progress {
    /// Index from which decisions have not been carried out; `None` if this log erases nothing.
    next: Option<LeafIndex>,
    /// The placeholder of each erased entry.
    erased: BTreeMap<LeafIndex, Redaction>,
}

impl Erasures {
    fn lock(&self) -> MutexGuard<'_, Progress> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the placeholder of an erased entry. Its bundle may still have the entry itself.
    pub(super) fn placeholder(&self, index: LeafIndex) -> Option<Vec<u8>> {
        self.lock().erased.get(&index).map(Redaction::encode)
    }
}

/// Checks a tombstone whose decision this node has not copied yet. Only a refused entry has a name of its own.
pub(super) fn is_self_consistent(tombstone: &Tombstone) -> bool {
    tombstone.is_refused() || tombstone.name == tombstone.leaf_hash
}

impl LogEntry {
    /// Like [`new`](Self::new), for an item of a council's bundle, which may stand in for an erased entry.
    pub fn stored(bytes: impl Into<Arc<[u8]>>) -> Result<Self, LogError> {
        let bytes = bytes.into();
        match Redaction::decode(&bytes) {
            Some(Redaction { tombstone, .. }) => {
                Self::with_name(tombstone.name, bytes, tombstone.attestor().into_iter().collect())
            }
            None => Self::new(bytes),
        }
    }

    /// Reads an item of any log's bundle. It is a placeholder only if it doesn't have the expected hash itself.
    pub(super) fn with_hash(bytes: &[u8], expected: &Digest) -> Result<Self, LogError> {
        let entry = Self::new(bytes)?;
        if entry.leaf_hash == *expected { Ok(entry) } else { Self::stored(bytes) }
    }

    /// Returns the tombstone if the entry is erased. Bytes that only look like a placeholder can't contain their own name.
    pub(super) fn tombstone(&self) -> Option<Tombstone> {
        Some(Redaction::decode(&self.bytes)?.tombstone).filter(|tombstone| tombstone.name == self.name)
    }
}

impl LogStore {
    /// Carries out the council's certified decisions to erase entries: at once, and with each later flush. No flush
    /// may be planned or under way.
    pub fn obey_erasures(&mut self) -> Result<(), LogError> {
        self.shared.erasures.lock().next.get_or_insert_default();
        self.reader().erase_decided()
    }
}

/// # Erasures
impl LogReader {
    /// Returns the index of each erased entry, with that of its decision.
    #[must_use]
    pub fn erased(&self) -> Vec<(LeafIndex, LeafIndex)> {
        let progress = self.0.erasures.lock();
        progress.erased.iter().filter_map(|(index, erased)| Some((*index, erased.decision()?))).collect()
    }

    /// Returns the number of erased entries.
    #[must_use]
    pub fn erased_count(&self) -> usize {
        self.0.erasures.lock().erased.len()
    }

    /// Carries out the decisions under the stored checkpoint. Before that, this node could not prove them to a member
    /// that needs the entry.
    pub(super) fn erase_decided(&self) -> Result<(), LogError> {
        loop {
            let Some(next) = self.0.erasures.lock().next else { return Ok(()) };
            let mut decisions = self.find(Erasure::TERM, next, MAX_FOUND)?;
            if !decisions.is_empty() {
                let certified = self.0.index.latest_checkpoint()?.map_or_default(|(size, _)| size);
                decisions.retain(|decision| certified.contains(*decision));
            }
            let Some(last) = decisions.last() else { return Ok(()) };

            let mut bundles = BTreeSet::new();
            for decision in &decisions {
                bundles
                    .extend(self.erase_in_memory(*decision).map(|index| index.value() / TILE_WIDTH as u64));
            }
            bundles.into_iter().try_for_each(|bundle| self.erase_on_disk(bundle))?;
            self.0.erasures.lock().next = LeafIndex::new(last.value() + 1).ok();
        }
    }

    /// Returns the index of the erased entry. A decision in a damaged bundle waits for the start after its repair.
    fn erase_in_memory(&self, decision: LeafIndex) -> Option<LeafIndex> {
        let redaction = Erasure::decode(&self.entry(decision).ok()?)?.logged_at(decision);
        let index = redaction.tombstone.index;
        if self.leaf_hash(index).ok()? != redaction.tombstone.leaf_hash {
            return None;
        }

        let placeholder = self.0.erasures.lock().erased.entry(index).or_insert(redaction).encode();
        self.0.memory_mut().growing.entries.replace(index.value(), &placeholder);
        Some(index)
    }

    /// Rewrites every version of a bundle, including those that a crashed flush left.
    fn erase_on_disk(&self, number: u64) -> Result<(), LogError> {
        let files = &self.0.files;
        let mut writer = files.writer();
        for coord in bundle_widths(number) {
            // A damaged file is left to a repair, which sets it aside.
            let Ok(bundle) = files.read(coord) else { continue };
            let rewritten = rewrite_bundle(coord, &bundle, |index, _| self.0.erasures.placeholder(index));
            if let Some(rewritten) = rewritten.filter(|rewritten| *rewritten != bundle) {
                writer.put(coord, &rewritten)?;
            }
        }
        writer.finish()?;
        Ok(files.remove_set_aside(bundle_widths(number))?)
    }
}
