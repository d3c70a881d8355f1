//! The state of SHA-256 between two blocks of a message.

use sha2::block_api::compress256;

/// A block of a message, the unit that SHA-256 processes.
pub type Block = [u8; 64];

/// The initial state (FIPS 180-4, section 5.3.3).
pub(crate) const INITIAL: [u32; 8] =
    [0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a, 0x510e_527f, 0x9b05_688c, 0x1f83_d9ab, 0x5be0_cd19];

/// Returns the digest of a message's blocks.
pub(crate) fn hash_one(blocks: &[Block]) -> [u8; 32] {
    let mut state = INITIAL;
    compress256(&mut state, blocks);
    to_digest(state)
}

/// Continues from a digest with the blocks that follow those already hashed.
pub(crate) fn resume(digest: &mut [u8; 32], blocks: &[Block]) {
    let mut state = [0; 8];
    for (word, bytes) in state.iter_mut().zip(digest.as_chunks().0) {
        *word = u32::from_be_bytes(*bytes);
    }
    compress256(&mut state, blocks);
    *digest = to_digest(state);
}

/// Returns the state as bytes. After the last block, this is the digest.
fn to_digest(state: [u32; 8]) -> [u8; 32] {
    let mut digest = [0; 32];
    for (bytes, word) in digest.as_chunks_mut().0.iter_mut().zip(state) {
        *bytes = word.to_be_bytes();
    }
    digest
}

/// Returns a block, or a part of one, as the vector instructions need it. It compiles to a single load.
#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
#[inline]
pub(crate) fn words_of_64_bits<const N: usize>(bytes: &[u8]) -> [i64; N] {
    let mut words = [0; N];
    for (word, bytes) in words.iter_mut().zip(bytes.as_chunks().0) {
        *word = i64::from_le_bytes(*bytes);
    }
    words
}
