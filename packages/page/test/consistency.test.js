// The explorer's check of consistency proofs, against the definitions of RFC 6962, section 2.1.

import assert from "node:assert/strict";
import { test } from "node:test";
import { hash } from "../../js/src/bytes.js";
import { node } from "../../js/src/tree.js";
import { isPrefix } from "../src/explorer/consistency.js";

const split = (leaves) => 2 ** Math.floor(Math.log2(leaves.length - 1));

function rootOf(leaves) {
  if (leaves.length === 1) return leaves[0];
  return node(rootOf(leaves.slice(0, split(leaves))), rootOf(leaves.slice(split(leaves))));
}

function proofOf(old, leaves, isKnown = true) {
  if (old === leaves.length) return isKnown ? [] : [rootOf(leaves)];
  const [left, right] = [leaves.slice(0, split(leaves)), leaves.slice(split(leaves))];
  if (old <= left.length) return [...proofOf(old, left, isKnown), rootOf(right)];
  return [...proofOf(old - left.length, right, false), rootOf(left)];
}

const treeOf = (leaves) => ({ size: BigInt(leaves.length), root: rootOf(leaves) });

test("a proof holds for each pair of sizes, and for no other hash, root or order", () => {
  const other = hash([255]);
  for (let size = 1; size <= 18; size += 1) {
    const leaves = Array.from({ length: size }, (_, at) => hash([at]));
    for (let old = 1; old <= size; old += 1) {
      const [older, newer, proof] = [treeOf(leaves.slice(0, old)), treeOf(leaves), proofOf(old, leaves)];
      assert.ok(isPrefix(older, newer, proof), `${old} to ${size}`);
      assert.ok(!isPrefix({ ...older, root: other }, newer, proof));
      assert.ok(!isPrefix(older, { ...newer, root: other }, proof));
      if (old === size) continue;
      const damaged = proof.map((_, at) => proof.map((one, place) => (place === at ? other : one)));
      for (const hashes of [...damaged, proof.slice(1), [...proof, other], []])
        assert.ok(!isPrefix(older, newer, hashes));
      assert.ok(!isPrefix(newer, older, proof));
    }
  }
});
