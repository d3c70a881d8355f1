//! A subject map stored in [pages](crate::subject_page), which are replaced as the map grows.
//!
//! Nodes that can be computed from others are not stored, so an entry costs about 70 bytes. Earlier maps
//! remain available, because each part records the last entry that changed it. A proof for an earlier size of
//! the log uses the parts that have not changed since, and removes later entries from the others.

use alloc::{sync::Arc, vec::Vec};

use jurat_crypto::Digest;

use crate::{
    LeafIndex, SubjectBatch, SubjectCache, SubjectProof, SubjectRegion, SubjectRoot, TreeSize,
    subject_map::Search,
    subject_node::{EMPTY_CHAIN, Leaf, Node, bit_of, chain_of, common_bits, prefix_of, subject_key},
    subject_page::{Page, PageLeaf, PageLink},
};

/// A store from which a map's pages are read.
pub trait SubjectPages {
    /// An error reading a page.
    type Error: core::error::Error + 'static;

    /// Returns the latest page of a region, or `None` if it has none.
    fn page(&mut self, region: SubjectRegion) -> Result<Option<Arc<[u8]>>, Self::Error>;

    /// Returns the repeated entries about the subject with this key, in order, up to this size of the log.
    /// They were recorded from [`SubjectChanges::repeats`].
    fn repeats(&mut self, key: &Digest, size: TreeSize) -> Result<Vec<LeafIndex>, Self::Error>;

    /// Returns the error for a missing or altered page.
    fn damaged(&self) -> Self::Error;
}

/// The latest subject map: its root and the checksum of its topmost page.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct PagedSubjects {
    root: SubjectRoot,
    check: u64,
}

/// The changes that a batch makes to a map.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SubjectChanges {
    /// The map including the batch.
    pub map: PagedSubjects,
    /// New pages and pages that replace old ones, in the order of their regions.
    pub pages: Vec<(SubjectRegion, Arc<[u8]>)>,
    /// Further entries about subjects that already had one, each with the key of its subject.
    pub repeats: Vec<(Digest, LeafIndex)>,
}

impl PagedSubjects {
    /// The map of the empty log.
    pub const EMPTY: Self = Self { root: SubjectRoot::EMPTY, check: 0 };

    /// Restores a map created by [`extend`](Self::extend).
    #[must_use]
    pub const fn new(root: SubjectRoot, check: u64) -> Self {
        Self { root, check }
    }

    /// The root to which the log commits.
    #[must_use]
    pub const fn root(&self) -> SubjectRoot {
        self.root
    }

    /// Checksum of the topmost page.
    #[must_use]
    pub const fn check(&self) -> u64 {
        self.check
    }

    /// Adds a batch of subjects, each with the index of an entry about it, as
    /// [`SubjectMap::extend`](crate::SubjectMap::extend) does. The entries must be in the log's order.
    ///
    /// Each page is verified against the checksum in the page above it. For many batches, a [`SubjectCache`] is
    /// faster.
    pub fn extend<S: SubjectPages>(
        &self,
        store: &mut S,
        batch: &[(Digest, LeafIndex)],
    ) -> Result<SubjectChanges, S::Error> {
        let mut cache = SubjectCache::new(*self);
        let repeats = cache.add(store, &SubjectBatch::of_subjects(batch))?;
        let changed = cache.take_changes(u16::MAX);
        Ok(SubjectChanges { map: Self::new(cache.root(), changed.check), pages: changed.pages, repeats })
    }
}

/// A part of the trie, represented by its topmost node.
#[derive(Clone, Copy)]
struct Subtree {
    /// One of its keys, or the digits that all its keys share.
    key: Digest,
    hash: Digest,
    end: SubtreeEnd,
}

#[derive(Clone, Copy)]
enum SubtreeEnd {
    Leaf(Leaf),
    Region(SubjectRegion),
}

impl Subtree {
    fn of_leaf(leaf: Leaf) -> Self {
        Self { key: leaf.key, hash: Node::Leaf(leaf).hash(), end: SubtreeEnd::Leaf(leaf) }
    }

