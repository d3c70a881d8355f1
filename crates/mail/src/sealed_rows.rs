//! Secret rows on a node's disk, sealed by a key of their own.
//!
//! A file does not forget: a database leaves old pages behind, and a backup keeps them. So secret rows are
//! sealed by a key that lives for an hour of use, and only until its owner erases something. Then a new key
//! seals all rows again and the old one is erased, and with it every former copy of a row.

use std::collections::BTreeMap;

use chacha20poly1305::{
    KeyInit, XChaCha20Poly1305,
    aead::{Aead, Payload},
};
use rand::{Rng as _, rngs::StdRng};
use zeroize::Zeroizing;

/// Time for which a storage key seals new rows, in seconds.
pub const STORAGE_KEY_LIFE: u32 = 3_600;
const NONCE: usize = 24;

/// The name of a row.
pub(crate) trait RowName {
    /// A label that is sealed with a secret row, so that no row can replace another. `None` if the row is
    /// stored as it is.
    fn seal_label(&self) -> Option<Vec<u8>>;
}

/// A row before it is sealed.
#[derive(Debug)]
pub(crate) struct PlainRow<R> {
    name: R,
    value: Option<Zeroizing<Vec<u8>>>,
}

impl<R> PlainRow<R> {
    #[cfg(test)]
    pub(crate) fn into_bytes(self) -> Vec<u8> {
        self.value.unwrap().to_vec()
    }

    pub(crate) const fn removed(name: R) -> Self {
        Self { name, value: None }
    }

    pub(crate) fn open(name: R, value: Vec<u8>) -> Self {
        Self { name, value: Some(Zeroizing::new(value)) }
    }

    /// Returns the row as it is stored, unless it is secret.
    pub(crate) fn unless_secret(self) -> Option<(R, Option<Vec<u8>>)>
    where
        R: RowName,
    {
        self.name.seal_label().is_none().then(|| (self.name, self.value.map(|value| value.to_vec())))
    }
}

/// A key that seals rows on this node's disk, and its number. Later keys have higher numbers.
#[derive(Clone)]
pub struct StorageKey {
    /// The number of the key: the second in which it was made.
    pub number: u32,
    /// The key.
    pub key: Zeroizing<[u8; 32]>,
}

impl std::fmt::Debug for StorageKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("StorageKey").field("number", &self.number).finish_non_exhaustive()
    }
}

/// Seals rows and opens them.
#[derive(Default)]
pub(crate) struct SealedRows {
    keys: BTreeMap<u32, Zeroizing<[u8; 32]>>,
    /// True if the last key has sealed something, or if a row that it sealed was removed.
    is_used: bool,
    /// True if the owner has erased something, whose copies must not outlive the next write.
    is_spent: bool,
}

impl SealedRows {
    pub(crate) fn add(&mut self, key: StorageKey) {
        self.keys.insert(key.number, key.key);
        self.is_used = false;
        self.is_spent = false;
    }

    /// Adds a key from the disk. Rows that it sealed may have been removed since, so it counts as used. Several keys
    /// mean that a crash interrupted a renewal, which is then due at once.
    pub(crate) fn restore(&mut self, key: StorageKey) {
        self.keys.insert(key.number, key.key);
        self.is_used = true;
        self.is_spent = self.keys.len() > 1;
    }

    pub(crate) fn has_key(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Forgets all keys but the last.
    pub(crate) fn keep_last(&mut self) {
        while self.keys.len() > 1 {
            self.keys.pop_first();
        }
    }

    /// Records that the owner has erased something.
    pub(crate) const fn spend(&mut self) {
        self.is_spent = true;
    }

    /// Returns the number of the next key, if a new one is due.
    pub(crate) fn wants_new(&self, now: u32) -> Option<u32> {
        let Some((last, _)) = self.keys.last_key_value() else { return Some(now) };
        let is_old = last.saturating_add(STORAGE_KEY_LIFE) <= now;
        // If the clock was set back, the new number must still be above the last.
        (self.is_spent || self.is_used && is_old).then(|| now.max(last.saturating_add(1)))
    }

    /// Seals a row for the disk. Without a key, secret rows are dropped: a node has a key before it does
    /// anything.
    pub(crate) fn seal<R: RowName>(
        &mut self,
        PlainRow { name, value }: PlainRow<R>,
        entropy: &mut StdRng,
    ) -> Option<(R, Option<Vec<u8>>)> {
        let Some(label) = name.seal_label() else { return Some((name, value.map(|value| value.to_vec()))) };
        self.is_used = true;
        let Some(value) = value else { return Some((name, None)) };
        let (number, key) = self.keys.last_key_value()?;
        let mut nonce = [0; NONCE];
        entropy.fill_bytes(&mut nonce);
        let payload = Payload { msg: &value, aad: &label };
        let sealed = XChaCha20Poly1305::new((&**key).into()).encrypt(&nonce.into(), payload).ok()?;
        Some((name, Some([&number.to_be_bytes()[..], &nonce, &sealed].concat())))
    }

    /// Opens a row, if its key is known and nobody has changed it.
    pub(crate) fn open<R: RowName>(&self, name: &R, value: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
        let Some(label) = name.seal_label() else { return Some(Zeroizing::new(value.to_vec())) };
        let (number, rest) = value.split_first_chunk()?;
        let (nonce, sealed) = rest.split_first_chunk::<NONCE>()?;
        let key = self.keys.get(&u32::from_be_bytes(*number))?;
        let payload = Payload { msg: sealed, aad: &label };
        let opened = XChaCha20Poly1305::new((&**key).into()).decrypt(nonce.into(), payload).ok()?;
        Some(Zeroizing::new(opened))
    }
}

impl std::fmt::Debug for SealedRows {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SealedRows").field("keys", &self.keys.len()).finish_non_exhaustive()
    }
}
