// The sizes that a retraction for a whole federation covers.

import { photosAmong } from "./sizes.js";

/** @import { Known } from "./account.js" */
/** @import { Desk, Past } from "./desk.js" */
/** @import { PhotoStatement } from "./sizes.js" */

/** Maximum number of bits in which the hashes of one picture's sizes differ. */
const RELATED_DISTANCE = 60;

/** @param {string} one @param {string} other */
const distance = (one, other) => (BigInt(`0x${one}`) ^ BigInt(`0x${other}`)).toString(2).replaceAll("0", "").length;

/** A thief's statement would link any file to the photo. @param {Past} past */
const photosIn = ({ statements }) => photosAmong(statements.filter((one) => one.isPlain && !one.isStolen));

/**
 * Whether a signer has withdrawn one statement in favour of another. The first may have named a wrong file. Statements
 * that were withdrawn for the same reason are parts of one retraction, which an admin must be able to finish.
 * @param {Known} later
 * @param {Known} earlier
 */
const supersedes = (later, earlier) =>
  later.index > earlier.index &&
  later.claim.verdict.fingerprint === earlier.claim.verdict.fingerprint &&
  earlier.withdrawn !== "no" &&
  later.claim.verdict.withdrawal?.reason !== earlier.claim.verdict.withdrawal?.reason;

/**
 * Whether the federation may have logged a file among another original's sizes, or with an unrelated hash.
 * @param {string} size
 * @param {PhotoStatement} model
 * @param {Desk} desk
 */
async function mayBeAnotherPhoto(size, model, desk) {
  const past = await desk.pastOf(size);
  /** @param {PhotoStatement} other */
  const isAnother = ({ original, photo }) =>
    original !== model.original &&
    (photo.files.some(({ sha256 }) => sha256 !== size) || distance(photo.pdq, model.photo.pdq) > RELATED_DISTANCE);
  return Boolean(past.gap) || photosIn(past).some(isAnother);
}

/**
 * Returns the files that share an original with a file, the former sizes that a retraction only names, and the
 * reason if some may be missing.
 * @param {string} sha256
 * @param {Past} past That of the file.
 * @param {Desk} desk
 */
export async function allSizesOf(sha256, past, desk) {
  /** @type {string[]} */
  const sizes = [];
  const named = [];
  let { gap } = past;
  for (const original of new Set(photosIn(past).map((one) => one.original))) {
    const ofOriginal = original === sha256 ? past : await desk.pastOf(original);
    gap ??= ofOriginal.gap;
    const family = photosIn(ofOriginal).filter((one) => one.original === original);
    const links = family.filter((one) => !family.some((later) => supersedes(later, one)));
    const linked = links.flatMap(({ photo }) => photo.files.map((file) => file.sha256));
    const all = new Map(family.flatMap((one) => one.photo.files.map((file) => [file.sha256, one])));
    named.push(...all.keys());
    // Retracting a file that a photo has dropped must not take the photo with it.
    if (!linked.includes(sha256)) continue;
    for (const [size, model] of all) {
      if (linked.includes(size) || !(await mayBeAnotherPhoto(size, model, desk))) sizes.push(size);
    }
  }
  const former = [...new Set(named)].filter((size) => size !== sha256 && !sizes.includes(size));
  return { sizes, former, gap };
}
