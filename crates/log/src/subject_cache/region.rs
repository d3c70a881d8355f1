//! A region of the subject map in memory, with the regions below it.

use alloc::{boxed::Box, sync::Arc, vec::Vec};
use core::{hint::black_box, mem};

use jurat_crypto::Digest;

use super::{
    hashes::{InnerHashes, QuarterHashes, bits},
    plan::{Hashes, Plan, Step},
};
use crate::{
    EMPTY_ROOT, LeafIndex, SubjectPages, SubjectRegion,
    subject_page::{Page, PageLeaf, PageLink, check_of},
};

/// Maximum number of subjects on a page. A larger region is divided by the next digit.
const MAX_LEAVES: usize = 32;
/// Number of leaves by which the memory of a page grows. Doubling would waste a quarter of the cache.
const GROWTH: usize = 4;

type Keys = [(Digest, LeafIndex)];

pub(super) struct Region {
    /// Hash of the region's topmost node.
    pub(super) hash: Digest,
    /// Index of the last entry that changed the region.
    last: Option<LeafIndex>,
    /// Checksum of the stored page.
    pub(super) check: u64,
    /// True if the stored page is outdated.
    is_changed: bool,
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
    hashes: InnerHashes,
    /// The regions below whose hashes are in a plan: one bit for each last digit.
    planned: u16,
    steps: [Step; 16],
}

impl Links {
    fn new() -> Box<Self> {
        Box::new(Self {
            below: [Region::EMPTY; 16],
            hashes: InnerHashes::UNKNOWN,
            planned: 0,
            steps: [Step::UNUSED; 16],
        })
    }

    pub(super) fn to_page(&self) -> [Option<PageLink>; 16] {
        let mut links = (0..).zip(&self.below).map(|(digit, region)| region.link(digit));
        core::array::from_fn(|_| links.next().flatten())
    }

    /// Records the next hash of a region below.
    fn plan(&mut self, digit: u8, step: Option<Step>) {
        if let Some(step) = step {
            self.planned |= 1 << digit;
            self.steps[usize::from(digit)] = step;
        }
    }

    /// Returns the hash of the topmost node, after the hashes of the changed regions were planned.
    fn hash(&mut self, at: SubjectRegion, plan: &mut Plan) -> Option<Step> {
        let below = |digit: u8, plan: &mut Plan| {
            if self.planned >> digit & 1 == 1 {
                return Some(self.steps[usize::from(digit)]);
            }
            let region = &self.below[usize::from(digit)];
            region.last.map(|_| plan.known(&region.hash))
        };
        self.hashes.update(at, self.planned, below, plan)
    }
}

/// Divides sorted keys by their next digit.
fn by_digit(at: SubjectRegion, keys: &Keys) -> impl Iterator<Item = (u8, &Keys)> {
    keys.chunk_by(move |(a, _), (b, _)| at.digit_of(a) == at.digit_of(b))
        .map(move |part| (at.digit_of(&part[0].0), part))
}

impl Region {
    pub(super) const EMPTY: Self = Self {
        hash: EMPTY_ROOT,
        last: None,
        check: 0,
        is_changed: false,
        repeated: 0,
        content: Content::Empty,
    };

    pub(super) const fn stored(PageLink { hash, last, check, .. }: PageLink) -> Self {
        Self { hash, last: Some(last), check, is_changed: false, repeated: 0, content: Content::Stored }
    }

    /// Puts sorted leaves, at least one, on a page, or on pages of smaller regions if there are too many.
    /// Returns the region with its planned hash.
    fn of_leaves(at: SubjectRegion, leaves: &[PageLeaf], plan: &mut Plan) -> (Self, Option<Step>) {
        let (hash, content) = if leaves.len() <= MAX_LEAVES {
            let mut hashes = QuarterHashes::default();
            (hashes.update(at, u16::MAX, leaves, plan), Content::Leaves(leaves.to_vec(), hashes))
        } else {
            let mut links = Links::new();
            for part in leaves.chunk_by(|a, b| at.digit_of(&a.key) == at.digit_of(&b.key)) {
                let digit = at.digit_of(&part[0].key);
                let (region, hash) = Self::of_leaves(at.below(digit), part, plan);
                links.below[usize::from(digit)] = region;
                links.plan(digit, hash);
            }
            (links.hash(at, plan), Content::Links(links))
        };
        let region = Self {
            hash: EMPTY_ROOT,
            last: leaves.iter().map(PageLeaf::last).max(),
            check: 0,
            is_changed: true,
            repeated: repeated(leaves),
            content,
        };
        (region, hash)
    }

