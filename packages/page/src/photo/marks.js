// Marking where an aligned copy differs, beyond one change of colour and sharpness for the whole picture.

import { LeastSquares, sizesFor, toPart } from "./alignment.js";
import { clamp, heightOf, joined, sizeOf, WHOLE, widthOf, within } from "./area.js";
import { coloursAt } from "./picture.js";
import { blur, covered, meanAround, mostAround, plane, plus, squared, warp } from "./plane.js";
import { each } from "./steps.js";

/** @import { Placement } from "./alignment.js" */
/** @import { Area } from "./area.js" */
/** @import { Picture } from "./picture.js" */
/** @import { Plane } from "./plane.js" */
/** @import { Steps } from "./steps.js" */

const SIDE_PIXELS = 512;
const RIM_PIXELS = 4;
const CELL_PIXELS = 4;
/** A mark begins where the score reaches this, and extends as far as it reaches the second. */
const MARKING_SCORE = 1.25;
const EXTENDING_SCORE = 0.8;
const RECOLOURED_LEVELS = 4;
/** Apps round the corners of photos. This is the largest such corner, as a fraction of the longer side. */
const CORNER = 0.05;
const MAX_MARKS = 32;

/**
 * For each pixel of the signed picture, the difference as a multiple of what compression explains.
 * @param {Picture} signed
 * @param {Picture} copy
 * @param {Placement} placement
 * @returns {Steps<{ scores: Plane, recoloured: boolean }>}
 */
export function* differences(signed, copy, placement) {
  const sizes = sizesFor(signed, copy, placement, WHOLE, SIDE_PIXELS);
  const [width, height] = sizes.signed;
  const own = yield* coloursAt(signed, WHOLE, sizes.signed);
  const part = yield* coloursAt(copy, placement.part, sizes.part);
  const isCovered = covered(part[0], toPart(placement), width, height, RIM_PIXELS);
  const moved = yield* each(part, (channel) => warp(channel, toPart(placement), width, height));

  // Warping has blurred the copy a little already.
  const seen = yield* each(moved, (channel) => blur(channel, 1.1));
  const tone = yield* fitTone(yield* each(own, (channel) => blur(channel, 1.2)), seen, isCovered);
  const toned = yield* each(tone.factors, (factors, channel) => blur(applyTone(factors, channel, own), 1.2));
  const { expected, resharpened } = yield* sharpenedLike(toned, seen, isCovered);

  // A change of colours is never fitted exactly, least of all where it burns highlights out.
  const recoloured = tone.change > RECOLOURED_LEVELS;
  const slack = recoloured ? slackFor(moved, 0.25 * tone.change) : plane(width, height);
  const scores = yield* scoresOf(expected, seen, slack.values, resharpened);
  for (let n = 0; n < isCovered.length; n++) scores.values[n] = isCovered[n] ? Math.min(4, scores.values[n]) : 0;
  return { scores: meanAround(scores, 3), recoloured };
}

/**
 * @param {Plane[]} colours
 * @param {number} levels
 */
function slackFor([red, green, blue], levels) {
  const brightest = red.values.map((level, n) => Math.max(level, green.values[n], blue.values[n]));
  const near = mostAround({ ...red, values: brightest }, 3);
  return { ...near, values: near.values.map((level) => (level > 235 ? 3 * levels : levels)) };
}

/**
 * The rectangles around the differences, in the signed picture.
 * @param {Plane} scores
 * @param {Area} shown
 */
export function marksOf(scores, shown) {
  const { width, height } = scores;
  const cells = peaks(scores);
  const corner = CORNER * Math.max(widthOf(shown) * width, heightOf(shown) * height) + 2 * CELL_PIXELS;
  /** @param {Area} mark */
  const isInCorner = (mark) =>
    Math.min(mark.right - shown.left, shown.right - mark.left) * width < corner &&
    Math.min(mark.bottom - shown.top, shown.bottom - mark.top) * height < corner;

  const marks = [];
  for (let start = 0; start < cells.values.length; start++) {
    if (cells.values[start] >= MARKING_SCORE) {
      const [left, top, right, bottom] = takePatch(cells, start).map((cell) => cell * CELL_PIXELS);
      const mark = within(
        { left: left / width, top: top / height, right: right / width, bottom: bottom / height },
        shown,
      );
      if (sizeOf(mark) > 0 && !isInCorner(mark)) marks.push(mark);
    }
  }
  marks.sort((a, b) => sizeOf(b) - sizeOf(a));
  // The smallest marks become one, so that no difference goes unmarked.
  if (marks.length > MAX_MARKS) marks.push(marks.splice(MAX_MARKS - 1).reduce(joined));
  return marks.sort((a, b) => sizeOf(b) - sizeOf(a));
}

