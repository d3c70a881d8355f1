//! Keys that occur in many batches, prepared for shorter sums.
//!
//! The factor of a key has 256 bits, and that of a nonce 128. With 2^128 times the key at hand, the key's factor splits
//! into two of 128 bits. If all keys of a batch are prepared, its sum takes half the doublings and half the buckets.

use alloc::{boxed::Box, collections::BTreeMap, vec::Vec};
use core::{fmt, mem};

use curve25519_dalek::{EdwardsPoint, Scalar};

use super::arithmetic::Arithmetic;
use crate::Digest;

/// Number of batches after which a key is prepared. In as many batches, a prepared key saves about what it cost.
pub(super) const BATCHES: u8 = 24;
/// Maximum number of keys that one batch prepares, so that it is never much slower than others.
const PER_BATCH: usize = 8;
/// Maximum number of counted keys, and of prepared ones, which take 300 bytes each.
const MAX_KEYS: usize = 1024;
/// Number of batches after which the prepared keys that were in none of them are forgotten. Nothing else displaces a
/// prepared key, so keys that take turns are not prepared again and again.
const SWEEP: u16 = 1024;

/// A point, and 2^128 times that point.
pub(super) type Halves<A> = [<A as Arithmetic>::Point; 2];

/// The keys of recent batches.
pub(crate) struct FrequentKeys<A: Arithmetic> {
    /// Number of batches for each key that is not prepared.
    counts: BTreeMap<Digest, u8>,
    /// Each prepared key, and true if it was used since the last sweep.
    prepared: BTreeMap<Digest, (Box<Halves<A>>, bool)>,
    /// Number of batches since the last sweep.
    batches: u16,
}

impl<A: Arithmetic> FrequentKeys<A> {
    pub(crate) const fn new() -> Self {
        Self { counts: BTreeMap::new(), prepared: BTreeMap::new(), batches: 0 }
    }

    /// Counts one more batch for each of its keys, and returns the halves of the frequent ones.
    pub(super) fn count(
        &mut self,
        arithmetic: A,
        keys: &[([u8; 32], EdwardsPoint)],
    ) -> Vec<Option<Halves<A>>> {
        self.batches = (self.batches + 1) % SWEEP;
        if self.batches == 0 {
            self.prepared.retain(|_, (_, is_used)| mem::take(is_used));
        }
        let most = MAX_KEYS.min(self.prepared.len() + PER_BATCH);
        let halves_of = |key: &([u8; 32], EdwardsPoint)| {
            let place = Digest::from_bytes(key.0);
            if let Some((halves, is_used)) = self.prepared.get_mut(&place) {
                *is_used = true;
                return Some(**halves);
            }
            if self.count_one(place) <= BATCHES || self.prepared.len() == most {
                return None;
            }
            let halves = prepare(arithmetic, key)?;
            self.counts.remove(&place);
            self.prepared.insert(place, (Box::new(halves), true));
            Some(halves)
        };
        keys.iter().map(halves_of).collect()
    }

    /// Counts a key, and returns its count. Without room, all counts fall by one instead, so that rare keys give way
    /// (the summary of Misra and Gries).
    fn count_one(&mut self, place: Digest) -> u8 {
        if self.counts.len() == MAX_KEYS && !self.counts.contains_key(&place) {
            self.counts.retain(|_, count| {
                *count -= 1;
                *count > 0
            });
            return 0;
        }
        let count = self.counts.entry(place).or_default();
        *count = count.saturating_add(1);
        *count
    }
}

fn prepare<A: Arithmetic>(arithmetic: A, key: &([u8; 32], EdwardsPoint)) -> Option<Halves<A>> {
    // This multiplication skips the leading zeros of its factors.
    let factor = Scalar::from(u128::MAX) + Scalar::ONE;
    let raised = EdwardsPoint::vartime_double_scalar_mul_basepoint(&factor, &key.1, &Scalar::ZERO);
    let [point, raised] = arithmetic.convert(&[*key, (raised.compress().0, raised)])[..] else { return None };
    Some([point?, raised?])
}

impl<A: Arithmetic> Default for FrequentKeys<A> {
    fn default() -> Self {
        Self::new()
    }
}

impl<A: Arithmetic> fmt::Debug for FrequentKeys<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "FrequentKeys({} prepared)", self.prepared.len())
    }
}

#[cfg(test)]
mod tests {
    use core::ops::Range;

    use curve25519_dalek::constants::ED25519_BASEPOINT_POINT;

    use super::{
        super::arithmetic::{Dalek, in_lanes},
        *,
    };
    use crate::{KeyCache, SignatureBatch, SigningKey};

    /// Counts a batch of keys with these numbers, and returns how many of them are prepared.
    fn prepared(cache: &mut FrequentKeys<Dalek>, numbers: Range<usize>) -> usize {
        let key = |number: usize| (*Digest::of(&number.to_be_bytes()).as_bytes(), ED25519_BASEPOINT_POINT);
        let count = cache.count(Dalek, &numbers.map(key).collect::<Vec<_>>()).iter().flatten().count();
        assert!(cache.counts.len().max(cache.prepared.len()) <= MAX_KEYS);
        count
    }

    #[test]
    fn a_few_keys_at_a_time_are_prepared_among_many_rare_ones() {
        let cache = &mut FrequentKeys::new();
        (0..BATCHES).for_each(|_| assert_eq!(prepared(cache, 0..20), 0));
        assert_eq!([(); 3].map(|()| prepared(cache, 0..20)), [PER_BATCH, 2 * PER_BATCH, 20]);
        for round in 1..50 {
            prepared(cache, 0..30);
            assert_eq!(prepared(cache, 200 * round..200 * (round + 1)), 0);
        }
        assert_eq!(prepared(cache, 0..30), 30);
    }

    #[test]
    fn only_unused_keys_give_way() {
        let cache = &mut FrequentKeys::new();
        assert!((0..200).any(|_| prepared(cache, 0..MAX_KEYS) == MAX_KEYS));
        let both = MAX_KEYS - 5..MAX_KEYS + 3;
        (0..SWEEP).for_each(|_| assert_eq!(prepared(cache, both.clone()), 5));
        assert!((0..SWEEP).any(|_| prepared(cache, both.clone()) == 8));
        assert_eq!(cache.prepared.len(), 8);
    }

    #[test]
    fn a_key_is_not_taken_for_its_opposite() {
        let [key, opposite] =
            [ED25519_BASEPOINT_POINT, -ED25519_BASEPOINT_POINT].map(|point| (point.compress().0, point));
        let cache = &mut FrequentKeys::new();
        (0..BATCHES).for_each(|_| drop(cache.count(Dalek, &[key])));
        let points = cache.count(Dalek, &[key, opposite]).into_iter().map(|halves| Some(halves?[0]));
        assert_eq!(points.collect::<Vec<_>>(), [Some(key.1), None]);
    }

    #[test]
    fn forgeries_are_found_before_and_after_their_key_is_prepared() {
        let (cache, key) = (&mut KeyCache::new(), SigningKey::from_seed(&[1; 32]));
        for round in 0..BATCHES + 4 {
            let mut batch = SignatureBatch::new();
            for number in 0..4 {
                let message = [round, if number == round % 4 { 9 } else { number }];
                batch.push(&key.verifying_key(), &message, &key.sign(&[round, number]));
            }
            assert_eq!(batch.find_invalid_with(rand::rng(), cache), [usize::from(round % 4)]);
        }
        // The second one is the base point.
        assert_eq!(cache.frequent.prepared.len(), in_lanes().map_or(0, |_| 2));
    }
}
