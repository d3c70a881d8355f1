// Ed25519 under the one acceptance rule of the network: ZIP 215, with canonical points only and no
// key of small order.

import { ed25519 } from "@noble/curves/ed25519.js";
import { verifies } from "#crypto";
import { cached } from "./signature-cache.js";

const { Point } = ed25519;
const P = 2n ** 255n - 19n;

/** Whether 32 bytes are the only encoding of their point. */
function isCanonical(bytes) {
  const y = bytes.reduceRight((number, byte) => (number << 8n) | BigInt(byte), 0n) & (2n ** 255n - 1n);
  const isNegative = bytes[31] >> 7 === 1;
  return y < P && !(isNegative && (y === 1n || y === P - 1n));
}

/** Verdicts on keys, by their bytes: whoever checks many receipts meets the same keys again. */
const known = new Map();
const MAX_KNOWN = 1024;

/** Whether 32 bytes are a key: a canonical encoding of a point that is not of small order. */
export function isKey(bytes) {
  const name = bytes.join();
  if (!known.has(name)) {
    if (known.size === MAX_KNOWN) known.clear();
    known.set(name, isCanonical(bytes) && isLargeOrder(bytes));
  }
  return known.get(name);
}

function isLargeOrder(bytes) {
  try {
    return !Point.fromBytes(bytes, true).isSmallOrder();
  } catch {
    return false;
  }
}

/** Whether a signature of 64 bytes holds for a message under a key that [`isKey`]. */
export const holds = cached((signature, message, key) => {
  const hasForm = signature.length === 64 && isCanonical(signature.subarray(0, 32));
  return hasForm && verifies(signature, message, key);
});
