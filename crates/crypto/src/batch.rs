//! Batch verification of signatures, with exactly the verdicts of single verification.

mod challenges;

use alloc::{collections::BTreeMap, vec::Vec};
use core::{fmt, ops::Range};

use curve25519_dalek::{
    EdwardsPoint, Scalar, constants::ED25519_BASEPOINT_POINT, traits::VartimeMultiscalarMul,
};
use rand_core::CryptoRng;

use self::challenges::Challenges;
use crate::{Digest, Signature, VerifyError, VerifyingKey, ed25519::Equation};

/// Signatures to verify together, which costs about half as much as single verification from a few dozen
/// signatures on.
///
/// The verdicts never contradict those of single verification, because both use the cofactored equation.
#[derive(Default)]
pub struct SignatureBatch {
    /// Distinct keys. All signatures by one key share a single multiplication by it.
    keys: Vec<EdwardsPoint>,
    /// Position of each key in `keys`. As a `Digest`, its bytes are compared faster.
    positions: BTreeMap<Digest, usize>,
    /// Equations, each with the position of its key.
    equations: Vec<(Equation, usize)>,
    /// Numbers of the signatures that have no equation, because they are malformed.
    malformed: Vec<usize>,
    /// The last few signatures, which have neither an equation nor a verdict yet.
    unhashed: Challenges,
    len: usize,
}

impl SignatureBatch {
    /// Creates an empty batch.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an empty batch with room for a number of signatures.
    #[must_use]
    pub fn with_capacity(signatures: usize) -> Self {
        Self { equations: Vec::with_capacity(signatures), ..Self::default() }
    }

    /// Adds a signature. Only the last few messages are stored.
    pub fn push(&mut self, key: &VerifyingKey, message: &[u8], signature: &Signature) {
        self.len += 1;
        let position = *self.positions.entry(Digest::from_bytes(*key.as_bytes())).or_insert_with(|| {
            self.keys.push(key.point);
            self.keys.len() - 1
        });
        self.unhashed.push(key, message, signature, position);
        if self.unhashed.is_full() {
            self.hash();
        }
    }

    /// Makes the equations of the signatures that have none yet.
    fn hash(&mut self) {
        self.unhashed.drain(|signature, hash, position| match Equation::with_hash(signature, hash) {
            Ok(equation) => self.equations.push((equation, position)),
            Err(VerifyError) => self.malformed.push(self.equations.len() + self.malformed.len()),
        });
    }

