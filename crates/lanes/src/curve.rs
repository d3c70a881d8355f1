//! Sums of multiples of points on the curve of Ed25519, as batches of signatures need them.
//!
//! The running time depends on all inputs, so this is only for verification, and never for secret keys.

mod buckets;
mod decoding;
mod field;
mod points;
#[cfg(test)]
mod tests;
mod total;

use core::{arch::x86_64::__m256d, fmt};

use self::{field::LIMBS, points::Points, total::Total};

cpufeatures::new!(has_fma, "avx2", "fma");

/// Proof that the processor has AVX2 and FMA, with which it computes on four points at once.
#[derive(Clone, Copy, Debug)]
pub struct Curve(());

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

#[expect(unsafe_code, reason = "the called functions are compiled for processors with AVX2 and FMA")]
impl Curve {
    /// Number of points that [`decode`](Self::decode) decodes at once.
    pub const AT_ONCE: usize = 8;

    /// Returns `None` if the processor lacks AVX2 or FMA.
    pub fn detect() -> Option<Self> {
        has_fma::get().then_some(Self(()))
    }

    /// Decodes points (RFC 8032, section 5.1.3). An encoding without a point on the curve gives `None`.
    ///
    /// Encodings need not be canonical: y is taken modulo the prime, and the sign of x = 0 is ignored.
    pub fn decode(self, encodings: &[[u8; 32]; Self::AT_ONCE]) -> [Option<CurvePoint>; Self::AT_ONCE] {
        // SAFETY: `self` proves that the processor has AVX2 and FMA.
        unsafe { decoding::decode(encodings) }
    }

    /// Returns the sum of the points, each multiplied by its factor in little-endian order. Factors below 2^128 take
    /// half the time of others.
    pub fn sum(self, terms: &[(&CurvePoint, [u8; 32])]) -> CurveSum {
        // SAFETY: `self` proves that the processor has AVX2 and FMA.
        unsafe { buckets::sum(terms) }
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
