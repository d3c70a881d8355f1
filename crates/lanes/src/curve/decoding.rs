//! Recovery of x from y, for two vectors of points at once. They take turns, because each step waits for the previous one.

/// The constant d of the curve: -121665/121666.
pub(super) const D: [u64; 4] =
    [0x75eb_4dca_1359_78a3, 0x0070_0a4d_4141_d8ab, 0x8cc7_4079_7779_e898, 0x5203_6cee_2b6f_fe73];
/// A square root of -1.
pub(super) const I: [u64; 4] =
    [0xc4ee_1b27_4a0e_a0b0, 0x2f43_1806_ad2f_e478, 0x2b4d_0099_3dfb_d7a7, 0x2b83_2480_4fc1_df0b];

/// Defines `decode` with the `Field` of the caller.
macro_rules! define_decoding {
    ($features:literal) => {
        use super::decoding::{D, I};

        /// Decodes at most twice as many points as there are lanes.
        #[target_feature(enable = $features)]
        pub(super) fn decode(encodings: &[[u8; 32]], points: &mut [Option<CurvePoint>]) {
            let halves: [_; 2] =
                from_fn(|half| from_fn(|lane| *encodings.get(half * WIDTH + lane).unwrap_or(&[0; 32])));
            let (first, second) = (Squares::of(&halves[0]), Squares::of(&halves[1]));
            let powers = to_the_p_minus_5_over_8(&[first.u.times(first.v), second.u.times(second.v)]);
            let decoded = [first.points(powers[0]), second.points(powers[1])];
            for (point, decoded) in points.iter_mut().zip(&decoded.as_flattened()[..encodings.len()]) {
                *point = *decoded;
            }
        }

        /// Points of which x^2 = u/v is known.
        struct Squares {
            y: Field,
            u: Field,
            v: Field,
            is_odd: [bool; WIDTH],
        }

        impl Squares {
            #[target_feature(enable = $features)]
            fn of(encodings: &[[u8; 32]; WIDTH]) -> Self {
                let y = Field::from_words(
                    encodings.map(|bytes| from_fn(|i| u64::from_le_bytes(bytes.as_chunks().0[i]))),
                );
                let (square, one) = (y.squared(), Field::from_bit(true));
                let v = square.times(Field::from_words([D; WIDTH])).plus(one).carried();
                Self {
                    y,
                    u: square.minus(one).carried(),
                    v,
                    is_odd: encodings.map(|bytes| bytes[31] >= 0x80),
                }
            }

            /// Returns the points, given (uv)^((p - 5)/8). If u/v has a root, it is u times that power, or i times as much.
            #[target_feature(enable = $features)]
            fn points(&self, power: Field) -> [Option<CurvePoint>; WIDTH] {
                let Self { y, u, v, is_odd } = *self;
                let x = u.times(power);
                let found = x.squared().times(v);
                let (is_root, is_turned) = (found.minus(u).are_zero(), found.plus(u).are_zero());
                let x = x.or(x.times(Field::from_words([I; WIDTH])), Choice::of(is_turned));
                let remainders = Sum::from(x).remainders();
                let x =
                    x.negated_in(Choice::of(from_fn(|lane| (remainders[lane][0] & 1 == 1) != is_odd[lane])));
                let (sums, differences) = (y.plus(x).carried().lanes(), y.minus(x).carried().lanes());
                let products = x.times(y).times(Field::from_words([TWICE_D; WIDTH])).lanes();
                from_fn(|lane| {
                    (is_root[lane] || is_turned[lane]).then_some(CurvePoint {
                        y_plus_x: sums[lane],
                        y_minus_x: differences[lane],
                        xy_2d: products[lane],
                    })
                })
            }
        }

        /// Raises numbers to the power of 2^252 - 3. In `ones_n`, the exponent is n ones in binary.
        #[target_feature(enable = $features)]
        fn to_the_p_minus_5_over_8(ones_1: &[Field; 2]) -> [Field; 2] {
            let ones_2 = append(ones_1, 1, ones_1);
            let ones_4 = append(&ones_2, 2, &ones_2);
            let ones_5 = append(&ones_4, 1, ones_1);
            let ones_10 = append(&ones_5, 5, &ones_5);
            let ones_20 = append(&ones_10, 10, &ones_10);
            let ones_25 = append(&ones_20, 5, &ones_5);
            let ones_50 = append(&ones_25, 25, &ones_25);
            let ones_100 = append(&ones_50, 50, &ones_50);
            let ones_200 = append(&ones_100, 100, &ones_100);
            let ones_250 = append(&ones_200, 50, &ones_50);
            append(&ones_250, 2, ones_1)
        }

        /// Shifts the exponent of a power by some bits, and adds the exponent of another.
        #[target_feature(enable = $features)]
        fn append(&[mut a, mut b]: &[Field; 2], bits: usize, other: &[Field; 2]) -> [Field; 2] {
            for _ in 0..bits {
                (a, b) = (a.squared(), b.squared());
            }
            [a.times(other[0]), b.times(other[1])]
        }
    };
}
pub(super) use define_decoding;
