//! The subject map, which proves both the entries about a file and their absence from a log.
//!
//! It is a binary trie over digests of subjects, with a node only where keys diverge. Its shape depends only
//! on its keys. So everyone who has a log's entries computes the same root, to which the log commits in its
//! checkpoints, and a search from that root has only one possible result.
//!
//! ```text
//! key   = H( 0x13 || subject[32] )
//! leaf  = 0x10 || key[32] || first index[8] || count[8] || chain[32]
//! inner = 0x11 || bit[1] || prefix[32] || H( left ) || H( right )
//! chain = 32 zero bytes before the first index, then H( 0x12 || chain || index[8] )
//! root  = H( topmost node ), of an empty map SHA-256 of the empty string
//! ```
//!
//! Numbers are big-endian, and bits are counted from the highest bit of the first byte. An inner node's
//! prefix is the `bit` bits that all keys below it share, followed by zeros; keys whose bit number `bit` is 0
//! are on its left.
//!
//! Attestors choose the digests of subjects. Hashing them once more means that an attacker who wants a deep
//! trie must search for keys with a common prefix: each level beyond log2(n) takes twice as many hashes as
//! the previous one.

use alloc::{string::String, vec::Vec};

use jurat_crypto::Digest;

use crate::{
    Checkpoint, EMPTY_ROOT, LeafIndex, SubjectProofError,
    subject::{SubjectBatch, SubjectNode},
    subject_node::{EMPTY_CHAIN, Leaf, Node, bit_of, chain_of, common_bits, prefix_of},
    text::{parse_hash, write_hash},
};

const EXTENSION: &str = "jurat.subjects ";
const COMPLETE: &str = "jurat.digests sha256";

/// The root of the subject map over a log's entries, to which the log commits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SubjectRoot(Digest);

/// A subject map at one size of the log: its root and the place of its topmost node.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct SubjectMap {
    root: SubjectRoot,
    top: u64,
}

/// A store from which a map's nodes are read.
///
/// Nodes never change. Each batch appends new ones, so a store that keeps all nodes has every earlier map of
/// the log.
pub trait SubjectNodes {
    /// An error reading or adding a node.
    type Error: core::error::Error + 'static;

    /// Reads the node with this hash from a place returned by [`push`](SubjectNodesMut::push).
    ///
    /// The map relies on the result. A store whose nodes may be damaged, for example on disk, must check
    /// [`SubjectNode::hash`]; one that keeps them in memory need not.
    fn node(&mut self, place: u64, hash: &Digest) -> Result<SubjectNode, Self::Error>;
}

/// A store to which a map's nodes can be added.
pub trait SubjectNodesMut: SubjectNodes {
    /// Appends a node and returns its place.
    fn push(&mut self, node: &SubjectNode) -> Result<u64, Self::Error>;
}

impl SubjectRoot {
    /// The root of a map without subjects.
    pub const EMPTY: Self = Self(EMPTY_ROOT);

    /// Wraps a digest that is the root of a map.
    #[must_use]
    pub const fn from_digest(root: Digest) -> Self {
        Self(root)
    }

    /// The root as a digest.
    #[must_use]
    pub const fn digest(&self) -> &Digest {
        &self.0
    }

    /// The extension line, without LF, that commits a checkpoint to this root.
    #[must_use]
    pub fn extension_line(&self) -> String {
        [EXTENSION, &write_hash(&self.0)].concat()
    }

    /// Returns the root to which a checkpoint commits.
    pub fn of(checkpoint: &Checkpoint) -> Result<Self, SubjectProofError> {
        let mut lines = checkpoint.extension_lines().filter_map(|line| line.strip_prefix(EXTENSION));
        match (lines.next().map(parse_hash), lines.next()) {
            (None, _) => Err(SubjectProofError::NoRoot),
            (Some(Some(root)), None) => Ok(Self(root)),
            _ => Err(SubjectProofError::MalformedRoot),
        }
    }
}

impl Checkpoint {
    /// Adds an extension line which states that every attestation in the log has the SHA-256 digests of all
    /// its files, so that the subject map covers all attested files.
    #[must_use]
    pub fn with_all_digests(self) -> Self {
        self.with_line(COMPLETE)
    }

    /// Returns true if the checkpoint states that its subject map covers all attested files. Old logs may
    /// hold attestations that name a file only by another digest.
    #[must_use]
    pub fn has_all_digests(&self) -> bool {
        self.extension_lines().any(|line| line == COMPLETE)
    }
}

impl SubjectMap {
    /// The map of the empty log.
    pub const EMPTY: Self = Self { root: SubjectRoot::EMPTY, top: 0 };

    /// Restores a map created by [`extend`](Self::extend).
    #[must_use]
    pub const fn new(root: SubjectRoot, top: u64) -> Self {
        Self { root, top }
    }

    /// The root to which the log commits.
    #[must_use]
    pub const fn root(&self) -> SubjectRoot {
        self.root
    }

    /// Place of the topmost node; meaningless if the map is empty.
    #[must_use]
    pub const fn top(&self) -> u64 {
        self.top
    }

    /// Adds a batch of subjects, each with the index of an entry about it. The entries must be in the log's
    /// order; duplicate pairs count once.
    ///
    /// Costs about log2(n) hashes for one subject among n, and fewer per subject for large batches, since
    /// each node is hashed once per batch. Adding the same batch to the same map adds the same nodes in the
    /// same order. After an error the map is unchanged; nodes that were already added are harmless.
    pub fn extend<S: SubjectNodesMut>(
        &mut self,
        store: &mut S,
        batch: &[(Digest, LeafIndex)],
    ) -> Result<(), S::Error> {
        self.extend_by_keys(store, &SubjectBatch::of_subjects(batch))
    }

