//! Inclusion proofs, which show that a leaf is in a tree (RFC 6962, section 2.1.1; verification of RFC 9162,
//! 2.1.3.2).

use alloc::vec::Vec;

use jurat_crypto::Digest;

use crate::{
    LeafIndex, Nodes, ProofError, ProveError, TreeSize, node_hash,
    nodes::{path_to_root, small},
};

/// The sibling hashes on the path from a leaf to the root, the leaf's own sibling first.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct InclusionProof {
    hashes: Vec<Digest>,
}

impl InclusionProof {
    /// Maximum number of hashes: the longest path in the largest tree.
    pub const MAX_HASHES: usize = 63;

    /// Wraps at most [`MAX_HASHES`](Self::MAX_HASHES) unchecked hashes. They prove nothing until
    /// [`verify`](Self::verify) succeeds.
    pub fn new(hashes: Vec<Digest>) -> Result<Self, ProofError> {
        if hashes.len() > Self::MAX_HASHES { Err(ProofError::TooLong) } else { Ok(Self { hashes }) }
    }

    /// Creates the proof that leaf `index` is in the tree of the first `size` leaves.
    pub fn generate<N: Nodes>(
        nodes: &N,
        index: LeafIndex,
        size: TreeSize,
    ) -> Result<Self, ProveError<N::Error>> {
        // The path has at most as many hashes as the last leaf's number has bits.
        let bits = size.value().bit_width();
        let mut proof = Self { hashes: Vec::with_capacity(usize::from(small(bits))) };
        proof.regenerate(nodes, index, size)?;
        Ok(proof)
    }

    /// Replaces this proof with the one of leaf `index` and reuses its memory, for callers that send many
    /// proofs one after the other. After an error the hashes are incomplete; don't use them.
    pub fn regenerate<N: Nodes>(
        &mut self,
        nodes: &N,
        index: LeafIndex,
        size: TreeSize,
    ) -> Result<(), ProveError<N::Error>> {
        self.hashes.clear();
        if !size.contains(index) {
            return Err(ProofError::OutsideTree { index, size }.into());
        }
        path_to_root(nodes, 0, index.value(), size.value(), &mut self.hashes).map_err(ProveError::Nodes)
    }

    /// The hashes, the leaf's sibling first.
    #[must_use]
    pub fn hashes(&self) -> &[Digest] {
        &self.hashes
    }

    /// Verifies that a leaf with this hash is at `index` in the tree of `size` leaves with `root`.
    pub fn verify(
        &self,
        index: LeafIndex,
        size: TreeSize,
        leaf_hash: &Digest,
        root: &Digest,
    ) -> Result<(), ProofError> {
        if !size.contains(index) {
            return Err(ProofError::OutsideTree { index, size });
        }
        // `position` is the number of the current node, and `last` that of the last node at its height; RFC
        // 9162 calls them fn and sn.
        let (mut position, mut last) = (index.value(), size.value() - 1);
        let mut reached = *leaf_hash;
        for sibling in &self.hashes {
            if last == 0 {
                return Err(ProofError::TooLong);
            }
            if position % 2 == 1 || position == last {
                reached = node_hash(sibling, &reached);
                // A node at the right edge has no sibling until one of its ancestors is a right child.
                let skipped = position.trailing_zeros();
                position >>= skipped;
                last >>= skipped;
            } else {
                reached = node_hash(&reached, sibling);
            }
            position >>= 1;
            last >>= 1;
        }
        if last != 0 {
            return Err(ProofError::TooShort);
        }
        if reached == *root { Ok(()) } else { Err(ProofError::WrongRoot) }
    }
}
