//! Comparisons with `curve25519-dalek` and with integer arithmetic. They run in each width that the processor has, and
//! pass idly without AVX2 and FMA.

use core::{arch::x86_64::_mm256_set_pd, array::from_fn};

use curve25519_dalek::{
    EdwardsPoint, Scalar,
    constants::{ED25519_BASEPOINT_POINT, EIGHT_TORSION},
    edwards::CompressedEdwardsY,
    traits::Identity,
};
use proptest::prelude::*;

use super::{
    avx2::{Field, Sum},
    field::remainder,
    *,
};

/// The largest size of a limb in a `Field`.
const LARGEST: i64 = (1 << 50) + (1 << 12);
const MASK: i64 = (1 << 51) - 1;

type Limbs = [i64; LIMBS];

/// Limbs that are mostly at their bounds, or halfway between two roundings.
fn limbs() -> impl Strategy<Value = Limbs> {
    let edge = prop::sample::select(vec![0, 1, 3, 1 << 25, 1 << 49, (1 << 50) - 1, 1 << 50, LARGEST]);
    let size = prop_oneof![3 => edge, 1 => 0..=LARGEST];
    let mixed = prop::array::uniform5(
        (size, any::<bool>()).prop_map(|(size, minus)| if minus { -size } else { size }),
    );
    prop_oneof![6 => mixed, 1 => Just([LARGEST; LIMBS]), 1 => Just([-LARGEST; LIMBS])]
}

/// Returns the remainder of a product, by integer arithmetic.
fn product(a: Limbs, b: Limbs) -> Limbs {
    let mut wide = [0_i128; LIMBS];
    for (i, j) in (0..LIMBS * LIMBS).map(|pair| (pair / LIMBS, pair % LIMBS)) {
        wide[(i + j) % LIMBS] += i128::from(a[i]) * i128::from(b[j]) * if i + j < LIMBS { 1 } else { 19 };
    }
    // Adding 19 tells whether the number is at least the prime.
    let carry = |mut wide: [i128; LIMBS]| {
        while let Some(i) = wide.iter().position(|limb| limb >> 51 != 0) {
            wide[(i + 1) % LIMBS] += (wide[i] >> 51) * if i + 1 < LIMBS { 1 } else { 19 };
            wide[i] &= i128::from(MASK);
        }
        wide
    };
    let wide = carry(wide).map(|limb| i64::try_from(limb).unwrap());
    if wide[1..] == [MASK; 4] && wide[0] >= MASK - 18 { [wide[0] - (MASK - 18), 0, 0, 0, 0] } else { wide }
}

#[expect(clippy::cast_precision_loss, reason = "limbs have 51 bits")]
const fn double(limb: i64) -> f64 {
    limb as f64
}

fn is_bounded(limbs: &[f64]) -> bool {
    limbs.iter().all(|limb| limb.abs() <= double(LARGEST) && limb.fract() == 0.0)
}

/// Defines a function that compares the field of one width with integer arithmetic.
macro_rules! define_assert_exact {
    ($name:ident, $width:ident, $features:literal) => {
        #[target_feature(enable = $features)]
        fn $name(a: Limbs, b: Limbs, c: Limbs) {
            let [x, y, z] = [a, b, c].map(|limbs| $width::Field::splat(&limbs.map(double)));
            let (widest, of_widest) = (y.twice_plus(z), from_fn(|i| 2 * b[i] + c[i]));
            for (found, expected) in [
                (x.times(widest), product(a, of_widest)),
                (x.times(y.minus(z)), product(a, from_fn(|i| b[i] - c[i]))),
                (x.squared(), product(a, a)),
                (widest.carried(), product(of_widest, [1, 0, 0, 0, 0])),
            ] {
                assert_eq!($width::Sum::from(found).remainders(), [expected; $width::WIDTH]);
                assert!(is_bounded(found.lanes().as_flattened()));
            }
        }
    };
}

define_assert_exact!(assert_exact_in_four, avx2, "avx2,fma");
define_assert_exact!(assert_exact_in_eight, avx512, "avx512f,avx512dq");

#[expect(
    unsafe_code,
    reason = "the called functions are compiled for processors with AVX2 and FMA, or AVX-512"
)]
fn check_field(a: Limbs, b: Limbs, c: Limbs) {
    for curve in Curve::available() {
        let assert_exact = if curve.is_wide { assert_exact_in_eight } else { assert_exact_in_four };
        // SAFETY: `curve` proves that the processor has the instructions for its width.
        unsafe { assert_exact(a, b, c) }
    }
}

