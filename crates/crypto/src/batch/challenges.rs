//! The hashes of signed messages (RFC 8032, section 5.1.7), several at once.

use alloc::vec::Vec;

#[cfg(feature = "lanes")]
use jurat_lanes::{SHA512_LANES as AT_ONCE, sha512_of_each};

use crate::{Signature, VerifyingKey};

#[cfg(not(feature = "lanes"))]
const AT_ONCE: usize = 1;

#[cfg(not(feature = "lanes"))]
fn sha512_of_each(messages: &[&[u8]], digests: &mut [[u8; 64]]) {
    for (message, digest) in messages.iter().zip(digests) {
        *digest = <sha2::Sha512 as sha2::Digest>::digest(message).into();
    }
}

/// Maximum space that is reserved for each message, in bytes.
const MAX_RESERVED_BYTES: usize = 1024;

/// Signatures whose messages wait to be hashed.
#[derive(Default)]
pub(super) struct Challenges {
    /// R, key and message of each signature.
    bytes: Vec<u8>,
    /// Each signature with the length of its bytes, and the position of its key in the batch.
    signatures: Vec<(Signature, usize, usize)>,
}

impl Challenges {
    /// Adds a signature. There must be [room](Self::is_full).
    pub(super) fn push(
        &mut self,
        key: &VerifyingKey,
        message: &[u8],
        signature: &Signature,
        position: usize,
    ) {
        if self.bytes.is_empty() {
            self.bytes.reserve(AT_ONCE * (64 + message.len().min(MAX_RESERVED_BYTES)));
        }
        for part in [&signature.to_bytes()[..32], key.as_bytes(), message] {
            self.bytes.extend_from_slice(part);
        }
        self.signatures.push((*signature, 64 + message.len(), position));
    }

    pub(super) const fn is_full(&self) -> bool {
        self.signatures.len() == AT_ONCE
    }

    /// Removes all signatures, and passes each to `take` with its hash and the position of its key.
    pub(super) fn drain(&mut self, mut take: impl FnMut(&Signature, &[u8; 64], usize)) {
        let (mut messages, mut hashes, mut rest) = ([&[][..]; AT_ONCE], [[0; 64]; AT_ONCE], &self.bytes[..]);
        for (message, (_, length, _)) in messages.iter_mut().zip(&self.signatures) {
            (*message, rest) = rest.split_at(*length);
        }
        sha512_of_each(&messages[..self.signatures.len()], &mut hashes);
        for ((signature, _, position), hash) in self.signatures.drain(..).zip(&hashes) {
            take(&signature, hash, position);
        }
        self.bytes.clear();
    }
}
