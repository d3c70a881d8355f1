// Checkpoints (C2SP tlog-checkpoint): a log's name, size and root, and what a council adds to them.

import { parseDecimal, parseHash, utf8 } from "./bytes.js";
import { Failure, Unreadable } from "./failure.js";
import { Recent } from "./recent.js";

const MAX_EXTENSION_BYTES = 16 * 1024;
const BATCH = "jurat.batch ";
const REGISTRY = "jurat.registry ";
/** Number of checkpoints that stay parsed. The receipts and proofs of one call share a few. */
export const RECENT_CHECKPOINTS = 16;

/** @type {Recent<Checkpoint>} */
const recent = new Recent(RECENT_CHECKPOINTS);

const malformed = (reason) => new Unreadable("receipt", reason);

/**
 * @typedef {{ epoch: bigint, sequence: bigint, time: bigint }} Batch
 * @typedef {{ origin: string, size: bigint, root: Uint8Array, extensions: string[], batch: Batch | null }} Checkpoint
 */

/** The checkpoint that a note's text is. @returns {Checkpoint} */
export const parseCheckpoint = (text, needsEpoch = false) => recent.get(text, () => parse(text, needsEpoch));

function parse(text, needsEpoch) {
  const [origin, size, root, ...extensions] = text.split("\n");
  if (extensions.pop() !== "") throw malformed("a checkpoint has at least three lines: origin, size and root");
  if (origin === "" || utf8(origin).length > 255 || /\p{Cc}/u.test(origin)) {
    throw malformed("the checkpoint's origin is not the name of a log");
  }
  const checkpoint = { origin, size: parseDecimal(size), root: parseHash(root) };
  if (checkpoint.size === null || checkpoint.size >> 63n !== 0n) {
    throw malformed("the checkpoint's size is not a number of entries");
  }
  if (!checkpoint.root) throw malformed("the checkpoint's root is not 32 bytes in base64");
  if (extensions.includes("")) throw malformed("an extension line can't be empty");
  if (utf8(extensions.map((line) => `${line}\n`).join("")).length > MAX_EXTENSION_BYTES) {
    throw malformed("the checkpoint's extension lines are too long");
  }
  // With a history, the program reads the batch stamp as part of the check of the epoch.
  const refuse = needsEpoch ? (reason) => new Failure("epoch", reason) : malformed;
  return { ...checkpoint, extensions, batch: parseBatch(extensions, refuse) };
}

/** The batch that made the checkpoint, or `null` if the log is not a council's. */
function parseBatch(extensions, refuse) {
  const ours = extensions.filter((line) => line.startsWith(BATCH) || line.startsWith(REGISTRY));
  if (ours.length === 0) return null;
  const [batch, registry] = extensions;
  if (ours.length !== 2 || !batch.startsWith(BATCH) || !registry.startsWith(REGISTRY)) {
    throw refuse("the extension lines jurat.batch and jurat.registry come first, once each and in this order");
  }
  const numbers = batch.slice(BATCH.length).split(" ").map(parseDecimal);
  if (numbers.length !== 3 || numbers.includes(null)) {
    throw refuse("jurat.batch is followed by epoch, sequence and time in milliseconds");
  }
  if (!parseHash(registry.slice(REGISTRY.length))) throw refuse("jurat.registry is followed by 32 bytes in base64");
  const [epoch, sequence, time] = numbers;
  return { epoch, sequence, time };
}
