// What a log knows about a valid receipt: whether it is of this history, and whether its statement was withdrawn.

import { equal } from "./bytes.js";
import { checkLogged, failed } from "./claim.js";
import { holds } from "./ed25519.js";
import { Failure, reportOf } from "./failure.js";
import { councilSince } from "./growth.js";
import { isSuspect, withStanding } from "./identity.js";
import { fieldsOf, valueOrText } from "./json.js";
import { Keys, Listing } from "./lookup.js";
import { topics } from "./records.js";
import { unusable } from "./source.js";
import { signedMessage, withdrawalSubject } from "./statement.js";

/** @import { Checkpoint } from "./checkpoint.js" */
/** @import * as api from "./index.js" */
/** @import { Entry, Lookup, Search } from "./lookup.js" */
/** @import { Claim, Genuine, Reason } from "./claim.js" */
/** @import { Batches } from "./theft.js" */
/** @import { Vkey } from "./vkey.js" */
/**
 * @typedef {object} Context
 * @property {number} first The index at which the statement was first logged.
 * @property {Set<string>} federations The ids that the reader trusts.
 * @property {Batches} batches
 * @property {(sha256: string) => Promise<Search>} open Searches the log at the checkpoint of the whole verdict.
 */

export const WITHDRAWAL_TYPE = "urn:jurat:withdrawal:v1";
/** The reason for "unknown" if a published copy shows no withdrawal at all. */
export const ONLY_A_COPY = "this copy of the log gives no proofs of absence; ask a node";
export const BLANK = { as_of: null, log_size: null, ignored: 0, index: null, by: null, federation: null, reason: null };

/**
 * Decides whether a key may withdraw a signer's statements. Returns `null` if the log doesn't say.
 * @param {Keys["role"]} roleOf
 * @param {{ key: Uint8Array }} key
 * @param {Vkey} signer
 * @param {api.Standing} [standing] of the signer
 */
export async function mayWithdraw(roleOf, key, signer, standing) {
  if (equal(key.key, signer.key)) return true;
  if (!standing?.federation) return standing ? false : null;
  const other = await roleOf(key);
  return other ? other.role === "admin" && other.federation?.id === standing.federation.id : null;
}

/**
 * @param {Lookup} lookup
 * @param {Genuine} claim
 * @param {boolean} isAtHand False if the source supplied the receipt, which then can't refute the file.
 * @param {Context} context
 * @returns {Promise<Claim>}
 */
export async function consult(lookup, claim, isAtHand, context) {
  const { id, attestation, checkpoint } = claim.signed;
  let known = claim;
  try {
    const search = await context.open(id);
    await checkHistory(search, checkpoint);
    context.batches.note(claim);
    const keys = new Keys(lookup, search);
    const standing = credible(await keys.standing(attestation.attestor), claim.verdict.attestor_key);
    const since = claim.verdict.sole_operator && (await councilSince(lookup, search));
    const verdict = { ...withStanding(claim.verdict, standing), ...(since && { council_since: since }) };
    const dating = await context.batches.seek(
      lookup,
      search,
      verdict.attestor_key,
      verdict.no_later_than,
      context.first,
    );
    const isDoubtful = isAtHand && !claim.unwanted && !lookup.isForWriter && verdict.dated_by.former_members;
    const later = isDoubtful && (await context.batches.dateIfLater(lookup, search, claim));
    known = { ...claim, verdict: { ...verdict, ...later }, dating };
    const found = await findWithdrawal(keys, known, context, standing);
    return { ...found, areKeysProven: keys.areProven && standing !== undefined };
  } catch (error) {
    const report = reportOf(error);
    if (report.failed === "history" && isAtHand) return failed(claim, error);
    return withWithdrawal(known, { ...BLANK, status: "unknown", reason: report.reason });
  }
}

