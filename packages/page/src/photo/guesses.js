// Guessing where a copy lay in its original, and the hash that the original would then have.

import { chain, clamp, inverse, onto, SAME, sizeOf, WHOLE } from "./area.js";
import { frames } from "./frames.js";
import { bitsAboveMedian, bitsOf, COSINE_SCALE, COSINES, FREQUENCIES, isBalanced, SAMPLES } from "./hash.js";
import { extent, greyAt } from "./picture.js";
import { warp } from "./plane.js";
import { each } from "./steps.js";

/** @import { Placement } from "./alignment.js" */
/** @import { Affine, Area } from "./area.js" */
/** @import { Bits } from "./hash.js" */
/** @import { Picture } from "./picture.js" */
/** @import { Steps } from "./steps.js" */
/** @typedef {{ bits: Bits, window: Area, view: View }} Guess */
/** @typedef {{ from: number, to: number, axis: Float64Array }} Span A window along one axis. */
/** @typedef {{ part: Area, turn: Affine, used: number[], depth: number }} Way */

const VIEW_PIXELS = 64;
/** A window's side is the original's times e^(-SHRINK × n), for a whole number n of steps. */
const SHRINK = 0.04;
const STRIDE = 0.03;
const FADE = 0.1;
/** A crop to another shape is tried for this many steps beyond a view's depth, if it keeps one side whole. */
const RESHAPING_STEPS = 10;

// The most steps of both sides together, for views that are more or less likely to be cropped.
const DEEP = 16;
const MEDIUM = 11;
const SHALLOW = 3;

// Maps from the original's fractions to those of a copy.
const MIRRORED = [-1, 0, 1, 0, 1, 0];
const CLOCKWISE = [0, -1, 1, 1, 0, 0];
const UPSIDE_DOWN = [-1, 0, 1, 0, -1, 1];
const ANTICLOCKWISE = [0, 1, 0, -1, 0, 1];
const FLIPPED = [1, 0, 0, 0, -1, 1];
const TRANSPOSED = [0, 1, 0, 1, 0, 0];

/** The part of an axis that a view relies on. */
const ALL = [0, 1];

/**
 * The ways to look at a copy that are not flat.
 * @param {Picture} copy
 * @param {Area} outer
 * @returns {Steps<View[]>}
 */
export function* viewsOf(copy, outer) {
  const ways = [
    { part: outer, turn: SAME, used: ALL, depth: DEEP },
    { part: outer, turn: MIRRORED, used: ALL, depth: MEDIUM },
    { part: outer, turn: SAME, used: [0, 0.8], depth: SHALLOW },
    { part: outer, turn: SAME, used: [0.2, 0.8], depth: SHALLOW },
  ];
  for (const turn of [CLOCKWISE, UPSIDE_DOWN, ANTICLOCKWISE, FLIPPED]) {
    ways.push({ part: outer, turn, used: ALL, depth: SHALLOW });
  }
  for (const [rank, part] of (yield* frames(copy, outer)).entries()) {
    ways.push({ part, turn: SAME, used: ALL, depth: rank === 0 ? MEDIUM : SHALLOW });
    ways.push({ part, turn: MIRRORED, used: ALL, depth: 0 });
  }
  const large = ways.filter(({ part }) => Math.min(...extent(copy, part)) >= 8);
  return (yield* each(large, (way) => new View(copy, way))).filter((view) => !isFlat(view.square));
}

/**
 * How the copy lies on the original, if a guess is right.
 * @param {Guess} guess
 * @returns {Placement}
 */
export function placementOf({ window, view: { way } }) {
  return { map: chain(inverse(onto(window)), way.turn, onto(way.part)), part: way.part };
}

/** One way to look at the copy: a part of it, perhaps turned or mirrored. */
export class View {
  /**
   * @param {Picture} copy
   * @param {Way} way
   */
  constructor(copy, way) {
    const [width, height] = extent(copy, way.part);
    const isSideways = way.turn === CLOCKWISE || way.turn === ANTICLOCKWISE;
    const isWhole = sizeOf(way.part) === 1 && way.turn === SAME && way.used === ALL;
    /** The copy's own hash, if the view is all of it. A guess is a few bits off, even if it is right. */
    this.exact = isWhole ? [bitsOf(copy.hash)].filter(isBalanced) : [];
    this.way = way;
    const square = greyAt(copy, way.part, [VIEW_PIXELS, VIEW_PIXELS]);
    /** The view's pixels, column by column. */
    this.square = Float64Array.from(warp(square, chain(TRANSPOSED, way.turn), VIEW_PIXELS, VIEW_PIXELS).values);
    this.shape = Math.log(isSideways ? height / width : width / height);
    /** @type {Map<number, Span[]>} The vertical windows by their steps, already applied to the square. */
    this.rows = new Map();
    /** @type {Map<number, Guess[]>} By the steps between the shapes of the view and the original. */
    this.known = new Map();
  }

