//! Keys that occur in many batches, prepared for shorter sums.
//!
//! The factor of a key has 256 bits, and that of a nonce 128. With 2^128 times the key at hand, the key's factor splits
//! into two of 128 bits, so a sum takes half the doublings and half the buckets.

use alloc::{boxed::Box, collections::BTreeMap, vec::Vec};
use core::fmt;

use curve25519_dalek::{EdwardsPoint, Scalar};

use super::arithmetic::Arithmetic;
use crate::Digest;

/// Number of batches after which a key is prepared. It has then cost about as much as its preparation, so no order of
/// keys can make the cache cost much more than it saves.
pub(super) const BATCHES: u8 = 12;
/// Maximum number of remembered keys, 300 bytes each.
const MAX_KEYS: usize = 1024;

/// A point, and 2^128 times that point.
pub(super) type Halves<A> = [<A as Arithmetic>::Point; 2];

/// The keys of recent batches.
pub(crate) struct FrequentKeys<A: Arithmetic>(BTreeMap<Digest, Seen<A>>);

enum Seen<A: Arithmetic> {
    /// The key was in this many batches.
    Rarely(u8),
    Often(Box<Halves<A>>),
}

impl<A: Arithmetic> FrequentKeys<A> {
    pub(crate) const fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// Counts one more batch for each of its keys, and returns the halves of the frequent ones.
    pub(super) fn count(
        &mut self,
        arithmetic: A,
        keys: &[([u8; 32], EdwardsPoint)],
    ) -> Vec<Option<Halves<A>>> {
        keys.iter().map(|key| self.count_one(arithmetic, key)).collect()
    }

    fn count_one(&mut self, arithmetic: A, key: &([u8; 32], EdwardsPoint)) -> Option<Halves<A>> {
        let place = Digest::from_bytes(key.0);
        if self.0.len() == MAX_KEYS && !self.0.contains_key(&place) {
            self.make_room();
        }
        let seen = self.0.entry(place).or_insert(Seen::Rarely(0));
        match seen {
            Seen::Often(halves) => Some(**halves),
            Seen::Rarely(batches @ ..BATCHES) => {
                *batches += 1;
                None
            }
            Seen::Rarely(_) => {
                let raised = key.1 * (Scalar::from(u128::MAX) + Scalar::ONE);
                let [Some(point), Some(raised)] =
                    arithmetic.convert(&[*key, (raised.compress().0, raised)])[..]
                else {
                    return None;
                };
                *seen = Seen::Often(Box::new([point, raised]));
                Some([point, raised])
            }
        }
    }

    /// Forgets the rare keys, and the frequent ones too if they take more than half of the room.
    fn make_room(&mut self) {
        self.0.retain(|_, seen| matches!(seen, Seen::Often(_)));
        if self.0.len() > MAX_KEYS / 2 {
            self.0.clear();
        }
    }
}

impl<A: Arithmetic> Default for FrequentKeys<A> {
    fn default() -> Self {
        Self::new()
    }
}

impl<A: Arithmetic> fmt::Debug for FrequentKeys<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "FrequentKeys({} keys)", self.0.len())
    }
}

#[cfg(test)]
mod tests {
    use curve25519_dalek::constants::ED25519_BASEPOINT_POINT;

    use super::{super::arithmetic::Dalek, *};

    fn keys(numbers: core::ops::Range<usize>) -> Vec<([u8; 32], EdwardsPoint)> {
        numbers
            .map(|number| (*Digest::of(&number.to_be_bytes()).as_bytes(), ED25519_BASEPOINT_POINT))
            .collect()
    }

    fn frequent(cache: &mut FrequentKeys<Dalek>, numbers: core::ops::Range<usize>) -> usize {
        let count = cache.count(Dalek, &keys(numbers)).iter().flatten().count();
        assert!(cache.0.len() <= MAX_KEYS);
        count
    }

    #[test]
    fn frequent_keys_outlast_a_flood_of_rare_ones() {
        let cache = &mut FrequentKeys::new();
        (0..BATCHES).for_each(|_| assert_eq!(frequent(cache, 0..3), 0));
        assert_eq!(frequent(cache, 0..4), 3);
        assert_eq!(frequent(cache, 4..3 * MAX_KEYS), 0);
        assert_eq!(frequent(cache, 0..4), 3);
    }

    #[test]
    fn new_frequent_keys_replace_old_ones() {
        let cache = &mut FrequentKeys::new();
        for first in [0, MAX_KEYS] {
            let numbers = first..first + MAX_KEYS * 3 / 4;
            assert!((0..2 * BATCHES).any(|_| frequent(cache, numbers.clone()) == numbers.len()));
        }
    }
}