    /// Returns the number of signatures added.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.len
    }

    /// Returns true if no signature was added.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Verifies all signatures. An empty batch is valid.
    ///
    /// `rng` draws the random weights. It must be cryptographic and seeded from the operating system: anybody
    /// who can predict the weights could make invalid signatures cancel each other out.
    pub fn verify(self, rng: impl CryptoRng) -> Result<(), VerifyError> {
        let weights = self.weights(rng);
        self.verify_weighted(&weights)
    }

    /// Like [`verify`](Self::verify), but returns the numbers of the invalid signatures in ascending order. The first
    /// signature has number 0. Finding a few takes about as long as verifying the batch.
    pub fn find_invalid(self, rng: impl CryptoRng) -> Vec<usize> {
        let weights = self.weights(rng);
        self.find_weighted(&weights)
    }

    fn weights(&self, mut rng: impl CryptoRng) -> Vec<[u8; 16]> {
        let mut weights = alloc::vec![[0; 16]; self.len];
        rng.fill_bytes(weights.as_flattened_mut());
        weights
    }

    fn verify_weighted(mut self, weights: &[[u8; 16]]) -> Result<(), VerifyError> {
        self.hash();
        match self.equations.as_slice() {
            _ if !self.malformed.is_empty() => Err(VerifyError),
            [] => Ok(()),
            [(only, key)] => only.check(&self.keys[*key]),
            _ => self.sum(0..self.equations.len(), weights).is_small_order().then_some(()).ok_or(VerifyError),
        }
    }

    fn find_weighted(mut self, weights: &[[u8; 16]]) -> Vec<usize> {
        self.hash();
        let numbers: Vec<usize> =
            (0..self.len).filter(|number| self.malformed.binary_search(number).is_err()).collect();
        let fails = |at: &usize| self.equations[*at].0.check(&self.keys[self.equations[*at].1]).is_err();
        let (mut invalid, all) = (self.malformed.clone(), 0..self.equations.len());
        let mut parts = Vec::from([(all.clone(), (all.len() > 1).then(|| self.sum(all, weights)))]);
        // Halving is slower than single checks if most signatures are invalid, so it is limited.
        let mut budget = 2 * weights.len();
        while let Some((part, sum)) = parts.pop() {
            match sum {
                Some(sum) if sum.is_small_order() => {}
                Some(sum) if part.len() > 4 && budget >= part.len() / 2 => {
                    let middle = part.start + part.len() / 2;
                    let first = self.sum(part.start..middle, weights);
                    budget -= part.len() / 2;
                    parts.extend([(part.start..middle, Some(first)), (middle..part.end, Some(sum - first))]);
                }
                _ => invalid.extend(part.filter(fails).map(|at| numbers[at])),
            }
        }
        invalid.sort_unstable();
        invalid
    }

    /// Returns the sum of z (R + k A - S B) over some equations, where z is the equation's weight. It has small order
    /// if all hold; otherwise at most one of the 2^128 weights of an invalid one makes it so.
    fn sum(&self, part: Range<usize>, weights: &[[u8; 16]]) -> EdwardsPoint {
        let (mut of_keys, mut of_base) = (alloc::vec![None; self.keys.len()], Scalar::ZERO);
        let mut terms = Vec::with_capacity(2 * part.len() + 1);
        for ((Equation { r, s, k }, key), weight) in self.equations[part.clone()].iter().zip(&weights[part]) {
            let weight = Scalar::from(u128::from_le_bytes(*weight));
            of_base -= weight * s;
            *of_keys[*key].get_or_insert(Scalar::ZERO) += weight * k;
            terms.push((weight, r));
        }
        terms.extend(of_keys.into_iter().zip(&self.keys).filter_map(|(factor, key)| Some((factor?, key))));
        terms.push((of_base, &ED25519_BASEPOINT_POINT));
        EdwardsPoint::vartime_multiscalar_mul(
            terms.iter().map(|term| &term.0),
            terms.iter().map(|term| term.1),
        )
    }
}

/// Checks a few signatures together, where there is no source of entropy. Six cost as much as three checked singly.
///
/// The weights are drawn from all keys, messages and signatures: a change in any of them changes every weight, so bad
/// signatures can't be chosen to cancel out.
pub fn verify_together(signed: &[(VerifyingKey, Vec<u8>, Signature)]) -> Result<(), VerifyError> {
    let mut batch = SignatureBatch::new();
    let mut seed = Digest::of(b"weights of a batch");
    for (key, message, signature) in signed {
        batch.push(key, message, signature);
        let message = Digest::of(message);
        seed =
            Digest::of_parts(&[seed.as_bytes(), key.as_bytes(), message.as_bytes(), &signature.to_bytes()]);
    }
    let weight = |number: u64| {
        let digest = Digest::of_parts(&[seed.as_bytes(), &number.to_be_bytes()]);
        core::array::from_fn(|i| digest.as_bytes()[i])
    };
    batch.verify_weighted(&(0..signed.len() as u64).map(weight).collect::<Vec<_>>())
}

impl fmt::Debug for SignatureBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SignatureBatch({} signatures)", self.len)
    }
}

#[cfg(test)]
mod tests {
    use curve25519_dalek::{constants::EIGHT_TORSION, edwards::EdwardsPoint, scalar::Scalar};
    use proptest::prelude::*;
    use rand::{SeedableRng, rngs::StdRng};

    use super::*;
    use crate::SigningKey;

    fn signed(count: u8) -> Vec<(VerifyingKey, Vec<u8>, Signature)> {
        (0..count)
            .map(|i| {
                let key = SigningKey::from_seed(&[i / 2; 32]);
                let message = vec![i; usize::from(i)];
                let signature = key.sign(&message);
                (key.verifying_key(), message, signature)
            })
            .collect()
    }

