// Why a statement was not logged, and what its writer can do about that.

import { Failure, isOutage, refusalIn } from "../../../js/src/failure.js";
import { Refusal } from "../../../js/src/source.js";
import { messageOf } from "../dom.js";
import { Declined, forVisitors } from "./api.js";

/** @import { Standing } from "jurat" */

const TRY_AGAIN = "It is safe to try again: nothing is logged twice.";

/** @param {string} text */
export const asSentence = (text) => `${text.charAt(0).toUpperCase()}${text.slice(1).replace(/\.?$/, ".")}`;

/** @param {unknown} error @param {Standing} [standing] That of the writer's key. */
export function whyFailed(error, standing) {
  if (isOutage(error)) return `The node doesn't answer, or has a fault. Check your connection. ${TRY_AGAIN}`;
  if (!(error instanceof Failure || error instanceof Declined)) return asSentence(messageOf(error));

  const reason = asSentence(
    forVisitors(error.message.replace(/^the log answers \d+: /, "").replace(/; try again$/, "")) ||
      "the log gave no reason",
  );
  if (!(error instanceof Refusal)) {
    return error instanceof Declined || error.check === "registry" ? `${reason} ${TRY_AGAIN}` : reason;
  }
  if (standing?.revoked_at) {
    return "Your key was retired or revoked, so the log refuses it. Make a new key, and have your admin enrol it.";
  }
  if (refusalIn(error)?.status === 403 && standing && !standing.federation) {
    return `The log refuses this from a key that is not enrolled. ${reason} Ask to enrol in step 1 of Attest.`;
  }
  return `The log refuses this. ${reason} If you can't change that, ask the log's operator.`;
}
