//! X25519 keys to which letters are sealed, separate from the signing keys.

use core::fmt;

use curve25519_dalek::edwards::CompressedEdwardsY;
use data_encoding::HEXLOWER;
use hpke::{Deserializable, Kem as _, Serializable};
use sha2::{Digest as _, Sha512};
use zeroize::{Zeroize, Zeroizing};

use super::Kem;
use crate::{SigningKey, VerifyingKey};

/// A secret X25519 key. Erased when dropped; its `Debug` output contains only the public key.
#[derive(Clone)]
pub struct SealingKey {
    inner: <Kem as hpke::Kem>::PrivateKey,
    public: SealingPublicKey,
}

impl SealingKey {
    /// Creates a key from 32 bytes of entropy, clamped as in RFC 7748.
    #[must_use]
    #[expect(clippy::expect_used, reason = "a private key has 32 bytes")]
    pub fn from_bytes(bytes: &[u8; 32]) -> Self {
        let inner = <Kem as hpke::Kem>::PrivateKey::from_bytes(bytes).expect("32 bytes");
        let inner_public = Kem::sk_to_pk(&inner);
        let bytes = inner_public.to_bytes().into();
        Self { inner, public: SealingPublicKey { bytes, inner: inner_public } }
    }

    /// Derives the key that opens letters sealed to [`SealingPublicKey::of_signer`]: the secret scalar with
    /// which the same seed signs.
    #[must_use]
    pub fn of_signer(signer: &SigningKey) -> Self {
        let mut hash = Sha512::digest(*Zeroizing::new(signer.to_seed()));
        let mut scalar = Zeroizing::new([0; 32]);
        scalar.copy_from_slice(&hash[..32]);
        hash.as_mut_slice().zeroize();
        Self::from_bytes(&scalar)
    }

    /// Returns the secret's 32 bytes, clamped, for storing them in a file.
    #[must_use]
    pub fn to_bytes(&self) -> Zeroizing<[u8; 32]> {
        Zeroizing::new(self.inner.to_bytes().into())
    }

    /// Returns the public key.
    #[must_use]
    pub fn public(&self) -> SealingPublicKey {
        self.public.clone()
    }

    pub(super) const fn hpke(&self) -> &<Kem as hpke::Kem>::PrivateKey {
        &self.inner
    }
}

impl fmt::Debug for SealingKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SealingKey(of {:?})", self.public)
    }
}

/// A validated public X25519 key.
#[derive(Clone)]
pub struct SealingPublicKey {
    bytes: [u8; 32],
    inner: <Kem as hpke::Kem>::PublicKey,
}

/// An error parsing a public X25519 key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SealingKeyError {
    /// The coordinate is not below the field's prime 2^255 - 19, or its unused bit is set.
    #[error("the X25519 key is not canonically encoded")]
    NonCanonical,
    /// Every key agreement with this point gives zeros, so anybody could open what is sealed to it.
    #[error("the X25519 key has small order")]
    SmallOrder,
}

impl SealingPublicKey {
    /// Parses a key, which must be canonical and not of small order.
    pub fn from_bytes(bytes: [u8; 32]) -> Result<Self, SealingKeyError> {
        if !is_canonical(&bytes) {
            return Err(SealingKeyError::NonCanonical);
        }
        if SMALL_ORDER.contains(&bytes) {
            return Err(SealingKeyError::SmallOrder);
        }
        let inner =
            <Kem as hpke::Kem>::PublicKey::from_bytes(&bytes).map_err(|_| SealingKeyError::NonCanonical)?;
        Ok(Self { bytes, inner })
    }

    /// Converts a signer's Ed25519 key to X25519, so that a signer who has published no other key can be
    /// answered. It is the same point on the other form of the curve (RFC 7748, section 4.1).
    pub fn of_signer(signer: &VerifyingKey) -> Result<Self, SealingKeyError> {
        let point = CompressedEdwardsY(*signer.as_bytes()).decompress();
        Self::from_bytes(point.ok_or(SealingKeyError::NonCanonical)?.to_montgomery().to_bytes())
    }

    /// Returns the u-coordinate, little-endian (RFC 7748).
    #[must_use]
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.bytes
    }

    pub(super) const fn hpke(&self) -> &<Kem as hpke::Kem>::PublicKey {
        &self.inner
    }
}

