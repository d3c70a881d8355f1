//! Numbers modulo 2^255 - 19, one in each lane.
//!
//! A number is five signed limbs in base 2^51. Each limb is an integer in a double, because a fused multiply-add yields
//! 51 bits of a product where AVX2's integer multiplication takes only 32. No step loses a bit: IEEE 754 defines each
//! rounding, and the types `Field` and `Sum` keep limbs within the bounds that `Columns::add` needs.

pub(super) const LIMBS: usize = 5;
pub(super) const MASK: i64 = (1 << 51) - 1;
/// 2^51, the base of the limbs.
pub(super) const BASE: f64 = 2_251_799_813_685_248.0;
/// 1.5 × 2^103. Doubles within 2^102 of it are 2^51 apart, so adding it rounds a number to a multiple of the base.
pub(super) const HIGH: f64 = 3.0 * BASE * BASE;
/// 1.5 × 2^52. Doubles within 2^51 of it are 1 apart.
pub(super) const LOW: f64 = 3.0 * BASE;

/// Repeats an expression for all pairs of limbs, column by column. Loops would keep the columns out of registers.
macro_rules! each_pair {
    (|$i:ident, $j:ident| $step:expr) => {
        each_pair!($i, $j, $step; 0 0, 0 1, 1 0, 0 2, 1 1, 2 0, 0 3, 1 2, 2 1, 3 0, 0 4, 1 3, 2 2, 3 1, 4 0,
            1 4, 2 3, 3 2, 4 1, 2 4, 3 3, 4 2, 3 4, 4 3, 4 4)
    };
    ($i:ident, $j:ident, $step:expr; $($first:literal $second:literal),*) => {$({
        let ($i, $j): (usize, usize) = ($first, $second);
        $step;
    })*};
}
pub(super) use each_pair;

