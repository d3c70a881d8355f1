//! Ed25519 keys and signatures, under one acceptance rule for the whole network.
//!
//! Replicas must agree on which signatures are valid: an entry that some accept and others refuse would halt
//! the council. Plain RFC 8032 is ambiguous: implementations differ on the cofactor, and batch verification
//! differs from single verification. Jurat accepts a signature exactly when
//!
//! 1. the key is canonically encoded and not of small order,
//! 2. R and S are canonically encoded, and
//! 3. \[8\]\[S\]B = \[8\]R + \[8\]\[k\]A, the cofactored equation of [ZIP 215].
//!
//! [`SignatureBatch`](crate::SignatureBatch) uses the same equation, so a batch accepts the same signatures
//! as single verification. `docs/formats.md` states the rule for implementations in other languages.
//!
//! [ZIP 215]: https://zips.z.cash/zip-0215

use core::{fmt, hash};

use curve25519_dalek::{EdwardsPoint, Scalar, edwards::CompressedEdwardsY};
use data_encoding::HEXLOWER;
use ed25519_dalek::Signer as _;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha512};

/// An Ed25519 secret key. Erased when dropped; its `Debug` output contains only the public key.
#[derive(Clone)]
pub struct SigningKey {
    inner: ed25519_dalek::SigningKey,
    public: VerifyingKey,
}

impl SigningKey {
    /// Derives the key from an RFC 8032 seed (its "private key").
    #[must_use]
    pub fn from_seed(seed: &[u8; 32]) -> Self {
        let inner = ed25519_dalek::SigningKey::from_bytes(seed);
        let key = inner.verifying_key();
        Self { inner, public: VerifyingKey { bytes: key.to_bytes(), point: key.to_edwards() } }
    }

    /// Returns the seed, for writing a key file. Erase the copy after use.
    #[must_use]
    pub fn to_seed(&self) -> [u8; 32] {
        self.inner.to_bytes()
    }

    /// Returns the public key.
    #[must_use]
    pub const fn verifying_key(&self) -> VerifyingKey {
        self.public
    }

    /// Signs `message` as specified by RFC 8032: the same message always gives the same signature.
    ///
    /// For layouts that Jurat defines, sign through [`Domain`](crate::Domain) instead.
    #[must_use]
    pub fn sign(&self, message: &[u8]) -> Signature {
        Signature::from_bytes(self.inner.sign(message).to_bytes())
    }
}

impl fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SigningKey(of {:?})", self.public)
    }
}

/// An error parsing an Ed25519 public key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum KeyError {
    /// The coordinate is not below the field's prime, or the sign bit is set although x is 0.
    #[error("the Ed25519 key is not canonically encoded")]
    NonCanonical,
    /// The encoding is not that of a point on the curve.
    #[error("the Ed25519 key is not a point on the curve")]
    NotOnCurve,
    /// The key is one of the eight points for which a signature can be valid for any message.
    #[error("the Ed25519 key has small order")]
    SmallOrder,
}

/// A validated Ed25519 public key.
#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(try_from = "[u8; 32]", into = "[u8; 32]")]
pub struct VerifyingKey {
    bytes: [u8; 32],
    pub(crate) point: EdwardsPoint,
}

impl VerifyingKey {
    /// Parses an encoded key, which must be canonical, on the curve and not of small order.
    pub fn from_bytes(bytes: [u8; 32]) -> Result<Self, KeyError> {
        if !is_canonical_point(&bytes) {
            return Err(KeyError::NonCanonical);
        }
        if SMALL_ORDER.contains(&bytes) {
            return Err(KeyError::SmallOrder);
        }
        let point = CompressedEdwardsY(bytes).decompress().ok_or(KeyError::NotOnCurve)?;
        Ok(Self { bytes, point })
    }

    /// Returns the encoded key.
    #[must_use]
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.bytes
    }

    /// Verifies `signature` over `message` by the cofactored equation of ZIP 215; R and S must be canonical.
    pub fn verify(&self, message: &[u8], signature: &Signature) -> Result<(), VerifyError> {
        let hash = Sha512::new().chain_update(signature.r).chain_update(self.bytes).chain_update(message);
        Equation::new(*signature, &hash.finalize().into()).check(self)
    }
}