#[test]
fn products_are_exact_with_all_limbs_at_their_bounds() {
    let signed = |signs: usize| from_fn(|i| if signs >> i & 1 == 0 { LARGEST } else { -LARGEST });
    for signs in 0..1 << (2 * LIMBS) {
        check_field(signed(signs), signed(signs >> LIMBS), signed(signs >> LIMBS));
    }
}

/// These limbs make both the multiples and the rests of all products as large as possible.
#[test]
fn the_largest_columns_are_carried() {
    for sign in [1, -1] {
        check_field([(1 << 50) - 1; LIMBS], [sign * ((1 << 50) + 1); LIMBS], [sign << 50; LIMBS]);
    }
}

#[target_feature(enable = "avx2,fma")]
fn assert_odd_coordinates(curve: Curve) {
    assert!(!curve.is_small_order(&CurveSum(Field::from_bit(false).0)), "zeros are no point");
    for place in 0..LIMBS {
        let number = Field::splat(&from_fn(|i| f64::from(u8::from(i == place))));
        assert_eq!(Sum::from(number).are_zero(), [false; 4]);
    }
    // Two ways to write the same coordinates must give the same sum.
    let size = double(LARGEST);
    let large = Field([_mm256_set_pd(size, size, size, -size); LIMBS]);
    let [first, second] = [large, Sum::from(large).carried()].map(|coordinates| {
        let points = Points::gather([&CurveSum(coordinates.0); 4]);
        let total = Total::of(&CurveSum(coordinates.0));
        let sums = [
            points.plus(&points).scatter()[0],
            total.plus(&points.addends()[0]).to_sum(),
            total.doubled(1).to_sum(),
        ];
        sums.map(|sum| Sum::from(Field(sum.0)).remainders())
    });
    assert_eq!(first, second);
    assert_eq!(first[0], first[1], "both layouts use the same formula");
    // With these limbs in Y, Z and T, both factors of the sum's Y are as large as possible.
    let limbs = [-(1 << 50) - 1, -(1 << 50), -(1 << 50), 0, 0];
    let point = CurveSum(limbs.map(double).map(|limb| _mm256_set_pd(limb, limb, limb, 0.0)));
    let sum = Total::of(&point).plus(&total::Addend(Field::from_bit(true))).to_sum();
    let twice = limbs.map(|limb| 2 * limb);
    assert_eq!(Sum::from(Field(sum.0)).remainders()[1], product(twice, twice));
}

#[test]
#[expect(unsafe_code, reason = "the called function is compiled for processors with AVX2 and FMA")]
fn coordinates_that_random_points_never_have_are_handled() {
    if let Some(curve) = Curve::detect() {
        // SAFETY: the processor has AVX2 and FMA.
        unsafe { assert_odd_coordinates(curve) }
    }
}

#[test]
fn remainders_are_right_around_multiples_of_the_prime() {
    for place in 1..LIMBS {
        let below = from_fn(|i| MASK - i64::from(i == place));
        assert_eq!(remainder(below), below);
    }
    for (multiple, offset) in (-3..=3).flat_map(|multiple| (-60..=60).map(move |offset| (multiple, offset))) {
        let limbs = [offset - 19 * multiple, 0, 0, 0, multiple << 51];
        let expected =
            if offset < 0 { [MASK - 18 + offset, MASK, MASK, MASK, MASK] } else { [offset, 0, 0, 0, 0] };
        assert_eq!(remainder(limbs), expected, "{multiple} p + {offset}");
    }
}

fn decoded(curve: Curve, point: &EdwardsPoint) -> CurvePoint {
    curve.decode(&[point.compress().0; Curve::AT_ONCE])[0].unwrap()
}

/// Returns true if a sum is exactly this point, including its part of small order.
#[expect(unsafe_code, reason = "the called functions are compiled for processors with AVX2 and FMA")]
fn equals(curve: Curve, sum: &CurveSum, point: &EdwardsPoint) -> bool {
    // Only the narrow arithmetic is used here, so that a defect of the wide one can't cancel out.
    let curve = Curve::available().next().unwrap_or(curve);
    let difference = curve.difference(sum, &curve.sum(&[(&decoded(curve, point), Scalar::ONE.to_bytes())]));
    // SAFETY: `curve` proves that the processor has AVX2 and FMA.
    unsafe { Points::gather([&difference; 4]).are_neutral() == [true; 4] }
}

