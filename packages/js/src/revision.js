// Changes to a plain statement that its author's earlier ones call for.
//
// A routine run never makes an outdated caption current, nor replaces a colleague's correction. A correction covers the
// names that were signed before.

import { equal } from "./bytes.js";
import { isProvenToStand } from "./correction.js";
import { captionIn } from "./desk.js";
import { Family, filesIn } from "./family.js";
import { covers, isRenamed, withHashedName } from "./file-name.js";
import { fieldsOf, textOf } from "./json.js";
import { quoted } from "./options.js";
import { mayStand } from "./outcome.js";
import { MAX_RENDITIONS, subjectsIn } from "./photo.js";
import { photosAmong } from "./sizes.js";

/** @import { Known } from "./account.js" */
/** @import { Desk, Past } from "./desk.js" */
/** @import { Notice } from "./index.js" */
/** @import { Subject } from "./photo.js" */
/** @typedef {{ subjects: Subject[], predicate: Record<string, unknown> }} Draft */
/** @typedef {"plain" | "hashed" | "none"} Naming How a statement has the names of its files. */
/**
 * @typedef {object} Call
 * @property {boolean} isRoutine
 * @property {boolean} vouchesAgain
 * @property {Naming} naming
 * @property {Subject[]} wanted The subjects that are not merely inherited.
 * @property {(draft: Draft) => Uint8Array} payloadOf
 */

/** Maximum number of bits, of 256, in which the hashes of related pictures differ. */
const RELATED_DISTANCE = 60;

/** @param {Known} statement */
const signedIn = ({ claim }) => subjectsIn(claim.signed.attestation);

/**
 * Drops the photos that merely share a size with a new statement. Their captions are not about this one. An original
 * that was exported again shows the same picture, and keeps its captions.
 * @param {Subject[]} subjects
 * @param {Past[]} pasts Those of its files, in their order.
 * @returns {Past[]}
 */
export function withoutOtherPhotos(subjects, pasts) {
  const files = subjects.map(({ digest }) => digest.sha256);
  const earlier = photosAmong(pasts[0]?.statements.filter(mayStand) ?? []).map(filesIn);
  const { isOtherPhoto } = new Family(files[0], [files, ...earlier]);
  const { pdq } = fieldsOf(fieldsOf(subjects[0]).annotations);
  /** @param {Known} one */
  const stays = (one) => !isOtherPhoto(one) || photosAmong([one]).some(({ photo }) => areAlike(photo.pdq, textOf(pdq)));
  return pasts.map((past) => ({ ...past, statements: past.statements.filter(stays) }));
}

/** Whether two PDQ hashes may be those of one picture. @param {string} one @param {string} other */
function areAlike(one, other) {
  const differences = other && (BigInt(`0x${one}`) ^ BigInt(`0x${other}`)).toString(2);
  return differences !== "" && differences.replaceAll("0", "").length <= RELATED_DISTANCE;
}

/**
 * Returns the pasts of some files' other originals. A size that was added after a correction never had the old caption.
 * @param {Past[]} ofFiles
 * @param {Map<string, Past>} known
 * @param {Desk} desk
 */
export async function pastsOfOriginals(ofFiles, known, desk) {
  const standing = ofFiles
    .flatMap(({ statements }) => statements)
    .filter(desk.counts)
    .filter(mayStand);
  const pasts = [];
  for (const original of new Set(photosAmong(standing).map((one) => one.original))) {
    if (!known.has(original)) pasts.push(await desk.pastOf(original));
  }
  return pasts;
}

/**
 * Drops the key's copies of corrections that were withdrawn, so that its own caption can return. A copy that has this very
 * caption stays, since the writer has made those words its own.
 * @param {unknown} caption
 * @param {Past[]} pasts
 * @param {Desk} desk
 */
export function withoutWithdrawnCorrections(caption, pasts, desk) {
  const copies = pasts.flatMap((past) => desk.copiesOfWithdrawnCorrections(past)).map(({ index }) => index);
  /** @param {Known} one */
  const stays = (one) => !caption || captionIn(one) === caption || !copies.includes(one.index);
  return pasts.map((past) => ({ ...past, statements: past.statements.filter(stays) }));
}

/**
 * Returns the key's newest statement that says the same as a draft, so that nothing new is logged, or else the draft.
 * @param {Draft} draft
 * @param {Call} call
 * @param {Past[]} pasts
 * @param {Desk} desk
 * @returns {Draft}
 */
export function asLogged({ subjects, predicate }, { payloadOf, vouchesAgain }, pasts, desk) {
  /** @param {Known} one */
  function saysTheSame(one) {
    const signed = signedIn(one);
    const isAlike = signed.length === subjects.length && signed.every((subject, at) => covers(subject, subjects[at]));
    return isAlike && equal(one.claim.signed.attestation.payload, payloadOf({ subjects: signed, predicate }));
  }
  const statements = pasts[0]?.statements ?? [];
  const same = statements.filter(desk.isOwn).filter(saysTheSame).pop();
  if (!same) return { subjects, predicate };
  // Readers doubt a statement for a later entry that was erased.
  const hidden = pasts.slice(0, subjects.length).flatMap((past) => past.hidden ?? []);
  const isOvertaken = hidden.some(({ index, decision }) => decision !== null && index > same.index);
  if ((same.withdrawn === "no" && !isOvertaken) || !vouchesAgain) return { subjects: signedIn(same), predicate };

  // A log takes the same bytes only once, so the new statement needs others.
  const [first, ...others] = subjects;
  const annotations = { ...first.annotations, revision: statements[statements.length - 1].index };
  return { subjects: [{ ...first, annotations }, ...others], predicate };
}

