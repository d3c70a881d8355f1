// The bad news that reaches a reader who trusts one key of a federation, and not the others.
//
// A colleague is another attestor of the federation in which a trusted key was enrolled when it made a statement about the
// file. A colleague's findings, corrections and erased entries count against that statement, and vouch for nothing.

import { fingerprintOf } from "./identity.js";
import { provenStanding } from "./lookup.js";
import { isVoid } from "./outcome.js";

/** @import { Known } from "./account.js" */
/** @import { Standing } from "./index.js" */
/** @import { Search } from "./lookup.js" */

/** @param {Standing} standing @param {number} index */
const isInTerm = ({ enrolled_index: from, retired_index: to }, index) =>
  (from ?? Infinity) <= index && index < (to ?? Infinity);

/** Returns the federation in which the log proves a key to have been when it made a statement. @param {Known} statement */
export function holderOf({ claim, index }) {
  const standing = claim.verdict.attestor_key;
  return standing?.proven && isInTerm(standing, index) ? standing.federation?.id : undefined;
}

export class Colleagues {
  /** By fingerprint. @type {Map<string | null, Standing>} */
  standings = new Map();

  /** @param {Known[]} statements All that are known about the file. */
  constructor(statements) {
    // A thief or a node can get a statement withdrawn or undecided, which must not shed a finding.
    const vouching = statements.filter((one) => one.isTheirs && !one.isFinding && !isVoid(one));
    this.federations = new Set(vouching.flatMap((one) => holderOf(one) ?? []));
  }

  /** Asks whether a key ever was a colleague. Returns false if the log proves nothing. @param {Search} search @param {Uint8Array} key */
  async identify(search, key) {
    const standing = await provenStanding(search, key);
    if (standing) this.learn(fingerprintOf(key), standing);
    return standing !== undefined;
  }

  /** @param {string | null} signer @param {Standing} standing A proven one. */
  learn(signer, standing) {
    const isColleague = standing.role === "attestor" && this.federations.has(standing.federation?.id ?? "");
    if (isColleague) this.standings.set(signer, standing);
  }

  /** Whether a key was a colleague when it made an entry. @param {string | null} signer @param {number} index */
  has(signer, index) {
    const standing = this.standings.get(signer);
    return standing !== undefined && isInTerm(standing, index);
  }
}
