// Withdrawing your own statements about the files that you looked up, or as an admin your federation's.

import { withdraw, withdrawAll } from "jurat";
import { photoIn } from "../../../js/src/photo.js";
import { details, element, problem } from "../dom.js";
import { nameIn } from "../signer.js";
import { count } from "../text.js";
import { anchor } from "../trust.js";

/** @import { Withdrawn } from "jurat" */
/** @import { Result } from "../headline.js" */
/** @import { Editor } from "./editor.js" */

/** Names the colleagues' statements that are left. @param {Withdrawn[]} withdrawals @param {number[]} taken The withdrawn entries. */
function remarksOn(withdrawals, taken) {
  const left = withdrawals.flatMap((one) => one.still_standing ?? []).filter(({ index }) => !taken.includes(index));
  const entries = new Set(left.map(({ index, attestor }) => `entry ${index} by ${nameIn(attestor)}`));
  const remarks = [];
  if (entries.size > 0) {
    const advice = "To withdraw the rest, check the file with the signer's key or an admin's.";
    remarks.push(`Your organisation still vouches: ${[...entries].join(", ")}. ${advice}`);
  }
  if (withdrawals.some((one) => one.still_standing === null)) {
    remarks.push("The node doesn't prove whether a colleague still vouches. Check each size again.");
  }
  return remarks;
}

/** Returns a form if the editor can withdraw statements among the results. @param {Result[]} results @param {Editor} editor */
export function offerWithdrawal(results, { key, standing, isOwn, isOurs, askAgain }) {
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
  if (own.length === 0) return null;
  const photos = new Set(
    own.flatMap(({ sha256, signed, verdict }) =>
      sha256 && verdict.plain && photoIn(signed.attestation) ? sha256 : [],
    ),
  );

  const colleagues = own.some(({ verdict }) => !isOwn(verdict));

  const form = reasonForm("Reason, which becomes public", "Withdraw for good", async (reason) => {
    // This also reaches earlier statements about a photo's other sizes.
    for (const sha256 of photos) await withdrawAll({ sha256 }, reason, key, ".", anchor(), { colleagues });
    const withdrawals = [];
    for (const { receipt } of own) withdrawals.push(await withdraw(receipt, reason, key, ".", anchor()));
    const taken = own.map(({ signed }) => signed.index);
    askAgain(remarksOn(withdrawals, taken));
  });
  return details(`Withdraw your ${colleagues ? "organisation's " : ""}${count(own.length, "statement")}`, form);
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
