//! Tests each hash function and the curve once with the widest vectors. The tests are short enough for an interpreter, so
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

/// Decodes sixteen multiples of the base point, and sums them with factors that cancel out. One factor is long.
#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
#[test]
fn multiples_of_the_base_point_cancel_out() {
    use curve25519_dalek::{Scalar, constants::ED25519_BASEPOINT_POINT as BASE};

    let curve = jurat_lanes::Curve::detect();
    assert!(
        !cfg!(miri) || curve.is_some_and(|curve| curve.lanes() == 8),
        "the interpreter must offer AVX-512"
    );
    let Some(curve) = curve else { return };
    let multiples = std::iter::successors(Some(BASE), |point| Some(point + BASE));
    let encodings: Vec<_> = multiples.take(16).map(|point| point.compress().0).collect();
    let mut points = [None; 16];
    curve.decode_each(&encodings, &mut points);
    let mut factors: Vec<_> = (0..16_u8).map(|i| Scalar::from((u128::MAX / 19) * u128::from(i))).collect();
    factors[0] = -factors.iter().zip(1_u8..).map(|(factor, log)| factor * Scalar::from(log)).sum::<Scalar>();
    let terms: Vec<_> = points.iter().flatten().zip(factors.iter().map(Scalar::to_bytes)).collect();
    assert_eq!(terms.len(), 16);
    assert!(curve.is_small_order(&curve.sum(&terms)));
    assert!(!curve.is_small_order(&curve.sum(&terms[1..3])));
}
