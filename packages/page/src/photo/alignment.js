// Laying a copy exactly over a signed picture, and measuring how well their fine detail agrees.

import {
  bounds,
  chain,
  determinant,
  heightOf,
  inverse,
  joined,
  onto,
  SAME,
  sizeOf,
  surroundings,
  WHOLE,
  widthOf,
  within,
} from "./area.js";
import { extent, greyAt } from "./picture.js";
import { blur, covered, pixels, plus, squared, warp } from "./plane.js";

/** @import { Affine, Area } from "./area.js" */
/** @import { Picture } from "./picture.js" */
/** @import { Plane } from "./plane.js" */
/** @import { Steps } from "./steps.js" */
/**
 * How a copy lies on a signed picture.
 * @typedef {object} Placement
 * @property {Affine} map Takes fractions of the signed picture to fractions of the whole copy.
 * @property {Area} part The part of the copy that holds the photo.
 */
/** @typedef {{ placement: Placement, agreement: number }} Alignment */
/** @typedef {{ signed: Plane, part: Plane }} Details The detail of both pictures at one scale. */

const CONFIRMING_AGREEMENT = 0.6;
const HOPEFUL_AGREEMENT = 0.3;
/** The longer side of the shared part in pixels, and the rounds of fitting at that size. */
const COARSE = [
  { side: 32, rounds: 5 },
  { side: 64, rounds: 6 },
];
const FINE = [
  { side: 128, rounds: 4 },
  { side: 256, rounds: 3 },
];
/** In fewer pixels than this, unrelated pictures can agree by chance. */
const LEAST_SHARED_PIXELS = 900;

/**
 * The part of the signed picture that the copy shows.
 * @param {Placement} placement
 */
export const shownBy = ({ map, part }) => within(bounds(inverse(map), part), WHOLE);

/**
 * Takes fractions of the signed picture to fractions of the copy's part.
 * @param {Placement} placement
 */
export const toPart = ({ map, part }) => chain(map, inverse(onto(part)));

/** @param {Alignment | null} alignment */
export const isConfirmed = (alignment) => alignment !== null && alignment.agreement >= CONFIRMING_AGREEMENT;

/**
 * The sizes of one scale, at which `measured`, in the signed picture, is `side` pixels long. Neither is enlarged.
 * @param {Picture} signed
 * @param {Picture} copy
 * @param {Placement} placement
 * @param {Area} measured
 * @param {number} side
 */
export function sizesFor(signed, copy, placement, measured, side) {
  const [width, height] = extent(signed, WHOLE);
  const [a, b, , d, e] = inverse(toPart(placement));
  const part = [Math.hypot(a * width, d * height), Math.hypot(b * width, e * height)];
  const available = extent(copy, placement.part);
  const wanted = side / Math.max(width * widthOf(measured), height * heightOf(measured));
  const scale = Math.min(wanted, 1, available[0] / part[0], available[1] / part[1]);
  /** @param {number} length */
  const scaled = (length) => pixels(length * scale);
  return { signed: [width, height].map(scaled), part: part.map(scaled) };
}

/**
 * False if the pictures share too little for a verdict. A fit that has run away does, too.
 * @param {Placement} placement
 */
function isPlausible(placement) {
  const ofSigned = sizeOf(shownBy(placement));
  const ofPart = ofSigned * Math.abs(determinant(toPart(placement)));
  return Math.min(ofSigned, ofPart) >= 0.05 && Math.max(ofSigned, ofPart) >= 0.5;
}

/**
 * Fits each start coarsely, and the best of them finely.
 * @param {Picture} signed
 * @param {Picture} copy
 * @param {Placement[]} starts
 * @returns {Steps<Alignment | null>}
 */
export function* bestAlignment(signed, copy, starts) {
  /** @type {Alignment | null} */
  let best = null;
  for (const start of starts) {
    const next = yield* fit(signed, copy, start, COARSE);
    if (best === null || (next !== null && next.agreement > best.agreement + 0.02)) best = next;
  }
  if (best === null || best.agreement < HOPEFUL_AGREEMENT) return best;
  return yield* fit(signed, copy, best.placement, FINE);
}

/**
 * @param {Picture} signed
 * @param {Picture} copy
 * @param {Placement} start
 * @param {{ side: number, rounds: number }[]} levels
 * @returns {Steps<Alignment | null>}
 */
function* fit(signed, copy, start, levels) {
  const placement = { ...start };
  let agreement = 0;
  for (const { side, rounds } of levels) {
    if (!isPlausible(placement)) return null;
    const details = yield* detailsOf(signed, copy, placement, side);
    for (let round = 0; round < rounds; round++) {
      placement.map = chain(inverse(correction(details, placement)), placement.map);
      yield;
    }
    agreement = agreementOf(details, placement, LEAST_SHARED_PIXELS);
  }
  return isPlausible(placement) ? { placement, agreement } : null;
}

/**
 * Widens the part within `outer`, on each side where the photo goes on.
 * @param {Picture} signed
 * @param {Picture} copy
 * @param {Placement} placement
 * @param {Area} outer
 * @returns {Steps<Placement>}
 */
