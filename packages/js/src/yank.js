// The statements that count for a reader who asks for a type.
//
// An author has yanked a file if one of their plain statements about it is withdrawn, and none stands. Their withdrawn
// plain statements then take the place of those with the type, so that a provenance doesn't keep the file trusted.

import { stands } from "./outcome.js";

/** @import { Known } from "./account.js" */

/** @param {Known[]} statements @param {boolean} hasPins @returns {Known[]} */
export function withYanks(statements, hasPins) {
  const plain = statements.filter((one) => one.isPlain && (one.isJudged || one.isOfOtherType));
  const withdrawn = new Set(plain.filter((one) => one.withdrawn !== "no"));
  const yankers = new Set(Array.from(withdrawn, ({ author }) => author));
  for (const { author } of plain.filter(stands)) yankers.delete(author);

  return statements.map((one) => {
    if (one.isFinding || !yankers.has(one.author)) return one;
    const isJudged = one.isPlain && (one.isJudged || withdrawn.has(one));
    return { ...one, isJudged, isTheirs: isJudged && hasPins };
  });
}
