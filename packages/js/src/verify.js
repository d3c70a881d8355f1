// Checking a receipt offline: everything between a file and the signatures of a log's members.

import { utf8 } from "./bytes.js";
import { parseCheckpoint } from "./checkpoint.js";
import { digest } from "./digest.js";
import { holds } from "./ed25519.js";
import { Failure, Unreadable } from "./failure.js";
import { signers } from "./note.js";
import { counted, membersAgree, missing, readPolicy, weakness } from "./policy.js";
import { readReceipt } from "./receipt.js";
import { leafHash, parseAttestation, signedMessage } from "./statement.js";
import { isIncluded } from "./tree.js";

/** Checks a file against its receipt under a policy; see `index.d.ts`. */
export async function verify(file, receipt, policy, options = {}) {
  try {
    return await check(file, toBytes(receipt), readPolicy(toBytes(policy)), options);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return { ...NOTHING, checked: !(error instanceof Unreadable), failed: error.check, reason: error.message };
  }
}

/** Whom a policy trusts; see `index.d.ts`. */
export function describePolicy(policy) {
  const parsed = readPolicy(toBytes(policy));
  return {
    origins: [...new Set(parsed.logs.map(({ name }) => name))],
    witnesses: parsed.witnesses.map(({ label }) => label),
    fewest: missing(parsed, new Map()),
  };
}

const NOTHING = {
  valid: false,
  checked: true,
  failed: null,
  attestor: null,
  index: null,
  log_size: null,
  batch_time: null,
  cosigners: [],
};

/** The checks in the order in which `jurat verify` makes them. */
async function check(file, receipt, policy, options) {
  const { extra, index, hashes, note } = readReceipt(receipt);
  const { origin, size, root, batch } = parseCheckpoint(note.text);
  const attestation = parseAttestation(extra);
  const { attestor, statement, signature } = attestation;
  if (!holds(signature, signedMessage(attestation), attestor.key)) {
    throw new Failure("attestor-signature", `the attestor's signature does not verify under the key of ${attestor.text}`);
  }
  const sha256 = await digest(file, options);
  const subject = statement.subjects.find((subject) => subject.sha256 === sha256);
  if (!subject) throw new Failure("subject", `the attestation is not about this file, whose SHA-256 digest is ${sha256}`);
  if (!isIncluded({ leaf: leafHash(attestation), index, size, root, hashes })) {
    throw new Failure("inclusion", "the entry is not in the checkpoint's tree");
  }
  const { cosigned, hasTime } = endorse(note, origin, policy);
  const cosignatures = Array.from(cosigned, ([{ label }, time]) => ({ name: label, time: time === 0n ? null : rfc3339(time * 1000n, 0) }));
  return {
    ...NOTHING,
    valid: true,
    attestor: attestor.text,
    name_signed: statement.isNamed,
    index: Number(index),
    log_size: Number(size),
    origin,
    batch_time: batch && hasTime ? rfc3339(batch.time, 3) : null,
    cosigners: cosignatures.map(({ name }) => name),
    cosignatures,
    predicate_type: statement.predicateType,
    subject_name: subject.name,
  };
}

/**
 * Checks that the log and a quorum of the policy's witnesses have signed. Returns those witnesses with their times, and
 * whether the checkpoint proves a time of its own.
 */
function endorse(note, origin, policy) {
  if (!policy.logs.some(({ name }) => name === origin)) {
    throw new Failure("log-signature", `the policy lists no log ${origin}`);
  }
  const refuse = (check) => ({ text }) =>
    new Failure(check, `the signature in the name of ${text} does not verify`);
  const logs = signers(note, policy.logs, refuse("log-signature"));
  const cosigned = signers(note, policy.witnesses, refuse("quorum"));
  if (![...logs.keys()].some(({ name }) => name === origin)) {
    throw new Failure("log-signature", `no key that the policy lists for ${origin} has signed the checkpoint`);
  }
  const more = missing(policy, cosigned);
  if (more > 0) {
    const have = counted(policy, cosigned);
    throw new Failure("quorum", `${have} of the ${have + more} needed cosignatures`);
  }
  const weak = weakness(policy);
  if (weak) throw new Failure("policy", weak);
  return { cosigned, hasTime: membersAgree(policy, origin, [...logs.keys()], cosigned) };
}

/** The latest time that `jurat verify` writes as a date: the end of the year 9999, in the last of all time zones. */
const LAST_DATE = 253402207200000n;

/** A time in milliseconds as RFC 3339 in UTC, with that many digits of the second's fraction. */
function rfc3339(time, digits) {
  if (time > LAST_DATE) return digits === 0 ? `${time / 1000n} s` : `${time} ms`;
  const text = new Date(Number(time)).toISOString();
  return digits === 0 ? text.replace(/\.000Z$/, "Z") : text;
}

const toBytes = (input) =>
  typeof input === "string" ? utf8(input) : input instanceof ArrayBuffer ? new Uint8Array(input) : input;
