//! Hashes that changed buckets need. They are collected first, and then computed side by side.
//!
//! One path through the trie is a chain of hashes, each waiting for the last. The paths of different keys are
//! independent until they meet, so nodes of equal height fill the lanes of the processor's vectors.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use super::BucketLeaf;
use crate::{
    EMPTY_ROOT,
    hash::{Block, GROUP, hash_group, hash_short_messages},
    subject_node::{
        EMPTY_CHAIN, Leaf, bit_of, chain_message, common_bits, prefix_of, write_inner_node, write_leaf_node,
    },
};

/// A hash in a [`Plan`].
#[derive(Clone, Copy)]
pub(super) struct Step {
    number: u32,
    /// Length of the longest chain of inner nodes that must be hashed for it.
    height: u16,
}

struct Inner {
    bit: u8,
    prefix: Digest,
    children: [u32; 2],
}

/// Nodes whose hashes are not computed yet, each with the number of its hash.
#[derive(Default)]
pub(super) struct Plan {
    hashes: Vec<Digest>,
    /// Leaves of subjects with one entry. Their chains are not computed yet.
    singles: Vec<(u32, Leaf)>,
    repeated: Vec<(u32, Leaf)>,
    /// Inner nodes by their height, from 1.
    levels: Vec<Vec<(u32, Inner)>>,
}

impl Plan {
    /// Adds a hash that needs no work.
    #[inline]
    #[expect(
        clippy::cast_possible_truncation,
        reason = "a plan has few keys, and paths have at most 256 nodes"
    )]
    pub(super) fn known(&mut self, hash: &Digest) -> Step {
        self.hashes.push(*hash);
        Step { number: (self.hashes.len() - 1) as u32, height: 0 }
    }

    #[inline]
    pub(super) fn leaf(&mut self, leaf: &BucketLeaf) -> Step {
        let step = self.known(&EMPTY_ROOT);
        let (leaves, count, chain) = match leaf.several.as_deref() {
            None => (&mut self.singles, 1, EMPTY_CHAIN),
            Some(&(count, chain)) => (&mut self.repeated, count, chain),
        };
        leaves.push((step.number, Leaf { key: leaf.key, first: leaf.first, count, chain }));
        step
    }

    #[inline]
    pub(super) fn inner(&mut self, bit: u8, prefix: Digest, left: Step, right: Step) -> Step {
        let (number, below) = (self.known(&EMPTY_ROOT).number, left.height.max(right.height));
        // A child comes first, so no height is skipped.
        if usize::from(below) == self.levels.len() {
            self.levels.push(Vec::new());
        }
        self.levels[usize::from(below)]
            .push((number, Inner { bit, prefix, children: [left.number, right.number] }));
        Step { number, height: below + 1 }
    }

    /// Computes all hashes, and passes them to `store`. Afterwards the plan is empty.
    pub(super) fn run(&mut self, store: impl FnOnce(&Hashes<'_>)) {
        let Self { hashes, singles, repeated, levels } = self;
        let chains =
            hash_short_messages(singles.iter().map(|(_, leaf)| chain_message(&leaf.chain, leaf.first)));
        singles.iter_mut().zip(chains).for_each(|((_, leaf), chain)| leaf.chain = chain);
        singles.append(repeated);
        compute(singles, hashes, |leaf, _, message| write_leaf_node(leaf, message));
        for level in levels.iter_mut().take_while(|level| !level.is_empty()) {
            compute(level, hashes, |Inner { bit, prefix, children }, hashes, message| {
                write_inner_node(*bit, prefix, children.map(|child| &hashes[child as usize]), message)
            });
        }
        store(&Hashes(hashes));
        hashes.clear();
    }
}

/// Hashes and removes nodes that don't wait for each other.
fn compute<T>(
    nodes: &mut Vec<(u32, T)>,
    hashes: &mut [Digest],
    write: impl Fn(&T, &[Digest], &mut [Block; 2]) -> usize,
) {
    let mut new = Vec::with_capacity(nodes.len());
    hash_nodes(nodes, &mut new, |(_, planned), message| write(planned, hashes, message));
    nodes.drain(..).zip(new).for_each(|((number, _), hash)| hashes[number as usize] = hash);
}

/// Appends the hash of each item's node to `hashes`. `write` writes the node's padded message, whose length is not needed.
fn hash_nodes<T>(items: &[T], hashes: &mut Vec<Digest>, write: impl Fn(&T, &mut [Block; 2]) -> usize) {
    let mut messages = [[[0; 64]; 2]; GROUP];
    for group in items.chunks(GROUP) {
        for (message, item) in messages.iter_mut().zip(group) {
            write(item, message);
        }
        hash_group::<[Block; 2]>(&messages[..group.len()], hashes);
    }
}

/// The hashes of a plan's nodes.
pub(super) struct Hashes<'a>(&'a [Digest]);

impl Hashes<'_> {
    pub(super) fn of(&self, step: Step) -> Digest {
        self.0[step.number as usize]
    }
}

/// Returns the hash of the topmost node over sorted leaves.
pub(super) fn hash_of(leaves: &[BucketLeaf], plan: &mut Plan) -> Option<Step> {
    let [first, .., last] = leaves else { return Some(plan.leaf(leaves.first()?)) };
    // Different keys share fewer than 256 bits.
    let bit = u8::try_from(common_bits(&first.key, &last.key)).ok()?;
    let (low, high) = leaves.split_at(leaves.partition_point(|leaf| !bit_of(&leaf.key, bit)));
    let (left, right) = (hash_of(low, plan)?, hash_of(high, plan)?);
    Some(plan.inner(bit, prefix_of(&first.key, bit), left, right))
}
