//! A table of values by public key.

use alloc::{collections::BTreeMap, vec::Vec};

use crate::Digest;

/// Values by the encodings of keys, in the order of their insertion.
///
/// Senders choose their keys, and this crate has no secret for a hash table. So a tree bounds the time of a look-up, and
/// a guess by the key's first byte usually saves searching it.
#[derive(Debug)]
pub(crate) struct KeyTable<T> {
    rows: Vec<([u8; 32], T)>,
    /// Position of each key. As a `Digest`, its bytes are compared faster.
    positions: BTreeMap<Digest, usize>,
    /// Position of the latest key with each first byte.
    guesses: [u16; 256],
}

impl<T> KeyTable<T> {
    pub(crate) const fn new() -> Self {
        Self { rows: Vec::new(), positions: BTreeMap::new(), guesses: [0; _] }
    }

    pub(crate) const fn len(&self) -> usize {
        self.rows.len()
    }

    #[inline]
    pub(crate) fn position(&self, key: &[u8; 32]) -> Option<usize> {
        let guess = usize::from(self.guesses[usize::from(key[0])]);
        match self.rows.get(guess) {
            Some((known, _)) if known == key => Some(guess),
            _ => self.positions.get(&Digest::from_bytes(*key)).copied(),
        }
    }

    /// Adds a key that has no position yet, and returns its position.
    pub(crate) fn push(&mut self, key: [u8; 32], value: T) -> usize {
        let position = self.rows.len();
        self.guesses[usize::from(key[0])] = u16::try_from(position).unwrap_or(0);
        self.positions.insert(Digest::from_bytes(key), position);
        self.rows.push((key, value));
        position
    }

    pub(crate) fn at(&self, position: usize) -> &T {
        &self.rows[position].1
    }

    pub(crate) fn at_mut(&mut self, position: usize) -> &mut T {
        &mut self.rows[position].1
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &T> {
        self.rows.iter().map(|(_, value)| value)
    }
}

impl<T> Default for KeyTable<T> {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_with_the_same_first_byte_are_kept_apart() {
        let key = |number: usize| *Digest::of(&number.to_be_bytes()).as_bytes();
        let (mut table, count) = (KeyTable::new(), usize::from(u16::MAX) + 300);
        for number in 0..count {
            assert_eq!(table.position(&key(number)), None);
            assert_eq!(table.push(key(number), !number), number);
        }
        for number in 0..count {
            assert_eq!(table.position(&key(number)).map(|position| *table.at(position)), Some(!number));
        }
    }
}
