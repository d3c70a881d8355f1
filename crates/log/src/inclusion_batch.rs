//! Batch verification of inclusion proofs: hashes that several paths share are computed once.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use crate::{InclusionProof, LeafIndex, ProofError, TreeSize, hash::push_parents};

/// A leaf with the proof that it is in a tree.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Inclusion<'p> {
    /// The leaf's position.
    pub index: LeafIndex,
    /// The leaf's hash.
    pub leaf_hash: Digest,
    /// The sibling hashes from the leaf to the root.
    pub proof: &'p InclusionProof,
}

/// An inclusion proof of a batch is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("proof {position} of the batch: {reason}")]
pub struct FailedInclusion {
    /// Position of the first invalid proof in the batch, from 0.
    pub position: usize,
    /// The error of this proof.
    #[source]
    pub reason: ProofError,
}

/// Verifies that all these leaves are in the tree of `size` leaves with `root`. It accepts exactly the proofs
/// that [`InclusionProof::verify`] accepts one by one. For a thousand leaves anywhere in a tree of a million
/// it takes less than half the time, and the closer the leaves are to each other, the less.
///
/// Proofs may come in any order and may be repeated. If one is invalid, finding the first such proof costs as
/// much again as verifying one by one.
pub fn verify_inclusions(
    size: TreeSize,
    root: &Digest,
    inclusions: &[Inclusion<'_>],
) -> Result<(), FailedInclusion> {
    if inclusions.is_empty() || all_hold(size, root, inclusions).is_some() {
        return Ok(());
    }
    // This also decides if two proofs disagree on a shared hash: one of them must be invalid.
    for (position, Inclusion { index, leaf_hash, proof }) in inclusions.iter().enumerate() {
        let verified = proof.verify(*index, size, leaf_hash, root);
        verified.map_err(|reason| FailedInclusion { position, reason })?;
    }
    Ok(())
}

/// A node on the path of one or more proofs that agree on everything above it.
#[derive(Clone, Copy)]
struct Reached<'p> {
    /// The node's number at its height.
    position: u64,
    hash: Digest,
    /// Siblings of the nodes on the rest of the path.
    rest: &'p [Digest],
}

/// Climbs all paths level by level and joins those that meet. Returns `None` if any proof is invalid.
fn all_hold(size: TreeSize, root: &Digest, inclusions: &[Inclusion<'_>]) -> Option<()> {
    let mut level: Vec<Reached<'_>> = inclusions
        .iter()
        .map(|&Inclusion { index, leaf_hash, proof }| {
            let position = size.contains(index).then_some(index.value())?;
            Some(Reached { position, hash: leaf_hash, rest: proof.hashes() })
        })
        .collect::<Option<_>>()?;
    level.sort_unstable_by_key(|reached| reached.position);
    let doubled = |pair: &[Reached<'_>]| pair[0].position == pair[1].position;
    let agree = |pair: &[Reached<'_>]| pair[0].hash == pair[1].hash && pair[0].rest == pair[1].rest;
    if !level.windows(2).all(|pair| !doubled(pair) || agree(pair)) {
        return None;
    }
    level.dedup_by_key(|reached| reached.position);

    let mut last = size.value() - 1;
    let mut children = Vec::with_capacity(2 * level.len());
    let mut parents = Vec::with_capacity(level.len());
    while last != 0 {
        children.clear();
        let (mut read, mut written) = (0, 0);
        while let Some(&Reached { position, hash, mut rest }) = level.get(read) {
            read += 1;
            // A node at the right edge has no sibling until one of its ancestors is a right child.
            if position != last || position % 2 == 1 {
                let (sibling, above) = rest.split_first()?;
                let met = level.get(read).filter(|next| position % 2 == 0 && next.position == position + 1);
                if let Some(right) = met {
                    if (&right.hash, right.rest.split_first()?) != (sibling, (&hash, above)) {
                        return None;
                    }
                    read += 1;
                }
                children.extend(if position % 2 == 0 { [hash, *sibling] } else { [*sibling, hash] });
                rest = above;
            }
            level[written] = Reached { position: position / 2, hash, rest };
            written += 1;
        }
        level.truncate(written);
        // Only the last node can lack a sibling; it has no pair in `children`.
        parents.clear();
        push_parents(&children, &mut parents);
        for (reached, parent) in level.iter_mut().zip(&parents) {
            reached.hash = *parent;
        }
        last /= 2;
    }
    match level.as_slice() {
        [Reached { hash, rest: [], .. }] if hash == root => Some(()),
        _ => None,
    }
}
