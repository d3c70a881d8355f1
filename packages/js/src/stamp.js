// The hashcash that a node asks of strangers once half of their daily allowance is used.

import { blake2b, blake2s } from "@noble/hashes/blake2.js";
import { md5 } from "@noble/hashes/legacy.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { sha3_256, sha3_512, shake128, shake256 } from "@noble/hashes/sha3.js";
import { concat, hash, readU64, u64, utf8 } from "./bytes.js";
import { objectIn } from "./source.js";
import { nextTurn, refuseStopped, TURN_MS } from "./turns.js";

/** The highest price of the largest entry, in zero bits. A node that asks for more is not paid. */
const MAX_PRICE = 19;
const CODE_BYTES = 20;

/** Operations 0 to 9 of tapehash change a byte. @type {((byte: number) => number)[]} */
const ARITHMETIC = [
  (byte) => byte,
  (byte) => byte + 1,
  (byte) => byte - 1,
  (byte) => byte >> 1,
  (byte) => byte << 1,
  (byte) => ~byte,
  (byte) => byte << 1,
  (byte) => byte * byte,
  (byte) => byte >> 1,
  (byte) => (byte << 4) | (byte >> 4),
];
/** The others hash the tape from that byte on. @type {((tape: Uint8Array) => Uint8Array)[]} */
const HASHES = [sha256, md5, (tape) => shake128(tape, { dkLen: tape[0] + 1 }), sha3_256, sha3_512, blake2s];

/** tapehash1 with its default size of code. @param {Uint8Array} preimage */
export function tapehash(preimage) {
  const tape = blake2b(preimage);
  for (const code of shake256(preimage, { dkLen: CODE_BYTES })) {
    const operation = code >> 4;
    for (let at = code & 15; at < tape.length; at += 16) {
      if (operation < ARITHMETIC.length) {
        tape[at] = ARITHMETIC[operation](tape[at]);
      } else {
        const digest = HASHES[operation - ARITHMETIC.length](concat(tape.subarray(at), tape.subarray(0, at)));
        tape[at] = digest[tape[at] % digest.length];
      }
    }
  }
  return sha256(tape);
}

/** @param {Uint8Array[]} leaves @param {number} price @param {AbortSignal} [signal] */
async function findNonce(leaves, price, signal) {
  const request = hash(utf8("jurat/v1/write-stamp\n"), ...leaves);
  for (let nonce = 0n; ; await nextTurn()) {
    refuseStopped(signal);
    for (const end = performance.now() + TURN_MS; performance.now() < end; nonce += 1n) {
      if (readU64(tapehash(concat(request, u64(nonce)))) >> BigInt(64 - price) === 0n) return nonce;
    }
  }
}

/**
 * Submits envelopes, and repeats that with a stamp for as long as the node raises its price.
 * @param {import("./source.js").Source} source
 * @param {{ envelope: string, leaf: Uint8Array }[]} entries
 */
export async function postAndPay(source, entries) {
  const path = "api/v1/attestations?wait=receipt";
  const body = entries.map(({ envelope }) => envelope).join("\n");
  let answer = await source.request(path, body);
  for (let paid = 0; answer.status === 402;) {
    const { price } = objectIn(answer.body);
    if (typeof price !== "number" || !Number.isInteger(price) || price <= paid || price > MAX_PRICE) break;
    const leaves = entries.map(({ leaf }) => leaf);
    answer = await source.request(`${path}&stamp=${await findNonce(leaves, price, source.signal)}`, body);
    paid = price;
  }
  return answer;
}
