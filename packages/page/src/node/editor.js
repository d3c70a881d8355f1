// What an editor can do with the files that she looked up.

import { fingerprint } from "jurat";
import { provenFederation } from "../../../js/src/account.js";
import { element, hint } from "../dom.js";
import { notice } from "../explain.js";
import { offerCorrection, offerGoingBack } from "./correction.js";
import { standingOf } from "./enrolment.js";
import { isKeyLocked, ownKey } from "./key.js";
import { offerWithdrawal } from "./withdrawal.js";

/** @import { Key, Standing, Verdict } from "jurat" */
/** @import { Child } from "../dom.js" */
/** @import { Tools } from "../verify/checker.js" */
/**
 * @typedef {object} Editor
 * @property {Key} key
 * @property {Standing} [standing]
 * @property {(verdict: Verdict) => boolean} isOwn
 * @property {(verdict: Verdict) => boolean} isOurs Whether she or a colleague signed.
 * @property {() => void} onSend Called before statements are sent.
 * @property {(remarks: Child[]) => void} askAgain
 */

/** @param {Editor["askAgain"]} askAgain @param {Editor["onSend"]} onSend @param {AbortSignal} signal @returns {Promise<Tools>} */
export async function editorsTools(askAgain, onSend, signal) {
  const key = ownKey();
  if (!key) return { forFile: ({ ruling }) => isKeyLocked() && ruling?.decisive && unlockHint(), forAll: () => null };

  const standing = await standingOf(key, signal).catch(() => null);
  if (standing === null) {
    const gap = notice("The node didn't say whose key yours is. To correct or withdraw, check the file again.");
    return { forFile: () => null, forAll: () => gap };
  }
  /** @param {Verdict} verdict */
  const isOwn = (verdict) => verdict.fingerprint === fingerprint(key.vkey);
  /** @param {Verdict} verdict */
  const isOurs = (verdict) => isOwn(verdict) || provenFederation(verdict) === standing?.federation?.id;

  const editor = { key, standing, isOwn, isOurs, askAgain, onSend };
  return {
    forFile: (result) => element("div", {}, offerCorrection(result, editor), offerGoingBack(result, editor)),
    forAll: (results) => offerWithdrawal(results, editor, signal),
  };
}

function unlockHint() {
  const link = element("a", { href: "#attest" }, "unlock your key");
  return hint("To correct or withdraw your organisation's statement, ", link, " and check the file again.");
}
