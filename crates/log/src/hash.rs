//! The three hashes of RFC 6962, section 2.1: those of a leaf, of an inner node and of the empty tree, one by
//! one and in groups.

use alloc::vec::Vec;
use core::{array, slice};

use jurat_crypto::Digest;
#[cfg(feature = "lanes")]
use jurat_lanes::Lanes;
use sha2::block_api::compress256;

/// The root of a tree without leaves: SHA-256 of the empty string.
pub const EMPTY_ROOT: Digest = Digest::from_bytes([
    0xe3, 0xb0, 0xc4, 0x42, 0x98, 0xfc, 0x1c, 0x14, 0x9a, 0xfb, 0xf4, 0xc8, 0x99, 0x6f, 0xb9, 0x24, 0x27,
    0xae, 0x41, 0xe4, 0x64, 0x9b, 0x93, 0x4c, 0xa4, 0x95, 0x99, 0x1b, 0x78, 0x52, 0xb8, 0x55,
]);

/// The initial state of SHA-256 (FIPS 180-4, section 5.3.3).
const INITIAL_STATE: [u32; 8] =
    [0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a, 0x510e_527f, 0x9b05_688c, 0x1f83_d9ab, 0x5be0_cd19];

/// A block of SHA-256.
pub(crate) type Block = [u8; 64];

/// Minimum padding of a SHA-256 message, in bytes: a one bit and the message's length.
const LEAST_PADDING: usize = 1 + 8;

/// Number of messages that are prepared before the first is hashed.
pub(crate) const GROUP: usize = 16;

/// Maximum size, in blocks, of entries that are hashed in groups. Such entries are copied, and this limits
/// the memory for the copies.
const MAX_GROUPED_BLOCKS: usize = 64;

/// The hash of an entry as a leaf: SHA-256(0x00 || entry).
#[must_use]
pub fn leaf_hash(entry: &[u8]) -> Digest {
    // Buffering short messages in a hasher would cost a quarter of the time of building a tree.
    match leaf_blocks(entry) {
        1 => hash_padded::<1>(entry, 1),
        2 => hash_padded::<2>(entry, 1),
        _ => Digest::of_parts(&[&[0], entry]),
    }
}

/// The hashes of entries as leaves, in order.
///
/// With the feature `lanes`, on an x86 processor with AVX-512 or SHA-256 instructions, this is about twice as
/// fast as calling [`leaf_hash`] for each entry if neighbouring entries have about the same length. It is
/// never slower.
#[must_use]
pub fn leaf_hashes<E: AsRef<[u8]>>(entries: &[E]) -> Vec<Digest> {
    if let [only] = entries {
        return Vec::from([leaf_hash(only.as_ref())]);
    }
    let mut hashes = Vec::with_capacity(entries.len());
    let mut blocks = Vec::new();
    let mut messages = [[0; 64]; GROUP];
    for group in entries.chunks(GROUP) {
        match group.iter().map(|entry| leaf_blocks(entry.as_ref())).max() {
            None | Some(1) => {
                for (message, entry) in messages.iter_mut().zip(group) {
                    *message = [0; 64];
                    write_leaf(entry.as_ref(), slice::from_mut(message));
                }
                hash_single_blocks(&messages[..group.len()], &mut hashes);
            }
            Some(2..=MAX_GROUPED_BLOCKS) => {
                hash_longer_leaves(group, &mut blocks, &mut hashes);
            }
            Some(_) => hashes.extend(group.iter().map(|entry| leaf_hash(entry.as_ref()))),
        }
    }
    hashes
}

/// Hashes a group of entries. `blocks` is the buffer for their messages.
fn hash_longer_leaves<E: AsRef<[u8]>>(group: &[E], blocks: &mut Vec<Block>, hashes: &mut Vec<Digest>) {
    blocks.clear();
    blocks.resize(group.iter().map(|entry| leaf_blocks(entry.as_ref())).sum(), [0; 64]);
    let (mut rest, mut messages) = (blocks.as_mut_slice(), [&[][..]; GROUP]);
    for (message, entry) in messages.iter_mut().zip(group) {
        let (own, later) = rest.split_at_mut(leaf_blocks(entry.as_ref()));
        write_leaf(entry.as_ref(), own);
        (*message, rest) = (own, later);
    }
    hash_group(&messages[..group.len()], hashes);
}

/// Number of blocks in a leaf's message: a zero byte, the entry and the padding.
const fn leaf_blocks(entry: &[u8]) -> usize {
    (1 + entry.len() + LEAST_PADDING).div_ceil(64)
}

/// Hashes a short message that takes `BLOCKS` blocks with its padding.
#[inline]
pub(crate) fn hash_short<const BLOCKS: usize>(message: &[u8]) -> Digest {
    hash_padded::<BLOCKS>(message, 0)
}

