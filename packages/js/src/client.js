// Withdrawing at a node, whose answers are checked against the caller's anchor.

import { saidIn } from "./account.js";
import { readAnchor } from "./anchor.js";
import { equal } from "./bytes.js";
import { Desk, gapIn, isVouched } from "./desk.js";
import { Failure } from "./failure.js";
import { filesIn } from "./family.js";
import { Nodes, trustIn } from "./nodes.js";
import { quoted, refuseUnknown, warn } from "./options.js";
import { stands } from "./outcome.js";
import { otherPhotosIn, retractionOf } from "./retraction.js";
import { unusable } from "./source.js";
import { withdrawalSubject } from "./statement.js";
import { checkedDigest, verify } from "./verify.js";
import { parseVkey } from "./vkey.js";
import { mayWithdraw, WITHDRAWAL_TYPE } from "./withdrawal.js";
import { attestationIn, Writer } from "./writer.js";
import { WriterNodes } from "./writer-nodes.js";

/** @import { Known } from "./account.js" */
/** @import { Family } from "./family.js" */
/** @import { Lookup } from "./lookup.js" */
/** @import * as api from "./index.js" */
/** @import { Attestation } from "./statement.js" */

/** Colleagues still vouch for a file after a withdrawal. */
export class StillTrusted extends Failure {
  /** @param {api.Withdrawn[]} withdrawals @param {api.Said[]} left */
  constructor(withdrawals, left) {
    const entries = left.map(({ index, attestor }) => `entry ${index} by ${quoted(attestor.split("+")[0])}`);
    const advice = "repeat the call with each of those keys, or with an admin's and the option colleagues";
    super("attestor", `your federation's readers still trust the file, because of ${entries.join(", ")}; ${advice}`);
    this.name = "StillTrusted";
    this.withdrawals = withdrawals;
    this.still_standing = left;
  }
}

/** @type {typeof api.federationOf} */
export async function federationOf(vkey, node, anchor, options = {}) {
  refuseUnknown("federationOf", options);
  const nodes = new Nodes(node, trustIn(readAnchor(anchor, options).requiring(null)), { signal: options.signal });
  const standing = await new Desk(vkey, nodes).standing();
  if (!standing) throw unusable("the log doesn't say whose key this is");
  return (standing.role === "attestor" && standing.federation?.id) || null;
}

/** @type {typeof api.withdraw} */
export async function withdraw(receipt, reason, key, node, anchor, options = {}) {
  refuseUnknown("withdraw", options);
  const nodes = new WriterNodes(node, readAnchor(anchor, options), options.signal);
  const attestation = attestationIn(receipt);
  const { attestor, statement } = attestation;
  if (statement.predicateType === WITHDRAWAL_TYPE) throw new Failure("type", "a withdrawal is final");
  // The checkpoint and the history then come in one response.
  nodes.expected = [];
  const verdict = await verify({ sha256: statement.subjects[0].sha256 ?? "" }, receipt, await nodes.open());
  if (verdict.failed) throw new Failure(verdict.failed, verdict.reason);

  const own = parseVkey(key.vkey);
  /** @param {Lookup} lookup */
  async function isEntitled(lookup) {
    if (!own || equal(own.key, attestor.key)) return Boolean(own);
    const [standing, role] = await Promise.all([attestor, own].map((one) => lookup.standing(one)));
    return mayWithdraw(async () => role, own, attestor, standing);
  }
  if (!(await nodes.ask(isEntitled))) {
    throw new Failure("attestor", "only the signer, or an admin of the signer's federation, can withdraw a statement");
  }
  const writer = new Writer(key, nodes);
  const [withdrawal] = await writer.withdraw([withdrawalSubject(attestation)], reason);
  const files = verdict.finding ? [] : digestsIn(attestation);
  const { statements, gap } = await writer.desk().standingByColleagues(files, withdrawal.verdict.index);
  warnOfColleagues(statements);
  if (gap) warn(`can't tell whether a colleague still vouches for the file: ${gap}`);
  return { ...withdrawal, still_standing: gap ? null : statements.map(saidIn) };
}

