// The checkpoints that a client has seen. A node can't take it to an older state of the log, or to another history. Either
// may lack a withdrawal and still be dated within the hour.
//
// A checkpoint stays until a log is proven to extend it. A larger receipt proves no such thing, so there may be several.
//
// Only the present council's word is added. The keys of an ended epoch could sign a huge tree, and so lock a client out.

import { parseCheckpoint } from "./checkpoint.js";
import { Failure, reportOf } from "./failure.js";
import { fieldsOf, itemsOf } from "./json.js";
import { parseNote } from "./note.js";
import { isStale } from "./outcome.js";
import { atMost } from "./poll.js";
import { unusable } from "./source.js";

/** @import { Anchor } from "./anchor.js" */
/** @import { Checkpoint } from "./checkpoint.js" */
/** @import { Responses } from "./responses.js" */
/** @import { Tiles } from "./tiles.js" */
/** @typedef {{ note: ReturnType<typeof parseNote>, checkpoint: Checkpoint }} Signed */

/** Time that the nodes get if none shows as much as is known. A follower asks its sources every two seconds. */
const CATCHING_UP_MS = 5000;
const PAUSE_MS = 250;
const MAX_CHECKPOINTS = 16;

/** @param {string} text @returns {Signed} */
function parseSigned(text) {
  const note = parseNote(text);
  return { note, checkpoint: parseCheckpoint(note.text) };
}

/** @param {Signed} signed */
const timeOf = (signed) => Number(signed.checkpoint.batch?.time ?? 0);

/** @param {Signed} signed */
const epochOf = (signed) => signed.checkpoint.batch?.epoch ?? 0n;

export class Memory {
  /** @param {string} [saved] */
  constructor(saved = "{}") {
    const { checkpoint, earlier, loss_accepted: accepted } = fieldsOf(JSON.parse(saved));
    /** The largest comes last. @type {Signed[]} */
    this.seen = [...itemsOf(earlier), checkpoint].filter((text) => typeof text === "string").map(parseSigned);
    /** The time up to which receipts may be of lost entries. @type {number | undefined} */
    this.lossAccepted = typeof accepted === "number" ? accepted : undefined;
  }

  /** @returns {Signed | undefined} */
  get largest() {
    return this.seen[this.seen.length - 1];
  }

  acceptLoss() {
    // This device's clock may be behind the log's.
    this.lossAccepted = Math.max(Date.now(), ...this.seen.map(timeOf), this.lossAccepted ?? 0);
    this.seen = [];
  }

  toString() {
    const notes = this.seen.map(({ note }) => note.whole);
    const checkpoint = notes.pop() ?? null;
    return JSON.stringify({ checkpoint, earlier: notes.length ? notes : undefined, loss_accepted: this.lossAccepted });
  }
}

/** @param {Signed[]} seen @param {Signed} signed */
function including(seen, signed) {
  // A later epoch outranks any size.
  const all = [...seen, signed].sort(
    (one, other) => Number(epochOf(one) - epochOf(other)) || Number(one.checkpoint.size - other.checkpoint.size),
  );
  // The first are the last that a node has shown and the client's own next receipt. The last cover the most entries.
  if (all.length > MAX_CHECKPOINTS) all.splice(MAX_CHECKPOINTS / 2, 1);
  return all;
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

/** A later change of the council contradicts a checkpoint that its predecessor has signed beyond it. @param {Anchor} anchor @param {Signed} signed */
const isByCouncil = (anchor, signed) => isEndorsed(anchor.requiring(null), signed);

/** Adds a checkpoint if it is the largest so far. @param {Anchor} anchor @param {Signed} signed */
function remember(anchor, signed) {
  const { memory } = anchor;
  if (!memory || memory.largest?.note.whole === signed.note.whole || anchor.remembersLaterEpoch()) return;
  let place = memory.seen.length - 1;
  while (place >= 0 && !isByCouncil(anchor, memory.seen[place])) place -= 1;
  if (place >= 0 && memory.seen[place].checkpoint.size >= signed.checkpoint.size) return;
  if (isPresent(anchor, signed)) memory.seen = including(memory.seen.slice(0, place + 1), signed);
}

/** Adds a receipt's checkpoint if it is the largest so far. @param {Anchor} anchor @param {Signed} receipt */
export function rememberReceipt(anchor, receipt) {
  if (!mayBeLost(anchor, receipt)) remember(anchor, receipt);
}

/**
 * Returns a reason unless a log extends each remembered checkpoint up to its size. Its own then takes their place.
 * @param {Anchor} anchor
 * @param {{ note: string, proof: string | null, proven: { as_of: string | null } }} head
 * @param {Tiles} tiles
 */
export async function compareWithMemory(anchor, { note, proof, proven }, tiles) {
  const { memory } = anchor;
  if (!memory || (memory.seen.length === 1 && memory.seen[0].note.whole === note)) return null;
  const shown = parseSigned(note);
  // Such a log is stale in any case.
  if (anchor.remembersLaterEpoch()) return null;

  const { origin, size } = shown.checkpoint;
  const covered = memory.seen.filter(({ checkpoint }) => checkpoint.size <= size && checkpoint.origin === origin);
  for (const kept of covered) {
    const known = `an earlier checkpoint or receipt of size ${kept.checkpoint.size}`;
    try {
      if ((await tiles.beginsWith(kept.checkpoint)) || !isByCouncil(anchor, kept)) continue;
      return staleMessage(`it has forked, and doesn't extend ${known}`);
    } catch (error) {
      const { reason } = reportOf(error);
      if (!isByCouncil(anchor, kept)) continue;
      rememberReceipt(anchor, shown);
      return staleMessage(`it can't prove that it extends ${known} (${reason})`);
    }
  }

  // The comparison comes first, or a node could evade it by hiding a change of the council.
  if (!isPresent(anchor, shown)) return null;
  // An idle log's last batch is older than the accepted loss too, but only an old copy has lost entries.
  const isLive = proof !== null && !(proven.as_of && isStale(proven.as_of, Date.now()));
  const isDatedSince = Date.parse(proven.as_of ?? "") > (memory.lossAccepted ?? 0);
  if (mayBeLost(anchor, shown) && !isDatedSince && !isLive) return null;
  // Another call may have added a checkpoint or accepted a loss meanwhile.
  const others = memory.seen.filter((kept) => !covered.includes(kept));
  if (others.length < memory.seen.length) memory.seen = including(others, shown);
  else remember(anchor, shown);
  return null;
}

/** @param {string} problem */
function staleMessage(problem) {
  const step = "If its operator confirms that a restore has lost entries, call acceptLoss() on the anchor's Memory";
  return `the log is stale: ${problem}; try again, or ask another node. ${step}`;
}

/** Returns the size that the log must have at least. @param {Anchor} anchor */
function rememberedSize(anchor) {
  /** @param {Signed} kept */
  const counts = (kept) => isPresent(anchor, kept) || (!anchor.required && anchor.endsBefore(kept.checkpoint));
  return [...(anchor.memory?.seen ?? [])].reverse().find(counts)?.checkpoint.size ?? 0n;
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
    return unusable(staleMessage(`it shows size ${shown}, but an earlier checkpoint or receipt proves ${this.size}`));
  }
}
