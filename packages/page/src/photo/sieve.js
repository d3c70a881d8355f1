// Comparing one hash with a thousand guesses, 32 at a time: each guess has one lane of a word, and adders of logic
// gates count in all lanes how many set bits it shares with the hash.

import { bitsApart } from "./hash.js";

/** @import { Guess } from "./guesses.js" */
/** @import { Bits } from "./hash.js" */

/** The most bits in which a candidate's hash differs from a guess. */
export const MAX_DISTANCE = 72;

const LANES = 32;
/** The number of a bit that no guess has. It fills up the last eight bits that are added. */
const NO_BIT = 256;
const BLOCK_WORDS = 257;

/** The numbers of the set bits of the hash that is being looked at. */
const setBits = new Int32Array(256 + 8);

/** The guesses for one shape. */
export class Sieve {
  /** @param {Guess[]} guesses */
  constructor(guesses) {
    this.guesses = guesses;
    /** For each 32 guesses and each bit, the guesses that have it. */
    this.blocks = new Int32Array(Math.ceil(guesses.length / LANES) * BLOCK_WORDS);
    for (const [number, guess] of guesses.entries()) {
      const block = Math.floor(number / LANES) * BLOCK_WORDS;
      const count = listBits(guess.bits);
      for (let n = 0; n < count; n++) this.blocks[block + setBits[n]] |= 1 << (number % LANES);
    }
  }

  /**
   * The nearest guess, if it is within `MAX_DISTANCE`.
   * @param {Bits} bits
   */
  nearest(bits) {
    const count = listBits(bits);
    // The distance is 128 + count - 2 × shared.
    const needed = (128 + count - MAX_DISTANCE + 1) >> 1;
    let nearest = null;
    for (let first = 0, block = 0; first < this.guesses.length; first += LANES, block += BLOCK_WORDS) {
      for (let lanes = sharing(this.blocks, block, count, needed); lanes !== 0; lanes &= lanes - 1) {
        const guess = this.guesses[first + lowestBit(lanes)];
        const distance = bitsApart(guess.bits, bits);
        if (nearest === null || distance < nearest.distance) nearest = { distance, guess };
      }
    }
    return nearest;
  }
}

/** @param {number} word */
const lowestBit = (word) => 31 - Math.clz32(word & -word);

/**
 * Fills `setBits`, and returns their number.
 * @param {Bits} bits
 */
function listBits(bits) {
  let count = 0;
  for (let n = 0; n < 8; n++) {
    for (let word = bits[n]; word !== 0; word &= word - 1) setBits[count++] = 32 * n + lowestBit(word);
  }
  for (let n = 0; n < 8; n++) setBits[count + n] = NO_BIT;
  return count;
}

/** @type {(digit: number, a: number, b: number) => number} */
const carry = (digit, a, b) => (a & b) | ((a ^ b) & digit);

/**
 * The lanes that have at least `needed` of the set bits.
 * @param {Int32Array} blocks
 * @param {number} block
 * @param {number} count
 * @param {number} needed
 */
function sharing(blocks, block, count, needed) {
  // Each lane has a binary counter, whose digit for 128 is set when it has counted enough.
  const start = 128 - needed;
  if (start < 0) return 0;
  let ones = -(start & 1);
  let twos = -((start >> 1) & 1);
  let fours = -((start >> 2) & 1);
  let eights = -((start >> 3) & 1);
  let sixteens = -((start >> 4) & 1);
  let thirtyTwos = -((start >> 5) & 1);
  let sixtyFours = -((start >> 6) & 1);
  let enough = 0;
  for (let n = 0; n < count; n += 8) {
    const a = blocks[block + setBits[n]];
    const b = blocks[block + setBits[n + 1]];
    const c = blocks[block + setBits[n + 2]];
    const d = blocks[block + setBits[n + 3]];
    const ab = carry(ones, a, b);
    const cd = carry(ones ^ (a ^ b), c, d);
    const first = carry(twos, ab, cd);
    ones = ones ^ (a ^ b) ^ (c ^ d);
    twos ^= ab ^ cd;

    const e = blocks[block + setBits[n + 4]];
    const f = blocks[block + setBits[n + 5]];
    const g = blocks[block + setBits[n + 6]];
    const h = blocks[block + setBits[n + 7]];
    const ef = carry(ones, e, f);
    const gh = carry(ones ^ (e ^ f), g, h);
    const second = carry(twos, ef, gh);
    ones = ones ^ (e ^ f) ^ (g ^ h);
    twos ^= ef ^ gh;

    const toEights = carry(fours, first, second);
    const toSixteens = toEights & eights;
    const toThirtyTwos = toSixteens & sixteens;
    const toSixtyFours = toThirtyTwos & thirtyTwos;
    enough |= toSixtyFours & sixtyFours;
    fours ^= first ^ second;
    eights ^= toEights;
    sixteens ^= toSixteens;
    thirtyTwos ^= toThirtyTwos;
    sixtyFours ^= toSixtyFours;
  }
  return enough;
}
