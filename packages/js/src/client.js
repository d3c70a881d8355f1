// Attesting and withdrawing at a node, whose answers are checked against the caller's anchor.

import { readAnchor } from "./anchor.js";
import { toBytes, utf8 } from "./bytes.js";
import { nameOf } from "./claim.js";
import { digest } from "./digest.js";
import { Failure } from "./failure.js";
import { fieldsOf } from "./json.js";
import { Lookup, receiptIn } from "./lookup.js";
import { PLAIN_TYPE } from "./nature.js";
import { readReceipt } from "./receipt.js";
import { Source } from "./source.js";
import { submitAndPay } from "./stamp.js";
import {
  leafHash,
  parseAttestation,
  STATEMENT_TYPE,
  signedMessage,
  withdrawalSubject,
  writeEnvelope,
} from "./statement.js";
import { verify } from "./verify.js";
import { parseVkey } from "./vkey.js";
import { mayWithdraw, WITHDRAWAL_TYPE } from "./withdrawal.js";

/** @import * as api from "./index.js" */

const PAYLOAD_TYPE = "application/vnd.in-toto+json";
/** Jurat's keys; armoured keys; age's keys and keys in bare base64; tokens of GitHub, GitLab and PyPI. */
const SECRETS = [
  /(PRIVATE\+KEY|JURAT\+SEED|JURAT\+SEALED)\+[^\s+]{1,255}\+/,
  /PRIVATE KEY( BLOCK)?-----/,
  /(AGE-SECRET-KEY-|MC4CAQAwBQYDK2V|b3BlbnNzaC1rZXktdj|UFJJVkFURStLRVkr)[\w+/]{20}/,
  /\b(ghp_|ghs_|github_pat_|glpat-|pypi-AgE)[\w-]{20}/,
];

/** @type {typeof api.attest} */
export async function attest(file, key, node, anchor, options = {}) {
  const trusted = readAnchor(anchor, options);
  const sha256 = await digest(file, options);
  const envelope = sign({ name: nameOf(file, options) ?? undefined, digest: { sha256 } }, key, options);
  // A statement that the log would refuse is not sent.
  const leaf = leafHash(parseAttestation(utf8(envelope)));

  const source = new Source(node, options.signal);
  const answer = await submitAndPay(source, envelope, leaf);
  const receipt = receiptIn(answer, utf8(envelope));
  /** @param {api.Anchor} history */
  const check = (history) => verify({ sha256 }, receipt, history, { attestors: [key.vkey] });
  let verdict = await check(trusted);
  if (verdict.failed === "epoch") verdict = await check((await Lookup.updated(source, trusted)).anchor);
  if (!verdict.valid) throw new Failure(verdict.failed, `the node's receipt can't be accepted: ${verdict.reason}`);
  return { receipt, verdict };
}

/** @param {object} subject @param {api.Key} key @param {api.AttestOptions} options */
function sign(subject, key, { type = PLAIN_TYPE, predicate = {} }) {
  if (fieldsOf(predicate) !== predicate) throw new TypeError("a predicate is an object");
  const statement = JSON.stringify({
    _type: STATEMENT_TYPE,
    subject: [subject],
    predicateType: type,
    predicate: { attestor: key.vkey, ...predicate },
  });
  if (SECRETS.some((secret) => secret.test(statement))) {
    throw new Failure("attestation", "the statement has a secret key in it, and the log is public");
  }

  const unsigned = { payloadType: PAYLOAD_TYPE, payload: utf8(statement) };
  return writeEnvelope(key.vkey, { ...unsigned, signature: key.sign(signedMessage(unsigned)) });
}

/** @type {typeof api.withdraw} */
export async function withdraw(receipt, reason, key, node, anchor, { network, signal } = {}) {
  const lookup = await Lookup.updated(new Source(node, signal), readAnchor(anchor, { network }));
  const trusted = lookup.anchor;
  const { extra } = readReceipt(toBytes(receipt));
  const attestation = parseAttestation(extra);
  const { attestor, statement } = attestation;
  if (statement.predicateType === WITHDRAWAL_TYPE) throw new Failure("type", "a withdrawal is final");
  const verdict = await verify({ sha256: statement.subjects[0].sha256 ?? "" }, receipt, trusted);
  if (!verdict.valid) throw new Failure(verdict.failed, verdict.reason);

  const own = parseVkey(key.vkey);
  if (!own || !(await mayWithdraw((other) => lookup.standing(other), own, attestor, await lookup.standing(attestor)))) {
    throw new Failure("attestor", "only the signer, or an admin of the signer's federation, can withdraw a statement");
  }
  const options = { type: WITHDRAWAL_TYPE, predicate: { reason }, signal };
  return attest({ sha256: withdrawalSubject(attestation) }, key, node, trusted, options);
}
