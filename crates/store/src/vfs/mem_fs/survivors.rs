//! Losses of unsynced changes in a power cut, chosen by a random number generator.

/// Unsynced changes that are on the disk after a power cut.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Survivors {
    /// No unsynced change.
    Nothing,
    /// All unsynced changes.
    Everything,
    /// The first few writes to each file, and the first few of all changes to directories. The last surviving
    /// write is cut at any byte.
    Prefix {
        /// Determines the numbers and the position of the cut.
        seed: u64,
    },
    /// Any subset, in sectors of 512 bytes: the disk reordered the changes and wrote only some.
    Scattered {
        /// Determines the subset.
        seed: u64,
    },
}

/// A small random number generator (splitmix64). The same seed causes the same losses.
pub(super) struct Chance(u64);

impl Chance {
    pub(super) fn new(survivors: Survivors) -> Self {
        match survivors {
            Survivors::Prefix { seed } | Survivors::Scattered { seed } => Self(seed),
            Survivors::Nothing | Survivors::Everything => Self(0),
        }
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.next() % bound.max(1) as u64).unwrap_or(0)
    }

    pub(super) fn coin(&mut self) -> bool {
        self.next().is_multiple_of(2)
    }
}
