// SHA-256 and Ed25519 in a browser, whose own are asynchronous, and missing on old phones and over plain HTTP.

import { ed25519 } from "@noble/curves/ed25519.js";
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";

/** Allocating a buffer takes longer than hashing a tree's node, so short inputs share this one. */
const scratch = new Uint8Array(4096);

/** Returns parts in one piece, which the next call may overwrite. @param {(Uint8Array | number[])[]} parts */
export function inScratch(parts) {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const whole = length <= scratch.length ? scratch.subarray(0, length) : new Uint8Array(length);
  let end = 0;
  for (const part of parts) {
    whole.set(part, end);
    end += part.length;
  }
  return whole;
}

/** SHA-256 of parts, one behind the other. @param {(Uint8Array | number[])[]} parts @returns {Uint8Array} */
export const hash = (...parts) => sha256(inScratch(parts));

/** @type {() => { update(piece: Uint8Array): unknown, digest(): Uint8Array }} */
export const createSha256 = () => sha256.create();

/** @type {(secret: Uint8Array) => (message: Uint8Array) => Uint8Array} */
export const signerFor = (secret) => (message) => ed25519.sign(message, secret);

/**
 * Verifies a signature of 64 bytes by ZIP 215.
 * @type {(signature: Uint8Array, message: Uint8Array, key: Uint8Array) => boolean}
 */
export const verifies = (signature, message, key) => ed25519.verify(signature, message, key, { zip215: true });

/** @type {(secret: Uint8Array, message: Uint8Array) => Uint8Array} */
export const hmacSha256 = (secret, message) => hmac(sha256, secret, message);
