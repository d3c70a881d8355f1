//! A region of the subject map in memory, with the regions below it.

use alloc::{boxed::Box, sync::Arc, vec::Vec};
use core::mem;

use jurat_crypto::Digest;

use super::{
    changes::Changes,
    leaf_hashes::QuarterHashes,
    link_hashes::{Above, LinkHashes, bits},
};
use crate::{
    LeafIndex, SubjectPages, SubjectRegion,
    subject_page::{Page, PageLeaf, PageLink, check_of},
};

/// Maximum number of subjects on a page. A larger region is divided by the next digit.
const MAX_LEAVES: usize = 32;
/// Number of leaves by which the memory of a page grows. Doubling would waste a quarter of the cache.
const GROWTH: usize = 4;

type Keys = [(Digest, LeafIndex)];

/// A region's page. Its hash is on the page above it.
pub(super) struct Region {
    /// Index of the last entry that changed the region.
    last: Option<LeafIndex>,
    /// Checksum of the stored page.
    pub(super) check: u64,
    /// True if the stored page is outdated.
    is_changed: bool,
    /// The next digits of the keys that were inserted but not hashed yet: one bit for each, the lowest for 0.
    unhashed: u16,
    /// Number of leaves on the page that have several entries, and so take twice the memory.
    repeated: u8,
    pub(super) content: Content,
}

pub(super) enum Content {
    /// The region has no subjects, and no page.
    Empty,
    /// The page is only in the store.
    Stored,
    Leaves(Vec<PageLeaf>, QuarterHashes),
    Links(Box<Links>),
}

pub(super) struct Links {
    /// The regions below, by their last digit.
    pub(super) below: [Region; 16],
    hashes: LinkHashes,
}

impl Links {
    fn new() -> Box<Self> {
        Box::new(Self { below: [Region::EMPTY; 16], hashes: LinkHashes::EMPTY })
    }

    /// Returns the link to a region below, or `None` if that is empty.
    pub(super) fn link(&self, digit: u8) -> Option<PageLink> {
        let Region { last, check, .. } = self.below[usize::from(digit)];
        Some(PageLink { digit, hash: *self.hashes.link(digit), last: last?, check })
    }

    pub(super) fn to_page(&self) -> [Option<PageLink>; 16] {
        let mut links = (0..16).map(|digit| self.link(digit));
        core::array::from_fn(|_| links.next().flatten())
    }
}

/// Divides sorted keys by their next digit.
fn by_digit(at: SubjectRegion, keys: &Keys) -> impl Iterator<Item = (u8, &Keys)> {
    keys.chunk_by(move |(a, _), (b, _)| at.digit_of(a) == at.digit_of(b))
        .map(move |part| (at.digit_of(&part[0].0), part))
}

impl Region {
    pub(super) const EMPTY: Self =
        Self { last: None, check: 0, is_changed: false, unhashed: 0, repeated: 0, content: Content::Empty };

    pub(super) fn stored(last: LeafIndex, check: u64) -> Self {
        Self { last: Some(last), check, content: Content::Stored, ..Self::EMPTY }
    }

    /// Puts sorted leaves, at least one, on a page, or on pages of smaller regions if there are too many. All of them
    /// are unhashed.
    fn of_leaves(at: SubjectRegion, leaves: &[PageLeaf]) -> Self {
        let content = if leaves.len() <= MAX_LEAVES {
            let mut page = Vec::with_capacity(leaves.len().next_multiple_of(GROWTH));
            page.extend_from_slice(leaves);
            Content::Leaves(page, QuarterHashes::default())
        } else {
            let mut links = Links::new();
            for part in leaves.chunk_by(|a, b| at.digit_of(&a.key) == at.digit_of(&b.key)) {
                let digit = at.digit_of(&part[0].key);
                links.below[usize::from(digit)] = Self::of_leaves(at.below(digit), part);
            }
            Content::Links(links)
        };
        Self {
            last: leaves.iter().map(PageLeaf::last).max(),
            check: 0,
            is_changed: true,
            unhashed: leaves.iter().fold(0, |digits, leaf| digits | 1 << at.digit_of(&leaf.key)),
            repeated: repeated(leaves),
            content,
        }
    }

    /// Returns true if all pages on the paths of these keys are in memory.
    pub(super) fn is_loaded(&self, keys: &Keys) -> bool {
        keys.iter().all(|(key, _)| {
            let mut region = self;
            let mut level = SubjectRegion::WHOLE;
            while let Content::Links(links) = &region.content {
                region = &links.below[usize::from(level.digit_of(key))];
                level = level.below(0);
            }
            !matches!(region.content, Content::Stored)
        })
    }

    /// Reads the missing pages on the paths of sorted keys, and returns their memory in bytes.
    pub(super) fn load<S: SubjectPages>(
        &mut self,
        store: &mut S,
        at: SubjectRegion,
        keys: &Keys,
    ) -> Result<usize, S::Error> {
        let mut bytes = 0;
        if matches!(self.content, Content::Stored) {
            let page = store.page(at)?.filter(|page| check_of(page) == self.check);
            self.content = match page.and_then(|page| Page::decode(&page)) {
                Some(Page::Leaves(leaves)) if leaves.iter().all(|leaf| at.contains(&leaf.key)) => {
                    self.repeated = repeated(&leaves);
                    Content::Leaves(leaves, QuarterHashes::default())
                }
                Some(Page::Links(stored)) if !at.is_single() => {
                    let mut links = Links::new();
                    for link in stored {
                        links.below[usize::from(link.digit)] = Self::stored(link.last, link.check);
                        links.hashes.set_link(link.digit, link.hash);
                    }
                    Content::Links(links)
                }
                _ => return Err(store.damaged()),
            };
            bytes = self.bytes();
        }
        if let Content::Links(links) = &mut self.content {
            for (digit, part) in by_digit(at, keys) {
                bytes += links.below[usize::from(digit)].load(store, at.below(digit), part)?;
            }
        }
        Ok(bytes)
    }

