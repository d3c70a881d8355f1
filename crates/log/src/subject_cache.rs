//! A write-back cache for the [pages](crate::subject_page) of a subject map.
//!
//! Keys are random, so in a long log each entry changes a page of its own. The cache changes pages in place and
//! remembers their inner hashes. Its owner writes them back one *shard* at a time: all keys with the same first hex
//! digit. The stored pages always form a valid map, though one that lacks the latest entries of each shard.

mod hashes;
mod plan;
mod region;

use alloc::{sync::Arc, vec::Vec};
use core::fmt;

use jurat_crypto::Digest;

use self::{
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
const KEYS_AT_ONCE: usize = 128;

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
        let (hash, check) = (*stored.root().digest(), stored.check());
        let link = PageLink { digit: 0, hash, last: LeafIndex::default(), check };
        let top = if stored == PagedSubjects::EMPTY { Region::EMPTY } else { Region::stored(link) };
        Self { top, stored_links: None, plan: Plan::default() }
    }

    /// The root of the map with all added batches.
    #[must_use]
    pub const fn root(&self) -> SubjectRoot {
        SubjectRoot::from_digest(self.top.hash)
    }

    /// Reads the pages that a batch will change, and returns the number of bytes by which the cache grew. Each page
    /// is verified against the checksum in the page above it.
    pub fn load<S: SubjectPages>(&mut self, store: &mut S, batch: &SubjectBatch) -> Result<usize, S::Error> {
        if self.top.reach(&batch.0) {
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
        self.load(store, batch)?;
        let mut repeats = Vec::new();
        for keys in batch.0.chunks(KEYS_AT_ONCE) {
            if let Some(root) = self.top.add(SubjectRegion::WHOLE, keys, &mut repeats, &mut self.plan) {
                self.plan.run(|hashes| self.top.resolve(root, hashes));
            }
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
            for ((digit, region), link) in (0..).zip(&mut links.below).zip(&mut *stored) {
                if shards >> digit & 1 == 1 {
                    region.take_changes(SubjectRegion::WHOLE.below(digit), &mut pages);
                    *link = region.link(digit);
                }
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
        write!(f, "SubjectCache({:?})", self.top.hash)
    }
}