/** @type {typeof api.withdrawAll} */
export async function withdrawAll(file, reason, key, node, anchor, options = {}) {
  refuseUnknown("withdrawAll", options);
  const { keep, colleagues, signal } = options;
  const writer = new Writer(key, new WriterNodes(node, readAnchor(anchor, options), signal));
  const spared = keep && withdrawalSubject(attestationIn(keep));
  const sha256 = await checkedDigest(file, options);
  const desk = writer.desk();
  desk.expect([sha256]);
  const glimpse = await desk.glimpseOf(sha256);
  const past = glimpse.found;
  if (colleagues && past.ruling && past.standing?.role !== "admin") {
    if (glimpse.outage && (await desk.offersLookups())) throw unfinished(glimpse.outage);
    const advice = "without the option colleagues, the call withdraws your own statements and names those that stay";
    throw new Failure(
      "attestor",
      `the log doesn't prove that this key is an admin's, so nothing was withdrawn; ${advice}`,
    );
  }
  /** @param {Known} one */
  const isMeant = (one) => one.isPlain && (colleagues || desk.isOwn(one));

  const found = await retractionOf(sha256, glimpse, desk, Boolean(colleagues), reason);
  const { taken: all, others, shared, family, ever, undecided, gap } = found;
  const taken = all.filter(({ claim }) => claim.signed.id !== spared);
  const withdrawals = [];
  // After a failure, the file's own statements lead the next attempt to its other sizes.
  for (const namesFile of [false, true]) {
    const ids = taken.filter((one) => filesIn(one).includes(sha256) === namesFile).map(({ claim }) => claim.signed.id);
    withdrawals.push(...(await writer.withdraw(ids, reason)));
  }

  if (gap) throw unfinished(gap);
  if (!past.statements.some(isMeant)) {
    const advice =
      "withdraw a finding or a private statement by its receipt, and a colleague's with the option colleagues";
    throw new Failure("subject", `the log has no plain statement by this key about the file; ${advice}`);
  }
  const left = await desk.standingByColleagues(
    [...family.sizes, ...taken.flatMap(filesIn)].filter((size) => !shared.includes(size)),
    Math.max(0, ...withdrawals.map(({ verdict }) => verdict.index)),
  );
  if (left.gap) throw unfinished(left.gap);
  for (const other of others) warnOfOtherPhoto(other, "a size");
  for (const index of undecided) {
    const problem = `entry ${index} links further sizes to the photo, but a thief may have signed it`;
    warn(`${problem}, so they are left out; if they are yours, withdraw them by name`);
  }
  for (const size of ever.sizes) if (!family.sizes.has(size)) await warnOfFormerSize(desk, size, ever);
  const sharing = others.filter((one) => !desk.isOwn(one) && left.statements.every(({ index }) => index !== one.index));
  const still = [...left.statements, ...sharing].map(saidIn);
  const done = withdrawals.map((withdrawal) => ({ ...withdrawal, still_standing: still }));

  // Whoever keeps a statement wants the file to stay trusted.
  const vouching = keep ? [] : left.statements.filter((one) => one.isPlain && isVouched(one));
  if (vouching.length > 0) throw new StillTrusted(done, vouching.map(saidIn));
  warnOfColleagues(left.statements);
  return done;
}

/** @param {string} gap */
const unfinished = (gap) =>
  unusable(`statements about the file may still stand: ${gap}; try again, or ask another node`);

/** @param {Known} photo @param {string} shared */
function warnOfOtherPhoto({ index, claim }, shared) {
  const [{ name, sha256 }] = claim.signed.attestation.statement.subjects;
  const photo = `${quoted(name ?? "no name")} (entry ${index})`;
  warn(
    `another photo stays, since it only shares ${shared} with this one: ${photo}; to withdraw it too, name sha256:${sha256}`,
  );
}

/** A retraction spares such a file, since it may show another picture. @param {Desk} desk @param {string} sha256 @param {Family} family */
async function warnOfFormerSize(desk, sha256, family) {
  const glimpse = await desk.glimpseOf(sha256);
  const past = glimpse.found;
  const others = otherPhotosIn(past, family);
  const size = `sha256:${sha256}, a former size of the photo`;
  for (const other of others) warnOfOtherPhoto(other, "a former size");
  if (others.length > 0) return;
  if (past.statements.some(stands))
    warn(`a statement still vouches for ${size}; to withdraw that too, name that digest`);
  else if (gapIn(glimpse)) warn(`can't tell whether a statement still vouches for ${size}: ${gapIn(glimpse)}`);
}

/** @param {Known[]} statements */
function warnOfColleagues(statements) {
  for (const { index, attestor } of statements.map(saidIn)) {
    const advice = "withdraw it with that key, or with an admin's and the option colleagues";
    warn(`entry ${index} by ${quoted(attestor.split("+")[0])} still vouches for the file; ${advice}`);
  }
}

/** @param {Attestation} attestation */
const digestsIn = ({ statement }) => statement.subjects.flatMap(({ sha256 }) => sha256 ?? []);