    /// Returns true if all pages on the paths of these keys are in memory, and brings them into the processor's cache.
    ///
    /// In a long log, waiting for memory takes longer than hashing. The paths advance side by side here, so that the
    /// processor waits for many of them at once.
    pub(super) fn reach(&self, keys: &Keys) -> bool {
        let mut paths: Vec<_> = keys.iter().map(|(key, _)| (self, key)).collect();
        let (mut level, mut pages) = (SubjectRegion::WHOLE, Vec::with_capacity(keys.len()));
        let (mut is_loaded, mut read) = (true, 0);
        while !paths.is_empty() {
            paths.retain_mut(|(region, key)| {
                match &region.content {
                    Content::Links(links) => {
                        let digit = level.digit_of(key);
                        *region = &links.below[usize::from(digit)];
                        read ^= region.touch()
                            ^ links.below[usize::from(digit ^ 1)].touch()
                            ^ links.hashes.touch(digit);
                        return true;
                    }
                    Content::Leaves(leaves, hashes) => pages.push((leaves, hashes)),
                    Content::Stored => is_loaded = false,
                    Content::Empty => {}
                }
                false
            });
            level = level.below(0);
        }
        for (leaves, hashes) in pages {
            read = leaves.iter().fold(read ^ hashes.touch(), |read, leaf| read ^ leaf.key.as_bytes()[0]);
        }
        black_box(read);
        is_loaded
    }

    /// Reads some of the region's bytes.
    fn touch(&self) -> u8 {
        self.hash.as_bytes()[0] ^ self.repeated ^ u8::from(self.last.is_some())
    }

    /// Returns the link to this region, or `None` if it is empty.
    pub(super) fn link(&self, digit: u8) -> Option<PageLink> {
        Some(PageLink { digit, hash: self.hash, last: self.last?, check: self.check })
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
                        links.below[usize::from(link.digit)] = Self::stored(link);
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

    /// Adds sorted keys, at least one, whose pages are [loaded](Self::load). Returns the region's new hash, with which
    /// it must be [resolved](Self::resolve) before anything else.
    pub(super) fn add(
        &mut self,
        at: SubjectRegion,
        keys: &Keys,
        repeats: &mut Vec<(Digest, LeafIndex)>,
        plan: &mut Plan,
    ) -> Option<Step> {
        let mut changed = 0;
        for (key, index) in keys {
            changed |= 1 << at.digit_of(key);
            self.last = self.last.max(Some(*index));
        }
        self.is_changed = true;
        let (region, hash) = match &mut self.content {
            Content::Links(links) => {
                for (digit, part) in by_digit(at, keys) {
                    let hash = links.below[usize::from(digit)].add(at.below(digit), part, repeats, plan);
                    links.plan(digit, hash);
                }
                return links.hash(at, plan);
            }
            Content::Leaves(leaves, hashes) => {
                let before = repeats.len();
                merge(leaves, keys, repeats);
                if repeats.len() > before {
                    self.repeated = repeated(leaves);
                }
                if leaves.len() <= MAX_LEAVES {
                    return hashes.update(at, changed, leaves, plan);
                }
                Self::of_leaves(at, leaves, plan)
            }
            Content::Empty | Content::Stored => {
                let mut leaves = Vec::new();
                merge(&mut leaves, keys, repeats);
                Self::of_leaves(at, &leaves, plan)
            }
        };
        *self = region;
        hash
    }

    /// Stores the hashes that were planned for this region and those below it.
    pub(super) fn resolve(&mut self, step: Step, hashes: &Hashes<'_>) {
        self.hash = hashes.of(step);
        match &mut self.content {
            Content::Empty | Content::Stored => {}
            Content::Leaves(_, quarters) => quarters.resolve(hashes),
            Content::Links(links) => {
                links.hashes.resolve(hashes);
                for digit in bits(mem::take(&mut links.planned)) {
                    links.below[digit].resolve(links.steps[digit], hashes);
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