/// Defines `Field` and `Sum` with the vector functions of the caller, such as `mul_add`.
macro_rules! define_field {
    ($features:literal) => {
        use super::field::{BASE, HIGH, LOW, MASK, each_pair, remainder};

        /// A number in each lane, whose limbs are at most 2^50 + 2^12 in size.
        #[derive(Clone, Copy)]
        pub(super) struct Field(pub(super) [Doubles; LIMBS]);

        /// A number in each lane, whose limbs are at most three times as large as those of a [`Field`].
        #[derive(Clone, Copy)]
        pub(super) struct Sum([Doubles; LIMBS]);

        impl From<Field> for Sum {
            fn from(field: Field) -> Self {
                Self(field.0)
            }
        }

        impl Field {
            /// Reads 255 bits in each lane, from the lowest word to the highest.
            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn from_words(numbers: [[u64; 4]; WIDTH]) -> Self {
                #[expect(clippy::cast_precision_loss, reason = "a double holds 51 bits")]
                let limbs = |[a, b, c, d]: [u64; 4]| {
                    [a, a >> 51 | b << 13, b >> 38 | c << 26, c >> 25 | d << 39, d >> 12]
                        .map(|limb| (limb.cast_signed() & MASK) as f64)
                };
                let numbers = numbers.map(limbs);
                Sum(from_fn(|i| from_lanes(from_fn(|lane| numbers[lane][i])))).carried()
            }

            /// Returns 0 or 1 in all lanes.
            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn from_bit(bit: bool) -> Self {
                Self::splat(&[f64::from(u8::from(bit)), 0.0, 0.0, 0.0, 0.0])
            }

            /// Puts one of the results of [`lanes`](Self::lanes) into all lanes.
            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn splat(limbs: &[f64; LIMBS]) -> Self {
                Self(from_fn(|i| double(limbs[i])))
            }

            /// Returns the limbs of each lane.
            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn lanes(self) -> [[f64; LIMBS]; WIDTH] {
                let limbs = self.0.map(|limb| to_lanes(limb));
                from_fn(|lane| from_fn(|i| limbs[i][lane]))
            }

            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn plus(self, other: Self) -> Sum {
                Sum(from_fn(|i| add(self.0[i], other.0[i])))
            }

            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn minus(self, other: Self) -> Sum {
                Sum(from_fn(|i| sub(self.0[i], other.0[i])))
            }

            /// Returns 2 `self` + `other`.
            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn twice_plus(self, other: Self) -> Sum {
                Sum(from_fn(|i| mul_add(self.0[i], double(2.0), other.0[i])))
            }

            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn negated(self) -> Self {
                Self(from_fn(|i| xor(self.0[i], double(-0.0))))
            }

            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn negated_in(self, chosen: Choice) -> Self {
                Self(from_fn(|i| chosen.negate(self.0[i])))
            }

            /// Takes the lanes of `other` that are chosen.
            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn or(self, other: Self, chosen: Choice) -> Self {
                Self(from_fn(|i| chosen.replace(self.0[i], other.0[i])))
            }

            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn times(self, other: impl Into<Sum>) -> Self {
                Self::product(&self.0, &other.into().0)
            }

            // Inlined copies would compete for registers, and for the processor's cache of decoded instructions.
            #[target_feature(enable = $features)]
            #[inline(never)]
            fn product(a: &[Doubles; LIMBS], b: &[Doubles; LIMBS]) -> Self {
                let mut columns = Columns::EMPTY;
                each_pair!(|i, j| columns.add(i + j, a[i], b[j]));
                columns.carried()
            }

            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn squared(self) -> Self {
                let (mut columns, a, Sum(twice)) = (Columns::EMPTY, self.0, self.plus(self));
                each_pair!(|i, j| if i <= j {
                    columns.add(i + j, a[i], if i == j { a[j] } else { twice[j] });
                });
                columns.carried()
            }
        }

        impl Sum {
            /// Moves the multiples of the base in each limb to the next one. 2^255 is 19.
            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn carried(self) -> Field {
                let high = double(HIGH);
                let multiples: [_; LIMBS] = from_fn(|i| sub(add(self.0[i], high), high));
                Field(from_fn(|i| {
                    let factor = double(if i == 0 { 19.0 } else { 1.0 } / BASE);
                    mul_add(multiples[(i + 4) % LIMBS], factor, sub(self.0[i], multiples[i]))
                }))
            }

            /// Returns the limbs of each lane's remainder, which is below the prime.
            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn remainders(self) -> [[i64; LIMBS]; WIDTH] {
                #[expect(clippy::cast_possible_truncation, reason = "limbs are small integers")]
                Field(self.0).lanes().map(|limbs| remainder(limbs.map(|limb| limb as i64)))
            }

            #[target_feature(enable = $features)]
            #[inline]
            pub(super) fn are_zero(self) -> [bool; WIDTH] {
                self.remainders().map(|limbs| limbs == [0; LIMBS])
            }
        }

        /// The ten columns of a product, as signed integers that wrap around.
        struct Columns {
            sums: [Option<Integers>; 2 * LIMBS],
            /// The value of each column for a product of zero. The compiler computes these.
            zeros: [u64; 2 * LIMBS],
        }

        impl Columns {
            const EMPTY: Self = Self { sums: [None; 2 * LIMBS], zeros: [0; 2 * LIMBS] };

            /// Adds the product of a limb of a [`Field`] and one of a [`Sum`], which is below 2^102 in size.
            ///
            /// The first multiplication rounds it to a multiple of the base. The second one subtracts that multiple before it
            /// rounds, and so yields the exact rest. Both results have a fixed exponent, so their bits count like integers.
            #[target_feature(enable = $features)]
            #[inline]
            fn add(&mut self, column: usize, a: Doubles, b: Doubles) {
                let high = mul_add(a, b, double(HIGH));
                let low = mul_add(a, b, sub(double(HIGH + LOW), high));
                for (column, part, zero) in [(column, low, LOW), (column + 1, high, HIGH)] {
                    let part = to_bits(part);
                    self.sums[column] =
                        Some(pinned(self.sums[column].map_or(part, |sum| add_int(sum, part))));
                    self.zeros[column] = self.zeros[column].wrapping_add(zero.to_bits());
                }
            }

            /// Reduces the columns to limbs.
            ///
            /// A column has at most five rests of 2^50 and five multiples of about 1.5 × 2^50. With 19 times another column,
            /// that is less than 128 times the base, so a carry times 19 is below 2^12.
            #[target_feature(enable = $features)]
            #[inline]
            fn carried(self) -> Field {
                // AVX2 can't shift signed numbers, so 128 times the base is added. Another half centres the rests on zero.
                let raised: [_; LIMBS] = from_fn(|i| {
                    let [lower, upper] =
                        [i, i + LIMBS].map(|column| self.sums[column].unwrap_or_else(|| int(0)));
                    let zero =
                        self.zeros[i].wrapping_add(self.zeros[i + LIMBS].wrapping_mul(19)).cast_signed();
                    let eighteen = add_int(pinned(add_int(upper, upper)), shift_left::<4>(upper));
                    add_int(
                        add_int(pinned(add_int(lower, upper)), eighteen),
                        int(((128_i64 << 51) + (1 << 50)).wrapping_sub(zero)),
                    )
                });
                Field(from_fn(|i| {
                    let carry = shift_right::<51>(raised[(i + 4) % LIMBS]);
                    let (carry, excess) =
                        if i == 0 { (mul_u32(carry, int(19)), 19.0 * 128.0) } else { (carry, 128.0) };
                    let limb = add_int(and(raised[i], int(MASK)), carry);
                    // With the exponent of 2^52, these bits are the double 2^52 + limb.
                    let limb = or(limb, to_bits(double(2.0 * BASE)));
                    sub(from_bits(limb), double(2.5 * BASE + excess))
                }))
            }
        }
    };
}
pub(super) use define_field;

/// Reduces signed limbs of up to 62 bits modulo the prime.
pub(super) fn remainder(mut limbs: [i64; LIMBS]) -> [i64; LIMBS] {
    // The first pass leaves a number at most 2^16 outside of 0..2^255, and the second one inside.
    for _ in 0..2 {
        let mut carry = 0;
        for limb in &mut limbs {
            (*limb, carry) = ((*limb + carry) & MASK, (*limb + carry) >> 51);
        }
        limbs[0] += 19 * carry;
    }
    match limbs {
        [low, MASK, MASK, MASK, MASK] if low + 19 > MASK => [low + 18 - MASK, 0, 0, 0, 0],
        _ => limbs,
    }
}
