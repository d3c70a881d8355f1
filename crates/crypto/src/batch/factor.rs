//! Sums of products of scalars, which are reduced only once.

use curve25519_dalek::Scalar;

/// A sum of products of 128 and 256 bits, in columns of 64 bits. A product adds less than 2^66 to a column, so nothing
/// overflows with as many products as fit in memory.
#[derive(Clone, Copy, Default)]
pub(super) struct Factor([u128; 6]);

impl Factor {
    /// Adds the product of two little-endian numbers.
    pub(super) fn add(&mut self, weight: &[u8; 16], scalar: &[u8; 32]) {
        let word = |bytes: &[u8; 8]| u128::from(u64::from_le_bytes(*bytes));
        for (i, a) in weight.as_chunks().0.iter().map(word).enumerate() {
            for (j, b) in scalar.as_chunks().0.iter().map(word).enumerate() {
                self.0[i + j] += (a * b) & u128::from(u64::MAX);
                self.0[i + j + 1] += (a * b) >> 64;
            }
        }
    }

    /// Returns the sum modulo the order of the base point.
    pub(super) fn reduced(self) -> Scalar {
        let (mut bytes, mut carry) = ([0; 64], 0);
        for (place, word) in bytes.as_chunks_mut::<8>().0.iter_mut().enumerate() {
            carry += self.0.get(place).unwrap_or(&0);
            word.copy_from_slice(&carry.to_le_bytes()[..8]);
            carry >>= 64;
        }
        Scalar::from_bytes_mod_order_wide(&bytes)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_sum_is_that_of_reduced_products(
            products in prop::collection::vec(prop_oneof![any::<([u8; 16], [u8; 32])>(), Just(([255; 16], [255; 32]))], 0..40),
        ) {
            let (mut factor, mut expected) = (Factor::default(), Scalar::ZERO);
            for (weight, scalar) in products {
                factor.add(&weight, &scalar);
                expected += Scalar::from(u128::from_le_bytes(weight)) * Scalar::from_bytes_mod_order(scalar);
            }
            prop_assert_eq!(factor.reduced(), expected);
        }
    }
}
