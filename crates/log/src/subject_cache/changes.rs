//! The pages that a group of keys has changed. They are collected from the top, and hashed from the bottom.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use super::{
    leaf_hashes::QuarterHashes,
    link_hashes::{Above, ChangedLinks, LinkHashes, hash_pages},
    plan::{Plan, Step},
};
use crate::{SubjectRegion, subject_page::PageLeaf};

pub(super) struct Changes<'a> {
    plan: &'a mut Plan,
    /// Pages of leaves, each with its depth, the link to it and its planned hash.
    leaves: Vec<(&'a mut QuarterHashes, u8, Above, Step)>,
    /// Pages of links by their depth, which is the number of their region's digits.
    links: Vec<Vec<ChangedLinks<'a>>>,
}

impl<'a> Changes<'a> {
    pub(super) fn new(plan: &'a mut Plan, keys: usize) -> Self {
        Self { plan, leaves: Vec::with_capacity(keys), links: Vec::new() }
    }

    /// Adds a page whose leaves have changed below some digits: one bit for each, the lowest for 0.
    pub(super) fn add_leaves(
        &mut self,
        (at, above): (SubjectRegion, Above),
        changed: u16,
        leaves: &[PageLeaf],
        hashes: &'a mut QuarterHashes,
    ) {
        if let Some(step) = hashes.update(at, changed, leaves, self.plan) {
            self.leaves.push((hashes, at.digits(), above, step));
        }
    }

    /// Adds a page of links, after the one above it. Returns its position among the pages of its depth.
    pub(super) fn add_links(
        &mut self,
        (at, above): (SubjectRegion, Above),
        hashes: &'a mut LinkHashes,
    ) -> usize {
        let depth = usize::from(at.digits());
        if depth == self.links.len() {
            self.links.push(Vec::with_capacity(
                self.leaves.capacity().min(16_usize.saturating_pow(at.digits().into())),
            ));
        }
        self.links[depth].push(ChangedLinks { hashes, at, above });
        self.links[depth].len() - 1
    }

    /// Updates the hashes on all pages. Returns the new root, unless nothing has changed.
    pub(super) fn hash(self) -> Option<Digest> {
        let Self { plan, leaves, mut links } = self;
        let mut root = None;
        let mut set_link = |pages: Option<&mut Vec<ChangedLinks<'_>>>, above: Above, hash| match pages {
            Some(pages) => pages[above.page].hashes.set_link(above.digit, hash),
            None => root = Some(hash),
        };
        plan.run(|hashes| {
            for (quarters, depth, above, step) in leaves {
                quarters.resolve(hashes);
                set_link(links[..usize::from(depth)].last_mut(), above, hashes.of(step));
            }
        });
        while let Some(mut pages) = links.pop() {
            for (hash, page) in hash_pages(&mut pages).into_iter().zip(pages) {
                set_link(links.last_mut(), page.above, hash);
            }
        }
        root
    }
}
