//! Hashes eight messages at once with AVX-512: word `t` of all messages is in one vector.

use core::arch::x86_64::{
    __m512i, _mm_cvtsi128_si64, _mm_extract_epi64, _mm512_add_epi64, _mm512_extracti32x4_epi32,
    _mm512_mask_add_epi64, _mm512_ror_epi64, _mm512_set_epi64, _mm512_set1_epi64, _mm512_srli_epi64,
    _mm512_ternarylogic_epi32,
};

use super::{
    SHA512_LANES as LANES,
    blocks::{CONSTANTS, blocks_of, words_of},
};
// `BLAKE2b` took its initial state from SHA-512.
use crate::blake2b::INITIAL;

/// Returns true if enough lanes would be in use. A block in all lanes takes about as long as two blocks alone.
pub(super) fn is_faster(messages: &[&[u8]]) -> bool {
    let blocks = || messages.iter().map(|message| blocks_of(message));
    blocks().sum::<usize>() > 3 * blocks().max().unwrap_or(0)
}

/// Writes the digests of at most eight messages.
#[target_feature(enable = "avx512f")]
pub(super) fn hash(messages: &[&[u8]], digests: &mut [[u8; 64]]) {
    let mut state = INITIAL.map(|word| _mm512_set1_epi64(word.cast_signed()));
    for number in 0..messages.iter().map(|message| blocks_of(message)).max().unwrap_or(0) {
        let (words, active) = words_of(messages, number);
        let change = rounds(&state, &words);
        for (word, change) in state.iter_mut().zip(change) {
            *word = _mm512_mask_add_epi64(*word, active, *word, change);
        }
    }
    for (place, word) in state.into_iter().enumerate() {
        for (digest, word) in digests.iter_mut().take(messages.len()).zip(lanes_of(word)) {
            digest.as_chunks_mut().0[place] = word.to_be_bytes();
        }
    }
}

/// Returns the result of the 80 rounds (FIPS 180-4, section 6.4.2), which is to be added to the state.
#[target_feature(enable = "avx512f")]
fn rounds(state: &[__m512i; 8], words: &[[i64; LANES]; 16]) -> [__m512i; 8] {
    let add = |a, b| _mm512_add_epi64(a, b);
    // The width of the words makes no difference to bitwise logic, and Miri knows only this one.
    let xor = |a, b, c| _mm512_ternarylogic_epi32::<0b1001_0110>(a, b, c);
    let mut schedule = [_mm512_set1_epi64(0); 80];
    for (word, &[a, b, c, d, e, f, g, h]) in schedule.iter_mut().zip(words) {
        *word = _mm512_set_epi64(h, g, f, e, d, c, b, a);
    }
    for t in 16..80 {
        let (far, near) = (schedule[t - 15], schedule[t - 2]);
        let far = xor(_mm512_ror_epi64::<1>(far), _mm512_ror_epi64::<8>(far), _mm512_srli_epi64::<7>(far));
        let near =
            xor(_mm512_ror_epi64::<19>(near), _mm512_ror_epi64::<61>(near), _mm512_srli_epi64::<6>(near));
        schedule[t] = add(add(schedule[t - 16], far), add(schedule[t - 7], near));
    }
    let [mut a, mut b, mut c, mut d, mut e, mut f, mut g, mut h] = *state;
    for (word, constant) in schedule.iter().zip(&CONSTANTS) {
        let of_e = xor(_mm512_ror_epi64::<14>(e), _mm512_ror_epi64::<18>(e), _mm512_ror_epi64::<41>(e));
        let of_a = xor(_mm512_ror_epi64::<28>(a), _mm512_ror_epi64::<34>(a), _mm512_ror_epi64::<39>(a));
        let chosen = _mm512_ternarylogic_epi32::<0b1100_1010>(e, f, g);
        let majority = _mm512_ternarylogic_epi32::<0b1110_1000>(a, b, c);
        let first = add(add(h, add(*word, _mm512_set1_epi64(constant.cast_signed()))), add(of_e, chosen));
        [h, g, f, e, d, c, b, a] = [g, f, e, add(d, first), c, b, a, add(first, add(of_a, majority))];
    }
    [a, b, c, d, e, f, g, h]
}

#[target_feature(enable = "avx512f")]
fn lanes_of(words: __m512i) -> [i64; LANES] {
    let pairs = [
        _mm512_extracti32x4_epi32::<0>(words),
        _mm512_extracti32x4_epi32::<1>(words),
        _mm512_extracti32x4_epi32::<2>(words),
        _mm512_extracti32x4_epi32::<3>(words),
    ];
    let mut lanes = [0; LANES];
    for (lanes, pair) in lanes.as_chunks_mut().0.iter_mut().zip(pairs) {
        *lanes = [_mm_cvtsi128_si64(pair), _mm_extract_epi64::<1>(pair)];
    }
    lanes
}