/// Writes the parts of a message that takes `BLOCKS` blocks with its padding. Returns its length without that.
#[inline]
pub(crate) fn write_parts<const PARTS: usize, const BLOCKS: usize>(
    parts: [&[u8]; PARTS],
    blocks: &mut [Block; BLOCKS],
) -> usize {
    let (message, mut end) = (blocks.as_flattened_mut(), 0);
    for part in parts {
        message[end..end + part.len()].copy_from_slice(part);
        end += part.len();
    }
    message[end..].fill(0);
    pad(message, end);
    end
}

/// Returns the hashes of messages that take one block each with their padding.
pub(crate) fn hash_short_messages<const BYTES: usize>(
    mut messages: impl ExactSizeIterator<Item = [u8; BYTES]>,
) -> Vec<Digest> {
    let (mut hashes, mut blocks) = (Vec::with_capacity(messages.len()), [[0; 64]; GROUP]);
    while messages.len() > 0 {
        let count = messages.len().min(GROUP);
        for (block, message) in blocks.iter_mut().zip(&mut messages) {
            write_parts([&message], array::from_mut(block));
        }
        hash_single_blocks(&blocks[..count], &mut hashes);
    }
    hashes
}

#[inline]
fn hash_padded<const BLOCKS: usize>(bytes: &[u8], zeros: usize) -> Digest {
    let mut blocks = [[0; 64]; BLOCKS];
    write_padded(bytes, zeros, &mut blocks);
    hash_blocks(&blocks)
}

/// Writes a leaf's message into `blocks`, which must be zeros and of exactly the message's length.
fn write_leaf(entry: &[u8], blocks: &mut [Block]) {
    write_padded(entry, 1, blocks);
}

/// Writes `zeros` zero bytes, `bytes` and their padding. `blocks` must be zeroed, and exactly as long as all three.
#[inline]
fn write_padded(bytes: &[u8], zeros: usize, blocks: &mut [Block]) {
    let message = blocks.as_flattened_mut();
    let end = zeros + bytes.len();
    let room = &mut message[zeros..end];
    // Copied in two pieces of a fixed length, which may overlap, because a call to copy any number of bytes
    // takes longer.
    if bytes.len() > 64 || !(copy_ends::<32>(bytes, room) || copy_ends::<16>(bytes, room)) {
        room.copy_from_slice(bytes);
    }
    pad(message, end);
}

/// Turns the zeros behind `end` into the padding of FIPS 180-4, section 5.1.1: a one bit, zeros and the message's
/// length in bits.
#[inline]
fn pad(message: &mut [u8], end: usize) {
    message[end] = 0x80;
    let length = message.len() - 8;
    message[length..].copy_from_slice(&(8 * end as u64).to_be_bytes());
}

/// Copies `from` as its first and last `N` bytes. Returns false and copies nothing if it is shorter than `N`.
/// It must not be longer than twice `N`.
#[inline]
fn copy_ends<const N: usize>(from: &[u8], to: &mut [u8]) -> bool {
    let ends = from.first_chunk::<N>().zip(from.last_chunk::<N>());
    if let Some((first, last)) = ends {
        to[..N].copy_from_slice(first);
        to[from.len() - N..].copy_from_slice(last);
    }
    ends.is_some()
}

/// The padded message of an inner node (65 bytes), without the two hashes.
const NODE: [Block; 2] = {
    let mut blocks = [[0; 64]; 2];
    blocks[0][0] = 1;
    blocks[1][1] = 0x80;
    [blocks[1][62], blocks[1][63]] = 520_u16.to_be_bytes();
    blocks
};

/// The hash of an inner node: SHA-256(0x01 || left || right).
#[must_use]
pub fn node_hash(left: &Digest, right: &Digest) -> Digest {
    let mut blocks = NODE;
    set_children(&mut blocks, left, right);
    hash_blocks(&blocks)
}

#[inline]
fn set_children(blocks: &mut [Block; 2], left: &Digest, right: &Digest) {
    let message = blocks.as_flattened_mut();
    message[1..33].copy_from_slice(left.as_bytes());
    message[33..65].copy_from_slice(right.as_bytes());
}

/// Hashes the parents of these children, two by two, and adds them to `parents` in order.
pub(crate) fn push_parents(children: &[Digest], parents: &mut Vec<Digest>) {
    let (pairs, _) = children.as_chunks();
    if pairs.len() < GROUP / 2 {
        parents.extend(pairs.iter().map(|[left, right]| node_hash(left, right)));
    } else {
        pairs.chunks(GROUP).for_each(|pairs| hash_nodes(pairs, parents));
    }
}

/// Hashes the parents of up to [`GROUP`] pairs of children.
#[cfg(feature = "lanes")]
fn hash_nodes(pairs: &[[Digest; 2]], hashes: &mut Vec<Digest>) {
    push_digests(pairs.len(), hashes, |digests| Lanes::fastest().hash_pairs(1, pairs, digests));
}

/// Hashes the parents of up to [`GROUP`] pairs of children.
///
/// Processors are slow to read back bytes that were just written in pieces of another size. Writing all
/// messages before the first is read is a quarter faster.
#[cfg(not(feature = "lanes"))]
fn hash_nodes(pairs: &[[Digest; 2]], hashes: &mut Vec<Digest>) {
    let mut messages = [NODE; GROUP];
    for (message, [left, right]) in messages.iter_mut().zip(pairs) {
        set_children(message, left, right);
    }
    hash_group(&messages[..pairs.len()], hashes);
}

