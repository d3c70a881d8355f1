//! The nodes of a [subject map](crate::SubjectMap): their hashes and their encoding in a store.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use crate::{
    LeafIndex,
    hash::{Block, hash_blocks, hash_short, write_parts},
    nodes::small,
};

/// A node as it is stored, with the places of its children.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SubjectNode {
    pub(crate) node: Node,
    /// Places of an inner node's left and right child; zeros for a leaf.
    pub(crate) places: [u64; 2],
}

/// The entries about one subject.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Leaf {
    pub(crate) key: Digest,
    pub(crate) first: LeafIndex,
    pub(crate) count: u64,
    pub(crate) chain: Digest,
}

/// The hashed part of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Node {
    Leaf(Leaf),
    Inner { bit: u8, prefix: Digest, left: Digest, right: Digest },
}

const LEAF: u8 = 0x10;
const INNER: u8 = 0x11;

impl SubjectNode {
    /// Maximum size of an [encoded](Self::encode) node, in bytes.
    pub const MAX_BYTES: usize = 1 + 1 + 32 + 2 * (32 + 8);

    /// The node's hash.
    #[must_use]
    pub fn hash(&self) -> Digest {
        self.node.hash()
    }

    /// Encodes the node for storage: the hashed part, in which an inner node's prefix omits its trailing
    /// zeros, and then the places of the children.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match &self.node {
            Node::Leaf(_) => {
                let mut blocks = [[0; 64]; 2];
                let len = self.node.write_message(&mut blocks);
                out.extend_from_slice(&blocks.as_flattened()[..len]);
            }
            Node::Inner { bit, prefix, left, right } => {
                out.extend_from_slice(&[INNER, *bit]);
                out.extend_from_slice(&prefix.as_bytes()[..prefix_bytes(*bit)]);
                out.extend_from_slice(left.as_bytes());
                out.extend_from_slice(right.as_bytes());
                self.places.iter().for_each(|place| out.extend_from_slice(&place.to_be_bytes()));
            }
        }
    }

    /// Decodes the node at the start of `bytes`.
    #[must_use]
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (kind, mut rest) = bytes.split_first()?;
        let rest = &mut rest;
        match *kind {
            LEAF => {
                let key = take_digest(rest)?;
                let (first, count) = (LeafIndex::new(take_u64(rest)?).ok()?, take_u64(rest)?);
                let leaf = Leaf { key, first, count, chain: take_digest(rest)? };
                Some(Self { node: Node::Leaf(leaf), places: [0; 2] })
            }
            INNER => {
                let bit = *rest.split_off_first()?;
                let begin = rest.split_off(..prefix_bytes(bit))?;
                let mut prefix = [0; 32];
                prefix[..begin.len()].copy_from_slice(begin);
                let prefix = Digest::from_bytes(prefix);
                let (left, right) = (take_digest(rest)?, take_digest(rest)?);
                let places = [take_u64(rest)?, take_u64(rest)?];
                let node = Node::Inner { bit, prefix, left, right };
                (prefix == prefix_of(&prefix, bit)).then_some(Self { node, places })
            }
            _ => None,
        }
    }
}

/// Initial value of the chain.
pub(crate) const EMPTY_CHAIN: Digest = Digest::from_bytes([0; 32]);

/// Extends the chain by the indices of further entries.
pub(crate) fn chain_of<'a>(chain: Digest, indices: impl IntoIterator<Item = &'a LeafIndex>) -> Digest {
    indices.into_iter().fold(chain, |chain, index| hash_short::<1>(&chain_message(&chain, *index)))
}

/// Returns the bytes whose hash extends a chain by one entry.
pub(crate) fn chain_message(chain: &Digest, index: LeafIndex) -> [u8; 41] {
    let mut bytes = [0x12; 1 + 32 + 8];
    bytes[1..33].copy_from_slice(chain.as_bytes());
    bytes[33..].copy_from_slice(&index.value().to_be_bytes());
    bytes
}

/// Returns the subject's key in the trie.
pub(crate) fn subject_key(subject: &Digest) -> Digest {
    hash_short::<1>(&key_message(subject))
}

/// Returns the bytes whose hash is the subject's key.
pub(crate) fn key_message(subject: &Digest) -> [u8; 33] {
    let mut bytes = [0x13; 33];
    bytes[1..].copy_from_slice(subject.as_bytes());
    bytes
}

/// Writes the hashed bytes of a leaf with their padding, and returns their length without it.
#[inline]
pub(crate) fn write_leaf_node(Leaf { key, first, count, chain }: &Leaf, blocks: &mut [Block; 2]) -> usize {
    let [first, count] = [first.value(), *count].map(u64::to_be_bytes);
    write_parts([&[LEAF], key.as_bytes(), &first, &count, chain.as_bytes()], blocks)
}

/// Writes the hashed bytes of an inner node with their padding, and returns their length without it.
#[inline]
pub(crate) fn write_inner_node(
    bit: u8,
    prefix: &Digest,
    [left, right]: [&Digest; 2],
    blocks: &mut [Block; 2],
) -> usize {
    write_parts([&[INNER, bit], prefix.as_bytes(), left.as_bytes(), right.as_bytes()], blocks)
}

