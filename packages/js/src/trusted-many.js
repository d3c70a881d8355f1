// One yes or no for many files or events, in batches.

import { readAnchor } from "./anchor.js";
import { bytesIn, inBatches, MAX_FAILED_ITEMS, refuseSingle } from "./batches.js";
import { Pins } from "./identity.js";
import { Nodes, trustIn } from "./nodes.js";
import { refuseUnknown } from "./options.js";
import { NotTrusted, questionAbout, vouchingStatement } from "./trusted.js";
import { takingTurns } from "./turns.js";
import { askAbout, wantsOfVerdict } from "./verify.js";

/** @import * as api from "./index.js" */
/** @import { Evidence } from "./inquiry.js" */
/** @typedef {{ evidence: Evidence, options: api.VerifyOptions }} Checked A file whose receipts are checked. */

/** @implements {api.NotAllTrusted} */
export class NotAllTrusted extends Error {
  /** @param {number} trusted @param {api.UntrustedFile[]} untrusted @param {boolean} isStopped */
  constructor(trusted, untrusted, isStopped) {
    const [{ position, error }] = untrusted;
    const counts = `${untrusted.length} of ${trusted + untrusted.length} files are not trusted`;
    const first = `the first, at position ${position}: ${Object(error).message ?? error}`;
    super(`${counts}${isStopped ? ", and the call has stopped" : ""}; ${first}`);
    this.name = "NotAllTrusted";
    this.trusted = trusted;
    this.untrusted = untrusted;
    this.isStopped = isStopped;
    // An error is often printed, and the files may be confidential.
    Object.defineProperty(this, "untrusted", { enumerable: false });
  }
}

/** @type {typeof api.trustedMany} */
export async function trustedMany(files, anchor, { each, ...options } = {}) {
  refuseUnknown("trustedMany", options);
  refuseSingle(files);
  // A malformed pin is the caller's mistake, and not a file's.
  new Pins(options);
  const { node, signal, now } = options;
  const trust = trustIn(readAnchor(anchor, options));
  const takeTurn = takingTurns(signal);
  /** @type {Nodes | null} */
  let nodes = null;
  let trusted = 0;
  /** @type {api.UntrustedFile[]} */
  const untrusted = [];

  /** Reads each file as it comes, since the input may close it before it yields the next. */
  async function* checked() {
    for await (const pair of files) {
      if (!Array.isArray(pair) || pair.length !== 2) {
        throw new TypeError("each item is a pair of a file and its evidence, which is [] to ask only the log");
      }
      // Each batch chooses among the nodes again, and learns of changes of the council.
      if (node !== undefined) nodes ??= new Nodes(node, trust, { signal, now });
      const known = (await nodes?.open()) ?? trust.anchor();
      const [file, evidence] = pair;
      /** @type {{ file: typeof file, one?: Checked, error?: unknown }} */
      const job = { file };
      try {
        const question = await questionAbout(file, evidence, options);
        job.one = { evidence: await question.gather(known), options: question.options };
      } catch (error) {
        job.error = error;
      }
      await takeTurn();
      yield job;
    }
  }

  for await (const batch of inBatches(checked(), ({ file, one }) => bytesIn(file) + bytesOf(one))) {
    const asked = /** @type {Nodes | null} */ (nodes);
    await asked?.prefetch(batch.flatMap(({ one }) => (one ? wantsOfVerdict(one.evidence) : [])));
    for (const { file, one, error: unread } of batch) {
      await takeTurn();
      const { statement, error } = one ? await judged(one, asked) : { statement: undefined, error: unread };
      if (statement) {
        trusted += 1;
        await each?.(file, statement);
        continue;
      }
      untrusted.push({ file, position: trusted + untrusted.length, error });
      const isDown = error instanceof NotTrusted && error.outcome === "unchecked" && asked?.isDown;
      if (isDown || untrusted.length === MAX_FAILED_ITEMS) throw new NotAllTrusted(trusted, untrusted, true);
    }
    nodes = null;
  }
  if (untrusted.length > 0) throw new NotAllTrusted(trusted, untrusted, false);
  return trusted;
}

/** @param {Checked} [one] */
const bytesOf = (one) =>
  (one?.evidence.claims ?? []).reduce((sum, { receipt, parts = [] }) => sum + bytesIn(receipt) + 64 * parts.length, 0);

/** @param {Checked} one @param {Nodes | null} nodes */
async function judged({ evidence, options }, nodes) {
  try {
    return { statement: vouchingStatement(await askAbout(evidence, nodes, options)) };
  } catch (error) {
    if (error instanceof NotTrusted) return { error };
    throw error;
  }
}
