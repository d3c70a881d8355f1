// Which of several sources' answers about a file the reader gets.

import { isStale } from "./outcome.js";

/** @import { Claim } from "./claim.js" */
/** @import { Ruling } from "./inquiry.js" */
/**
 * @typedef {object} Result One source's answer. Only a page looks for objections, or among a folder's manifests.
 * @property {Ruling} [ruling]
 * @property {Ruling} [search] The ruling on the file without its receipts, if they are of another log.
 * @property {Claim[]} [objections]
 * @property {boolean} [mayLackObjections]
 * @property {boolean} [mayLackManifests]
 */
/**
 * @typedef {object} Grade
 * @property {boolean} isUsable Whether the source proved anything.
 * @property {boolean} isProven Whether it proved that it left nothing out.
 * @property {boolean} isFresh
 * @property {number} undecided The number of statements whose date another source may prove, if that can matter.
 * @property {number} alarm The higher, the worse the news: none, an objection, a bad outcome, a refuted file.
 * @property {number} size The number of entries that the whole answer covers.
 * @property {number} reach The number of entries that any part of it has seen. The log may grow between two requests.
 * @property {number} time
 */

const BAD_OUTCOMES = ["disputed", "stolen", "withdrawn"];

/** No other source could change this result. @type {Grade} */
export const FINAL = {
  isUsable: true,
  isProven: true,
  isFresh: true,
  undecided: 0,
  alarm: 3,
  size: 0,
  reach: Infinity,
  time: 0,
};

/** @param {Claim} claim */
const lastEntryOf = ({ verdict }) =>
  Math.max(verdict.index ?? 0, verdict.withdrawal?.index ?? 0, verdict.attestor_key?.ended_index ?? 0);

/** @param {Claim} claim */
function isOpen({ verdict, signed, areKeysProven }) {
  // Another source may have the newer history that a receipt needs.
  if (!signed) return verdict.failed === "epoch" && !verdict.checked;
  return verdict.withdrawal?.status === "unknown" || (verdict.pinned && !areKeysProven);
}

/** @param {Result | null} result @param {number} now @returns {Grade} */
export function gradeOf(result, now) {
  const { objections = [], mayLackObjections, mayLackManifests } = result ?? {};
  const ruling = result?.search ?? result?.ruling;
  if (!ruling || (ruling.outcome === "invalid" && !mayLackManifests)) return FINAL;
  const { outcome, doubt, list, claims, decisive, asOf } = ruling;

  const isBad = BAD_OUTCOMES.includes(outcome);
  const hasGaps = list?.complete === false || ruling.hasGaps;
  const sizes = [list, ...claims.map(({ verdict }) => verdict.withdrawal)].flatMap((one) => one?.log_size ?? []);
  // A source that fails halfway may have proven bad news, but no size.
  const news = [...(isBad && decisive ? [decisive] : []), ...objections].map(lastEntryOf);
  const time = Date.parse(asOf ?? "") || 0;
  // An answer from the future shows that the reader's clock is behind, and so can't tell a fresh one from an old one.
  const isOutOfDate = asOf !== null && (isStale(asOf, now) || isStale(new Date(now).toISOString(), time));
  return {
    isUsable: sizes.length > 0,
    isProven: !hasGaps && !mayLackObjections && !mayLackManifests && !claims.some(isOpen),
    isFresh: doubt !== "stale" && !isOutOfDate,
    // No undecided statement that could change the answer leaves a file trusted.
    undecided: outcome === "trusted" ? 0 : ruling.undecided,
    alarm: isBad ? 2 : Number(objections.length > 0),
    size: sizes.length > 0 ? Math.min(...sizes) : 0,
    reach: Math.max(0, ...sizes, ...news.map((index) => index + 1)),
    time,
  };
}

/**
 * Whether an answer has seen all that another has and knows better, as when a finding was withdrawn since.
 * @param {Grade} one
 * @param {Grade} other
 */
function overrules(one, other) {
  const knowsMore = !other.isProven || one.size > other.size || one.undecided < other.undecided;
  return one.isProven && one.size >= other.reach && knowsMore;
}

/**
 * Returns the best answer. Bad news counts however old or incomplete its source is, unless another source overrules it.
 * So does a gap, since the proven answers that remain are from before it.
 * @template {{ grade: Grade }} T
 * @param {T[]} answers
 * @returns {T | undefined}
 */
export function bestOf(answers) {
  const standing = answers.filter((one) => !answers.some(({ grade }) => overrules(grade, one.grade)));
  return standing.sort(
    ({ grade: one }, { grade: other }) =>
      other.alarm - one.alarm ||
      Number(one.isProven) - Number(other.isProven) ||
      other.size - one.size ||
      other.time - one.time,
  )[0];
}
