// Which of several matches fits a copy best. The program has the same rules.

import { heightOf, widthOf } from "../photo/area.js";

/** @import { Area } from "../photo/area.js" */
/** @import { Comparison } from "../photo/comparison.js" */
/** @typedef {{ index: number, bits: number, confirmed?: { comparison: Comparison } }} Rankable */

/** A match that covers this share of what the widest covers lacks nothing. Alignments are not exact. */
const FULL_COVER = 0.95;
/** Two matches are equally close unless their mismatches differ by more than this share of the copy. */
const LEAST_LEAD = 0.001;

/** @param {Area} area */
export const sizeOf = (area) => widthOf(area) * heightOf(area);

/** Returns the share of the copy that a match doesn't explain. @param {Comparison} comparison @param {number} widest */
function mismatchOf({ marks, shared }, widest) {
  const covered = sizeOf(shared.copy);
  const lacking = covered < FULL_COVER * widest ? widest - covered : 0;
  return marks.reduce((sum, { copy }) => sum + sizeOf(copy), lacking);
}

/** Puts the best match first, and gives each compared one its mismatch. @template {Rankable} T @param {T[]} matches */
export function ranked(matches) {
  const widest = Math.max(
    ...matches.map(({ confirmed }) => (confirmed ? sizeOf(confirmed.comparison.shared.copy) : 0)),
  );
  const nearestCompared = Math.min(...matches.filter(({ confirmed }) => confirmed).map(({ bits }) => bits));
  /** @param {Rankable & { mismatch?: number }} match */
  function tierOf({ mismatch, bits }) {
    if (mismatch !== undefined) return mismatch === 0 ? 0 : 2;
    // The frame that was deleted from a burst goes before its neighbours, which are known to differ.
    return bits <= nearestCompared ? 1 : 3;
  }
  /** @param {Rankable} match */
  const agreementOf = ({ confirmed }) => confirmed?.comparison.agreement ?? 0;

  return matches
    .map((match) => ({ ...match, mismatch: match.confirmed && mismatchOf(match.confirmed.comparison, widest) }))
    .sort(
      (one, other) =>
        tierOf(one) - tierOf(other) ||
        (one.mismatch ?? 0) - (other.mismatch ?? 0) ||
        agreementOf(other) - agreementOf(one) ||
        one.bits - other.bits ||
        one.index - other.index,
    );
}

/** Hashes can't tell a fake from its source, so only comparisons count. @param {{ mismatch?: number }} photo @param {{ mismatch?: number }} finding */
export function closerOf(photo, finding) {
  if (photo.mismatch === undefined || finding.mismatch === undefined) return "closer.uncompared";
  if (Math.abs(photo.mismatch - finding.mismatch) <= LEAST_LEAD) return "closer.neither";
  return photo.mismatch < finding.mismatch ? "closer.photo" : "closer.finding";
}
