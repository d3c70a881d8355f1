//! SHA-512 (FIPS 180-4) of several messages at once, as batches of Ed25519 signatures need it.

#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
mod avx2;
#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
mod avx512;
#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
mod blocks;

use sha2::{Digest as _, Sha512};

#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
cpufeatures::new!(has_avx512, "avx512f");
#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
cpufeatures::new!(has_avx2, "avx2");

/// Number of messages that [`sha512_of_each`] hashes at once.
pub const SHA512_LANES: usize = 8;

/// Writes the SHA-512 digests of unpadded messages, in order. If `messages` and `digests` differ in length, the shorter
/// one counts.
///
/// With AVX-512 or AVX2, neighbouring messages of similar lengths are hashed at once. Others are hashed one by one.
pub fn sha512_of_each(messages: &[&[u8]], digests: &mut [[u8; 64]]) {
    for (messages, digests) in messages.chunks(SHA512_LANES).zip(digests.chunks_mut(SHA512_LANES)) {
        #[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
        #[expect(unsafe_code, reason = "the called function is compiled for processors with AVX-512")]
        if avx512::is_faster(messages) && has_avx512::get() {
            // SAFETY: the processor has AVX-512 F.
            unsafe { avx512::hash(messages, digests) };
            continue;
        }
        messages
            .chunks(4)
            .zip(digests.chunks_mut(4))
            .for_each(|(messages, digests)| hash_four(messages, digests));
    }
}

/// Writes the digests of at most four messages.
fn hash_four(messages: &[&[u8]], digests: &mut [[u8; 64]]) {
    #[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
    #[expect(unsafe_code, reason = "the called function is compiled for processors with AVX2")]
    if avx2::is_faster(messages) && has_avx2::get() {
        // SAFETY: the processor has AVX2.
        return unsafe { avx2::hash(messages, digests) };
    }
    for (message, digest) in messages.iter().zip(digests) {
        *digest = Sha512::digest(message).into();
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn assert_plain(messages: &[Vec<u8>], count: usize) {
        let mut digests = vec![[0xee; 64]; count];
        sha512_of_each(&messages.iter().map(Vec::as_slice).collect::<Vec<_>>(), &mut digests);
        let expected = messages.iter().map(|message| Sha512::digest(message).into());
        assert!(expected.chain([[0xee; 64]].into_iter().cycle()).take(count).eq(digests.clone()));
        // Processors with AVX-512 would otherwise rarely test the narrower vectors.
        for (messages, expected) in messages.chunks(4).zip(digests.chunks(4)) {
            let mut digests = vec![[0xee; 64]; expected.len()];
            hash_four(&messages.iter().map(Vec::as_slice).collect::<Vec<_>>(), &mut digests);
            assert_eq!(digests, expected);
        }
    }

    /// Covers every place of the padding in every lane.
    #[test]
    fn all_lengths_give_the_plain_hash() {
        for shortest in 0..400_usize {
            let message = |length| (length..2 * length).map(|i: usize| (i % 251).to_le_bytes()[0]).collect();
            assert_plain(&(shortest..shortest + SHA512_LANES).map(message).collect::<Vec<_>>(), SHA512_LANES);
        }
    }

    proptest! {
        #[test]
        fn any_messages_give_the_plain_hash(
            messages in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..900), 0..20),
            count in 0_usize..24,
        ) {
            assert_plain(&messages, count);
        }
    }
}
