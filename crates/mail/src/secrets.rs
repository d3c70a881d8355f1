//! Secrets on a node's disk, sealed under the node's key so that its passphrase protects them.
//!
//! ```text
//! sealed = nonce (24) || XChaCha20-Poly1305 of the secret (48) || the first 4 bytes of H( both )
//! ```

use std::fmt;

use chacha20poly1305::{KeyInit as _, XChaCha20Poly1305, aead::Aead as _};
use jurat_crypto::{Digest, SigningKey};
use zeroize::Zeroizing;

/// Size of a sealed secret, in bytes.
pub const SEALED_SECRET_BYTES: usize = 24 + 48 + CHECK_BYTES;
/// Size of the checksum, which shows damage to somebody without the node's key.
const CHECK_BYTES: usize = 4;

/// The key that seals a node's secrets.
pub struct SecretSeal(Zeroizing<[u8; 32]>);

impl SecretSeal {
    /// Derives the key from a node's link key.
    #[must_use]
    pub fn new(link: &SigningKey) -> Self {
        let seed = Zeroizing::new(link.to_seed());
        Self(Zeroizing::new(*Digest::of_parts(&[b"jurat/v1/secret-seal\n", &*seed]).as_bytes()))
    }

    /// Seals a secret. The nonce must be random.
    #[must_use]
    pub fn seal(&self, secret: &[u8], nonce: [u8; 24]) -> Option<Vec<u8>> {
        let ciphertext = self.cipher().encrypt(&nonce.into(), secret).ok()?;
        let check = Digest::of_parts(&[&nonce, &ciphertext]);
        Some([&nonce[..], &ciphertext, &check.as_bytes()[..CHECK_BYTES]].concat())
    }

    /// Opens a secret, unless it is damaged or another node's.
    #[must_use]
    pub fn open<const N: usize>(&self, sealed: &[u8]) -> Option<Zeroizing<[u8; N]>> {
        <[u8; N]>::try_from(&self.open_bytes(sealed)?[..]).ok().map(Zeroizing::new)
    }

    /// Like [`open`](Self::open), for a secret of any length.
    pub(crate) fn open_bytes(&self, sealed: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
        let (nonce, ciphertext) = sealed.split_last_chunk::<CHECK_BYTES>()?.0.split_first_chunk::<24>()?;
        self.cipher().decrypt(nonce.into(), ciphertext).ok().map(Zeroizing::new)
    }

    /// Returns a name for something that tells nothing without the node's key.
    #[must_use]
    pub fn name(&self, of: &[u8]) -> Digest {
        Digest::of_parts(&[of, &*self.0])
    }

    /// Returns true if these bytes are an undamaged secret of any node.
    #[must_use]
    pub fn is_intact(sealed: &[u8]) -> bool {
        let parts = sealed.split_last_chunk::<CHECK_BYTES>();
        parts.is_some_and(|(body, check)| Digest::of(body).as_bytes().starts_with(check))
    }

    fn cipher(&self) -> XChaCha20Poly1305 {
        XChaCha20Poly1305::new((&*self.0).into())
    }
}

impl fmt::Debug for SecretSeal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecretSeal")
    }
}
