//! Hashes two messages at once with the processor's instructions for SHA-256.
//!
//! Each of these instructions waits for the result of the previous one if both belong to the same message.
//! While one message waits, the processor works on the other.

use core::{
    arch::x86_64::{
        __m128i, _mm_add_epi32, _mm_alignr_epi8, _mm_cvtsi128_si64, _mm_extract_epi64, _mm_set_epi32,
        _mm_set_epi64x, _mm_set1_epi8, _mm_setzero_si128, _mm_sha256msg1_epu32, _mm_sha256msg2_epu32,
        _mm_sha256rnds2_epu32, _mm_shuffle_epi8, _mm_shuffle_epi32, _mm_unpackhi_epi64, _mm_unpacklo_epi64,
    },
    borrow::Borrow,
    hint::black_box,
};

use crate::{
    rounds::K,
    state::{Block, INITIAL, words_of_64_bits},
};

/// Number of messages at once. Three or four are slower, because the processor has too few registers for
/// them.
const STREAMS: usize = 2;

/// The words a, b, e, f and c, d, g, h of a state, four to a vector with the last word first.
type State = [__m128i; 2];

/// The sixteen words of a block.
type Words = [__m128i; 4];

/// Writes the digests of the messages' first blocks, at most `blocks` of each message.
#[target_feature(enable = "sha,sse4.1")]
pub(crate) fn hash(messages: &[&[Block]; STREAMS], blocks: usize, digests: &mut [[u8; 32]; STREAMS]) {
    let mut states = [initial_state(); STREAMS];
    for number in 0..blocks {
        let (before, mut words) = (states, [[_mm_setzero_si128(); 4]; STREAMS]);
        for (words, message) in words.iter_mut().zip(messages) {
            if let Some(block) = message.get(number) {
                *words = load(block);
            }
        }
        compress(&mut states, words);
        for (stream, message) in messages.iter().enumerate() {
            if message.len() <= number {
                states[stream] = before[stream];
            }
        }
    }
    to_digests(states, digests);
}

/// Writes the digests of 65-byte messages: `prefix`, which is the same in all, and a pair of digests.
#[target_feature(enable = "sha,sse4.1")]
pub(crate) fn hash_pairs<D: Borrow<[u8; 32]>>(
    prefix: u8,
    pairs: &[&[D; 2]; STREAMS],
    digests: &mut [[u8; 32]; STREAMS],
) {
    let mut states = [initial_state(); STREAMS];
    let mut words = [[[_mm_setzero_si128(); 4]; STREAMS]; 2];
    for (stream, [left, right]) in pairs.iter().enumerate() {
        [words[0][stream], words[1][stream]] = behind_byte(prefix, left.borrow(), right.borrow());
    }
    let [first, second] = words;
    compress(&mut states, first);
    compress(&mut states, second);
    to_digests(states, digests);
}

/// Updates each state with a block (FIPS 180-4, section 6.2.2).
#[inline]
#[target_feature(enable = "sha,sse4.1")]
fn compress(states: &mut [State; STREAMS], mut words: [Words; STREAMS]) {
    let before = *states;
    let [first, others @ ..] = &K;
    for t in 0..4 {
        for (state, words) in states.iter_mut().zip(&words) {
            four_rounds(state, words[t], first, t);
        }
    }
    // If the compiler knew the number of iterations, it would unroll the loop and then separate the streams'
    // instructions, which takes two thirds longer.
    for constants in black_box(others.as_slice()) {
        for t in 0..4 {
            for (state, words) in states.iter_mut().zip(&mut words) {
                words[t] = next_words(words[t], words[(t + 1) % 4], words[(t + 2) % 4], words[(t + 3) % 4]);
                four_rounds(state, words[t], constants, t);
            }
        }
    }
    for ([abef, cdgh], before) in states.iter_mut().zip(before) {
        *abef = _mm_add_epi32(*abef, before[0]);
        *cdgh = _mm_add_epi32(*cdgh, before[1]);
    }
}

/// Applies the rounds for four words, with the constants of the same four places among sixteen.
#[inline]
#[target_feature(enable = "sha,sse4.1")]
fn four_rounds([abef, cdgh]: &mut State, words: __m128i, constants: &[u32; 16], t: usize) {
    let sums = _mm_add_epi32(words, vector(constants.as_chunks().0[t]));
    *cdgh = _mm_sha256rnds2_epu32(*cdgh, *abef, sums);
    *abef = _mm_sha256rnds2_epu32(*abef, *cdgh, _mm_shuffle_epi32::<0b11_10>(sums));
}

