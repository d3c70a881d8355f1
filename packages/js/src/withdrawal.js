// What a log knows about a valid receipt: whether it is of this history, and whether its statement was withdrawn.

import { equal, hash, hex, utf8 } from "./bytes.js";
import { holds } from "./ed25519.js";
import { Failure, reportOf } from "./failure.js";
import { withStanding } from "./identity.js";
import { fieldsOf, valueOrText } from "./json.js";
import { unusable } from "./source.js";
import { signedMessage } from "./statement.js";

/** @import { Checkpoint } from "./checkpoint.js" */
/** @import * as api from "./index.js" */
/** @import { Lookup, Search } from "./lookup.js" */
/** @import { Attestation } from "./statement.js" */
/** @import { Vkey } from "./vkey.js" */

export const WITHDRAWAL_TYPE = "urn:jurat:withdrawal:v1";
/** The reason for "unknown" if a published log shows no withdrawal at all. */
export const ONLY_A_COPY = "this copy of the log gives no proofs of absence; ask a node";
const MAX_CLAIMS = 1000;
const BLANK = { as_of: null, log_size: null, ignored: 0, index: null, by: null, federation: null, reason: null };

/** The key's name is left out, so that a copy under another name is withdrawn too. @param {Attestation} attestation */
export const withdrawalSubject = (attestation) =>
  hex(hash(utf8("jurat/v1/withdrawal\n"), attestation.attestor.key, hash(signedMessage(attestation))));

/**
 * Decides whether a key may withdraw a signer's statements. Returns `null` if the log doesn't say.
 * @param {Lookup} lookup
 * @param {{ key: Uint8Array }} key
 * @param {Vkey} signer
 * @param {api.Standing} [standing] of the signer
 */
export async function mayWithdraw(lookup, key, signer, standing) {
  if (equal(key.key, signer.key)) return true;
  if (!standing?.federation) return standing ? false : null;
  const other = await lookup.standing(key);
  return other ? other.role === "admin" && other.federation?.id === standing.federation.id : null;
}

/**
 * @param {Lookup} lookup
 * @param {{ verdict: api.Valid, attestation: Attestation, checkpoint: Checkpoint }} checked
 * @returns {Promise<api.Verdict>}
 */
export async function consult(lookup, { verdict, attestation, checkpoint }) {
  let known = verdict;
  try {
    const search = await lookup.open(withdrawalSubject(attestation));
    await checkHistory(search, checkpoint);
    const standing = credible(await lookup.standing(attestation.attestor), verdict.attestor_key);
    known = withStanding(verdict, standing);

    const withdrawal = await findWithdrawal(lookup, search, attestation.attestor, standing);
    if (withdrawal.status === "not-withdrawn") return { ...known, withdrawal };
    const reason = `the statement was withdrawn by ${withdrawal.federation ?? "its signer"} in entry ${withdrawal.index}`;
    return { ...known, withdrawal, valid: false, failed: "withdrawn", reason };
  } catch (error) {
    const { failed, reason } = reportOf(error);
    if (failed === "history") throw error;
    return {
      ...known,
      valid: false,
      checked: false,
      failed: "withdrawal",
      reason: `can't tell whether the statement was withdrawn: ${reason}`,
      withdrawal: { ...BLANK, status: "unknown", reason },
    };
  }
}

/**
 * Drops a node's word on a key if it denies the federation or the revocation that the key was pinned with.
 * @param {api.DatedStanding} [said]
 * @param {api.Standing} [pinned]
 */
function credible(said, pinned) {
  const deniesFederation = pinned?.federation && pinned.federation.id !== said?.federation?.id;
  const deniesRevocation = (pinned?.revoked_by && !said?.revoked_by) || (pinned?.stolen_since && !said?.stolen_since);
  return deniesFederation || deniesRevocation ? undefined : said;
}

/** @param {Search} search @param {Checkpoint} receipt */
async function checkHistory({ checkpoint, tiles }, { origin, size, root }) {
  if (checkpoint.origin !== origin) throw unusable(`the log is ${checkpoint.origin}, and the receipt is of ${origin}`);
  if (checkpoint.size < size) throw unusable(`the log ends at size ${checkpoint.size}, before the receipt's ${size}`);
  if (!equal(await tiles.rootAt(size), root)) {
    throw new Failure("history", `the log has another root at size ${size}: keep the receipt as evidence of a fork`);
  }
}

/**
 * @param {Lookup} lookup
 * @param {Search} search
 * @param {Vkey} signer
 * @param {api.Standing} [standing] of the signer
 * @returns {Promise<api.Withdrawal>}
 */
async function findWithdrawal(lookup, search, signer, standing) {
  const { as_of, log_size } = search.proven;
  const found = await lookup.entries(search, MAX_CLAIMS);
  const { entries, redacted, withheld, complete } = found;
  const claims = [...claimsIn(found)];
  // Strangers can fill the list, but that must not hide the signer's own withdrawal.
  if (entries.length + redacted.length === MAX_CLAIMS) {
    claims.push(...claimsIn(await lookup.entries(search, MAX_CLAIMS, signer)));
  }

  let areRolesKnown = true;
  for (const { key, attestation, ...claim } of claims.sort((one, other) => one.index - other.index)) {
    const counts = await mayWithdraw(lookup, { key }, signer, standing);
    areRolesKnown &&= counts !== null;
    if (!counts || !holds(attestation.signature, signedMessage(attestation), key)) continue;

    const federation = equal(key, signer.key) ? null : (standing?.federation?.id ?? null);
    return { ...BLANK, status: "withdrawn", as_of, log_size, federation, ...claim };
  }

  if (withheld) throw unusable(`entry ${withheld.index} is ${withheld.reason}`);
  if (!areRolesKnown) throw unusable("the log doesn't say whose key signed a withdrawal");
  if (!search.proof) throw unusable(ONLY_A_COPY);
  if (!complete) throw unusable("the list of withdrawals is incomplete");
  return { ...BLANK, status: "not-withdrawn", as_of, log_size, ignored: claims.length };
}

/** Yields the withdrawals. A council never erases one. @param {Awaited<ReturnType<Lookup["entries"]>>} found */
function* claimsIn({ entries }) {
  for (const { index, attestation } of entries) {
    const { attestor, statement } = attestation;
    if (statement.predicateType !== WITHDRAWAL_TYPE) continue;
    const given = fieldsOf(valueOrText(statement.predicate ?? "{}")).reason;
    const reason = typeof given === "string" ? given : null;
    yield { key: attestor.key, attestation, index: Number(index), by: attestor.text, reason };
  }
}
