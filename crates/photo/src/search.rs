//! The search for the photos that one copy resembles.

use std::{collections::BTreeMap, fmt, mem};

use crate::{
    Area, Candidate, Candidates, Comparison, Hash, Picture, Rows, Shape,
    alignment::{Alignment, Placement},
    guesses::{Guess, Guesser},
    hits::Hits,
    locating::placements,
    sieve::Sieve,
};

/// The most bits in which a candidate's hash differs from a guess. A few in a million unrelated photos come as near.
pub const MAX_DISTANCE: u32 = 72;
/// The most bits in which a photo's hash may differ, if it is reported without a comparison. This is PDQ's own limit.
pub const CLOSE_DISTANCE: u32 = 31;

/// Shapes whose logarithms round to the same multiple of this share their guesses. That bounds the work and the
/// memory, whatever shapes a list has.
const SHAPE_STEP: f64 = 0.02;
/// The most guesses that a comparison starts from, each of another view.
const MAX_STARTS: usize = 3;

/// A search for the original of one copy, which may be resized, cropped, mirrored, turned or in a screenshot.
pub struct Search {
    copy: Picture,
    frame: Area,
    guesser: Guesser,
    sieves: BTreeMap<i32, Sieve>,
    hits: Hits,
}

impl Search {
    /// Prepares a search.
    pub fn new(copy: &Picture) -> Self {
        Self::within(copy, Area::WHOLE)
    }

    /// Prepares a search for the photo in a part of the copy. The frame need not be exact.
    pub fn within(copy: &Picture, frame: Area) -> Self {
        let frame = frame.within(Area::WHOLE);
        let guesser = Guesser::new(copy, frame);
        Self { copy: copy.clone(), frame, guesser, sieves: BTreeMap::new(), hits: Hits::default() }
    }

    /// Returns true if the copy has too little detail to search by. The search then finds nothing.
    pub fn is_plain(&self) -> bool {
        self.guesser.is_empty()
    }

    /// Scans a list, or a page of one.
    pub fn scan(&mut self, rows: Rows<'_>) {
        for row in rows.iter() {
            if let Some((distance, &Guess { window, .. })) = self.sieve(row.shape()).nearest(&row.hash()) {
                self.hits.add(Candidate { row, distance, window });
            }
        }
    }

    /// Returns the best hits since the last call. Call it for each node, so that one can't crowd out another's.
    pub fn take_candidates(&mut self) -> Candidates {
        mem::take(&mut self.hits).choose()
    }

    /// Returns the distance of a photo from the best guess, unless it is beyond [`MAX_DISTANCE`].
    ///
    /// Lists are not signed. Use this to check a candidate against the hash and the size in its statement.
    pub fn distance(&mut self, hash: Hash, shape: Shape) -> Option<u32> {
        self.sieve(shape).nearest(&hash).map(|(distance, _)| distance)
    }

    /// Lays the copy over a signed photo or one of its renditions, and finds where they differ.
    ///
    /// An uncropped rendition of at least 640 pixels gives as good a result as the original.
    pub fn compare(&mut self, signed: &Picture) -> Comparison {
        let alignment = self.align(signed);
        Comparison::new(signed, &self.copy, self.frame, alignment)
    }

    pub(crate) fn align(&mut self, signed: &Picture) -> Option<Alignment> {
        if self.is_plain() {
            return None;
        }
        let starts = self.starts(signed);
        let guessed = Alignment::best(signed, &self.copy, starts);
        if guessed.is_some_and(|alignment| alignment.is_confirmed()) {
            return guessed;
        }
        // No guess fits if the signed picture is itself a crop, or the copy is a small part of it.
        let located = Alignment::best(signed, &self.copy, placements(signed, &self.copy, self.frame));
        guessed.into_iter().chain(located).max_by(|a, b| a.agreement.total_cmp(&b.agreement))
    }

    fn starts(&mut self, signed: &Picture) -> Vec<Placement> {
        let mut guesses = self.sieve(signed.shape()).guesses.clone();
        guesses.sort_by_cached_key(|guess| guess.hash.distance(&signed.hash()));
        let mut best: Vec<Guess> = Vec::new();
        for guess in guesses {
            if best.len() < MAX_STARTS && best.iter().all(|better| better.view != guess.view) {
                best.push(guess);
            }
        }
        best.iter().map(|guess| self.guesser.placement(guess)).collect()
    }

    fn sieve(&mut self, shape: Shape) -> &Sieve {
        let class = (shape.logarithm() / SHAPE_STEP).round();
        self.sieves
            .entry(class as i32)
            .or_insert_with(|| Sieve::new(self.guesser.guesses(class * SHAPE_STEP)))
    }
}

impl fmt::Debug for Search {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Search").field("copy", &self.copy).field("frame", &self.frame).finish_non_exhaustive()
    }
}
