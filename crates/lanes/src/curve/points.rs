//! Four points at once, in extended coordinates.
//!
//! The formulas are those of RFC 8032, section 5.1.4. They hold for all points on the curve, so there are no special
//! cases that a forger could aim at.

use core::{
    arch::x86_64::{__m256d, _mm256_permute2f128_pd, _mm256_unpackhi_pd, _mm256_unpacklo_pd},
    array::from_fn,
};

use super::{
    CurvePoint, CurveSum,
    field::{Choice, Field, LIMBS, Sum},
    total::Addend,
};

/// Twice the constant d of the curve.
pub(super) const TWICE_D: [u64; 4] =
    [0xebd6_9b94_26b2_f159, 0x00e0_149a_8283_b156, 0x198e_80f2_eef3_d130, 0x2406_d9dc_56df_fce7];

/// Four points (X/Z, Y/Z) with T = XY/Z.
#[derive(Clone, Copy)]
pub(super) struct Points {
    x: Field,
    y: Field,
    z: Field,
    t: Field,
}

impl Points {
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn neutral() -> Self {
        let (zero, one) = (Field::from_bit(false), Field::from_bit(true));
        Self { x: zero, y: one, z: one, t: zero }
    }

    /// Puts one sum into each lane.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn gather([a, b, c, d]: [&CurveSum; 4]) -> Self {
        let [x, y, z, t] = transposed([&a.0, &b.0, &c.0, &d.0]);
        Self { x: Field(x), y: Field(y), z: Field(z), t: Field(t) }
    }

    /// Returns the sum in each lane.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn scatter(&self) -> [CurveSum; 4] {
        transposed([&self.x.0, &self.y.0, &self.z.0, &self.t.0]).map(CurveSum)
    }

    #[target_feature(enable = "avx2,fma")]
    pub(super) fn negated(&self) -> Self {
        Self { x: self.x.negated(), t: self.t.negated(), ..*self }
    }

    #[target_feature(enable = "avx2,fma")]
    pub(super) fn plus(&self, other: &Self) -> Self {
        Self::finish_sum(
            self.y.minus(self.x).carried().times(other.y.minus(other.x)),
            self.y.plus(self.x).carried().times(other.y.plus(other.x)),
            self.t.times(other.t).times(Field::from_words([TWICE_D; 4])),
            self.z.times(other.z),
        )
    }

    /// Subtracts a point in the chosen lanes, and adds it in the others.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn plus_or_minus(&self, point: &CurvePoint, minus: Choice) -> Self {
        let (sum, difference) = (Field::splat(&point.y_plus_x), Field::splat(&point.y_minus_x));
        let product = Field::splat(&point.xy_2d);
        Self::finish_sum(
            difference.or(sum, minus).times(self.y.minus(self.x)),
            sum.or(difference, minus).times(self.y.plus(self.x)),
            product.negated_in(minus).times(self.t),
            self.z,
        )
    }

    /// Completes an addition from the RFC's A, B, C and half of its D.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    fn finish_sum(a: Field, b: Field, c: Field, half_d: Field) -> Self {
        let (e, g) = (b.minus(a).carried(), half_d.twice_plus(c).carried());
        let (f, h) = (half_d.twice_plus(c.negated()), b.plus(a));
        Self { x: e.times(f), y: g.times(h), z: g.times(f), t: e.times(h) }
    }

    /// Returns the point in each lane, ready to be added to a total.
    #[target_feature(enable = "avx2,fma")]
    pub(super) fn addends(&self) -> [Addend; 4] {
        let Self { x, y, z, t } = *self;
        let [difference, sum, twice_z] = [y.minus(x).carried(), y.plus(x).carried(), z.plus(z).carried()];
        let product = t.times(Field::from_words([TWICE_D; 4]));
        transposed([&difference.0, &sum.0, &twice_z.0, &product.0]).map(|limbs| Addend(Field(limbs)))
    }

    /// Returns true for the lanes with the neutral element. Coordinates that are all zero are no point, and don't count.
    #[target_feature(enable = "avx2,fma")]
    pub(super) fn are_neutral(&self) -> [bool; 4] {
        let (x, z) = (Sum::from(self.x).are_zero(), Sum::from(self.z).are_zero());
        let y_minus_z = self.y.minus(self.z).are_zero();
        from_fn(|lane| x[lane] && y_minus_z[lane] && !z[lane])
    }
}

/// Exchanges rows and lanes, for each limb.
#[target_feature(enable = "avx2,fma")]
#[inline]
fn transposed([a, b, c, d]: [&[__m256d; LIMBS]; 4]) -> [[__m256d; LIMBS]; 4] {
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
