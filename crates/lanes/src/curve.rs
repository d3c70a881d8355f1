//! Sums of multiples of points on the curve of Ed25519, as batches of signatures need them.
//!
//! The running time depends on all inputs, so this is only for verification, and never for secret keys.

mod avx2;
mod avx512;
mod buckets;
mod decoding;
mod field;
mod points;
#[cfg(test)]
mod tests;
mod total;

use core::{arch::x86_64::__m256d, fmt};

use self::{avx2::Points, field::LIMBS, total::Total};

cpufeatures::new!(has_fma, "avx2", "fma");
cpufeatures::new!(has_avx512, "avx512f", "avx512dq");

/// Proof that the processor has AVX2 and FMA, with which it computes on four points at once. With AVX-512, it computes on
/// eight.
#[derive(Clone, Copy, Debug)]
pub struct Curve {
    /// True only if the processor has AVX-512 F and DQ.
    is_wide: bool,
}

/// A decoded point.
#[derive(Clone, Copy)]
pub struct CurvePoint {
    y_plus_x: [f64; LIMBS],
    y_minus_x: [f64; LIMBS],
    xy_2d: [f64; LIMBS],
}

/// A sum of points. Each vector holds one limb of its extended coordinates X, Y, Z and T.
#[derive(Clone, Copy)]
pub struct CurveSum([__m256d; LIMBS]);

#[expect(
    unsafe_code,
    reason = "the called functions are compiled for processors with AVX2 and FMA, or AVX-512"
)]
impl Curve {
    /// Number of points that [`decode`](Self::decode) decodes at once.
    pub const AT_ONCE: usize = 8;

    /// Returns the widest arithmetic, or `None` if the processor lacks AVX2 or FMA.
    pub fn detect() -> Option<Self> {
        Self::available().last()
    }

    /// Returns each arithmetic that this processor supports, from the narrowest on, for tests and measurements.
    pub fn available() -> impl Iterator<Item = Self> {
        let widths =
            [false, true].into_iter().filter(|is_wide| has_fma::get() && (!is_wide || has_avx512::get()));
        widths.map(|is_wide| Self { is_wide })
    }

    /// Returns the number of lanes.
    pub const fn lanes(self) -> usize {
        if self.is_wide { avx512::WIDTH } else { avx2::WIDTH }
    }

    /// Decodes points (RFC 8032, section 5.1.3). An encoding without a point on the curve gives `None`.
    ///
    /// Encodings need not be canonical: y is taken modulo the prime, and the sign of x = 0 is ignored.
    pub fn decode(self, encodings: &[[u8; 32]; Self::AT_ONCE]) -> [Option<CurvePoint>; Self::AT_ONCE] {
        let mut points = [None; Self::AT_ONCE];
        self.decode_each(encodings, &mut points);
        points
    }

    /// Like [`decode`](Self::decode), for any number of points, and faster with AVX-512. If `encodings` and `points` differ
    /// in length, the shorter one counts.
    pub fn decode_each(self, encodings: &[[u8; 32]], points: &mut [Option<CurvePoint>]) {
        let at_once = 2 * self.lanes();
        for (encodings, points) in encodings.chunks(at_once).zip(points.chunks_mut(at_once)) {
            if self.is_wide && encodings.len() > 2 * avx2::WIDTH {
                // SAFETY: `is_wide` proves that the processor has AVX-512 F and DQ, besides AVX2 and FMA.
                unsafe { avx512::decode(encodings, points) }
            } else {
                // SAFETY: `self` proves that the processor has AVX2 and FMA.
                unsafe { avx2::decode(encodings, points) }
            }
        }
    }

    /// Returns the sum of the points, each multiplied by its factor in little-endian order. Factors below 2^128 take
    /// half the time of others.
    pub fn sum(self, terms: &[(&CurvePoint, [u8; 32])]) -> CurveSum {
        if self.is_wide {
            // SAFETY: `is_wide` proves that the processor has AVX-512 F and DQ, besides AVX2 and FMA.
            unsafe { avx512::sum(terms) }
        } else {
            // SAFETY: `self` proves that the processor has AVX2 and FMA.
            unsafe { avx2::sum(terms) }
        }
    }

    /// Returns `whole` minus `part`.
    pub fn difference(self, whole: &CurveSum, part: &CurveSum) -> CurveSum {
        // SAFETY: `self` proves that the processor has AVX2 and FMA.
        unsafe { Points::gather([whole; 4]).plus(&Points::gather([part; 4]).negated()).scatter()[0] }
    }

    /// Returns true if eight times the sum is the neutral element.
    pub fn is_small_order(self, sum: &CurveSum) -> bool {
        // SAFETY: `self` proves that the processor has AVX2 and FMA.
        unsafe { Points::gather([&Total::of(sum).doubled(3).to_sum(); 4]).are_neutral()[0] }
    }
}

impl fmt::Debug for CurvePoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CurvePoint(..)")
    }
}

impl fmt::Debug for CurveSum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CurveSum(..)")
    }
}
