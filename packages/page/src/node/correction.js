// Correcting the caption of a file that you looked up.

import { attest } from "jurat";
import { captioned, lastWord, provenFederation, wordsIn } from "../../../js/src/account.js";
import { isInTerm } from "../../../js/src/desk.js";
import { stands } from "../../../js/src/outcome.js";
import { details, element, hint, lines, paragraph } from "../dom.js";
import { baseName } from "../files.js";
import { anchor, noteProvenSize } from "../trust.js";
import { enrolmentNotice } from "./enrolment.js";
import { asSentence } from "./failure.js";
import { editorsForm } from "./form.js";
import { captionOf, confirmRevival } from "./past.js";
import { readersNowSee } from "./readers.js";
import { reasonForm, withdrawEach } from "./withdrawal.js";

/** @import { Attested, Status, Verdict } from "jurat" */
/** @import { Known } from "../../../js/src/account.js" */
/** @import { Result } from "../headline.js" */
/** @import { Editor } from "./editor.js" */
/** @import { PublicFile } from "./readers.js" */

const TITLE = "Correct the caption";

/** @type {Record<Exclude<Status, "stands">, string>} */
const STATUSES = {
  withdrawn: "This very statement was withdrawn, which is final. Word the caption differently.",
  corrected:
    "This very statement was logged before, and the later caption stays. Word yours differently, or go back with that caption's key or an admin's.",
  unknown: "The statement is logged, but the node doesn't prove that it stands. Check the file again.",
};

/** Returns what the package tells a writer, as sentences. @param {Attested} attested */
export const remarksOn = ({ status, notices }) => [
  ...(status === "stands" ? [] : [STATUSES[status]]),
  ...notices.map(({ message }) => asSentence(message.replace("a routine run", "the page"))),
];

/** Returns the standing public statements that have at most a caption. @param {Result} result */
function vouchingIn({ ruling }) {
  if (!ruling?.list || ruling.outcome === "invalid") return [];
  return ruling.statements.filter((one) => one.isPlain && stands(one) && !one.claim.verdict.manifest?.private);
}

/** Returns the statements whose words count as those of the editor's author. @param {Known[]} statements @param {Editor} editor */
const countedAmong = (statements, { isOwn, isOurs }) =>
  statements.filter((one) => isOwn(one.claim.verdict) || (isOurs(one.claim.verdict) && isInTerm(one)));

/** Returns a form if the editor or a colleague vouches for the file. @param {Result} result @param {Editor} editor */
export function offerCorrection(result, editor) {
  const sha256 = result.ruling?.list?.sha256;
  if (!sha256) return null;
  const vouching = vouchingIn(result);
  const ours = countedAmong(vouching, editor);

  const obstacle = enrolmentNotice(editor.standing);
  if (obstacle && !ours.some(({ claim }) => editor.isOwn(claim.verdict))) {
    return vouching.some(({ claim }) => provenFederation(claim.verdict)) && details(TITLE, obstacle);
  }
  if (ours.length === 0) return null;

  const { verdict } = lastWord(ours[ours.length - 1], ours).claim;
  return details(TITLE, obstacle, formFor({ sha256, path: result.path }, verdict, editor));
}

/** Returns a form that withdraws only the current caption, if an earlier one stands. @param {Result} result @param {Editor} editor */
export function offerGoingBack(result, editor) {
  const { key, standing, isOwn } = editor;
  /** @param {Known} statement */
  const filesOf = ({ claim }) => claim.signed.attestation.statement.subjects.map(({ sha256 }) => sha256);

  const captions = captioned(countedAmong(vouchingIn(result), editor));
  const earlier = captions.find((one) => captionOf(one) !== captionOf(captions[0]));
  const sha256 = result.ruling?.list?.sha256;
  // A caption that the node didn't show would come back in place of the promised one.
  if (!earlier || !sha256 || result.ruling?.doubt === "incomplete") return null;
  const later = captions.slice(0, captions.indexOf(earlier));
  if (standing?.role !== "admin" && !later.every(({ claim }) => isOwn(claim.verdict))) return null;
  // A size that only the later caption names would be left withdrawn.
  if (!later.flatMap(filesOf).every((file) => filesOf(earlier).includes(file))) return null;

  const claims = later.map(({ claim }) => claim);
  const form = reasonForm(editor, {
    label: "Why you go back, which becomes public",
    action: "Take back the current caption",
    claims: () => claims,
    async act(reason, signal) {
      await withdrawEach(claims, reason, key, signal);
      return [await readersNowSee([{ sha256, path: result.path }], editor, signal)];
    },
  });
  const effect = hint("This withdraws the current caption for good. Readers who ask the log then get:");
  return details("Go back to the earlier caption", effect, paragraph(lines(captionOf(earlier))), form);
}

/** @param {PublicFile} file @param {Verdict} current @param {Editor} editor */
function formFor(file, current, editor) {
  const { sha256 } = file;
  const { key } = editor;
  const present = wordsIn(current).caption ?? "";
  const words = element("textarea", { value: present, required: true, dir: "auto", rows: 3 });

  /** @param {AbortSignal} signal */
  async function publish(signal) {
    const caption = words.value.trim();
    if (caption === "" || caption === present.trim()) throw new Error("Write the new caption first.");
    // Of the file's name on this device, the log gets only a hash.
    const signedName = current.manifest ? null : current.subject_name;
    const naming = signedName ? { name: signedName, names: true } : { name: baseName(file.path) };
    // A colleague may have withdrawn the file while the form was open.
    const vouchAgain = await confirmRevival([sha256], caption, key, signal);
    const attested = await attest({ sha256 }, key, ".", anchor(), { caption, ...naming, vouchAgain, signal });
    noteProvenSize(attested.verdict.log_size);
    if (attested.status !== "stands") throw new Error(STATUSES[attested.status]);
    return [...remarksOn(attested), await readersNowSee([file], editor, signal)];
  }

  return editorsForm(
    editor,
    element("button", { className: "primary" }, "Publish the correction"),
    publish,
    element("label", {}, "New caption, which becomes public for ever", words),
    hint("Readers who ask the log get it for every size of a photo. They still see the earlier words, struck out."),
  );
}
