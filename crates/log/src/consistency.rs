//! Consistency proofs, which show that a tree or subtree is part of another tree (RFC 6962, section 2.1.2).
//! Verification follows draft-ietf-plants-merkle-tree-certs, 4.4.3, which for prefixes equals that of RFC
//! 9162, 2.1.4.2.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use crate::{
    EMPTY_ROOT, Nodes, ProofError, ProveError, Subtree, TreeSize, node_hash,
    nodes::{path_to_root, small, tree_root},
};

/// Hashes from which a verifier computes both an older and a newer root of one log, or both the root of a
/// subtree and the root of the log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ConsistencyProof {
    hashes: Vec<Digest>,
}

impl ConsistencyProof {
    /// Maximum number of hashes: the longest path in the largest tree, and the node that it starts from.
    pub const MAX_HASHES: usize = 64;

    /// Wraps at most [`MAX_HASHES`](Self::MAX_HASHES) unchecked hashes. They prove nothing until
    /// [`verify`](Self::verify) succeeds.
    pub fn new(hashes: Vec<Digest>) -> Result<Self, ProofError> {
        if hashes.len() > Self::MAX_HASHES { Err(ProofError::TooLong) } else { Ok(Self { hashes }) }
    }

    /// Creates the proof that the tree of the first `old` leaves is a prefix of the tree of the first `new`
    /// leaves. The proof is empty if the sizes are equal. No proof starts from the empty tree.
    pub fn generate<N: Nodes>(nodes: &N, old: TreeSize, new: TreeSize) -> Result<Self, ProveError<N::Error>> {
        let mut proof = Self { hashes: Vec::with_capacity(Self::MAX_HASHES) };
        proof.regenerate(nodes, old, new)?;
        Ok(proof)
    }

    /// Replaces this proof with the one from `old` to `new` and reuses its memory, for callers that send many
    /// proofs one after the other. After an error the hashes are incomplete; don't use them.
    pub fn regenerate<N: Nodes>(
        &mut self,
        nodes: &N,
        old: TreeSize,
        new: TreeSize,
    ) -> Result<(), ProveError<N::Error>> {
        check_sizes(old, new)?;
        self.make(nodes, Subtree::prefix(old), new)
    }

    /// Creates the proof that a subtree is part of the tree of the first `size` leaves. The proof of an empty
    /// subtree is empty.
    pub fn generate_subtree<N: Nodes>(
        nodes: &N,
        subtree: Subtree,
        size: TreeSize,
    ) -> Result<Self, ProveError<N::Error>> {
        let mut proof = Self::default();
        proof.make(nodes, subtree, size)?;
        Ok(proof)
    }

    fn make<N: Nodes>(
        &mut self,
        nodes: &N,
        subtree: Subtree,
        size: TreeSize,
    ) -> Result<(), ProveError<N::Error>> {
        self.hashes.clear();
        let Some(Edge { height, first, last, .. }) = Edge::of(subtree, size)? else { return Ok(()) };
        // If the starting node is the whole subtree, the verifier already has its hash.
        if first != last {
            self.hashes.push(nodes.node(height, last).map_err(ProveError::Nodes)?);
        }
        path_to_root(nodes, height, last, size.value(), &mut self.hashes).map_err(ProveError::Nodes)
    }

    /// The hashes, in the order of RFC 6962.
    #[must_use]
    pub fn hashes(&self) -> &[Digest] {
        &self.hashes
    }

    /// Verifies that the tree of `old` leaves with `old_root` is a prefix of the tree of `new` leaves with
    /// `new_root`.
    ///
    /// Always fails for an empty old tree, because nothing can be proven from it. For equal sizes, the roots
    /// must be equal and the proof empty.
    pub fn verify(
        &self,
        old: TreeSize,
        new: TreeSize,
        old_root: &Digest,
        new_root: &Digest,
    ) -> Result<(), ProofError> {
        check_sizes(old, new)?;
        self.verify_subtree(Subtree::prefix(old), new, old_root, new_root)
    }

    /// Verifies that `subtree_root` is the root of the leaves of `subtree` in the tree of `size` leaves with
    /// `root`.
    ///
    /// An empty subtree is part of every tree. Its proof must be empty and its root the empty one; success
    /// then proves nothing about the tree.
    pub fn verify_subtree(
        &self,
        subtree: Subtree,
        size: TreeSize,
        subtree_root: &Digest,
        root: &Digest,
    ) -> Result<(), ProofError> {
        let Some(edge) = Edge::of(subtree, size)? else {
            return match (self.hashes.is_empty(), *subtree_root == EMPTY_ROOT) {
                (false, _) => Err(ProofError::TooLong),
                (true, false) => Err(ProofError::WrongOldRoot),
                (true, true) => Ok(()),
            };
        };
        let (start, rest) = if edge.first == edge.last {
            (subtree_root, self.hashes.as_slice())
        } else {
            self.hashes.split_first().ok_or(ProofError::TooShort)?
        };
        let (subtree_reached, reached) = edge.climb(start, rest)?;
        if subtree_reached != *subtree_root {
            return Err(ProofError::WrongOldRoot);
        }
        if reached == *root { Ok(()) } else { Err(ProofError::WrongRoot) }
    }

