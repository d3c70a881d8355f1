//! Errors of Merkle proofs.

use crate::{LeafIndex, TreeSize};

/// A proof is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ProofError {
    /// No tree of this size has that leaf.
    #[error("leaf {index} is not in a tree of {size} leaves")]
    OutsideTree {
        /// The leaf's position.
        index: LeafIndex,
        /// The tree's size.
        size: TreeSize,
    },
    /// The old tree is empty. It is a prefix of every tree, so the proof would show nothing.
    #[error("consistency with the empty tree proves nothing")]
    EmptyOld,
    /// The older tree is larger than the newer one.
    #[error("a tree of {old} leaves is not a prefix of one of {new}")]
    Shrunk {
        /// Size of the older tree.
        old: TreeSize,
        /// Size of the newer tree.
        new: TreeSize,
    },
    /// The proof has more hashes than any valid proof, or than one between these positions.
    #[error("the proof has too many hashes")]
    TooLong,
    /// The proof has fewer hashes than one between these positions.
    #[error("the proof has too few hashes")]
    TooShort,
    /// The proof leads to a root that differs from the tree's.
    #[error("the proof leads to another root")]
    WrongRoot,
    /// The proof leads to a root that differs from the older tree's.
    #[error("the proof leads to another root of the older tree")]
    WrongOldRoot,
}

/// An error creating a proof.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ProveError<E: core::error::Error + 'static> {
    /// No such proof exists.
    #[error(transparent)]
    Impossible(#[from] ProofError),
    /// A node of the tree could not be read.
    #[error("a node of the tree could not be read: {0}")]
    Nodes(#[source] E),
}
