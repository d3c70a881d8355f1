//! Batch verification of signatures, with exactly the verdicts of single verification.

mod arithmetic;
mod challenges;
mod factor;
pub(crate) mod self_test;
mod sums;

use alloc::vec::Vec;
use core::fmt;

use rand_core::CryptoRng;

use self::{
    arithmetic::{Dalek, Lanes, in_lanes},
    challenges::Challenges,
    sums::Sums,
};
use crate::{Digest, Signature, VerifyError, VerifyingKey, ed25519::Equation, key_table::KeyTable};

/// Number of signatures that make up for the higher fixed cost of a sum in lanes.
const MIN_IN_LANES: usize = 4;

/// Signatures to verify together, which costs at most half as much as single verification from a few dozen
/// signatures on.
///
/// The verdicts never contradict those of single verification, because both use the cofactored equation. The
/// curve arithmetic in vector lanes only ever accepts signatures; every refusal comes from `curve25519-dalek`.
#[derive(Default)]
pub struct SignatureBatch {
    /// Distinct keys. All signatures by one key share a single multiplication by it.
    keys: KeyTable<VerifyingKey>,
    /// Equations, each with the position of its key.
    equations: Vec<(Equation, usize)>,
    /// The last few signatures, which have no equation yet.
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
        let position =
            self.keys.position(key.as_bytes()).unwrap_or_else(|| self.keys.push(*key.as_bytes(), *key));
        self.unhashed.push(key, message, signature, position);
        if self.unhashed.is_full() {
            self.hash();
        }
    }

    /// Makes the equations of the signatures that have none yet.
    fn hash(&mut self) {
        self.unhashed.drain(|signature, hash, position| {
            self.equations.push((Equation::new(*signature, hash), position));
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
    pub fn verify(mut self, rng: impl CryptoRng) -> Result<(), VerifyError> {
        let weights = self.weights(rng);
        self.hash();
        let sums = |lanes| Sums::of(lanes, &self, &weights);
        if self.lanes().and_then(sums).is_some_and(Sums::hold) {
            return Ok(());
        }
        self.verify_weighted(&weights)
    }

    /// Like [`verify`](Self::verify), but returns the numbers of the invalid signatures in ascending order. The first
    /// signature has number 0. Finding a few takes about as long as verifying the batch.
    pub fn find_invalid(self, rng: impl CryptoRng) -> Vec<usize> {
        let weights = self.weights(rng);
        self.find_weighted(&weights)
    }

    /// Returns the arithmetic in vector lanes, if the processor has it and it is faster for this batch.
    fn lanes(&self) -> Option<Lanes> {
        in_lanes().filter(|_| self.len >= MIN_IN_LANES && self_test::is_on())
    }

    fn weights(&self, mut rng: impl CryptoRng) -> Vec<[u8; 16]> {
        let mut weights = alloc::vec![[0; 16]; self.len];
        rng.fill_bytes(weights.as_flattened_mut());
        weights
    }

    /// Verifies all signatures with the arithmetic of `curve25519-dalek`.
    fn verify_weighted(mut self, weights: &[[u8; 16]]) -> Result<(), VerifyError> {
        self.hash();
        if self.len < 2 {
            return (0..self.len).try_for_each(|number| self.check(number));
        }
        Sums::of(Dalek, &self, weights).is_some_and(Sums::hold).then_some(()).ok_or(VerifyError)
    }

    fn find_weighted(mut self, weights: &[[u8; 16]]) -> Vec<usize> {
        self.hash();
        let suspects = match self.lanes() {
            Some(lanes) => Sums::of(lanes, &self, weights).map(Sums::suspects),
            None if self.len < 2 => None,
            None => Sums::of(Dalek, &self, weights).map(Sums::suspects),
        };
        let mut invalid = suspects.unwrap_or_else(|| (0..self.len).collect());
        invalid.retain(|number| self.check(*number).is_err());
        invalid
    }

    /// Verifies one signature by itself.
    fn check(&self, number: usize) -> Result<(), VerifyError> {
        let (equation, key) = &self.equations[number];
        equation.check(self.keys.at(*key))
    }
}

/// Checks a few signatures together, where there is no source of entropy. Six cost as much as three checked singly.
///
/// The weights are drawn from all keys, messages and signatures: a change in any of them changes every weight, so bad
/// signatures can't be chosen to cancel out. A forger knows these weights, so only `curve25519-dalek` computes with them.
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
    use alloc::collections::BTreeMap;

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
        [2, 40].into_iter().for_each(assert_errors_do_not_cancel_out);
    }

    fn assert_errors_do_not_cancel_out(count: u8) {
        let mut items = signed(count);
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
        assert_eq!(batch.verify_weighted(&vec![[7; 16]; items.len()]), Ok(()));
    }

    /// Signs with any parts of small order in key and nonce. A `flaw` below 512 flips that bit; 512 to 514 leave the
    /// equation true, but give R or S another encoding.
    fn odd_signature(
        secret: u8,
        nonce: Option<[u8; 32]>,
        torsion: (usize, usize),
        flaw: Option<usize>,
    ) -> (VerifyingKey, Vec<u8>, Signature) {
        use sha2::{Digest, Sha512};
        let encode = |scalar, i: usize| (EdwardsPoint::mul_base(scalar) + EIGHT_TORSION[i]).compress().0;
        let (secret, message) =
            (Scalar::from_bytes_mod_order([secret; 32]), vec![secret; usize::from(secret)]);
        let nonce = Scalar::from_bytes_mod_order(nonce.unwrap_or_default());
        let (nonce, r) = match flaw {
            // The neutral element with y = p + 1, and with x = -0.
            Some(512) => (Scalar::ZERO, core::array::from_fn(|i| [0xee, 0xff, 0x7f][i.div_ceil(30)])),
            Some(513) => (Scalar::ZERO, core::array::from_fn(|i| [1, 0, 0x80][i.div_ceil(30)])),
            _ => (nonce, encode(&nonce, torsion.1)),
        };
        let key = encode(&secret, torsion.0);
        let hash = Sha512::new().chain_update(r).chain_update(key).chain_update(&message).finalize();
        let s = (nonce + Scalar::from_bytes_mod_order_wide(&hash.into()) * secret).to_bytes();
        let mut bytes = Signature { r, s }.to_bytes();
        match flaw {
            Some(bit @ ..512) => bytes[bit / 8] ^= 1 << (bit % 8),
            Some(514) => {
                // The order is one more than the scalar -1.
                let mut carry = 1;
                for (byte, order) in bytes[32..].iter_mut().zip((-Scalar::ONE).to_bytes()) {
                    [*byte, carry] = (u16::from(*byte) + u16::from(order) + u16::from(carry)).to_le_bytes();
                }
            }
            _ => {}
        }
        (VerifyingKey::from_bytes(key).unwrap(), message, Signature::from_bytes(bytes))
    }

    /// The arithmetic in lanes needs this test of its own: single checks would hide it if it refused valid signatures.
    fn assert_suspects(arithmetic: impl arithmetic::Arithmetic, batch: &SignatureBatch, invalid: &[usize]) {
        let weights = batch.weights(rand::rng());
        let sums = || Sums::of(arithmetic, batch, &weights).unwrap();
        let suspects = sums().suspects();
        assert_eq!(sums().hold(), invalid.is_empty());
        assert!(invalid.iter().all(|number| suspects.contains(number)));
        assert_eq!(suspects.is_empty(), invalid.is_empty());
    }

    #[test]
    fn few_forgeries_leave_few_signatures_to_single_checks() {
        let (mut batch, forged) = (SignatureBatch::new(), [7, 131]);
        for (number, (key, message, signature)) in signed(255).into_iter().enumerate() {
            batch.push(&key, if forged.contains(&number) { b"other" } else { &message }, &signature);
        }
        batch.hash();
        let weights = batch.weights(rand::rng());
        let of_lanes = batch.lanes().and_then(|lanes| Sums::of(lanes, &batch, &weights)).map(Sums::suspects);
        for suspects in Sums::of(Dalek, &batch, &weights).map(Sums::suspects).into_iter().chain(of_lanes) {
            assert_eq!(suspects, [7, 8, 9, 10, 131, 132, 133, 134]);
        }
    }

    proptest! {
        #[test]
        fn both_arithmetics_give_the_verdicts_of_single_checks(
            signatures in prop::collection::vec((1_u8..200, any::<Option<[u8; 32]>>(), (0_usize..8, 0_usize..8)), 2..50),
            flaws in prop::collection::vec((any::<prop::sample::Index>(), prop_oneof![0_usize..512, 512_usize..515]), 0..4),
        ) {
            let flaws: BTreeMap<_, _> = flaws.iter().map(|(at, flaw)| (at.index(signatures.len()), *flaw)).collect();
            let mut batch = SignatureBatch::new();
            for (number, (secret, nonce, torsion)) in signatures.into_iter().enumerate() {
                let (key, message, signature) = odd_signature(secret, nonce, torsion, flaws.get(&number).copied());
                prop_assert_eq!(key.verify(&message, &signature).is_err(), flaws.contains_key(&number));
                batch.push(&key, &message, &signature);
            }
            batch.hash();
            let invalid: Vec<_> = flaws.into_keys().collect();
            assert_suspects(Dalek, &batch, &invalid);
            #[cfg(all(feature = "lanes", target_arch = "x86_64", target_feature = "sse2"))]
            for lanes in jurat_lanes::Curve::available() {
                assert_suspects(lanes, &batch, &invalid);
            }
            prop_assert_eq!(batch.find_invalid(rand::rng()), invalid);
        }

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
