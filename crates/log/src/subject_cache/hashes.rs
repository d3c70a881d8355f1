//! Hashes of the nodes within a page. Pages don't store them, but with them a change hashes little more than its path.
//!
//! `changed` has one bit for each value of the digit that follows the region's, the lowest for 0.

use alloc::boxed::Box;

use super::plan::{Hash, Hashes, Plan};
use crate::{
    EMPTY_ROOT, SubjectRegion,
    subject_node::{bit_of, common_bits, prefix_of},
    subject_page::PageLeaf,
};

/// Number of leaves up to which a page is always hashed whole.
const FEW_LEAVES: usize = 4;

/// The hashes of the halves, quarters and eighths of a page of links.
pub(super) struct InnerHashes {
    is_known: bool,
    /// Hash of each part that is not empty, by the first digit of its second half.
    parts: [Option<Hash>; 16],
}

impl InnerHashes {
    pub(super) const UNKNOWN: Self = Self { is_known: false, parts: [None; 16] };

    /// Returns the hash of the page's topmost node. `below` returns the hash of the link with a digit.
    pub(super) fn update(
        &mut self,
        at: SubjectRegion,
        changed: u16,
        below: &impl Fn(u8) -> Option<Hash>,
        plan: &mut Plan,
    ) -> Hash {
        let changed = if self.is_known { changed } else { u16::MAX };
        self.is_known = true;
        for depth in (0..4).rev() {
            let (half, mut left) = (8_u8 >> depth, u32::from(changed));
            while left != 0 {
                let first = crate::nodes::small(left.trailing_zeros()) & !(2 * half - 1);
                left &= u32::MAX << (first + 2 * half);
                let child = |first: u8| {
                    if half == 1 { below(first) } else { self.parts[usize::from(first + half / 2)] }
                };
                self.parts[usize::from(first + half)] =
                    join(at, depth, first, child(first), child(first + half), plan);
            }
        }
        self.parts[8].unwrap_or(Hash::Known(EMPTY_ROOT))
    }

    pub(super) fn resolve(&mut self, hashes: &Hashes) {
        hashes.resolve(&mut self.parts);
    }
}

/// The hashes of the quarters of a page of leaves, once they are known.
#[derive(Default)]
pub(super) struct QuarterHashes(Option<Box<[Option<Hash>; 4]>>);

impl QuarterHashes {
    /// Returns the hash of the page's topmost node.
    pub(super) fn update(
        &mut self,
        at: SubjectRegion,
        changed: u16,
        leaves: &[PageLeaf],
        plan: &mut Plan,
    ) -> Hash {
        if leaves.len() <= FEW_LEAVES {
            return hash_of(leaves, plan).unwrap_or(Hash::Known(EMPTY_ROOT));
        }
        let changed = if self.0.is_some() { changed } else { u16::MAX };
        let quarters = self.0.get_or_insert_default();
        for (first, hash) in [0, 4, 8, 12].into_iter().zip(&mut **quarters) {
            if changed >> first & 0xf != 0 {
                let before = |digit| leaves.partition_point(|leaf| at.digit_of(&leaf.key) < digit);
                *hash = hash_of(&leaves[before(first)..before(first + 4)], plan);
            }
        }
        let (low, high) =
            (join(at, 1, 0, quarters[0], quarters[1], plan), join(at, 1, 8, quarters[2], quarters[3], plan));
        join(at, 0, 0, low, high, plan).unwrap_or(Hash::Known(EMPTY_ROOT))
    }

    pub(super) fn resolve(&mut self, hashes: &Hashes) {
        if let Some(quarters) = &mut self.0 {
            hashes.resolve(&mut **quarters);
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.as_deref().map_or(0, size_of_val)
    }
}

/// Returns the hash over two halves that diverge `depth` bits after the region's digits, and begin at digit `first`.
/// The trie has no node where one half is empty.
fn join(
    at: SubjectRegion,
    depth: u8,
    first: u8,
    left: Option<Hash>,
    right: Option<Hash>,
    plan: &mut Plan,
) -> Option<Hash> {
    let (Some(left), Some(right)) = (left, right) else { return left.or(right) };
    Some(plan.inner(4 * at.digits() + depth, *at.below(first).prefix(), left, right))
}

/// Returns the hash of the topmost node over sorted leaves.
fn hash_of(leaves: &[PageLeaf], plan: &mut Plan) -> Option<Hash> {
    let [first, .., last] = leaves else { return Some(plan.leaf(leaves.first()?)) };
    // Different keys share fewer than 256 bits.
    let bit = u8::try_from(common_bits(&first.key, &last.key)).ok()?;
    let (low, high) = leaves.split_at(leaves.partition_point(|leaf| !bit_of(&leaf.key, bit)));
    let (left, right) = (hash_of(low, plan)?, hash_of(high, plan)?);
    Some(plan.inner(bit, prefix_of(&first.key, bit), left, right))
}