/**
 * The highest score in and around each cell.
 * @param {Plane} scores
 */
function peaks(scores) {
  const { width, height, values } = mostAround(scores, CELL_PIXELS);
  const cells = plane(Math.ceil(width / CELL_PIXELS), Math.ceil(height / CELL_PIXELS));
  /** @type {(cell: number, length: number) => number} */
  const centre = (cell, length) => Math.min(cell * CELL_PIXELS + CELL_PIXELS / 2, length - 1);
  for (let y = 0; y < cells.height; y++) {
    for (let x = 0; x < cells.width; x++) {
      cells.values[y * cells.width + x] = values[centre(y, height) * width + centre(x, width)];
    }
  }
  return cells;
}

/**
 * Clears the high cells that are connected to one, and returns their left, upper, right and lower bounds.
 * @param {Plane} cells
 * @param {number} start
 */
function takePatch({ width, height, values }, start) {
  let [left, top, right, bottom] = [width, height, 0, 0];
  const patch = [start];
  for (const cell of patch) {
    const x = cell % width;
    const y = Math.floor(cell / width);
    [left, top, right, bottom] = [Math.min(left, x), Math.min(top, y), Math.max(right, x + 1), Math.max(bottom, y + 1)];
    for (let row = Math.max(0, y - 1); row < Math.min(height, y + 2); row++) {
      for (let column = Math.max(0, x - 1); column < Math.min(width, x + 2); column++) {
        if (values[row * width + column] >= EXTENDING_SCORE) {
          values[row * width + column] = 0;
          patch.push(row * width + column);
        }
      }
    }
  }
  return [left, top, right, bottom];
}

const TERMS = 13;

/**
 * Fits one change of colours for the whole picture: for each channel, a polynomial of all three.
 * @param {Plane[]} from
 * @param {Plane[]} to
 * @param {Uint8Array} isCovered
 * @returns {Steps<{ factors: Float64Array[], change: number }>} `change` is the mean, in levels.
 */
function* fitTone(from, to, isCovered) {
  const { width, height } = from[0];
  const stride = width * height > 40_000 ? 6 : 3;
  const samples = [];
  for (let y = 0; y < height; y += stride) {
    for (let at = y * width; at < (y + 1) * width; at += stride) {
      if (isCovered[at]) samples.push(at);
    }
  }
  const terms = new Float64Array(TERMS);
  /** @type {Float64Array[]} */
  let factors = from.map(() => new Float64Array(TERMS));
  /** @type {(channel: number, at: number) => number} */
  const toned = (channel, at) => tonedLevel(factors[channel], from[channel].values[at], terms);

  for (let round = 0; round < 4; round++) {
    const fits = from.map(() => new LeastSquares(TERMS));
    for (const at of samples) {
      fillTerms(terms, from, at);
      // Edited parts lose their weight from round to round.
      let miss = 0;
      for (let channel = 0; channel < 3; channel++) miss += (toned(channel, at) - to[channel].values[at]) ** 2;
      const weight = 1 / (1 + miss / (round === 0 ? 5000 : 50));
      for (let channel = 0; channel < 3; channel++) {
        const level = to[channel].values[at];
        const isClipped = level < 4 || level > 248;
        fits[channel].add(terms, level - from[channel].values[at], isClipped ? weight / 100 : weight);
      }
    }
    factors = fits.map((fit) => fit.solve());
    yield;
  }
  let change = 0;
  for (const at of samples) {
    fillTerms(terms, from, at);
    for (let channel = 0; channel < 3; channel++) change += Math.abs(toned(channel, at) - from[channel].values[at]);
  }
  return { factors, change: change / (3 * Math.max(1, samples.length)) };
}

