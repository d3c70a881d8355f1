// What a file's past means for a new statement: the sizes that a caption inherits, and what its writer should know.

import { provenFederation, wordsIn } from "./account.js";
import { equal } from "./bytes.js";
import { UnknownPast } from "./desk.js";
import { Failure } from "./failure.js";
import { boundName, isRenamed } from "./file-name.js";
import { quoted } from "./options.js";
import { stands } from "./outcome.js";
import { countSizes, MAX_RENDITIONS, subjectsIn } from "./photo.js";
import { photosAmong, sizesOf } from "./sizes.js";
import { unusable } from "./source.js";
import { ONLY_A_COPY } from "./withdrawal.js";

/** @import { Known } from "./account.js" */
/** @import { Endorsed } from "./beside.js" */
/** @import { Desk, Past } from "./desk.js" */
/** @import { Notice, Size } from "./index.js" */
/** @import { Subject } from "./photo.js" */
/** @import { PhotoStatement } from "./sizes.js" */

/**
 * Says why a file of a new statement was withdrawn, if one is retracted.
 * @param {Past[]} pasts That of the writer's own file comes first.
 * @param {Desk} desk
 */
export function retractionIn(pasts, desk) {
  const at = pasts.findIndex((past) => desk.isRetracted(past));
  const [newest] = pasts[at]?.ruling?.account?.authors.flatMap(({ withdrawals }) => withdrawals) ?? [];
  if (!newest) return null;
  const what = at === 0 ? "the file" : "another size of the photo";
  return `${what} was withdrawn in entry ${newest.index}${newest.reason ? ` as "${quoted(newest.reason)}"` : ""}`;
}

/**
 * Returns the past of each file in a statement, and adds the new ones to those that are known.
 * @param {Subject[]} subjects
 * @param {Map<string, Past>} known That of the writer's own file comes first.
 * @param {Desk} desk
 * @param {boolean} vouchesAgain
 */
export async function pastsOf(subjects, known, desk, vouchesAgain) {
  /** Bad news counts even if the look-up has missed more. @param {unknown} error */
  function explain(error) {
    if (error instanceof UnknownPast && !vouchesAgain) refuseRevival([...known.values(), error.found()], [], desk);
    return Promise.reject(error);
  }
  const pasts = [];
  for (const size of new Set(subjects.map(({ digest }) => digest.sha256))) {
    const past = known.get(size) ?? (await desk.pastOf(size).catch(explain));
    known.set(size, past);
    pasts.push(past);
  }
  return pasts;
}

/**
 * Stops a statement where its author has retracted a file, or where that may be hidden.
 * @param {Past[]} pasts That of the writer's own file comes first.
 * @param {Past[]} ofOriginals Those in which even another photo's entry counts, as it does for the own file.
 * @param {Desk} desk
 */
export function refuseRevival(pasts, ofOriginals, desk) {
  const reason = retractionIn(pasts, desk) ?? hiddenIn(pasts, ofOriginals);
  const advice = "to vouch for it again, give the option vouchAgain";
  if (reason) throw new Failure("withdrawn", `${reason}, so it was skipped; ${advice}`);
}

/** Stops a statement if all manifests of its file are withdrawn, or may be. @param {Endorsed[]} manifests @param {Desk} desk */
export async function refuseWithdrawnManifests(manifests, desk) {
  const pasts = [];
  for (const { sha256, id } of manifests) {
    const past = await desk.pastOf(sha256);
    pasts.push(past);
    if (desk.isRetracted(past)) continue;
    if (!past.isPruned) return refuseGap(past);
    // Any node can pose as pruned. But the subject map outlasts pruning, and proves the absence of a withdrawal.
    const size = past.ruling?.list?.log_size;
    if (size && (await desk.entriesAbout(id, size - 1)) === 0) return;
  }
  if (pasts.length > 0) refuseRevival(pasts, [], desk);
}

/** Says why a withdrawal may be hidden. @param {Past[]} pasts @param {Past[]} ofOriginals */
export function hiddenIn(pasts, ofOriginals) {
  const [own] = pasts[0].hidden ?? [];
  const ofSizes = pasts.flatMap((past) => past.hidden ?? []).filter(({ onlySharesSize }) => !onlySharesSize);
  const hidden = own ?? ofSizes[0] ?? ofOriginals.flatMap((past) => past.hidden ?? [])[0];
  if (hidden) {
    const entry = `entry ${hidden.index} of your key or federation is ${hidden.decision === null ? "withheld" : "erased"}`;
    return `${own ? "the file" : "another size of the photo"} may be withdrawn, since ${entry}`;
  }
  const isPruned = [...pasts, ...ofOriginals].some((past) => past.isPruned);
  return isPruned ? "the file may be withdrawn, since the node has pruned earlier statements" : null;
}

/**
 * Stops a new statement about a file that was attested before, since a gap may hide its withdrawal or its other sizes.
 * Only the node's word says that a withheld entry is no colleague's. A new file has no past to lose.
 * @param {Past[]} pasts
 * @param {Uint8Array[]} held The key's statements in the receipts beside the file.
 * @param {Uint8Array} payload
 */
export function refuseGaps(pasts, held, payload) {
  if (held.some((one) => equal(one, payload))) return;
  pasts.filter((past) => past.statements.length + held.length > 0).forEach(refuseGap);
}

