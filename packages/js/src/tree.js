// The Merkle tree of RFC 6962, checked as in RFC 9162, section 2.1.3.2.

import { equal, hash } from "./bytes.js";

export const node = (left, right) => hash([1], left, right);

/** Whether the hashes lead from a leaf to the root of a tree of this size. */
export function isIncluded({ leaf, index, size, root, hashes }) {
  if (index >= size) return false;
  let [position, last, reached] = [index, size - 1n, leaf];
  for (const sibling of hashes) {
    if (last === 0n) return false;
    if (position % 2n === 1n || position === last) {
      reached = node(sibling, reached);
      // A node at the cut-off edge has no sibling until it is a right child.
      while (position % 2n === 0n) [position, last] = [position >> 1n, last >> 1n];
    } else {
      reached = node(reached, sibling);
    }
    [position, last] = [position >> 1n, last >> 1n];
  }
  return last === 0n && equal(reached, root);
}