/**
 * Writes 1, then the three channels, their squares, their cubes, and the product of each with the next.
 * @param {Float64Array} terms
 * @param {Plane[]} colours
 * @param {number} at
 */
function fillTerms(terms, colours, at) {
  terms[0] = 1;
  for (let n = 0; n < 3; n++) terms[1 + n] = colours[n].values[at] * (1 / 255);
  for (let n = 0; n < 3; n++) {
    terms[4 + n] = terms[1 + n] * terms[1 + n];
    terms[7 + n] = terms[1 + n] * terms[4 + n];
    terms[10 + n] = terms[1 + n] * terms[n === 2 ? 1 : 2 + n];
  }
}

/**
 * @param {Float64Array} factors
 * @param {number} level
 * @param {Float64Array} terms
 */
function tonedLevel(factors, level, terms) {
  let sum = level;
  for (let n = 0; n < TERMS; n++) sum += factors[n] * terms[n];
  return clamp(sum, 0, 255);
}

/**
 * @param {Float64Array} factors
 * @param {number} channel
 * @param {Plane[]} colours
 */
function applyTone(factors, channel, colours) {
  const { width, height, values } = colours[channel];
  const result = plane(width, height);
  const terms = new Float64Array(TERMS);
  for (let at = 0; at < values.length; at++) {
    fillTerms(terms, colours, at);
    result.values[at] = tonedLevel(factors, values[at], terms);
  }
  return result;
}

/** @param {Plane[]} colours */
const grey = ([red, green, blue]) =>
  plus(plus(plus(plane(red.width, red.height), 0.299, red), 0.587, green), 0.114, blue);

/**
 * Makes the whole of `expected` as sharp or as soft as `seen`.
 * @param {Plane[]} expected
 * @param {Plane[]} seen
 * @param {Uint8Array} isCovered
 * @returns {Steps<{ expected: Plane[], resharpened: number }>} With the change, as a share of the detail.
 */
function* sharpenedLike(expected, seen, isCovered) {
  const light = grey(expected);
  const [fine, coarse] = yield* each([1, 2.5], (sigma) => plus(light, -1, blur(light, sigma)));
  const errors = plus(grey(seen), -1, light).values;
  const fit = new LeastSquares(2);
  const terms = new Float64Array(2);
  for (let n = 0; n < errors.length; n += 3) {
    terms[0] = fine.values[n];
    terms[1] = coarse.values[n];
    if (isCovered[n] && Math.abs(errors[n]) < 30) fit.add(terms, errors[n], 1);
  }
  yield;
  const [ofFine, ofCoarse] = fit.solve();
  const change = plus(plus(plane(light.width, light.height), ofFine, fine), ofCoarse, coarse);
  /** @param {Plane} detail */
  const power = (detail) => squared(detail).values.reduce((sum, square) => sum + square);
  const resharpened = Math.min(1, Math.sqrt(power(change) / (power(coarse) + 1)));
  return { expected: yield* each(expected, (channel) => plus(channel, 1, change)), resharpened };
}

/**
 * Divides the differences by what compression explains. That is more for colour than for light, and more at edges.
 * @param {Plane[]} expected
 * @param {Plane[]} seen
 * @param {Float32Array} slack
 * @param {number} resharpened
 * @returns {Steps<Plane>}
 */
function* scoresOf(expected, seen, slack, resharpened) {
  const light = grey(expected);
  const lightError = plus(grey(seen), -1, light);
  const scores = plane(light.width, light.height);
  /** @type {(error: Plane, levels: Plane, base: number, atEdges: number) => void} */
  const raise = (error, levels, base, atEdges) => {
    const most = mostAround(levels, 1).values;
    const least = mostAround(plus(levels, -2, levels), 1).values;
    for (let n = 0; n < slack.length; n++) {
      const allowed = base + slack[n] + atEdges * (most[n] + least[n]);
      scores.values[n] = Math.max(scores.values[n], Math.abs(error.values[n]) / allowed);
    }
  };
  raise(lightError, light, 4, 0.25 + 0.8 * resharpened);
  yield;
  yield* each(expected, (channel, n) => raise(plus(plus(seen[n], -1, channel), -1, lightError), channel, 12, 0.6));
  return scores;
}