  /**
   * The guesses for originals whose shape has this logarithm.
   * @param {number} shape
   * @returns {Steps<Guess[]>}
   */
  *guesses(shape) {
    const wider = Math.round((this.shape - shape) / SHRINK);
    if (Math.abs(wider) > this.way.depth + RESHAPING_STEPS) return [];
    const known = this.known.get(wider);
    if (known) return known;

    const deepest = Math.floor(Math.max(0, this.way.depth - Math.abs(wider)) / 2);
    const sizes = Array.from({ length: deepest + 1 }, (_, n) => [Math.max(0, -wider) + n, Math.max(0, wider) + n]);
    // The copy may have been stretched.
    if (wider !== 0) sizes.push([0, 0]);
    /** @type {Guess[]} */
    const guesses = this.exact.map((bits) => ({ bits, window: WHOLE, view: this }));
    for (const [across, down] of sizes) {
      const columns = cached(COLUMNS, across, () => spans(across, ALL));
      const rows = cached(this.rows, down, () =>
        spans(down, this.way.used).map((span) => ({ ...span, axis: multiply(span.axis, this.square, new Float64Array(span.axis.length)) })),
      );
      for (const row of rows) {
        for (const column of columns) {
          const bits = bitsAboveMedian(multiply(row.axis, column.axis, coefficients));
          const window = { left: column.from, top: row.from, right: column.to, bottom: row.to };
          if (isBalanced(bits)) guesses.push({ bits, window, view: this });
        }
      }
      yield;
    }
    this.known.set(wider, guesses);
    return guesses;
  }
}

/** @type {Map<number, Span[]>} The horizontal windows by their steps. They are the same for all views. */
const COLUMNS = new Map();

/**
 * @param {Map<number, Span[]>} cache
 * @param {number} steps
 * @param {() => Span[]} compute
 */
function cached(cache, steps, compute) {
  const value = cache.get(steps) ?? compute();
  cache.set(steps, value);
  return value;
}

/**
 * Whether nothing varies in both directions. PDQ sees nothing else, so stripes and gradients count as flat.
 * @param {Float64Array} values
 */
function isFlat(values) {
  let twisted = 0;
  for (let y = 4; y < VIEW_PIXELS; y++) {
    for (let x = 4; x < VIEW_PIXELS; x++) {
      const at = y * VIEW_PIXELS + x;
      const above = at - 4 * VIEW_PIXELS;
      if (Math.abs(values[at] - values[at - 4] - values[above] + values[above - 4]) > 3) twisted++;
    }
  }
  return twisted < VIEW_PIXELS;
}

/**
 * The windows of one length along an axis.
 * @param {number} steps
 * @param {number[]} used
 * @returns {Span[]}
 */
function spans(steps, used) {
  const length = Math.exp(-SHRINK * steps);
  const gaps = Math.max(0, Math.ceil((1 - length) / STRIDE - 0.15));
  return Array.from({ length: gaps + 1 }, (_, number) => {
    const from = ((1 - length) * number) / Math.max(1, gaps);
    return { from, to: Math.min(1, from + length), axis: axis(from, length, used) };
  });
}

/**
 * For each frequency of the original, what each pixel along one axis of a view adds to it.
 * @param {number} from
 * @param {number} length
 * @param {number[]} used
 */
function axis(from, length, used) {
  const first = Math.floor(used[0] * VIEW_PIXELS);
  const last = Math.floor(used[1] * VIEW_PIXELS) - 1;
  const weights = new Float64Array(FREQUENCIES * VIEW_PIXELS);
  const faded = new Float64Array(FREQUENCIES);
  for (let sample = 0; sample < SAMPLES; sample++) {
    // PDQ's blur moves its samples a little from the centres of their cells.
    const place = (sample + 5.5 / 8) / SAMPLES;
    const pixel = ((place - from) / length) * VIEW_PIXELS - 0.5;
    const inside = clamp(pixel, first, last);
    const kept = Math.exp(((-Math.abs(pixel - inside) / VIEW_PIXELS) * length) / FADE);
    const lower = Math.min(Math.floor(inside), last - 1);
    for (let k = 0; k < FREQUENCIES; k++) {
      const cosine = COSINES[k][sample] / COSINE_SCALE;
      weights[k * VIEW_PIXELS + lower] += cosine * kept * (1 - inside + lower);
      weights[k * VIEW_PIXELS + lower + 1] += cosine * kept * (inside - lower);
      faded[k] += cosine * (1 - kept);
    }
  }
  // What fades becomes the mean of the line.
  for (let k = 0; k < FREQUENCIES; k++) {
    for (let pixel = first; pixel <= last; pixel++) weights[k * VIEW_PIXELS + pixel] += faded[k] / (last + 1 - first);
  }
  return weights;
}

const coefficients = new Float64Array(256);

/**
 * Multiplies each line of one matrix with each of another. Eight sums at a time share what they load.
 * @param {Float64Array} first
 * @param {Float64Array} second
 * @param {Float64Array} products
 */
function multiply(first, second, products) {
  const columns = second.length / VIEW_PIXELS;
  for (let row = 0; row < FREQUENCIES; row += 2) {
    for (let column = 0; column < columns; column += 4) {
      let upper0 = 0;
      let upper1 = 0;
      let upper2 = 0;
      let upper3 = 0;
      let lower0 = 0;
      let lower1 = 0;
      let lower2 = 0;
      let lower3 = 0;
      for (let n = row * VIEW_PIXELS, m = column * VIEW_PIXELS, end = n + VIEW_PIXELS; n < end; n++, m++) {
        const upper = first[n];
        const lower = first[n + VIEW_PIXELS];
        const a = second[m];
        const b = second[m + VIEW_PIXELS];
        const c = second[m + 2 * VIEW_PIXELS];
        const d = second[m + 3 * VIEW_PIXELS];
        upper0 += upper * a;
        upper1 += upper * b;
        upper2 += upper * c;
        upper3 += upper * d;
        lower0 += lower * a;
        lower1 += lower * b;
        lower2 += lower * c;
        lower3 += lower * d;
      }
      const at = row * columns + column;
      products[at] = upper0;
      products[at + 1] = upper1;
      products[at + 2] = upper2;
      products[at + 3] = upper3;
      products[at + columns] = lower0;
      products[at + columns + 1] = lower1;
      products[at + columns + 2] = lower2;
      products[at + columns + 3] = lower3;
    }
  }
  return products;
}