/// Returns the next four words of the message schedule after these sixteen.
#[inline]
#[target_feature(enable = "sha,sse4.1")]
fn next_words(a: __m128i, b: __m128i, c: __m128i, d: __m128i) -> __m128i {
    let sums = _mm_add_epi32(_mm_sha256msg1_epu32(a, b), _mm_alignr_epi8::<4>(d, c));
    _mm_sha256msg2_epu32(sums, d)
}

#[inline]
#[target_feature(enable = "sse2")]
fn vector([a, b, c, d]: [u32; 4]) -> __m128i {
    _mm_set_epi32(d.cast_signed(), c.cast_signed(), b.cast_signed(), a.cast_signed())
}

#[inline]
#[target_feature(enable = "sse2")]
fn initial_state() -> State {
    let [a, b, c, d, e, f, g, h] = INITIAL;
    [vector([f, e, b, a]), vector([h, g, d, c])]
}

#[inline]
#[target_feature(enable = "sse4.1")]
fn load(block: &Block) -> Words {
    let mut words = load_bytes(block);
    for words in &mut words {
        *words = swap_bytes(*words);
    }
    words
}

/// Loads the first `16 * N` bytes without changing their order.
#[inline]
#[target_feature(enable = "sse2")]
fn load_bytes<const N: usize>(bytes: &[u8]) -> [__m128i; N] {
    let mut vectors = [_mm_setzero_si128(); N];
    for (vector, bytes) in vectors.iter_mut().zip(bytes.as_chunks::<16>().0) {
        let [low, high] = words_of_64_bits(bytes);
        *vector = _mm_set_epi64x(high, low);
    }
    vectors
}

/// Returns the two blocks of a message that consists of a byte and two digests.
#[inline]
#[target_feature(enable = "sse4.1")]
fn behind_byte(byte: u8, left: &[u8; 32], right: &[u8; 32]) -> [Words; 2] {
    let ([a, b], [c, d]) = (load_bytes(left), load_bytes(right));
    let (before, after) = (_mm_set1_epi8(byte.cast_signed()), _mm_set_epi64x(0, 0x80));
    let (zeros, bits) = (_mm_setzero_si128(), vector([0, 0, 0, 8 * 65]));
    [
        [shift_in(before, a), shift_in(a, b), shift_in(b, c), shift_in(c, d)],
        [shift_in(d, after), zeros, zeros, bits],
    ]
}

/// Returns the words of the last byte of `before`, followed by `bytes` without their last one.
#[inline]
#[target_feature(enable = "sse4.1")]
fn shift_in(before: __m128i, bytes: __m128i) -> __m128i {
    swap_bytes(_mm_alignr_epi8::<15>(bytes, before))
}

/// Converts words between big-endian and native byte order.
#[inline]
#[target_feature(enable = "sse4.1")]
fn swap_bytes(words: __m128i) -> __m128i {
    _mm_shuffle_epi8(words, _mm_set_epi64x(0x0c0d_0e0f_0809_0a0b, 0x0405_0607_0001_0203))
}

/// Writes each state as its digest.
#[inline]
#[target_feature(enable = "sse4.1")]
fn to_digests(states: [State; STREAMS], digests: &mut [[u8; 32]; STREAMS]) {
    // A state has its last word first, so all its bytes are reversed.
    let reverse = _mm_set_epi64x(0x0001_0203_0405_0607, 0x0809_0a0b_0c0d_0e0f);
    for ([abef, cdgh], digest) in states.into_iter().zip(digests) {
        let (first, second) = (_mm_unpackhi_epi64(cdgh, abef), _mm_unpacklo_epi64(cdgh, abef));
        let (first, second) = (_mm_shuffle_epi8(first, reverse), _mm_shuffle_epi8(second, reverse));
        let digest = digest.as_chunks_mut().0;
        digest[0] = _mm_cvtsi128_si64(first).to_le_bytes();
        digest[1] = _mm_extract_epi64::<1>(first).to_le_bytes();
        digest[2] = _mm_cvtsi128_si64(second).to_le_bytes();
        digest[3] = _mm_extract_epi64::<1>(second).to_le_bytes();
    }
}
