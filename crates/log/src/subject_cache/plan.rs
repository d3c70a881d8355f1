//! Hashes that a change of the map needs. They are collected first, and then computed side by side.
//!
//! One path through the trie is a chain of hashes, each waiting for the last. The paths of different keys are
//! independent until they meet, so nodes of equal height fill the lanes of the processor's vectors.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use crate::{
    EMPTY_ROOT,
    hash::{Block, GROUP, hash_group, hash_short_messages, padded},
    subject_node::{EMPTY_CHAIN, Leaf, Node, chain_message},
    subject_page::PageLeaf,
};

/// Offsets of the digests that a node's message may wait for: a leaf's chain, and an inner node's children.
const CHAIN: usize = 1 + 32 + 8 + 8;
const CHILDREN: [usize; 2] = [1 + 1 + 32, 1 + 1 + 32 + 32];

/// The number of a node in a [`Plan`]. As bytes it needs no alignment, which would enlarge every cached hash.
#[derive(Clone, Copy)]
pub(super) struct Step([u8; size_of::<usize>()]);

impl Step {
    const fn number(self) -> usize {
        usize::from_ne_bytes(self.0)
    }
}

/// The hash of a node. It is `Planned` only while a batch is added.
#[derive(Clone, Copy)]
pub(super) enum Hash {
    Known(Digest),
    Planned(Step),
}

/// Nodes whose hashes are not computed yet. Children come before their parents.
#[derive(Default)]
pub(super) struct Plan {
    messages: Vec<[Block; 2]>,
    /// The children that each node waits for.
    children: Vec<[Option<Step>; 2]>,
    /// Length of the longest chain of nodes that each node waits for.
    heights: Vec<usize>,
    /// Leaves that wait for their chain, and the bytes whose hash it is.
    unchained: Vec<Step>,
    chains: Vec<[u8; 41]>,
}

/// The hashes of a plan's nodes.
pub(super) struct Hashes(Vec<Digest>);

impl Hashes {
    pub(super) fn of(&self, hash: Hash) -> Digest {
        match hash {
            Hash::Known(hash) => hash,
            Hash::Planned(step) => self.0[step.number()],
        }
    }

    /// Replaces the planned ones among some hashes.
    pub(super) fn resolve(&self, hashes: &mut [Option<Hash>]) {
        for hash in hashes.iter_mut().flatten().filter(|hash| matches!(hash, Hash::Planned(_))) {
            *hash = Hash::Known(self.of(*hash));
        }
    }
}

impl Plan {
    pub(super) fn leaf(&mut self, leaf: &PageLeaf) -> Hash {
        let (count, chain) =
            leaf.several.as_deref().map_or((1, EMPTY_CHAIN), |(count, _, chain)| (*count, *chain));
        let step = self.push(Node::Leaf(Leaf { key: leaf.key, first: leaf.first, count, chain }), [None; 2]);
        if leaf.several.is_none() {
            self.unchained.push(step);
            self.chains.push(chain_message(&EMPTY_CHAIN, leaf.first));
        }
        Hash::Planned(step)
    }

    pub(super) fn inner(&mut self, bit: u8, prefix: Digest, left: Hash, right: Hash) -> Hash {
        let [(left, first), (right, second)] = [left, right].map(|child| match child {
            Hash::Known(hash) => (hash, None),
            Hash::Planned(step) => (EMPTY_ROOT, Some(step)),
        });
        Hash::Planned(self.push(Node::Inner { bit, prefix, left, right }, [first, second]))
    }

    #[inline]
    fn push(&mut self, node: Node, children: [Option<Step>; 2]) -> Step {
        let [left, right] = children.map(|child| child.map_or(0, |step| self.heights[step.number()] + 1));
        self.messages.push(padded(node.to_bytes().as_slice()));
        self.children.push(children);
        self.heights.push(left.max(right));
        Step((self.messages.len() - 1).to_ne_bytes())
    }

    /// Computes all hashes, and empties the plan.
    pub(super) fn run(&mut self) -> Hashes {
        let Self { messages, children, heights, unchained, chains } = self;
        for (step, chain) in unchained.drain(..).zip(hash_short_messages(chains.drain(..))) {
            fill(&mut messages[step.number()], CHAIN, &chain);
        }
        let mut levels: Vec<Vec<usize>> = Vec::new();
        for (step, height) in heights.drain(..).enumerate() {
            // A child comes first, so no height is skipped.
            match levels.get_mut(height) {
                Some(level) => level.push(step),
                None => levels.push(Vec::from([step])),
            }
        }
        let (mut hashes, mut new) = (alloc::vec![EMPTY_ROOT; messages.len()], Vec::with_capacity(GROUP));
        for level in &levels {
            for &step in level {
                for (child, offset) in children[step].iter().zip(CHILDREN) {
                    if let Some(child) = child {
                        fill(&mut messages[step], offset, &hashes[child.number()]);
                    }
                }
            }
            for steps in level.chunks(GROUP) {
                let group: [_; GROUP] =
                    core::array::from_fn(|lane| &messages[steps[lane.min(steps.len() - 1)]]);
                hash_group(&group[..steps.len()], &mut new);
                steps.iter().zip(new.drain(..)).for_each(|(step, hash)| hashes[*step] = hash);
            }
        }
        messages.clear();
        children.clear();
        Hashes(hashes)
    }
}

fn fill(message: &mut [Block; 2], offset: usize, hash: &Digest) {
    message.as_flattened_mut()[offset..offset + 32].copy_from_slice(hash.as_bytes());
}