/** @param {Genuine} claim @param {api.Withdrawal} withdrawal @returns {Genuine} */
export function withWithdrawal(claim, withdrawal) {
  const verdict = { ...claim.verdict, withdrawal };
  if (withdrawal.status === "not-withdrawn") return { ...claim, verdict };

  const checked = withdrawal.status === "withdrawn";
  const reason = checked
    ? `the statement was withdrawn by ${withdrawal.federation ?? "its signer"} in entry ${withdrawal.index}`
    : `can't tell whether the statement was withdrawn: ${withdrawal.reason}`;
  return {
    ...claim,
    verdict: { ...verdict, receipt_valid: false, checked, failed: checked ? "withdrawn" : "withdrawal", reason },
  };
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
export async function checkHistory({ checkpoint, tiles, isPacked }, { origin, size, root }) {
  if (checkpoint.origin !== origin) throw unusable(`the log is ${checkpoint.origin}, and the receipt is of ${origin}`);
  // A pack has no proofs of consistency. Its lists have a gap unless each of their entries is proven.
  if (isPacked) return;
  if (checkpoint.size < size) throw unusable(`the log ends at size ${checkpoint.size}, before the receipt's ${size}`);
  if (!equal(await tiles.rootAt(size), root)) {
    throw new Failure("history", `the log has another root at size ${size}: keep the receipt as evidence of a fork`);
  }
}

/**
 * @param {Keys} keys
 * @param {Genuine} claim
 * @param {Context} context
 * @param {api.Standing} [standing] of the signer
 * @returns {Promise<Genuine>}
 */
async function findWithdrawal(keys, claim, context, standing) {
  const { lookup, search } = keys;
  const signer = claim.signed.attestation.attestor;
  const known = { ...BLANK, as_of: search.proven.as_of, log_size: search.proven.log_size };
  const listing = new Listing(lookup, search);

  let areRolesKnown = true;
  let ignored = 0;
  let suspected = null;
  let isWithdrawalOpen = false;
  for await (const entry of listing.withThoseOf(signer)) {
    const { attestor, statement, signature } = entry.attestation;
    if (statement.predicateType !== WITHDRAWAL_TYPE) continue;
    const counts = await mayWithdraw((key) => keys.role(key), attestor, signer, standing);
    areRolesKnown &&= counts !== null;
    if (!counts || !holds(signature, signedMessage(entry.attestation), attestor.key)) {
      ignored += 1;
      continue;
    }

    const isOwn = equal(attestor.key, signer.key);
    const withdrawn = withWithdrawal(claim, {
      ...known,
      status: "withdrawn",
      ...reasonIn(entry),
      federation: isOwn ? null : (standing?.federation?.id ?? null),
    });
    if (!claim.verdict.finding) return { ...withdrawn, withdrawals: await allReasons(keys, entry, signer, standing) };

    // A thief must not clear a finding, not even by enrolling the key and withdrawing as its admin.
    const hasAuthority = isOwn || (await wasEnrolled(search, context, standing));
    const withdrawer = isOwn ? standing : await keys.standing(attestor);
    const { verdict } = await checkLogged(lookup, search, entry, {});
    const index = Number(entry.index);
    const dating = await context.batches.seek(lookup, search, withdrawer, verdict.no_later_than, index);
    const isClean = withdrawer && dating.status === "clean" && !isSuspect(withdrawer, verdict.no_later_than, index);
    if (hasAuthority && isClean) return withdrawn;
    suspected ??= { ...withdrawn, isWithdrawnBySuspect: true };
    isWithdrawalOpen ||= dating.isOpen;
  }
  // The list may lack a later withdrawal that clears the finding.
  if (suspected) return { ...suspected, isWithdrawalOpen: isWithdrawalOpen || listing.lacksIndexes };

  // A council never erases a withdrawal, so only a withheld entry leaves the question open.
  const { withheld } = listing;
  if (withheld) throw unusable(`entry ${withheld.index} is ${withheld.reason}`);
  if (!areRolesKnown) throw unusable("the log doesn't say whose key signed a withdrawal");
  if (listing.isBroken) throw unusable(search.setback ?? "the list of withdrawals is incomplete");
  if (!listing.isComplete) throw unusable(ONLY_A_COPY);
  return withWithdrawal(claim, { ...known, status: "not-withdrawn", ignored });
}

/** @param {Entry} entry @returns {Reason} */
function reasonIn({ index, attestation: { attestor, statement } }) {
  const { reason } = fieldsOf(valueOrText(statement.predicate ?? "{}"));
  return { index: Number(index), by: attestor.text, reason: typeof reason === "string" ? reason : null };
}

/**
 * Returns the first withdrawal that counts, and the later ones. The first has settled the outcome, so a failure or an
 * unproven key here raises no doubt.
 * @param {Keys} keys
 * @param {Entry} first
 * @param {Vkey} signer
 * @param {api.Standing} [standing] of the signer
 */
async function allReasons({ lookup, search }, first, signer, standing) {
  if (search.proven.entries === 1) return [reasonIn(first)];

  // Anyone can log a copy of an old withdrawal, which must not become the newest.
  const reasons = new Map([[withdrawalSubject(first.attestation), reasonIn(first)]]);
  const keys = new Keys(lookup, search);
  try {
    for await (const entry of new Listing(lookup, search).withThoseOf(signer)) {
      const { attestor, statement, signature } = entry.attestation;
      const id = withdrawalSubject(entry.attestation);
      if (reasons.has(id) || statement.predicateType !== WITHDRAWAL_TYPE) continue;
      const counts = await mayWithdraw((key) => keys.role(key), attestor, signer, standing);
      if (counts && holds(signature, signedMessage(entry.attestation), attestor.key)) reasons.set(id, reasonIn(entry));
    }
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
  }
  return [...reasons.values()];
}

/**
 * Whether a key was in its federation before a statement. A key that is older than the records counts from the log's start
 * only in a federation that the reader or the council knows.
 * @param {Search} search
 * @param {Context} context
 * @param {api.Standing} [standing]
 */
async function wasEnrolled({ records }, { first, federations }, standing) {
  const { enrolled_index: enrolled, federation } = standing ?? {};
  if (enrolled !== 0) return (enrolled ?? -1) < first;
  if (federation && (federation.admitted || federations.has(federation.id))) return true;
  return ((await records?.last(topics.start))?.index ?? Infinity) < first;
}
