//! Comparing one hash with a thousand guesses, 128 at a time.
//!
//! Each guess has 128 set bits, so its distance from a hash follows from the number of set bits that they share.
//! The guesses are stored bit by bit, one in each lane of a word, and adders of logic gates count in all lanes at once.
//! That is several times faster than counting the bits of each pair, on processors of every kind.

use std::array;

use crate::{Hash, MAX_DISTANCE, guesses::Guess};

type Lanes = [u64; 2];
const LANES: usize = 128;
const NONE: Lanes = [0; 2];
/// The number of a bit that no guess has. It fills up the last eight bits that are added.
const NO_BIT: u16 = 256;

/// The guesses for one shape.
pub(crate) struct Sieve {
    pub guesses: Vec<Guess>,
    /// For each 128 guesses and each bit, the guesses that have it.
    blocks: Vec<[Lanes; 257]>,
}

impl Sieve {
    pub(crate) fn new(guesses: Vec<Guess>) -> Self {
        let mut blocks = vec![[NONE; 257]; guesses.len().div_ceil(LANES)];
        for (number, guess) in guesses.iter().enumerate() {
            debug_assert!(guess.hash.is_balanced());
            for_each_bit(guess.hash.words(), |bit| {
                blocks[number / LANES][bit][number / 64 % 2] |= 1 << (number % 64);
            });
        }
        Self { guesses, blocks }
    }

    /// Returns the distance of the nearest guess, and that guess, if it is within [`MAX_DISTANCE`].
    pub(crate) fn nearest(&self, hash: &Hash) -> Option<(u32, &Guess)> {
        let mut bits = [NO_BIT; 256];
        let mut count = 0;
        for_each_bit(hash.words(), |bit| {
            bits[count] = bit as u16;
            count += 1;
        });
        let bits = &bits.as_chunks().0[..count.div_ceil(8)];
        // The distance is 128 + count - 2 × shared.
        let needed = (128 + count - MAX_DISTANCE as usize).div_ceil(2);

        let mut nearest: Option<(u32, &Guess)> = None;
        for (block, guesses) in self.blocks.iter().zip(self.guesses.chunks(LANES)) {
            for_each_bit(sharing(block, bits, needed), |lane| {
                let distance = guesses[lane].hash.distance(hash);
                if nearest.is_none_or(|(least, _)| distance < least) {
                    nearest = Some((distance, &guesses[lane]));
                }
            });
        }
        nearest
    }
}

fn for_each_bit<const N: usize>(words: [u64; N], mut visit: impl FnMut(usize)) {
    for (number, mut word) in words.into_iter().enumerate() {
        while word != 0 {
            visit(64 * number + word.trailing_zeros() as usize);
            word &= word - 1;
        }
    }
}

/// Returns the lanes that have at least `needed` of the bits.
#[inline(never)]
fn sharing(block: &[Lanes; 257], bits: &[[u16; 8]], needed: usize) -> Lanes {
    // Each lane has a counter of nine binary digits, whose highest digit is set when it has counted enough.
    let start = 256 - needed;
    let mut digits: [Lanes; 9] =
        array::from_fn(|digit| if start >> digit & 1 == 1 { [u64::MAX; 2] } else { NONE });
    for eight in bits {
        let [a, b, c, d, e, f, g, h] = eight.map(|bit| block[usize::from(bit)]);
        let [ones, twos, fours, higher @ ..] = &mut digits;
        let first = add(twos, add(ones, a, b), add(ones, c, d));
        let second = add(twos, add(ones, e, f), add(ones, g, h));
        let mut carry = add(fours, first, second);
        for digit in higher {
            carry = add(digit, carry, NONE);
        }
    }
    digits[8]
}

/// Adds two bits to a digit in each lane, and returns the carry.
fn add(digit: &mut Lanes, a: Lanes, b: Lanes) -> Lanes {
    let carry = array::from_fn(|n| (a[n] & b[n]) | ((a[n] ^ b[n]) & digit[n]));
    *digit = array::from_fn(|n| a[n] ^ b[n] ^ digit[n]);
    carry
}
