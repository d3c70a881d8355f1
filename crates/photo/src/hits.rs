//! Choosing the few photos that are worth fetching, from any number of hits.

use std::collections::BTreeMap;

use crate::{Area, MAX_DISTANCE, Row};

/// The number of nearest hits that become candidates.
const NEAREST: usize = 8;
/// The number of further candidates that are chosen for being early.
const EARLIEST: usize = 4;
/// Rows with one hash get this many places before every other hit has one. Each new caption adds such a row.
const MAX_REPEATS: usize = 4;
/// Unrelated photos hardly ever come nearer than this many bits.
pub const RELATED_DISTANCE: u32 = 60;
/// The most hits that are held. Then a quarter is kept for being near, and a quarter for being early.
const MAX_HITS: usize = 4096;

/// A photo whose hash is near a guess. It may well be unrelated, until a comparison confirms it.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct Candidate {
    /// The photo's row in the list.
    pub row: Row,
    /// The number of bits in which its hash differs from the best guess.
    pub distance: u32,
    /// The part of the photo that the copy shows, by that guess.
    pub window: Area,
}

/// The result of scanning lists.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Candidates {
    /// The eight nearest photos, and up to four of the earliest that resemble them or the copy. The nearest is first.
    pub kept: Vec<Candidate>,
    /// The number of further hits.
    pub left_out: u64,
}

#[derive(Default)]
pub(crate) struct Hits {
    held: Vec<Candidate>,
    dropped: u64,
}

impl Hits {
    pub(crate) fn add(&mut self, hit: Candidate) {
        self.held.push(hit);
        if self.held.len() == MAX_HITS {
            self.rank();
            if let Some(farther) = self.held.get_mut(MAX_HITS / 4..) {
                farther.sort_by_key(|hit| hit.row);
            }
            self.dropped += self.held.len().saturating_sub(MAX_HITS / 2) as u64;
            self.held.truncate(MAX_HITS / 2);
        }
    }

    /// Puts the nearest first, and the earliest among equals. A row that was scanned twice counts once.
    fn sort(&mut self) {
        self.held.sort_by_key(|hit| (hit.distance, hit.row));
        self.held.dedup_by_key(|hit| hit.row);
    }

    /// Sorts, but moves surplus rows of each hash to the end. Returns the number of hits before those.
    fn rank(&mut self) -> usize {
        self.sort();
        let mut repeats = BTreeMap::new();
        let (first, surplus): (Vec<_>, Vec<_>) = self.held.iter().partition(|hit| {
            *repeats.entry(hit.row.hash()).and_modify(|count| *count += 1).or_insert(1) <= MAX_REPEATS
        });
        let count = first.len();
        self.held = [first, surplus].concat();
        count
    }

    /// A burst of shots can fill the nearest places. So the earliest get their own.
    pub(crate) fn choose(mut self) -> Candidates {
        let before_surplus = self.rank().saturating_sub(NEAREST);
        let count = self.held.len();
        let mut others = self.held.split_off(NEAREST.min(count));
        others[..before_surplus].sort_by_key(|hit| hit.row);
        let is_like_a_near_one = |hit: &Candidate| {
            self.held.iter().any(|near| near.row.hash().distance(&hit.row.hash()) <= MAX_DISTANCE)
        };
        others.retain(|hit| hit.distance <= RELATED_DISTANCE || is_like_a_near_one(hit));
        self.held.extend(others.into_iter().take(EARLIEST));
        self.sort();
        Candidates { left_out: self.dropped + (count - self.held.len()) as u64, kept: self.held }
    }
}
