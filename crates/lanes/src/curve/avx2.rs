//! The arithmetic in four lanes, with AVX2 and FMA.

use core::{
    arch::x86_64::{
        __m256d as Doubles, __m256i as Integers, _mm_cvtsd_f64, _mm_unpackhi_pd, _mm256_add_epi64 as add_int,
        _mm256_add_pd as add, _mm256_and_si256 as and, _mm256_blendv_pd, _mm256_castpd_si256 as to_bits,
        _mm256_castsi256_pd as from_bits, _mm256_extractf128_pd, _mm256_fmadd_pd as mul_add,
        _mm256_mul_epu32 as mul_u32, _mm256_or_si256 as or, _mm256_permute2f128_pd, _mm256_permute4x64_pd,
        _mm256_set_pd, _mm256_set1_epi64x as int, _mm256_set1_pd as double, _mm256_slli_epi64 as shift_left,
        _mm256_srli_epi64 as shift_right, _mm256_sub_pd as sub, _mm256_unpackhi_pd, _mm256_unpacklo_pd,
        _mm256_xor_pd as xor,
    },
    array::from_fn,
};

use self::{transposed as from_rows, transposed as to_rows};
use super::{
    buckets::define_buckets,
    decoding::define_decoding,
    field::{LIMBS, define_field},
    points::define_points,
};

/// Number of lanes.
pub(super) const WIDTH: usize = 4;

define_field!("avx2,fma");
define_points!("avx2,fma");
define_decoding!("avx2,fma");
define_buckets!("avx2,fma");

impl Field {
    /// Fills the lanes from those that an [`order`] names.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn mixed<const ORDER: i32>(self) -> Self {
        Self(from_fn(|i| _mm256_permute4x64_pd::<ORDER>(self.0[i])))
    }
}

/// Names the source of each lane.
pub(super) const fn order(a: i32, b: i32, c: i32, d: i32) -> i32 {
    a | b << 2 | c << 4 | d << 6
}

impl Points {
    #[target_feature(enable = "avx2,fma")]
    pub(super) fn negated(&self) -> Self {
        Self { x: self.x.negated(), t: self.t.negated(), ..*self }
    }

    /// Returns true for the lanes with the neutral element. Coordinates that are all zero are no point, and don't count.
    #[target_feature(enable = "avx2,fma")]
    pub(super) fn are_neutral(&self) -> [bool; WIDTH] {
        let (x, z) = (Sum::from(self.x).are_zero(), Sum::from(self.z).are_zero());
        let y_minus_z = self.y.minus(self.z).are_zero();
        from_fn(|lane| x[lane] && y_minus_z[lane] && !z[lane])
    }
}

/// A set of lanes, which have only their sign bit set.
#[derive(Clone, Copy)]
pub(super) struct Choice(Doubles);

impl Choice {
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn of(lanes: [bool; WIDTH]) -> Self {
        Self(from_lanes(lanes.map(|is_chosen| f64::from_bits(u64::from(is_chosen) << 63))))
    }

    #[target_feature(enable = "avx2,fma")]
    #[inline]
    fn negate(self, vector: Doubles) -> Doubles {
        xor(vector, self.0)
    }

    #[target_feature(enable = "avx2,fma")]
    #[inline]
    fn replace(self, vector: Doubles, other: Doubles) -> Doubles {
        _mm256_blendv_pd(vector, other, self.0)
    }
}

#[target_feature(enable = "avx2,fma")]
#[inline]
fn from_lanes([a, b, c, d]: [f64; WIDTH]) -> Doubles {
    _mm256_set_pd(d, c, b, a)
}

#[target_feature(enable = "avx2,fma")]
#[inline]
pub(super) fn to_lanes(vector: Doubles) -> [f64; WIDTH] {
    let (lower, upper) = (_mm256_extractf128_pd::<0>(vector), _mm256_extractf128_pd::<1>(vector));
    [lower, _mm_unpackhi_pd(lower, lower), upper, _mm_unpackhi_pd(upper, upper)]
        .map(|pair| _mm_cvtsd_f64(pair))
}

/// Exchanges rows and lanes, for each limb.
#[target_feature(enable = "avx2,fma")]
#[inline]
fn transposed([a, b, c, d]: [&[Doubles; LIMBS]; 4]) -> [[Doubles; LIMBS]; 4] {
    let mut rows = [*a; 4];
    for i in 0..LIMBS {
        let (ab_even, ab_odd) = (_mm256_unpacklo_pd(a[i], b[i]), _mm256_unpackhi_pd(a[i], b[i]));
        let (cd_even, cd_odd) = (_mm256_unpacklo_pd(c[i], d[i]), _mm256_unpackhi_pd(c[i], d[i]));
        rows[0][i] = _mm256_permute2f128_pd::<0x20>(ab_even, cd_even);
        rows[1][i] = _mm256_permute2f128_pd::<0x20>(ab_odd, cd_odd);
        rows[2][i] = _mm256_permute2f128_pd::<0x31>(ab_even, cd_even);
        rows[3][i] = _mm256_permute2f128_pd::<0x31>(ab_odd, cd_odd);
    }
    rows
}

/// Returns a vector unchanged, and keeps the compiler from moving additions across this step. The compiler would
/// otherwise put all additions of a product at its end, and let their terms wait on the stack.
#[target_feature(enable = "avx2,fma")]
#[inline]
#[expect(unsafe_code, reason = "`black_box` would store the vector")]
fn pinned(mut vector: Integers) -> Integers {
    if !cfg!(miri) {
        // SAFETY: the assembly is a comment, so it changes nothing.
        unsafe {
            core::arch::asm!("/* {0} */", inout(ymm_reg) vector, options(nomem, nostack, preserves_flags));
        }
    }
    vector
}
