// Signing a statement and having it logged. The receipt is checked against the caller's anchor.

import { fromUtf8, toBytes, utf8 } from "./bytes.js";
import { Desk } from "./desk.js";
import { Failure } from "./failure.js";
import { NO_SUBJECT } from "./lookup.js";
import { readReceipt } from "./receipt.js";
import { refuseSecrets } from "./secrets.js";
import { leafHash, parseAttestation, STATEMENT_TYPE, signedMessage, writeEnvelope } from "./statement.js";
import { confirmationOf, submit } from "./submission.js";
import { verify } from "./verify.js";
import { parseVkey } from "./vkey.js";
import { WITHDRAWAL_TYPE } from "./withdrawal.js";

/** @import * as api from "./index.js" */
/** @import { WriterNodes } from "./writer-nodes.js" */
/** @import { Submission } from "./submission.js" */
/** @import { Subject } from "./photo.js" */

const PAYLOAD_TYPE = "application/vnd.in-toto+json";

/** @param {api.Text} receipt */
export const attestationIn = (receipt) => parseAttestation(readReceipt(toBytes(receipt)).extra);

/** A key that signs for one log. */
export class Writer {
  /** @param {api.Key} key @param {WriterNodes} nodes */
  constructor(key, nodes) {
    this.key = key;
    this.nodes = nodes;
  }

  /** @param {Subject[]} subjects @param {string} type @param {object} predicate */
  sign(subjects, type, predicate) {
    const submission = this.signPayload(this.payloadOf(subjects, type, predicate));
    // A statement that the log would refuse is not sent.
    parseAttestation(utf8(submission.envelope));
    return submission;
  }

  /**
   * Returns a function that signs one statement about any digest. It is written and checked once for all.
   * @param {string} type
   * @param {object} predicate
   * @returns {(sha256: string) => Submission}
   */
  signerOf(type, predicate) {
    const model = this.sign([{ digest: { sha256: NO_SUBJECT } }], type, predicate);
    const statement = fromUtf8(parseAttestation(utf8(model.envelope)).payload) ?? "";
    return (sha256) => this.signPayload(utf8(statement.replace(NO_SUBJECT, sha256)));
  }

  /** @param {Uint8Array} payload @returns {Submission} */
  signPayload(payload) {
    const { vkey } = this.key;
    const unsigned = { payloadType: PAYLOAD_TYPE, payload };
    const signed = { ...unsigned, signature: this.key.sign(signedMessage(unsigned)), attestor: parseVkey(vkey) };
    return { envelope: writeEnvelope(vkey, signed), leaf: leafHash(signed), unsettled: 0 };
  }

  /** Returns the receipt with its verdict, or throws the reason why there is none. @param {Submission} submission @param {string} sha256 */
  async resultOf(submission, sha256) {
    const { receipt } = confirmationOf(submission);
    const verdict = await verify({ sha256 }, receipt, this.nodes.trust.anchor(), { attestors: [this.key.vkey] });
    if (verdict.failed) throw new Failure(verdict.failed, `the node's receipt can't be accepted: ${verdict.reason}`);
    return { receipt, verdict };
  }

  /** @param {Subject[]} subjects @param {string} type @param {object} predicate */
  payloadOf(subjects, type, predicate) {
    return utf8(writeStatement(subjects, type, { attestor: this.key.vkey, ...predicate }));
  }

  desk() {
    return new Desk(this.key.vkey, this.nodes);
  }

  /** Withdraws statements in one request. Throws unless all withdrawals are logged. @param {string[]} ids Their withdrawal subjects. @param {string} reason */
  async withdraw(ids, reason) {
    const submissions = ids.map((sha256) => this.sign([{ digest: { sha256 } }], WITHDRAWAL_TYPE, { reason }));
    await submit(submissions, this.nodes);
    const results = [];
    for (const [at, id] of ids.entries()) results.push(await this.resultOf(submissions[at], id));
    return results;
  }
}

/** @param {object[]} subjects @param {string} predicateType @param {object} predicate */
export function writeStatement(subjects, predicateType, predicate) {
  const statement = JSON.stringify({ _type: STATEMENT_TYPE, subject: subjects, predicateType, predicate });
  refuseSecrets(statement);
  return statement;
}
