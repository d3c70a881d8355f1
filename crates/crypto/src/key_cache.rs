//! A cache of parsed public keys.

use alloc::string::{String, ToString};

use crate::{
    Digest, KeyError, KeyName, KeyNameError, SignatureType, VerifyingKey, Vkey, key_table::KeyTable,
};

/// Maximum number of parsed keys, about 1 KiB each at most. All are forgotten when there is no room.
const MAX_KEYS: usize = 512;

/// Recently parsed public keys.
///
/// Parsing a key takes a square root, which costs a third as much as a signature in a batch, and most entries
/// of a log are signed by few keys. The cache never changes a result.
#[derive(Debug, Default)]
pub struct KeyCache {
    parsed: KeyTable<Known>,
}

#[derive(Debug)]
struct Known {
    key: VerifyingKey,
    /// The key with its last name.
    named: Option<CachedVkey>,
}

/// A vkey in a [`KeyCache`], with the forms in which entries and searches need it.
#[derive(Debug)]
pub struct CachedVkey {
    vkey: Vkey,
    text: String,
    digest: Digest,
}

impl CachedVkey {
    /// Returns the vkey.
    #[must_use]
    pub const fn vkey(&self) -> &Vkey {
        &self.vkey
    }

    /// Returns the vkey as it is displayed.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the SHA-256 digest of the vkey's text.
    #[must_use]
    pub const fn digest(&self) -> &Digest {
        &self.digest
    }
}

impl KeyCache {
    /// Creates an empty cache.
    #[must_use]
    pub const fn new() -> Self {
        Self { parsed: KeyTable::new() }
    }

    /// Parses a key as [`VerifyingKey::from_bytes`] does.
    pub fn parse(&mut self, bytes: [u8; 32]) -> Result<VerifyingKey, KeyError> {
        Ok(self.known(bytes)?.key)
    }

    /// Parses a name and a key, and joins them as [`Vkey::new`] does.
    pub fn named<E: From<KeyNameError> + From<KeyError>>(
        &mut self,
        name: &str,
        kind: SignatureType,
        bytes: [u8; 32],
    ) -> Result<&CachedVkey, E> {
        let Known { key, named } = self.known(bytes)?;
        named.take_if(|known| known.vkey.name().as_str() != name || known.vkey.kind() != kind);
        Ok(match named {
            Some(known) => known,
            None => {
                let vkey = Vkey::new(KeyName::new(name)?, kind, *key);
                let text = vkey.to_string();
                named.insert(CachedVkey { vkey, digest: Digest::of(text.as_bytes()), text })
            }
        })
    }

    fn known(&mut self, bytes: [u8; 32]) -> Result<&mut Known, KeyError> {
        if let Some(position) = self.parsed.position(&bytes) {
            return Ok(self.parsed.at_mut(position));
        }
        let key = VerifyingKey::from_bytes(bytes)?;
        if self.parsed.len() == MAX_KEYS {
            self.parsed = KeyTable::new();
        }
        let position = self.parsed.push(bytes, Known { key, named: None });
        Ok(self.parsed.at_mut(position))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::VkeyError;

    #[test]
    fn a_key_may_change_its_name_and_type() {
        let (mut cache, key) = (KeyCache::new(), crate::SigningKey::from_seed(&[1; 32]).verifying_key());
        let (plain, cosigner) = (SignatureType::Ed25519, SignatureType::CosignatureV1);
        let vkeys = [("a", plain), ("a", plain), ("b", plain), ("b", cosigner), ("a", plain)]
            .map(|(name, kind)| Vkey::new(KeyName::new(name).unwrap(), kind, key));
        for vkey in &vkeys {
            let cached =
                cache.named::<VkeyError>(vkey.name().as_str(), vkey.kind(), *key.as_bytes()).unwrap();
            let text = vkey.to_string();
            assert_eq!(
                (cached.vkey(), cached.text(), *cached.digest()),
                (vkey, &*text, Digest::of(text.as_bytes()))
            );
        }
        for _ in 0..2 {
            let refusal = cache.named::<VkeyError>("a b", plain, *key.as_bytes()).unwrap_err();
            assert_eq!(refusal, VkeyError::Name(KeyNameError::Forbidden(' ')));
        }
    }

    #[test]
    fn the_cache_is_bounded_and_changes_no_result() {
        let mut cache = KeyCache::new();
        // About half of all digests are keys, and each is parsed twice.
        for i in 0..6 * MAX_KEYS {
            let bytes = *Digest::of(&(i / 2).to_be_bytes()).as_bytes();
            let point = |key: VerifyingKey| key.point;
            assert_eq!(cache.parse(bytes).map(point), VerifyingKey::from_bytes(bytes).map(point));
            assert!(cache.parsed.len() <= MAX_KEYS);
        }
    }
}