    fn verify(items: &[(VerifyingKey, Vec<u8>, Signature)]) -> Result<(), VerifyError> {
        let mut batch = SignatureBatch::new();
        for (key, message, signature) in items {
            batch.push(key, message, signature);
        }
        assert_eq!(batch.len(), items.len());
        let verdict = batch.verify(StdRng::from_seed([3; 32]));
        assert_eq!(verify_together(items), verdict);
        verdict
    }

    #[test]
    fn exactly_the_invalid_signatures_are_found() {
        for (count, step) in
            [(0, 1), (1, 1), (1, 2), (3, 2), (40, 1), (40, 3), (40, 17), (40, 40), (40, 41), (200, 67)]
        {
            let (mut batch, mut invalid) = (SignatureBatch::new(), Vec::new());
            for number in 0..count {
                let key = crate::SigningKey::from_seed(&[number % 7; 32]);
                let mut signature = key.sign(&[number]);
                if (number + 1) % step == 0 {
                    invalid.push(usize::from(number));
                    signature =
                        if number % 4 == 2 { Signature::from_bytes([0xff; 64]) } else { key.sign(b"other") };
                }
                batch.push(&key.verifying_key(), &[number], &signature);
            }
            assert_eq!(batch.find_invalid(rand::rng()), invalid, "every {step} of {count}");
        }
    }

    #[test]
    fn good_batches_hold_and_the_empty_one_too() {
        for count in [0, 1, 2, 40] {
            assert_eq!(verify(&signed(count)), Ok(()), "{count}");
        }
    }

    /// Keys and nonces with a torsion component: single verification accepts them, a plain batch would not
    /// always.
    #[test]
    fn torsion_gets_the_verdict_of_the_single_check() {
        use sha2::{Digest, Sha512};
        for (i, torsion) in EIGHT_TORSION.iter().enumerate() {
            let secret = Scalar::from_bytes_mod_order([9; 32]);
            let key = EdwardsPoint::mul_base(&secret) + torsion;
            let key = VerifyingKey::from_bytes(key.compress().to_bytes()).unwrap();
            let nonce = Scalar::from_bytes_mod_order([5; 32]);
            let r = (EdwardsPoint::mul_base(&nonce) + EIGHT_TORSION[7 - i]).compress();
            let message = vec![1];
            let hash = Sha512::new().chain_update(r.0).chain_update(key.as_bytes()).chain_update(&message);
            let s = nonce + Scalar::from_bytes_mod_order_wide(&hash.finalize().into()) * secret;
            let mut bytes = [0; 64];
            bytes[..32].copy_from_slice(&r.0);
            bytes[32..].copy_from_slice(&s.to_bytes());
            let signature = Signature::from_bytes(bytes);
            assert_eq!(key.verify(&message, &signature), Ok(()));
            let mut items = signed(5);
            items.push((key, message, signature));
            assert_eq!(verify(&items), Ok(()));
        }
    }

    /// With equal weights, the two errors would add up to zero.
    #[test]
    fn errors_do_not_cancel_out() {
        let mut items = signed(2);
        for ((.., signature), error) in items.iter_mut().zip([Scalar::ONE, -Scalar::ONE]) {
            let mut bytes = signature.to_bytes();
            let s = Scalar::from_bytes_mod_order(*bytes.last_chunk().unwrap()) + error;
            bytes[32..].copy_from_slice(s.as_bytes());
            *signature = Signature::from_bytes(bytes);
        }
        assert_eq!(verify(&items), Err(VerifyError));
        let mut batch = SignatureBatch::new();
        for (key, message, signature) in &items {
            batch.push(key, message, signature);
        }
        assert_eq!(batch.verify_weighted(&[[7; 16]; 2]), Ok(()));
    }

    proptest! {
        #[test]
        fn one_bad_signature_fails_the_batch(count in 1_u8..24, victim: prop::sample::Index, bit in 0_usize..512) {
            let mut items = signed(count);
            let item = victim.get_mut(&mut items);
            let mut bytes = item.2.to_bytes();
            bytes[bit / 8] ^= 1 << (bit % 8);
            item.2 = Signature::from_bytes(bytes);
            prop_assert!(verify(&items).is_err());
        }
    }
}