/// Multiplies by all 256 bits of a factor, which a `Scalar` would reduce.
fn multiple(point: &EdwardsPoint, factor: &[u8; 32]) -> EdwardsPoint {
    let halves =
        factor.as_chunks().0.iter().rev().map(|half| point * Scalar::from(u128::from_le_bytes(*half)));
    halves.fold(EdwardsPoint::identity(), |upper, lower| {
        upper * (Scalar::from(u128::MAX) + Scalar::ONE) + lower
    })
}

fn assert_sum(terms: &[(EdwardsPoint, [u8; 32])]) {
    let expected: EdwardsPoint = terms.iter().map(|(point, factor)| multiple(point, factor)).sum();
    for curve in Curve::available() {
        let points: Vec<_> = terms.iter().map(|(point, _)| decoded(curve, point)).collect();
        let sum = curve.sum(&points.iter().zip(terms.iter().map(|(_, factor)| *factor)).collect::<Vec<_>>());
        assert!(equals(curve, &sum, &expected), "{curve:?}");
        assert!(!equals(curve, &sum, &(expected + EIGHT_TORSION[4])), "{curve:?}");
        assert_eq!(curve.is_small_order(&sum), expected.is_small_order(), "{curve:?}");
    }
}

/// Points with any part of small order, which are often equal or opposite.
fn point() -> impl Strategy<Value = EdwardsPoint> {
    let log = prop_oneof![
        any::<[u8; 32]>().prop_map(Scalar::from_bytes_mod_order),
        (0..3_u8).prop_map(|n| Scalar::from(n) - Scalar::ONE)
    ];
    (log, 0..8_usize).prop_map(|(log, torsion)| EdwardsPoint::mul_base(&log) + EIGHT_TORSION[torsion])
}

fn factor() -> impl Strategy<Value = [u8; 32]> {
    let bytes = prop_oneof![any::<[u8; 32]>(), Just([0xff; 32]), Just([0x88; 32])];
    (bytes, prop_oneof![Just(16), 0..=32_usize]).prop_map(|(mut bytes, length)| {
        bytes[length..].fill(0);
        bytes
    })
}

/// This needs no vectors, so it covers the digits for AVX-512 on every processor.
#[test]
fn the_digits_of_each_width_add_up_to_their_bits() {
    fn check<const LANES: usize>(factor: &[u8; 32], first: usize, width: usize) {
        let bit = |place: usize| factor.get(place / 8).map_or(0, |byte| i64::from(byte >> (place % 8) & 1));
        let bits: i64 = (0..LANES * width).map(|i| bit(first + i) << i).sum();
        let (borrowed, lent) = (first.checked_sub(1).map_or(0, bit), bit(first + LANES * width - 1));
        let digits = buckets::digits::<LANES>(factor, first, width);
        assert!(digits.iter().all(|digit| digit.unsigned_abs() <= 1 << (width - 1)));
        let sum = digits.iter().rev().fold(0, |sum, digit| (sum << width) + i64::from(*digit));
        assert_eq!(sum, bits + borrowed - (lent << (LANES * width)), "{LANES} {first} {width}");
    }
    for factor in [[0xff; 32], [0x40; 32], <sha2::Sha256 as sha2::Digest>::digest(b"factor").into()] {
        for (first, width) in
            (0..264).flat_map(|first| (2..=buckets::MAX_DIGIT).map(move |width| (first, width)))
        {
            check::<4>(&factor, first, width);
            check::<8>(&factor, first, width);
        }
    }
}

#[test]
fn every_digit_has_a_bucket() {
    for lanes in [4, 8] {
        let widths = buckets::parts(lanes)
            .into_iter()
            .flat_map(|(_, share)| (1..5000).map(move |count| share.div_ceil(buckets::passes(share, count))));
        assert_eq!(widths.max(), Some(buckets::widest_digit(lanes)));
    }
}

#[test]
fn every_bit_of_a_factor_counts() {
    for bit in 0..256 {
        assert_sum(&[(ED25519_BASEPOINT_POINT, from_fn(|i| u8::from(i == bit / 8) << (bit % 8)))]);
    }
}

