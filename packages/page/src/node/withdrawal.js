// Withdrawing your own statements about the files that you looked up, or as an admin your federation's.

import { StillTrusted, withdraw, withdrawAll } from "jurat";
import { captioned, provenFederation, wordsIn } from "../../../js/src/account.js";
import { checkFile } from "../../../js/src/claim.js";
import { isInTerm } from "../../../js/src/desk.js";
import { stands } from "../../../js/src/outcome.js";
import { photoIn } from "../../../js/src/photo.js";
import { details, element, hint, isolated } from "../dom.js";
import { notice } from "../explain.js";
import { nameIn } from "../signer.js";
import { count } from "../text.js";
import { anchor, inquireAtNode, noteProvenSize } from "../trust.js";
import { editorsForm } from "./form.js";
import { captionOf, inQuotes, leftToRetract } from "./past.js";
import { readersNowSee } from "./readers.js";

/** @import { Key, Withdrawn } from "jurat" */
/** @import { Genuine } from "../../../js/src/claim.js" */
/** @import { Child } from "../dom.js" */
/** @import { Result } from "../headline.js" */
/** @import { Editor } from "./editor.js" */
/** @import { PublicFile } from "./readers.js" */
/**
 * @typedef {object} Choice Statements that are withdrawn together.
 * @property {Child[]} label
 * @property {Genuine[]} claims
 * @property {Set<string>} wholeFiles The files whose statements about other sizes, or by colleagues, go too.
 * @property {PublicFile[]} published
 */

const ASK_AN_ADMIN = "An admin can retract the file in one step, on this page.";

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

/** Returns the withdrawn files whose other sizes may still have statements. @param {Result[]} results @param {Editor} editor @param {AbortSignal} signal */
async function partlyRetracted(results, { key, isOurs }, signal) {
  const files = [];
  for (const { path, ruling } of results) {
    const sha256 = ruling?.list?.sha256;
    const claims = (ruling?.statements ?? []).map(({ claim }) => claim);
    const ours = claims.filter(({ verdict }) => verdict.plain && !verdict.manifest && isOurs(verdict));
    const isPhoto = ours.some(({ signed }) => photoIn(signed.attestation));
    if (!sha256 || !isPhoto || ours.some(({ verdict }) => verdict.failed !== "withdrawn")) continue;
    // A failed look-up must not hide the verdicts.
    const { left, hasGap } = await leftToRetract(sha256, key, signal).catch(() => ({ left: [], hasGap: true }));
    if (left.length > 0 || hasGap) files.push({ sha256, path, left });
  }
  return files;
}

/** Returns the statements about a file that the editor may withdraw. @param {Result} result @param {Editor} editor */
const claimsIn = ({ path, ruling }, { standing, isOwn, isOurs }) =>
  (ruling?.statements ?? [])
    .map(({ claim }) => claim)
    .filter(({ verdict }) => {
      // An admin who retracts a file means neither a colleague's finding against it, nor the folder that lists it.
      const isMeant = verdict.plain && (path.endsWith("/") || !verdict.manifest?.folder);
      const isEntitled = isOwn(verdict) || (standing?.role === "admin" && isMeant && isOurs(verdict));
      return verdict.failed !== "withdrawn" && isEntitled;
    });

/** Returns each statement once. @param {Genuine[]} claims */
const distinct = (claims) => [...new Map(claims.map((claim) => [claim.signed.id, claim])).values()];

/** The log knows no file inside a manifest, and must not learn the digest of a private one. @param {Result} result @param {Genuine[]} claims */
function publicFileOf({ path, ruling }, claims) {
  const sha256 = ruling?.list?.sha256;
  return sha256 && claims.some(({ verdict }) => !verdict.manifest) ? [{ sha256, path }] : [];
}

/** Withdrawing a finding can make its file trusted, so each is a choice of its own. @param {Result[]} results @param {Editor} editor */
function findingsAmong(results, editor) {
  /** @type {Map<string, Choice>} */
  const choices = new Map();
  for (const result of results) {
    for (const claim of claimsIn(result, editor).filter(({ verdict }) => verdict.finding)) {
      const label = [`Your finding ${inQuotes(wordsIn(claim.verdict).finding ?? "")} against `, isolated(result.path)];
      const published = publicFileOf(result, [claim]);
      choices.set(claim.signed.id, { label, claims: [claim], wholeFiles: new Set(), published });
    }
  }
  return [...choices.values()];
}