/** Stops a new statement if the past of something that was attested before has a gap. @param {Past} past */
export function refuseGap({ statements, withheld, gap, ruling }) {
  // A log without proofs is searched instead, which leaves only a notice.
  const unread = ruling?.list?.checked ? undefined : gap;
  const fates = statements.map(({ claim }) => claim.verdict.withdrawal);
  const open = fates.find((fate) => fate?.status === "unknown" && fate.reason !== ONLY_A_COPY)?.reason;
  const cause = withheld === undefined ? (unread ?? open) : `entry ${withheld} about the file is withheld`;
  if (!cause) return;
  const problem = "the node doesn't show what became of the file's earlier statements, so it was skipped";
  throw unusable(`${problem}: ${cause}; ask another node, or give the option vouchAgain`);
}

/** @param {Past[]} pasts @returns {Notice[]} */
export function notChecked(pasts) {
  const fates = pasts.flatMap(({ statements }) => statements).map(({ claim }) => claim.verdict.withdrawal);
  const cause = pasts.find(({ gap }) => gap)?.gap ?? fates.find((fate) => fate?.status === "unknown")?.reason;
  const message = `can't tell whether the file was withdrawn, or has other sizes: ${cause}`;
  return cause ? [{ kind: "not-checked", message }] : [];
}

/** @param {Past} past @returns {Notice[]} */
export function notEnrolled({ ruling, standing }) {
  if (!ruling || !standing || standing.role === "attestor") return [];
  const vouching = ruling.statements.filter((one) => stands(one) && !one.isFinding);
  const [owner] = vouching.flatMap(({ claim }) => provenFederation(claim.verdict) ?? []);
  const message = `your key is not enrolled as an attestor, so its words don't correct those of ${owner}`;
  return owner ? [{ kind: "not-enrolled", message }] : [];
}

/** Returns the author's plain photo statements about a file and its originals, the newest first. @param {Past} past */
const photosIn = ({ statements, ruling }) =>
  photosAmong([...statements, ...(ruling?.far ?? [])].filter(({ isPlain }) => isPlain));

/** Whether a photo has had a caption before. @param {unknown} caption @param {Past} past */
export const isKnownCaption = (caption, past) =>
  photosIn(past).some(({ claim }) => wordsIn(claim.verdict).caption === caption);

/** A statement whose fate the log leaves open may have been withdrawn. @param {Known} one */
export const isProvenToStand = (one) => stands(one) && !one.claim.verdict.failed;

/**
 * Returns the subjects for a new caption: all sizes that still stand, or else the file alone.
 * @param {Subject} subject
 * @param {Past} past
 * @param {Desk} desk
 */
export function inherit(subject, past, desk) {
  const { sha256 } = subject.digest;
  const photos = photosIn(past);
  const standing = photos.filter(desk.counts).filter(isProvenToStand);
  const near = standing.filter(({ photo }) => photo.files.some((file) => file.sha256 === sha256));
  // A run over an archive logs each size as a photo of its own.
  const model = near.find(({ photo }) => countSizes(photo.files) > 1) ?? near[0];
  if (!model) return { subjects: [subject], notices: leftOut([subject], photos) };

  const sources = standing.filter(
    ({ original, photo }) => original === model.original && photo.pdq === model.photo.pdq,
  );
  const offered = sources.flatMap(({ claim }) => subjectsIn(claim.signed.attestation));
  // Under the earlier names alone, the writer's own file would count as renamed.
  if (isRenamed(subject, offered)) offered.push(subject);
  const subjects = merge(offered, sha256);

  const own = new Set([sha256, ...sizesOf(sources.filter(desk.isOwn)).map((size) => size.sha256)]);
  const borrowed = sizesOf(sources).filter((size) => isAmong(size, subjects) && !own.has(size.sha256));
  const taken = noticeOfSizes("colleagues-sizes", "the caption takes these sizes from a colleague", borrowed);
  return { subjects, notices: [...taken, ...leftOut(subjects, photos)] };
}

/**
 * Names the standing sizes that a caption with sizes of its own doesn't reach.
 * @param {Subject[]} subjects
 * @param {Past} past
 * @param {Desk} desk
 */
export const unreached = (subjects, past, desk) => leftOut(subjects, photosIn(past).filter(desk.counts).filter(stands));

/** Returns each subject once, as many as fit. @param {Subject[]} offered @param {string} kept The last place is held for this digest. */
function merge(offered, kept) {
  /** @type {Map<string, Subject>} */
  const merged = new Map();
  let hasKept = false;
  for (const subject of offered) {
    const id = JSON.stringify([subject.digest.sha256, boundName(subject)]);
    hasKept ||= subject.digest.sha256 === kept;
    if (!merged.has(id) && merged.size < MAX_RENDITIONS + Number(hasKept)) merged.set(id, subject);
  }
  return [...merged.values()];
}

/** @param {Size} size @param {Subject[]} subjects */
const isAmong = ({ sha256 }, subjects) => subjects.some(({ digest }) => digest.sha256 === sha256);

/** @param {Subject[]} subjects @param {PhotoStatement[]} photos */
function leftOut(subjects, photos) {
  const sizes = sizesOf(photos).filter((size) => !isAmong(size, subjects));
  return noticeOfSizes("sizes-left-out", "the caption doesn't reach these sizes", sizes);
}

/** @param {Notice["kind"]} kind @param {string} text @param {Size[]} sizes @returns {Notice[]} */
function noticeOfSizes(kind, text, sizes) {
  if (sizes.length === 0) return [];
  const names = sizes.map(({ name, url, sha256 }) => quoted(name ?? url ?? sha256));
  return [{ kind, message: `${text}: ${names.join(", ")}`, sizes: sizes.map(({ sha256 }) => sha256) }];
}
