//! The comparison of a node's log with a copy of it.
//!
//! A node's start, each commit, `log fsck`, the rehearsal of a restore and `council rejoin` all decide by [`compare`].
//! They differ only in how much they know about each side.

use std::cmp::Ordering;

use jurat_crypto::Digest;
use jurat_log::{BatchStamp, Checkpoint, LeafIndex, TreeSize, UnixMillis};
use jurat_store::{LogError, LogReader};

/// The state of a node's log relative to its copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Relation {
    /// There is no copy.
    Missing,
    /// Both have the same entries.
    Same,
    /// The copy has entries that the node lacks.
    Behind,
    /// The node has entries that the copy lacks.
    Ahead,
    /// Neither continues the other.
    Forked,
}

/// One side of a comparison: its size, and what it has at the point where the shorter side ends.
///
/// A fact is `None` if it is unknown, and then contradicts nothing.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Branch {
    pub(crate) size: TreeSize,
    /// The root of the entries up to that point.
    pub(crate) root: Option<Digest>,
    /// The hash of the last of those entries.
    pub(crate) leaf: Option<Digest>,
    /// The batch of that entry. Two clones that get the same entry have the same root, but only one of their dates can be
    /// restored.
    pub(crate) date: Option<Date>,
}

/// The sequence and the time of a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Date {
    pub(crate) sequence: u64,
    pub(crate) time: UnixMillis,
}

/// Compares a node with its copy.
pub(crate) fn compare(node: &Branch, copy: Option<&Branch>) -> Relation {
    fn differ<T: PartialEq>(one: Option<T>, other: Option<T>) -> bool {
        one.zip(other).is_some_and(|(one, other)| one != other)
    }

    let Some(copy) = copy else { return Relation::Missing };
    if differ(node.root, copy.root) || differ(node.leaf, copy.leaf) || differ(node.date, copy.date) {
        return Relation::Forked;
    }
    match node.size.cmp(&copy.size) {
        Ordering::Less => Relation::Behind,
        Ordering::Equal => Relation::Same,
        Ordering::Greater => Relation::Ahead,
    }
}

impl Branch {
    /// Describes a log of which only the size is known.
    pub(crate) fn of_size(size: TreeSize) -> Self {
        Self { size, ..Self::default() }
    }

    /// Describes the log at a checkpoint, for a comparison with a log of `other` entries. A checkpoint says nothing about
    /// earlier sizes.
    pub(crate) fn of_checkpoint(checkpoint: &Checkpoint, other: TreeSize) -> Self {
        let branch = Self::of_size(checkpoint.size());
        if checkpoint.size() > other {
            return branch;
        }
        Self { root: Some(*checkpoint.root()), date: Date::of_checkpoint(checkpoint), ..branch }
    }

    /// Describes a node's log without its dates, for a comparison with a log of `other` entries.
    pub(crate) fn of_log(log: &LogReader, other: TreeSize) -> Result<Self, LogError> {
        let size = log.head().size;
        Ok(Self { root: Some(log.root_at(size.min(other))?), ..Self::of_size(size) })
    }
}

impl Date {
    /// Returns the batch that a checkpoint concludes.
    pub(crate) fn of_checkpoint(checkpoint: &Checkpoint) -> Option<Self> {
        let stamp = BatchStamp::of(checkpoint).ok()??;
        Some(Self { sequence: stamp.sequence, time: stamp.time })
    }

    /// Returns the batch that brought a node's log to a size. A log that was restored from tiles has only guessed its
    /// batches, so theirs are unknown.
    pub(crate) fn in_log(log: &LogReader, size: TreeSize) -> Result<Option<Self>, LogError> {
        let Some(last) = last_index(size) else { return Ok(None) };
        let batch = log.batch_of(last)?;
        let is_decided = log.sequence_record(batch.sequence)?.is_some_and(|stored| !stored.record.is_empty());
        Ok(is_decided.then_some(Self { sequence: batch.sequence, time: batch.time }))
    }
}

/// Returns the index of the last entry in a log of this size.
pub(crate) fn last_index(size: TreeSize) -> Option<LeafIndex> {
    LeafIndex::new(size.value().checked_sub(1)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn branch(size: u64) -> Branch {
        Branch {
            size: TreeSize::new(size).unwrap(),
            root: Some(Digest::of(b"root")),
            leaf: Some(Digest::of(b"leaf")),
            date: Some(Date { sequence: 2, time: UnixMillis(7) }),
        }
    }

    #[test]
    fn sizes_decide_unless_a_fact_that_both_sides_know_differs() {
        let node = branch(5);
        assert_eq!(compare(&node, None), Relation::Missing);
        for (size, relation) in [(4, Relation::Ahead), (5, Relation::Same), (6, Relation::Behind)] {
            let copy = branch(size);
            assert_eq!(compare(&node, Some(&copy)), relation);

            let other = Some(Digest::of(b"other"));
            for fork in [
                Branch { root: other, ..copy },
                Branch { leaf: other, ..copy },
                Branch { date: Some(Date { sequence: 2, time: UnixMillis(8) }), ..copy },
                Branch { date: Some(Date { sequence: 3, time: UnixMillis(7) }), ..copy },
            ] {
                assert_eq!(compare(&node, Some(&fork)), Relation::Forked, "{fork:?}");
                assert_eq!(compare(&Branch::of_size(node.size), Some(&fork)), relation, "{fork:?}");
            }
        }
    }
}