    fn of_link(region: SubjectRegion, link: &PageLink) -> Self {
        let below = region.below(link.digit);
        Self { key: *below.prefix(), hash: link.hash, end: SubtreeEnd::Region(below) }
    }
}

/// Returns the bit at which sorted subtrees diverge, and the number of those on its left.
fn parting(subtrees: &[Subtree]) -> Option<(u8, usize)> {
    let [first, .., last] = subtrees else { return None };
    // Different keys in sorted order share fewer than 256 bits.
    let bit = u8::try_from(common_bits(&first.key, &last.key)).ok()?;
    Some((bit, subtrees.partition_point(|subtree| !bit_of(&subtree.key, bit))))
}

/// Returns the hash of the topmost node over sorted subtrees, of which there must be at least one.
fn hash_of(subtrees: &[Subtree]) -> Digest {
    match parting(subtrees) {
        Some((bit, left)) => node_over(subtrees, bit, left).hash(),
        None => subtrees.first().map_or(*SubjectRoot::EMPTY.digest(), |only| only.hash),
    }
}

fn node_over(subtrees: &[Subtree], bit: u8, left: usize) -> Node {
    let (low, high) = subtrees.split_at(left);
    let prefix = prefix_of(&subtrees[0].key, bit);
    Node::Inner { bit, prefix, left: hash_of(low), right: hash_of(high) }
}

/// A view of the map at the time when the log had `size` entries.
struct Earlier<'a, S> {
    store: &'a mut S,
    size: TreeSize,
}

impl<S: SubjectPages> Earlier<'_, S> {
    /// Returns the earlier subtrees of a region's page, in order.
    fn subtrees(&mut self, region: SubjectRegion) -> Result<Vec<Subtree>, S::Error> {
        let page = self.store.page(region)?;
        let page = page.and_then(|page| Page::decode(&page)).ok_or_else(|| self.store.damaged())?;
        let mut subtrees = Vec::new();
        match page {
            Page::Leaves(leaves) => {
                let size = self.size;
                for known in leaves.into_iter().filter(|known| size.contains(known.first)) {
                    subtrees.push(Subtree::of_leaf(self.leaf(&known)?));
                }
            }
            Page::Links(links) => {
                for link in links {
                    let subtree = Subtree::of_link(region, &link);
                    if self.size.contains(link.last) {
                        subtrees.push(subtree);
                        continue;
                    }
                    let below = self.subtrees(region.below(link.digit))?;
                    if !below.is_empty() {
                        subtrees.push(Subtree { hash: hash_of(&below), ..subtree });
                    }
                }
            }
        }
        Ok(subtrees)
    }

    fn leaf(&mut self, known: &PageLeaf) -> Result<Leaf, S::Error> {
        let leaf = known.leaf();
        if self.size.contains(known.last()) {
            return Ok(leaf);
        }
        let repeats = self.store.repeats(&leaf.key, self.size)?;
        let chain = chain_of(chain_of(EMPTY_CHAIN, [&leaf.first]), &repeats);
        Ok(Leaf { count: 1 + repeats.len() as u64, chain, ..leaf })
    }

    /// Follows a key from the root until it ends or diverges.
    fn search(&mut self, key: &Digest) -> Result<Search, S::Error> {
        let (mut path, mut subtrees) = (Vec::new(), self.subtrees(SubjectRegion::WHOLE)?);
        let end = loop {
            let Some((bit, left)) = parting(&subtrees) else {
                match subtrees.first().map(|only| only.end) {
                    Some(SubtreeEnd::Region(region)) => subtrees = self.subtrees(region)?,
                    Some(SubtreeEnd::Leaf(leaf)) => break Some(Node::Leaf(leaf)),
                    None => break None,
                }
                continue;
            };
            if common_bits(&subtrees[0].key, key) < u16::from(bit) {
                break Some(node_over(&subtrees, bit, left));
            }
            let right = subtrees.split_off(left);
            let (next, other) = if bit_of(key, bit) { (right, subtrees) } else { (subtrees, right) };
            path.push((bit, hash_of(&other)));
            subtrees = next;
        };
        path.reverse();
        Ok(Search { path, end })
    }
}

