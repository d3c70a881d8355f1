//! Large batches of signatures with a warm cache of keys, compared with single checks.

use std::{cell::RefCell, sync::LazyLock};

use jurat_crypto::{Digest, KeyCache, Signature, SignatureBatch, SigningKey, VerifyingKey};
use rand::{SeedableRng, rngs::StdRng};

use super::{Seed, seed};

/// A key, a message and a signature.
type Signed = (VerifyingKey, [u8; 2], [u8; 64]);

/// Number of keys in the valid batch.
const KEYS: u8 = 24;
/// Maximum number of edits to one batch.
const MAX_EDITS: usize = 16;

static VALID: LazyLock<Vec<Signed>> = LazyLock::new(|| {
    (0..43).flat_map(|round| (0..KEYS).map(move |key| sign(&[key; 32], [round, key]))).collect()
});

thread_local! {
    static CACHE: RefCell<KeyCache> = const { RefCell::new(KeyCache::new()) };
}

fn sign(secret: &[u8; 32], message: [u8; 2]) -> Signed {
    let key = SigningKey::from_seed(secret);
    (key.verifying_key(), message, key.sign(&message).to_bytes())
}

fn find_invalid(signed: &[Signed], weights: [u8; 32], cache: &mut KeyCache) -> Vec<usize> {
    let mut batch = SignatureBatch::new();
    for (key, message, signature) in signed {
        batch.push(
            &cache.parse(*key.as_bytes()).expect("a valid key"),
            message,
            &Signature::from_bytes(*signature),
        );
    }
    batch.find_invalid(StdRng::from_seed(weights))
}

/// The input is the batch's size, followed by edits: a position, a kind and 32 bytes.
pub(super) fn batch(input: &[u8]) -> Option<()> {
    let (size, edits) = input.split_first_chunk()?;
    let mut signed = VALID[..=usize::from(u16::from_be_bytes(*size)) % VALID.len()].to_vec();
    for [high, low, kind, bytes @ ..] in edits.as_chunks::<35>().0.iter().take(MAX_EDITS) {
        let position = usize::from(u16::from_be_bytes([*high, *low])) % signed.len();
        let item = &mut signed[position];
        match kind % 5 {
            0 => *item = sign(bytes, item.1),
            1 => item.0 = VerifyingKey::from_bytes(*bytes).unwrap_or(item.0),
            2 => item.2[..32].copy_from_slice(bytes),
            3 => item.2[32..].copy_from_slice(bytes),
            _ => item.2[usize::from(bytes[0] % 64)] ^= bytes[1],
        }
    }

    let is_invalid = |number: &usize| {
        let item @ (key, message, signature) = &signed[*number];
        *item != VALID[*number] && key.verify(message, &Signature::from_bytes(*signature)).is_err()
    };
    let expected: Vec<_> = (0..signed.len()).filter(is_invalid).collect();
    let weights = *Digest::of(input).as_bytes();
    assert_eq!(CACHE.with_borrow_mut(|cache| find_invalid(&signed, weights, cache)), expected);
    Some(())
}

pub(super) fn batch_seeds() -> Vec<Seed> {
    let edits = (0..5).flat_map(|kind| [kind; 35]);
    vec![seed("valid", [4, 0]), seed("edited", [2, 0].into_iter().chain(edits).collect::<Vec<u8>>())]
}
