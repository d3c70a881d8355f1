//! A point in each lane, in extended coordinates.
//!
//! The formulas are those of RFC 8032, section 5.1.4. They hold for all points on the curve, so there are no special
//! cases that a forger could aim at.

/// Twice the constant d of the curve.
pub(super) const TWICE_D: [u64; 4] =
    [0xebd6_9b94_26b2_f159, 0x00e0_149a_8283_b156, 0x198e_80f2_eef3_d130, 0x2406_d9dc_56df_fce7];

/// Defines `Points` with the `Field` of the caller.
macro_rules! define_points {
    ($features:literal) => {
        use super::{CurvePoint, CurveSum, points::TWICE_D, total::Addend};

        /// A point (X/Z, Y/Z) in each lane, with T = XY/Z.
        #[derive(Clone, Copy)]
        pub(super) struct Points {
            x: Field,
            y: Field,
            z: Field,
            t: Field,
        }

        impl Points {
            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn neutral() -> Self {
                let (zero, one) = (Field::from_bit(false), Field::from_bit(true));
                Self { x: zero, y: one, z: one, t: zero }
            }

            /// Puts one sum into each lane.
            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn gather(sums: [&CurveSum; WIDTH]) -> Self {
                let [x, y, z, t] = from_rows(from_fn(|lane| &sums[lane].0));
                Self { x: Field(x), y: Field(y), z: Field(z), t: Field(t) }
            }

            /// Returns the sum in each lane.
            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn scatter(&self) -> [CurveSum; WIDTH] {
                to_rows([&self.x.0, &self.y.0, &self.z.0, &self.t.0]).map(CurveSum)
            }

            #[target_feature(enable = $features)]
            pub(super) fn plus(&self, other: &Self) -> Self {
                Self::finish_sum(
                    self.y.minus(self.x).carried().times(other.y.minus(other.x)),
                    self.y.plus(self.x).carried().times(other.y.plus(other.x)),
                    self.t.times(other.t).times(Field::from_words([TWICE_D; WIDTH])),
                    self.z.times(other.z),
                )
            }

            /// Subtracts a point in the chosen lanes, and adds it in the others.
            #[target_feature(enable = $features)]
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
            #[target_feature(enable = $features)]
            #[inline]
            fn finish_sum(a: Field, b: Field, c: Field, half_d: Field) -> Self {
                let (e, g) = (b.minus(a).carried(), half_d.twice_plus(c).carried());
                let (f, h) = (half_d.twice_plus(c.negated()), b.plus(a));
                Self { x: e.times(f), y: g.times(h), z: g.times(f), t: e.times(h) }
            }

            /// Returns the point in each lane, ready to be added to a total.
            #[target_feature(enable = $features)]
            pub(super) fn addends(&self) -> [Addend; WIDTH] {
                let Self { x, y, z, t } = *self;
                let [difference, sum, twice_z] =
                    [y.minus(x).carried(), y.plus(x).carried(), z.plus(z).carried()];
                let product = t.times(Field::from_words([TWICE_D; WIDTH]));
                to_rows([&difference.0, &sum.0, &twice_z.0, &product.0])
                    .map(|limbs| Addend(super::avx2::Field(limbs)))
            }
        }
    };
}
pub(super) use define_points;
