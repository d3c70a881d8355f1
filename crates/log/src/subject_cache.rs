//! A write-back cache for the [pages](crate::subject_page) of a subject map.
//!
//! Keys are random, so in a long log each entry changes a page of its own. The cache changes pages in place and
//! remembers their inner hashes. Its owner writes them back one *shard* at a time: all keys with the same first hex
//! digit. The stored pages always form a valid map, though one that lacks the latest entries of each shard.

mod changes;
pub(crate) mod leaf_hashes;
mod link_hashes;
pub(crate) mod plan;
mod region;

use alloc::{sync::Arc, vec::Vec};
use core::fmt;

use jurat_crypto::Digest;

use self::{
    changes::Changes,
    link_hashes::Above,
    plan::Plan,
    region::{Content, Region},
};
use crate::{
    LeafIndex, PagedSubjects, SubjectPages, SubjectRegion, SubjectRoot,
    hash::hash_short_messages,
    subject_node::key_message,
    subject_page::{Page, PageLink, check_of},
};

/// Number of keys whose paths are hashed together. They fill the lanes, and their plan stays in the processor's cache.
pub(crate) const KEYS_AT_ONCE: usize = 128;

/// Keys of subjects in the map, each with the index of an entry about it. Sorted, and without duplicates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SubjectBatch(Vec<(Digest, LeafIndex)>);

impl SubjectBatch {
    /// Creates a batch from the digests of subjects.
    #[must_use]
    pub fn of_subjects(subjects: &[(Digest, LeafIndex)]) -> Self {
        let keys = hash_short_messages(subjects.iter().map(|(subject, _)| key_message(subject)));
        Self::of_keys(keys.into_iter().zip(subjects).map(|(key, (_, index))| (key, *index)).collect())
    }

    /// Creates a batch from the [keys](Self::keys) of other batches.
    #[must_use]
    pub fn of_keys(mut keys: Vec<(Digest, LeafIndex)>) -> Self {
        keys.sort_unstable();
        keys.dedup();
        Self(keys)
    }

    /// The keys with their entries.
    #[must_use]
    pub fn keys(&self) -> &[(Digest, LeafIndex)] {
        &self.0
    }
}

/// Pages that must be stored together.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChangedPages {
    /// New pages and pages that replace old ones, in the order of their regions.
    pub pages: Vec<(SubjectRegion, Arc<[u8]>)>,
    /// Checksum of the topmost stored page.
    pub check: u64,
    /// The shards that these pages bring up to date: one bit for each first digit, the lowest for 0.
    pub shards: u16,
}

/// The recently used part of a subject map, with the changes that are not stored yet.
pub struct SubjectCache {
    root: Digest,
    top: Region,
    /// Links on the topmost stored page; `None` if that page has leaves, or was not read yet.
    stored_links: Option<[Option<PageLink>; 16]>,
    /// Empty between batches; only its memory is kept.
    plan: Plan,
}

impl SubjectCache {
    /// Creates an empty cache over stored pages.
    #[must_use]
    pub fn new(stored: PagedSubjects) -> Self {
        let is_empty = stored == PagedSubjects::EMPTY;
        let top = if is_empty { Region::EMPTY } else { Region::stored(LeafIndex::default(), stored.check()) };
        Self { root: *stored.root().digest(), top, stored_links: None, plan: Plan::default() }
    }

    /// The root of the map with all added batches.
    #[must_use]
    pub const fn root(&self) -> SubjectRoot {
        SubjectRoot::from_digest(self.root)
    }

    /// Reads the pages that a batch will change, and returns the number of bytes by which the cache grew. Each page
    /// is verified against the checksum in the page above it.
    pub fn load<S: SubjectPages>(&mut self, store: &mut S, batch: &SubjectBatch) -> Result<usize, S::Error> {
        if self.top.is_loaded(&batch.0) {
            return Ok(0);
        }
        let was_stored = matches!(self.top.content, Content::Stored);
        let loaded = self.top.load(store, SubjectRegion::WHOLE, &batch.0);
        if was_stored && let Content::Links(links) = &self.top.content {
            self.stored_links = Some(links.to_page());
        }
        loaded
    }

    /// Adds a batch, and returns its entries about subjects that already had one. The entries about a subject must
    /// be added in the log's order. After an error the map is unchanged.
    pub fn add<S: SubjectPages>(
        &mut self,
        store: &mut S,
        batch: &SubjectBatch,
    ) -> Result<Vec<(Digest, LeafIndex)>, S::Error> {
        self.add_if(store, batch, |_| Ok(()))
    }

    /// Like [`add`](Self::add), unless `allow` returns an error. `allow` receives the number of bytes [loaded](Self::load).
    pub fn add_if<S: SubjectPages>(
        &mut self,
        store: &mut S,
        batch: &SubjectBatch,
        allow: impl FnOnce(usize) -> Result<(), S::Error>,
    ) -> Result<Vec<(Digest, LeafIndex)>, S::Error> {
        allow(self.load(store, batch)?)?;
        let mut repeats = Vec::new();
        for keys in batch.0.chunks(KEYS_AT_ONCE) {
            self.top.insert(SubjectRegion::WHOLE, keys, &mut repeats);
            let mut changes = Changes::new(&mut self.plan, keys.len());
            self.top.collect(SubjectRegion::WHOLE, Above::default(), &mut changes);
            self.root = changes.hash().unwrap_or(self.root);
        }
        Ok(repeats)
    }

