//! NaCl sealed boxes (`crypto_box_seal` of libsodium) to Ed25519 keys, as the Python node `gossip` makes them.
//!
//! ```text
//! sealed box = ephemeral X25519 key (32) || Poly1305 tag (16) || XSalsa20 ciphertext
//! nonce      = BLAKE2b-192( ephemeral key || receiver's X25519 key )
//! ```
//!
//! Anybody can make such a box, and nothing in it names its author.

use alloc::vec::Vec;

use blake2::{Blake2b, Digest as _, digest::consts::U24};
use curve25519_dalek::{edwards::CompressedEdwardsY, montgomery::MontgomeryPoint};
use jurat_crypto::{OpenError, SigningKey, VerifyingKey};
use poly1305::Poly1305;
use salsa20::{
    XSalsa20,
    cipher::{KeyInit, KeyIvInit, StreamCipher, consts::U10},
    hsalsa,
};
use sha2::Sha512;
use zeroize::Zeroizing;

const KEY: usize = 32;
const TAG: usize = 16;

/// Number of bytes that sealing adds.
pub const SEALED_BOX_OVERHEAD: usize = KEY + TAG;

/// Seals `plaintext` to the owner of an Ed25519 key. `ephemeral` must be random and new for each box.
///
/// This fails only for a key that agrees on the same secret with everybody, which [`VerifyingKey`] excludes.
pub fn seal_box(
    plaintext: &[u8],
    receiver: &VerifyingKey,
    ephemeral: &[u8; 32],
) -> Result<Vec<u8>, OpenError> {
    let point = CompressedEdwardsY(*receiver.as_bytes()).decompress().ok_or(OpenError)?;
    let receiver = point.to_montgomery();
    let own = MontgomeryPoint::mul_base_clamped(*ephemeral);
    let (mut cipher, authenticator) = cipher(&own, &receiver, ephemeral, &receiver)?;
    let mut sealed = Vec::with_capacity(SEALED_BOX_OVERHEAD + plaintext.len());
    sealed.extend_from_slice(own.as_bytes());
    sealed.extend_from_slice(&[0; TAG]);
    sealed.extend_from_slice(plaintext);
    let (head, ciphertext) = sealed.split_at_mut(SEALED_BOX_OVERHEAD);
    cipher.apply_keystream(ciphertext);
    head[KEY..].copy_from_slice(&authenticator.compute_unpadded(ciphertext));
    Ok(sealed)
}

/// Opens a box that was sealed to this key.
pub fn open_box(sealed: &[u8], key: &SigningKey) -> Result<Zeroizing<Vec<u8>>, OpenError> {
    let (ephemeral, rest) = sealed.split_first_chunk::<KEY>().ok_or(OpenError)?;
    let (tag, ciphertext) = rest.split_first_chunk::<TAG>().ok_or(OpenError)?;
    // RFC 8032, section 5.1.5: the scalar is the first half of the seed's digest.
    let digest = Zeroizing::new(<[u8; 64]>::from(Sha512::digest(*Zeroizing::new(key.to_seed()))));
    let mut secret = Zeroizing::new([0; KEY]);
    secret.copy_from_slice(&digest[..KEY]);
    let (theirs, own) = (MontgomeryPoint(*ephemeral), MontgomeryPoint::mul_base_clamped(*secret));
    let (mut cipher, authenticator) = cipher(&theirs, &own, &secret, &theirs)?;
    // The tag depends on a key that is used once, so the time that a comparison takes reveals nothing.
    if *authenticator.compute_unpadded(ciphertext) != *tag {
        return Err(OpenError);
    }
    let mut plaintext = Zeroizing::new(ciphertext.to_vec());
    cipher.apply_keystream(&mut plaintext);
    Ok(plaintext)
}

/// Returns the cipher after its first 32 bytes, which are the authenticator's key.
fn cipher(
    ephemeral: &MontgomeryPoint,
    receiver: &MontgomeryPoint,
    secret: &[u8; 32],
    other: &MontgomeryPoint,
) -> Result<(XSalsa20, Poly1305), OpenError> {
    let shared = Zeroizing::new(other.mul_clamped(*secret).to_bytes());
    if *shared == [0; 32] {
        return Err(OpenError);
    }
    let key = hsalsa::<U10>(&(*shared).into(), &[0; 16].into());
    let nonce = Blake2b::<U24>::new().chain_update(ephemeral.as_bytes()).chain_update(receiver.as_bytes());
    let mut cipher = XSalsa20::new(&key, &nonce.finalize());
    let mut one_time_key = Zeroizing::new([0; 32]);
    cipher.apply_keystream(&mut *one_time_key);
    Ok((cipher, Poly1305::new((&*one_time_key).into())))
}
