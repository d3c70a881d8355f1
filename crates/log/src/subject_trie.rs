//! The top of a [subject map](crate::SubjectMap), as hashes in memory over a sorted table of *rows*.
//!
//! A row is a subject's key with the index of an entry about it. The trie halves the keys until a region has few rows,
//! and keeps only the hash of such a *bucket*. A change reads the bucket's rows and hashes them again. No hash is ever
//! stored, so the table only gains rows, and nothing on disk changes in place.

mod plan;
mod proof;
#[cfg(test)]
mod tests;

use alloc::{boxed::Box, collections::BTreeSet, vec::Vec};
use core::{fmt, hint::black_box, mem};

use jurat_crypto::Digest;

use self::plan::{Plan, Step, hash_of};
pub use self::proof::{SubjectTop, prove_subject};
use crate::{
    EMPTY_ROOT, LeafIndex, SubjectRoot, TreeSize,
    subject::SubjectBatch,
    subject_node::{EMPTY_CHAIN, Leaf, bit_of, chain_of, prefix_of},
};

/// Number of keys whose paths are hashed together. They fill the lanes, and their plan stays in the processor's cache.
const KEYS_AT_ONCE: usize = 128;
/// Capacity of a bucket while all rows are in memory. Hashing is then most of a change's work.
const CACHED_CAPACITY: u8 = 4;
/// Least capacity of a bucket whose rows are on disk.
const MIN_CAPACITY: u8 = 8;
/// Capacity of a bucket in a large map, in rows. It bounds the work for one change.
const MAX_CAPACITY: u8 = 64;
/// Number of rows in the map for each row of capacity. Between the two limits, buckets grow instead of dividing, and
/// the trie stays at about 110 MiB.
const ROWS_PER_CAPACITY: u64 = if cfg!(test) { 20 } else { 600_000 };
/// Number of rows up to which buckets keep theirs in memory, at 40 bytes each.
const MAX_CACHED_ROWS: u64 = if cfg!(test) { 100 } else { 1_500_000 };

/// A subject's key in the map, and the index of an entry about it.
pub type SubjectRow = (Digest, LeafIndex);

/// The sorted table of all rows that were added to a trie.
pub trait SubjectRows {
    /// An error reading rows.
    type Error;

    /// Returns the first `limit` rows from `first` on whose keys are at most `last`, in order.
    fn rows(&self, first: SubjectRow, last: &Digest, limit: usize) -> Result<Vec<SubjectRow>, Self::Error>;

    /// Returns the error for missing rows.
    fn damaged(&self) -> Self::Error;
}

/// A table in memory. Add each batch's [keys](SubjectBatch::keys) after the trie has taken the batch.
impl SubjectRows for BTreeSet<SubjectRow> {
    type Error = MissingRows;

    fn rows(&self, first: SubjectRow, last: &Digest, limit: usize) -> Result<Vec<SubjectRow>, MissingRows> {
        Ok(self.range(first..=(*last, LeafIndex::MAX)).take(limit).copied().collect())
    }

    fn damaged(&self) -> MissingRows {
        MissingRows
    }
}

/// A table in memory lacks rows that were added to its trie.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the subject map's table lacks rows of earlier batches")]
pub struct MissingRows;

/// The hashes of a subject map, down to its buckets.
pub struct SubjectTrie {
    /// The root comes first. A place stands for the same region for ever, so proofs can overlap with changes.
    nodes: Vec<TrieNode>,
    rows: u64,
    expected_rows: u64,
    /// Empty between batches; only its memory is kept.
    work: Work,
}

/// A region of the keys in a [`SubjectTrie`].
#[derive(Clone, Debug)]
// The hash comes first, so that the hashes of three neighbours touch all lines of the first two in the processor's cache.
#[repr(C)]
pub struct TrieNode {
    /// Hash of the map's topmost node in the region.
    hash: Digest,
    /// Size of the log after the last entry in the region; zero if it has none.
    changed: TreeSize,
    content: Content,
}

#[derive(Clone, Debug)]
enum Content {
    /// `rows` is either complete or empty.
    Bucket { count: u8, rows: Box<[SubjectRow]> },
    /// A single subject with too many entries for a bucket.
    Subject(Box<BucketLeaf>),
    /// The halves in which `bit` is 0 and 1, at the place `left` and the next. One may be empty.
    Halves { bit: u8, left: usize },
}

/// A subject with its entries.
#[derive(Clone, Debug)]
struct BucketLeaf {
    key: Digest,
    first: LeafIndex,
    /// Number and chain of the entries, if there are several. Most subjects have one.
    several: Option<Box<(u64, Digest)>>,
}

impl BucketLeaf {
    /// Returns the subject's leaf in the trie.
    fn leaf(&self) -> Leaf {
        let (count, chain) = match self.several.as_deref() {
            Some(&(count, chain)) => (count, chain),
            None => (1, chain_of(EMPTY_CHAIN, [&self.first])),
        };
        Leaf { key: self.key, first: self.first, count, chain }
    }

