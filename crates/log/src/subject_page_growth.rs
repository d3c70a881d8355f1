//! Adding a batch to the [pages](crate::subject_page) of a subject map.
//!
//! Changed pages wait until there are enough to hash together. A page is completed after those below it, because
//! its links contain their hashes.

use alloc::{collections::VecDeque, sync::Arc, vec::Vec};

use jurat_crypto::Digest;

use crate::{
    EMPTY_ROOT, LeafIndex, PagedSubjects, SubjectChanges, SubjectPages, SubjectRegion, SubjectRoot,
    subject_node::chain_of,
    subject_page::{Page, PageLeaf, PageLink, check_of},
    subject_page_hash::PageHasher,
};

/// Maximum number of subjects on a page. A larger region is divided by the next digit.
const MAX_LEAVES: usize = 32;
/// Number of pages that are hashed together. More would not stay in the processor's cache.
const AT_ONCE: usize = 16;

/// Adds sorted keys, at least one, to the map whose topmost page has the checksum `old`.
pub(crate) fn grow<S: SubjectPages>(
    store: &mut S,
    old: Option<u64>,
    batch: &[(Digest, LeafIndex)],
) -> Result<SubjectChanges, S::Error> {
    let mut growth = Growth::default();
    growth.add(store, SubjectRegion::WHOLE, old, batch)?;
    Ok(growth.finish())
}

#[derive(Default)]
struct Growth {
    /// Changed pages, by the number of their region's digits.
    depths: Vec<Depth>,
    repeats: Vec<(Digest, LeafIndex)>,
    hasher: PageHasher,
    buffer: Vec<u8>,
}

/// The changed pages of one depth. All lists are in the order of the regions.
#[derive(Default)]
struct Depth {
    waiting: Vec<(SubjectRegion, Page)>,
    complete: Vec<(SubjectRegion, Arc<[u8]>)>,
    /// Links to complete pages that their parents have not taken yet.
    links: VecDeque<(SubjectRegion, PageLink)>,
}

impl Growth {
    /// Adds a part of a batch to a region. `old` is the checksum of the region's page, if it has one.
    fn add<S: SubjectPages>(
        &mut self,
        store: &mut S,
        region: SubjectRegion,
        old: Option<u64>,
        batch: &[(Digest, LeafIndex)],
    ) -> Result<(), S::Error> {
        let page = match old {
            Some(check) => {
                let page = store.page(region)?.filter(|page| check_of(page) == check);
                page.and_then(|page| Page::decode(&page)).ok_or_else(|| store.damaged())?
            }
            None => Page::Leaves(Vec::new()),
        };
        match page {
            Page::Leaves(leaves) => self.merge(region, leaves, batch),
            Page::Links(links) => {
                for part in batch.chunk_by(|(a, _), (b, _)| region.digit_of(a) == region.digit_of(b)) {
                    let digit = region.digit_of(&part[0].0);
                    let old = links.iter().find(|link| link.digit == digit).map(|link| link.check);
                    self.add(store, region.below(digit), old, part)?;
                }
                self.put(region, Page::Links(links));
            }
        }
        Ok(())
    }

    /// Adds a part of a batch to the leaves of a region.
    fn merge(&mut self, region: SubjectRegion, mut leaves: Vec<PageLeaf>, batch: &[(Digest, LeafIndex)]) {
        for &(key, index) in batch {
            match leaves.binary_search_by(|known| known.key.cmp(&key)) {
                Ok(place) => {
                    let leaf = leaves[place].leaf();
                    leaves[place].several = Some((leaf.count + 1, chain_of(leaf.chain, [&index])));
                    leaves[place].last = index;
                    self.repeats.push((key, index));
                }
                Err(place) => {
                    leaves.insert(place, PageLeaf { key, first: index, last: index, several: None });
                }
            }
        }
        self.divide(region, leaves);
    }

    /// Puts leaves on the page of their region, or on pages of smaller regions if there are too many.
    fn divide(&mut self, region: SubjectRegion, leaves: Vec<PageLeaf>) {
        if leaves.len() <= MAX_LEAVES || region.is_single() {
            return self.put(region, Page::Leaves(leaves));
        }
        for part in leaves.chunk_by(|a, b| region.digit_of(&a.key) == region.digit_of(&b.key)) {
            self.divide(region.below(region.digit_of(&part[0].key)), part.to_vec());
        }
        self.put(region, Page::Links(Vec::new()));
    }

    /// Queues a changed page. All changed pages below it must be queued already.
    fn put(&mut self, region: SubjectRegion, page: Page) {
        let depth = usize::from(region.digits());
        if self.depths.len() <= depth {
            self.depths.resize_with(depth + 1, Depth::default);
        }
        self.depths[depth].waiting.push((region, page));
        if self.depths[depth].waiting.len() == AT_ONCE {
            self.complete(depth);
        }
    }

    /// Completes the waiting pages of this depth and below.
    fn complete(&mut self, depth: usize) {
        let mut below = &mut VecDeque::new();
        for Depth { waiting, complete, links } in self.depths[depth..].iter_mut().rev() {
            for (region, page) in &mut *waiting {
                if let Page::Links(links) = page {
                    take_links(*region, links, below);
                }
            }
            for (hash, (region, page)) in self.hasher.hash(waiting).into_iter().zip(waiting.drain(..)) {
                let bytes = page.encode(&mut self.buffer);
                links.push_back((
                    region,
                    PageLink { digit: 0, hash, last: page.last(), check: check_of(&bytes) },
                ));
                complete.push((region, bytes));
            }
            below = links;
        }
    }

    fn finish(mut self) -> SubjectChanges {
        self.complete(0);
        let top = self.depths.first().and_then(|depth| depth.links.front());
        let (root, check) = top.map_or((EMPTY_ROOT, 0), |(_, link)| (link.hash, link.check));
        let pages = self.depths.into_iter().flat_map(|depth| depth.complete).collect();
        SubjectChanges {
            map: PagedSubjects::new(SubjectRoot::from_digest(root), check),
            pages,
            repeats: self.repeats,
        }
    }
}

/// Moves the links to a region's changed pages from the front of `below` into its own links.
fn take_links(
    region: SubjectRegion,
    links: &mut Vec<PageLink>,
    below: &mut VecDeque<(SubjectRegion, PageLink)>,
) {
    let digit_of = |part: &SubjectRegion| region.digit_of(part.prefix());
    while let Some((part, link)) = below.pop_front_if(|(part, _)| region.below(digit_of(part)) == *part) {
        let link = PageLink { digit: digit_of(&part), ..link };
        match links.binary_search_by_key(&link.digit, |link| link.digit) {
            Ok(place) => links[place] = link,
            Err(place) => links.insert(place, link),
        }
    }
}
