//! Estimates of the difference between two sets, for sending about as many symbols as it takes.
//!
//! An estimate that is too low costs another question, one that is too high some symbols. Nothing else depends
//! on it, so the two sides only have to agree on the sketch.

use alloc::boxed::Box;

use super::symbol::Symbol;

/// Size of a sketch, in bytes.
pub(super) const SKETCH_BYTES: usize = 256;

/// Counters for estimating the difference between two sets. Each item adds one to one of them, or subtracts one
/// from it. Common items cancel out, and the expected sum of the squares of the rest is the size of the
/// difference ("Finding Frequent Items in Data Streams", Charikar, Chen and Farach-Colton, 2002). With 256
/// counters the error is about a tenth, for differences of up to a million.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Sketch(Box<[u8; SKETCH_BYTES]>);

impl Sketch {
    pub(super) fn of(ids: impl Iterator<Item = u64>) -> Self {
        let mut counters = Box::new([0_u8; SKETCH_BYTES]);
        for id in ids {
            let [counter, sign, ..] = id.to_le_bytes();
            let counter = &mut counters[usize::from(counter)];
            *counter = if sign % 2 == 0 { counter.wrapping_add(1) } else { counter.wrapping_sub(1) };
        }
        Self(counters)
    }

    /// Estimates the number of items by which the sets of two sketches differ.
    pub(super) fn difference(&self, other: &Self) -> u32 {
        let pairs = self.0.iter().zip(&*other.0);
        pairs
            .map(|(one, other)| u32::from(one.wrapping_sub(*other).cast_signed().unsigned_abs()).pow(2))
            .sum()
    }

    pub(super) fn bytes(&self) -> &[u8; SKETCH_BYTES] {
        &self.0
    }

    pub(super) fn from_bytes(bytes: [u8; SKETCH_BYTES]) -> Self {
        Self(Box::new(bytes))
    }
}

/// Estimates the number of items in symbols from which none was removed. Also returns the number of zero
/// symbols, on which the estimate is based.
pub(super) fn items_in(symbols: &[Symbol]) -> (u32, u64) {
    // A sample of many symbols is as good as all of them.
    let stride = symbols.len().div_ceil(1 << 12).max(1);
    let sampled = || (0_u64..).zip(symbols).step_by(stride);
    let zeros = sampled().filter(|(_, symbol)| symbol.is_zero()).count() as u64;
    // An item leaves symbol i zero with probability 1 - 2 / (i + 2).
    let expected = |count| sampled().map(|(place, _)| power(place * ONE / (place + 2), count)).sum::<u64>();
    let bound = 4 * symbols.len() as u64 + 16;
    (u32::try_from(least(bound, |count| expected(count) <= zeros * ONE)).unwrap_or(u32::MAX), zeros)
}

/// 1, as a number with 32 fractional bits.
const ONE: u64 = 1 << 32;

/// Raises a fraction of at most 1 to a power.
fn power(mut base: u64, mut exponent: u64) -> u64 {
    let mut product = ONE;
    while exponent > 0 {
        if exponent % 2 == 1 {
            product = (product * base) >> 32;
        }
        base = if base == ONE { ONE } else { (base * base) >> 32 };
        exponent /= 2;
    }
    product
}

/// Returns the least number below `bound` from which `holds` is true, or `bound`.
fn least(bound: u64, holds: impl Fn(u64) -> bool) -> u64 {
    let (mut low, mut high) = (0, bound);
    while low < high {
        let middle = u64::midpoint(low, high);
        if holds(middle) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    low
}

#[cfg(test)]
mod tests {
    use super::{super::symbol::mix, *};

    /// The ids are fixed, so the result is always the same.
    #[test]
    fn a_sketch_tells_a_difference_of_any_size_within_a_third() {
        for apart in [0_u64, 1, 30, 1_000, 50_000] {
            let sketch = |ids: core::ops::Range<u64>| Sketch::of(ids.map(|id| mix(id + 1)));
            let (ours, theirs) = (sketch(0..90_000), sketch(apart / 2..90_000 + apart - apart / 2));
            let guess = u64::from(ours.difference(&theirs));
            assert!(guess.abs_diff(apart) <= apart / 3, "{guess} for {apart}");
        }
    }
}