    /// Adds a later entry about the subject.
    fn repeat(&mut self, index: LeafIndex) {
        let Leaf { count, chain, .. } = self.leaf();
        self.several = Some(Box::new((count.saturating_add(1), chain_of(chain, [&index]))));
    }
}

impl TrieNode {
    fn empty() -> Self {
        let content = Content::Bucket { count: 0, rows: Box::default() };
        Self { hash: EMPTY_ROOT, changed: TreeSize::EMPTY, content }
    }

    fn forget_rows(&mut self) {
        if let Content::Bucket { rows, .. } = &mut self.content {
            *rows = Box::default();
        }
    }
}

#[derive(Default)]
struct Work {
    plan: Plan,
    /// The places that wait for a hash of the plan.
    planned: Vec<(usize, Step)>,
    /// The places of the buckets that the batch has changed.
    buckets: Vec<usize>,
    leaves: Vec<BucketLeaf>,
}

impl SubjectTrie {
    /// Creates an empty trie, with buckets that suit a map of at least this many rows.
    #[must_use]
    pub fn new(expected_rows: u64) -> Self {
        Self { nodes: Vec::from([TrieNode::empty()]), rows: 0, expected_rows, work: Work::default() }
    }

    /// The root of the map.
    #[must_use]
    pub fn root(&self) -> SubjectRoot {
        SubjectRoot::from_digest(self.nodes[0].hash)
    }

    /// Returns a copy of the node at a place that [`prove_subject`] asks for.
    #[must_use]
    pub fn node(&self, place: usize) -> TrieNode {
        self.nodes.get(place).cloned().unwrap_or_else(TrieNode::empty)
    }

    /// Adds a batch. The entries about a subject must come in the log's order. After an error the map is unchanged.
    ///
    /// `table` has the rows of all earlier batches. It may have others that sort after all of them, so a trie can be
    /// restored by adding the table's own rows in order.
    pub fn add<T: SubjectRows>(&mut self, table: &T, batch: &SubjectBatch) -> Result<(), T::Error> {
        let was_cached = self.is_cached();
        if !was_cached {
            batch.keys().chunks(KEYS_AT_ONCE).try_for_each(|rows| self.load(table, rows))?;
        }

        self.rows += batch.keys().len() as u64;
        for rows in batch.keys().chunks(KEYS_AT_ONCE) {
            // Brings the paths into the processor's cache, which can't hold those of a whole batch.
            self.descend(rows);
            self.insert(0, 0, rows);
            self.work.plan.run(|hashes| {
                for (place, step) in self.work.planned.drain(..) {
                    self.nodes[place].hash = hashes.of(step);
                }
            });
        }

        match (was_cached, self.is_cached()) {
            (_, true) => {}
            (true, false) => self.nodes.iter_mut().for_each(TrieNode::forget_rows),
            (false, false) => self.work.buckets.iter().for_each(|place| self.nodes[*place].forget_rows()),
        }
        self.work.buckets.clear();
        Ok(())
    }

    fn is_cached(&self) -> bool {
        self.rows.max(self.expected_rows) <= MAX_CACHED_ROWS
    }

    fn capacity(&self) -> u8 {
        if self.is_cached() {
            return CACHED_CAPACITY;
        }
        let wanted = self.rows.max(self.expected_rows) / ROWS_PER_CAPACITY;
        u8::try_from(wanted).map_or(MAX_CAPACITY, |wanted| wanted.clamp(MIN_CAPACITY, MAX_CAPACITY))
    }

    /// Returns the place of each row's undivided region, with the number of bits that its keys share.
    ///
    /// Waiting for memory takes longer than hashing. So the paths advance side by side, and loops without branches
    /// touch all that an insertion will need, which lets the processor wait for many lines at once. That saves 1.1 µs
    /// an entry, a twentieth of a solo node's time.
    fn descend(&self, new: &[SubjectRow]) -> Vec<(usize, u16)> {
        let mut ends = alloc::vec![(0, 0); new.len()];
        let mut lines: Vec<&u8> = Vec::with_capacity(4 * new.len());
        let mut has_advanced = true;
        while mem::take(&mut has_advanced) {
            for (end, (key, _)) in ends.iter_mut().zip(new) {
                if let Content::Halves { bit, left } = self.nodes[end.0].content {
                    *end = (left + usize::from(bit_of(key, bit)), u16::from(bit) + 1);
                    has_advanced = true;
                    let pair = &self.nodes[left..left + 2];
                    lines.extend([&pair[0].hash.as_bytes()[0], &pair[1].hash.as_bytes()[0]]);
                    lines.extend(self.nodes.get(left + 2).map(|next| &next.hash.as_bytes()[0]));
                }
            }
            black_box(lines.drain(..).fold(0, |read, byte| read ^ byte));
        }

        for (place, _) in &ends {
            if let Content::Bucket { rows, .. } = &self.nodes[*place].content {
                lines.extend(rows.iter().map(|(key, _)| &key.as_bytes()[0]));
            }
        }
        black_box(lines.into_iter().fold(0, |read, byte| read ^ byte));
        ends
    }

