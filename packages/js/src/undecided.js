// The statements of a colleague's stolen key that may be older or later than the theft.
//
// A writer can't ignore one, since a node could then hide a correction and have the old caption signed again. Nor can it
// follow one, since a thief would then choose its words. So a routine run leaves a file alone if such a statement could
// change what it signs.

import { captionIn, isVouched } from "./desk.js";
import { Failure } from "./failure.js";
import { mayStand, stands, WAYS_OUT } from "./outcome.js";
import { withoutWithdrawnCorrections } from "./revision.js";
import { photosAmong } from "./sizes.js";
import { unusable } from "./source.js";

/** @import { Known } from "./account.js" */
/** @import { Desk, Past } from "./desk.js" */
/** @import { Draft } from "./revision.js" */

/** @param {Past} past @param {Desk} desk */
const undecidedIn = ({ statements }, desk) =>
  statements.filter((one) => desk.counts(one) && mayStand(one) && !stands(one));

/** Whether a statement has other words than another, and a better claim to the last word. @param {Known} one @param {Known} other */
const overrules = (one, other) =>
  captionIn(one) !== captionIn(other) &&
  (isVouched(one) === isVouched(other) ? one.index > other.index : isVouched(one));

/** @param {Known} statement */
const digestsIn = ({ claim }) => claim.signed.attestation.statement.subjects.map(({ sha256 }) => sha256);

/** Returns the undecided statements that would have the last word, if they counted. @param {Past} past @param {Desk} desk */
function undecidedCaptions(past, desk) {
  const last = desk.lastWord(past);
  return undecidedIn(past, desk).filter((one) => captionIn(one) && (!last || overrules(one, last)));
}

/**
 * Returns the undecided statements that may be a colleague's correction which still holds. The key's own later copy of
 * their words doesn't end that.
 * @param {Past} past
 * @param {Desk} desk
 */
function undecidedCorrections(past, desk) {
  const own = past.statements.filter((one) => desk.isOwn(one) && stands(one) && captionIn(one)).pop();
  const later = undecidedIn(past, desk).filter((one) => one !== past.statements[0]);
  return later.filter((one) => captionIn(one) && !(own && overrules(own, one)));
}

/**
 * Returns the undecided statements that could change what a routine run makes of a plain draft.
 * @param {Draft} draft
 * @param {Past[]} ofFiles
 * @param {Past[]} ofOriginals
 * @param {Desk} desk
 * @returns {Known[]}
 */
export function undecidedAgainst({ subjects, predicate: { caption } }, ofFiles, ofOriginals, desk) {
  const pasts = withoutWithdrawnCorrections(caption, [...ofFiles, ...ofOriginals], desk);
  if (typeof caption !== "string" || !caption.trim()) {
    // A new size of a photo gets the current caption.
    const takesCaption = ofFiles.length > 1 && ofFiles.some(({ statements }) => statements.length === 0);
    return takesCaption ? pasts.flatMap((past) => undecidedCaptions(past, desk)) : [];
  }

  /** @param {Known} [one] */
  const differs = (one) => !one || captionIn(one) !== caption;
  const isRefused = desk.isOutdated(caption, pasts) || desk.correctionAgainst(caption, pasts);
  const captions = pasts.flatMap((past) => {
    if (isRefused) return undecidedCaptions(past, desk);
    const wasSaid = !past.statements.every(differs);
    const corrections = differs(desk.lastWord(past)) ? undecidedCorrections(past, desk) : [];
    return [...(wasSaid ? undecidedCaptions(past, desk) : []), ...corrections].filter(differs);
  });

  // A statement with further sizes may lead to a correction of theirs, and a new caption has to reach them.
  const standing = pasts.flatMap(({ statements }) => statements).filter((one) => desk.counts(one) && stands(one));
  const known = new Set([...standing.flatMap(digestsIn), ...subjects.map(({ digest }) => digest.sha256)]);
  const links = photosAmong(ofFiles.flatMap((past) => undecidedIn(past, desk)).filter(({ isPlain }) => isPlain));
  return [...captions, ...links.filter((one) => digestsIn(one).some((size) => !known.has(size)))];
}

/** Stops a routine run whose statement depends on whether a thief made another one. @param {Known[]} undecided */
export function refuseUndecided(undecided) {
  if (undecided.length === 0) return;
  const lasting = undecided.find(({ claim }) => !claim.dating?.hasFailed);
  if (!lasting) {
    const problem = `can't get the receipt that dates entry ${undecided[0].index}, whose key was stolen`;
    throw unusable(`${problem}, so the file was skipped; try again`);
  }
  const problem = `entry ${lasting.index} may be a thief's or a correction by its signer, so the file was skipped`;
  throw new Failure("withdrawn", `${problem}; ${WAYS_OUT}`);
}

/**
 * Returns the warning for a repeated statement, if it has the current caption and an undecided one would replace that.
 * @param {unknown} caption
 * @param {Past} past
 * @param {Desk} desk
 */
export function lastingDoubt(caption, past, desk) {
  const last = desk.lastWord(past);
  const undecided = last && captionIn(last) === caption && undecidedCaptions(past, desk).pop();
  if (!undecided) return null;
  const problem = `entry ${undecided.index}, which may be a thief's, still leaves the caption in doubt`;
  const advice = "sign it with another clean key or in other words, or have an admin withdraw that entry";
  return `your key has signed this before, so nothing new is logged, and ${problem}; ${advice}`;
}
