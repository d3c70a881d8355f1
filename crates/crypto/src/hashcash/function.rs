//! The proof-of-work functions among which a genesis, a price or a command line chooses by name.

use core::fmt;

use super::{CodeSize, Equihash, EquihashSolution, Hashcash, ProofOfWork, TapeHash, TapeSize};
use crate::Digest;

/// A proof-of-work function of this crate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WorkFunction {
    /// Proved by a nonce. A check costs as much as an attempt.
    Tape(TapeHash),
    /// Proved by a nonce and a solution. A check costs thousands of times less than an attempt.
    Equihash,
}

/// A mismatch between a stamp's solution and its function, detected before anything is hashed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SolutionError {
    /// The solution for Equihash is missing.
    #[error("equihash needs a solution, and none is given")]
    Missing,
    /// There is a solution, but the function is not Equihash.
    #[error("a solution is given, but only equihash has one")]
    Needless,
}

impl From<TapeHash> for WorkFunction {
    fn from(function: TapeHash) -> Self {
        Self::Tape(function)
    }
}

impl WorkFunction {
    /// Returns the name: `tapehash1`, `tapehash2`, `tapehash3` or `equihash`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Tape(function) => function.name(),
            Self::Equihash => "equihash",
        }
    }

    /// Checks that there is a solution for Equihash, and none for any other function.
    pub const fn suits(self, solution: Option<&EquihashSolution>) -> Result<(), SolutionError> {
        match (self, solution) {
            (Self::Tape(_), None) | (Self::Equihash, Some(_)) => Ok(()),
            (Self::Tape(_), Some(_)) => Err(SolutionError::Needless),
            (Self::Equihash, None) => Err(SolutionError::Missing),
        }
    }

    /// Returns the length of the function's program, if it has this parameter.
    #[must_use]
    pub const fn code_size(self) -> Option<CodeSize> {
        match self {
            Self::Tape(TapeHash::V1(code) | TapeHash::V3(code, _)) => Some(code),
            Self::Tape(TapeHash::V2(_)) | Self::Equihash => None,
        }
    }

    /// Returns the length of the function's tape, if it has this parameter.
    #[must_use]
    pub const fn tape_size(self) -> Option<TapeSize> {
        match self {
            Self::Tape(TapeHash::V2(tape) | TapeHash::V3(_, tape)) => Some(tape),
            Self::Tape(TapeHash::V1(_)) | Self::Equihash => None,
        }
    }
}

impl fmt::Display for WorkFunction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tape(function) => function.fmt(f),
            Self::Equihash => f.write_str(self.name()),
        }
    }
}

/// Only Equihash has solutions: a proof with a missing or superfluous one is not valid.
impl ProofOfWork for WorkFunction {
    type Proof = Option<EquihashSolution>;

    fn attempt(&self, preimage: &[u8], target: &Digest) -> Option<(Digest, Self::Proof)> {
        match self {
            Self::Tape(function) => function.attempt(preimage, target).map(|(digest, ())| (digest, None)),
            Self::Equihash => {
                Equihash.attempt(preimage, target).map(|(digest, solution)| (digest, Some(solution)))
            }
        }
    }

    fn check(&self, preimage: &[u8], proof: &Self::Proof) -> Option<Digest> {
        match (self, proof) {
            (Self::Tape(function), None) => Some(function.digest(preimage)),
            (Self::Equihash, Some(solution)) => Equihash.check(preimage, solution),
            (Self::Tape(_), Some(_)) | (Self::Equihash, None) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_function_checks_its_own_proofs_and_no_others() {
        let all = Digest::from_bytes([0xff; 32]);
        let (tape, equihash) = (WorkFunction::from(TapeHash::DEFAULT_V1), WorkFunction::Equihash);
        let preimages = (0..10_u8).map(|i| [i; 8]);
        let (preimage, (digest, solution)) =
            preimages.into_iter().find_map(|p| Some((p, equihash.attempt(&p, &all)?))).unwrap();
        assert_eq!(equihash.check(&preimage, &solution), Some(digest));
        assert_eq!(equihash.check(&preimage, &None), None);
        assert_eq!(equihash.suits(solution.as_ref()), Ok(()));
        assert_eq!(equihash.suits(None), Err(SolutionError::Missing));
        let (digest, nothing) = tape.attempt(&preimage, &all).unwrap();
        assert_eq!(nothing, None);
        assert_eq!(tape.check(&preimage, &None), Some(digest));
        assert_eq!(tape.check(&preimage, &solution), None);
        assert_eq!(tape.suits(None), Ok(()));
        assert_eq!(tape.suits(solution.as_ref()), Err(SolutionError::Needless));
    }

    #[test]
    fn a_function_is_named_with_the_parameters_that_it_has() {
        let (code, tape) = (CodeSize::new(20).unwrap(), TapeSize::new(3).unwrap());
        let cases = [
            (TapeHash::V1(code).into(), "tapehash1(20)", Some(code), None),
            (TapeHash::V2(tape).into(), "tapehash2(3)", None, Some(tape)),
            (TapeHash::V3(code, tape).into(), "tapehash3(20, 3)", Some(code), Some(tape)),
            (WorkFunction::Equihash, "equihash", None, None),
        ];
        for (function, shown, code, tape) in cases {
            assert_eq!((function.code_size(), function.tape_size()), (code, tape));
            assert_eq!(function.to_string(), shown);
            assert!(shown.starts_with(function.name()));
        }
    }
}
