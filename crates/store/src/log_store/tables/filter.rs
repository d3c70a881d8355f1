//! A Bloom filter for random numbers, in which a look-up reads one word.

/// Number of items for each word. The filter then lets about one in two hundred other numbers pass.
const PER_WORD: usize = 4;

pub(super) struct Filter(Box<[u64]>);

impl Filter {
    pub(super) fn of(items: &[u64]) -> Self {
        let mut filter = Self(vec![0; items.len() / PER_WORD + 1].into());
        for item in items {
            let (word, bits) = filter.place(*item);
            filter.0[word] |= bits;
        }
        filter
    }

    pub(super) fn may_have(&self, item: u64) -> bool {
        let (word, bits) = self.place(item);
        self.0[word] & bits == bits
    }

    #[expect(clippy::cast_possible_truncation, reason = "the word's number is below the length")]
    fn place(&self, item: u64) -> (usize, u64) {
        let word = (u128::from(item) * self.0.len() as u128) >> 64;
        (word as usize, (0..4).fold(0, |bits, i| bits | 1 << (item >> (6 * i) & 63)))
    }
}