impl SubjectProof {
    /// Proves which entries a log of the given size has about a subject, or that it has none. The store may
    /// have later maps; the more entries were added since, the longer the proof takes.
    pub fn of_pages<S: SubjectPages>(
        store: &mut S,
        subject: &Digest,
        size: TreeSize,
    ) -> Result<Self, S::Error> {
        let found = if store.page(SubjectRegion::WHOLE)?.is_none() {
            Search { path: Vec::new(), end: None }
        } else {
            Earlier { store, size }.search(&subject_key(subject))?
        };
        Ok(Self::of_search(subject, found))
    }
}

/// Returns the first entry about a subject and the key by which a store finds its repeated entries, or `None`
/// if no entry is about the subject.
pub fn first_entry_about<S: SubjectPages>(
    store: &mut S,
    subject: &Digest,
) -> Result<Option<(LeafIndex, Digest)>, S::Error> {
    let key = subject_key(subject);
    let mut region = SubjectRegion::WHOLE;
    while let Some(page) = store.page(region)? {
        match Page::decode(&page).ok_or_else(|| store.damaged())? {
            Page::Leaves(leaves) => {
                let place = leaves.binary_search_by(|known| known.key.cmp(&key));
                return Ok(place.ok().map(|place| (leaves[place].first, key)));
            }
            Page::Links(links) => {
                let digit = region.digit_of(&key);
                if links.binary_search_by_key(&digit, |link| link.digit).is_err() {
                    return Ok(None);
                }
                region = region.below(digit);
            }
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use alloc::{collections::BTreeMap, vec, vec::Vec};
    use core::convert::Infallible;

    use proptest::prelude::*;

    use super::*;
    use crate::{SubjectMap, SubjectNode, SubjectNodes, SubjectNodesMut};

    /// The same map in both forms: as pages in memory, and as the nodes of a `SubjectMap`.
    #[derive(Default)]
    struct Both {
        pages: BTreeMap<SubjectRegion, Arc<[u8]>>,
        repeats: Vec<(Digest, LeafIndex)>,
        nodes: Vec<SubjectNode>,
    }

    impl SubjectPages for Both {
        type Error = Infallible;

        fn page(&mut self, region: SubjectRegion) -> Result<Option<Arc<[u8]>>, Infallible> {
            Ok(self.pages.get(&region).cloned())
        }

        fn repeats(&mut self, key: &Digest, size: TreeSize) -> Result<Vec<LeafIndex>, Infallible> {
            let is_asked = |(of, index): &&(Digest, LeafIndex)| of == key && size.contains(*index);
            Ok(self.repeats.iter().filter(is_asked).map(|(_, index)| *index).collect())
        }

        fn damaged(&self) -> Infallible {
            panic!("a page is missing or another")
        }
    }

    impl SubjectNodes for Both {
        type Error = Infallible;

        fn node(&mut self, place: u64, _: &Digest) -> Result<SubjectNode, Infallible> {
            Ok(self.nodes[usize::try_from(place).unwrap()])
        }
    }

    impl SubjectNodesMut for Both {
        fn push(&mut self, node: &SubjectNode) -> Result<u64, Infallible> {
            self.nodes.push(*node);
            Ok(self.nodes.len() as u64 - 1)
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        /// Each step adds a batch, writes some shards, and then may evict or lose the cache.
        #[test]
        fn shards_can_be_written_in_any_order(
            steps in prop::collection::vec((prop_oneof![1..20_u64, 1..400_u64], any::<u16>(), 0..4), 1..20),
        ) {
            let (mut store, mut map) = (Both::default(), SubjectMap::EMPTY);
            let (mut cache, mut backlog, mut all) = (SubjectCache::new(PagedSubjects::EMPTY), Vec::new(), Vec::new());
            for (count, shards, then) in steps {
                let pair = |index: u64| (Digest::of(&(index % 900).to_be_bytes()), LeafIndex::new(index).unwrap());
                let pairs: Vec<_> = (0..count).map(|i| pair(all.len() as u64 + i)).collect();
                let batch = SubjectBatch::of_subjects(&pairs);
                cache.add(&mut store, &batch).unwrap();
                map.extend(&mut store, &pairs).unwrap();
                prop_assert_eq!(cache.root(), map.root());
                all.extend(pairs);
                let changed = cache.take_changes(shards);
                store.pages.extend(changed.pages);
                backlog.extend_from_slice(batch.keys());
                backlog.retain(|(key, _)| changed.shards >> (key.as_bytes()[0] >> 4) & 1 == 0);
                if then == 0 {
                    cache.evict();
                } else if then == 1 {
                    cache = SubjectCache::new(PagedSubjects::new(map.root(), changed.check));
                    cache.add(&mut store, &SubjectBatch::of_keys(backlog.clone())).unwrap();
                    prop_assert_eq!(cache.root(), map.root());
                }
            }
            store.pages.extend(cache.take_changes(u16::MAX).pages);
            let at_once = PagedSubjects::EMPTY.extend(&mut Both::default(), &all).unwrap();
            prop_assert!(store.pages.into_iter().eq(at_once.pages));
            cache.evict();
            prop_assert!(cache.bytes() < 4096, "only the topmost page stays");
        }
    }

    #[test]
    fn large_batches_give_the_roots_of_the_nodes() {
        let (mut store, mut paged, mut map) = (Both::default(), PagedSubjects::EMPTY, SubjectMap::EMPTY);
        for batch in [0..7_000_u64, 7_000..7_001, 7_001..7_300, 7_300..12_000] {
            let pair =
                |index: u64| (Digest::of(&(index % 11_000).to_be_bytes()), LeafIndex::new(index).unwrap());
            let pairs: Vec<_> = batch.map(pair).collect();
            let changes = paged.extend(&mut store, &pairs).unwrap();
            store.pages.extend(changes.pages);
            paged = changes.map;
            map.extend(&mut store, &pairs).unwrap();
            assert_eq!(paged.root(), map.root());
        }
    }

    proptest! {
        /// For all batches, both forms give the same roots and proofs, and the latest pages prove every
        /// earlier size.
        #[test]
        fn pages_prove_what_nodes_prove(batches in proptest::collection::vec(proptest::collection::vec(0_u8..=255, 0..60), 1..12)) {
            let (mut store, mut paged, mut map) = (Both::default(), PagedSubjects::EMPTY, SubjectMap::EMPTY);
            let (mut next, mut history) = (0, Vec::new());
            for batch in &batches {
                let pairs: Vec<_> = (next..).zip(batch)
                    .map(|(index, subject)| (Digest::of(&[*subject]), LeafIndex::new(index).unwrap())).collect();
                next += batch.len() as u64;
                let changes = paged.extend(&mut store, &pairs).unwrap();
                store.pages.extend(changes.pages);
                store.repeats.extend(changes.repeats);
                paged = changes.map;
                map.extend(&mut store, &pairs).unwrap();
                prop_assert_eq!(paged.root(), map.root());
                history.push((TreeSize::new(next).unwrap(), map));
            }
            for (size, map) in history {
                for subject in [0, 1, 100, 255].map(|subject: u8| Digest::of(&[subject])) {
                    let proof = SubjectProof::of_pages(&mut store, &subject, size).unwrap();
                    prop_assert_eq!(&proof, &map.prove(&mut store, &subject).unwrap());
                    prop_assert!(proof.verify(&map.root()).is_ok());
                }
            }
            for subject in 0..=255_u8 {
                let first = batches.iter().flatten().position(|other| *other == subject);
                let found = first_entry_about(&mut store, &Digest::of(&[subject])).unwrap();
                prop_assert_eq!(found.map(|(index, _)| index.value()), first.map(|first| first as u64));
            }
        }

        #[test]
        fn pages_are_read_as_they_are_written(bytes in proptest::collection::vec(any::<u8>(), 0..200), kind in 0_u8..4) {
            let bytes = [vec![kind], bytes].concat();
            if let Some(page) = Page::decode(&bytes) {
                let written = match page {
                    Page::Leaves(leaves) => Page::encode_leaves(&leaves),
                    Page::Links(links) => Page::encode_links(&core::array::from_fn(|at| links.get(at).copied())),
                };
                prop_assert_eq!(&*written, bytes);
            }
        }
    }
}
