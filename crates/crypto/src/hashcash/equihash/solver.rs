//! The search for solutions: Wagner's algorithm, in steps that fit a processor's fastest cache.
//!
//! Nodes whose hashes begin with the same bits share a shelf. Only nodes of one shelf are compared, and
//! everything else is written once, in order. Pairs are found without branches that a processor would have to
//! predict.

use alloc::{vec, vec::Vec};
use core::{
    mem,
    ops::{BitXor, Shl},
};

use super::{Puzzle, Shape, round_bits};

/// Number of leading hash bits that select a node's shelf.
const SHELF_BITS: u32 = 8;
const SHELVES: usize = 1 << SHELF_BITS;
/// Number of bits in a node's place on its shelf: a shelf has at most 4 096 places.
const PLACE_BITS: u32 = 12;
const NO_PLACE: u16 = u16::MAX;

/// A leaf's hash as an integer. Its first bit is the most significant.
pub(super) trait Word: Copy + Eq + Default + BitXor<Output = Self> + Shl<u32, Output = Self> {
    /// Parses a big-endian hash.
    fn read(bytes: &[u8]) -> Self;

    /// Returns the first `bits` bits, at most 16.
    fn first(self, bits: u32) -> usize;

    /// Returns the number of leading zero bits.
    fn zeros(self) -> u32;
}

impl Word for u64 {
    fn read(bytes: &[u8]) -> Self {
        bytes.first_chunk().map_or(0, |bytes| Self::from_be_bytes(*bytes))
    }

    fn first(self, bits: u32) -> usize {
        usize::try_from(self >> (Self::BITS - bits)).unwrap_or_default()
    }

    fn zeros(self) -> u32 {
        self.leading_zeros()
    }
}

/// Nodes of one round, grouped by the first bits of their hashes.
struct Shelves<W> {
    /// Remainder of each node's hash, without the bits of its shelf.
    hashes: Vec<W>,
    /// Index of a leaf, or a pair of the previous round: its shelf and two places there.
    origins: Vec<u32>,
    lengths: [usize; SHELVES],
}

impl<W: Word> Shelves<W> {
    /// Creates empty shelves with `room` places each, a quarter more than the expected number of nodes. Nodes
    /// beyond that are dropped, which happens less than once in a million searches and costs half a solution.
    fn new(room: usize, mut hashes: Vec<W>) -> Self {
        hashes.resize(room * SHELVES, W::default());
        Self { hashes, origins: vec![0; room * SHELVES], lengths: [0; SHELVES] }
    }

    const fn room(&self) -> usize {
        self.origins.len() / SHELVES
    }

    #[inline]
    fn add(&mut self, room: usize, hash: W, origin: u32) {
        let shelf = hash.first(SHELF_BITS);
        let length = self.lengths[shelf];
        if length < room {
            self.hashes[shelf * room + length] = hash << SHELF_BITS;
            self.origins[shelf * room + length] = origin;
            self.lengths[shelf] = length + 1;
        }
    }

    /// Calls `found` for each two nodes whose hashes agree in the bits of their shelf and the next `bits`
    /// bits, with the difference of the remaining bits and the pair's origin.
    #[inline]
    fn each_pair(&self, bits: u32, mut found: impl FnMut(W, u32)) {
        let room = self.room();
        let mut last = vec![NO_PLACE; 1 << bits];
        let mut before = vec![NO_PLACE; room];
        let mut waiting = vec![(0_u16, 0_u16); room];
        for (shelf, number) in (0..SHELVES).zip(0_u32..) {
            let hashes = &self.hashes[shelf * room..][..self.lengths[shelf]];
            last.fill(NO_PLACE);
            let mut count = 0;
            for (hash, place) in hashes.iter().zip(0_u16..) {
                let other = mem::replace(&mut last[hash.first(bits)], place);
                before[usize::from(place)] = other;
                waiting[count] = (other, place);
                count += usize::from(other != NO_PLACE);
            }
            // Pair each node with the previous one that begins with the same bits, then with the one before
            // that.
            while count > 0 {
                let mut left = 0;
                for i in 0..count {
                    let (other, place) = waiting[i];
                    let difference = hashes[usize::from(other)] ^ hashes[usize::from(place)];
                    let places = u32::from(other) << PLACE_BITS | u32::from(place);
                    found(difference << bits, number << (2 * PLACE_BITS) | places);
                    let other = before[usize::from(other)];
                    waiting[left] = (other, place);
                    left += usize::from(other != NO_PLACE);
                }
                count = left;
            }
        }
    }
}

impl<S: Shape> Puzzle<S> {
    /// Returns all solutions. Each round pairs nodes that agree in the next bits, until all bits agree.
    pub(super) fn solve(&self) -> Vec<Vec<u32>> {
        let leaves = 2_u32 << round_bits::<S>();
        let room = leaves as usize / SHELVES * 5 / 4;
        let bits = round_bits::<S>() - SHELF_BITS;
        let mut nodes = Shelves::new(room, Vec::new());
        self.each_leaf(leaves, |number, hash| nodes.add(room, S::Word::read(hash), number));
        let (mut origins, mut spare) = (Vec::new(), Vec::new());
        for _ in 1..S::ROUNDS {
            let mut next = Shelves::new(room, mem::take(&mut spare));
            nodes.each_pair(bits, |difference, pair| {
                // Nodes that cancel each other out this early consist of the same leaves.
                if difference != S::Word::default() {
                    next.add(room, difference, pair);
                }
            });
            spare = nodes.hashes;
            origins.push(nodes.origins);
            nodes = next;
        }
        let mut found = Vec::new();
        nodes.each_pair(bits, |difference, pair| {
            if difference == S::Word::default() {
                found.push(pair);
            }
        });
        origins.push(nodes.origins);
        let trees = found.into_iter().map(|pair| leaves_of(&origins, room, pair));
        trees.filter(|leaves| self.holds(leaves)).collect()
    }
}

/// Returns the leaves under a pair of the last of these rounds, in the order of a solution.
fn leaves_of(rounds: &[Vec<u32>], room: usize, origin: u32) -> Vec<u32> {
    let Some((last, before)) = rounds.split_last() else { return vec![origin] };
    let shelf = (origin >> (2 * PLACE_BITS)) as usize * room;
    let places = [origin >> PLACE_BITS, origin].map(|place| (place & ((1 << PLACE_BITS) - 1)) as usize);
    let [mut left, mut right] = places.map(|place| leaves_of(before, room, last[shelf + place]));
    if left[0] > right[0] {
        mem::swap(&mut left, &mut right);
    }
    left.append(&mut right);
    left
}
