// Comparing one hash with a thousand guesses, 32 at a time. Each guess has one lane of a word, and adders of logic
// gates count in all lanes how many of 64 set bits of the hash it has. Only the few that pass are compared in full.

import { bitsApart } from "./hash.js";

/** @import { Guess } from "./guesses.js" */
/** @import { Bits } from "./hash.js" */

/** The most bits in which a candidate's hash differs from a guess. */
export const MAX_DISTANCE = 72;

const LANES = 32;
/** The number of set bits that the first look takes, from the lowest frequencies up, and how many a guess needs. */
const SAMPLED_BITS = 64;
const NEEDED_BITS = 40;

/** The numbers of the set bits of the hash that is being looked at. */
const setBits = new Uint8Array(256);

/** The guesses for one shape. */
export class Sieve {
  /** @param {Guess[]} guesses */
  constructor(guesses) {
    this.guesses = guesses;
    /** For each 32 guesses and each bit, the guesses that have it. */
    this.blocks = Array.from({ length: Math.ceil(guesses.length / LANES) }, () => new Int32Array(256));
    for (const [number, guess] of guesses.entries()) {
      const block = this.blocks[Math.floor(number / LANES)];
      const count = listBits(guess.bits, 256);
      for (let n = 0; n < count; n++) block[setBits[n]] |= 1 << (number % LANES);
    }
  }

  /**
   * The nearest guess, if it is within `MAX_DISTANCE`.
   * @param {Bits} bits
   */
  nearest(bits) {
    if (listBits(bits, SAMPLED_BITS) < SAMPLED_BITS) return null;
    /** @type {{ distance: number, guess: Guess } | null} */
    let nearest = null;
    for (let number = 0; number < this.blocks.length; number++) {
      for (let lanes = sharing(this.blocks[number]); lanes !== 0; lanes &= lanes - 1) {
        const guess = this.guesses[number * LANES + lowestBit(lanes)];
        const distance = bitsApart(guess.bits, bits);
        if (distance < (nearest?.distance ?? MAX_DISTANCE + 1)) nearest = { distance, guess };
      }
    }
    return nearest;
  }
}

/** @param {number} word */
const lowestBit = (word) => 31 - Math.clz32(word & -word);

/**
 * Fills `setBits` from the lowest up, until it has enough, and returns their number.
 * @param {Bits} bits
 * @param {number} enough
 */
function listBits(bits, enough) {
  let count = 0;
  for (let n = 0; n < 8 && count < enough; n++) {
    for (let word = bits[7 - n]; word !== 0; word &= word - 1) setBits[count++] = 32 * n + lowestBit(word);
  }
  return count;
}

/** @type {(digit: number, a: number, b: number) => number} */
const carry = (digit, a, b) => (a & b) | ((a ^ b) & digit);

/**
 * The lanes that have enough of the sampled bits.
 * @param {Int32Array} block
 */
function sharing(block) {
  // Each lane has a binary counter, whose digit for 64 is set when it has counted enough.
  const start = 64 - NEEDED_BITS;
  let ones = -(start & 1) | 0;
  let twos = -((start >> 1) & 1) | 0;
  let fours = -((start >> 2) & 1) | 0;
  let eights = -((start >> 3) & 1) | 0;
  let sixteens = -((start >> 4) & 1) | 0;
  let thirtyTwos = -((start >> 5) & 1) | 0;
  let enough = 0;
  for (let n = 0; n < SAMPLED_BITS; n += 8) {
    const a = block[setBits[n]];
    const b = block[setBits[n + 1]];
    const c = block[setBits[n + 2]];
    const d = block[setBits[n + 3]];
    const ab = carry(ones, a, b);
    const cd = carry(ones ^ (a ^ b), c, d);
    const first = carry(twos, ab, cd);
    ones = ones ^ (a ^ b) ^ (c ^ d);
    twos ^= ab ^ cd;

    const e = block[setBits[n + 4]];
    const f = block[setBits[n + 5]];
    const g = block[setBits[n + 6]];
    const h = block[setBits[n + 7]];
    const ef = carry(ones, e, f);
    const gh = carry(ones ^ (e ^ f), g, h);
    const second = carry(twos, ef, gh);
    ones = ones ^ (e ^ f) ^ (g ^ h);
    twos ^= ef ^ gh;

    const toEights = carry(fours, first, second);
    const toSixteens = toEights & eights;
    const toThirtyTwos = toSixteens & sixteens;
    enough |= toThirtyTwos & thirtyTwos;
    fours ^= first ^ second;
    eights ^= toEights;
    sixteens ^= toSixteens;
    thirtyTwos ^= toThirtyTwos;
  }
  return enough;
}
