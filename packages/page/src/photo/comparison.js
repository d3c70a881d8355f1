// The result of laying a copy over a signed picture.

import { isConfirmed, shownBy, widened } from "./alignment.js";
import { bounds, determinant, heightOf, surroundings, WHOLE, widthOf, within } from "./area.js";
import { differences, marksOf } from "./marks.js";

/** @import { Alignment } from "./alignment.js" */
/** @import { Affine, Area } from "./area.js" */
/** @import { Picture } from "./picture.js" */
/** @import { Steps } from "./steps.js" */
/** @typedef {{ signed: Area, copy: Area }} Region One place in the signed picture and in the whole copy. */
/**
 * How a copy relates to a signed picture. This is never proof that the copy is unchanged.
 * @typedef {object} Comparison
 * @property {number} agreement The correlation of fine detail, from 0 to 1.
 * @property {boolean} confirmed Whether both show the same picture. Otherwise the following fields say nothing.
 * @property {boolean} mirrored From left to right, before the copy was turned.
 * @property {number} quarterTurns Clockwise, from 0 to 3.
 * @property {boolean} recoloured Whether the brightness or the colours differ throughout. That is not marked.
 * @property {Region} shared The part that both show.
 * @property {Region[]} marks The places where they differ, the largest first. There are at most 32.
 * @property {Area[]} cutOff Up to four strips of the signed picture that the copy lacks.
 * @property {Area[]} notCompared Up to four strips of the copy that lie outside the signed picture.
 */

/** Strips that are thinner than this fraction of a picture are not reported. */
const LEAST_STRIP = 0.01;

/**
 * @param {Picture} signed
 * @param {Picture} copy
 * @param {Area} frame
 * @param {Alignment | null} alignment
 * @returns {Steps<Comparison>}
 */
export function* comparisonOf(signed, copy, frame, alignment) {
  if (alignment === null || !isConfirmed(alignment)) return unconfirmed(alignment?.agreement ?? 0);
  const placement = yield* widened(signed, copy, alignment.placement, frame);
  /** @param {Area} area */
  const region = (area) => ({ signed: area, copy: within(bounds(placement.map, area), placement.part) });
  const shared = region(shownBy(placement));
  const { scores, recoloured } = yield* differences(signed, copy, placement);
  return {
    agreement: alignment.agreement,
    confirmed: true,
    mirrored: determinant(placement.map) < 0,
    quarterTurns: quarterTurns(placement.map),
    recoloured,
    shared,
    marks: marksOf(scores, shared.signed).map(region),
    cutOff: stripsAround(shared.signed),
    notCompared: stripsAround(shared.copy),
  };
}

/** @type {(agreement: number) => Comparison} */
const unconfirmed = (agreement) => ({
  agreement,
  confirmed: false,
  mirrored: false,
  quarterTurns: 0,
  recoloured: false,
  shared: { signed: WHOLE, copy: WHOLE },
  marks: [],
  cutOff: [],
  notCompared: [],
});

/**
 * Looks where the signed picture's downward direction points, which mirroring doesn't change.
 * @param {Affine} map
 */
function quarterTurns([, rightward, , , downward]) {
  if (Math.abs(downward) >= Math.abs(rightward)) return downward > 0 ? 0 : 2;
  return rightward < 0 ? 1 : 3;
}

/** @param {Area} area */
const stripsAround = (area) =>
  surroundings(area, WHOLE).filter((strip) => Math.min(widthOf(strip), heightOf(strip)) >= LEAST_STRIP);
