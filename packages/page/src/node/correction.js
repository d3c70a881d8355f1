// Correcting the caption of a file that you looked up.

import { attest } from "jurat";
import { lastWord, provenFederation, wordsIn } from "../../../js/src/account.js";
import { stands } from "../../../js/src/outcome.js";
import { details, element, hint, problem } from "../dom.js";
import { anchor } from "../trust.js";
import { enrolmentNotice } from "./enrolment.js";

/** @import { Attested, Status, Verdict } from "jurat" */
/** @import { Result } from "../headline.js" */
/** @import { Editor } from "./editor.js" */

const TITLE = "Correct the caption";

/** @type {Record<Exclude<Status, "stands">, string>} */
const STATUSES = {
  withdrawn: "This very statement was withdrawn, which is final. Word the caption differently.",
  corrected: "This very statement was logged before, and the later caption stays. To go back, word it differently.",
  unknown: "The statement is logged, but the node doesn't prove that it stands. Check the file again.",
};

/** Returns what the package tells a writer, as sentences. @param {Attested} attested */
export const remarksOn = ({ status, notices }) => [
  ...(status === "stands" ? [] : [STATUSES[status]]),
  ...notices.map(({ message }) => `${message[0].toUpperCase()}${message.slice(1)}.`),
];

/** Returns a form if the editor or a colleague vouches for the file. @param {Result} result @param {Editor} editor */
export function offerCorrection({ ruling }, editor) {
  if (!ruling?.list || ruling.outcome === "invalid") return null;
  const { sha256 } = ruling.list;
  const vouching = ruling.statements.filter(
    (one) => one.isPlain && stands(one) && !one.claim.verdict.manifest?.private,
  );
  const ours = vouching.filter(({ claim }) => editor.isOurs(claim.verdict));

  const obstacle = enrolmentNotice(editor.standing);
  if (obstacle && !ours.some(({ claim }) => editor.isOwn(claim.verdict))) {
    return vouching.some(({ claim }) => provenFederation(claim.verdict)) && details(TITLE, obstacle);
  }
  if (ours.length === 0) return null;

  const { verdict } = lastWord(ours[ours.length - 1], ours).claim;
  return details(TITLE, obstacle, formFor(sha256, verdict, editor));
}

/** @param {string} sha256 @param {Verdict} current @param {Editor} editor */
function formFor(sha256, current, { key, askAgain }) {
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
    const attested = await attest({ sha256 }, key, ".", anchor(), { caption, name, routine: true });
    if (attested.status !== "stands") throw new Error(STATUSES[attested.status]);
    askAgain(remarksOn(attested));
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
