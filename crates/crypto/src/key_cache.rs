//! A cache of parsed public keys.

use alloc::{
    boxed::Box,
    collections::{BTreeMap, btree_map::Entry},
    string::ToString,
};

use crate::{
    Digest, KeyError, KeyName, SignatureType, VerifyingKey, Vkey,
    batch::{FrequentKeys, Lanes},
};

/// Maximum number of parsed keys, less than 1 KiB each. All are forgotten when there is no room.
const MAX_KEYS: usize = 512;

/// Recently parsed public keys.
///
/// Parsing a key takes a square root, which costs a third as much as a signature in a batch, and most entries
/// of a log are signed by few keys. Keys that occur in many [batches](crate::SignatureBatch::find_invalid_with) are also
/// prepared for shorter sums. The cache never changes a result.
#[derive(Debug, Default)]
pub struct KeyCache {
    parsed: BTreeMap<Digest, Box<Known>>,
    pub(crate) frequent: FrequentKeys<Lanes>,
}

#[derive(Debug)]
struct Known {
    key: VerifyingKey,
    /// The key with its last name, and the digest of that vkey once it is needed.
    named: Option<(Vkey, Option<Digest>)>,
}

impl KeyCache {
    /// Creates an empty cache.
    #[must_use]
    pub const fn new() -> Self {
        Self { parsed: BTreeMap::new(), frequent: FrequentKeys::new() }
    }

    /// Parses a key as [`VerifyingKey::from_bytes`] does.
    pub fn parse(&mut self, bytes: [u8; 32]) -> Result<VerifyingKey, KeyError> {
        Ok(self.known(bytes)?.key)
    }

    /// Parses a key, and names it as [`Vkey::new`] does.
    pub fn named(&mut self, name: KeyName, kind: SignatureType, bytes: [u8; 32]) -> Result<Vkey, KeyError> {
        let Known { key, named } = self.known(bytes)?;
        let copy = match named {
            Some((vkey, _)) => vkey.copy_if_named(name, kind),
            None => Err(name),
        };
        Ok(copy.unwrap_or_else(|name| named.insert((Vkey::new(name, kind, *key), None)).0.clone()))
    }

    /// Returns the SHA-256 digest of a vkey's text.
    pub fn digest_of(&mut self, vkey: &Vkey) -> Digest {
        let hash = || Digest::of(vkey.to_string().as_bytes());
        match self
            .parsed
            .get_mut(&Digest::from_bytes(*vkey.key().as_bytes()))
            .and_then(|known| known.named.as_mut())
        {
            Some((known, digest)) if known == vkey => *digest.get_or_insert_with(hash),
            _ => hash(),
        }
    }

    fn known(&mut self, bytes: [u8; 32]) -> Result<&mut Known, KeyError> {
        let place = Digest::from_bytes(bytes);
        if self.parsed.len() == MAX_KEYS && !self.parsed.contains_key(&place) {
            self.parsed.clear();
        }
        Ok(match self.parsed.entry(place) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(free) => {
                free.insert(Box::new(Known { key: VerifyingKey::from_bytes(bytes)?, named: None }))
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Digest;

    #[test]
    fn a_key_may_change_its_name_and_type() {
        let (mut cache, key) = (KeyCache::new(), crate::SigningKey::from_seed(&[1; 32]).verifying_key());
        let (plain, cosigner) = (SignatureType::Ed25519, SignatureType::CosignatureV1);
        let vkeys = [("a", plain), ("a", plain), ("b", plain), ("b", cosigner), ("a", plain)]
            .map(|(name, kind)| Vkey::new(KeyName::new(name).unwrap(), kind, key));
        for vkey in &vkeys {
            assert_eq!(cache.named(vkey.name().clone(), vkey.kind(), *key.as_bytes()).as_ref(), Ok(vkey));
            for any in &vkeys {
                assert_eq!(cache.digest_of(any), Digest::of(any.to_string().as_bytes()));
            }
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
