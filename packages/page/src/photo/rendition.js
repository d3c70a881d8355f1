// Telling whether a rendition shows the same picture as its original.

import { bestAlignment, isConfirmed } from "./alignment.js";
import { clamp, SAME, WHOLE } from "./area.js";
import { coloursAt } from "./picture.js";
import { plus, squared } from "./plane.js";
import { logarithm } from "./rows.js";
import { startSearch } from "./search.js";

/** @import { Picture } from "./picture.js" */
/** @import { Steps } from "./steps.js" */

/** Below this quality or this side in pixels, a picture may lack the detail that confirms it. */
const DETAILED_QUALITY = 50;
const DETAILED_SIDE_PIXELS = 64;

/**
 * Whether a rendition shows the original, at any size, or a crop of at least a tenth of it.
 * @param {Picture} original
 * @param {Picture} rendition
 * @returns {Steps<boolean>}
 */
export function* hasRendition(original, rendition) {
  if (isConfirmed(yield* bestAlignment(original, rendition, [{ map: SAME, part: WHOLE }]))) return true;
  const isSmall = Math.min(rendition.width, rendition.height) < DETAILED_SIDE_PIXELS;
  if ((isSmall || rendition.quality < DETAILED_QUALITY) && (yield* hasColoursOf(original, rendition))) return true;
  return isConfirmed(yield* (yield* startSearch(rendition)).align(original));
}

/**
 * Compares thumbnails of the rendition and of the original, whole or cropped around its centre.
 * @param {Picture} original
 * @param {Picture} rendition
 * @returns {Steps<boolean>}
 */
function* hasColoursOf(original, rendition) {
  const side = clamp(Math.floor(Math.min(rendition.width, rendition.height) / 4), 1, 32);
  const wider = Math.exp(logarithm(rendition.shape) - logarithm(original.shape));
  const [x, y] = [wider, 1 / wider].map((share) => (1 - Math.min(1, share)) / 2);
  const own = yield* coloursAt(original, { left: x, top: y, right: 1 - x, bottom: 1 - y }, [side, side]);
  const other = yield* coloursAt(rendition, WHOLE, [side, side]);
  return own.every((channel, n) => {
    const squares = squared(plus(channel, -1, other[n])).values;
    return squares.reduce((sum, square) => sum + square) / squares.length <= 36;
  });
}
