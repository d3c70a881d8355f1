// Finding one picture inside another, by sliding a thumbnail of it over the other at many scales.

import { chain, clamp, inverse, onto, WHOLE } from "./area.js";
import { extent, greyAt } from "./picture.js";
import { blur, pixels, plus } from "./plane.js";

/** @import { Placement } from "./alignment.js" */
/** @import { Area } from "./area.js" */
/** @import { Picture } from "./picture.js" */
/** @import { Plane } from "./plane.js" */
/** @import { Steps } from "./steps.js" */

const THUMBNAIL_PIXELS = 300;
const SHRINK = 0.93;
/** The smallest window, as a fraction of the outer picture. */
const LEAST_SIZE = 0.1;
const MAX_WINDOWS = 2;

/**
 * The likeliest placements in which the copy's part is a crop of the signed picture, or the reverse.
 * @param {Picture} signed
 * @param {Picture} copy
 * @param {Area} part
 * @returns {Steps<Placement[]>}
 */
export function* placements(signed, copy, part) {
  const inSigned = (yield* windows(copy, part, signed, WHOLE)).map((window) => inverse(onto(window)));
  const inCopy = (yield* windows(signed, WHOLE, copy, part)).map(onto);
  return [...inSigned, ...inCopy].map((map) => ({ map: chain(map, onto(part)), part }));
}

/**
 * The windows of the outer picture that look most like the inner one.
 * @param {Picture} inner
 * @param {Area} innerArea
 * @param {Picture} outer
 * @param {Area} outerArea
 * @returns {Steps<Area[]>}
 */
function* windows(inner, innerArea, outer, outerArea) {
  const [innerShape, outerShape] = [extent(inner, innerArea), extent(outer, outerArea)].map(([w, h]) => w / h);
  const sides = [innerShape, 1 / innerShape].map((shape) => pixels(clamp(Math.sqrt(THUMBNAIL_PIXELS * shape), 4, 64)));
  const thumbnail = outlines(greyAt(inner, innerArea, sides));

  let width = Math.min(1, innerShape / outerShape);
  let height = Math.min(1, outerShape / innerShape);
  const found = [];
  while (width * height >= LEAST_SIZE) {
    const size = [pixels(thumbnail.width / width), pixels(thumbnail.height / height)];
    found.push(bestWindow(thumbnail, outlines(greyAt(outer, outerArea, size))));
    width *= SHRINK;
    height *= SHRINK;
    yield;
  }
  found.sort((a, b) => b.score - a.score);
  return found.slice(0, MAX_WINDOWS).map(({ window }) => window);
}

/** @param {Plane} grey */
const outlines = (grey) => plus(blur(grey, 0.6), -1, blur(grey, 2));

/**
 * The best correlation, up to a factor that depends only on the thumbnail, and its window.
 * @param {Plane} thumbnail
 * @param {Plane} outer
 */
function bestWindow({ width, height, values }, outer) {
  let best = { score: Number.NEGATIVE_INFINITY, window: WHOLE };
  for (let top = 0; top <= outer.height - height; top++) {
    for (let left = 0; left <= outer.width - width; left++) {
      let product = 0;
      let power = 1;
      for (let y = 0; y < height; y++) {
        for (let x = 0; x < width; x++) {
          const value = outer.values[(top + y) * outer.width + left + x];
          product += value * values[y * width + x];
          power += value * value;
        }
      }
      const score = product / Math.sqrt(power);
      if (score > best.score) {
        const window = {
          left: left / outer.width,
          top: top / outer.height,
          right: (left + width) / outer.width,
          bottom: (top + height) / outer.height,
        };
        best = { score, window };
      }
    }
  }
  return best;
}
