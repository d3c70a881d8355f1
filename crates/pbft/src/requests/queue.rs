//! A queue whose items are also found by digest, in constant time.

use alloc::collections::VecDeque;
use core::{
    fmt,
    hash::{BuildHasher as _, Hash, Hasher},
};

use foldhash::fast::FixedState;
use hashbrown::{HashTable, hash_table::Entry};

use crate::RequestDigest;

/// Items in the order of their arrival. Each gets the next arrival number.
#[derive(Clone)]
pub(super) struct Queue<T> {
    /// Items and the gaps that removed ones have left. The first is never a gap.
    places: VecDeque<Place<T>>,
    /// Number of places that have left the front.
    front: usize,
    /// Position of each item, including the places that have left the front.
    positions: HashTable<usize>,
    hasher: FixedState,
    next_arrival: u64,
}

#[derive(Clone, Hash, Debug)]
struct Place<T> {
    digest: RequestDigest,
    arrival: u64,
    item: Option<T>,
}

impl<T> Queue<T> {
    /// Creates an empty queue. Clients choose digests, so the seed must be secret. No result depends on it.
    pub(super) const fn new(seed: u64) -> Self {
        let hasher = FixedState::with_seed(seed);
        Self { places: VecDeque::new(), front: 0, positions: HashTable::new(), hasher, next_arrival: 0 }
    }

    pub(super) fn len(&self) -> usize {
        self.positions.len()
    }

    /// Appends an item; returns false if the digest has one already.
    pub(super) fn push(&mut self, digest: RequestDigest, item: T) -> bool {
        let is_new = self.push_place(Place { digest, arrival: self.next_arrival, item: Some(item) });
        self.next_arrival += u64::from(is_new);
        is_new
    }

    fn push_place(&mut self, place: Place<T>) -> bool {
        let digest_at = |position: &usize| &self.places[position.wrapping_sub(self.front)].digest;
        let entry = self.positions.entry(
            self.hasher.hash_one(place.digest.0.halves()),
            |position| *digest_at(position) == place.digest,
            |position| self.hasher.hash_one(digest_at(position).0.halves()),
        );
        let Entry::Vacant(vacant) = entry else { return false };
        vacant.insert(self.front.wrapping_add(self.places.len()));
        self.places.push_back(place);
        true
    }

    /// Returns the number of items and gaps before an item.
    fn find(&self, digest: &RequestDigest) -> Option<usize> {
        let is_it = |position: &usize| self.places[position.wrapping_sub(self.front)].digest == *digest;
        Some(self.positions.find(self.hasher.hash_one(digest.0.halves()), is_it)?.wrapping_sub(self.front))
    }

    /// Returns an item with its arrival number.
    pub(super) fn get(&self, digest: &RequestDigest) -> Option<(u64, &T)> {
        let place = &self.places[self.find(digest)?];
        Some((place.arrival, place.item.as_ref()?))
    }

    pub(super) fn get_mut(&mut self, digest: &RequestDigest) -> Option<&mut T> {
        let place = self.find(digest)?;
        self.places[place].item.as_mut()
    }

    pub(super) fn remove(&mut self, digest: &RequestDigest) -> Option<T> {
        let is_it = |position: &usize| self.places[position.wrapping_sub(self.front)].digest == *digest;
        let (position, _) =
            self.positions.find_entry(self.hasher.hash_one(digest.0.halves()), is_it).ok()?.remove();
        let item = self.places[position.wrapping_sub(self.front)].item.take();
        while self.places.pop_front_if(|place| place.item.is_none()).is_some() {
            self.front = self.front.wrapping_add(1);
        }
        // Compact, so that gaps can't pile up behind an old item.
        if self.places.len() > 4 * self.len() + 16 {
            self.positions = HashTable::with_capacity(self.len());
            for place in core::mem::take(&mut self.places).into_iter().filter(|place| place.item.is_some()) {
                self.push_place(place);
            }
        }
        item
    }

    pub(super) fn clear(&mut self) {
        self.places.clear();
        self.positions.clear();
    }

    /// Returns the oldest item with its arrival number.
    pub(super) fn oldest(&self) -> Option<(u64, &T)> {
        self.places.front().and_then(|place| Some((place.arrival, place.item.as_ref()?)))
    }

    /// Returns the items from an arrival number on, with their numbers and digests.
    pub(super) fn since(&mut self, arrival: u64) -> impl Iterator<Item = (u64, RequestDigest, &mut T)> {
        let first = self.places.partition_point(|place| place.arrival < arrival);
        self.places
            .range_mut(first..)
            .filter_map(|place| Some((place.arrival, place.digest, place.item.as_mut()?)))
    }

    fn items(&self) -> impl Iterator<Item = &Place<T>> {
        self.places.iter().filter(|place| place.item.is_some())
    }
}

/// Gaps don't affect a queue's behaviour, so they are not hashed.
impl<T: Hash> Hash for Queue<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.next_arrival, self.len()).hash(state);
        self.items().for_each(|place| place.hash(state));
    }
}

impl<T: fmt::Debug> fmt::Debug for Queue<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.items()).finish()
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use jurat_crypto::Digest;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Digest 0 is never removed, so gaps pile up behind it.
        #[test]
        fn a_queue_behaves_like_a_list(seed: u64, steps in prop::collection::vec((any::<bool>(), 0..12_u8), 0..600)) {
            let mut queue = Queue { front: usize::MAX - 2, ..Queue::new(seed) };
            let mut list: Vec<(u64, RequestDigest)> = Vec::new();
            for (is_push, name) in steps {
                let (digest, arrival) = (RequestDigest(Digest::of(&[name])), queue.next_arrival);
                let known = list.iter().position(|(_, other)| *other == digest);
                prop_assert_eq!(queue.get(&digest).is_some(), known.is_some());
                if is_push || name == 0 {
                    prop_assert_eq!(queue.push(digest, arrival), known.is_none());
                    list.extend(known.is_none().then_some((arrival, digest)));
                } else {
                    prop_assert_eq!(queue.remove(&digest), known.map(|place| list.remove(place).0));
                }
                prop_assert_eq!(queue.oldest(), list.first().map(|(arrival, _)| (*arrival, arrival)));
                let later = list.iter().copied().filter(|(other, _)| *other >= arrival / 2);
                prop_assert!(queue.since(arrival / 2).map(|(arrival, digest, _)| (arrival, digest)).eq(later));
                prop_assert!(queue.places.len() <= 4 * list.len() + 16);
            }
        }
    }
}