    /// Inserts sorted keys, at least one, whose pages are [loaded](Self::load). The changes must be
    /// [collected](Self::collect) and hashed before anything else.
    pub(super) fn insert(&mut self, at: SubjectRegion, keys: &Keys, repeats: &mut Vec<(Digest, LeafIndex)>) {
        for (key, index) in keys {
            self.unhashed |= 1 << at.digit_of(key);
            self.last = self.last.max(Some(*index));
        }
        self.is_changed = true;
        if matches!(self.content, Content::Empty | Content::Stored) {
            self.content = Content::Leaves(Vec::new(), QuarterHashes::default());
        }
        match &mut self.content {
            Content::Links(links) => {
                for (digit, part) in by_digit(at, keys) {
                    links.below[usize::from(digit)].insert(at.below(digit), part, repeats);
                }
            }
            Content::Leaves(leaves, _) => {
                let before = repeats.len();
                merge(leaves, keys, repeats);
                if repeats.len() > before {
                    self.repeated = repeated(leaves);
                }
                if leaves.len() > MAX_LEAVES {
                    *self = Self::of_leaves(at, leaves);
                }
            }
            Content::Empty | Content::Stored => {}
        }
    }

    /// Adds the pages with unhashed keys to `changes`. `above` is the link to this region.
    pub(super) fn collect<'a>(&'a mut self, at: SubjectRegion, above: Above, changes: &mut Changes<'a>) {
        let unhashed = mem::take(&mut self.unhashed);
        match &mut self.content {
            Content::Empty | Content::Stored => {}
            Content::Leaves(leaves, hashes) => changes.add_leaves((at, above), unhashed, leaves, hashes),
            Content::Links(links) => {
                let Links { below, hashes } = &mut **links;
                let (page, mut regions, mut next) =
                    (changes.add_links((at, above), hashes), below.iter_mut(), 0);
                for digit in bits(unhashed) {
                    if let Some(region) = regions.nth(usize::from(digit - mem::replace(&mut next, digit + 1)))
                    {
                        region.collect(at.below(digit), Above { page, digit }, changes);
                    }
                }
            }
        }
    }

    /// Encodes the region's page, if it is in memory.
    pub(super) fn encode(&self) -> Option<Arc<[u8]>> {
        match &self.content {
            Content::Empty | Content::Stored => None,
            Content::Leaves(leaves, _) => Some(Page::encode_leaves(leaves)),
            Content::Links(links) => Some(Page::encode_links(&links.to_page())),
        }
    }

    /// Appends the changed pages of this region and those below it, which then count as stored.
    pub(super) fn take_changes(&mut self, at: SubjectRegion, pages: &mut Vec<(SubjectRegion, Arc<[u8]>)>) {
        if !mem::take(&mut self.is_changed) {
            return;
        }
        if let Content::Links(links) = &mut self.content {
            for (digit, region) in (0..).zip(&mut links.below) {
                region.take_changes(at.below(digit), pages);
            }
        }
        if let Some(page) = self.encode() {
            self.check = check_of(&page);
            pages.push((at, page));
        }
    }

    /// Returns the approximate memory of this region's page and those below it.
    pub(super) fn bytes(&self) -> usize {
        match &self.content {
            Content::Empty | Content::Stored => 0,
            Content::Leaves(leaves, hashes) => {
                (leaves.capacity() + usize::from(self.repeated)) * size_of::<PageLeaf>() + hashes.bytes()
            }
            Content::Links(links) => size_of::<Links>() + links.below.iter().map(Self::bytes).sum::<usize>(),
        }
    }

    /// Removes the unchanged pages below this region's.
    pub(super) fn evict_below(&mut self) {
        let Content::Links(links) = &mut self.content else { return };
        for region in &mut links.below {
            match region.content {
                Content::Empty => {}
                _ if region.is_changed => region.evict_below(),
                _ => region.content = Content::Stored,
            }
        }
    }
}

fn repeated(leaves: &[PageLeaf]) -> u8 {
    u8::try_from(leaves.iter().filter(|leaf| leaf.several.is_some()).count()).unwrap_or(u8::MAX)
}

/// Adds sorted keys to sorted leaves.
fn merge(leaves: &mut Vec<PageLeaf>, keys: &Keys, repeats: &mut Vec<(Digest, LeafIndex)>) {
    for &(key, index) in keys {
        match leaves.binary_search_by(|known| known.key.cmp(&key)) {
            Ok(place) => {
                leaves[place].repeat(index);
                repeats.push((key, index));
            }
            Err(place) => {
                if leaves.len() == leaves.capacity() && leaves.len() < MAX_LEAVES {
                    leaves.reserve_exact(GROWTH);
                }
                leaves.insert(place, PageLeaf { key, first: index, several: None });
            }
        }
    }
}
