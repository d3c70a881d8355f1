//! A sum of many multiples by Pippenger's method.
//!
//! Each factor is written in signed digits. For one place of all factors, the points are sorted into buckets by their
//! digit, and each bucket is multiplied once. Each lane works on one of four neighbouring places.

use core::array::from_fn;

use super::{CurvePoint, CurveSum, field::Choice, points::Points, total::Total};

/// Maximum number of bits in a digit. Its buckets take 41 KiB of the stack, and further ones pay only from a
/// thousand points on.
const MAX_WIDTH: usize = 7;
/// A bucket for each size of a digit in each lane. Nothing reads those for 0.
type Buckets = [[CurveSum; 4]; (1 << (MAX_WIDTH - 1)) + 1];

/// The upper and the lower part of the factors, each as the number of its first bit and a quarter of its length. The lower
/// part has 132 bits, because the signed digits of a factor below 2^128 need 129.
const PARTS: [(usize, usize); 2] = [(132, 32), (0, 33)];

#[target_feature(enable = "avx2,fma")]
pub(super) fn sum(terms: &[(&CurvePoint, [u8; 32])]) -> CurveSum {
    #[expect(clippy::large_stack_arrays, reason = "this crate has no heap")]
    let mut buckets: Buckets = [Points::neutral().scatter(); _];
    let long = terms.iter().filter(|(_, factor)| factor[16..] != [0; 16]).count();
    let mut total = Total::neutral();
    for ((first, quarter), count) in
        PARTS.into_iter().zip([long, terms.len()]).filter(|(_, count)| *count > 0)
    {
        let (mut left, passes) = (quarter, passes(quarter, count));
        for passes_left in (1..=passes).rev() {
            let width = left / passes_left;
            left -= width;
            let places = four_places(terms, first + 4 * left, width, &mut buckets);
            for place in places.addends().iter().rev() {
                total = total.doubled(width).plus(place);
            }
        }
    }
    total.to_sum()
}

/// Returns the cheapest number of digits for some bits of `count` factors. A point takes 7 multiplications for each
/// digit, and a bucket 18.
fn passes(bits: usize, count: usize) -> usize {
    let cost = |passes: &usize| {
        let (width, wider) = (bits / passes, bits % passes);
        7 * count * passes + ((9 * (passes + wider)) << width)
    };
    (bits.div_ceil(MAX_WIDTH)..=bits / 2).min_by_key(cost).unwrap_or(bits)
}

/// Returns the sum of all points times their digits, for four places from the bit `first` on.
#[target_feature(enable = "avx2,fma")]
fn four_places(
    terms: &[(&CurvePoint, [u8; 32])],
    first: usize,
    width: usize,
    buckets: &mut Buckets,
) -> Points {
    let buckets = &mut buckets[..=1 << (width - 1)];
    buckets.fill(Points::neutral().scatter());
    for (point, factor) in terms {
        let digits = digits(factor, first, width);
        if digits != [0; 4] {
            let sizes = digits.map(isize::unsigned_abs);
            let before = Points::gather(from_fn(|lane| &buckets[sizes[lane]][lane]));
            let after = before.plus_or_minus(point, Choice::of(digits.map(isize::is_negative)));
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

/// Returns four digits of a factor, from the bit `first` on. The highest bit of each counts as negative, and is made up
/// for in the next digit (Booth's recoding), so a digit's size is at most 2^(width - 1).
fn digits(factor: &[u8; 32], first: usize, width: usize) -> [isize; 4] {
    let word =
        |i: usize| factor.as_chunks().0.get(i).map_or(0, |bytes| u128::from(u64::from_le_bytes(*bytes)));
    let from = |bit: usize| (word(bit / 64) | word(bit / 64 + 1) << 64) >> (bit % 64);
    // Four digits and the bit below them have at most 29 bits.
    let bits = first.checked_sub(1).map_or_else(|| from(0) << 1, from) as isize;
    from_fn(|place| {
        let bits = bits >> (place * width);
        (bits >> 1 & ((1 << width) - 1)) + (bits & 1) - (bits & (1 << width))
    })
}