    /// Creates the proof of the root that the first `old` leaves have in the tree of the first `new` leaves:
    /// a consistency proof that always begins with the hash of its starting node.
    pub fn generate_prefix<N: Nodes>(
        nodes: &N,
        old: TreeSize,
        new: TreeSize,
    ) -> Result<Self, ProveError<N::Error>> {
        check_sizes(old, new)?;
        let mut proof = Self::generate(nodes, old, new)?;
        if let Some(edge) = Edge::of(Subtree::prefix(old), new)?.filter(|edge| edge.first == edge.last) {
            let start = if old == new { tree_root(nodes, new) } else { nodes.node(edge.height, edge.last) };
            proof.hashes.insert(0, start.map_err(ProveError::Nodes)?);
        }
        Ok(proof)
    }

    /// Computes the root of the first `old` leaves from a proof by
    /// [`generate_prefix`](Self::generate_prefix), and verifies the proof against `new_root`, the root of the
    /// tree of `new` leaves.
    pub fn prefix_root(&self, old: TreeSize, new: TreeSize, new_root: &Digest) -> Result<Digest, ProofError> {
        let edge = Edge::of(Subtree::prefix(old), new)?.ok_or(ProofError::EmptyOld)?;
        let (start, rest) = self.hashes.split_first().ok_or(ProofError::TooShort)?;
        let (subtree_reached, reached) = edge.climb(start, rest)?;
        if reached == *new_root { Ok(subtree_reached) } else { Err(ProofError::WrongRoot) }
    }
}

/// Node from which a proof starts: the last perfect subtree of the subtree, or the whole subtree if the tree
/// has it as a node. The draft calls the three numbers fn, sn and tn.
struct Edge {
    height: u8,
    /// Number of the node at this height that contains the subtree's first leaf.
    first: u64,
    /// Number of the node at this height that contains the subtree's last leaf.
    last: u64,
    /// Number of the node at this height that contains the tree's last leaf.
    tree_last: u64,
}

impl Edge {
    /// Returns `None` for an empty subtree.
    fn of(subtree: Subtree, size: TreeSize) -> Result<Option<Self>, ProofError> {
        if subtree.end() > size {
            return Err(ProofError::Shrunk { old: subtree.end(), new: size });
        }
        if subtree.size() == TreeSize::EMPTY {
            return Ok(None);
        }
        let (first, last, tree_last) = (subtree.start(), subtree.end().value() - 1, size.value() - 1);
        let whole = (first ^ last).bit_width();
        let height = if last == tree_last { whole } else { whole.min(last.trailing_ones()) };
        Ok(Some(Self {
            height: small(height),
            first: first >> height,
            last: last >> height,
            tree_last: tree_last >> height,
        }))
    }

    /// Hashes the siblings up to both roots; returns those of the subtree and of the tree.
    fn climb(self, start: &Digest, siblings: &[Digest]) -> Result<(Digest, Digest), ProofError> {
        let Self { mut first, mut last, mut tree_last, .. } = self;
        let (mut subtree_reached, mut reached) = (*start, *start);
        for sibling in siblings {
            if tree_last == 0 {
                return Err(ProofError::TooLong);
            }
            if last % 2 == 1 || last == tree_last {
                if first < last {
                    subtree_reached = node_hash(sibling, &subtree_reached);
                }
                reached = node_hash(sibling, &reached);
                // A node at the right edge has no sibling until one of its ancestors is a right child.
                let skipped = last.trailing_zeros();
                first >>= skipped;
                last >>= skipped;
                tree_last >>= skipped;
            } else {
                reached = node_hash(&reached, sibling);
            }
            first >>= 1;
            last >>= 1;
            tree_last >>= 1;
        }
        if tree_last == 0 { Ok((subtree_reached, reached)) } else { Err(ProofError::TooShort) }
    }
}

fn check_sizes(old: TreeSize, new: TreeSize) -> Result<(), ProofError> {
    if old > new {
        return Err(ProofError::Shrunk { old, new });
    }
    if old == TreeSize::EMPTY { Err(ProofError::EmptyOld) } else { Ok(()) }
}
