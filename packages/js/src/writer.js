// Signing a statement and having it logged. The receipt is checked against the caller's anchor.

import { toBytes, utf8 } from "./bytes.js";
import { Desk } from "./desk.js";
import { checkLeadsToPresent } from "./ended-epoch.js";
import { Failure } from "./failure.js";
import { receiptIn } from "./lookup.js";
import { readReceipt } from "./receipt.js";
import { refuseSecrets } from "./secrets.js";
import { submitAndPay } from "./stamp.js";
import { leafHash, parseAttestation, STATEMENT_TYPE, signedMessage, writeEnvelope } from "./statement.js";
import { verify } from "./verify.js";
import { WITHDRAWAL_TYPE } from "./withdrawal.js";

/** @import * as api from "./index.js" */
/** @import { WriterNodes } from "./writer-nodes.js" */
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

  /**
   * Signs a statement, has it logged, and checks the receipt.
   * @param {Subject[]} subjects
   * @param {string} type
   * @param {object} predicate
   * @param {string} sha256 The subject that the verdict is about.
   */
  async log(subjects, type, predicate, sha256 = subjects[0].digest.sha256) {
    const { vkey } = this.key;
    const payload = this.payloadOf(subjects, type, predicate);
    const unsigned = { payloadType: PAYLOAD_TYPE, payload };
    const envelope = writeEnvelope(vkey, { ...unsigned, signature: this.key.sign(signedMessage(unsigned)) });
    // A statement that the log would refuse is not sent.
    const leaf = leafHash(parseAttestation(utf8(envelope)));

    const { nodes } = this;
    return nodes.ask(async (lookup) => {
      const receipt = receiptIn(await submitAndPay(lookup.source, envelope, leaf), utf8(envelope));
      const check = () => verify({ sha256 }, receipt, nodes.trust.anchor(), { attestors: [vkey] });
      let verdict = await check();
      if (verdict.failed === "epoch") {
        await nodes.checkLog(lookup.source);
        verdict = await check();
      }
      if (verdict.failed) throw new Failure(verdict.failed, `the node's receipt can't be accepted: ${verdict.reason}`);
      await checkLeadsToPresent(lookup, receipt);
      return { receipt, verdict };
    });
  }

  /** @param {Subject[]} subjects @param {string} type @param {object} predicate */
  payloadOf(subjects, type, predicate) {
    return utf8(writeStatement(subjects, type, { attestor: this.key.vkey, ...predicate }));
  }

  desk() {
    return new Desk(this.key.vkey, this.nodes);
  }

  /** @param {string} sha256 the statement's withdrawal subject @param {string} reason */
  withdraw(sha256, reason) {
    return this.log([{ digest: { sha256 } }], WITHDRAWAL_TYPE, { reason });
  }
}

/** @param {object[]} subjects @param {string} predicateType @param {object} predicate */
export function writeStatement(subjects, predicateType, predicate) {
  const statement = JSON.stringify({ _type: STATEMENT_TYPE, subject: subjects, predicateType, predicate });
  refuseSecrets(statement);
  return statement;
}
