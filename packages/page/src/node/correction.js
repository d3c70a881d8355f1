// Correcting the caption of a file that you looked up.

import { attest, withdraw } from "jurat";
import { captioned, lastWord, provenFederation, wordsIn } from "../../../js/src/account.js";
import { isInTerm } from "../../../js/src/desk.js";
import { stands } from "../../../js/src/outcome.js";
import { details, element, hint, lines, paragraph, problem } from "../dom.js";
import { anchor, noteProvenSize } from "../trust.js";
import { enrolmentNotice } from "./enrolment.js";
import { captionOf, confirmRevival } from "./past.js";
import { readersNowSee } from "./readers.js";
import { reasonForm } from "./withdrawal.js";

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
  ...notices.map(({ message }) => `${message[0].toUpperCase()}${message.slice(1)}.`),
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
  const { key, standing, isOwn, askAgain } = editor;
  /** @param {Known} statement */
  const filesOf = ({ claim }) => claim.signed.attestation.statement.subjects.map(({ sha256 }) => sha256);

  const captions = captioned(countedAmong(vouchingIn(result), editor));
  const earlier = captions.find((one) => captionOf(one) !== captionOf(captions[0]));
  const sha256 = result.ruling?.list?.sha256;
  if (!earlier || !sha256) return null;
  const later = captions.slice(0, captions.indexOf(earlier));
  if (standing?.role !== "admin" && !later.every(({ claim }) => isOwn(claim.verdict))) return null;
  // A size that only the later caption names would be left withdrawn.
  if (!later.flatMap(filesOf).every((file) => filesOf(earlier).includes(file))) return null;

  const form = reasonForm("Why you go back, which becomes public", "Take back the current caption", async (reason) => {
    for (const { claim } of later) {
      const { verdict } = await withdraw(claim.receipt, reason, key, ".", anchor());
      noteProvenSize(verdict.log_size);
    }
    askAgain([await readersNowSee([{ sha256, path: result.path }], editor)]);
  });
  const effect = hint("This withdraws the current caption for good. Readers who ask the log then get:");
  return details("Go back to the earlier caption", effect, paragraph(lines(captionOf(earlier))), form);
}

/** @param {PublicFile} file @param {Verdict} current @param {Editor} editor */
function formFor(file, current, editor) {
  const { sha256 } = file;
  const { key, askAgain } = editor;
  const present = wordsIn(current).caption ?? "";
  const words = element("textarea", { value: present, required: true, dir: "auto", rows: 3 });
  const submit = element("button", { className: "primary" }, "Publish the correction");
  const message = element("div", { role: "status" });

  async function publish() {
    const caption = words.value.trim();
    if (caption === "" || caption === present.trim()) throw new Error("Write the new caption first.");
    // The file's name on this device stays private.
    const name = current.manifest ? null : current.subject_name;
    // A colleague may have withdrawn the file while the form was open.
    const vouchAgain = await confirmRevival([sha256], caption, key);
    const attested = await attest({ sha256 }, key, ".", anchor(), {
      caption,
      name,
      names: name !== null || undefined,
      vouchAgain,
    });
    noteProvenSize(attested.verdict.log_size);
    if (attested.status !== "stands") throw new Error(STATUSES[attested.status]);
    askAgain([...remarksOn(attested), await readersNowSee([file], editor)]);
  }

  const form = element(
    "form",
    {},
    element("label", {}, "New caption, which becomes public for ever", words),
    hint("Readers who ask the log get it for every size of a photo. They still see the earlier words, struck out."),
    submit,
    message,
  );
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    submit.disabled = true;
    await publish().catch((error) => message.replaceChildren(problem(error)));
    submit.disabled = false;
  });
  return form;
}
