//! Hashes of the nodes within a page. Pages don't store them, but with them a change hashes little more than its path.
//!
//! `changed` has one bit for each value of the digit that follows the region's, the lowest for 0.

use alloc::boxed::Box;
use core::{iter, mem};

use jurat_crypto::Digest;

use super::plan::{Hashes, Plan, Step};
use crate::{
    EMPTY_ROOT, SubjectRegion,
    subject_node::{bit_of, common_bits, prefix_of},
    subject_page::PageLeaf,
};

/// Number of leaves up to which a page is always hashed whole.
const FEW_LEAVES: usize = 4;

/// Returns the positions of a number's bits, the lowest first.
pub(super) fn bits(mut set: u16) -> impl Iterator<Item = usize> {
    iter::from_fn(move || {
        let lowest = (set != 0).then(|| set.trailing_zeros() as usize);
        set &= set.wrapping_sub(1);
        lowest
    })
}

/// Places for at most 16 hashes. Each is empty, has a hash, or waits for one in a plan.
struct Slots<const N: usize> {
    /// The places that are not empty, and those of them that wait: one bit for each.
    filled: u16,
    planned: u16,
    steps: [Step; N],
    hashes: [Digest; N],
}

impl<const N: usize> Slots<N> {
    const EMPTY: Self = Self { filled: 0, planned: 0, steps: [Step::UNUSED; N], hashes: [EMPTY_ROOT; N] };

    #[inline]
    fn get(&self, place: u8, plan: &mut Plan) -> Option<Step> {
        if self.planned >> place & 1 == 1 {
            return Some(self.steps[usize::from(place)]);
        }
        (self.filled >> place & 1 == 1).then(|| plan.known(&self.hashes[usize::from(place)]))
    }

    /// Sets a place. One that is filled never becomes empty, because no subject is ever removed.
    #[inline]
    fn set(&mut self, place: u8, step: Option<Step>) {
        if let Some(step) = step {
            self.steps[usize::from(place)] = step;
            self.filled |= 1 << place;
            self.planned |= 1 << place;
        }
    }

    fn resolve(&mut self, hashes: &Hashes<'_>) {
        bits(mem::take(&mut self.planned))
            .for_each(|place| self.hashes[place] = hashes.of(self.steps[place]));
    }

    /// Reads some places.
    fn touch(&self, places: &[u8]) -> u8 {
        places.iter().fold(self.filled.to_le_bytes()[0], |read, place| {
            read ^ self.hashes[usize::from(*place)].as_bytes()[0]
        })
    }
}

/// The hashes of the halves, quarters and eighths of a page of links, each by the first digit of its second half.
pub(super) struct InnerHashes(Slots<16>);

impl InnerHashes {
    pub(super) const UNKNOWN: Self = Self(Slots::EMPTY);

    /// Returns the hash of the page's topmost node. `below` returns the hash of the link with a digit.
    pub(super) fn update(
        &mut self,
        at: SubjectRegion,
        changed: u16,
        below: impl Fn(u8, &mut Plan) -> Option<Step>,
        plan: &mut Plan,
    ) -> Option<Step> {
        let (changed, parts) = (if self.0.filled == 0 { u16::MAX } else { changed }, &mut self.0);
        for depth in (0..4).rev() {
            let (half, mut left) = (8_u8 >> depth, u32::from(changed));
            while left != 0 {
                let first = crate::nodes::small(left.trailing_zeros()) & !(2 * half - 1);
                left &= u32::MAX << (first + 2 * half);
                let mut child = |first: u8| {
                    if half == 1 { below(first, plan) } else { parts.get(first + half / 2, plan) }
                };
                let (low, high) = (child(first), child(first + half));
                parts.set(first + half, join(at, depth, first, low, high, plan));
            }
        }
        parts.get(8, plan)
    }

    pub(super) fn resolve(&mut self, hashes: &Hashes<'_>) {
        self.0.resolve(hashes);
    }

    /// Reads the parts that a change at this digit needs.
    pub(super) fn touch(&self, digit: u8) -> u8 {
        let quarter = digit & 0xc;
        self.0.touch(&[quarter + 1, quarter + 3, (quarter ^ 4) + 2, 4, 8, 12])
    }
}

/// The hashes of the quarters of a page of leaves, once they are known.
#[derive(Default)]
pub(super) struct QuarterHashes(Option<Box<Slots<4>>>);

impl QuarterHashes {
    /// Returns the hash of the page's topmost node.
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
        let quarters = self.0.get_or_insert_with(|| Box::new(Slots::EMPTY));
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
            quarters.resolve(hashes);
        }
    }

    /// Reads the quarters.
    pub(super) fn touch(&self) -> u8 {
        self.0.as_ref().map_or(0, |quarters| quarters.touch(&[0, 2, 3]))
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
fn hash_of(leaves: &[PageLeaf], plan: &mut Plan) -> Option<Step> {
    let [first, .., last] = leaves else { return Some(plan.leaf(leaves.first()?)) };
    // Different keys share fewer than 256 bits.
    let bit = u8::try_from(common_bits(&first.key, &last.key)).ok()?;
    let (low, high) = leaves.split_at(leaves.partition_point(|leaf| !bit_of(&leaf.key, bit)));
    let (left, right) = (hash_of(low, plan)?, hash_of(high, plan)?);
    Some(plan.inner(bit, prefix_of(&first.key, bit), left, right))
}
