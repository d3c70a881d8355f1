// The statements that go with a file when it is withdrawn.

import { gapIn } from "./desk.js";
import { Family, filesIn } from "./family.js";
import { mayStand, stands } from "./outcome.js";
import { photosAmong } from "./sizes.js";

/** @import { Known } from "./account.js" */
/** @import { Desk, Glimpse, Past } from "./desk.js" */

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
 * Returns a file's photo as a federation knows it, the same with the files that only a superseded statement links to it,
 * the indexes of the undecided statements that link further files, and the reason if some may be missing.
 * @param {string} sha256
 * @param {Glimpse} glimpse That of the file.
 * @param {Desk} desk
 */
async function familiesOf(sha256, glimpse, desk) {
  const past = glimpse.found;
  const links = [];
  const all = [];
  const read = [...past.statements];
  let gap = gapIn(glimpse);
  for (const original of new Set(photosIn(past).map((one) => one.original))) {
    const ofOriginal = original === sha256 ? glimpse : await desk.glimpseOf(original);
    gap ??= gapIn(ofOriginal);
    read.push(...ofOriginal.found.statements);
    const photos = photosIn(ofOriginal.found).filter((one) => one.original === original);
    const current = photos.filter((one) => !photos.some((later) => supersedes(later, one))).map(filesIn);
    if (current.flat().includes(sha256)) links.push(...current);
    all.push(...photos.map(filesIn));
  }

  const ever = new Family(sha256, all);
  const open = photosAmong(oldestFirst(read).filter((one) => one.isPlain && mayStand(one) && !stands(one)));
  const undecided = open.filter((one) => filesIn(one).some((size) => !ever.sizes.has(size)));
  const failed = undecided.find(({ claim }) => claim.dating?.hasFailed);
  if (failed) gap ??= `can't get the receipt that dates entry ${failed.index}, which links further sizes`;
  return { family: new Family(sha256, links), ever, undecided: undecided.map(({ index }) => index), gap };
}

/**
 * Returns the statements to withdraw with a file, in their order, and what stays.
 * @param {string} sha256
 * @param {Glimpse} glimpse That of the file.
 * @param {Desk} desk
 * @param {boolean} colleagues Whether an admin retracts for the whole federation.
 * @param {string} [reason] That of the withdrawals.
 */
export async function retractionOf(sha256, glimpse, desk, colleagues, reason) {
  /** @param {Known} one */
  const isOpen = (one) => one.isPlain && one.withdrawn === "no" && (colleagues || desk.isOwn(one));
  /** @param {Known} one */
  const isOfThisCall = (one) => one.isPlain && desk.isOwn(one) && one.claim.verdict.withdrawal?.reason === reason;
  const direct = glimpse.found.statements.filter(isOpen);
  // An earlier attempt may have withdrawn the photo's statements, and failed to look up one of their sizes.
  const links = direct.length > 0 ? direct : glimpse.found.statements.filter(isOfThisCall);
  const own = new Family(sha256, photosAmong(links).map(filesIn));
  const found = colleagues
    ? await familiesOf(sha256, glimpse, desk)
    : { family: own, ever: own, undecided: [], gap: gapIn(glimpse) };
  const { family, ever, undecided } = found;

  const linked = [];
  const others = [];
  const shared = [];
  let { gap } = found;
  for (const size of [...family.sizes].filter((size) => size !== sha256)) {
    const seen = await desk.glimpseOf(size);
    const about = seen.found;
    gap ??= gapIn(seen);
    const sharing = otherPhotosIn(about, family);
    others.push(...sharing);
    if (sharing.length > 0) shared.push(size);
    // A statement about a shared size alone may be meant for either photo, so it stays too.
    const goes = sharing.length > 0 ? family.owns : (/** @type {Known} */ one) => !family.isOtherPhoto(one);
    linked.push(...about.statements.filter(isOpen).filter(goes));
  }
  // The photo's statements go last. After a failure, they lead the next attempt to its other sizes.
  const taken = [...oldestFirst(linked).filter((one) => !filesIn(one).includes(sha256)), ...direct];
  return { taken, others: oldestFirst(others), shared, family, ever, undecided, gap };
}

/** @param {Past} past That of a size. @param {Family} family */
export const otherPhotosIn = ({ statements }, family) =>
  statements.filter((one) => one.isPlain && stands(one) && family.isOtherPhoto(one));

/** Returns each statement once. @param {Known[]} statements */
const oldestFirst = (statements) =>
  [...new Map(statements.map((one) => [one.index, one])).values()].sort((one, other) => one.index - other.index);
