// The sizes that a retraction for a whole federation covers.

import { photosAmong } from "./sizes.js";

/** @import { Known } from "./account.js" */
/** @import { Desk, Past } from "./desk.js" */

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
 * Returns the files that share an original with a file, those that only a superseded statement links to it, and the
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
    if (linked.includes(sha256)) sizes.push(...linked);
    named.push(...family.flatMap(({ photo }) => photo.files.map((file) => file.sha256)));
  }
  const former = [...new Set(named)].filter((size) => size !== sha256 && !sizes.includes(size));
  return { sizes, former, gap };
}
