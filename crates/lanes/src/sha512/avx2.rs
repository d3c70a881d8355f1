//! Hashes four messages at once with AVX2: word `t` of all messages is in one vector.

use core::arch::x86_64::{
    __m256i, _mm256_add_epi64, _mm256_and_si256, _mm256_extract_epi64, _mm256_set_epi64x, _mm256_set1_epi64x,
    _mm256_slli_epi64, _mm256_srli_epi64, _mm256_xor_si256,
};

use super::blocks::{CONSTANTS, blocks_of, words_of};
// `BLAKE2b` took its initial state from SHA-512.
use crate::blake2b::INITIAL;

const LANES: usize = 4;

/// Returns true if enough lanes would be in use. A block in all lanes takes about as long as two blocks alone.
pub(super) fn is_faster(messages: &[&[u8]]) -> bool {
    let blocks = || messages.iter().map(|message| blocks_of(message));
    2 * blocks().sum::<usize>() > 5 * blocks().max().unwrap_or(0)
}

/// Writes the digests of at most four messages.
#[target_feature(enable = "avx2")]
pub(super) fn hash(messages: &[&[u8]], digests: &mut [[u8; 64]]) {
    let mut state = INITIAL.map(|word| _mm256_set1_epi64x(word.cast_signed()));
    for number in 0..messages.iter().map(|message| blocks_of(message)).max().unwrap_or(0) {
        let (words, active) = words_of(messages, number);
        let active = core::array::from_fn(|lane| -i64::from(active >> lane & 1));
        let change = rounds(&state, &words);
        for (word, change) in state.iter_mut().zip(change) {
            *word = _mm256_add_epi64(*word, _mm256_and_si256(change, vector_of(active)));
        }
    }
    for (place, word) in state.into_iter().enumerate() {
        for (digest, word) in digests.iter_mut().take(messages.len()).zip(lanes_of(word)) {
            digest.as_chunks_mut().0[place] = word.to_be_bytes();
        }
    }
}

/// Rotates each lane to the right.
macro_rules! rotated {
    ($word:expr, $bits:literal) => {
        _mm256_xor_si256(_mm256_srli_epi64::<$bits>($word), _mm256_slli_epi64::<{ 64 - $bits }>($word))
    };
}

/// Returns the result of the 80 rounds (FIPS 180-4, section 6.4.2), which is to be added to the state.
#[target_feature(enable = "avx2")]
fn rounds(state: &[__m256i; 8], words: &[[i64; LANES]; 16]) -> [__m256i; 8] {
    let (add, and) = (|a, b| _mm256_add_epi64(a, b), |a, b| _mm256_and_si256(a, b));
    let xor = |a, b| _mm256_xor_si256(a, b);
    let mut schedule = [_mm256_set1_epi64x(0); 80];
    for (word, lanes) in schedule.iter_mut().zip(words) {
        *word = vector_of(*lanes);
    }
    for t in 16..80 {
        let (far, near) = (schedule[t - 15], schedule[t - 2]);
        let far = xor(xor(rotated!(far, 1), rotated!(far, 8)), _mm256_srli_epi64::<7>(far));
        let near = xor(xor(rotated!(near, 19), rotated!(near, 61)), _mm256_srli_epi64::<6>(near));
        schedule[t] = add(add(schedule[t - 16], far), add(schedule[t - 7], near));
    }
    let [mut a, mut b, mut c, mut d, mut e, mut f, mut g, mut h] = *state;
    for (word, constant) in schedule.iter().zip(&CONSTANTS) {
        let of_e = xor(xor(rotated!(e, 14), rotated!(e, 18)), rotated!(e, 41));
        let of_a = xor(xor(rotated!(a, 28), rotated!(a, 34)), rotated!(a, 39));
        let (chosen, majority) = (xor(and(xor(f, g), e), g), xor(and(xor(a, b), xor(b, c)), b));
        let first = add(add(h, add(*word, _mm256_set1_epi64x(constant.cast_signed()))), add(of_e, chosen));
        [h, g, f, e, d, c, b, a] = [g, f, e, add(d, first), c, b, a, add(first, add(of_a, majority))];
    }
    [a, b, c, d, e, f, g, h]
}

#[target_feature(enable = "avx2")]
fn vector_of([a, b, c, d]: [i64; LANES]) -> __m256i {
    _mm256_set_epi64x(d, c, b, a)
}

#[target_feature(enable = "avx2")]
fn lanes_of(words: __m256i) -> [i64; LANES] {
    [
        _mm256_extract_epi64::<0>(words),
        _mm256_extract_epi64::<1>(words),
        _mm256_extract_epi64::<2>(words),
        _mm256_extract_epi64::<3>(words),
    ]
}
