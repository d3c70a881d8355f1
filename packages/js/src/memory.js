// The largest checkpoint that a client has seen. A node can't take it back to an older state of the log, which may lack
// a withdrawal and still be dated within the hour.
//
// Only the present council's word is kept. The keys of an ended epoch could sign a huge tree, and so lock a client out.

import { parseCheckpoint } from "./checkpoint.js";
import { Failure } from "./failure.js";
import { fieldsOf } from "./json.js";
import { parseNote } from "./note.js";
import { atMost } from "./poll.js";
import { unusable } from "./source.js";

/** @import { Anchor } from "./anchor.js" */
/** @import { Checkpoint } from "./checkpoint.js" */
/** @import { Responses } from "./responses.js" */
/** @typedef {{ note: ReturnType<typeof parseNote>, checkpoint: Checkpoint }} Signed */

/** Time that the nodes get if none shows as much as is known. A follower asks its sources every two seconds. */
const CATCHING_UP_MS = 5000;
const PAUSE_MS = 250;

/** @param {string} text @returns {Signed} */
function parseSigned(text) {
  const note = parseNote(text);
  return { note, checkpoint: parseCheckpoint(note.text) };
}

/** @param {Signed | null} signed */
const timeOf = (signed) => Number(signed?.checkpoint.batch?.time ?? 0);

export class Memory {
  /** @param {string} [saved] */
  constructor(saved = "{}") {
    const { checkpoint, loss_accepted: accepted } = fieldsOf(JSON.parse(saved));
    /** @type {Signed | null} */
    this.largest = typeof checkpoint === "string" ? parseSigned(checkpoint) : null;
    /** The time up to which receipts may be of lost entries. @type {number | undefined} */
    this.lossAccepted = typeof accepted === "number" ? accepted : undefined;
  }

  acceptLoss() {
    // This device's clock may be behind the log's.
    this.lossAccepted = Math.max(Date.now(), timeOf(this.largest), this.lossAccepted ?? 0);
    this.largest = null;
  }

  toString() {
    return JSON.stringify({ checkpoint: this.largest?.note.whole ?? null, loss_accepted: this.lossAccepted });
  }
}

/** @param {Anchor} anchor @param {Signed} signed */
function isEndorsed(anchor, { note, checkpoint }) {
  try {
    anchor.ruleFor(checkpoint)(note);
    return true;
  } catch (error) {
    if (error instanceof Failure) return false;
    throw error;
  }
}

/** Whether the present council has signed a checkpoint, with the required witnesses. @param {Anchor} anchor @param {Signed} signed */
const isPresent = (anchor, signed) =>
  signed.checkpoint.size >= anchor.sizeAtLastChange &&
  !anchor.endsBefore(signed.checkpoint) &&
  isEndorsed(anchor, signed);

/** @param {Anchor} anchor @param {Signed} receipt */
const mayBeLost = ({ memory }, receipt) => timeOf(receipt) <= (memory?.lossAccepted ?? -1);

/** Keeps a node's checkpoint if it is the largest so far. @param {Anchor} anchor @param {string} note */
export function remember(anchor, note) {
  const { memory } = anchor;
  if (!memory || memory.largest?.note.whole === note) return;
  const signed = parseSigned(note);
  const kept = memory.largest;
  if (anchor.remembersLaterEpoch()) return;
  // A later change of the council contradicts a checkpoint that its predecessor has signed beyond it.
  if (kept && kept.checkpoint.size >= signed.checkpoint.size && isEndorsed(anchor.requiring(null), kept)) return;
  if (isPresent(anchor, signed)) memory.largest = signed;
}

/** Keeps a receipt's checkpoint if it is the largest so far. @param {Anchor} anchor @param {Signed} receipt */
export function rememberReceipt(anchor, receipt) {
  if (!mayBeLost(anchor, receipt)) remember(anchor, receipt.note.whole);
}

/** Returns the size that the log must have at least. @param {Anchor} anchor */
function rememberedSize(anchor) {
  const kept = anchor.memory?.largest;
  const counts = kept && (isPresent(anchor, kept) || (!anchor.required && anchor.remembersLaterEpoch()));
  return counts ? kept.checkpoint.size : 0n;
}

/** The size that a log must show during one call. The call's own entries don't raise it, since they withdraw nothing. */
export class Floor {
  /**
   * @param {Anchor} anchor
   * @param {Signed[]} receipts The checkpoints of a writer's receipts, unchecked.
   * @param {Responses} [responses] Those that a writer has kept.
   */
  constructor(anchor, receipts, responses) {
    this.responses = responses;
    this.size = rememberedSize(anchor);
    for (const receipt of receipts) {
      if (receipt.checkpoint.size <= this.size || mayBeLost(anchor, receipt) || !isPresent(anchor, receipt)) continue;
      this.size = receipt.checkpoint.size;
      rememberReceipt(anchor, receipt);
    }
    /** All nodes share one wait. @type {number | undefined} */
    this.deadline = undefined;
  }

  /** Pauses before another look at a log that is too short, or throws if the time is used up. @param {bigint} shown */
  async pause(shown) {
    this.deadline ??= performance.now() + CATCHING_UP_MS;
    if (performance.now() >= this.deadline) throw this.failure(shown);
    await atMost(PAUSE_MS);
    this.responses?.forget();
  }

  /** @param {bigint} shown */
  failure(shown) {
    const problem = `the log is stale: it shows size ${shown}, but an earlier checkpoint or receipt proves ${this.size}`;
    const step = "If its operator confirms that a restore has lost entries, call acceptLoss() on the anchor's Memory";
    return unusable(`${problem}; try again, or ask another node. ${step}`);
  }
}
