//! Sums of products of scalars, which are reduced only once.

use curve25519_dalek::Scalar;

/// 2^448 modulo the order of the base point, from the lowest word to the highest.
const WORD_7: [u64; 4] =
    [0x79da_f520_a00a_cb65, 0xe24b_abbe_38d1_d7a9, 0xb399_411b_7c30_9a3d, 0x0ed9_ce5a_30a2_c131];

/// A sum of products of 128 and up to 512 bits, in columns of 64 bits. A product adds less than 2^66 to a column, so
/// nothing overflows with as many products as fit in memory.
#[derive(Clone, Copy, Default)]
pub(super) struct Factor([u128; 11]);

impl Factor {
    /// Adds the product of two little-endian numbers.
    pub(super) fn add<const BYTES: usize>(&mut self, weight: &[u8; 16], number: &[u8; BYTES]) {
        const { assert!(BYTES.is_multiple_of(8) && BYTES <= 64) };
        for (i, a) in weight.as_chunks().0.iter().enumerate() {
            for (j, b) in number.as_chunks().0.iter().enumerate() {
                self.add_at(i + j, u64::from_le_bytes(*a), u64::from_le_bytes(*b));
            }
        }
    }

    #[inline]
    fn add_at(&mut self, column: usize, a: u64, b: u64) {
        let product = u128::from(a) * u128::from(b);
        self.0[column] += product & u128::from(u64::MAX);
        self.0[column + 1] += product >> 64;
    }

    /// Returns the sum modulo the order of the base point.
    pub(super) fn reduced(self) -> Scalar {
        // The reduction accepts 512 bits. The highest four words times `WORD_7` are below 2^509, and the others below 2^448.
        let (words, mut folded) = (self.words(), Self::default());
        folded.0[..7].copy_from_slice(&words.map(u128::from)[..7]);
        for (i, a) in words[7..].iter().enumerate() {
            for (j, b) in WORD_7.iter().enumerate() {
                folded.add_at(i + j, *a, *b);
            }
        }
        let mut bytes = [0; 64];
        bytes.copy_from_slice(folded.words().map(u64::to_le_bytes)[..8].as_flattened());
        Scalar::from_bytes_mod_order_wide(&bytes)
    }

    /// Returns the sum in words, from the lowest to the highest.
    #[expect(clippy::cast_possible_truncation, reason = "the upper half is carried")]
    fn words(self) -> [u64; 11] {
        let mut sum = 0;
        self.0.map(|column| {
            sum = (sum >> 64) + column;
            sum as u64
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_largest_columns_are_reduced() {
        let mut columns = [u128::MAX >> 1; 11];
        columns[10] = 0;
        let base = Scalar::from(1_u128 << 64);
        let expected =
            columns.iter().rev().fold(Scalar::ZERO, |sum, column| sum * base + Scalar::from(*column));
        assert_eq!(Factor(columns).reduced(), expected);
    }

    proptest! {
        #[test]
        fn the_sum_is_that_of_reduced_products(
            products in prop::collection::vec(prop_oneof![any::<([u8; 16], [u8; 64])>(), Just(([255; 16], [255; 64]))], 0..40),
        ) {
            let (mut factor, mut expected) = (Factor::default(), Scalar::ZERO);
            for (weight, scalar) in products {
                factor.add(&weight, &scalar);
                expected += Scalar::from(u128::from_le_bytes(weight)) * Scalar::from_bytes_mod_order_wide(&scalar);
            }
            prop_assert_eq!(factor.reduced(), expected);
        }
    }
}
