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

/**
 * Whether a consistency proof shows that a tree begins with a smaller one, which is not empty: RFC 9162, section 2.1.4.2.
 * @param {{ size: bigint, root: Uint8Array }} old
 * @param {{ size: bigint, root: Uint8Array }} tree
 * @param {Uint8Array[]} proof
 */
export function isPrefix(old, tree, proof) {
  // The proof is one of inclusion for the old tree's last whole subtree, whose left siblings make up the rest of that tree.
  const span = old.size & -old.size;
  const [leaf, ...hashes] = span === old.size ? [old.root, ...proof] : proof;
  const index = old.size / span - 1n;
  const size = (tree.size - 1n) / span + 1n;
  if (!leaf || !isIncluded({ leaf, index, size, root: tree.root, hashes })) return false;

  const left = [];
  for (let [position, last] = [index, size - 1n]; position > 0n; [position, last] = [position >> 1n, last >> 1n]) {
    if (position % 2n === 1n) left.push(hashes.shift());
    else if (position < last) hashes.shift();
  }
  return isIncluded({ leaf, index, size: index + 1n, root: old.root, hashes: left });
}
