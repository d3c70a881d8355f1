// The marks of an entry. A mark tells of the entry's own fate and signer, never of its effect on others, or of its truth.

import { mayBeStolen } from "../../../js/src/identity.js";
import { MANIFEST_TYPE } from "../../../js/src/manifest.js";
import { isStale, stands } from "../../../js/src/outcome.js";
import { countSizes, digestsOfPhoto } from "../../../js/src/photo.js";
import { headlineFor, hearsayIn, TONES } from "../headline.js";
import { say } from "../language.js";
import { mark, tag } from "./parts.js";
import { mayPrecedeTheft } from "./verification.js";

/** @import { Known } from "../../../js/src/account.js" */
/** @import { Ruling } from "../../../js/src/inquiry.js" */
/** @import { Attestation } from "../../../js/src/statement.js" */
/** @import { Child } from "../dom.js" */
/** @import { Tone } from "../headline.js" */
/** @import { Entry } from "./data.js" */
/** @import { CheckedEntry, JudgedFile, JudgedStatement } from "./verification.js" */

/** A row has the colour and the word that the reader's page stamps on a picture. @param {Tone} tone */
function stamp(tone) {
  const { stamp } = TONES[tone];
  return mark(tone, stamp ? say(stamp) : "Signed");
}

/** Green would seem to vouch for a file, which a finding or a withdrawal doesn't, and a manifest need not. */
const signedPlainly = () => mark("plain", "Signed");

/** A key is unknown only if the ruling would have its statement otherwise. @param {Ruling} [ruling] */
function stampOfStranger(ruling) {
  const isSure = ruling?.list?.complete && ruling.doubt !== "incomplete" && ruling.doubt !== "key-unproven";
  return stamp(isSure ? "unsure" : "unchecked");
}

const lateTag = () => tag("After a theft, says this node", "grave");

/** Returns bad news that rests on the node's word as that. @param {Known} statement @param {JudgedFile} file */
function hearsayTag(statement, { misdated }) {
  const { theft, withdrawal } = hearsayIn(statement);
  if (statement.withdrawn !== "no") return withdrawal && tag("Withdrawn, says this node", "grave");
  return theft ? tag("Stolen, says this node", "grave") : misdated.includes(statement) && lateTag();
}

/** Returns the mark of a statement that was withdrawn, or that a thief may have signed. @param {Known} statement @param {JudgedFile} file */
export const markOfEnd = (statement, file) =>
  !stands(statement) && (hearsayTag(statement, file) || stamp(statement.withdrawn === "no" ? "revoked" : "withdrawn"));

/** Whether a statement only names a manifest, whose files and words the log doesn't have. @param {Known} statement */
export const isManifest = ({ claim }) => claim.verdict.predicate_type === MANIFEST_TYPE;

/** A finding disputes its file whatever the node hides, so the file's outcome doesn't say that the finding stands. @param {Known} finding */
function markOfFinding({ claim: { verdict, areKeysProven } }) {
  const { status, as_of: time = null } = verdict.withdrawal ?? {};
  const isProven = status === "not-withdrawn" && areKeysProven && !isStale(time, Date.now());
  return isProven ? signedPlainly() : stamp("unchecked");
}

/** @param {Entry} entry @param {Attestation} attestation @param {JudgedStatement} judged @returns {Child[]} */
function marksOfStatement({ index }, attestation, { file, statement }) {
  if (!file) return [stamp("unchecked")];
  const { ruling } = file;
  if (!statement?.isTheirs) return [statement && markOfEnd(statement, file), stampOfStranger(ruling)];

  const copy = statement.index !== index && mark("unchecked", "Copy");
  if (statement.isFinding && stands(statement)) return [markOfFinding(statement), copy];

  // A statement that stands shares the fate of its file.
  const alone = ruling.alone.get(statement.claim) ?? "unchecked";
  const { tone } = headlineFor(statement.claim.verdict, alone === "trusted" ? ruling.outcome : alone);
  // "Read the statement" would send the visitor to words that aren't in the log.
  if (tone === "stated" && isManifest(statement)) return [hearsayTag(statement, file) || signedPlainly(), copy];

  const isReplaced = ruling.account?.authors.some(({ replaced }) =>
    replaced.some((one) => one.index === statement.index),
  );
  // A ruling covers one file, or all sizes of one photo. The statement's other files may be disputed.
  const isCovered = countSizes(attestation.statement.subjects) === 1 || digestsOfPhoto(attestation).length > 0;
  const reservations = [
    isReplaced && mark("stated", "Corrected later"),
    copy,
    !isCovered && tone === "good" && mark("stated", "Known signer"),
  ].filter(Boolean);
  return [
    (tone !== "good" || reservations.length === 0) && (hearsayTag(statement, file) || stamp(tone)),
    ...reservations,
  ];
}

/**
 * Says whether a withdrawal counts for one of the statements that it names.
 * @param {Entry} entry
 * @param {JudgedStatement} target
 * @param {boolean} isKnown Whether the page knows the withdrawal's signer.
 */
function markOfWithdrawal({ attestation }, { file, statement }, isKnown) {
  // A stranger who withdraws its own statement must not seem to withdraw the file.
  if (!isKnown && !statement?.isTheirs) return stampOfStranger(file?.ruling);
  if (!statement) return stamp("unchecked");

  const { withdrawals = [], verdict, areKeysProven } = statement.claim;
  const counts = [verdict.withdrawal, ...withdrawals].some((one) => one?.by === attestation?.attestor.text);
  if (!counts) {
    const isProven = areKeysProven && verdict.withdrawal?.status !== "unknown";
    return isProven ? mark("unsure", "No effect") : stamp("unchecked");
  }
  if (statement.withdrawn !== "yes") return stamp("unchecked");
  return hearsayIn(statement).withdrawal ? tag("By an admin, says this node") : signedPlainly();
}

/** @param {Entry} entry @param {CheckedEntry} checked @param {boolean} isKnown Whether the page knows its signer. @returns {Child[]} */
export function marksOf(entry, { proof, standing, judged, targets, actor, federation }, isKnown) {
  if (actor && !federation?.admitted) return [federation ? mark("unsure", "Not admitted") : stamp("unchecked")];
  if (!entry.attestation) return [proof.decision === null ? mark("plain", "Logged") : mark("erased", "Erased")];
  if (judged) return marksOfStatement(entry, entry.attestation, judged);

  const each = targets.map((target) => markOfWithdrawal(entry, target, isKnown));
  const distinct = new Map(each.map((one) => [one.textContent, one]));
  const isStolen = mayBeStolen(standing, proof.first.noLaterThan);
  const theft = isStolen && (mayPrecedeTheft(standing, proof.first.notBefore) ? lateTag() : stamp("revoked"));
  return [...distinct.values(), targets.length === 0 && stamp("unchecked"), theft];
}
