// The verdict on a subject proof.

import { readAnchor } from "./anchor.js";
import { toBytes } from "./bytes.js";
import { digest } from "./digest.js";
import { Failure, reportOf } from "./failure.js";
import { isStale } from "./outcome.js";
import { checkPath, readProof } from "./subject-map.js";

/** @import { Anchor } from "./anchor.js" */
/** @import * as api from "./index.js" */

export const UNPROVEN = {
  first_index: null,
  entries: null,
  absent: null,
  log_size: null,
  as_of: null,
  dated_by: { operator: null, witnesses: [] },
};

/**
 * Whether a proof shows no entry, but only up to a time that is unknown or too long ago, or that former members have given.
 * @param {{ entries: number | null, as_of: string | null, dated_by: api.DatedBy }} proven
 * @param {Date | number} now
 */
export const isStaleAbsence = ({ entries, as_of, dated_by }, now = Date.now()) =>
  entries === 0 && (dated_by.former_members || isStale(as_of, Number(now)));

/** @type {typeof api.verifyProof} */
export async function verifyProof(file, proof, anchor, options = {}) {
  const sha256 = await digest(file, options);
  try {
    const { proven, signed } = checkSavedProof(sha256, toBytes(proof), readAnchor(anchor, options));
    return {
      sha256,
      valid: true,
      checked: true,
      failed: null,
      ...signed,
      ...proven,
      stale: isStaleAbsence(proven, options.now),
    };
  } catch (error) {
    return { sha256, ...reportOf(error), ...UNPROVEN, stale: false, batch_time: null, cosigners: [] };
  }
}

/** @param {string} sha256 @param {Uint8Array} bytes @param {Anchor} anchor */
export function checkProof(sha256, bytes, anchor) {
  const { formerAsOf: _, ...checked } = check(sha256, bytes, anchor);
  return checked;
}

/**
 * Like `checkProof`, for a file. That claims nothing about today, so it keeps a date that only former members have given.
 * @param {string} sha256
 * @param {Uint8Array} bytes
 * @param {Anchor} anchor
 */
export function checkSavedProof(sha256, bytes, anchor) {
  const { formerAsOf, ...checked } = check(sha256, bytes, anchor);
  if (!formerAsOf) return checked;
  const dated_by = { ...checked.proven.dated_by, former_members: true };
  return { ...checked, proven: { ...checked.proven, as_of: formerAsOf, dated_by } };
}

/** @param {string} sha256 @param {Uint8Array} bytes @param {Anchor} anchor */
function check(sha256, bytes, anchor) {
  const proof = readProof(bytes, anchor.epoch !== null);
  const { checkpoint } = proof;
  const endorse = anchor.ruleFor(checkpoint);
  if (proof.sha256 !== sha256) throw new Failure("subject", `the proof is about another file, ${proof.sha256}`);
  checkPath(proof);
  const { fields, isAgreed, asOf, formerAsOf } = endorse(proof.note);
  if (!isAgreed) throw new Failure("policy", "under this policy, no quorum of members vouches for the subject map");

  const entries = proof.end?.entries;
  const proven = {
    first_index: entries ? Number(entries.first) : null,
    entries: Number(entries?.count ?? 0),
    // Without this line, the log may have attestations that name the file by another digest.
    absent: entries ? false : checkpoint.extensions.includes("jurat.digests sha256") || null,
    log_size: fields.log_size,
    as_of: asOf,
    dated_by: fields.dated_by,
  };
  return { checkpoint, chain: entries?.chain ?? new Uint8Array(32), proven, signed: fields, formerAsOf };
}
