// The newest checkpoint that the page has verified. The node can move it forward, but never back or aside.

import { fromUtf8, parseHexHash } from "../../../js/src/bytes.js";
import { parseCheckpoint } from "../../../js/src/checkpoint.js";
import { Failure } from "../../../js/src/failure.js";
import { itemsOf } from "../../../js/src/json.js";
import { parseNote } from "../../../js/src/note.js";
import { unusable } from "../../../js/src/source.js";
import { anchor, council, noteProvenSize, refreshHistory } from "../trust.js";
import { isPrefix } from "./consistency.js";

/** @import { Checkpoint } from "../../../js/src/checkpoint.js" */
/** @import { Source } from "../../../js/src/source.js" */
/** @typedef {ReturnType<typeof verifyNote>} Head */

/** A cache in front of a node may serve a checkpoint for a second. */
const CACHED_MS = 1500;

/** A response that can't be true. An honest node may fail to respond, but never gives one of these. */
export class Contradiction extends Failure {
  /** @param {string} reason */
  constructor(reason) {
    super("inclusion", reason);
  }
}

/** Runs a check of a response that has arrived, so any failure is the node's. @template T @param {string} what @param {() => T} check */
export function mustHold(what, check) {
  try {
    return check();
  } catch (error) {
    throw error instanceof Failure ? new Contradiction(`${what} doesn't verify: ${error.message}`) : error;
  }
}

/** Reads a list of hashes in hex. A malformed one makes its proof fail. @param {unknown} list */
export const hashesIn = (list) => itemsOf(list).map((text) => parseHexHash(text) ?? new Uint8Array());

/** Verifies the signatures of a checkpoint. @param {string} note */
export function verifyNote(note) {
  const signed = parseNote(note);
  const checkpoint = parseCheckpoint(signed.text);
  const { fields, asOf, noLaterThan } = anchor().ruleFor(checkpoint)(signed);
  return {
    checkpoint,
    note,
    signed,
    asOf,
    noLaterThan,
    cosigners: fields.cosigners,
    batchTime: Date.parse(fields.batch_time ?? ""),
  };
}

/** Gets a checkpoint, and the council's history if the checkpoint needs a newer one. @param {Source} source @param {string} path */
export async function fetchCheckpoint(source, path) {
  const file = await source.file(path);
  if (!file) throw unusable("the node serves no checkpoint");
  const note = fromUtf8(file) ?? "";

  const { batch } = mustHold("its checkpoint", () => parseCheckpoint(parseNote(note).text));
  const isAhead = () => (batch?.epoch ?? 0n) > (anchor().epoch ?? Infinity);
  if (isAhead()) await refreshHistory(source);
  if (isAhead()) throw unusable("the node gives no history of the council up to its checkpoint");
  return mustHold("its checkpoint", () => verifyNote(note));
}

/** Proves that two checkpoints belong to one history. @param {Source} source @param {Checkpoint} one @param {Checkpoint} other */
export async function proveSameLog(source, one, other) {
  const [older, newer] = one.size <= other.size ? [one, other] : [other, one];
  if (older.size === 0n) return;
  const path = `consistency-proof?old_size=${older.size}&size=${newer.size}`;
  const hashes = older.size < newer.size ? hashesIn((await source.json(path)).proof) : [];
  if (!isPrefix(older, newer, hashes)) {
    throw new Contradiction(`its log of ${newer.size} entries doesn't extend its log of ${older.size}`);
  }
}

/**
 * Gets the node's newest cosigned checkpoint, and holds the page to it from then on.
 * @param {Source} source
 * @param {number} reported The number of cosigned entries that the node has already reported.
 */
export async function advance(source, reported) {
  const known = council.checkpoint;
  const least = Math.max(reported, Number(known?.size ?? 0n));
  const { provenSize } = council;
  let head = await fetchCheckpoint(source, "checkpoint?certified");
  if (head.checkpoint.size < least || head.checkpoint.size < provenSize) {
    await new Promise((wake) => setTimeout(wake, CACHED_MS));
    head = await fetchCheckpoint(source, "checkpoint?certified");
  }

  const { checkpoint } = head;
  if (checkpoint.size < least) {
    throw new Contradiction(`it went back from ${least} cosigned entries to a checkpoint of ${checkpoint.size}`);
  }
  // A follower can pass on a receipt before it has copied the entry, so this is no contradiction.
  if (checkpoint.size < provenSize) {
    throw unusable(`the node has ${checkpoint.size} entries, but this page has seen a proof of ${provenSize}`);
  }
  if (known) await proveSameLog(source, known, checkpoint);
  if (checkpoint.size > (council.checkpoint?.size ?? 0n)) council.checkpoint = checkpoint;
  noteProvenSize(checkpoint.size);
  return head;
}