/// The terms that a signature and its message contribute to the verification equation.
pub(crate) struct Equation {
    pub(crate) signature: Signature,
    /// The challenge, which is not reduced yet. A batch reduces only its sums.
    pub(crate) k: [u8; 64],
}

impl Equation {
    /// Takes the challenge from the SHA-512 digest of R, the key and the message (RFC 8032, section 5.1.7).
    pub(crate) const fn new(signature: Signature, hash: &[u8; 64]) -> Self {
        Self { signature, k: *hash }
    }

    /// Checks the signature's encoding, and the equation for the key that it was created with.
    pub(crate) fn check(&self, key: &VerifyingKey) -> Result<(), VerifyError> {
        if !self.signature.is_canonical() {
            return Err(VerifyError);
        }
        let r = CompressedEdwardsY(self.signature.r).decompress().ok_or(VerifyError)?;
        let s = Scalar::from_bytes_mod_order(self.signature.s);
        let k = Scalar::from_bytes_mod_order_wide(&self.k);
        let difference = EdwardsPoint::vartime_double_scalar_mul_basepoint(&k, &-key.point, &s) - r;
        if difference.is_small_order() { Ok(()) } else { Err(VerifyError) }
    }
}

impl PartialEq for VerifyingKey {
    fn eq(&self, other: &Self) -> bool {
        self.bytes == other.bytes
    }
}

impl Eq for VerifyingKey {}

impl PartialOrd for VerifyingKey {
    fn partial_cmp(&self, other: &Self) -> Option<core::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for VerifyingKey {
    fn cmp(&self, other: &Self) -> core::cmp::Ordering {
        self.bytes.cmp(&other.bytes)
    }
}

impl hash::Hash for VerifyingKey {
    fn hash<H: hash::Hasher>(&self, state: &mut H) {
        self.bytes.hash(state);
    }
}

impl TryFrom<[u8; 32]> for VerifyingKey {
    type Error = KeyError;

    fn try_from(bytes: [u8; 32]) -> Result<Self, KeyError> {
        Self::from_bytes(bytes)
    }
}

impl From<VerifyingKey> for [u8; 32] {
    fn from(key: VerifyingKey) -> Self {
        key.bytes
    }
}

impl fmt::Debug for VerifyingKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..", HEXLOWER.encode(&self.bytes[..4]))
    }
}

/// An Ed25519 signature, not yet verified.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Signature {
    pub(crate) r: [u8; 32],
    pub(crate) s: [u8; 32],
}

impl Signature {
    /// Returns true if R and S are canonically encoded. R may still be no point on the curve.
    pub(crate) fn is_canonical(&self) -> bool {
        // The order of the base point is a little above 2^252.
        is_canonical_point(&self.r)
            && (self.s[31] < 0x10 || Scalar::from_canonical_bytes(self.s).is_some().into())
    }

    /// Creates a signature from its 64 bytes, R || S.
    #[must_use]
    pub fn from_bytes(bytes: [u8; 64]) -> Self {
        let (mut r, mut s) = ([0; 32], [0; 32]);
        r.copy_from_slice(&bytes[..32]);
        s.copy_from_slice(&bytes[32..]);
        Self { r, s }
    }

    /// Returns the 64 bytes R || S.
    #[must_use]
    pub fn to_bytes(&self) -> [u8; 64] {
        let mut bytes = [0; 64];
        bytes[..32].copy_from_slice(&self.r);
        bytes[32..].copy_from_slice(&self.s);
        bytes
    }
}

impl fmt::Debug for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Signature({}..)", HEXLOWER.encode(&self.r[..4]))
    }
}

/// An error verifying a signature: it is not valid for this key and message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the signature does not verify")]
pub struct VerifyError;

