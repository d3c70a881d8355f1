//! Tests each hash function once with the widest vectors. The tests are short enough for an interpreter, so
//! `cargo xtask avx512` can run them on a processor without AVX-512.

use jurat_lanes::{Block, Lanes, SHA512_LANES, sha512_of_each};
use sha2::{Digest as _, Sha256, Sha512};

/// One full group of 16 messages, and one with unused lanes.
const COUNT: usize = 29;

fn widest() -> Lanes {
    let lanes = Lanes::fastest();
    assert!(!cfg!(miri) || lanes.count() == 16, "the interpreter must be told to offer AVX-512");
    lanes
}

/// Returns a message whose content differs for each number.
fn message(number: usize, length: usize) -> Vec<u8> {
    (0..length).map(|i| ((number * 31 + i) % 251).to_le_bytes()[0]).collect()
}

fn padded(message: &[u8]) -> Vec<Block> {
    let mut bytes = [message, &[0x80]].concat();
    bytes.resize((message.len() + 9).next_multiple_of(64) - 8, 0);
    bytes.extend((8 * message.len() as u64).to_be_bytes());
    bytes.as_chunks().0.to_vec()
}

fn plain(messages: &[Vec<u8>]) -> Vec<[u8; 32]> {
    messages.iter().map(|message| Sha256::digest(message).into()).collect()
}

#[test]
fn messages_of_one_to_three_blocks_give_the_plain_hash() {
    let messages: Vec<_> = (0..COUNT).map(|i| message(i, [0, 55, 56, 119, 120][i % 5])).collect();
    let mut digests = vec![[0; 32]; COUNT];
    widest().hash_padded(&messages.iter().map(|message| padded(message)).collect::<Vec<_>>(), &mut digests);
    assert_eq!(digests, plain(&messages));
}

#[test]
fn single_blocks_give_the_plain_hash() {
    let messages: Vec<_> = (0..COUNT).map(|i| message(i, 55 - i)).collect();
    let mut digests = vec![[0; 32]; COUNT];
    widest()
        .hash_blocks(&messages.iter().flat_map(|message| padded(message)).collect::<Vec<_>>(), &mut digests);
    assert_eq!(digests, plain(&messages));
}

#[test]
fn pairs_give_the_plain_hash() {
    let messages: Vec<_> = (0..COUNT).map(|i| [vec![1], message(i, 64)].concat()).collect();
    let halves = messages.iter().map(|message| message[1..].as_chunks::<32>().0);
    let pairs: Vec<_> = halves.map(|halves| [halves[0], halves[1]]).collect();
    let mut digests = vec![[0; 32]; COUNT];
    widest().hash_pairs(1, &pairs, &mut digests);
    assert_eq!(digests, plain(&messages));
}

/// The lengths are those around which the padding needs another block.
#[test]
fn sha512_gives_the_plain_hash() {
    let lengths = [0, 111, 112, 127, 128, 239, 240, 256, 250];
    let messages: Vec<_> =
        (0..2 * SHA512_LANES - 1).map(|i| message(i, lengths[i % lengths.len()])).collect();
    let mut digests = vec![[0; 64]; messages.len()];
    sha512_of_each(&messages.iter().map(Vec::as_slice).collect::<Vec<_>>(), &mut digests);
    assert!(messages.iter().map(|message| <[u8; 64]>::from(Sha512::digest(message))).eq(digests));
}
