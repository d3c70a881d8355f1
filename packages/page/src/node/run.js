// A run over the chosen files: which of them share a batch, and when a failure ends the run.

import { MAX_DIGESTS } from "../../../js/src/evidence.js";
import { isOutage } from "../../../js/src/failure.js";
import { logBatch } from "./batch.js";
import { whyFailed } from "./failure.js";
import { ruleOnBatch } from "./rulings.js";

/** @import { Key, Standing } from "jurat" */
/** @import { Neighbour } from "../../../js/src/beside.js" */
/** @import { Result } from "../headline.js" */
/** @import { Hashed, Photo, Publicity } from "./photos.js" */
/** @import { Screenshot } from "./screenshot.js" */
/** @typedef {Hashed & { neighbours?: Neighbour[], photo?: Photo, screenshot?: Screenshot | null }} Ready A file that is ready to be attested. */
/**
 * @typedef {object} Run What all files have in common.
 * @property {Key} key
 * @property {Standing} [standing]
 * @property {string} [caption]
 * @property {string} [finding]
 * @property {Publicity} publicity
 * @property {boolean} isRoutine
 * @property {boolean} vouchAgain
 * @property {AbortSignal} signal
 */
/**
 * @typedef {object} Outcome
 * @property {string} [receipt]
 * @property {Result["ruling"]} [ruling]
 * @property {Result["instead"]} [instead]
 * @property {string[]} [notes] What the file's writer should know.
 * @property {string} [cause] The failure that has left the file without a receipt. A skipped file has none.
 */

/** One request has the pasts of this many files, beside the record of the key. */
const MAX_BATCH_FILES = MAX_DIGESTS - 1;
/** Batches start with one file, so that a refusal or an early stop meets few statements. */
const GROWTH = 8;
/** A node that refuses this many files in a row won't take the rest either. */
const MAX_FAILURES_IN_A_ROW = 3;

const STOPPED = "You stopped this. It is safe to try again: nothing is logged twice.";

/**
 * Returns the outcome of each file, in their order.
 * @param {Ready[]} files
 * @param {Run} run
 * @param {(done: number) => Promise<void>} step Called before each file.
 * @returns {Promise<[Ready, Outcome][]>}
 */
export async function attestEach(files, run, step) {
  const { signal, standing } = run;
  /** @type {Map<Ready, Outcome>} */
  const outcomes = new Map();
  // The next file is the last, so that taking it doesn't move the others.
  const left = [...files].reverse();
  let size = 1;
  let failures = 0;
  let cause = "";
  while (left.length > 0 && failures < MAX_FAILURES_IN_A_ROW) {
    const batch = await logBatch(left.slice(-size).reverse(), run, (at) => step(outcomes.size + at));
    left.length -= batch.length;
    for (const [file, outcome] of await ruleOnBatch(batch, run)) outcomes.set(file, outcome);

    const failed = batch.filter(({ file }) => !outcomes.has(file));
    const next = batch.length < size ? batch.length : Math.min(GROWTH * size, MAX_BATCH_FILES);
    size = failed.length > 0 ? 1 : next;
    const outage = failed.find(({ error }) => isOutage(error));
    if (failed.length === 0) failures = 0;
    else if (signal.aborted || outage) {
      cause = signal.aborted ? STOPPED : whyFailed(outage?.error, standing);
      // Each further file would wait as long.
      break;
    } else if (batch.length > 1) {
      // The node may have refused the batch for its size, or for another file in it.
      left.push(...failed.map(({ file }) => file).reverse());
    } else {
      cause = whyFailed(failed[0].error, standing);
      outcomes.set(failed[0].file, withoutReceipt(cause));
      failures += 1;
    }
  }
  return files.map((file) => [file, outcomes.get(file) ?? withoutReceipt(cause)]);
}

/** @param {string} cause @returns {Outcome} */
const withoutReceipt = (cause) => ({ cause, instead: { tone: "unchecked", title: "No receipt", advice: cause } });