impl PartialEq for SealingPublicKey {
    fn eq(&self, other: &Self) -> bool {
        self.bytes == other.bytes
    }
}

impl Eq for SealingPublicKey {}

impl fmt::Debug for SealingPublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..", HEXLOWER.encode(&self.bytes[..4]))
    }
}

/// Returns true if the coordinate is below 2^255 - 19.
fn is_canonical(bytes: &[u8; 32]) -> bool {
    let [low, middle @ .., high] = bytes;
    *high < 0x7f || (*high == 0x7f && (*low < 0xed || middle.iter().any(|byte| *byte != 0xff)))
}

/// Canonical coordinates of small order, on the curve and on its twist: 0, 1, two of order 8, and -1.
const SMALL_ORDER: [[u8; 32]; 5] = [
    [
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
    ],
    [
        0x01, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
    ],
    [
        0xe0, 0xeb, 0x7a, 0x7c, 0x3b, 0x41, 0xb8, 0xae, 0x16, 0x56, 0xe3, 0xfa, 0xf1, 0x9f, 0xc4, 0x6a, 0xda,
        0x09, 0x8d, 0xeb, 0x9c, 0x32, 0xb1, 0xfd, 0x86, 0x62, 0x05, 0x16, 0x5f, 0x49, 0xb8, 0x00,
    ],
    [
        0x5f, 0x9c, 0x95, 0xbc, 0xa3, 0x50, 0x8c, 0x24, 0xb1, 0xd0, 0xb1, 0x55, 0x9c, 0x83, 0xef, 0x5b, 0x04,
        0x44, 0x5c, 0xc4, 0x58, 0x1c, 0x8e, 0x86, 0xd8, 0x22, 0x4e, 0xdd, 0xd0, 0x9f, 0x11, 0x57,
    ],
    [
        0xec, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
        0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f,
    ],
];

#[cfg(test)]
mod tests {
    use curve25519_dalek::{MontgomeryPoint, constants::EIGHT_TORSION, scalar::Scalar};

    use super::*;

    #[test]
    fn keys_of_small_order_are_refused_all_of_them() {
        let by_torsion = EIGHT_TORSION.map(|point| point.to_montgomery().to_bytes());
        for bytes in by_torsion.into_iter().chain(SMALL_ORDER) {
            assert_eq!(SealingPublicKey::from_bytes(bytes), Err(SealingKeyError::SmallOrder));
            let product = MontgomeryPoint(bytes) * Scalar::from(8_u8);
            assert_eq!(product.to_bytes(), [0; 32], "the list holds nothing else");
        }
    }

    #[test]
    fn second_spellings_of_coordinates_are_refused() {
        for low in 0xed..=0xff {
            let mut bytes = [0xff; 32];
            (bytes[0], bytes[31]) = (low, 0x7f);
            assert_eq!(SealingPublicKey::from_bytes(bytes), Err(SealingKeyError::NonCanonical));
        }
        let mut bytes = *SealingKey::from_bytes(&[7; 32]).public().as_bytes();
        assert!(SealingPublicKey::from_bytes(bytes).is_ok());
        bytes[31] |= 0x80;
        assert_eq!(SealingPublicKey::from_bytes(bytes), Err(SealingKeyError::NonCanonical));
        let mut below = [0xff; 32];
        (below[0], below[31]) = (0xeb, 0x7f);
        assert!(SealingPublicKey::from_bytes(below).is_ok());
        // High bytes at both ends don't make a coordinate non-canonical.
        let mut middle = [0; 32];
        (middle[0], middle[31]) = (0xff, 0x7f);
        assert!(SealingPublicKey::from_bytes(middle).is_ok());
    }

    #[test]
    fn whoever_signs_can_be_answered() {
        for seed in 0..20 {
            let signer = SigningKey::from_seed(&[seed; 32]);
            let public = SealingPublicKey::of_signer(&signer.verifying_key()).unwrap();
            assert_eq!(SealingKey::of_signer(&signer).public(), public);
        }
    }

    #[test]
    fn a_key_is_the_same_after_it_was_kept_and_shows_no_secret() {
        let key = SealingKey::from_bytes(&[0xab; 32]);
        assert_eq!(SealingKey::from_bytes(&key.to_bytes()).public(), key.public());
        assert!(!format!("{key:?}").contains("abab"));
    }
}
