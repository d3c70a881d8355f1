// Proofs that a log has only grown.

import { equal } from "../../../js/src/bytes.js";
import { node } from "../../../js/src/tree.js";

/** @import { Checkpoint } from "../../../js/src/checkpoint.js" */

/** Verifies a consistency proof, as in RFC 9162, section 2.1.4.2. @param {Checkpoint} older @param {Checkpoint} newer @param {Uint8Array[]} hashes */
export function isPrefix(older, newer, hashes) {
  if (older.size >= newer.size || older.size === 0n) return older.size === newer.size && equal(older.root, newer.root);

  let [position, last] = [older.size - 1n, newer.size - 1n];
  const isSubtree = (older.size & position) === 0n;
  const [first = new Uint8Array(), ...siblings] = isSubtree ? [older.root, ...hashes] : hashes;
  while (position % 2n === 1n) [position, last] = [position >> 1n, last >> 1n];

  let [oldRoot, newRoot] = [first, first];
  for (const sibling of siblings) {
    if (last === 0n) return false;
    if (position % 2n === 1n || position === last) {
      [oldRoot, newRoot] = [node(sibling, oldRoot), node(sibling, newRoot)];
      while (position > 0n && position % 2n === 0n) [position, last] = [position >> 1n, last >> 1n];
    } else {
      newRoot = node(newRoot, sibling);
    }
    [position, last] = [position >> 1n, last >> 1n];
  }
  return last === 0n && equal(oldRoot, older.root) && equal(newRoot, newer.root);
}
