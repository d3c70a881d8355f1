//! A cache of parsed public keys.

use alloc::{boxed::Box, collections::BTreeMap};

use crate::{Digest, KeyError, VerifyingKey};

/// Maximum number of keys in a cache, about 250 bytes each. A full cache is emptied.
const MAX_KEYS: usize = 512;

/// Recently parsed public keys.
///
/// Parsing a key takes a square root, which costs a third as much as a signature in a batch, and most entries
/// of a log are signed by few keys. The cache never changes a result.
#[derive(Debug, Default)]
pub struct KeyCache(BTreeMap<Digest, Box<VerifyingKey>>);

impl KeyCache {
    /// Creates an empty cache.
    #[must_use]
    pub const fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// Parses a key as [`VerifyingKey::from_bytes`] does.
    pub fn parse(&mut self, bytes: [u8; 32]) -> Result<VerifyingKey, KeyError> {
        if let Some(key) = self.0.get(&Digest::from_bytes(bytes)) {
            return Ok(**key);
        }
        let key = VerifyingKey::from_bytes(bytes)?;
        if self.0.len() == MAX_KEYS {
            self.0.clear();
        }
        self.0.insert(Digest::from_bytes(bytes), Box::new(key));
        Ok(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Digest;

    #[test]
    fn the_cache_is_bounded_and_changes_no_result() {
        let mut cache = KeyCache::new();
        // About half of all digests are keys, and each is parsed twice.
        for i in 0..6 * MAX_KEYS {
            let bytes = *Digest::of(&(i / 2).to_be_bytes()).as_bytes();
            let point = |key: VerifyingKey| key.point;
            assert_eq!(cache.parse(bytes).map(point), VerifyingKey::from_bytes(bytes).map(point));
            assert!(cache.0.len() <= MAX_KEYS);
        }
    }
}