export function* widened(signed, copy, { map, part }, outer) {
  let wide = part;
  for (const strip of surroundings(part, joined(outer, part))) {
    const beyond = { map, part: within(strip, bounds(map, WHOLE)) };
    const shown = shownBy(beyond);
    const isWide = sizeOf(beyond.part) > 0 && Math.min(widthOf(shown), heightOf(shown)) > 0.015;
    if (isWide && agreementOf(yield* detailsOf(signed, copy, beyond, 256), beyond, 100) > HOPEFUL_AGREEMENT) {
      wide = joined(wide, beyond.part);
    }
  }
  return { map, part: wide };
}

/**
 * @param {Picture} signed
 * @param {Picture} copy
 * @param {Placement} placement
 * @param {number} side
 * @returns {Steps<Details>}
 */
function* detailsOf(signed, copy, placement, side) {
  const sizes = sizesFor(signed, copy, placement, shownBy(placement), side);
  return {
    signed: yield* detail(greyAt(signed, WHOLE, sizes.signed)),
    part: yield* detail(greyAt(copy, placement.part, sizes.part)),
  };
}

/**
 * Keeps the fine detail, with the same strength everywhere, so that no single bright edge decides.
 * @param {Plane} grey
 * @returns {Steps<Plane>}
 */
function* detail(grey) {
  yield;
  const fine = plus(blur(grey, 0.8), -1, blur(grey, 3));
  yield;
  const power = blur(squared(fine), 4).values;
  for (let n = 0; n < power.length; n++) fine.values[n] /= Math.sqrt(power[n] + 4);
  return fine;
}

/**
 * The copy's detail on the signed picture's pixels, and which of them it covers.
 * @param {Details} details
 * @param {Placement} placement
 */
function overlay({ signed: { width, height }, part }, placement) {
  const map = toPart(placement);
  return { moved: warp(part, map, width, height), isCovered: covered(part, map, width, height, 2) };
}

/**
 * @param {Details} details
 * @param {Placement} placement
 * @param {number} leastPixels
 */
function agreementOf(details, placement, leastPixels) {
  const { moved, isCovered } = overlay(details, placement);
  let count = 0;
  let product = 0;
  let movedPower = 0;
  let signedPower = 0;
  for (let n = 0; n < isCovered.length; n++) {
    if (!isCovered[n]) continue;
    const a = moved.values[n];
    const b = details.signed.values[n];
    count++;
    product += a * b;
    movedPower += a * a;
    signedPower += b * b;
  }
  return count >= leastPixels && product > 0 ? product / Math.sqrt(movedPower * signedPower + 1) : 0;
}

/**
 * One step of Gauss and Newton: the small map of the signed picture that explains the differences best.
 * @param {Details} details
 * @param {Placement} placement
 */
function correction(details, placement) {
  const { width, height, values } = details.signed;
  const { moved, isCovered } = overlay(details, placement);
  const error = plus(moved, -1, details.signed);
  const unrest = blur(squared(error), 2).values;
  const squares = new LeastSquares(6);
  const terms = new Float64Array(6);
  // In a large picture, every other pixel says as much as all do.
  const stride = width * height > 8000 ? 2 : 1;
  for (let y = 1; y < height - 1; y += stride) {
    for (let x = 1; x < width - 1; x += stride) {
      const at = y * width + x;
      if (!isCovered[at]) continue;
      terms[2] = ((values[at + 1] - values[at - 1]) * width) / 2;
      terms[5] = ((values[at + width] - values[at - width]) * height) / 2;
      for (let n = 0; n < 6; n += 3) {
        terms[n] = (terms[n + 2] * (x + 0.5)) / width;
        terms[n + 1] = (terms[n + 2] * (y + 0.5)) / height;
      }
      // Edited parts must not pull at the fit.
      squares.add(terms, error.values[at], 1 / (1 + unrest[at] / 0.2));
    }
  }
  const change = squares.solve();
  return SAME.map((value, n) => value + change[n]);
}

/** Finds the factors of terms whose sum comes nearest to given values. */
export class LeastSquares {
  /** @param {number} count */
  constructor(count) {
    /** Each row ends with its target. A little on the diagonal keeps the factors of terms that never vary at 0. */
    this.rows = Array.from({ length: count }, (_, row) => new Float64Array(count + 1).fill(1e-3, row, row + 1));
  }

  /**
   * Fills only the upper half of the matrix, which is symmetric.
   * @param {Float64Array} terms
   * @param {number} value
   * @param {number} weight
   */
  add(terms, value, weight) {
    for (let n = 0; n < terms.length; n++) {
      const row = this.rows[n];
      const weighted = weight * terms[n];
      for (let column = n; column < terms.length; column++) row[column] += weighted * terms[column];
      row[terms.length] += weighted * value;
    }
  }

  /** The matrix is positive definite, so the elimination needs no pivoting. */
  solve() {
    const rows = this.rows.map((row, n) => row.map((product, column) => (column < n ? this.rows[column][n] : product)));
    for (const [n, pivot] of rows.entries()) {
      for (const row of rows.filter((row) => row !== pivot)) {
        const factor = row[n] / pivot[n];
        for (let column = 0; column < row.length; column++) row[column] -= factor * pivot[column];
      }
    }
    return Float64Array.from(rows, (row, n) => row[rows.length] / row[n]);
  }
}