    /// Like [`extend`](Self::extend), for subjects whose keys are known.
    pub(crate) fn extend_by_keys<S: SubjectNodesMut>(
        &mut self,
        store: &mut S,
        batch: &SubjectBatch,
    ) -> Result<(), S::Error> {
        let batch = batch.keys();
        if batch.is_empty() {
            return Ok(());
        }
        let top = self.topmost(store)?;
        let Child { hash, place } = merge(store, top, batch)?;
        *self = Self { root: SubjectRoot(hash), top: place };
        Ok(())
    }

    /// Follows a key from the root until it ends or diverges.
    pub(crate) fn search<S: SubjectNodes>(&self, store: &mut S, key: &Digest) -> Result<Search, S::Error> {
        let mut path = Vec::new();
        let mut end = self.topmost(store)?.map(|(_, node)| node);
        while let Some(SubjectNode { node: Node::Inner { bit, left, right, .. }, places }) = end
            && end.is_some_and(|end| end.node.common_bits(key) == u16::from(bit))
        {
            let is_right = bit_of(key, bit);
            let (next, sibling) = if is_right { (right, left) } else { (left, right) };
            path.push((bit, sibling));
            end = Some(store.node(places[usize::from(is_right)], &next)?);
        }
        path.reverse();
        Ok(Search { path, end: end.map(|end| end.node) })
    }

    fn topmost<S: SubjectNodes>(&self, store: &mut S) -> Result<Option<(Child, SubjectNode)>, S::Error> {
        if self.root == SubjectRoot::EMPTY {
            return Ok(None);
        }
        let top = Child { hash: self.root.0, place: self.top };
        Ok(Some((top, top.read(store)?)))
    }
}

/// Result of a search.
pub(crate) struct Search {
    /// Bits at which the search branched, with the hash of the other branch, the deepest first.
    pub(crate) path: Vec<(u8, Digest)>,
    /// The key's leaf, or the node from which the key diverges; `None` for an empty map.
    pub(crate) end: Option<Node>,
}

/// Hash and place of a node.
#[derive(Clone, Copy)]
struct Child {
    hash: Digest,
    place: u64,
}

impl Child {
    fn read<S: SubjectNodes>(self, store: &mut S) -> Result<SubjectNode, S::Error> {
        store.node(self.place, &self.hash)
    }

    fn add<S: SubjectNodesMut>(store: &mut S, node: &SubjectNode) -> Result<Self, S::Error> {
        Ok(Self { hash: node.hash(), place: store.push(node)? })
    }
}

/// Adds a sorted batch, which must not be empty, to a subtree. Each recursion handles a branch at a higher
/// bit, so the depth is at most 257.
fn merge<S: SubjectNodesMut>(
    store: &mut S,
    old: Option<(Child, SubjectNode)>,
    batch: &[(Digest, LeafIndex)],
) -> Result<Child, S::Error> {
    // The batch is sorted, so no two of its keys diverge earlier than the first and the last.
    let (key, first) = batch[0];
    let mut common = common_bits(&key, &batch[batch.len() - 1].0);
    if let Some((_, SubjectNode { node, .. })) = old {
        common = common.min(node.common_bits(&key)).min(node.common_bits(&batch[batch.len() - 1].0));
    }
    let Ok(parting) = u8::try_from(common) else {
        // The whole batch is about one subject, and so is the old node, if there is one.
        let (first, count, chain) = match old {
            Some((_, SubjectNode { node: Node::Leaf(leaf), .. })) => (leaf.first, leaf.count, leaf.chain),
            _ => (first, 0, EMPTY_CHAIN),
        };
        let chain = chain_of(chain, batch.iter().map(|(_, index)| index));
        let leaf = Leaf { key, first, count: count + batch.len() as u64, chain };
        return Child::add(store, &SubjectNode { node: Node::Leaf(leaf), places: [0; 2] });
    };
    let (low, high) = batch.split_at(batch.partition_point(|(key, _)| !bit_of(key, parting)));
    // The existing nodes on each side.
    let sides = match old {
        Some((_, SubjectNode { node: Node::Inner { bit, left, right, .. }, places })) if bit == parting => {
            [(left, places[0]), (right, places[1])].map(|(hash, place)| Some((Child { hash, place }, None)))
        }
        _ => [false, true].map(|side| {
            let (child, node) = old?;
            (bit_of(node.node.key(), parting) == side).then_some((child, Some(node)))
        }),
    };
    let [left, right] = sides;
    let left = merge_side(store, left, low)?;
    let right = merge_side(store, right, high)?;
    let node =
        Node::Inner { bit: parting, prefix: prefix_of(&key, parting), left: left.hash, right: right.hash };
    Child::add(store, &SubjectNode { node, places: [left.place, right.place] })
}

/// Adds a part of a batch to one side of a branch. The old side and the part must not both be empty.
fn merge_side<S: SubjectNodesMut>(
    store: &mut S,
    old: Option<(Child, Option<SubjectNode>)>,
    batch: &[(Digest, LeafIndex)],
) -> Result<Child, S::Error> {
    match old {
        Some((old, _)) if batch.is_empty() => Ok(old),
        Some((old, Some(node))) => merge(store, Some((old, node)), batch),
        Some((old, None)) => {
            let node = old.read(store)?;
            merge(store, Some((old, node)), batch)
        }
        None => merge(store, None, batch),
    }
}
