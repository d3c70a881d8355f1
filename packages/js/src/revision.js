// Changes to a plain statement that its author's earlier ones call for.
//
// A routine run never makes an outdated caption current, and a correction covers the names that were signed before.

import { wordsIn } from "./account.js";
import { equal } from "./bytes.js";
import { isProvenToStand, isRenamed } from "./correction.js";
import { quoted } from "./options.js";
import { stands } from "./outcome.js";
import { MAX_RENDITIONS, subjectsIn } from "./photo.js";
import { photosAmong } from "./sizes.js";

/** @import { Known } from "./account.js" */
/** @import { Desk, Past } from "./desk.js" */
/** @import { Notice } from "./index.js" */
/** @import { Subject } from "./photo.js" */
/** @typedef {{ subjects: Subject[], predicate: Record<string, unknown> }} Draft */
/**
 * @typedef {object} Call
 * @property {boolean} isRoutine
 * @property {boolean} hasNames
 * @property {Subject[]} wanted The subjects that are not merely inherited.
 * @property {(draft: Draft) => Uint8Array} payloadOf
 */

/** @param {Known} statement */
const captionIn = ({ claim }) => wordsIn(claim.verdict).caption;

/** @param {Known} statement */
const signedIn = ({ claim }) => subjectsIn(claim.signed.attestation);

/**
 * Returns the pasts of some files' other originals. A size that was added after a correction never had the old caption.
 * @param {Map<string, Past>} known
 * @param {Desk} desk
 */
export async function pastsOfOriginals(known, desk) {
  const standing = [...known.values()]
    .flatMap(({ statements }) => statements)
    .filter(desk.counts)
    .filter(stands);
  const pasts = [];
  for (const original of new Set(photosAmong(standing).map((one) => one.original))) {
    if (!known.has(original)) pasts.push(await desk.pastOf(original));
  }
  return pasts;
}

/**
 * Returns the statement to log.
 * @param {Draft} draft
 * @param {Call} call
 * @param {Past[]} pasts Those of the draft's files in their order, and then those of their originals.
 * @param {Desk} desk
 * @returns {Draft & { notice?: Notice }}
 */
export function revise(draft, { isRoutine, hasNames, wanted, payloadOf }, pasts, desk) {
  const own = pasts.flatMap(({ statements }) => statements).filter(desk.isOwn);
  /** @param {Draft} one */
  function isLogged(one) {
    const payload = payloadOf(one);
    return own.some(({ claim }) => equal(claim.signed.attestation.payload, payload));
  }
  /** @param {Draft} one */
  const completed = (one) => (hasNames && one.predicate.caption ? withEarlierNames(one, pasts, desk) : one);
  if (isLogged(draft)) return draft;

  const { caption } = draft.predicate;
  const isOutdated = desk.isOutdated(caption, pasts);
  const lastWords = pasts.flatMap((past) => desk.lastWord(past) ?? []).filter(isProvenToStand);
  const current = lastWords.map(captionIn).find((words) => !desk.isOutdated(words, pasts));
  const lacksCaption = !caption && current && pasts.some(({ statements }) => statements.length === 0);

  if (isRoutine && (isOutdated || lacksCaption)) {
    // A copy of the correction would outlive the correction's withdrawal, so none is signed without need.
    const earlier = own.map((one) => ({ ...draft, subjects: signedIn(one) }));
    const repeated = earlier.filter((one) => includesAll(one.subjects, wanted) && isLogged(one)).pop();
    if (repeated) return repeated;
    const message = current
      ? `a routine run keeps the current caption, "${quoted(current)}"`
      : "this caption was replaced or withdrawn, so a routine run leaves it out";
    const kept = completed({ ...draft, predicate: current ? { caption: current } : {} });
    return { ...kept, notice: { kind: "keeps-caption", message } };
  }

  const revised = completed(draft);
  if (!isOutdated || isLogged(revised) || pasts.some((past) => desk.isRetracted(past))) return revised;
  const replaced = current ? ` in place of "${quoted(current)}"` : "";
  const message = `this caption was replaced or withdrawn, and becomes current again${replaced}`;
  return { ...revised, notice: { kind: "old-caption", message } };
}

/** @param {Subject[]} subjects @param {Subject[]} wanted */
function includesAll(subjects, wanted) {
  const signed = new Set(subjects.map((subject) => JSON.stringify(subject)));
  return wanted.every((subject) => signed.has(JSON.stringify(subject)));
}

/**
 * Adds the names in the statements that a caption corrects. Strict readers of those names would keep the old words.
 * @param {Draft} draft
 * @param {Past[]} pasts
 * @param {Desk} desk
 */
function withEarlierNames({ subjects: given, predicate }, pasts, desk) {
  const subjects = [...given];
  const corrected = pasts
    .flatMap(({ statements }) => statements)
    .filter((one) => one.isPlain && desk.counts(one) && isProvenToStand(one) && captionIn(one) !== predicate.caption);
  for (const { name, sha256 } of corrected.flatMap(({ claim }) => claim.signed.attestation.statement.subjects)) {
    if (!name || !sha256 || given.every(({ digest }) => digest.sha256 !== sha256)) continue;
    const subject = { name, digest: { sha256 } };
    if (isRenamed(subject, subjects) && subjects.length <= MAX_RENDITIONS) subjects.push(subject);
  }
  return { subjects, predicate };
}
