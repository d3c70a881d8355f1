//! The guard on the arithmetic in vector lanes. Nothing checks a signature again once that arithmetic has accepted
//! it, so a node tests it on its own processor first, and its operator can turn it off.

use alloc::vec::Vec;
use core::sync::atomic::{AtomicBool, Ordering::Relaxed};

use super::{
    SignatureBatch,
    arithmetic::{Arithmetic, in_lanes},
    sums::Sums,
};
use crate::SigningKey;
use rand_core::CryptoRng;

/// Sizes of the tested batches. A sum chooses its method by the number of terms.
const SIZES: [usize; 4] = [4, 21, 130, 600];

/// True once the arithmetic was turned off. It applies to the whole process, as a defect of the processor would.
static IS_OFF: AtomicBool = AtomicBool::new(false);

/// Leaves all curve arithmetic of this process to `curve25519-dalek`.
pub fn turn_off_vector_arithmetic() {
    IS_OFF.store(true, Relaxed);
}

pub(super) fn is_on() -> bool {
    !IS_OFF.load(Relaxed)
}

/// Tests the arithmetic in vector lanes, and turns it off if it fails. Returns `None` if it is not in use.
pub fn test_vector_arithmetic(rng: impl CryptoRng) -> Option<bool> {
    let has_passed = passes(in_lanes().filter(|_| is_on())?, rng);
    if !has_passed {
        turn_off_vector_arithmetic();
    }
    Some(has_passed)
}

/// Returns true if valid batches hold and forgeries are suspected.
fn passes(arithmetic: impl Arithmetic, mut rng: impl CryptoRng) -> bool {
    let sign = |number: u8| {
        let key = SigningKey::from_seed(&[number % 5; 32]);
        (key.verifying_key(), [number], key.sign(&[number]))
    };
    let signed: Vec<_> = (0..37).map(sign).collect();

    let mut trials =
        SIZES.into_iter().flat_map(|size| [None, Some(0), Some(size - 1)].map(|forged| (size, forged)));
    trials.all(|(size, forged)| {
        let mut batch = SignatureBatch::new();
        for (number, (key, message, signature)) in signed.iter().cycle().take(size).enumerate() {
            batch.push(key, if forged == Some(number) { b"forged" } else { message }, signature);
        }
        batch.hash();
        let weights = batch.weights(&mut rng);

        let suspects = Sums::of(arithmetic, &batch, &weights).map(Sums::suspects);
        suspects
            .is_some_and(|suspects| forged.map_or(suspects.is_empty(), |forged| suspects.contains(&forged)))
    })
}

#[cfg(test)]
mod tests {
    use curve25519_dalek::{EdwardsPoint, Scalar};

    use super::{super::Dalek, *};

    /// An arithmetic with a planted defect: sums of more than this many terms always hold.
    #[derive(Clone, Copy)]
    struct BlindAbove(usize);

    impl Arithmetic for BlindAbove {
        type Point = EdwardsPoint;
        type Sum = EdwardsPoint;

        fn cost(signatures: usize) -> usize {
            Dalek::cost(signatures)
        }

        fn decode(self, encodings: &[[u8; 32]]) -> Vec<Option<EdwardsPoint>> {
            Dalek.decode(encodings)
        }

        fn convert(self, points: &[([u8; 32], EdwardsPoint)]) -> Vec<Option<EdwardsPoint>> {
            Dalek.convert(points)
        }

        fn sum(self, terms: &[(&EdwardsPoint, Scalar)]) -> EdwardsPoint {
            Dalek.sum(if terms.len() > self.0 { &[] } else { terms })
        }

        fn difference(self, whole: &EdwardsPoint, part: &EdwardsPoint) -> EdwardsPoint {
            whole - part
        }

        fn is_small_order(self, sum: &EdwardsPoint) -> bool {
            sum.is_small_order()
        }
    }

    #[test]
    fn a_defect_in_large_sums_is_noticed() {
        assert!(passes(BlindAbove(usize::MAX), rand::rng()));
        assert!(!passes(BlindAbove(512), rand::rng()));
        assert_eq!(test_vector_arithmetic(rand::rng()), in_lanes().map(|_| true));
    }
}
