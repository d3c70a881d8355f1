//! Proofs from a trie, for any earlier size of the log.
//!
//! A region that has not changed since that size has its hash in the trie. The others are hashed again from their
//! rows, without the later ones. With a [`SubjectTop`], that is done once for all proofs of a size.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use super::{
    BucketLeaf,
    plan::{Plan, hash_of},
};
use super::{Content, SubjectRows, TrieNode, bounds, extend_leaves};
use crate::{
    EMPTY_ROOT, LeafIndex, SubjectProof, TreeSize,
    subject_map::Search,
    subject_node::{Node, bit_of, common_bits, prefix_of, subject_key},
};

/// Number of rows that are read at once. One subject may have millions.
const ROWS_AT_ONCE: usize = if cfg!(test) { 5 } else { 4096 };
/// Approximate number of entries in a region that is read whole for an old size.
const BULK_ENTRIES: u64 = 256;
/// Number of bits that the keys share in the smallest regions of a [`SubjectTop`].
const TOP_BITS: u16 = if cfg!(test) { 4 } else { 14 };

/// The hashes of the map's largest regions at one size of the log, in at most 1 MiB. The default has none.
#[derive(Debug, Default)]
pub struct SubjectTop {
    /// The known hashes by [slot](Region::slot). That of an empty region is [`EMPTY_ROOT`].
    hashes: Vec<Option<Digest>>,
}

impl SubjectTop {
    /// Maximum number of nodes that [`at`](Self::at) asks for if nothing has changed.
    pub const NODES: u64 = 3 << TOP_BITS;

    /// Hashes the regions, with about the work of one [proof](prove_subject) without a top.
    pub fn at<T: SubjectRows>(
        node: &dyn Fn(usize) -> TrieNode,
        table: &T,
        size: TreeSize,
    ) -> Result<Self, T::Error> {
        let mut top = Self::default();
        Earlier::new(node, table, &Self::default(), size).record(Region::WHOLE, &mut top)?;
        top.hashes.shrink_to_fit();
        Ok(top)
    }

    fn hash(&self, region: Region) -> Option<Digest> {
        *self.hashes.get(region.slot()?)?
    }
}

/// Proves which entries a log of the given size has about a subject, or that it has none. The more entries were added
/// since, the longer the proof takes, unless `top` has hashes. They must be those of this size.
///
/// `node` calls [`SubjectTrie::node`](super::SubjectTrie::node). Trie and table may grow between two calls.
pub fn prove_subject<T: SubjectRows>(
    node: &dyn Fn(usize) -> TrieNode,
    table: &T,
    top: &SubjectTop,
    subject: &Digest,
    size: TreeSize,
) -> Result<SubjectProof, T::Error> {
    Ok(SubjectProof::of_search(subject, search(node, table, top, &subject_key(subject), size)?))
}

pub(super) fn search<T: SubjectRows>(
    node: &dyn Fn(usize) -> TrieNode,
    table: &T,
    top: &SubjectTop,
    key: &Digest,
    size: TreeSize,
) -> Result<Search, T::Error> {
    Earlier::new(node, table, top, size).search(Region::WHOLE, key)
}

/// The keys that begin with the same bits, and the place of their node.
#[derive(Clone, Copy)]
struct Region {
    place: usize,
    bits: u16,
    prefix: Digest,
}

impl Region {
    const WHOLE: Self = Self { place: 0, bits: 0, prefix: Digest::from_bytes([0; 32]) };

    /// Returns the region's number in a [`SubjectTop`]: a one, followed by the bits that its keys share.
    fn slot(self) -> Option<usize> {
        let [first, second, ..] = *self.prefix.as_bytes();
        let marked = 1 << 16 | usize::from(u16::from_be_bytes([first, second]));
        (self.bits <= TOP_BITS).then(|| marked >> (16 - self.bits))
    }

    /// Returns the region's hash from those of its halves. The map has no node where one is empty.
    fn join(self, bit: u8, halves: [Option<Digest>; 2]) -> Option<Digest> {
        match halves {
            [Some(left), Some(right)] => Some(Node::Inner { bit, prefix: self.prefix, left, right }.hash()),
            [left, right] => left.or(right),
        }
    }

    fn halves(self, bit: u8, left: usize) -> [Self; 2] {
        [0, 1].map(|side: u8| {
            let mut prefix = *self.prefix.as_bytes();
            prefix[usize::from(bit / 8)] |= side << (7 - bit % 8);
            Self { place: left + usize::from(side), bits: self.bits + 1, prefix: Digest::from_bytes(prefix) }
        })
    }
}

/// A view of the map at the time when the log had `size` entries.
struct Earlier<'a, T> {
    node: &'a dyn Fn(usize) -> TrieNode,
    table: &'a T,
    top: &'a SubjectTop,
    size: TreeSize,
    /// Changed regions with at least this many bits are read whole.
    bulk_bits: u32,
    plan: Plan,
}

impl<'a, T: SubjectRows> Earlier<'a, T> {
    fn new(node: &'a dyn Fn(usize) -> TrieNode, table: &'a T, top: &'a SubjectTop, size: TreeSize) -> Self {
        // After an eighth of the log, most buckets have changed, and one read serves many of them.
        let latest = node(0).changed.value();
        let is_old = size.value() < latest - latest / 8;
        let bulk_bits = (latest / BULK_ENTRIES).checked_ilog2().filter(|_| is_old).unwrap_or(u32::MAX);
        Self { node, table, top, size, bulk_bits, plan: Plan::default() }
    }

