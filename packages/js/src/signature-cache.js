// The results of recent signature checks. The receipts and proofs about one file share a few checkpoints.

import { hash, hex } from "./bytes.js";
import { Recent } from "./recent.js";

/** Maximum number of results that are kept for one algorithm. The least recently used goes first. */
export const MAX_RESULTS = 4096;

/** @typedef {(signature: Uint8Array, message: Uint8Array, key: Uint8Array) => boolean} Check */

/**
 * Returns a check that verifies each distinct signature once. It keeps only digests, and so no message.
 * @param {Check} check
 * @returns {Check}
 */
export function cached(check) {
  /** @type {Recent<boolean>} */
  const results = new Recent(MAX_RESULTS);
  // Each part is hashed alone, so that no byte can move from one to the next.
  return (signature, message, key) =>
    results.get(hex(hash(hash(signature), hash(message), hash(key))), () => check(signature, message, key));
}