/// Canonical encodings of the eight points of small order. Comparing bytes avoids computing the key's square
/// root twice.
const SMALL_ORDER: [[u8; 32]; 8] = [
    [
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
    ],
    [
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x80,
    ],
    [
        0x01, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
    ],
    [
        0x26, 0xe8, 0x95, 0x8f, 0xc2, 0xb2, 0x27, 0xb0, 0x45, 0xc3, 0xf4, 0x89, 0xf2, 0xef, 0x98, 0xf0, 0xd5,
        0xdf, 0xac, 0x05, 0xd3, 0xc6, 0x33, 0x39, 0xb1, 0x38, 0x02, 0x88, 0x6d, 0x53, 0xfc, 0x05,
    ],
    [
        0x26, 0xe8, 0x95, 0x8f, 0xc2, 0xb2, 0x27, 0xb0, 0x45, 0xc3, 0xf4, 0x89, 0xf2, 0xef, 0x98, 0xf0, 0xd5,
        0xdf, 0xac, 0x05, 0xd3, 0xc6, 0x33, 0x39, 0xb1, 0x38, 0x02, 0x88, 0x6d, 0x53, 0xfc, 0x85,
    ],
    [
        0xc7, 0x17, 0x6a, 0x70, 0x3d, 0x4d, 0xd8, 0x4f, 0xba, 0x3c, 0x0b, 0x76, 0x0d, 0x10, 0x67, 0x0f, 0x2a,
        0x20, 0x53, 0xfa, 0x2c, 0x39, 0xcc, 0xc6, 0x4e, 0xc7, 0xfd, 0x77, 0x92, 0xac, 0x03, 0x7a,
    ],
    [
        0xc7, 0x17, 0x6a, 0x70, 0x3d, 0x4d, 0xd8, 0x4f, 0xba, 0x3c, 0x0b, 0x76, 0x0d, 0x10, 0x67, 0x0f, 0x2a,
        0x20, 0x53, 0xfa, 0x2c, 0x39, 0xcc, 0xc6, 0x4e, 0xc7, 0xfd, 0x77, 0x92, 0xac, 0x03, 0xfa,
    ],
    [
        0xec, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
        0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f,
    ],
];

/// Returns true if `bytes` are the canonical encoding of a point, without decompressing it.
///
/// An encoding consists of 255 bits of y and the sign of x. It is not canonical if y is at least p = 2^255 -
/// 19, or if the sign is set although x = 0 (y = 1 or y = -1).
fn is_canonical_point(bytes: &[u8; 32]) -> bool {
    let mut y = *bytes;
    let negative = y[31] & 0x80 != 0;
    y[31] &= 0x7f;
    let high_is =
        |value: u8| y[31] == value && y[1..31].iter().all(|byte| *byte == if value == 0 { 0 } else { 0xff });
    let at_least_p = high_is(0x7f) && y[0] >= 0xed;
    let x_is_zero = (high_is(0) && y[0] == 1) || (high_is(0x7f) && y[0] == 0xec);
    !(at_least_p || (x_is_zero && negative))
}

#[cfg(test)]
mod tests {
    use curve25519_dalek::{
        constants::EIGHT_TORSION,
        edwards::{CompressedEdwardsY, EdwardsPoint},
        scalar::Scalar,
    };
    use data_encoding::HEXLOWER_PERMISSIVE;
    use proptest::prelude::*;

    use super::*;

    fn hex<const N: usize>(text: &str) -> [u8; N] {
        HEXLOWER_PERMISSIVE.decode(text.as_bytes()).unwrap().try_into().unwrap()
    }

