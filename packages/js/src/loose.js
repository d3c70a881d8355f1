// What further receipts add to those of a file: withdrawals, findings about other sizes, and stand-ins for entries. Unlike
// a whole pack, they don't prove that there are no others.

import { isSuspect } from "./identity.js";
import { fieldsOf, textOf } from "./json.js";
import { BLANK, withWithdrawal } from "./withdrawal.js";

/** @import { Genuine } from "./claim.js" */
/** @import { Valid } from "./index.js" */
/** @import { List } from "./inquiry.js" */

/** @typedef {NonNullable<ReturnType<typeof import("./redaction.js").readStandIn>>} StandIn */
/**
 * @typedef {object} Loose
 * @property {{ sha256: string, verdict: Valid }[]} withdrawals The verified withdrawals, each with its subject.
 * @property {Genuine[]} [findings] The verified findings. One about any file of a photo disputes them all.
 * @property {Genuine[]} [photos] Verified photo statements, which may link the file to further sizes.
 * @property {StandIn[]} standIns They only raise doubts, so they need no proof.
 */

const OTHER_KEY = "another key has signed a withdrawal, and only the log can tell whether it had the right";

/** @param {Genuine} claim @param {Loose} loose @returns {Genuine} */
export function applyLoose(claim, { withdrawals, standIns }) {
  const { withdrawal, fingerprint, attestor_key: standing } = claim.verdict;
  if (withdrawal?.status === "withdrawn") return claim;

  const { id } = claim.signed;
  const claimed = withdrawals.filter(({ sha256 }) => sha256 === id).map(({ verdict }) => verdict);
  const own = claimed.filter((verdict) => verdict.fingerprint === fingerprint);
  if (own.length > 0) {
    own.sort((one, other) => one.index - other.index);
    const reasons = own
      // Anyone can log a copy of an old withdrawal, which must not become the newest.
      .filter((one, at) => own.findIndex((first) => first.predicate_text === one.predicate_text) === at)
      .map(({ index, attestor: by, predicate }) => ({ index, by, reason: textOf(fieldsOf(predicate).reason) || null }));
    return {
      ...withWithdrawal(claim, { ...BLANK, status: "withdrawn", log_size: own[0].log_size, ...reasons[0] }),
      withdrawals: reasons,
      isWithdrawnBySuspect: own.every(({ no_later_than: time, index }) => isSuspect(standing, time, index)),
    };
  }

  // A log that has these entries has already shown whether they count.
  const cleared = withdrawal?.status === "not-withdrawn" ? (withdrawal.log_size ?? 0) : 0;
  const gap = standIns.find(({ isWithheld, index, isAbout }) => isWithheld && index >= cleared && isAbout(id));
  const reason = claimed.some(({ index }) => index >= cleared) ? OTHER_KEY : gap && `entry ${gap.index} is withheld`;
  return reason ? withWithdrawal(claim, { ...BLANK, status: "unknown", reason }) : claim;
}

/**
 * Returns the statements about a file that have only stand-ins, and that the log's list doesn't cover.
 * @param {Loose} loose
 * @param {string | null} [sha256]
 * @param {List} [list]
 */
export function gapsInLoose({ standIns }, sha256, list) {
  const covered = list?.complete ? (list.log_size ?? 0) : 0;
  const gaps = standIns.filter(({ index, isAbout }) => sha256 && index >= covered && isAbout(sha256));
  return {
    isWithheld: gaps.some(({ isWithheld }) => isWithheld),
    erased: gaps.filter(({ isWithheld }) => !isWithheld).map((gap) => ({ ...gap, index: Number(gap.index) })),
  };
}
