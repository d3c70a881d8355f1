// Checking the chosen files against their receipts, and against the log if the reader asks for that.

import { find, verify, verifyFolder } from "jurat";
import { toBytes } from "../../../js/src/bytes.js";
import { children, fieldsOf, textOf } from "../../../js/src/json.js";
import { readReceipt } from "../../../js/src/receipt.js";
import { parseAttestation } from "../../../js/src/statement.js";
import { WITHDRAWAL_TYPE, withdrawalSubject } from "../../../js/src/withdrawal.js";
import { NOT_LOOKED_UP, signed, UNREADABLE, unchecked } from "../outcome.js";
import { privacyOf } from "../privacy.js";
import { isKnown, pins } from "../signer.js";
import { anchor, underAnchor } from "../trust.js";
import { match } from "./matching.js";

/** @import { Verdict, VerifyOptions, Withdrawal } from "jurat" */
/** @import { Task } from "../files.js" */
/** @import { Claim, Result } from "../outcome.js" */
/** @import { Evidence, Match } from "./matching.js" */
/** @import { Chosen, Receipt, StandIn } from "./selection.js" */

const NO_FILE = unchecked("The file for this receipt is missing", "Choose the file together with its receipt.");
const NO_ENTRY = unchecked("An entry was erased or is withheld", "To learn more, use jurat verify --pack.");
const HAS_LINKS = unchecked(
  "Can't check this folder in a browser",
  "Its files match, but it also has symbolic links, which browsers can't read. Use jurat verify.",
);

/**
 * @param {Chosen[]} chosen
 * @param {Task} task
 * @param {{ signal: AbortSignal, node?: string }} options Without `node`, no request is sent.
 */
export async function checkAll(chosen, task, options) {
  const unread = chosen.filter(({ sha256, receipt }) => sha256 === undefined && !receipt);
  for (const [at, { sha256 }] of (await task.hash(unread, options.signal)).entries()) unread[at].sha256 = sha256;

  const { matches, orphans, skipped, manifests } = await match(chosen);
  const standIns = chosen.flatMap(({ receipt }) => receipt?.standIn ?? []);
  // A single file and a single receipt are meant for each other, whatever their names.
  if (matches.length === 1 && matches[0].evidence.length === 0 && orphans.length === 1 && standIns.length === 0) {
    matches[0].evidence = orphans.splice(0);
  }
  const withdrawals = chosen.flatMap(({ receipt }) => (receipt?.type === WITHDRAWAL_TYPE ? [receipt] : []));
  const isPrivate = await privacyOf(options.node ? manifests : []);

  /** @type {Result[]} */
  const results = [];
  for (const one of matches) {
    await task.step(options.signal, "Checking", results.length, matches.length);
    const result = await checkMatch(one, isPrivate(one), { ...pins(), ...options, name: one.path });
    for (const claim of result.claims) {
      await applyWithdrawals(claim, withdrawals);
      claim.isPartial ||= standIns.some((standIn) => mayUndo(standIn, claim, one, result));
    }
    results.push(result);
  }
  for (const { source } of orphans) {
    results.push({ path: source.path, claims: [], instead: source.receipt?.standIn ? NO_ENTRY : NO_FILE });
  }
  return { results: matches.length > 0 ? results : [], skipped };
}

/** @param {Match} match @param {boolean} isPrivate @param {VerifyOptions} options @returns {Promise<Result>} */
async function checkMatch(match, isPrivate, options) {
  const { path, sha256, contents } = match;
  if (!sha256 && !contents) return { path, claims: [], instead: UNREADABLE };

  /** @type {Claim[]} */
  const claims = [];
  for (const evidence of match.evidence) claims.push(await checkEvidence(match, evidence, options));
  const isConfirmed = claims.some(({ verdict }) => signed(verdict));
  if (!isConfirmed && claims.some((claim, at) => differsOnlyInLinks(claim, match.evidence[at]))) {
    return { path, claims: [], instead: HAS_LINKS };
  }
  if (!options.node || !sha256) return { path, claims };
  if (isPrivate) {
    // Anyone can write a manifest, so one by a stranger must not keep a finding out of sight.
    const isPartial = !claims.some(({ verdict }) => verdict.pinned && verdict.manifest?.private);
    return { path, claims: claims.map((claim) => ({ ...claim, isPartial })), instead: NOT_LOOKED_UP };
  }

  const found = await find({ sha256 }, options.node, anchor(), options);
  const known = new Set(claims.map(({ verdict }) => verdict.index));
  const all = [...claims, ...found.attestations.filter(({ verdict }) => !known.has(verdict.index))];
  return { path, found, claims: all };
}

