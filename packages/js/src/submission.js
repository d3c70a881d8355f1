// Sending signed statements to a log, one or many at once, and checking their receipts.

import { inBatches } from "./batches.js";
import { equal, fromUtf8, utf8 } from "./bytes.js";
import { parseCheckpoint } from "./checkpoint.js";
import { checkInclusion } from "./claim.js";
import { checkLeadsToPresent } from "./ended-epoch.js";
import { Failure, refusalIn } from "./failure.js";
import { fieldsOf, parseJson, textOf } from "./json.js";
import { readReceipt } from "./receipt.js";
import { BUSY, bodyOf, failureFor, isRefusal, Refusal, unusable, WITHHELD } from "./source.js";
import { postAndPay } from "./stamp.js";
import { takingTurns } from "./turns.js";

/** @import { Lookup } from "./lookup.js" */
/** @import { WriterNodes } from "./writer-nodes.js" */
/** @typedef {{ receipt: string, index: number, no_later_than: string | null }} Confirmation A receipt that holds. */
/**
 * @typedef {object} Submission A signed statement, and what has become of it.
 * @property {string} envelope
 * @property {Uint8Array} leaf
 * @property {Confirmation} [confirmation]
 * @property {Failure} [failure]
 * @property {number} unsettled The number of requests with it that have not ended in a refusal.
 */

/** With these statuses a node objects to the entry itself. */
const REFUSED = [400, 403, 409, 413, 422];
/** With these, a smaller request may pass: it needs less proof of work, or fits a proxy's limit. */
const TOO_LARGE = [402, 413];
/** The room that a receipt needs in a response for its proof, and for each member's signatures. */
const PROOF_BYTES = 3072;
const MEMBER_BYTES = 1024;

/** @param {Submission} submission */
export function confirmationOf({ confirmation, failure }) {
  if (!confirmation) throw failure;
  return confirmation;
}

/** Whether other entries may well be logged, unlike after an outage, a used-up quota or a false receipt. @param {Failure} failure */
export const isAboutEntry = (failure) => failure instanceof Refusal || failure.refusal?.status === WITHHELD;

/**
 * Gives each a confirmation or a failure. The next node gets only those that are left.
 * @param {Submission[]} submissions
 * @param {WriterNodes} nodes
 */
export async function submit(submissions, nodes) {
  if (submissions.length === 0) return;
  try {
    await nodes.ask((lookup) => new Sender(lookup, nodes).sendAll(submissions));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    for (const submission of submissions) submission.failure ??= error;
  }
}

/** The submissions to one node. */
class Sender {
  /** @param {Lookup} lookup @param {WriterNodes} nodes */
  constructor(lookup, nodes) {
    this.lookup = lookup;
    this.nodes = nodes;
    /** The entries' own failures. Those of a whole request are thrown. @type {Map<Submission, Failure>} */
    this.failures = new Map();
  }

  /** @param {Submission[]} submissions */
  async sendAll(submissions) {
    const room = PROOF_BYTES + MEMBER_BYTES * this.lookup.anchor.witnesses.length;
    const left = submissions.filter(({ confirmation }) => !confirmation);
    try {
      for await (const batch of inBatches(left, ({ envelope }) => room + 2 * envelope.length)) await this.send(batch);
    } finally {
      for (const [submission, failure] of this.failures) {
        // A refusal says more than an earlier node's outage.
        if (failure instanceof Refusal || !submission.failure) submission.failure = failure;
      }
    }
    const failures = [...this.failures.values()];
    // After a refusal, only some nodes are asked.
    if (failures.length > 0) throw failures.find((failure) => !(failure instanceof Refusal)) ?? failures[0];
  }

  /** @param {Submission[]} batch @returns {Promise<void>} */
  async send(batch, attempt = 1) {
    const { source } = this.lookup;
    const lost = source.lostWrites;
    // The next node may answer while this request is still open.
    for (const submission of batch) submission.unsettled += 1;
    const answer = await postAndPay(source, batch);
    if (source.lostWrites === lost) for (const submission of batch) submission.unsettled -= 1;

    if (TOO_LARGE.includes(answer.status) && batch.length > 1) {
      await this.send(batch.slice(0, batch.length >> 1));
      return this.send(batch.slice(batch.length >> 1));
    }
    const text = fromUtf8(bodyOf(answer, REFUSED)) ?? "";
    const lines = batch.length === 1 ? [text] : text.split("\n", batch.length);
    for (const submission of batch) submission.unsettled += 1;
    const takeTurn = takingTurns(source.signal);
    for (const [at, submission] of batch.entries()) {
      await takeTurn();
      await this.receive(submission, fieldsOf(parseJson(lines[at])), answer.retryAfter);
    }

    // A line can say that the node is busy, as a whole response can.
    const busy = batch.filter((submission) => BUSY.includes(refusalIn(this.failures.get(submission))?.status ?? 0));
    if (busy.length > 0 && (await source.waitsOut(answer.retryAfter, attempt))) await this.send(busy, attempt + 1);
  }

  /** @param {Submission} submission @param {Record<string, unknown>} line @param {number | null} retryAfter */
  async receive(submission, line, retryAfter) {
    this.failures.delete(submission);
    try {
      const problem = fieldsOf(line.error);
      if (typeof problem.status === "number") throw failureFor(problem.status, retryAfter, problem, REFUSED);
      submission.confirmation = await this.confirm(submission, textOf(line.receipt));
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      this.failures.set(submission, error);
      if (typeof fieldsOf(line.error).status === "number" && isRefusal(error.refusal?.status ?? 0)) {
        submission.unsettled -= 1;
      }
    }
  }

  /** @param {Submission} submission @param {string} text @returns {Promise<Confirmation>} */
  async confirm({ envelope, leaf }, text) {
    const receipt = readReceipt(utf8(text));
    if (!equal(receipt.extra, utf8(envelope))) throw unusable("the node sent another entry's receipt");
    let endorsed;
    try {
      endorsed = this.endorsementOf(receipt, leaf);
    } catch (error) {
      if (!(error instanceof Failure && error.check === "epoch")) throw error;
      await this.nodes.checkLog(this.lookup.source);
      endorsed = this.endorsementOf(receipt, leaf);
    }
    await checkLeadsToPresent(this.lookup, parseCheckpoint(receipt.note.text));
    return { receipt: text, index: Number(receipt.index), no_later_than: endorsed.noLaterThan };
  }

  /** @param {ReturnType<typeof readReceipt>} receipt @param {Uint8Array} leaf */
  endorsementOf(receipt, leaf) {
    const anchor = this.nodes.trust.anchor();
    try {
      return checkInclusion(receipt, parseCheckpoint(receipt.note.text, anchor.epoch !== null), leaf, anchor);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      throw new Failure(error.check, `the node's receipt can't be accepted: ${error.message}`);
    }
  }
}
