//! Hashes of the nodes within a page of links. Pages store only those of their links, but with the others a change hashes
//! no more than its path.
//!
//! The nodes have *places* as in a binary heap: 1 is the topmost node, the children of `p` are `2p` and `2p + 1`, and the
//! links are at 16 plus their digit. Sets of links have one bit for each digit, the lowest for 0.

use alloc::vec::Vec;
use core::iter;

use jurat_crypto::Digest;

use super::plan::hash_nodes;
use crate::{EMPTY_ROOT, SubjectRegion, nodes::small, subject_node::write_inner_node};

/// Number of levels of nodes above the links.
const LEVELS: u8 = 4;

/// Returns the positions of a number's bits, the lowest first.
pub(super) fn bits(mut set: u16) -> impl Iterator<Item = u8> {
    iter::from_fn(move || {
        let lowest = (set != 0).then(|| small(set.trailing_zeros()));
        set &= set.wrapping_sub(1);
        lowest
    })
}

/// The hashes on a page of links. Two siblings share a line of the processor's cache.
#[repr(C, align(64))]
pub(super) struct LinkHashes {
    /// The hashes at the places from 2 on. The trie has no node where one half is empty, so such a place repeats the hash
    /// of its other half.
    hashes: [Digest; 30],
    /// The links that exist.
    present: u16,
    /// The links whose hashes were set since the nodes above them were hashed.
    changed: u16,
}

impl LinkHashes {
    pub(super) const EMPTY: Self = Self { hashes: [EMPTY_ROOT; 30], present: 0, changed: 0 };

    pub(super) fn link(&self, digit: u8) -> &Digest {
        self.at(16 + digit)
    }

    pub(super) fn set_link(&mut self, digit: u8, hash: Digest) {
        self.hashes[usize::from(14 + digit)] = hash;
        self.present |= 1 << digit;
        self.changed |= 1 << digit;
    }

    fn at(&self, place: u8) -> &Digest {
        &self.hashes[usize::from(place - 2)]
    }
}

/// A page of links that has changed.
pub(super) struct ChangedLinks<'a> {
    pub(super) hashes: &'a mut LinkHashes,
    pub(super) at: SubjectRegion,
    /// The link to this page.
    pub(super) above: Above,
}

/// A link on a changed page: that page's position among the changed ones of its depth, and the link's digit.
#[derive(Clone, Copy, Default)]
pub(super) struct Above {
    pub(super) page: usize,
    pub(super) digit: u8,
}

/// Returns the hash of each page's topmost node. The paths are hashed side by side, level by level.
pub(super) fn hash_pages(pages: &mut [ChangedLinks<'_>]) -> Vec<Digest> {
    let mut tops = alloc::vec![EMPTY_ROOT; pages.len()];
    let (mut nodes, mut hashed) = (Vec::with_capacity(pages.len()), Vec::with_capacity(pages.len()));
    for depth in (0..LEVELS).rev() {
        let half = 8 >> depth;
        let mut set = |pages: &mut [ChangedLinks<'_>], page: usize, first: u8, hash: Digest| match ((16
            + first)
            >> (LEVELS - depth))
            .checked_sub(2)
        {
            Some(position) => pages[page].hashes.hashes[usize::from(position)] = hash,
            None => tops[page] = hash,
        };
        // The place of the left child of the node whose links begin with this digit.
        let left_of = |first: u8| (16 + first) >> (LEVELS - 1 - depth);
        for page in 0..pages.len() {
            let mut changed = u32::from(pages[page].hashes.changed);
            while changed != 0 {
                let first = small(changed.trailing_zeros()) & !(2 * half - 1);
                changed &= u32::MAX << (first + 2 * half);
                let hashes = &pages[page].hashes;
                let [has_left, has_right] =
                    [first, first + half].map(|first| hashes.present >> first & ((1 << half) - 1) != 0);
                if has_left && has_right {
                    nodes.push((page, first));
                } else {
                    let only = *hashes.at(left_of(first) + u8::from(has_right));
                    set(pages, page, first, only);
                }
            }
        }
        hash_nodes(&nodes, &mut hashed, |&(page, first), message| {
            let ChangedLinks { hashes, at, .. } = &pages[page];
            let children = [hashes.at(left_of(first)), hashes.at(left_of(first) + 1)];
            write_inner_node(4 * at.digits() + depth, at.below(first).prefix(), children, message)
        });
        for ((page, first), hash) in nodes.drain(..).zip(hashed.drain(..)) {
            set(pages, page, first, hash);
        }
    }
    for page in pages {
        page.hashes.changed = 0;
    }
    tops
}
