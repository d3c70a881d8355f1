//! A sum of many multiples by Pippenger's method.
//!
//! Each factor is written in signed digits. For one place of all factors, the points are sorted into buckets by their
//! digit, and each bucket is multiplied once. The lanes work on neighbouring places.

use core::array::from_fn;

/// Maximum number of bits in a digit. The buckets take about 40 KiB of the stack, and further ones pay only from a
/// thousand points on.
pub(super) const MAX_DIGIT: usize = 7;
const _: () = assert!(MAX_DIGIT < 8, "a digit must fit into an `i8`, and eight of them into 63 bits");

/// Returns the upper and the lower part of the factors, each as its first bit and its length divided by `lanes`.
/// Signed digits need one more bit: 129 for a factor below 2^128, and 257 for any.
pub(super) const fn parts(lanes: usize) -> [(usize, usize); 2] {
    let lower = 129_usize.div_ceil(lanes);
    [(lower * lanes, (257 - lower * lanes).div_ceil(lanes)), (0, lower)]
}

/// Returns the largest number of bits that a digit has with this many lanes. The lower part is the longer one.
pub(super) const fn widest_digit(lanes: usize) -> usize {
    let [_, (_, share)] = parts(lanes);
    share.div_ceil(share.div_ceil(MAX_DIGIT))
}

/// Defines `sum` with the `Points` of the caller.
macro_rules! define_buckets {
    ($features:literal) => {
        use super::{
            buckets::{digits, parts, passes, widest_digit},
            total::Total,
        };

        /// A bucket for each size of a digit in each lane. Nothing reads those for 0.
        type Buckets = [[CurveSum; WIDTH]; (1 << (widest_digit(WIDTH) - 1)) + 1];

        #[target_feature(enable = $features)]
        pub(super) fn sum(terms: &[(&CurvePoint, [u8; 32])]) -> CurveSum {
            #[expect(clippy::large_stack_arrays, reason = "this crate has no heap")]
            let mut buckets: Buckets = [Points::neutral().scatter(); _];
            let long = terms.iter().filter(|(_, factor)| factor[16..] != [0; 16]).count();
            let mut total = Total::neutral();
            for ((first, share), count) in
                parts(WIDTH).into_iter().zip([long, terms.len()]).filter(|(_, count)| *count > 0)
            {
                let (mut left, passes) = (share, passes(share, count));
                for passes_left in (1..=passes).rev() {
                    let width = left / passes_left;
                    left -= width;
                    let places = places(terms, first + WIDTH * left, width, &mut buckets);
                    for place in places.addends().iter().rev() {
                        total = total.doubled(width).plus(place);
                    }
                }
            }
            total.to_sum()
        }

        /// Returns the sum of all points times their digits, for a place in each lane from the bit `first` on.
        #[target_feature(enable = $features)]
        fn places(
            terms: &[(&CurvePoint, [u8; 32])],
            first: usize,
            width: usize,
            buckets: &mut Buckets,
        ) -> Points {
            let buckets = &mut buckets[..=1 << (width - 1)];
            buckets.fill(Points::neutral().scatter());
            for (point, factor) in terms {
                let digits = digits(factor, first, width);
                if digits != [0; WIDTH] {
                    let sizes = digits.map(|digit| usize::from(digit.unsigned_abs()));
                    let before = Points::gather(from_fn(|lane| &buckets[sizes[lane]][lane]));
                    let after = before.plus_or_minus(point, Choice::of(digits.map(i8::is_negative)));
                    for (lane, sum) in after.scatter().into_iter().enumerate() {
                        buckets[sizes[lane]][lane] = sum;
                    }
                }
            }
            // The bucket for the digit d is a part of d running sums.
            let mut running = Points::gather(buckets[buckets.len() - 1].each_ref());
            let mut total = running;
            for bucket in buckets[1..buckets.len() - 1].iter().rev() {
                running = running.plus(&Points::gather(bucket.each_ref()));
                total = total.plus(&running);
            }
            total
        }
    };
}
pub(super) use define_buckets;

/// Returns the cheapest number of digits for some bits of `count` factors. A point takes 7 multiplications for each
/// digit, and a bucket 18.
pub(super) fn passes(bits: usize, count: usize) -> usize {
    let cost = |passes: &usize| {
        let (width, wider) = (bits / passes, bits % passes);
        7 * count * passes + ((9 * (passes + wider)) << width)
    };
    (bits.div_ceil(MAX_DIGIT)..=bits / 2).min_by_key(cost).unwrap_or(bits)
}

/// Returns a digit of a factor for each lane, from the bit `first` on. The highest bit of each counts as negative, and is
/// made up for in the next digit (Booth's recoding), so a digit's size is at most 2^(width - 1).
#[inline]
#[expect(
    clippy::cast_possible_truncation,
    reason = "eight digits and the bit below them have at most 57 bits"
)]
pub(super) fn digits<const LANES: usize>(factor: &[u8; 32], first: usize, width: usize) -> [i8; LANES] {
    let word =
        |i: usize| factor.as_chunks().0.get(i).map_or(0, |bytes| u128::from(u64::from_le_bytes(*bytes)));
    let from = |bit: usize| (word(bit / 64) | word(bit / 64 + 1) << 64) >> (bit % 64);
    let bits = first.checked_sub(1).map_or_else(|| from(0) << 1, from) as i64;
    from_fn(|place| {
        let bits = bits >> (place * width);
        ((bits >> 1 & ((1 << width) - 1)) + (bits & 1) - (bits & (1 << width))) as i8
    })
}
