//! Comparing one hash with a thousand guesses, 128 at a time.
//!
//! A first look takes 64 of the hash's set bits, and counts how many of them each guess has. The guesses are stored
//! bit by bit, one in each lane of a word, so adders of logic gates count in all lanes at once. Only the few guesses
//! that pass are compared in full.

use crate::{Hash, MAX_DISTANCE, guesses::Guess};

type Lanes = [u32; 4];
const LANES: usize = 128;
const NONE: Lanes = [0; 4];
/// The number of set bits that the first look takes, from the lowest frequencies up.
const SAMPLED_BITS: usize = 64;
/// An unrelated guess has about 32 of them. One within 48 bits always has this many, and one at
/// [`MAX_DISTANCE`] about 46.
const NEEDED_BITS: usize = 40;

/// The guesses for one shape.
pub(crate) struct Sieve {
    pub guesses: Vec<Guess>,
    /// For each 128 guesses and each bit, the guesses that have it.
    blocks: Vec<[Lanes; 256]>,
}

impl Sieve {
    pub(crate) fn new(guesses: Vec<Guess>) -> Self {
        let mut blocks = vec![[NONE; 256]; guesses.len().div_ceil(LANES)];
        for (number, guess) in guesses.iter().enumerate() {
            for_each_bit(guess.hash.words(), |bit| {
                blocks[number / LANES][bit][number / 32 % 4] |= 1 << (number % 32);
            });
        }
        Self { guesses, blocks }
    }

    /// Returns the distance of the nearest guess, and that guess, if it is within [`MAX_DISTANCE`].
    pub(crate) fn nearest(&self, hash: &Hash) -> Option<(u32, &Guess)> {
        let mut bits = [0; 256];
        let mut count = 0;
        for_each_bit(hash.words(), |bit| {
            bits[count] = bit as u8;
            count += 1;
        });
        if count < SAMPLED_BITS {
            return None;
        }
        let bits = bits[..SAMPLED_BITS].as_chunks().0;

        let mut nearest: Option<(u32, &Guess)> = None;
        for (number, block) in self.blocks.iter().enumerate() {
            let guesses = &self.guesses[number * LANES..];
            for_each_bit(sharing(block, bits), |lane| {
                let distance = guesses[lane].hash.distance(hash);
                if distance <= MAX_DISTANCE && nearest.is_none_or(|(least, _)| distance < least) {
                    nearest = Some((distance, &guesses[lane]));
                }
            });
        }
        nearest
    }
}

#[inline]
fn for_each_bit<const N: usize>(words: [u32; N], mut visit: impl FnMut(usize)) {
    for number in 0..N {
        let mut word = words[number];
        while word != 0 {
            visit(32 * number + word.trailing_zeros() as usize);
            word &= word - 1;
        }
    }
}

/// Returns the lanes that have at least [`NEEDED_BITS`] of the bits.
#[inline(never)]
fn sharing(block: &[Lanes; 256], bits: &[[u8; 8]]) -> Lanes {
    // Each lane has a binary counter, whose digit for 64 is set when it has counted enough.
    let mut digits = [NONE; 7];
    for digit in 0..7 {
        digits[digit] = [0_u32.wrapping_sub(((64 - NEEDED_BITS) >> digit & 1) as u32); 4];
    }
    for eight in bits {
        let [ones, twos, fours, higher @ ..] = &mut digits;
        let mut pair = |n: usize| add(ones, block[usize::from(eight[n])], block[usize::from(eight[n + 1])]);
        let first = add(twos, pair(0), pair(2));
        let second = add(twos, pair(4), pair(6));
        let mut carry = add(fours, first, second);
        for digit in higher {
            carry = add(digit, carry, NONE);
        }
    }
    digits[6]
}

/// Adds two bits to a digit in each lane, and returns the carry.
#[inline]
fn add(digit: &mut Lanes, a: Lanes, b: Lanes) -> Lanes {
    let mut carry = NONE;
    for n in 0..a.len() {
        carry[n] = (a[n] & b[n]) | ((a[n] ^ b[n]) & digit[n]);
        digit[n] ^= a[n] ^ b[n];
    }
    carry
}
