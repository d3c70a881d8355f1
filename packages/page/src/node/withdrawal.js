// Withdrawing your own statements about the files that you looked up, or as an admin your federation's.

import { StillTrusted, withdraw, withdrawAll } from "jurat";
import { captioned, provenFederation } from "../../../js/src/account.js";
import { isInTerm } from "../../../js/src/desk.js";
import { stands } from "../../../js/src/outcome.js";
import { photoIn } from "../../../js/src/photo.js";
import { details, element, hint, isolated, problem } from "../dom.js";
import { notice } from "../explain.js";
import { nameIn } from "../signer.js";
import { count } from "../text.js";
import { anchor, noteProvenSize } from "../trust.js";
import { captionOf, inQuotes, leftToRetract } from "./past.js";
import { readersNowSee } from "./readers.js";

/** @import { Withdrawn } from "jurat" */
/** @import { Result } from "../headline.js" */
/** @import { Editor } from "./editor.js" */

const ASK_AN_ADMIN =
  "An admin can retract the file in one step: on this page, or with 'jurat withdraw FILE --colleagues --reason TEXT'.";

/** Warns if a file would stay trusted. @param {Result} result @param {Set<string>} taken The statements' ids. @param {Editor} editor */
function warningAbout({ path, ruling }, taken, { isOurs, standing }) {
  const ours = (ruling?.statements ?? []).filter(
    (one) => !one.isFinding && stands(one) && isOurs(one.claim.verdict) && isInTerm(one),
  );
  const left = ours.filter(({ claim }) => !taken.has(claim.signed.id));
  if (left.length === 0 || left.length === ours.length) return null;

  const [before] = captioned(ours).map(captionOf);
  const [after] = captioned(left).map(captionOf);
  return notice(
    isolated(path),
    " will stay signed by a colleague. ",
    after && after !== before && `The older caption ${inQuotes(after)} will return. `,
    standing?.role !== "admin" && ASK_AN_ADMIN,
  );
}

/** Names the colleagues' statements that are left. @param {Withdrawn[]} withdrawals @param {number[]} taken The withdrawn entries. */
function remarksOn(withdrawals, taken) {
  const left = withdrawals.flatMap((one) => one.still_standing ?? []).filter(({ index }) => !taken.includes(index));
  const entries = new Set(left.map(({ index, attestor }) => `entry ${index} by ${nameIn(attestor)}`));
  const remarks = [];
  if (entries.size > 0) {
    remarks.push(`Your organisation still vouches: ${[...entries].join(", ")}. ${ASK_AN_ADMIN}`);
  }
  if (withdrawals.some((one) => one.still_standing === null)) {
    remarks.push("The node doesn't prove whether a colleague still vouches. Check each size again.");
  }
  return remarks;
}

/** Returns the withdrawn files whose other sizes still have statements. @param {Result[]} results @param {Editor} editor */
async function partlyRetracted(results, { key, isOurs }) {
  const files = [];
  for (const { path, ruling } of results) {
    const sha256 = ruling?.list?.sha256;
    const claims = (ruling?.statements ?? []).map(({ claim }) => claim);
    const ours = claims.filter(({ verdict }) => verdict.plain && !verdict.manifest && isOurs(verdict));
    const isPhoto = ours.some(({ signed }) => photoIn(signed.attestation));
    if (!sha256 || !isPhoto || ours.some(({ verdict }) => verdict.failed !== "withdrawn")) continue;
    // A failed look-up must not hide the verdicts.
    const left = await leftToRetract(sha256, key).catch(() => []);
    if (left.length > 0) files.push({ sha256, path, left });
  }
  return files;
}

/** Returns a form if the editor can withdraw statements among the results. @param {Result[]} results @param {Editor} editor */
export async function offerWithdrawal(results, editor) {
  const { key, standing, isOwn, isOurs, askAgain } = editor;
  const isAdmin = standing?.role === "admin";
  /** @param {Result} result */
  const claimsIn = ({ path, ruling }) =>
    (ruling?.statements ?? [])
      .map(({ claim }) => claim)
      .filter(({ verdict }) => {
        // An admin who retracts a file means neither a colleague's finding against it, nor the folder that lists it.
        const isMeant = verdict.plain && (path.endsWith("/") || !verdict.manifest?.folder);
        return verdict.failed !== "withdrawn" && (isOwn(verdict) || (isAdmin && isMeant && isOurs(verdict)));
      });
  const claims = results.flatMap(claimsIn);
  const own = [...new Map(claims.map((claim) => [claim.signed.id, claim])).values()];
  const unfinished = isAdmin ? await partlyRetracted(results, editor) : [];
  const ids = new Set([...own.map(({ signed }) => signed.id), ...unfinished.flatMap(({ left }) => left)]);
  if (ids.size === 0) return null;

  // Colleagues may have signed other sizes, or this one since it was looked up, so an admin always retracts for all.
  const colleagues = isAdmin && (unfinished.length > 0 || own.some(({ verdict }) => provenFederation(verdict)));
  const wholeFiles = new Set(
    claims.flatMap(({ sha256, signed, verdict }) =>
      sha256 && verdict.plain && !verdict.manifest && (colleagues || photoIn(signed.attestation)) ? sha256 : [],
    ),
  );
  for (const { sha256 } of unfinished) wholeFiles.add(sha256);
  // The log knows no file inside a manifest, and must not learn the digest of a private one.
  const published = results.flatMap((result) => {
    const sha256 = result.ruling?.list?.sha256;
    return sha256 && claimsIn(result).some(({ verdict }) => !verdict.manifest) ? { sha256, path: result.path } : [];
  });

  const form = reasonForm("Reason, which becomes public", "Withdraw for good", async (reason) => {
    // This also reaches earlier statements about a photo's other sizes.
    for (const sha256 of wholeFiles) {
      await withdrawAll({ sha256 }, reason, key, ".", anchor(), { colleagues }).catch((error) => {
        // The remarks below name the colleagues.
        if (!(error instanceof StillTrusted)) throw error;
      });
    }
    const withdrawals = [];
    for (const { receipt } of own) withdrawals.push(await withdraw(receipt, reason, key, ".", anchor()));
    for (const { verdict } of withdrawals) noteProvenSize(verdict.log_size);
    const taken = own.map(({ signed }) => signed.index);
    askAgain([...remarksOn(withdrawals, taken), await readersNowSee([...published, ...unfinished], editor)]);
  });
  const warnings = results.map((result) => warningAbout(result, ids, editor));
  const scope =
    colleagues &&
    wholeFiles.size > 0 &&
    hint("This covers every key of your organisation, and every caption and size.");
  return details(
    `Withdraw your ${colleagues ? "organisation's " : ""}${count(ids.size, "statement")}`,
    ...unfinished.map(({ path }) => notice(isolated(path), " is withdrawn, but another size is still signed.")),
    scope,
    ...warnings,
    form,
  );
}

/** @param {string} label @param {string} action The button's text. @param {(reason: string) => Promise<void>} act */
export function reasonForm(label, action, act) {
  const reason = element("input", { type: "text", required: true, dir: "auto" });
  const submit = element("button", {}, action);
  const message = element("div");
  const form = element("form", {}, element("label", {}, label, reason), submit, message);

  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    submit.disabled = true;
    try {
      await act(reason.value);
    } catch (error) {
      message.replaceChildren(problem(error));
      submit.disabled = false;
    }
  });
  return form;
}