    /// RFC 8032, section 7.1, tests 1 to 3.
    #[test]
    fn signs_and_verifies_as_rfc_8032() {
        let cases = [
            (
                "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60",
                "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a",
                "",
                "e5564300c360ac729086e2cc806e828a84877f1eb8e5d974d873e065224901555fb8821590a33bacc61e39701cf9b46bd25bf5f0595bbe24655141438e7a100b",
            ),
            (
                "4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb",
                "3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c",
                "72",
                "92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00",
            ),
            (
                "c5aa8df43f9f837bedb7442f31dcb7b166d38535076f094b85ce3a2e0b4458f7",
                "fc51cd8e6218a1a38da47ed00230f0580816ed13ba3303ac5deb911548908025",
                "af82",
                "6291d657deec24024827e69c3abe01a30ce548a284743a445e3680d7db5ac3ac18ff9b538d16f290ae67f760984dc6594a7c15e9716ed28dc027beceea1ec40a",
            ),
        ];
        for (seed, public, message, signature) in cases {
            let key = SigningKey::from_seed(&hex(seed));
            let message = HEXLOWER_PERMISSIVE.decode(message.as_bytes()).unwrap();
            assert_eq!(key.verifying_key().as_bytes(), &hex::<32>(public));
            assert_eq!(key.sign(&message).to_bytes(), hex::<64>(signature));
            assert_eq!(key.verifying_key().verify(&message, &key.sign(&message)), Ok(()));
        }
    }

    #[test]
    fn the_table_of_small_order_points_is_the_torsion_subgroup() {
        let mut torsion = EIGHT_TORSION.map(|point| point.compress().to_bytes());
        torsion.sort_unstable();
        assert_eq!(torsion, SMALL_ORDER);
    }

    #[test]
    fn small_order_and_non_canonical_keys_are_refused() {
        for point in EIGHT_TORSION {
            let bytes = point.compress().to_bytes();
            assert_eq!(VerifyingKey::from_bytes(bytes), Err(KeyError::SmallOrder));
        }
        // y = p, p + 1 (that is 0 and 1 again), the largest 255-bit value, and "minus zero".
        for low in [0xed, 0xee, 0xff] {
            for sign in [0x7f, 0xff] {
                let mut bytes = [0xff; 32];
                (bytes[0], bytes[31]) = (low, sign);
                assert_eq!(VerifyingKey::from_bytes(bytes), Err(KeyError::NonCanonical));
            }
        }
        let mut minus_zero = [0; 32];
        (minus_zero[0], minus_zero[31]) = (1, 0x80);
        assert_eq!(VerifyingKey::from_bytes(minus_zero), Err(KeyError::NonCanonical));
        let mut off_curve = [0; 32];
        off_curve[0] = 2;
        assert_eq!(VerifyingKey::from_bytes(off_curve), Err(KeyError::NotOnCurve));
    }

    /// Cofactored and cofactorless verification differ for keys with a torsion component.
    #[test]
    fn the_cofactored_equation_decides() {
        let secret = Scalar::from_bytes_mod_order([9; 32]);
        let key_point = EdwardsPoint::mul_base(&secret) + EIGHT_TORSION[1];
        let key = VerifyingKey::from_bytes(key_point.compress().to_bytes()).unwrap();
        let nonce = Scalar::from_bytes_mod_order([5; 32]);
        let r = EdwardsPoint::mul_base(&nonce).compress().to_bytes();
        let mut cofactorless_refusals = 0;
        for i in 0..16_u8 {
            let message = [i];
            let challenge = challenge(&r, key.as_bytes(), &message);
            let s = nonce + challenge * secret;
            let signature = Signature { r, s: s.to_bytes() };
            assert_eq!(key.verify(&message, &signature), Ok(()));
            let cofactorless = EdwardsPoint::mul_base(&s) - challenge * key_point;
            cofactorless_refusals += usize::from(cofactorless.compress().to_bytes() != r);
        }
        assert!(cofactorless_refusals > 0, "the case must be one that a cofactorless check refuses");
    }

    fn challenge(r: &[u8; 32], key: &[u8; 32], message: &[u8]) -> Scalar {
        let hash = Sha512::new().chain_update(r).chain_update(key).chain_update(message).finalize();
        Scalar::from_bytes_mod_order_wide(&hash.into())
    }

