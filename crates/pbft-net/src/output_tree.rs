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
use jurat_crypto::{Digest, Signature};
use serde::{Serialize, de::DeserializeOwned};

use crate::{bundle::MAX_OPERATIONS, machine::AnyOutput};

/// Number of levels below the root. All trees have the same, so a path does not show the size of its bundle.
pub(crate) const DEPTH: usize = MAX_OPERATIONS.ilog2() as usize;

/// Encodes the outputs of one type.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Encoder {
    pub(crate) output: TypeId,
    encode: fn(&dyn Any) -> Option<Vec<u8>>,
    /// Returns true if a verifier can decode these bytes.
    pub(crate) decodes: fn(&[u8]) -> bool,
}

impl Encoder {
    pub(crate) fn of<T: Serialize + DeserializeOwned + 'static>() -> Self {
        Self {
            output: TypeId::of::<T>(),
            encode: |output| output.downcast_ref::<T>().map(jurat_codec::encode),
            decodes: |bytes| jurat_codec::decode::<T>(bytes).is_ok(),
        }
    }

    /// Returns `None` for an output that fails to serialize, or is too large. That must cost only its own receipt.
    pub(crate) fn encode(&self, output: &AnyOutput) -> Option<Vec<u8>> {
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

/// The leaves of a tree so far. It keeps no output, because a small bundle can have huge ones.
pub(crate) struct Leaves {
    encoder: Encoder,
    seed: Digest,
    hashes: Vec<Digest>,
}

impl Leaves {
    /// Begins the tree of the bundle with this signature.
    pub(crate) fn new(encoder: Encoder, signature: &Signature) -> Self {
        let seed = Digest::of_parts(&[b"jurat/v1/pbft-net/salt\n", &signature.to_bytes()]);
        Self { encoder, seed, hashes: Vec::new() }
    }

    /// Adds the next operation, whose update is `None` if it is a replacement. Returns the encoded output, if there is one.
    pub(crate) fn push(&mut self, update: Option<&[u8]>, output: &AnyOutput) -> Option<Vec<u8>> {
        let salt = salt(&self.seed, self.hashes.len());
        let leaf = update.and_then(|update| Some((update, self.encoder.encode(output)?)));
        self.hashes.push(leaf.as_ref().map_or(salt, |(update, output)| hash_leaf(&salt, update, output)));
        leaf.map(|(_, output)| output)
    }

    /// Returns the tree, unless the bundle is empty.
    pub(crate) fn into_tree(self) -> Option<OutputTree> {
        let Self { seed, hashes: mut nodes, .. } = self;
        let mut levels = Vec::new();
        for level in 0..DEPTH {
            if nodes.len() % 2 == 1 {
                nodes.push(salt(&seed, MAX_OPERATIONS + level));
            }
            let parents = nodes.as_chunks().0.iter().map(|[left, right]| hash_pair(left, right)).collect();
            levels.push(nodes);
            nodes = parents;
        }
        Some(OutputTree { seed, levels, root: *nodes.first()? })
    }
}

pub(crate) struct OutputTree {
    seed: Digest,
    /// The nodes of each level below the root, padded to an even number.
    levels: Vec<Vec<Digest>>,
    pub(crate) root: Digest,
}

impl OutputTree {
    /// Returns the branch of the leaf at an index, which has this update and output.
    pub(crate) fn branch(&self, index: u8, update: Vec<u8>, output: Vec<u8>) -> Branch {
        let leaf = usize::from(index);
        let siblings = array::from_fn(|level| self.levels[level][(leaf >> level) ^ 1]);
        Branch { index, salt: salt(&self.seed, leaf), siblings, update, output }
    }
}

fn salt(seed: &Digest, number: usize) -> Digest {
    Digest::of_parts(&[seed.as_bytes(), &(number as u64).to_be_bytes()])
}

fn hash_leaf(salt: &Digest, update: &[u8], output: &[u8]) -> Digest {
    Digest::of_parts(&[&[0], salt.as_bytes(), &(update.len() as u64).to_be_bytes(), update, output])
}

fn hash_pair(left: &Digest, right: &Digest) -> Digest {
    Digest::of_parts(&[&[1], left.as_bytes(), right.as_bytes()])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Another implementation has computed these roots from `docs/formats.md`. Releases with other ones can't sign together.
    #[test]
    fn the_root_has_the_documented_salts_and_padding() {
        let roots = [
            (1, "6de71532ad49deeabe8b620bda6c863940d4007d32ebc2bfc35c8fa8a8c9d2e0"),
            (2, "f58d73e2593eabcec42f1aa2e920421410a4ac23cd2671071bfdd781bc1b8e9a"),
        ];
        for (signature, root) in roots {
            let mut leaves = Leaves::new(Encoder::of::<u8>(), &Signature::from_bytes([signature; 64]));
            for update in [Some(&b"bid"[..]), None, Some(b"ask")] {
                leaves.push(update, &(Box::new(7_u8) as AnyOutput));
            }
            let tree = leaves.into_tree().unwrap();
            assert_eq!(tree.root.to_string(), root);
            assert_eq!(tree.branch(2, b"ask".into(), vec![7]).root(), tree.root);
        }
    }
}
