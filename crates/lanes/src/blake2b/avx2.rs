//! Hashes four messages at once with AVX2: word `t` of all messages is in one vector.

use core::arch::x86_64::{
    __m256i, _mm256_add_epi64, _mm256_extract_epi64, _mm256_or_si256, _mm256_set_epi64x, _mm256_set1_epi64x,
    _mm256_shuffle_epi8, _mm256_shuffle_epi32, _mm256_srli_epi64, _mm256_xor_si256,
};

use super::{INITIAL, ShortMessage};
use crate::state::words_of_64_bits;

/// Order in which each round uses a block's words. The last two rounds repeat the first two.
const ORDER: [[usize; 16]; 12] = [
    [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15],
    [14, 10, 4, 8, 9, 15, 13, 6, 1, 12, 0, 2, 11, 7, 5, 3],
    [11, 8, 12, 0, 5, 2, 15, 13, 10, 14, 3, 6, 7, 1, 9, 4],
    [7, 9, 3, 1, 13, 12, 11, 14, 2, 6, 5, 10, 4, 0, 15, 8],
    [9, 0, 5, 7, 2, 4, 10, 15, 14, 1, 11, 12, 6, 8, 3, 13],
    [2, 12, 6, 10, 0, 11, 8, 3, 4, 13, 7, 5, 15, 14, 1, 9],
    [12, 5, 1, 15, 14, 13, 4, 10, 0, 7, 6, 3, 9, 2, 8, 11],
    [13, 11, 7, 14, 12, 1, 3, 9, 5, 0, 15, 4, 8, 6, 2, 10],
    [6, 15, 14, 9, 11, 3, 0, 8, 12, 2, 13, 7, 1, 4, 10, 5],
    [10, 2, 8, 4, 7, 6, 1, 5, 15, 11, 9, 14, 3, 12, 13, 0],
    [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15],
    [14, 10, 4, 8, 9, 15, 13, 6, 1, 12, 0, 2, 11, 7, 5, 3],
];
/// Returns the digests of messages that fit into one block.
#[target_feature(enable = "avx2")]
pub(super) fn hash(before: &[u64; 8], messages: &[ShortMessage; 4], length: u8) -> [[u8; 64]; 4] {
    let [a, b, c, d]: [[i64; 16]; 4] = messages.each_ref().map(|message| words_of_64_bits(message));
    let mut words = [splat(0); 16];
    for (i, word) in words.iter_mut().enumerate() {
        *word = _mm256_set_epi64x(d[i], c[i], b[i], a[i]);
    }
    let mut state = [splat(0); 16];
    for i in 0..8 {
        (state[i], state[i + 8]) = (splat(before[i]), splat(INITIAL[i]));
    }
    state[12] = splat(INITIAL[4] ^ u64::from(length));
    // The final block flag.
    state[14] = splat(!INITIAL[6]);
    for order in &ORDER {
        // Mix the columns, then the diagonals. Without unrolling, the state would not stay in registers.
        mix(&mut state, [0, 4, 8, 12], words[order[0]], words[order[1]]);
        mix(&mut state, [1, 5, 9, 13], words[order[2]], words[order[3]]);
        mix(&mut state, [2, 6, 10, 14], words[order[4]], words[order[5]]);
        mix(&mut state, [3, 7, 11, 15], words[order[6]], words[order[7]]);
        mix(&mut state, [0, 5, 10, 15], words[order[8]], words[order[9]]);
        mix(&mut state, [1, 6, 11, 12], words[order[10]], words[order[11]]);
        mix(&mut state, [2, 7, 8, 13], words[order[12]], words[order[13]]);
        mix(&mut state, [3, 4, 9, 14], words[order[14]], words[order[15]]);
    }
    let mut digests = [[0; 64]; 4];
    for i in 0..8 {
        let word = xor(xor(state[i], state[i + 8]), splat(before[i]));
        digests[0].as_chunks_mut().0[i] = _mm256_extract_epi64::<0>(word).to_le_bytes();
        digests[1].as_chunks_mut().0[i] = _mm256_extract_epi64::<1>(word).to_le_bytes();
        digests[2].as_chunks_mut().0[i] = _mm256_extract_epi64::<2>(word).to_le_bytes();
        digests[3].as_chunks_mut().0[i] = _mm256_extract_epi64::<3>(word).to_le_bytes();
    }
    digests
}

/// The function G of RFC 7693, section 3.1.
#[inline]
#[target_feature(enable = "avx2")]
fn mix(state: &mut [__m256i; 16], [a, b, c, d]: [usize; 4], x: __m256i, y: __m256i) {
    let by_24 = bytes(0x0a09_080f_0e0d_0c0b, 0x0201_0007_0605_0403);
    let by_16 = bytes(0x0908_0f0e_0d0c_0b0a, 0x0100_0706_0504_0302);
    state[a] = add(add(state[a], state[b]), x);
    state[d] = _mm256_shuffle_epi32::<0b10_11_00_01>(xor(state[d], state[a]));
    state[c] = add(state[c], state[d]);
    state[b] = _mm256_shuffle_epi8(xor(state[b], state[c]), by_24);
    state[a] = add(add(state[a], state[b]), y);
    state[d] = _mm256_shuffle_epi8(xor(state[d], state[a]), by_16);
    state[c] = add(state[c], state[d]);
    let turned = xor(state[b], state[c]);
    state[b] = _mm256_or_si256(_mm256_srli_epi64::<63>(turned), add(turned, turned));
}

#[inline]
#[target_feature(enable = "avx2")]
#[expect(clippy::cast_possible_wrap, reason = "the same bits")]
fn splat(word: u64) -> __m256i {
    _mm256_set1_epi64x(word as i64)
}

#[inline]
#[target_feature(enable = "avx2")]
fn bytes(high: i64, low: i64) -> __m256i {
    _mm256_set_epi64x(high, low, high, low)
}

#[inline]
#[target_feature(enable = "avx2")]
fn add(a: __m256i, b: __m256i) -> __m256i {
    _mm256_add_epi64(a, b)
}

#[inline]
#[target_feature(enable = "avx2")]
fn xor(a: __m256i, b: __m256i) -> __m256i {
    _mm256_xor_si256(a, b)
}