    /// Reads the rows of the buckets to which new rows belong.
    fn load<T: SubjectRows>(&mut self, table: &T, new: &[SubjectRow]) -> Result<(), T::Error> {
        for ((place, bits), (key, _)) in self.descend(new).into_iter().zip(new) {
            if let Content::Bucket { count, rows } = &mut self.nodes[place].content
                && rows.len() != usize::from(*count)
            {
                let [first, last] = bounds(key, bits);
                let stored = table.rows((first, LeafIndex::default()), &last, usize::from(*count))?;
                if stored.len() != usize::from(*count) {
                    return Err(table.damaged());
                }
                *rows = stored.into();
            }
        }
        Ok(())
    }

    /// Adds sorted rows to a loaded region whose keys share `bits` bits. Plans its hash, unless it stays empty.
    fn insert(&mut self, place: usize, bits: u16, new: &[SubjectRow]) -> Option<Step> {
        let node = &mut self.nodes[place];
        let Some(last) = new.iter().map(|(_, index)| *index).max() else {
            return (node.changed != TreeSize::EMPTY).then(|| self.work.plan.known(&node.hash));
        };
        let changed = node.changed.max(last.size_through());

        let step = match &mut node.content {
            &mut Content::Halves { bit, left } => self.insert_in_halves(bit, left, new),
            Content::Bucket { rows, .. } => {
                let mut rows = [&**rows, new].concat();
                rows.sort();
                self.fill(place, bits, rows)
            }
            Content::Subject(leaf) if new.iter().all(|(key, _)| *key == leaf.key) => {
                for (_, index) in new {
                    leaf.repeat(*index);
                }
                Some(self.work.plan.leaf(leaf))
            }
            Content::Subject(leaf) => {
                let bit = u8::try_from(bits).ok()?;
                let side = usize::from(bit_of(&leaf.key, bit));
                let subject = node.clone();
                let left = self.divide(place, bit);
                self.nodes[left + side] = subject;
                self.insert_in_halves(bit, left, new)
            }
        }?;

        self.nodes[place].changed = changed;
        self.work.planned.push((place, step));
        Some(step)
    }

    fn insert_in_halves(&mut self, bit: u8, left: usize, new: &[SubjectRow]) -> Option<Step> {
        let (low, high) = new.split_at(new.partition_point(|(key, _)| !bit_of(key, bit)));
        let low = self.insert(left, u16::from(bit) + 1, low);
        let high = self.insert(left + 1, u16::from(bit) + 1, high);

        // The map has no node where one half is empty.
        let (Some(low), Some(high)) = (low, high) else { return low.or(high) };
        Some(self.work.plan.inner(bit, prefix_of(&new.first()?.0, bit), low, high))
    }

    /// Replaces a bucket by a region with these sorted rows, and plans its hash.
    fn fill(&mut self, place: usize, bits: u16, rows: Vec<SubjectRow>) -> Option<Step> {
        let count = u8::try_from(rows.len()).ok().filter(|count| *count <= self.capacity());
        if count.is_none() && rows.first()?.0 != rows.last()?.0 {
            // Different keys share fewer than 256 bits.
            let bit = u8::try_from(bits).ok()?;
            let left = self.divide(place, bit);
            return self.insert_in_halves(bit, left, &rows);
        }

        let Work { plan, leaves, buckets, .. } = &mut self.work;
        leaves.clear();
        extend_leaves(leaves, &rows);
        let step = hash_of(leaves, plan);
        self.nodes[place].content = match count {
            Some(count) => Content::Bucket { count, rows: rows.into() },
            None => Content::Subject(Box::new(leaves.pop()?)),
        };
        buckets.push(place);
        step
    }

    /// Gives a region two empty halves, and returns the place of the left one.
    fn divide(&mut self, place: usize, bit: u8) -> usize {
        let left = self.nodes.len();
        self.nodes.extend([TrieNode::empty(), TrieNode::empty()]);
        self.nodes[place].content = Content::Halves { bit, left };
        left
    }
}

impl fmt::Debug for SubjectTrie {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SubjectTrie({} rows)", self.rows)
    }
}

/// Continues sorted leaves with the next rows.
fn extend_leaves<'a>(leaves: &mut Vec<BucketLeaf>, rows: impl IntoIterator<Item = &'a SubjectRow>) {
    for &(key, index) in rows {
        match leaves.last_mut() {
            Some(leaf) if leaf.key == key => leaf.repeat(index),
            _ => leaves.push(BucketLeaf { key, first: index, several: None }),
        }
    }
}

/// Returns the lowest and the highest key that share their first `bits` bits with `key`.
fn bounds(key: &Digest, bits: u16) -> [Digest; 2] {
    let Ok(bits) = u8::try_from(bits) else { return [*key; 2] };
    let shared = prefix_of(&Digest::from_bytes([0xff; 32]), bits);
    let highest = core::array::from_fn(|byte| key.as_bytes()[byte] | !shared.as_bytes()[byte]);
    [prefix_of(key, bits), Digest::from_bytes(highest)]
}
