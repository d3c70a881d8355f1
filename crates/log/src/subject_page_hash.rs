//! The hash of the topmost node of a [page](crate::subject_page).
//!
//! A page stores no inner nodes, so every change hashes all of them again. The nodes of several pages are hashed
//! together, level by level, which keeps the processor's lanes full.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use crate::{
    SubjectRegion,
    hash::ShortMessages,
    subject_node::{EMPTY_CHAIN, Leaf, Node, chain_message, common_bits, prefix_of},
    subject_page::{Page, PageLeaf},
};

/// Hashes pages, with buffers that last from one call to the next.
#[derive(Default)]
pub(crate) struct PageHasher {
    /// Leaves, links and inner nodes of all pages.
    hashes: Vec<Digest>,
    /// Inner nodes, by their height above the leaves or links.
    levels: Vec<Vec<Inner>>,
    /// Left children whose siblings are not complete yet, each with its parent's bit.
    open: Vec<(u8, Subtree)>,
    chains: ShortMessages<1>,
    nodes: ShortMessages<2>,
}

#[derive(Clone, Copy)]
struct Subtree {
    /// Position of its hash.
    at: usize,
    height: usize,
}

/// An inner node, with the positions of its own hash and its children's.
struct Inner {
    bit: u8,
    prefix: Digest,
    at: usize,
    left: usize,
    right: usize,
}

impl PageHasher {
    /// Returns the hash of the topmost node of each page. Pages must not be empty.
    pub(crate) fn hash(&mut self, pages: &[(SubjectRegion, Page)]) -> Vec<Digest> {
        self.hash_leaves(pages);
        let mut next_leaf = 0;
        let mut tops = Vec::with_capacity(pages.len());
        for (region, page) in pages {
            tops.push(match page {
                Page::Leaves(leaves) => {
                    next_leaf += leaves.len();
                    self.plan(next_leaf - leaves.len(), leaves.iter().map(|known| known.key))
                }
                Page::Links(links) => {
                    let first = self.hashes.len();
                    self.hashes.extend(links.iter().map(|link| link.hash));
                    self.plan(first, links.iter().map(|link| *region.below(link.digit).prefix()))
                }
            });
        }
        for level in &mut self.levels {
            for &Inner { bit, prefix, left, right, .. } in &*level {
                let node = Node::Inner { bit, prefix, left: self.hashes[left], right: self.hashes[right] };
                self.nodes.push(node.to_bytes().as_slice());
            }
            for (inner, hash) in level.drain(..).zip(self.nodes.hash_all()) {
                self.hashes[inner.at] = hash;
            }
        }
        tops.into_iter().map(|top| self.hashes[top]).collect()
    }

    /// Begins `hashes` with those of all leaves, in order.
    fn hash_leaves(&mut self, pages: &[(SubjectRegion, Page)]) {
        let leaves = pages.iter().flat_map(|(_, page)| match page {
            Page::Leaves(leaves) => leaves.as_slice(),
            Page::Links(_) => &[],
        });
        for known in leaves.clone() {
            self.chains.push(&chain_message(&EMPTY_CHAIN, known.first));
        }
        for (&PageLeaf { key, first, several, .. }, single) in leaves.zip(self.chains.hash_all()) {
            let (count, chain) = several.unwrap_or((1, single));
            self.nodes.push(Node::Leaf(Leaf { key, first, count, chain }).to_bytes().as_slice());
        }
        self.hashes.clear();
        self.hashes.extend(self.nodes.hash_all());
    }

    /// Adds the inner nodes over sorted keys, whose hashes begin at `first`. Returns the position of the topmost.
    fn plan(&mut self, first: usize, keys: impl Iterator<Item = Digest>) -> usize {
        let mut keys = (first..).zip(keys).peekable();
        while let Some((at, key)) = keys.next() {
            // Different keys share fewer than 256 bits.
            let parts_at =
                keys.peek().map(|(_, next)| u8::try_from(common_bits(&key, next)).unwrap_or(u8::MAX));
            let mut right = Subtree { at, height: 0 };
            // A node is complete once the next key leaves its prefix.
            while let Some((bit, left)) = self.open.pop_if(|(bit, _)| Some(*bit) > parts_at) {
                let (at, height) = (self.hashes.len(), left.height.max(right.height));
                if height == self.levels.len() {
                    self.levels.push(Vec::new());
                }
                let prefix = prefix_of(&key, bit);
                self.levels[height].push(Inner { bit, prefix, at, left: left.at, right: right.at });
                self.hashes.push(prefix);
                right = Subtree { at, height: height + 1 };
            }
            match parts_at {
                Some(bit) => self.open.push((bit, right)),
                None => return right.at,
            }
        }
        first
    }
}
