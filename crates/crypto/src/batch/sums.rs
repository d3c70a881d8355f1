//! Randomly weighted sums of a batch's equations, and the search for those that spoil them.

use alloc::vec::Vec;

use curve25519_dalek::{
    EdwardsPoint, Scalar,
    constants::{ED25519_BASEPOINT_COMPRESSED, ED25519_BASEPOINT_POINT},
};

use super::{SignatureBatch, arithmetic::Arithmetic, factor::Factor};

/// A batch with its points decoded.
pub(super) struct Sums<'a, A: Arithmetic> {
    arithmetic: A,
    batch: &'a SignatureBatch,
    weights: &'a [[u8; 16]],
    /// The number and R of each signature that is well formed.
    nonces: Vec<(usize, A::Point)>,
    /// Numbers of the other signatures.
    malformed: Vec<usize>,
    /// The batch's keys, followed by the base point.
    keys: Vec<A::Point>,
}

impl<'a, A: Arithmetic> Sums<'a, A> {
    /// Decodes a batch. Returns `None` if a key can't be decoded, which only a defect in the arithmetic could cause.
    pub(super) fn of(arithmetic: A, batch: &'a SignatureBatch, weights: &'a [[u8; 16]]) -> Option<Self> {
        let keys = arithmetic.convert(&keys_and_base(batch)).into_iter().collect::<Option<_>>()?;
        let signature = |number: &usize| &batch.equations[*number].0.signature;
        let (canonical, mut malformed): (Vec<_>, Vec<_>) =
            (0..batch.equations.len()).partition(|number| signature(number).is_canonical());
        let encodings: Vec<_> = canonical.iter().map(|number| signature(number).r).collect();
        let mut nonces = Vec::with_capacity(encodings.len());
        for (number, point) in canonical.into_iter().zip(arithmetic.decode(&encodings)) {
            match point {
                Some(point) => nonces.push((number, point)),
                None => malformed.push(number),
            }
        }
        Some(Self { arithmetic, batch, weights, nonces, malformed, keys })
    }

    /// Returns true if all signatures are well formed, and their sum holds.
    pub(super) fn hold(self) -> bool {
        self.malformed.is_empty() && self.arithmetic.is_small_order(&self.sum(&self.nonces))
    }

    /// Returns the numbers of the signatures that are in no sum that holds. Sums that fail are halved.
    pub(super) fn suspects(self) -> Vec<usize> {
        let mut suspects = self.malformed.clone();
        let all = (!self.nonces.is_empty()).then(|| (&self.nonces[..], self.sum(&self.nonces)));
        // Halving is wasted if most signatures are invalid, so it may take only three tenths of their single checks.
        let (mut parts, mut budget) = (Vec::from_iter(all), 3 * self.nonces.len());
        while let Some((part, sum)) = parts.pop() {
            if self.arithmetic.is_small_order(&sum) {
                continue;
            }
            let (first, second) = part.split_at(part.len() / 2);
            if part.len() > 4
                && let Some(left) = budget.checked_sub(A::cost(first.len()))
            {
                budget = left;
                let of_first = self.sum(first);
                let of_second = self.arithmetic.difference(&sum, &of_first);
                parts.extend([(first, of_first), (second, of_second)]);
            } else {
                suspects.extend(part.iter().map(|(number, _)| number));
            }
        }
        suspects.sort_unstable();
        suspects
    }

    /// Returns the sum of z (R + k A - S B) over some equations, where z is the equation's weight. It has small order
    /// if all hold; otherwise at most one of the 2^128 weights of an invalid one makes it so.
    fn sum(&self, part: &[(usize, A::Point)]) -> A::Sum {
        let (mut of_keys, mut of_base) = (alloc::vec![None; self.batch.keys.len()], Factor::default());
        let mut terms = Vec::with_capacity(part.len() + part.len().min(of_keys.len()) + 1);
        for (number, nonce) in part {
            let ((equation, key), weight) = (&self.batch.equations[*number], &self.weights[*number]);
            of_base.add(weight, &equation.signature.s);
            of_keys[*key].get_or_insert_with(Factor::default).add(weight, &equation.k);
            terms.push((nonce, Scalar::from(u128::from_le_bytes(*weight))));
        }
        let factors = of_keys.into_iter().map(|factor| factor.map(Factor::reduced));
        let factors = factors.chain([Some(-of_base.reduced())]);
        terms.extend(self.keys.iter().zip(factors).filter_map(|(key, factor)| Some((key, factor?))));
        self.arithmetic.sum(&terms)
    }
}

/// Returns a batch's keys and then the base point, each with its encoding.
fn keys_and_base(batch: &SignatureBatch) -> Vec<([u8; 32], EdwardsPoint)> {
    let base = (ED25519_BASEPOINT_COMPRESSED.0, ED25519_BASEPOINT_POINT);
    batch.keys.values().map(|key| (*key.as_bytes(), key.point)).chain([base]).collect()
}