/// The width of the digits depends on the numbers of short and long factors.
#[test]
fn sums_are_right_with_digits_of_every_width() {
    let hash = |number: usize| <[u8; 32]>::from(<sha2::Sha256 as sha2::Digest>::digest(number.to_be_bytes()));
    for (short, long) in
        [(0, 0), (3, 0), (16, 2), (30, 30), (64, 70), (0, 200), (520, 3), (10, 520), (1200, 0)]
    {
        let term = |number| {
            let factor = from_fn(|i| if number < short && i >= 16 { 0 } else { hash(number)[i] });
            (EdwardsPoint::mul_base(&Scalar::from_bytes_mod_order(hash(!number))), factor)
        };
        assert_sum(&(0..short + long).map(term).collect::<Vec<_>>());
    }
}

#[test]
fn exactly_eight_points_have_small_order() {
    for torsion in EIGHT_TORSION {
        assert_sum(&[(torsion, Scalar::ONE.to_bytes())]);
        assert_sum(&[(torsion + ED25519_BASEPOINT_POINT, Scalar::ONE.to_bytes())]);
    }
}

fn assert_decoding(curve: Curve, encodings: &[[u8; 32]]) {
    let mut points = vec![None; encodings.len() + 1];
    curve.decode_each(encodings, &mut points);
    assert!(points[encodings.len()].is_none(), "a place without an encoding is left alone");
    for (encoding, point) in encodings.iter().zip(points) {
        let expected = CompressedEdwardsY(*encoding).decompress();
        assert_eq!(point.is_some(), expected.is_some(), "{encoding:?}");
        if let (Some(point), Some(expected)) = (point, expected) {
            assert!(is_bounded([point.y_plus_x, point.y_minus_x, point.xy_2d].as_flattened()));
            // Without another point, a wrong sign would be the same on both sides.
            let (base, one) = (ED25519_BASEPOINT_POINT, Scalar::ONE.to_bytes());
            let sum = curve.sum(&[(&point, one), (&decoded(curve, &base), one)]);
            assert!(equals(curve, &sum, &(expected + base)), "{encoding:?}");
        }
    }
}

/// These include 0, 1 and -1, and all values of y that are not canonical.
#[test]
fn encodings_around_zero_and_the_prime_are_decoded() {
    for (curve, low) in Curve::available().flat_map(|curve| (0..40).map(move |low| (curve, low))) {
        assert_decoding(
            curve,
            &from_fn::<_, 16, _>(|lane| {
                let mut bytes = [if lane % 2 == 0 { 0 } else { 0xff }; 32];
                bytes[0] ^= low;
                bytes[31] ^= if (lane + usize::from(low)) % 4 < 2 { 0 } else { 0x80 };
                bytes
            }),
        );
    }
}

proptest! {
    #[test]
    fn products_are_exact_and_keep_the_bounds(triples in prop::collection::vec((limbs(), limbs(), limbs()), 50)) {
        for (a, b, c) in triples {
            check_field(a, b, c);
        }
    }

    #[test]
    fn any_bytes_are_decoded_as_dalek_does(encodings in prop::collection::vec(any::<[u8; 32]>(), 0..28)) {
        Curve::available().for_each(|curve| assert_decoding(curve, &encodings));
    }

    #[test]
    fn any_sum_is_that_of_dalek(terms in prop::collection::vec((point(), factor()), 0..12)) {
        assert_sum(&terms);
    }
}

#[test]
fn each_width_of_the_processor_is_offered_and_the_widest_is_chosen() {
    use std::is_x86_feature_detected as has;
    let narrow = has!("avx2") && has!("fma");
    let widths = [(4, narrow), (8, narrow && has!("avx512f") && has!("avx512dq"))];
    let widths = widths.into_iter().filter_map(|(lanes, has)| has.then_some(lanes));
    assert!(Curve::available().map(Curve::lanes).eq(widths.clone()));
    assert_eq!(Curve::detect().map(Curve::lanes), widths.max());
}

#[test]
fn decoding_overwrites_as_many_points_as_the_shorter_slice_has() {
    // The curve has a point with y = 0, and none with y = 2.
    let (valid, invalid) = ([0; 32], core::array::from_fn(|i| if i == 0 { 2 } else { 0 }));
    for curve in Curve::available() {
        let [point, ..] = curve.decode(&[valid; Curve::AT_ONCE]);
        for (encodings, points) in (0..20).flat_map(|one| (0..20).map(move |other| (one, other))) {
            let mut decoded = [point; 20];
            curve.decode_each(&[invalid; 20][..encodings], &mut decoded[..points]);
            assert!(
                decoded.iter().enumerate().all(|(i, point)| point.is_none() == (i < encodings.min(points)))
            );
        }
    }
}
