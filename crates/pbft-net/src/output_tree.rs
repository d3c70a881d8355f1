//! The salted Merkle tree over a bundle's updates and outputs, whose root the members sign.
//!
//! The salts derive from the bundle's signature, which every member has, and which no receipt or proof contains. So the
//! holder of a receipt can't test a guess about another leaf, or tell a leaf from the padding.

use std::{
    any::{Any, TypeId},
    array,
    panic::{AssertUnwindSafe, catch_unwind},
};

use jurat_codec::MAX_ENCODED;
use jurat_crypto::Digest;
use serde::Serialize;

use crate::{
    bundle::{Bundle, MAX_OPERATIONS, Operation},
    machine::AnyOutput,
};

/// Number of levels below the root. All trees have the same, so a path does not show the size of its bundle.
pub(crate) const DEPTH: usize = MAX_OPERATIONS.ilog2() as usize;

/// Encodes the outputs of one type.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Encoder {
    pub(crate) output: TypeId,
    encode: fn(&dyn Any) -> Option<Vec<u8>>,
}

impl Encoder {
    pub(crate) fn of<T: Serialize + 'static>() -> Self {
        Self {
            output: TypeId::of::<T>(),
            encode: |output| output.downcast_ref::<T>().map(jurat_codec::encode),
        }
    }

    /// Returns `None` for an output that no verifier could decode. That must cost only its own receipt.
    fn encode(&self, output: &AnyOutput) -> Option<Vec<u8>> {
        let bytes = catch_unwind(AssertUnwindSafe(|| (self.encode)(&**output))).ok()??;
        (bytes.len() <= MAX_ENCODED).then_some(bytes)
    }
}

/// An encoded update and its output, with their path to the root.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Branch {
    pub(crate) index: u8,
    pub(crate) salt: Digest,
    /// The sibling at each level, from the leaf up.
    pub(crate) siblings: [Digest; DEPTH],
    pub(crate) update: Vec<u8>,
    pub(crate) output: Vec<u8>,
}

impl Branch {
    pub(crate) fn root(&self) -> Digest {
        let mut node = hash_leaf(&self.salt, &self.update, &self.output);
        for (level, sibling) in self.siblings.iter().enumerate() {
            let is_left = self.index & (1 << level) == 0;
            node = if is_left { hash_pair(&node, sibling) } else { hash_pair(sibling, &node) };
        }
        node
    }
}

struct Leaf<'a> {
    salt: Digest,
    update: &'a [u8],
    output: Vec<u8>,
}

pub(crate) struct OutputTree<'a> {
    /// The leaf of each operation, unless it is not an update or its output can't be encoded.
    leaves: Vec<Option<Leaf<'a>>>,
    /// The nodes of each level below the root, padded to an even number.
    levels: Vec<Vec<Digest>>,
    pub(crate) root: Digest,
}

impl<'a> OutputTree<'a> {
    /// Builds the tree of a bundle that is not empty.
    pub(crate) fn new(bundle: &'a Bundle, outputs: &[AnyOutput], encoder: Encoder) -> Self {
        let seed = Digest::of_parts(&[b"jurat/v1/pbft-net/salt\n", &bundle.signature.to_bytes()]);
        let secret = |number: usize| Digest::of_parts(&[seed.as_bytes(), &(number as u64).to_be_bytes()]);
        let mut leaves = Vec::new();
        let mut nodes = Vec::new();
        for (index, (operation, output)) in bundle.operations().zip(outputs).enumerate() {
            let salt = secret(index);
            let leaf = match operation {
                Some(Operation::Update(update)) => {
                    encoder.encode(output).map(|output| Leaf { salt, update, output })
                }
                _ => None,
            };
            nodes.push(leaf.as_ref().map_or(salt, |leaf| hash_leaf(&salt, leaf.update, &leaf.output)));
            leaves.push(leaf);
        }
        let mut levels = Vec::new();
        for level in 0..DEPTH {
            if nodes.len() % 2 == 1 {
                nodes.push(secret(MAX_OPERATIONS + level));
            }
            let parents = nodes.as_chunks().0.iter().map(|[left, right]| hash_pair(left, right)).collect();
            levels.push(nodes);
            nodes = parents;
        }
        Self { leaves, levels, root: nodes[0] }
    }

    /// Takes the branch of the operation at an index, if that has a leaf.
    pub(crate) fn take_branch(&mut self, index: usize) -> Option<Branch> {
        let Leaf { salt, update, output } = self.leaves.get_mut(index)?.take()?;
        let siblings = array::from_fn(|level| self.levels[level][(index >> level) ^ 1]);
        Some(Branch { index: u8::try_from(index).ok()?, salt, siblings, update: update.to_vec(), output })
    }
}

fn hash_leaf(salt: &Digest, update: &[u8], output: &[u8]) -> Digest {
    Digest::of_parts(&[&[0], salt.as_bytes(), &(update.len() as u64).to_be_bytes(), update, output])
}

fn hash_pair(left: &Digest, right: &Digest) -> Digest {
    Digest::of_parts(&[&[1], left.as_bytes(), right.as_bytes()])
}
