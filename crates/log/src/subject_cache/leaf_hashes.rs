//! Hashes of the nodes within a page of leaves. Pages don't store them, but with them a change hashes only a quarter.

use alloc::boxed::Box;
use core::mem;

use jurat_crypto::Digest;

use super::{
    link_hashes::bits,
    plan::{Hashes, Plan, Step},
};
use crate::{
    EMPTY_ROOT, SubjectRegion,
    subject_node::{bit_of, common_bits, prefix_of},
    subject_page::PageLeaf,
};

/// Number of leaves up to which a page is always hashed whole.
const FEW_LEAVES: usize = 4;

/// The hash of each quarter. A quarter is empty, has a hash, or waits for one in a plan.
/// The flags come first, so that they usually share a line of the processor's cache with a hash.
#[repr(C)]
struct Quarters {
    /// The quarters that are not empty, and those of them that wait: one bit for each.
    filled: u16,
    planned: u16,
    hashes: [Digest; 4],
    steps: [Step; 4],
}

impl Quarters {
    const EMPTY: Self = Self { filled: 0, planned: 0, steps: [Step::UNUSED; 4], hashes: [EMPTY_ROOT; 4] };

    #[inline]
    fn get(&self, quarter: u8, plan: &mut Plan) -> Option<Step> {
        if self.planned >> quarter & 1 == 1 {
            return Some(self.steps[usize::from(quarter)]);
        }
        (self.filled >> quarter & 1 == 1).then(|| plan.known(&self.hashes[usize::from(quarter)]))
    }

    /// Sets a quarter. One that is filled never becomes empty, because no subject is ever removed.
    #[inline]
    fn set(&mut self, quarter: u8, step: Option<Step>) {
        if let Some(step) = step {
            self.steps[usize::from(quarter)] = step;
            self.filled |= 1 << quarter;
            self.planned |= 1 << quarter;
        }
    }
}

/// The hashes of the quarters of a page of leaves, once they are known.
#[derive(Default)]
pub(super) struct QuarterHashes(Option<Box<Quarters>>);

impl QuarterHashes {
    /// Returns the hash of the page's topmost node. `changed` has one bit for each value of the digit that follows the
    /// region's, the lowest for 0.
    pub(super) fn update(
        &mut self,
        at: SubjectRegion,
        changed: u16,
        leaves: &[PageLeaf],
        plan: &mut Plan,
    ) -> Option<Step> {
        if leaves.len() <= FEW_LEAVES {
            return hash_of(leaves, plan);
        }
        let changed = if self.0.is_some() { changed } else { u16::MAX };
        let quarters = self.0.get_or_insert_with(|| Box::new(Quarters::EMPTY));
        for quarter in (0..4).filter(|quarter| changed >> (4 * quarter) & 0xf != 0) {
            let before = |digit| leaves.partition_point(|leaf| at.digit_of(&leaf.key) < digit);
            quarters.set(quarter, hash_of(&leaves[before(4 * quarter)..before(4 * quarter + 4)], plan));
        }
        let [low, high] = [0, 2].map(|first| {
            let (left, right) = (quarters.get(first, plan), quarters.get(first + 1, plan));
            join(at, 1, 4 * first, left, right, plan)
        });
        join(at, 0, 0, low, high, plan)
    }

    pub(super) fn resolve(&mut self, hashes: &Hashes<'_>) {
        if let Some(quarters) = &mut self.0 {
            for quarter in bits(mem::take(&mut quarters.planned)).map(usize::from) {
                quarters.hashes[quarter] = hashes.of(quarters.steps[quarter]);
            }
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.as_deref().map_or(0, size_of_val)
    }
}

/// Returns the hash over two halves that diverge `depth` bits after the region's digits, and begin at digit `first`.
/// The trie has no node where one half is empty.
#[inline]
fn join(
    at: SubjectRegion,
    depth: u8,
    first: u8,
    left: Option<Step>,
    right: Option<Step>,
    plan: &mut Plan,
) -> Option<Step> {
    let (Some(left), Some(right)) = (left, right) else { return left.or(right) };
    Some(plan.inner(4 * at.digits() + depth, *at.below(first).prefix(), left, right))
}

/// Returns the hash of the topmost node over sorted leaves.
pub(crate) fn hash_of(leaves: &[PageLeaf], plan: &mut Plan) -> Option<Step> {
    let [first, .., last] = leaves else { return Some(plan.leaf(leaves.first()?)) };
    // Different keys share fewer than 256 bits.
    let bit = u8::try_from(common_bits(&first.key, &last.key)).ok()?;
    let (low, high) = leaves.split_at(leaves.partition_point(|leaf| !bit_of(&leaf.key, bit)));
    let (left, right) = (hash_of(low, plan)?, hash_of(high, plan)?);
    Some(plan.inner(bit, prefix_of(&first.key, bit), left, right))
}
