//! The arithmetic in eight lanes, with AVX-512 F and DQ.

use core::{
    arch::x86_64::{
        __m256d, __m512d as Doubles, __m512i as Integers, __mmask8, _mm512_add_epi64 as add_int,
        _mm512_add_pd as add, _mm512_and_si512 as and, _mm512_castpd_si512 as to_bits,
        _mm512_castpd256_pd512, _mm512_castsi512_pd as from_bits, _mm512_extractf64x4_pd,
        _mm512_fmadd_pd as mul_add, _mm512_insertf64x4, _mm512_mask_blend_pd, _mm512_mask_xor_pd,
        _mm512_mul_epu32 as mul_u32, _mm512_or_si512 as or, _mm512_permutex2var_epi64, _mm512_set_pd,
        _mm512_set1_epi64 as int, _mm512_set1_pd as double, _mm512_setr_epi64,
        _mm512_slli_epi64 as shift_left, _mm512_srli_epi64 as shift_right, _mm512_sub_pd as sub,
        _mm512_unpackhi_pd, _mm512_unpacklo_pd, _mm512_xor_pd as xor,
    },
    array::from_fn,
};

use super::{
    buckets::define_buckets,
    decoding::define_decoding,
    field::{LIMBS, define_field},
    points::define_points,
};

/// Number of lanes.
pub(super) const WIDTH: usize = 8;

define_field!("avx512f,avx512dq");
define_points!("avx512f,avx512dq");
define_decoding!("avx512f,avx512dq");
define_buckets!("avx512f,avx512dq");

/// A set of lanes, as one bit for each.
#[derive(Clone, Copy)]
pub(super) struct Choice(__mmask8);

impl Choice {
    #[inline]
    fn of(lanes: [bool; WIDTH]) -> Self {
        Self(lanes.into_iter().rev().fold(0, |bits, is_chosen| bits << 1 | u8::from(is_chosen)))
    }

    #[target_feature(enable = "avx512f,avx512dq")]
    #[inline]
    fn negate(self, vector: Doubles) -> Doubles {
        _mm512_mask_xor_pd(vector, self.0, vector, double(-0.0))
    }

    #[target_feature(enable = "avx512f,avx512dq")]
    #[inline]
    fn replace(self, vector: Doubles, other: Doubles) -> Doubles {
        _mm512_mask_blend_pd(self.0, vector, other)
    }
}

#[target_feature(enable = "avx512f,avx512dq")]
#[inline]
fn from_lanes([a, b, c, d, e, f, g, h]: [f64; WIDTH]) -> Doubles {
    _mm512_set_pd(h, g, f, e, d, c, b, a)
}

#[target_feature(enable = "avx512f,avx512dq")]
#[inline]
fn to_lanes(vector: Doubles) -> [f64; WIDTH] {
    let halves = halves(vector).map(|half| super::avx2::to_lanes(half));
    from_fn(|lane| halves[lane / 4][lane % 4])
}

#[target_feature(enable = "avx512f,avx512dq")]
#[inline]
fn halves(vector: Doubles) -> [__m256d; 2] {
    [_mm512_extractf64x4_pd::<0>(vector), _mm512_extractf64x4_pd::<1>(vector)]
}

/// Turns eight rows of four numbers into four numbers of eight lanes.
#[target_feature(enable = "avx512f,avx512dq")]
#[inline]
fn from_rows(rows: [&[__m256d; LIMBS]; WIDTH]) -> [[Doubles; LIMBS]; 4] {
    let mut numbers = [[double(0.0); LIMBS]; 4];
    for i in 0..LIMBS {
        let pair =
            |row: usize| _mm512_insertf64x4::<1>(_mm512_castpd256_pd512(rows[row][i]), rows[row + 4][i]);
        [numbers[0][i], numbers[1][i], numbers[2][i], numbers[3][i]] =
            transposed_halves([pair(0), pair(1), pair(2), pair(3)]);
    }
    numbers
}

/// Turns four numbers of eight lanes into eight rows of four numbers.
#[target_feature(enable = "avx512f,avx512dq")]
#[inline]
fn to_rows([a, b, c, d]: [&[Doubles; LIMBS]; 4]) -> [[__m256d; LIMBS]; WIDTH] {
    let mut rows = [[halves(double(0.0))[0]; LIMBS]; WIDTH];
    for i in 0..LIMBS {
        for (row, pair) in transposed_halves([a[i], b[i], c[i], d[i]]).into_iter().enumerate() {
            [rows[row][i], rows[row + 4][i]] = halves(pair);
        }
    }
    rows
}

/// Exchanges rows and lanes, in the lower and in the upper halves of the vectors.
#[target_feature(enable = "avx512f,avx512dq")]
#[inline]
fn transposed_halves([a, b, c, d]: [Doubles; 4]) -> [Doubles; 4] {
    let (ab_even, ab_odd) = (_mm512_unpacklo_pd(a, b), _mm512_unpackhi_pd(a, b));
    let (cd_even, cd_odd) = (_mm512_unpacklo_pd(c, d), _mm512_unpackhi_pd(c, d));
    let first = _mm512_setr_epi64(0, 1, 8, 9, 4, 5, 12, 13);
    let second = _mm512_setr_epi64(2, 3, 10, 11, 6, 7, 14, 15);
    // Miri knows this instruction only for integers.
    let pick = |a, lanes, b| from_bits(_mm512_permutex2var_epi64(to_bits(a), lanes, to_bits(b)));
    [
        pick(ab_even, first, cd_even),
        pick(ab_odd, first, cd_odd),
        pick(ab_even, second, cd_even),
        pick(ab_odd, second, cd_odd),
    ]
}

/// Returns a vector unchanged, and keeps the compiler from moving additions across this step. The compiler would
/// otherwise put all additions of a product at its end, and let their terms wait on the stack.
#[target_feature(enable = "avx512f,avx512dq")]
#[inline]
#[expect(unsafe_code, reason = "`black_box` would store the vector")]
fn pinned(mut vector: Integers) -> Integers {
    if !cfg!(miri) {
        // SAFETY: the assembly is a comment, so it changes nothing.
        unsafe {
            core::arch::asm!("/* {0} */", inout(zmm_reg) vector, options(nomem, nostack, preserves_flags));
        }
    }
    vector
}