impl Node {
    /// Writes the hashed bytes with their padding, and returns their length without it.
    #[inline]
    pub(crate) fn write_message(self, blocks: &mut [Block; 2]) -> usize {
        match self {
            Self::Leaf(leaf) => write_leaf_node(&leaf, blocks),
            Self::Inner { bit, prefix, left, right } => {
                write_inner_node(bit, &prefix, [&left, &right], blocks)
            }
        }
    }

    #[inline]
    pub(crate) fn hash(self) -> Digest {
        let mut blocks = [[0; 64]; 2];
        self.write_message(&mut blocks);
        hash_blocks(&blocks)
    }

    /// The leaf's key, or the prefix that all keys below this node share.
    pub(crate) const fn key(&self) -> &Digest {
        match self {
            Self::Leaf(Leaf { key, .. }) => key,
            Self::Inner { prefix, .. } => prefix,
        }
    }

    /// Number of leading bits that all keys of this node share.
    pub(crate) fn bits(&self) -> u16 {
        match self {
            Self::Leaf(_) => 256,
            Self::Inner { bit, .. } => u16::from(*bit),
        }
    }

    /// Number of leading bits that `key` shares with all keys of this node.
    pub(crate) fn common_bits(&self, key: &Digest) -> u16 {
        common_bits(self.key(), key).min(self.bits())
    }
}

pub(crate) fn bit_of(digest: &Digest, bit: u8) -> bool {
    digest.as_bytes()[usize::from(bit / 8)] >> (7 - bit % 8) & 1 == 1
}

/// Returns the first `bits` bits, followed by zeros.
pub(crate) fn prefix_of(digest: &Digest, bits: u8) -> Digest {
    let first = |half: u128, bits: u8| half & !u128::MAX.unbounded_shr(bits.into());
    let [high, low] = halves(digest);
    let mut bytes = [0; 32];
    bytes[..16].copy_from_slice(&first(high, bits).to_be_bytes());
    bytes[16..].copy_from_slice(&first(low, bits.saturating_sub(128)).to_be_bytes());
    Digest::from_bytes(bytes)
}

fn halves(digest: &Digest) -> [u128; 2] {
    let (halves, _) = digest.as_bytes().as_chunks();
    [u128::from_be_bytes(halves[0]), u128::from_be_bytes(halves[1])]
}

/// Number of bytes needed for `bits` bits.
const fn prefix_bytes(bits: u8) -> usize {
    (bits as usize).div_ceil(8)
}

/// Number of leading bits that two digests share; 256 if they are equal.
pub(crate) fn common_bits(one: &Digest, other: &Digest) -> u16 {
    let (one, other) = (halves(one), halves(other));
    let common = |half: usize| u16::from(small((one[half] ^ other[half]).leading_zeros()));
    if one[0] == other[0] { 128 + common(1) } else { common(0) }
}

pub(crate) fn take_digest(rest: &mut &[u8]) -> Option<Digest> {
    let (bytes, behind) = rest.split_first_chunk()?;
    *rest = behind;
    Some(Digest::from_bytes(*bytes))
}

pub(crate) fn take_u64(rest: &mut &[u8]) -> Option<u64> {
    let (bytes, behind) = rest.split_first_chunk()?;
    *rest = behind;
    Some(u64::from_be_bytes(*bytes))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::EMPTY_ROOT;

    proptest! {
        #[test]
        fn bits_are_counted_from_the_highest_of_the_first_byte(bytes: [u8; 32], bit: u8) {
            let digest = Digest::from_bytes(bytes);
            let mut other = bytes;
            other[usize::from(bit / 8)] ^= 0x80 >> (bit % 8);
            let other = Digest::from_bytes(other);
            prop_assert_eq!(common_bits(&digest, &other), u16::from(bit));
            prop_assert_ne!(bit_of(&digest, bit), bit_of(&other, bit));
            prop_assert_eq!(prefix_of(&digest, bit), prefix_of(&other, bit));
            prop_assert!(common_bits(&digest, &prefix_of(&digest, bit)) >= u16::from(bit));
        }

        #[test]
        fn nodes_are_written_as_they_are_read(
            bytes in proptest::collection::vec(any::<u8>(), 0..130), kind in 0x0f_u8..0x13, bit: u8, places: [u64; 2],
        ) {
            let mut bytes = bytes;
            bytes.insert(0, kind);
            if let Some(node) = SubjectNode::decode(&bytes) {
                let mut written = Vec::new();
                node.encode(&mut written);
                prop_assert!(written.len() <= SubjectNode::MAX_BYTES && bytes.starts_with(&written));
            }
            let [prefix, left, right] = [prefix_of(&Digest::of(&[bit]), bit), EMPTY_ROOT, EMPTY_CHAIN];
            let leaf = Leaf { key: left, first: LeafIndex::MAX, count: u64::from(bit), chain: right };
            for node in [
                SubjectNode { node: Node::Inner { bit, prefix, left, right }, places },
                SubjectNode { node: Node::Leaf(leaf), places: [0; 2] },
            ] {
                let mut bytes = Vec::new();
                node.encode(&mut bytes);
                prop_assert_eq!(SubjectNode::decode(&bytes[..bytes.len() - 1]), None);
                bytes.push(7);
                prop_assert_eq!(SubjectNode::decode(&bytes), Some(node));
            }
        }
    }
}