    /// Like [`hash`](Self::hash), and notes the hashes of the region and its parts in `top`.
    fn record(&mut self, region: Region, top: &mut SubjectTop) -> Result<Option<Digest>, T::Error> {
        let node = (self.node)(region.place);
        let hash = match node.content {
            Content::Halves { bit, left } if region.bits < TOP_BITS => {
                let [low, high] = region.halves(bit, left);
                let halves = [self.record(low, top)?, self.record(high, top)?];
                if node.changed <= self.size { Some(node.hash) } else { region.join(bit, halves) }
            }
            _ => self.hash(region)?,
        };

        if let Some(slot) = region.slot() {
            top.hashes.resize(top.hashes.len().max(slot + 1), None);
            top.hashes[slot] = Some(hash.unwrap_or(EMPTY_ROOT));
        }
        Ok(hash)
    }

    /// Follows a key from a region's topmost node until it ends or diverges.
    fn search(&mut self, region: Region, key: &Digest) -> Result<Search, T::Error> {
        if self.top.hash(region) == Some(EMPTY_ROOT) {
            return Ok(Search { path: Vec::new(), end: None });
        }
        let node = (self.node)(region.place);
        let Content::Halves { bit, left } = node.content else {
            let leaves = self.leaves(region, node)?;
            return Ok(self.search_leaves(&leaves, key));
        };
        let [low, high] = region.halves(bit, left);
        let (near, far) = if bit_of(key, bit) { (high, low) } else { (low, high) };

        let mut found = self.search(near, key)?;
        if found.end.is_none() {
            return self.search(far, key);
        }
        if common_bits(&region.prefix, key) >= region.bits {
            found.path.extend(self.hash(far)?.map(|sibling| (bit, sibling)));
        } else if let (Some(left), Some(right)) = (self.hash(low)?, self.hash(high)?) {
            found.end = Some(Node::Inner { bit, prefix: region.prefix, left, right });
        }
        Ok(found)
    }

    fn search_leaves(&mut self, leaves: &[BucketLeaf], key: &Digest) -> Search {
        let ends = leaves.first().zip(leaves.last());
        let Some(bit) = ends.and_then(|(first, last)| u8::try_from(common_bits(&first.key, &last.key)).ok())
        else {
            return Search { path: Vec::new(), end: leaves.first().map(|only| Node::Leaf(only.leaf())) };
        };
        let prefix = prefix_of(&leaves[0].key, bit);
        let (low, high) = leaves.split_at(leaves.partition_point(|leaf| !bit_of(&leaf.key, bit)));

        if prefix != prefix_of(key, bit) {
            let hashes = self.hash_leaves(low).zip(self.hash_leaves(high));
            let end = hashes.map(|(left, right)| Node::Inner { bit, prefix, left, right });
            return Search { path: Vec::new(), end };
        }
        let (near, far) = if bit_of(key, bit) { (high, low) } else { (low, high) };
        let mut found = self.search_leaves(near, key);
        found.path.extend(self.hash_leaves(far).map(|sibling| (bit, sibling)));
        found
    }

    /// Returns the hash of a region's topmost node, or `None` if the region was empty.
    fn hash(&mut self, region: Region) -> Result<Option<Digest>, T::Error> {
        if let Some(hash) = self.top.hash(region) {
            return Ok((hash != EMPTY_ROOT).then_some(hash));
        }
        let node = (self.node)(region.place);
        if node.changed <= self.size {
            return Ok((node.changed != TreeSize::EMPTY).then_some(node.hash));
        }
        let is_bulk = u32::from(region.bits) >= self.bulk_bits;
        let (&Content::Halves { bit, left }, false) = (&node.content, is_bulk) else {
            let leaves = self.leaves(region, node)?;
            return Ok(self.hash_leaves(&leaves));
        };

        let [low, high] = region.halves(bit, left);
        Ok(region.join(bit, [self.hash(low)?, self.hash(high)?]))
    }

    fn hash_leaves(&mut self, leaves: &[BucketLeaf]) -> Option<Digest> {
        let step = hash_of(leaves, &mut self.plan)?;
        let mut hash = None;
        self.plan.run(|hashes| hash = Some(hashes.of(step)));
        hash
    }

    /// Returns the earlier leaves of a region.
    fn leaves(&self, region: Region, node: TrieNode) -> Result<Vec<BucketLeaf>, T::Error> {
        let mut leaves = Vec::new();
        match node.content {
            Content::Subject(leaf) if node.changed <= self.size => leaves.push(*leaf),
            Content::Bucket { count, rows } if rows.len() == usize::from(count) => {
                extend_leaves(&mut leaves, rows.iter().filter(|(_, index)| self.size.contains(*index)));
            }
            _ => {
                let [first, last] = bounds(&region.prefix, region.bits);
                let mut next = Some((first, LeafIndex::default()));
                while let Some(first) = next {
                    let mut rows = self.table.rows(first, &last, ROWS_AT_ONCE + 1)?;
                    next = if rows.len() > ROWS_AT_ONCE { rows.pop() } else { None };
                    extend_leaves(&mut leaves, rows.iter().filter(|(_, index)| self.size.contains(*index)));
                }
            }
        }
        Ok(leaves)
    }
}