    /// Returns the latest page of a region, for searches and proofs. If it is `None`, the stored one is the latest.
    #[must_use]
    pub fn page(&self, wanted: SubjectRegion) -> Option<Arc<[u8]>> {
        let (mut region, mut at) = (&self.top, SubjectRegion::WHOLE);
        while at != wanted {
            let (Content::Links(links), digit) = (&region.content, at.digit_of(wanted.prefix())) else {
                return None;
            };
            (region, at) = (&links.below[usize::from(digit)], at.below(digit));
        }
        region.encode()
    }

    /// Returns the changed pages of at least these [shards](ChangedPages::shards). They must be stored before the
    /// next call of [`evict`](Self::evict).
    pub fn take_changes(&mut self, mut shards: u16) -> ChangedPages {
        let mut pages = Vec::new();
        if let (Content::Links(links), Some(stored)) = (&mut self.top.content, &mut self.stored_links) {
            for digit in link_hashes::bits(shards) {
                links.below[usize::from(digit)].take_changes(SubjectRegion::WHOLE.below(digit), &mut pages);
                stored[usize::from(digit)] = links.link(digit);
            }
            if !pages.is_empty() {
                let page = Page::encode_links(stored);
                self.top.check = check_of(&page);
                pages.push((SubjectRegion::WHOLE, page));
            }
        } else {
            // The topmost stored page has the leaves of all shards, so none can stay behind.
            shards = u16::MAX;
            self.top.take_changes(SubjectRegion::WHOLE, &mut pages);
            if let Content::Links(links) = &self.top.content {
                self.stored_links = Some(links.to_page());
            }
        }
        pages.sort_by_key(|(region, _)| region.digits());
        ChangedPages { pages, check: self.top.check, shards }
    }

    /// Returns the approximate memory of the cache in bytes. This visits all its pages of links.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.top.bytes()
    }

    /// Removes the pages that have not changed since they were read or taken.
    pub fn evict(&mut self) {
        self.top.evict_below();
    }
}

impl fmt::Debug for SubjectCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SubjectCache({:?})", self.root)
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;

    use proptest::{collection::vec, prelude::*};

    use super::*;
    use crate::{
        TreeSize,
        subject_node::{EMPTY_CHAIN, Leaf, Node, bit_of, chain_of, common_bits, prefix_of},
    };

    /// Pages of which only some more can be read.
    struct Pages(BTreeMap<SubjectRegion, Arc<[u8]>>, usize);

    impl SubjectPages for Pages {
        type Error = fmt::Error;

        fn page(&mut self, region: SubjectRegion) -> Result<Option<Arc<[u8]>>, fmt::Error> {
            self.1 = self.1.checked_sub(1).ok_or(fmt::Error)?;
            Ok(self.0.get(&region).cloned())
        }

        fn repeats(&mut self, _: &Digest, _: TreeSize) -> Result<Vec<LeafIndex>, fmt::Error> {
            Err(fmt::Error)
        }

        fn damaged(&self) -> fmt::Error {
            fmt::Error
        }
    }

    /// Computes the root over sorted keys as docs/formats.md defines it.
    fn root_of(keys: &[(&Digest, &Vec<LeafIndex>)]) -> Digest {
        let ((first, entries), (last, _)) = (keys[0], keys[keys.len() - 1]);
        let Ok(bit) = u8::try_from(common_bits(first, last)) else {
            let (count, chain) = (entries.len() as u64, chain_of(EMPTY_CHAIN, entries));
            return Node::Leaf(Leaf { key: *first, first: entries[0], count, chain }).hash();
        };
        let (left, right) = keys.split_at(keys.partition_point(|(key, _)| !bit_of(key, bit)));
        Node::Inner { bit, prefix: prefix_of(first, bit), left: root_of(left), right: root_of(right) }.hash()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        /// Attestors can search for keys that begin alike, which leave most links of a page empty.
        #[test]
        fn keys_that_begin_alike_give_the_defined_root_also_after_a_failed_read(
            steps in vec((prop_oneof![0..3_usize, 29..32_usize], vec(any::<u8>(), 1..150), any::<u8>(), 0..9_usize), 1..9),
        ) {
            let (mut store, mut cache) = (Pages(BTreeMap::new(), 0), SubjectCache::new(PagedSubjects::EMPTY));
            let (mut model, mut next) = (BTreeMap::<_, Vec<_>>::new(), 0..);
            for (shared, bytes, mask, readable) in steps {
                let row = |(byte, index): (u8, u64)| {
                    let mut key = [0x5a; 32];
                    key[31] = byte;
                    key[shared] = byte & mask;
                    (Digest::from_bytes(key), LeafIndex::new(index).unwrap())
                };
                let batch = SubjectBatch::of_keys(bytes.into_iter().zip(&mut next).map(row).collect());
                let before = cache.root();
                store.1 = readable;
                if cache.add(&mut store, &batch).is_err() {
                    prop_assert_eq!(cache.root(), before);
                    store.1 = usize::MAX;
                    cache.add(&mut store, &batch).unwrap();
                }
                for (key, index) in batch.keys() {
                    model.entry(*key).or_default().push(*index);
                }
                prop_assert_eq!(*cache.root().digest(), root_of(&model.iter().collect::<Vec<_>>()));
                if readable < 6 {
                    store.0.extend(cache.take_changes(u16::MAX).pages);
                    cache.evict();
                }
            }
        }
    }
}
