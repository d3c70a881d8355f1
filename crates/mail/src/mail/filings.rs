//! The letters that came to this node, remembered for as long as they could come again.

use std::collections::{BTreeMap, BTreeSet};

use jurat_bulletin::UnixSeconds;
use jurat_crypto::Digest;

/// Maximum number of remembered letters of one author. Beyond that the oldest are forgotten, and no letter as
/// old as those is accepted any more.
pub(super) const MAX_REMEMBERED_OF_ONE: usize = 16_384;

/// A letter that was opened and stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Filing {
    pub(crate) author: [u8; 32],
    /// Its number among the author's letters.
    pub(crate) sequence: u64,
    /// The last second in which it could come again.
    pub(crate) until: UnixSeconds,
}

impl Filing {
    pub(super) fn encode(&self) -> Vec<u8> {
        [&self.until.0.to_be_bytes()[..], &self.sequence.to_be_bytes(), &self.author].concat()
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (until, rest) = bytes.split_first_chunk()?;
        let (sequence, author) = rest.split_first_chunk()?;
        Some(Self {
            author: author.try_into().ok()?,
            sequence: u64::from_be_bytes(*sequence),
            until: UnixSeconds(u32::from_be_bytes(*until)),
        })
    }
}

/// All remembered letters.
#[derive(Debug, Default)]
pub(super) struct ReplayCache {
    letters: BTreeMap<Digest, Filing>,
    /// Letters by author, in the order in which they were written.
    written: BTreeSet<([u8; 32], u64, Digest)>,
    counts: BTreeMap<[u8; 32], usize>,
}

impl ReplayCache {
    pub(super) fn contains(&self, id: &Digest) -> bool {
        self.letters.contains_key(id)
    }

    pub(super) fn author_of(&self, id: &Digest) -> Option<[u8; 32]> {
        self.letters.get(id).map(|filing| filing.author)
    }

    /// Returns true if a letter may have come before and been forgotten.
    pub(super) fn may_be_forgotten(&self, author: &[u8; 32], sequence: u64) -> bool {
        let is_full = self.counts.get(author).is_some_and(|count| *count >= MAX_REMEMBERED_OF_ONE);
        is_full && self.oldest_of(author).is_some_and(|(oldest, _)| sequence <= oldest)
    }

    fn oldest_of(&self, author: &[u8; 32]) -> Option<(u64, Digest)> {
        let from = (*author, 0, Digest::from_bytes([0; 32]));
        let oldest = self.written.range(from..).next().filter(|(other, ..)| other == author);
        oldest.map(|(_, sequence, id)| (*sequence, *id))
    }

    /// Remembers a letter. Returns the one that is forgotten to make room.
    pub(super) fn add(&mut self, id: Digest, filing: Filing) -> Option<Digest> {
        self.remove(&id);
        self.letters.insert(id, filing);
        self.written.insert((filing.author, filing.sequence, id));
        let count = self.counts.entry(filing.author).or_default();
        *count += 1;
        let is_over = *count > MAX_REMEMBERED_OF_ONE;
        let (_, oldest) = self.oldest_of(&filing.author).filter(|_| is_over)?;
        self.remove(&oldest);
        Some(oldest)
    }

    fn remove(&mut self, id: &Digest) {
        let Some(Filing { author, sequence, .. }) = self.letters.remove(id) else { return };
        self.written.remove(&(author, sequence, *id));
        if let Some(count) = self.counts.get_mut(&author) {
            *count -= 1;
            if *count == 0 {
                self.counts.remove(&author);
            }
        }
    }

    /// Forgets the letters that can't come again. Returns their ids.
    pub(super) fn expire(&mut self, now: UnixSeconds) -> Vec<Digest> {
        let over = self.letters.iter().filter(|(_, filing)| filing.until < now).map(|(id, _)| *id);
        let over: Vec<Digest> = over.collect();
        for id in &over {
            self.remove(id);
        }
        over
    }

    #[cfg(test)]
    pub(super) fn iter(&self) -> impl Iterator<Item = (&Digest, &Filing)> {
        self.letters.iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mail::{EARLY, INBOX_LIFE, WEEK};

    #[test]
    fn a_full_memory_forgets_the_oldest_and_takes_none_as_old() {
        let (mut filings, author) = (ReplayCache::default(), [1; 32]);
        let name = |sequence: u64| Digest::of(&sequence.to_be_bytes());
        let filing = |sequence: u64| Filing { author, sequence, until: UnixSeconds(u32::MAX) };
        let last = MAX_REMEMBERED_OF_ONE as u64;
        for sequence in 1..=last {
            assert_eq!(filings.add(name(sequence), filing(sequence)), None);
        }
        assert!(!filings.may_be_forgotten(&author, last + 1) && !filings.may_be_forgotten(&[2; 32], 1));
        assert_eq!(filings.add(name(last + 1), filing(last + 1)), Some(name(1)));
        assert!(!filings.contains(&name(1)) && filings.contains(&name(2)));
        assert!(filings.may_be_forgotten(&author, 1) && filings.may_be_forgotten(&author, 2));
        assert!(!filings.may_be_forgotten(&author, 3), "it could only be new");
        assert_eq!(filings.add(name(1), Filing { author: [2; 32], ..filing(1) }), None, "that of another");
    }

    #[test]
    fn a_filing_is_read_as_former_versions_stored_it() {
        let filing = Filing { author: [7; 32], sequence: 9, until: UnixSeconds(5) };
        assert_eq!(Filing::decode(&filing.encode()), Some(filing));
        let former = [&5_u32.to_be_bytes()[..], &[7; 32]].concat();
        let until = UnixSeconds(5 + 30 * 24 * 3600 - 3600);
        assert_eq!(
            crate::old_formats::filing_without_sequence(&former),
            Some(Filing { sequence: 0, until, ..filing })
        );
        assert_eq!(crate::old_formats::filing_without_sequence(&former[1..]), None);

        let kept_for = |life| Filing { sequence: 5_999, until: UnixSeconds(5 + life + EARLY), ..filing };
        assert_eq!(
            [WEEK, INBOX_LIFE].map(|life| crate::old_formats::prolong_filing(kept_for(life))),
            [kept_for(INBOX_LIFE); 2]
        );
    }
}
