//! One point with a coordinate in each lane, for steps that must follow each other.
//!
//! The formulas are those of RFC 8032, section 5.1.4. The four products at each of their stages take one multiplication.

use super::{
    CurveSum,
    avx2::{Choice, Field, Points, Sum, order},
};

/// A point with X, Y, Z and T in its lanes.
#[derive(Clone, Copy)]
pub(super) struct Total(Field);

/// A point that is ready to be added, with Y - X, Y + X, 2Z and 2dT in its lanes.
#[derive(Clone, Copy)]
pub(super) struct Addend(pub(super) Field);

/// The lanes of E in the RFC's E, G, G and E, which are multiplied by F, H, F and H to give X, Y, Z and T.
const OUTER: [bool; 4] = [true, false, false, true];

impl Total {
    #[target_feature(enable = "avx2,fma")]
    pub(super) fn neutral() -> Self {
        Self::of(&Points::neutral().scatter()[0])
    }

    pub(super) const fn of(sum: &CurveSum) -> Self {
        Self(Field(sum.0))
    }

    pub(super) const fn to_sum(self) -> CurveSum {
        CurveSum(self.0.0)
    }

    /// Multiplies the point by 2 to the power of `times`.
    #[target_feature(enable = "avx2,fma")]
    pub(super) fn doubled(self, times: usize) -> Self {
        let Self(mut point) = self;
        for _ in 0..times {
            // A, B, half of C, and XY, which is -E/2.
            let products =
                point.mixed::<{ order(0, 1, 2, 0) }>().times(point.mixed::<{ order(0, 1, 2, 1) }>());
            let first = products.mixed::<{ order(3, 0, 0, 3) }>().negated_in(Choice::of(OUTER));
            let e_g_g_e = first.minus(products.mixed::<{ order(3, 1, 1, 3) }>()).carried();
            // H = A + B is also 2B + G.
            let g = e_g_g_e.mixed::<{ order(1, 1, 1, 1) }>();
            point = e_g_g_e.times(products.mixed::<{ order(2, 1, 2, 1) }>().twice_plus(g));
        }
        Self(point)
    }

    #[target_feature(enable = "avx2,fma")]
    pub(super) fn plus(self, addend: &Addend) -> Self {
        let x = self.0.mixed::<{ order(0, 0, 0, 0) }>().negated_in(Choice::of([true, false, false, false]));
        let x = x.or(Field::from_bit(false), Choice::of([false, false, true, true]));
        // A, B, D and C.
        let products = addend.0.times(self.0.mixed::<{ order(1, 1, 2, 3) }>().plus(x));
        let signed =
            |first: Field, second: Field, minus| -> Sum { first.plus(second.negated_in(Choice::of(minus))) };
        let e_g_g_e = signed(
            products.mixed::<{ order(1, 2, 2, 1) }>(),
            products.mixed::<{ order(0, 3, 3, 0) }>(),
            OUTER,
        );
        let f_h_f_h = signed(
            products.mixed::<{ order(2, 1, 2, 1) }>(),
            products.mixed::<{ order(3, 0, 3, 0) }>(),
            [true, false, true, false],
        );
        Self(e_g_g_e.carried().times(f_h_f_h))
    }
}
