// The search for the photos that one copy resembles.

import { bestAlignment, isConfirmed } from "./alignment.js";
import { WHOLE, within } from "./area.js";
import { comparisonOf } from "./comparison.js";
import { placementOf, viewsOf } from "./guesses.js";
import { bitsApart, bitsOf } from "./hash.js";
import { Hits } from "./hits.js";
import { placements } from "./locating.js";
import { logarithm, ROW_BYTES, rowAt } from "./rows.js";
import { Sieve } from "./sieve.js";

/** @import { Alignment } from "./alignment.js" */
/** @import { Area } from "./area.js" */
/** @import { Guess, View } from "./guesses.js" */
/** @import { Picture } from "./picture.js" */
/** @import { Steps } from "./steps.js" */

export { MAX_DISTANCE } from "./sieve.js";
/** The most bits in which a photo's hash may differ, if it is reported without a comparison. */
export const CLOSE_DISTANCE = 31;

/** Shapes whose logarithms round to the same multiple of this share their guesses. */
const SHAPE_STEP = 0.02;
const MAX_STARTS = 3;
const STEP_ROWS = 512;

/** @param {number} shape */
const classOf = (shape) => Math.round(logarithm(shape) / SHAPE_STEP);

/**
 * Prepares a search for the photo in a copy, or in a part of it. The frame need not be exact.
 * @param {Picture} copy
 * @param {Area} frame
 * @returns {Steps<Search>}
 */
export function* startSearch(copy, frame = WHOLE) {
  const outer = within(frame, WHOLE);
  return new Search(copy, outer, yield* viewsOf(copy, outer));
}

export class Search {
  /**
   * @param {Picture} copy
   * @param {Area} frame
   * @param {View[]} views
   */
  constructor(copy, frame, views) {
    this.copy = copy;
    this.frame = frame;
    this.views = views;
    /** Whether the copy has too little detail to search by. The search then finds nothing. */
    this.plain = views.length === 0;
    /** @type {Map<number, Sieve>} */
    this.sieves = new Map();
    this.hits = new Hits();
  }

  /**
   * Scans a list, or a page of one.
   * @param {Uint8Array} list
   * @returns {Steps<void>}
   */
  *scan(list) {
    if (list.length % ROW_BYTES !== 0) throw new RangeError("a list of photos has 40 bytes for each");
    const data = new DataView(list.buffer, list.byteOffset, list.length);
    const bits = new Int32Array(8);
    for (let number = 0; number < list.length / ROW_BYTES; number++) {
      const shape = data.getUint16(number * ROW_BYTES + 32);
      const sieve = this.sieves.get(classOf(shape)) ?? (yield* this.sieve(shape));
      for (let n = 0; n < 8; n++) bits[n] = data.getInt32(number * ROW_BYTES + 4 * n);
      const hit = sieve.nearest(bits);
      if (hit) this.hits.add({ row: rowAt(list, number), distance: hit.distance, window: hit.guess.window });
      if (number % STEP_ROWS === 0) yield;
    }
  }

  /** The best hits since the last call, nearest first. Call it for each node, so that one can't crowd out another's. */
  takeCandidates() {
    const candidates = this.hits.choose();
    this.hits = new Hits();
    return candidates;
  }

  /**
   * The distance of a photo from the best guess, or null beyond `MAX_DISTANCE`. Lists are not signed, so use this to
   * check a candidate against its statement.
   * @param {string} hash
   * @param {number} shape
   * @returns {Steps<number | null>}
   */
  *distance(hash, shape) {
    return (yield* this.sieve(shape)).nearest(bitsOf(hash))?.distance ?? null;
  }

  /**
   * Lays the copy over a signed photo or one of its renditions, and finds where they differ.
   * @param {Picture} signed
   */
  *compare(signed) {
    return yield* comparisonOf(signed, this.copy, this.frame, yield* this.align(signed));
  }

  /**
   * @param {Picture} signed
   * @returns {Steps<Alignment | null>}
   */
  *align(signed) {
    if (this.plain) return null;
    const guessed = yield* bestAlignment(signed, this.copy, yield* this.starts(signed));
    if (isConfirmed(guessed)) return guessed;
    // No guess fits if the signed picture is itself a crop, or the copy is a small part of it.
    const located = yield* bestAlignment(signed, this.copy, yield* placements(signed, this.copy, this.frame));
    return (guessed?.agreement ?? 0) > (located?.agreement ?? 0) ? guessed : located;
  }

  /** @param {Picture} signed */
  *starts(signed) {
    const bits = bitsOf(signed.hash);
    const { guesses } = yield* this.sieve(signed.shape);
    const ranked = guesses.map((guess) => ({ guess, distance: bitsApart(guess.bits, bits) }));
    /** @type {Guess[]} */
    const best = [];
    for (const { guess } of ranked.sort((a, b) => a.distance - b.distance)) {
      if (best.length < MAX_STARTS && best.every(({ view }) => view !== guess.view)) best.push(guess);
    }
    return best.map(placementOf);
  }

  /**
   * @param {number} shape
   * @returns {Steps<Sieve>}
   */
  *sieve(shape) {
    let sieve = this.sieves.get(classOf(shape));
    if (!sieve) {
      const guesses = [];
      for (const view of this.views) guesses.push(...(yield* view.guesses(classOf(shape) * SHAPE_STEP)));
      sieve = new Sieve(guesses);
      this.sieves.set(classOf(shape), sieve);
    }
    return sieve;
  }
}
