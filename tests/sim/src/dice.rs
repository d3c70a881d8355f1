//! Random choices that follow from a seed.

use std::ops::RangeInclusive;

use rand::{Rng as _, RngExt as _, SeedableRng as _, rngs::StdRng};

/// A source of random choices. Components with a source of their own are not disturbed by the draws of others,
/// so that leaving a fault out of a plan does not change the rest of its history for a while.
#[derive(Debug)]
pub(super) struct Dice(StdRng);

impl Dice {
    /// Creates the dice of a seed for one purpose.
    pub(super) fn new(seed: u64, purpose: &str, number: usize) -> Self {
        let seed = jurat_crypto::Digest::of(format!("{seed} {purpose} {number}").as_bytes());
        Self(StdRng::from_seed(*seed.as_bytes()))
    }

    pub(super) fn number(&mut self) -> u64 {
        self.0.next_u64()
    }

    pub(super) fn within(&mut self, range: &RangeInclusive<u64>) -> u64 {
        self.0.random_range(range.clone())
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.0.random_range(0..bound.max(1))
    }

    /// Returns true with this probability, in thousandths.
    pub(super) fn happens(&mut self, per_mille: u64) -> bool {
        self.within(&(0..=999)) < per_mille
    }

    pub(super) fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    pub(super) fn bytes(&mut self, count: usize) -> Vec<u8> {
        let mut bytes = vec![0; count];
        self.0.fill_bytes(&mut bytes);
        bytes
    }

    /// Creates an independent source.
    pub(super) fn fork(&mut self) -> StdRng {
        StdRng::from_rng(&mut self.0)
    }
}