/** @param {Match} match @param {Evidence} evidence @param {VerifyOptions} options @returns {Promise<Claim>} */
async function checkEvidence({ path, sha256, contents }, { receipt, manifest }, options) {
  const entries = contents?.map((one) => ({
    path: one.path.slice(path.length),
    file: one.sha256 ? { sha256: one.sha256 } : one.file,
  }));
  const verdict = await underAnchor(receipt, (trusted) =>
    entries && manifest
      ? verifyFolder(entries, manifest, receipt, trusted, options)
      : verify({ sha256: sha256 ?? "" }, receipt, trusted, { ...options, manifest }),
  );
  if (manifest && verdict.manifest?.predicate) verdict.manifest.predicate = predicateText(manifest);
  return { receipt, verdict };
}

/** A verified manifest's predicate as it was signed: parsing rounds long numbers. @param {Uint8Array} manifest */
function predicateText(manifest) {
  const parts = children(new TextDecoder().decode(manifest).trim());
  return parts[parts.findIndex((part, at) => at % 2 === 0 && JSON.parse(part) === "predicate") + 1];
}

/** A browser follows or skips a link, so a link always seems to differ. @param {Claim} claim @param {Evidence} evidence */
function differsOnlyInLinks({ verdict }, { subjects }) {
  if (verdict.failed !== "folder" || !verdict.manifest) return false;
  const { missing, added, changed } = verdict.manifest;
  const links = new Set(subjects.filter(({ sha256 }) => sha256 === null).map(({ name }) => name));
  /** @param {string} path */
  const isLinked = (path) => [...path.matchAll(/\/|$/g)].some(({ index }) => links.has(path.slice(0, index)));
  return [...missing, ...added, ...changed].every(isLinked);
}

/** Whether a log that has this entry has shown that the statement stands. @param {Verdict} verdict @param {number} index */
const isCleared = ({ withdrawal }, index) =>
  withdrawal?.status === "not-withdrawn" && index < (withdrawal.log_size ?? 0);

/**
 * Whether an entry that a pack lacks may withdraw or correct a claim. It only raises a doubt, so it needs no proof.
 * @param {StandIn} standIn
 * @param {Claim} claim
 * @param {Match} match
 * @param {Result} result
 */
function mayUndo(standIn, { receipt, verdict }, { sha256 }, { found }) {
  if (!signed(verdict)) return false;
  const index = Number(standIn.index);
  if (standIn.isAbout(withdrawalSubjectOf(receipt))) return standIn.isWithheld && !isCleared(verdict, index);

  const isLookedUp = found?.complete && index < (found.log_size ?? 0);
  if (isLookedUp || !sha256 || !standIn.isAbout(sha256)) return false;
  return standIn.isWithheld || (index > (verdict.index ?? 0) && isKnown(standIn.fingerprint));
}

/** @param {Claim["receipt"]} receipt */
const withdrawalSubjectOf = (receipt) => withdrawalSubject(parseAttestation(readReceipt(toBytes(receipt)).extra));

/** Applies the withdrawals whose receipts the reader has. @param {Claim} claim @param {Receipt[]} withdrawals */
async function applyWithdrawals(claim, withdrawals) {
  const { verdict } = claim;
  if (withdrawals.length === 0 || !signed(verdict) || verdict.failed === "withdrawn") return;
  const sha256 = withdrawalSubjectOf(claim.receipt);

  for (const { bytes } of withdrawals.filter(({ digests }) => digests.includes(sha256))) {
    const other = await underAnchor(bytes, (trusted) => verify({ sha256 }, bytes, trusted));
    const isOwn = other.fingerprint === verdict.fingerprint;
    if (!other.valid || (!isOwn && isCleared(verdict, other.index))) continue;

    const doubt = "another key has signed a withdrawal, and only the log can tell whether it had the right";
    const reason = isOwn ? textOf(fieldsOf(other.predicate).reason) : doubt;
    const entry = { index: other.index, by: other.attestor, log_size: other.log_size, reason: reason || null };
    /** @type {Withdrawal} */
    const withdrawal = { ...entry, status: isOwn ? "withdrawn" : "unknown", as_of: null, ignored: 0, federation: null };
    claim.verdict = {
      ...verdict,
      valid: false,
      checked: isOwn,
      failed: isOwn ? "withdrawn" : "withdrawal",
      reason,
      withdrawal,
    };
    if (isOwn) return;
  }
}
