//! Keys, signatures, sealed letters, hashcash and key files of the Jurat network.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
//!
//! # Items by task
//!
//! | to | use |
//! |---|---|
//! | hash | [`Digest`] |
//! | sign, and verify | [`SigningKey`], [`VerifyingKey`], [`Domain`], [`NetworkId`] |
//! | verify many signatures | [`SignatureBatch`], [`verify_together`], [`KeyCache`] |
//! | name a public key | [`Vkey`], [`KeyName`], [`SignatureType`] |
//! | derive and store secret keys | [`Seed`], [`KeyUse`], [`SecretKey`], [`Phrase`] |
//! | seal a letter, and open it | [`Letter`], [`seal`], [`open`], [`SealingKey`], [`PrekeyRing`] |
//! | make or check a proof of work | [`ProofOfWork`], [`NonceSearch`], [`Stamp`], [`WorkFunction`], [`Difficulty`] |
//! | decode a binary layout | [`ByteReader`], [`FieldReader`] |
#![cfg_attr(not(test), no_std)]

extern crate alloc;

mod base64;
mod batch;
mod digest;
mod domain;
mod ed25519;
#[cfg(feature = "hashcash")]
mod hashcash;
mod key_cache;
#[cfg(feature = "key-files")]
mod key_file;
mod key_table;
#[cfg(feature = "ml-dsa")]
mod ml_dsa;
#[cfg(feature = "key-files")]
mod phrase;
mod reader;
#[cfg(feature = "sealing")]
mod sealing;
mod secret_marks;
#[cfg(feature = "key-files")]
mod seed;
mod time;
mod vkey;

pub use batch::self_test::{test_vector_arithmetic, turn_off_vector_arithmetic};
pub use batch::{SignatureBatch, verify_together};
pub use digest::{Digest, ParseDigestError};
pub use domain::{Domain, NetworkId};
pub use ed25519::{KeyError, Signature, SigningKey, VerifyError, VerifyingKey};
#[cfg(feature = "hashcash")]
pub use hashcash::{
    CodeSize, Difficulty, Equihash, EquihashLengthError, EquihashSolution, Hashcash, LinearDifficulty,
    NoncePlaceError, NonceSearch, NonceWidth, ParseLinearDifficultyError, ProofOfWork, SolutionError, Stamp,
    TapeHash, TapeHashError, TapeSize, WorkFunction, ZeroBits, ZeroBitsError, leading_zero_bits,
};
pub use key_cache::{CachedVkey, KeyCache};
#[cfg(feature = "key-files")]
pub use key_file::{KeyFileError, PassphraseCost, SecretKey};
#[cfg(feature = "ml-dsa")]
pub use ml_dsa::{MlDsaSignature, MlDsaSigningKey, MlDsaVerifyingKey, MlDsaVkey};
#[cfg(feature = "key-files")]
pub use phrase::{Phrase, PhraseError};
pub use reader::{ByteReader, FieldError, FieldReader};
#[cfg(feature = "sealing")]
pub use sealing::{
    Letter, LetterId, MAX_LETTER_BYTES, MAX_PREKEYS, MAX_RECIPIENTS, MAX_SEALED_BYTES, OpenError, Opened,
    Prekey, PrekeyError, PrekeyRing, PrekeyRingError, SealContext, SealError, SealingKey, SealingKeyError,
    SealingPublicKey, SignedPrekey, has_sealed_shape, open, padme_length, recipients_of, seal,
};
pub use secret_marks::{SECRET_MARKS, is_secret};
#[cfg(feature = "key-files")]
pub use seed::{KeyUse, Seed};
pub use time::UnixMillis;
pub use vkey::{KeyId, KeyName, KeyNameError, SignatureType, Vkey, VkeyError};