/// Hashes up to [`GROUP`] messages that are padded already and have one block each.
#[cfg(feature = "lanes")]
fn hash_single_blocks(messages: &[Block], hashes: &mut Vec<Digest>) {
    push_digests(messages.len(), hashes, |digests| Lanes::fastest().hash_blocks(messages, digests));
}

/// Hashes messages that are padded already and have one block each.
#[cfg(not(feature = "lanes"))]
fn hash_single_blocks(messages: &[Block], hashes: &mut Vec<Digest>) {
    hashes.extend(messages.iter().map(|message| hash_blocks(slice::from_ref(message))));
}

/// Hashes up to [`GROUP`] messages that are padded already.
#[cfg(feature = "lanes")]
pub(crate) fn hash_group<M: AsRef<[Block]>>(messages: &[M], hashes: &mut Vec<Digest>) {
    push_digests(messages.len(), hashes, |digests| Lanes::fastest().hash_padded(messages, digests));
}

/// Hashes messages that are padded already.
#[cfg(not(feature = "lanes"))]
pub(crate) fn hash_group<M: AsRef<[Block]>>(messages: &[M], hashes: &mut Vec<Digest>) {
    hashes.extend(messages.iter().map(|message| hash_blocks(message.as_ref())));
}

/// Adds the first `count` digests written by `write`, at most [`GROUP`].
#[cfg(feature = "lanes")]
fn push_digests(count: usize, hashes: &mut Vec<Digest>, write: impl FnOnce(&mut [[u8; 32]; GROUP])) {
    let mut digests = [[0; 32]; GROUP];
    write(&mut digests);
    hashes.extend(digests[..count].iter().copied().map(Digest::from_bytes));
}

/// SHA-256 of a message that is padded already.
pub(crate) fn hash_blocks(blocks: &[Block]) -> Digest {
    let mut state = INITIAL_STATE;
    compress256(&mut state, blocks);
    let mut bytes = [0; 32];
    for (chunk, word) in bytes.as_chunks_mut::<4>().0.iter_mut().zip(state) {
        chunk.copy_from_slice(&word.to_be_bytes());
    }
    Digest::from_bytes(bytes)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_empty_root_is_the_hash_of_nothing() {
        assert_eq!(EMPTY_ROOT, Digest::of(b""));
    }

    /// Covers each length at which the padding takes another block, and the length from which the hasher is
    /// used.
    #[test]
    fn a_leaf_is_the_plain_hash_of_its_entry() {
        let entry = [7; 300];
        for length in 0..=entry.len() {
            assert_eq!(leaf_hash(&entry[..length]), Digest::of_parts(&[&[0], &entry[..length]]), "{length}");
        }
    }

    #[test]
    fn a_short_message_is_hashed_as_any_is() {
        for length in 0..=119 {
            let message = &[7; 119][..length];
            let hash = if length < 56 { hash_short::<1>(message) } else { hash_short::<2>(message) };
            assert_eq!(hash, Digest::of(message), "{length}");
        }
    }

    #[test]
    fn many_leaves_are_those_of_their_entries() {
        // Groups of one block, two blocks, more blocks, too many blocks, and mixed lengths, in all sizes of
        // groups.
        for lengths in [vec![0, 54], vec![55, 118], vec![300], vec![5000, 1], vec![0, 4000, 54, 55, 700, 1]] {
            for count in 0..2 * GROUP + 2 {
                let length = |i: usize| lengths[i % lengths.len()];
                let entry = |i: usize| (i..i + length(i)).map(|byte| (byte % 251).to_le_bytes()[0]);
                let entries: Vec<Vec<u8>> = (0..count).map(|i| entry(i).collect()).collect();
                let expected: Vec<Digest> =
                    entries.iter().map(|entry| Digest::of_parts(&[&[0], entry])).collect();
                assert_eq!(leaf_hashes(&entries), expected, "{count} entries of {lengths:?} bytes");
            }
        }
    }

    proptest! {
        #[test]
        fn a_node_is_the_plain_hash_of_its_65_bytes(left: [u8; 32], right: [u8; 32]) {
            let node = node_hash(&Digest::from_bytes(left), &Digest::from_bytes(right));
            prop_assert_eq!(node, Digest::of_parts(&[&[1], &left, &right]));
        }

        #[test]
        fn many_nodes_are_those_of_their_pairs(count in 0_usize..70) {
            let children: Vec<Digest> = (0..count).map(|i| Digest::of(&i.to_be_bytes())).collect();
            let mut parents = Vec::new();
            push_parents(&children, &mut parents);
            let expected: Vec<Digest> =
                children.as_chunks::<2>().0.iter().map(|pair| node_hash(&pair[0], &pair[1])).collect();
            prop_assert_eq!(parents, expected);
        }
    }
}