/** Returns a form if the editor can withdraw statements among the results. @param {Result[]} results @param {Editor} editor @param {AbortSignal} signal */
export async function offerWithdrawal(results, editor, signal) {
  const isAdmin = editor.standing?.role === "admin";
  /** @param {Result} result */
  const vouchingIn = (result) => claimsIn(result, editor).filter(({ verdict }) => !verdict.finding);
  const claims = results.flatMap(vouchingIn);
  const doubtful = isAdmin ? await partlyRetracted(results, editor, signal) : [];
  const unfinished = doubtful.filter(({ left }) => left.length > 0);
  const gaps = doubtful
    .filter(({ left }) => left.length === 0)
    .map(({ path }) =>
      notice("The node didn't prove that all sizes of ", isolated(path), " are withdrawn. Check it again."),
    );
  const ids = new Set([...claims.map(({ signed }) => signed.id), ...unfinished.flatMap(({ left }) => left)]);
  const findings = findingsAmong(results, editor);
  if (ids.size + findings.length === 0) return element("div", {}, ...gaps);

  // Colleagues may have signed other sizes, or this one since it was looked up, so an admin always retracts for all.
  const colleagues = isAdmin && (unfinished.length > 0 || claims.some(({ verdict }) => provenFederation(verdict)));
  const wholeFiles = new Set(
    claims.flatMap(({ sha256, signed, verdict }) =>
      sha256 && verdict.plain && !verdict.manifest && (colleagues || photoIn(signed.attestation)) ? sha256 : [],
    ),
  );
  for (const { sha256 } of unfinished) wholeFiles.add(sha256);
  const whose = colleagues ? "organisation's " : "";
  /** @type {Choice} */
  const vouching = {
    label: [`Your ${whose}${count(ids.size, "statement")} for the file${results.length > 1 ? "s" : ""}`],
    claims: distinct(claims),
    wholeFiles,
    published: [...results.flatMap((result) => publicFileOf(result, vouchingIn(result))), ...unfinished],
  };

  const warnings = results.map((result) => warningAbout(result, ids, editor));
  const scope =
    colleagues &&
    wholeFiles.size > 0 &&
    hint("This covers every key of your organisation, and every caption and size.");
  const offer = details(
    `Withdraw your ${whose}${count(ids.size + findings.length, "statement")}`,
    ...unfinished.map(({ path }) => notice(isolated(path), " is withdrawn, but another size is still signed.")),
    scope,
    ...warnings,
    formFor([...(ids.size > 0 ? [vouching] : []), ...findings], findings.length > 0, colleagues, editor),
  );
  return element("div", {}, ...gaps, offer);
}

/** @param {Choice[]} choices @param {boolean} mustChoose @param {boolean} colleagues @param {Editor} editor */
function formFor(choices, mustChoose, colleagues, editor) {
  const { key } = editor;
  const boxes = choices.map(() => element("input", { type: "checkbox", checked: !mustChoose }));
  const list = choices.map(({ label }, at) => element("label", { className: "label" }, boxes[at], " ", ...label));
  const chosen = () => choices.filter((_, at) => boxes[at].checked);
  const claims = () => chosen().flatMap((choice) => choice.claims);

  /** @param {string} reason @param {AbortSignal} signal */
  async function act(reason, signal) {
    const [meant, taken] = [chosen(), claims()];
    if (meant.length === 0) throw new Error("Choose what to withdraw first.");
    // This also reaches earlier statements about a photo's other sizes.
    for (const sha256 of meant.flatMap(({ wholeFiles }) => [...wholeFiles])) {
      await withdrawAll({ sha256 }, reason, key, ".", anchor(), { colleagues, signal }).catch((error) => {
        // The remarks below name the colleagues.
        if (!(error instanceof StillTrusted)) throw error;
      });
    }
    const withdrawals = await withdrawEach(taken, reason, key, signal);
    const indexes = taken.map(({ signed }) => signed.index);
    const files = meant.flatMap(({ published }) => published);
    return [...remarksOn(withdrawals, indexes), await readersNowSee(files, editor, signal)];
  }
  const purpose = { label: "Reason, which becomes public", action: "Withdraw for good", claims, act };
  return reasonForm(editor, purpose, ...(mustChoose ? list : []));
}

/** @param {Genuine[]} claims @param {string} reason @param {Key} key @param {AbortSignal} signal */
export async function withdrawEach(claims, reason, key, signal) {
  const withdrawals = [];
  for (const { receipt } of claims) {
    const withdrawal = await withdraw(receipt, reason, key, ".", anchor(), { signal });
    noteProvenSize(withdrawal.verdict.log_size);
    withdrawals.push(withdrawal);
  }
  return withdrawals;
}

/** Whether the log has a withdrawal of one of some statements. @param {Genuine[]} claims @param {AbortSignal} signal */
async function isAnyWithdrawn(claims, signal) {
  for (const { receipt, signed } of claims) {
    const sha256 = signed.attestation.statement.subjects[0].sha256 ?? "";
    const options = { attestors: [signed.attestation.attestor.text], limit: 0, signal };
    const claim = await checkFile({ sha256 }, { receipt }, anchor(), options);
    const { atHand } = await inquireAtNode({ sha256, claims: [claim] }, options);
    const status = atHand[0]?.verdict.withdrawal?.status;
    if (status === "withdrawn") return true;
    if (status !== "not-withdrawn")
      throw new Error("The node doesn't say whether your first reason was logged. Try again.");
  }
  return false;
}

/**
 * Returns a form that withdraws statements. The log takes the same withdrawal only once, so a retry keeps a reason that
 * has reached it.
 * @param {Editor} editor
 * @param {{ label: string, action: string, claims: () => Genuine[], act: (reason: string, signal: AbortSignal) => Promise<Child[]> }} purpose
 * @param {Child[]} fields
 */
export function reasonForm(editor, { label, action, claims, act }, ...fields) {
  const reason = element("input", { type: "text", required: true, dir: "auto" });
  let sent = "";

  /** @param {AbortSignal} signal */
  async function publish(signal) {
    const typed = reason.value.trim();
    if (typed === "") throw new Error("Write the reason first.");
    const keepsFirst = sent !== "" && sent !== typed && (await isAnyWithdrawn(claims(), signal));
    if (!keepsFirst) sent = typed;
    return [keepsFirst && "Your first reason had reached the log, so it stays.", ...(await act(sent, signal))];
  }
  return editorsForm(editor, element("button", {}, action), publish, ...fields, element("label", {}, label, reason));
}
