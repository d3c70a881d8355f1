// Whom a page trusts: the council and the signers that it was built with.

import { readAnchor, requireWitnesses, updateAnchor } from "../../js/src/anchor.js";
import { equal, parseDecimal, parseHash, toBytes } from "../../js/src/bytes.js";
import { parseCheckpoint } from "../../js/src/checkpoint.js";
import { failed } from "../../js/src/claim.js";
import { Failure, Unreadable } from "../../js/src/failure.js";
import { inquire } from "../../js/src/inquiry.js";
import { Lookup } from "../../js/src/lookup.js";
import { readReceipt } from "../../js/src/receipt.js";
import { Responses } from "../../js/src/responses.js";
import { decodeText } from "../../js/src/saved.js";
import { Source } from "../../js/src/source.js";
import { messageOf } from "./dom.js";
import { ReaderError } from "./language.js";
import { embedded, settings } from "./settings.js";

/** @import { Text } from "jurat" */
/** @import { Anchor } from "../../js/src/anchor.js" */
/** @import { Checkpoint } from "../../js/src/checkpoint.js" */
/** @import { Claim } from "../../js/src/claim.js" */
/** @import { Evidence, Options, Ruling } from "../../js/src/inquiry.js" */

/** A page without a history has a policy for each epoch, and the size and root at which all but the last ended. */
const epochs = embedded("meta[name=jurat-policy]").map(({ bytes, dataset }) => ({
  policy: bytes,
  size: parseDecimal(dataset.size ?? ""),
  root: parseHash(dataset.root ?? ""),
}));

/** Such a page takes no other policy: a forger could send one along with the receipt. */
export const hasOwnAnchor = Boolean(settings.history) || epochs.length > 0;

/**
 * `checkpoint` is the newest that the explorer has verified. `provenSize` is the size of the newest checkpoint that any
 * part of the page has had from the log. No later verdict may rest on an older one, which could hide a withdrawal.
 * @type {{ anchor?: Anchor, checkpoint?: Checkpoint, provenSize: bigint, conflict?: string, flaw?: string }}
 */
export const council = { provenSize: 0n };

/** Records the size of a verified checkpoint. @param {bigint | number | null | undefined} size */
export function noteProvenSize(size) {
  if (size && size > council.provenSize) council.provenSize = BigInt(size);
}

/** Records the checkpoints of the log's proofs in a ruling. @param {Ruling | undefined} ruling */
export function noteProofsIn(ruling) {
  noteProvenSize(ruling?.list?.log_size);
  for (const { verdict } of ruling?.claims ?? []) noteProvenSize(verdict.withdrawal?.log_size);
}

/** The present anchor. Throws if there is none. */
export function anchor() {
  if (council.anchor) return council.anchor;
  throw new ReaderError("policy.unreliable");
}

const storageName = () => `jurat-history-${council.anchor?.network}`;

/** Reads the built-in anchor, and the newest history that this browser has seen. */
export function loadAnchor() {
  try {
    if (settings.history && settings.witnesses) council.anchor = requireWitnesses(settings.history, settings.witnesses);
    else if (hasOwnAnchor) council.anchor = readAnchor(settings.history ?? epochs[epochs.length - 1].policy);
    const kept = council.anchor?.network && localStorage.getItem(storageName());
    if (kept) extendHistory(toBytes(kept));
  } catch (error) {
    council.flaw = messageOf(error);
  }
}

/**
 * Joins a history and a policy with outside witnesses, of which the reader has chosen one already.
 * @param {Uint8Array} other
 * @returns {boolean} false if the two don't belong together
 */
export function joinAnchor(other) {
  const known = council.anchor;
  try {
    const joined = known && (known.network ? requireWitnesses(known, other) : requireWitnesses(other, known));
    if (!joined?.required?.fewest) return false;
    council.anchor = joined;
    return true;
  } catch (error) {
    if (error instanceof Failure) return false;
    throw error;
  }
}

/** Adopts a history that continues the known one, and records one that conflicts. @param {Uint8Array} history */
export function extendHistory(history) {
  const known = anchor();
  try {
    council.anchor = updateAnchor(known, history);
    if (council.anchor === known) return;
    localStorage.setItem(storageName(), decodeText(history));
  } catch (error) {
    // A browser that stores nothing throws a `DOMException`; the history then lasts for this visit.
    if (error instanceof Failure && error.check === "history") council.conflict = error.message;
    else if (!(error instanceof DOMException)) throw error;
  }
}

/** Gets the newest history from a log. @param {Source} source */
export async function refreshHistory(source) {
  if (!anchor().network) return;
  try {
    const history = await source.file("api/v1/council");
    if (history) extendHistory(history);
  } catch (error) {
    // The known history still holds, and a verdict that needs a newer one says so.
    if (!(error instanceof Failure)) throw error;
  }
}

/** All questions through one look-up share its checkpoint and its evidence. @param {AbortSignal} [signal] */
export const lookupAtNode = (signal) =>
  new Lookup(new Source(".", signal, new Responses(false)), anchor(), council.provenSize);

/** Asks the node that serves this page about a file. @param {Evidence} evidence @param {Options} options */
export async function inquireAtNode(evidence, options, lookup = lookupAtNode(options.signal)) {
  const ruling = await inquire(evidence, lookup, options);
  noteProofsIn(ruling);
  return ruling;
}

/**
 * Runs a check under the anchor for a receipt.
 * @param {Text} receipt
 * @param {(anchor: Anchor) => Promise<Claim>} check
 * @returns {Promise<Claim>}
 */
export async function underAnchor(receipt, check) {
  const checkpoint = !settings.history && epochs.length > 1 && checkpointOf(receipt);
  if (!checkpoint) return check(anchor());

  const { size, root, batch } = checkpoint;
  const at = epochs.slice(0, -1).filter((epoch) => epoch.size !== null && epoch.size < size).length;
  const { policy, ...end } = epochs[at];
  const claim = await check(readAnchor(policy));
  const { verdict } = claim;
  const claimed = batch ? Number(batch.epoch) : at;

  const isLater = end.size === null && claimed > at;
  const isRefused = isLater
    ? verdict.failed === "quorum" || verdict.failed === "log-signature"
    : claimed !== at || (size === end.size && !equal(root, end.root));
  const reason = `the checkpoint claims epoch ${claimed}, and does not fit the epochs that this page knows`;
  return isRefused ? failed(claim, new (isLater ? Unreadable : Failure)("epoch", reason)) : claim;
}

/** @param {Text} receipt */
function checkpointOf(receipt) {
  try {
    return parseCheckpoint(readReceipt(toBytes(receipt)).note.text);
  } catch {
    return null;
  }
}