/**
 * Returns the statement to log.
 * @param {Draft} draft
 * @param {Call} call
 * @param {Past[]} known The pasts of the draft's files in their order, and then those of their originals.
 * @param {Desk} desk
 * @returns {Draft & { notice?: Notice }}
 */
export function revise(draft, call, known, desk) {
  const { isRoutine, naming, wanted, payloadOf } = call;
  const { caption } = draft.predicate;
  const pasts = withoutWithdrawnCorrections(caption, known, desk);
  const own = pasts.flatMap(({ statements }) => statements).filter(desk.isOwn);
  /** @param {Draft} one */
  const isLogged = (one) => desk.hasLogged(payloadOf(one), pasts);
  /** @param {Draft} one */
  const completed = (one) => asLogged(withEarlierNames(one, naming, pasts, desk), call, pasts, desk);
  if (isLogged(draft)) return draft;

  const isOutdated = desk.isOutdated(caption, pasts);
  const lastWords = pasts.flatMap((past) => desk.lastWord(past) ?? []).filter(isProvenToStand);
  const current = lastWords
    .map(captionIn)
    .find((words) => !desk.isOutdated(words, pasts) && !desk.correctionAgainst(words, pasts));
  const lacksCaption = !caption && current && pasts.some(({ statements }) => statements.length === 0);

  // The old caption may come back with other spacing or quotes, so its bytes don't tell it from a new one.
  const correction = caption && !isOutdated ? desk.correctionAgainst(caption, pasts) : undefined;

  if (isRoutine && (isOutdated || lacksCaption || correction)) {
    // A copy of the correction would outlive the correction's withdrawal, so none is signed without need.
    const earlier = correction
      ? own.filter(isProvenToStand).map((one) => ({ subjects: signedIn(one), predicate: { caption: captionIn(one) } }))
      : own.map((one) => ({ ...draft, subjects: signedIn(one) }));
    const repeated = earlier.filter((one) => includesAll(one.subjects, wanted) && isLogged(one)).pop();
    if (repeated && !correction) return repeated;
    const kept = repeated ?? completed({ ...draft, predicate: current ? { caption: current } : {} });
    return { ...kept, notice: { kind: "keeps-caption", message: keptCaption(current, correction) } };
  }

  const revised = completed(draft);
  if (!isOutdated || isLogged(revised) || pasts.some((past) => desk.isRetracted(past))) return revised;
  const replaced = current ? ` in place of "${quoted(current)}"` : "";
  const message = `this caption was replaced or withdrawn, and becomes current again${replaced}`;
  return { ...revised, notice: { kind: "old-caption", message } };
}

/** @param {string | null | undefined} current @param {Known | undefined} correction */
function keptCaption(current, correction) {
  const kept = current && `a routine run keeps the current caption, "${quoted(current)}"`;
  if (!correction) return kept || "this caption was replaced or withdrawn, so a routine run leaves it out";
  const colleague = quoted(correction.claim.signed.attestation.attestor.text.split("+")[0]);
  return `${kept || "a routine run leaves this caption out"}: it never replaces a correction by a colleague, here ${colleague}`;
}

/** @param {Subject[]} subjects @param {Subject[]} wanted */
const includesAll = (subjects, wanted) => wanted.every((one) => subjects.some((signed) => covers(signed, one)));

/**
 * Adds the names in the statements that a caption corrects. Strict readers of those names would keep the old words.
 * @param {Draft} draft
 * @param {Naming} naming
 * @param {Past[]} pasts
 * @param {Desk} desk
 */
function withEarlierNames({ subjects: given, predicate }, naming, pasts, desk) {
  if (naming === "none" || !predicate.caption) return { subjects: given, predicate };
  const subjects = [...given];
  const corrected = pasts
    .flatMap(({ statements }) => statements)
    .filter((one) => one.isPlain && desk.counts(one) && isProvenToStand(one) && captionIn(one) !== predicate.caption);
  for (const { name, nameHash, sha256 } of corrected.flatMap(
    ({ claim }) => claim.signed.attestation.statement.subjects,
  )) {
    if (!sha256 || given.every(({ digest }) => digest.sha256 !== sha256)) continue;
    const signed = { name: name ?? undefined, digest: { sha256 }, annotations: { nameHash } };
    const subject = name && naming === "plain" ? { name, digest: { sha256 } } : withHashedName(signed);
    if (isRenamed(subject, subjects) && subjects.length <= MAX_RENDITIONS) subjects.push(subject);
  }
  return { subjects, predicate };
}
