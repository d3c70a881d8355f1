//! Hashcash: stamps that take many hashes to create and one to verify.

mod difficulty;
mod equihash;
mod function;
mod linear;
mod search;
mod tape;
mod tapehash;

pub use difficulty::{Difficulty, ZeroBits, ZeroBitsError, leading_zero_bits};
pub use equihash::{Equihash, EquihashLengthError, EquihashSolution};
pub use function::{SolutionError, WorkFunction};
pub use linear::{LinearDifficulty, ParseLinearDifficultyError};
pub use search::{NoncePlaceError, NonceSearch, NonceWidth, Stamp};
pub use tapehash::{CodeSize, TapeHash, TapeHashError, TapeSize};

use crate::Digest;

/// A hash function whose low outputs prove work, because finding one takes many attempts.
pub trait Hashcash {
    /// Returns the digest of `preimage`. An attempt costs one call, and so does a check.
    fn digest(&self, preimage: &[u8]) -> Digest;
}

impl<H: Hashcash + ?Sized> Hashcash for &H {
    fn digest(&self, preimage: &[u8]) -> Digest {
        (**self).digest(preimage)
    }
}

/// A proof-of-work scheme: a stamp takes many attempts to create and one check to verify.
///
/// With a plain [`Hashcash`] function, a check costs as much as an attempt. [`Equihash`] adds a proof to the
/// preimage, which makes a check thousands of times cheaper.
pub trait ProofOfWork {
    /// Proof of the work, in addition to the preimage.
    type Proof;

    /// Tries a preimage. Returns its digest and proof if the digest is at most `target`.
    fn attempt(&self, preimage: &[u8], target: &Digest) -> Option<(Digest, Self::Proof)>;

    /// Returns the digest to compare with the difficulty, or `None` if the proof is not valid for this
    /// preimage.
    fn check(&self, preimage: &[u8], proof: &Self::Proof) -> Option<Digest>;
}

impl<H: Hashcash> ProofOfWork for H {
    type Proof = ();

    fn attempt(&self, preimage: &[u8], target: &Digest) -> Option<(Digest, ())> {
        let digest = self.digest(preimage);
        (digest <= *target).then_some((digest, ()))
    }

    fn check(&self, preimage: &[u8], (): &()) -> Option<Digest> {
        Some(self.digest(preimage))
    }
}
