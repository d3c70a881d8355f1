//! The entries between two flushes, kept as the bundles that the next flush writes.
//!
//! Separate allocations would live for seconds and scatter the heap, so that each new one missed the processor's cache.

use std::{
    borrow::Cow,
    hash::{BuildHasher as _, RandomState},
    sync::Arc,
};

use foldhash::fast::FixedState;
use hashbrown::HashTable;
use jurat_crypto::Digest;
use jurat_log::{LeafIndex, TILE_WIDTH, push_entry};

use super::LogEntry;
use crate::bundle_layout::ItemHead;

/// Size in bytes at which a piece of a bundle is sealed. A bundle may have 16 MiB, and is cloned while the memory is locked.
const PIECE_BYTES: usize = 1 << 18;

pub(super) struct NewEntries {
    /// Index of the first new entry. The first bundle also holds its earlier entries, because it is written whole.
    first: u64,
    full: Vec<Bundle>,
    open: Bundle,
    names: Vec<Name>,
    /// The hash of each name, and its position. With whole names, a row would be five times as large.
    positions: HashTable<(u32, u32)>,
    /// Clients choose names, so the seed is secret.
    hasher: FixedState,
}

/// The leaf hash of an entry as it was submitted.
#[derive(Clone, Copy)]
pub(super) struct Name {
    pub(super) digest: Digest,
    /// True if the entry was refused, so that its tile has another hash.
    pub(super) is_refused: bool,
}

/// An encoded bundle, full or partial.
#[derive(Clone, Default)]
pub(super) struct Bundle {
    /// The pieces before the tail, each with its offset. No entry spans two pieces.
    sealed: Vec<(usize, Arc<[u8]>)>,
    tail: Vec<u8>,
    /// Offset of the end of each entry.
    ends: Vec<usize>,
}

impl Bundle {
    pub(super) fn push(&mut self, entry: &[u8]) {
        let offset = self.tail_offset();
        // Neither a `LogEntry` nor a placeholder is ever too long.
        let _ = push_entry(&mut self.tail, entry);
        self.ends.push(offset + self.tail.len());
        if self.tail.len() >= PIECE_BYTES {
            self.sealed.push((offset, std::mem::take(&mut self.tail).into()));
        }
    }

    fn tail_offset(&self) -> usize {
        self.sealed.last().map_or(0, |(offset, piece)| offset + piece.len())
    }

    /// The pieces with their offsets, including the tail.
    fn pieces(&self) -> impl DoubleEndedIterator<Item = (usize, &[u8])> {
        let sealed = self.sealed.iter().map(|(offset, piece)| (*offset, &**piece));
        sealed.chain([(self.tail_offset(), &*self.tail)])
    }

    /// Returns the size in bytes of the first `width` entries, if there are that many.
    fn size_of(&self, width: usize) -> Option<usize> {
        width.checked_sub(1).map_or(Some(0), |last| self.ends.get(last).copied())
    }

    /// Returns the encoding of the first `width` entries, if there are that many.
    pub(super) fn first(&self, width: usize) -> Option<Cow<'_, [u8]>> {
        let size = self.size_of(width)?;
        if self.sealed.is_empty() {
            return self.tail.get(..size).map(Cow::Borrowed);
        }
        let pieces = self
            .pieces()
            .map_while(|(offset, piece)| piece.get(..piece.len().min(size.checked_sub(offset)?)));
        Some(pieces.collect::<Vec<_>>().concat().into())
    }

    pub(super) fn heads(&self) -> Vec<ItemHead> {
        (0..TILE_WIDTH).map_while(|position| self.entry(position)).map(ItemHead::of).collect()
    }

    fn entry(&self, position: usize) -> Option<&[u8]> {
        let (start, end) = (self.size_of(position)?, self.size_of(position + 1)?);
        let (offset, piece) = self.pieces().rfind(|(offset, _)| *offset <= start)?;
        piece.get(start - offset + size_of::<u16>()..end - offset)
    }
}

impl NewEntries {
    /// Continues a log of `size` entries, whose partial bundle is `open`.
    pub(super) fn after(size: u64, open: Bundle, room: usize) -> Self {
        Self {
            first: size,
            full: Vec::new(),
            open,
            names: Vec::with_capacity(room),
            positions: HashTable::with_capacity(room),
            hasher: FixedState::with_seed(RandomState::new().hash_one(())),
        }
    }

    /// Returns an empty successor with room for as many entries, so that its tables are rarely copied as they grow.
    pub(super) fn next(&self) -> Self {
        Self::after(self.first + self.names.len() as u64, self.open.clone(), self.names.len())
    }

