// Attesting many files or events in batches.

import { readAnchor } from "./anchor.js";
import { bytesIn, inBatches, MAX_FAILED_ITEMS, refuseSingle } from "./batches.js";
import { candidateOf } from "./candidate.js";
import { Failure } from "./failure.js";
import { Intent } from "./intent.js";
import { refuseUnknown } from "./options.js";
import { carryOut, planFor, prefetchPasts, warnOfStatus } from "./plan.js";
import { isAboutEntry } from "./submission.js";
import { takingTurns } from "./turns.js";
import { Writer } from "./writer.js";
import { WriterNodes } from "./writer-nodes.js";

/** @import { Anchor } from "./anchor.js" */
/** @import { Candidate } from "./candidate.js" */
/** @import * as api from "./index.js" */
/** @import { Plan } from "./plan.js" */
/** @template T @typedef {{ item: T, candidate?: Candidate, plan?: Plan, error?: unknown }} Job */

export class NotAllLogged extends Failure {
  /** @param {{ logged: number, unlogged: api.UnloggedItem[], stop: Failure | null }} run @param {boolean} isStopped @param {unknown} [cause] */
  constructor({ logged, unlogged, stop }, isStopped, cause) {
    const named = stop ?? unlogged[0].error;
    const counts = `${unlogged.length} of ${logged + unlogged.length} items have no receipt`;
    const reason = `${counts}${isStopped ? ", and the call has stopped" : ""}: ${Object(named).message ?? named}`;
    super(named instanceof Failure ? named.check : "subject", reason);
    this.name = "NotAllLogged";
    this.refusal = named instanceof Failure ? named.refusal : null;
    this.logged = logged;
    this.unlogged = unlogged;
    this.isStopped = isStopped;
    if (cause !== undefined) this.cause = cause;
    // An error is often printed, and the items may be confidential.
    Object.defineProperty(this, "unlogged", { enumerable: false });
  }
}

/** @type {typeof api.attestMany} */
export async function attestMany(items, key, node, anchor, keep, options = {}) {
  refuseUnknown("attestMany", options);
  return attestEach(candidateOf, items, key, node, anchor, keep, options);
}

/**
 * @template T
 * @param {(item: T, intent: Intent) => Promise<Candidate>} read
 * @param {Iterable<T> | AsyncIterable<T>} items
 * @param {api.Key} key
 * @param {api.Nodes} node
 * @param {api.Text | api.Anchor} anchor
 * @param {(logged: api.LoggedItem<T>) => unknown} keep
 * @param {api.AttestManyOptions} options
 */
export async function attestEach(read, items, key, node, anchor, keep, options) {
  refuseSingle(items);
  if (typeof keep !== "function") throw new TypeError("keep is a function that gets each logged item");
  const intent = new Intent(key, { ...options, routine: true });
  const run = new Run(intent, node, readAnchor(anchor, options));

  /** Reads each item as it comes, since the input may close its file before it yields the next. @returns {AsyncGenerator<Job<T>>} */
  async function* jobs() {
    for await (const item of items) {
      yield await read(item, intent).then(
        (candidate) => ({ item, candidate }),
        (error) => ({ item, error }),
      );
      await run.takeTurn();
    }
  }
  /** @param {Job<T>} job */
  const bytesOf = ({ item, candidate }) => bytesIn(item) + bytesIn(candidate?.record ?? candidate?.manifest);

  let isStopped = false;
  try {
    for await (const batch of inBatches(jobs(), bytesOf)) {
      await run.log(batch, keep);
      isStopped = run.stop !== null || run.unlogged.length >= MAX_FAILED_ITEMS;
      if (isStopped) break;
    }
  } catch (error) {
    // The input or `keep` has thrown. That must not hide the items that failed before.
    throw run.unlogged.length > 0 ? new NotAllLogged(run, true, error) : error;
  }
  if (run.unlogged.length > 0) throw new NotAllLogged(run, isStopped);
  return run.logged;
}

class Run {
  /** @param {Intent} intent @param {api.Nodes} urls @param {Anchor} anchor */
  constructor(intent, urls, anchor) {
    this.intent = intent;
    this.urls = urls;
    this.anchor = anchor;
    this.takeTurn = takingTurns(intent.options.signal);
    /** @type {WriterNodes | null} */
    this.nodes = null;
    this.logged = 0;
    /** @type {api.UnloggedItem[]} */
    this.unlogged = [];
    /** A failure that every further item would meet too. @type {Failure | null} */
    this.stop = null;
  }

  /** @template T @param {Job<T>[]} batch @param {(logged: api.LoggedItem<T>) => unknown} keep */
  async log(batch, keep) {
    /** An error that is not the log's, such as the caller's signal, still leaves the caller with every result. @type {unknown} */
    let abort;
    await this.send(batch).catch((error) => {
      if (error instanceof Failure) this.stop = error;
      else abort = error;
    });

    // The failures are noted first, in case `keep` throws.
    const done = [];
    for (const { item, plan, error } of batch) {
      const { confirmation, failure, unsettled = 0 } = plan?.submission ?? {};
      const manifest = plan?.candidate.manifest ? { manifest: plan.candidate.manifest } : {};
      const mayBeLogged = unsettled > 0;
      if (plan && confirmation) {
        const { status, notices, candidate } = plan;
        const record = candidate.record ? { record: candidate.record } : {};
        done.push({ plan, logged: { item, ...confirmation, ...record, ...manifest, status, notices } });
      } else {
        const cause = error ?? failure ?? this.stop ?? abort;
        this.unlogged.push({ item, error: cause, mayBeLogged, ...(mayBeLogged && manifest) });
      }
    }
    for (const { plan, logged } of done) {
      await keep(logged);
      this.logged += 1;
      warnOfStatus(plan);
    }
    if (abort) throw abort;
  }

  /** @template T @param {Job<T>[]} batch */
  async send(batch) {
    const { intent } = this;
    const { signal, vouchAgain, private: isPrivate } = intent.options;
    const candidates = batch.flatMap(({ candidate }) => candidate ?? []);
    if (candidates.length === 0) return;
    const files = candidates.filter(({ record }) => !record);
    // A file may have been withdrawn a moment ago, so all nodes are compared again. Events need no look-up.
    if (files.length > 0 || !this.nodes) {
      this.nodes = new WriterNodes(this.urls, this.nodes?.trust.anchor() ?? this.anchor, signal, files.length > 0);
      if (!vouchAgain) this.nodes.receipts = files.flatMap(({ beside }) => beside.checkpoints ?? []);
    }
    const writer = new Writer(intent.key, this.nodes);

    if (!isPrivate) await prefetchPasts(files, writer);
    for (const job of batch) {
      await this.takeTurn();
      try {
        if (job.candidate) job.plan = await planFor(job.candidate, intent, writer);
      } catch (error) {
        if (!(error instanceof Failure) || writer.nodes.isDown) throw error;
        job.error = error;
      }
    }

    const plans = batch.flatMap(({ plan }) => plan ?? []);
    await carryOut(plans, intent, writer);
    const failures = plans.flatMap(({ submission: { confirmation, failure } }) => (!confirmation && failure) || []);
    this.stop = failures.find((failure) => !isAboutEntry(failure)) ?? null;
  }
}
