//! A Bloom filter for random numbers, in which a look-up reads one word.

/// Maximum number of items for each word. A full filter lets about one in a hundred other numbers pass.
const PER_WORD: usize = 4;

pub(super) struct Filter {
    words: Box<[u64]>,
    items: usize,
}

impl Filter {
    /// Creates a filter with these items, and room for as many more.
    pub(super) fn of(items: &[u64]) -> Self {
        let mut filter = Self { words: vec![0; 2 * items.len() / PER_WORD + 16].into(), items: 0 };
        for item in items {
            filter.insert(*item);
        }
        filter
    }

    pub(super) fn insert(&mut self, item: u64) {
        let (word, bits) = self.place(item);
        self.words[word] |= bits;
        self.items += 1;
    }

    /// Returns true if a larger filter is due. A full one still finds all its items.
    pub(super) fn is_full(&self) -> bool {
        self.items > self.words.len() * PER_WORD
    }

    pub(super) fn may_have(&self, item: u64) -> bool {
        let (word, bits) = self.place(item);
        self.words[word] & bits == bits
    }

    fn place(&self, item: u64) -> (usize, u64) {
        (
            (item >> 24) as usize % self.words.len(),
            (0..4).fold(0, |bits, i| bits | 1 << (item >> (6 * i) & 63)),
        )
    }
}
