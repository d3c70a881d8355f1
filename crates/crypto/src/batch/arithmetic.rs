//! Two implementations of the curve's arithmetic: `curve25519-dalek`, and a faster one in vector lanes.

use alloc::vec::Vec;

use curve25519_dalek::{EdwardsPoint, Scalar, edwards::CompressedEdwardsY, traits::VartimeMultiscalarMul};

/// The operations on points that a batch needs.
pub(crate) trait Arithmetic: Copy {
    type Point: Copy;
    type Sum;

    /// Returns the approximate time of a sum over some signatures, in tenths of a single check.
    fn cost(signatures: usize) -> usize;
    /// Returns each encoding's point, if the curve has one.
    fn decode(self, encodings: &[[u8; 32]]) -> Vec<Option<Self::Point>>;
    /// Converts points that are already decoded, given with their encodings.
    fn convert(self, points: &[([u8; 32], EdwardsPoint)]) -> Vec<Option<Self::Point>>;
    fn sum(self, terms: &[(&Self::Point, Scalar)]) -> Self::Sum;
    fn difference(self, whole: &Self::Sum, part: &Self::Sum) -> Self::Sum;
    fn is_small_order(self, sum: &Self::Sum) -> bool;
}

/// The arithmetic of `curve25519-dalek`, which runs everywhere.
#[derive(Clone, Copy)]
pub(crate) struct Dalek;

impl Arithmetic for Dalek {
    type Point = EdwardsPoint;
    type Sum = EdwardsPoint;

    fn cost(signatures: usize) -> usize {
        5 + 3 * signatures / 2
    }

    fn decode(self, encodings: &[[u8; 32]]) -> Vec<Option<EdwardsPoint>> {
        encodings.iter().map(|bytes| CompressedEdwardsY(*bytes).decompress()).collect()
    }

    fn convert(self, points: &[([u8; 32], EdwardsPoint)]) -> Vec<Option<EdwardsPoint>> {
        points.iter().map(|(_, point)| Some(*point)).collect()
    }

    fn sum(self, terms: &[(&EdwardsPoint, Scalar)]) -> EdwardsPoint {
        EdwardsPoint::vartime_multiscalar_mul(
            terms.iter().map(|term| &term.1),
            terms.iter().map(|term| term.0),
        )
    }

    fn difference(self, whole: &EdwardsPoint, part: &EdwardsPoint) -> EdwardsPoint {
        whole - part
    }

    fn is_small_order(self, sum: &EdwardsPoint) -> bool {
        sum.is_small_order()
    }
}

/// The arithmetic in vector lanes.
#[cfg(all(feature = "lanes", target_arch = "x86_64", target_feature = "sse2"))]
pub(crate) type Lanes = jurat_lanes::Curve;

/// Stands in for the arithmetic in vector lanes, which this build lacks.
#[cfg(not(all(feature = "lanes", target_arch = "x86_64", target_feature = "sse2")))]
pub(crate) type Lanes = Dalek;

/// Returns the arithmetic in vector lanes, if the processor has it.
#[cfg(all(feature = "lanes", target_arch = "x86_64", target_feature = "sse2"))]
pub(super) fn in_lanes() -> Option<Lanes> {
    Lanes::detect()
}

/// Returns `None`, because this build has no arithmetic in vector lanes.
#[cfg(not(all(feature = "lanes", target_arch = "x86_64", target_feature = "sse2")))]
pub(super) const fn in_lanes() -> Option<Lanes> {
    None
}

#[cfg(all(feature = "lanes", target_arch = "x86_64", target_feature = "sse2"))]
impl Arithmetic for jurat_lanes::Curve {
    type Point = jurat_lanes::CurvePoint;
    type Sum = jurat_lanes::CurveSum;

    fn cost(signatures: usize) -> usize {
        20 + 3 * signatures / 4
    }

    fn decode(self, encodings: &[[u8; 32]]) -> Vec<Option<Self::Point>> {
        let mut points = alloc::vec![None; encodings.len()];
        self.decode_each(encodings, &mut points);
        points
    }

    fn convert(self, points: &[([u8; 32], EdwardsPoint)]) -> Vec<Option<Self::Point>> {
        // The coordinates of an `EdwardsPoint` are private.
        Arithmetic::decode(self, &points.iter().map(|(bytes, _)| *bytes).collect::<Vec<_>>())
    }

    fn sum(self, terms: &[(&Self::Point, Scalar)]) -> Self::Sum {
        self.sum(&terms.iter().map(|(point, factor)| (*point, factor.to_bytes())).collect::<Vec<_>>())
    }

    fn difference(self, whole: &Self::Sum, part: &Self::Sum) -> Self::Sum {
        self.difference(whole, part)
    }

    fn is_small_order(self, sum: &Self::Sum) -> bool {
        self.is_small_order(sum)
    }
}
