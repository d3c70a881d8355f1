//! `BLAKE2b` (RFC 7693) of several short messages at once.

#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
mod avx2;

/// A message of at most 128 bytes, followed by zeros.
pub type ShortMessage = [u8; 128];

/// Hashes four messages at once with `BLAKE2b`, on processors with AVX2. This is more than three times as fast
/// as hashing them one by one.
#[derive(Clone, Copy, Debug)]
pub struct FourBlake2b {
    /// The state before a message's only block. Created only in this file, and only if the processor has
    /// AVX2.
    #[cfg_attr(
        not(all(target_arch = "x86_64", target_feature = "sse2")),
        expect(dead_code, reason = "never created")
    )]
    state: [u64; 8],
}

/// The initial state without parameters (RFC 7693, section 2.6).
#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
pub(crate) const INITIAL: [u64; 8] = [
    0x6a09_e667_f3bc_c908,
    0xbb67_ae85_84ca_a73b,
    0x3c6e_f372_fe94_f82b,
    0xa54f_f53a_5f1d_36f1,
    0x510e_527f_ade6_82d1,
    0x9b05_688c_2b3e_6c1f,
    0x1f83_d9ab_fb41_bd6b,
    0x5be0_cd19_137e_2179,
];

#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
cpufeatures::new!(has_avx2, "avx2");

impl FourBlake2b {
    /// Creates a hasher for digests of `length` bytes, 1 to 64, with a personalisation but without key and
    /// salt. Returns `None` if the processor has no AVX2.
    #[must_use]
    pub fn new(length: u8, personalisation: &[u8; 16]) -> Option<Self> {
        #[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
        if has_avx2::get() && (1..=64).contains(&length) {
            let mut state = INITIAL;
            // Fanout 1 and depth 1, in the first bytes of the parameter block.
            state[0] ^= u64::from(length) | 1 << 16 | 1 << 24;
            for (word, bytes) in state[6..].iter_mut().zip(personalisation.as_chunks().0) {
                *word ^= u64::from_le_bytes(*bytes);
            }
            return Some(Self { state });
        }
        let _ = (length, personalisation);
        None
    }

    /// Returns the digests of four messages of `length` bytes, at most 128. Only the first bytes of each
    /// result belong to the digest, as many as [`new`](Self::new) was given.
    #[must_use]
    pub fn hash(&self, messages: &[ShortMessage; 4], length: u8) -> [[u8; 64]; 4] {
        #[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
        #[expect(unsafe_code, reason = "the called function is compiled for processors with AVX2")]
        // SAFETY: a `FourBlake2b` is created only if the processor has AVX2.
        return unsafe { avx2::hash(&self.state, messages, length) };
        #[cfg(not(all(target_arch = "x86_64", target_feature = "sse2")))]
        {
            let _ = (messages, length);
            [[0; 64]; 4]
        }
    }
}