    pub(super) fn extend(&mut self, entries: Vec<LogEntry>) {
        // A loop of its own lets the processor wait for many rows of the table at once.
        for entry in &entries {
            // The position always fits: 2^32 entries would take hundreds of GiB of memory.
            let row = (self.hash(&entry.name), u32::try_from(self.names.len()).unwrap_or(u32::MAX));
            self.positions.insert_unique(widened(row.0), row, |(hash, _)| widened(*hash));
            self.names.push(Name { digest: entry.name, is_refused: entry.name != entry.leaf_hash });
        }
        for entry in entries {
            self.open.push(entry.bytes());
            if self.open.ends.len() == TILE_WIDTH {
                let size = self.open.tail.len();
                // Bundles are usually about as large as the previous one, so little memory is moved or wasted.
                self.open.tail.shrink_to(size / 4 * 5);
                let tail = Vec::with_capacity(size / 16 * 17);
                let next = Bundle { sealed: Vec::new(), tail, ends: Vec::with_capacity(TILE_WIDTH) };
                self.full.push(std::mem::replace(&mut self.open, next));
            }
        }
    }

    /// Replaces a flushed entry, if it is in the first bundle. The next flush would otherwise write it again.
    pub(super) fn replace(&mut self, index: u64, placeholder: &[u8]) {
        if index / TILE_WIDTH as u64 != self.first / TILE_WIDTH as u64 {
            return;
        }
        let bundle = self.full.first_mut().unwrap_or(&mut self.open);
        let old = std::mem::take(bundle);
        for (position, entry) in (0..).zip((0..TILE_WIDTH).map_while(|position| old.entry(position))) {
            bundle.push(if position == index % TILE_WIDTH as u64 { placeholder } else { entry });
        }
    }

    /// Returns the index of the new entry with this name.
    #[inline]
    pub(super) fn index_of(&self, name: &Digest) -> Option<LeafIndex> {
        let hash = self.hash(name);
        let is_it = |row: &(u32, u32)| row.0 == hash && self.names[row.1 as usize].digest == *name;
        let (_, position) = self.positions.find(widened(hash), is_it)?;
        LeafIndex::new(self.first + u64::from(*position)).ok()
    }

    fn hash(&self, name: &Digest) -> u32 {
        (self.hasher.hash_one(name.halves()) >> 32) as u32
    }

    /// The names of the new entries, in order.
    pub(super) fn names(&self) -> &[Name] {
        &self.names
    }

    /// The names of the new entries, with their indices.
    pub(super) fn indexed(&self) -> impl Iterator<Item = (LeafIndex, &Name)> {
        (self.first..).map_while(|index| LeafIndex::new(index).ok()).zip(&self.names)
    }

    /// The bundles, with their numbers. The last one is partial, and may be empty.
    pub(super) fn bundles(&self) -> impl Iterator<Item = (u64, &Bundle)> {
        (self.first / TILE_WIDTH as u64..).zip(self.full.iter().chain([&self.open]))
    }

    pub(super) fn bundle(&self, number: u64) -> Option<&Bundle> {
        let place = usize::try_from(number.checked_sub(self.first / TILE_WIDTH as u64)?).ok()?;
        self.full.get(place).or((place == self.full.len()).then_some(&self.open))
    }

    pub(super) fn entry(&self, index: u64) -> Option<&[u8]> {
        self.bundle(index / TILE_WIDTH as u64)?.entry(usize::try_from(index % TILE_WIDTH as u64).ok()?)
    }
}

/// Repeats a hash, because the table uses both the lowest bits and the highest.
fn widened(hash: u32) -> u64 {
    u64::from(hash) << 32 | u64::from(hash)
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*};

    use super::{super::files::encode_bundle, *};

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        #[test]
        fn a_bundle_reads_the_same_however_it_is_cut_into_pieces(
            sizes in vec(prop_oneof![0..9_usize, 60_000..=65_535_usize], 0..24),
        ) {
            let (entries, mut bundle) = ((1..).zip(sizes).map(|(byte, size)| vec![byte; size]), Bundle::default());
            let entries: Vec<Vec<u8>> = entries.collect();
            for entry in &entries {
                bundle.push(entry);
                prop_assert!(bundle.tail.len() < PIECE_BYTES);
            }
            for width in 0..entries.len() + 2 {
                let expected = entries.get(..width).map(|first| encode_bundle(first.iter().map(Vec::as_slice)).unwrap());
                prop_assert!(bundle.first(width).map(Cow::into_owned) == expected);
                prop_assert!(bundle.entry(width) == entries.get(width).map(Vec::as_slice));
            }
        }
    }
}