    #[test]
    fn a_signature_with_a_non_canonical_r_is_refused() {
        // R = identity written as y = p + 1: the equation would hold with S = k * secret.
        let secret = Scalar::from_bytes_mod_order([9; 32]);
        let key = VerifyingKey::from_bytes(EdwardsPoint::mul_base(&secret).compress().to_bytes()).unwrap();
        let mut canonical = [0; 32];
        canonical[0] = 1;
        let mut twin = [0xff; 32];
        (twin[0], twin[31]) = (0xee, 0x7f);
        for (r, accepted) in [(canonical, true), (twin, false)] {
            let s = challenge(&r, key.as_bytes(), b"m") * secret;
            let signature = Signature { r, s: s.to_bytes() };
            assert_eq!(key.verify(b"m", &signature).is_ok(), accepted);
        }
    }

    #[test]
    fn a_scalar_above_the_order_is_refused() {
        let key = SigningKey::from_seed(&[1; 32]);
        let signature = key.sign(b"m");
        // S + L satisfies the equation as well; L is the group order, little-endian.
        let order: [u8; 32] = hex("edd3f55c1a631258d69cf7a2def9de1400000000000000000000000000000010");
        let mut sum = [0; 32];
        let mut carry = 0;
        for i in 0..32 {
            let total = u16::from(signature.s[i]) + u16::from(order[i]) + carry;
            sum[i] = total.to_le_bytes()[0];
            carry = total >> 8;
        }
        let malleated = Signature { r: signature.r, s: sum };
        assert_eq!(key.verifying_key().verify(b"m", &malleated), Err(VerifyError));
    }

    #[test]
    fn debug_of_a_secret_shows_no_secret() {
        let key = SigningKey::from_seed(&[0xab; 32]);
        assert!(!format!("{key:?}").contains("abab"));
    }

    proptest! {
        /// Keys and nonces with any torsion, nonces of small order, and signatures with a changed bit.
        #[test]
        fn verdicts_are_those_of_another_implementation(
            secret: [u8; 32], nonce: Option<[u8; 32]>, torsion in (0_usize..8, 0_usize..8), message: Vec<u8>,
            flipped in prop::option::of(0_usize..512),
        ) {
            let [secret, nonce] = [secret, nonce.unwrap_or_default()].map(Scalar::from_bytes_mod_order);
            let encode = |scalar, i: usize| (EdwardsPoint::mul_base(scalar) + EIGHT_TORSION[i]).compress().0;
            let (key, r) = (encode(&secret, torsion.0), encode(&nonce, torsion.1));
            let s = (nonce + challenge(&r, &key, &message) * secret).to_bytes();
            let mut bytes = Signature { r, s }.to_bytes();
            if let Some(bit) = flipped {
                bytes[bit / 8] ^= 1 << (bit % 8);
            }
            let other = ed25519_consensus::VerificationKey::try_from(key).unwrap();
            let is_valid = other.verify(&bytes.into(), &message).is_ok();
            prop_assert_eq!(is_valid, flipped.is_none());
            let signed = (VerifyingKey::from_bytes(key).unwrap(), message, Signature::from_bytes(bytes));
            prop_assert_eq!(signed.0.verify(&signed.1, &signed.2).is_ok(), is_valid);
            prop_assert_eq!(crate::verify_together(&[signed.clone(), signed]).is_ok(), is_valid);
        }

        #[test]
        fn every_flipped_bit_is_noticed(seed: [u8; 32], message: Vec<u8>, bit in 0_usize..512) {
            let key = SigningKey::from_seed(&seed);
            let mut bytes = key.sign(&message).to_bytes();
            bytes[bit / 8] ^= 1 << (bit % 8);
            prop_assert!(key.verifying_key().verify(&message, &Signature::from_bytes(bytes)).is_err());
        }

        #[test]
        fn canonical_by_bytes_agrees_with_the_curve(bytes: [u8; 32], edge in 0_u8..4) {
            let mut bytes = bytes;
            match edge {
                0 => { bytes[1..31].fill(0xff); bytes[31] |= 0x7f; bytes[0] |= 0xe0; }
                1 => { bytes[1..31].fill(0); bytes[31] &= 0x80; bytes[0] &= 3; }
                _ => {}
            }
            if let Some(point) = CompressedEdwardsY(bytes).decompress() {
                prop_assert_eq!(is_canonical_point(&bytes), point.compress().to_bytes() == bytes);
            }
        }
    }
}
