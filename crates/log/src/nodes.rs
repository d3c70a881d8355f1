//! Sources of tree nodes, from which roots and proofs are computed.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use crate::{EMPTY_ROOT, TreeSize, node_hash};

/// The roots of a tree's perfect subtrees, in memory, in tiles or on disk.
///
/// The roots and proofs of every size of a log are computed from these alone, each from O(log n) of them.
pub trait Nodes {
    /// An error reading a node.
    type Error: core::error::Error + 'static;

    /// Returns the root of the perfect subtree over the leaves from `index << height` up to, but not
    /// including, `(index + 1) << height`.
    ///
    /// This crate asks only for subtrees that the tree contains in full. A source returns an error if it
    /// lacks the node.
    fn node(&self, height: u8, index: u64) -> Result<Digest, Self::Error>;

    /// Appends to `path` the siblings of the perfect subtree (`height`, `index`) and of its ancestors, lowest
    /// first, up to but not including the height `top`.
    ///
    /// Override this if the source can read the siblings faster than node by node, as the default does.
    fn siblings(&self, height: u8, index: u64, top: u8, path: &mut Vec<Digest>) -> Result<(), Self::Error> {
        for above in height..top {
            path.push(self.node(above, index >> (above - height) ^ 1)?);
        }
        Ok(())
    }

    /// Returns the root over the leaves from `start` up to, but not including, `end`, if the source knows it.
    /// This is a subtree that is incomplete on its right. For `None`, the root is computed from perfect
    /// subtrees.
    fn cut_off(&self, _start: u64, _end: u64) -> Option<Digest> {
        None
    }
}

impl<N: Nodes + ?Sized> Nodes for &N {
    type Error = N::Error;

    fn node(&self, height: u8, index: u64) -> Result<Digest, Self::Error> {
        (**self).node(height, index)
    }

    fn siblings(&self, height: u8, index: u64, top: u8, path: &mut Vec<Digest>) -> Result<(), Self::Error> {
        (**self).siblings(height, index, top, path)
    }

    fn cut_off(&self, start: u64, end: u64) -> Option<Digest> {
        (**self).cut_off(start, end)
    }
}

/// Computes the root of the tree's first `size` leaves.
pub fn tree_root<N: Nodes>(nodes: &N, size: TreeSize) -> Result<Digest, N::Error> {
    range_root(nodes, 0, size.value())
}

/// Computes the root over the leaves from `start` up to, but not including, `end`: a subtree that may be
/// incomplete on its right. `start` must be a multiple of a power of two that is not below `end - start`.
fn range_root<N: Nodes>(nodes: &N, start: u64, end: u64) -> Result<Digest, N::Error> {
    if let Some(known) = nodes.cut_off(start, end) {
        return Ok(known);
    }
    // The set bits of the length are the sizes of the perfect subtrees under this root, the largest on the
    // left. Joining them from the right needs no memory.
    let mut root = None;
    let mut rest = end - start;
    let mut left_edge = end;
    while rest != 0 {
        let height = rest.trailing_zeros();
        rest &= rest - 1;
        left_edge -= 1 << height;
        let subtree = nodes.node(small(height), left_edge >> height)?;
        root = Some(root.map_or(subtree, |right| node_hash(&subtree, &right)));
    }
    Ok(root.unwrap_or(EMPTY_ROOT))
}

/// Appends to `path` the siblings on the path from the perfect subtree (`height`, `index`) to the root of the
/// first `size` leaves, lowest first. Inclusion and consistency proofs share this part.
pub(crate) fn path_to_root<N: Nodes>(
    nodes: &N,
    mut height: u8,
    mut index: u64,
    size: u64,
    path: &mut Vec<Digest>,
) -> Result<(), N::Error> {
    // All siblings below the highest bit in which the subtree's first leaf differs from the size are perfect.
    let parting = small((index << height ^ size).checked_ilog2().unwrap_or(0));
    if height < parting {
        nodes.siblings(height, index, parting, path)?;
        index >>= parting - height;
        height = parting;
    }
    // The last subtree at each height contains leaf `size - 1` and may be incomplete.
    while (size - 1) >> height > 0 {
        let sibling = index ^ 1;
        let start = sibling << height;
        if start + (1 << height) <= size {
            path.push(nodes.node(height, sibling)?);
        } else if start < size {
            path.push(range_root(nodes, start, size)?);
        }
        index >>= 1;
        height += 1;
    }
    Ok(())
}

/// Converts the height of a subtree, which is a count of bits in a `u64` and so at most 64.
#[expect(clippy::cast_possible_truncation, reason = "bits of a u64 are counted")]
pub(crate) const fn small(bits: u32) -> u8 {
    bits as u8
}
