// The spellings of bytes, hashes and numbers that the text formats share: one for each value.

import { hexToBytes } from "@noble/hashes/utils.js";

export { hash } from "#crypto";

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Bytes of a text in UTF-8. */
export const utf8 = (text) => encoder.encode(text);

/** Text of bytes in UTF-8, or `null` if they are something else. */
export function fromUtf8(bytes) {
  try {
    return decoder.decode(bytes);
  } catch {
    return null;
  }
}

/** Bytes as a string with a character for each, for work on text in an unknown encoding. */
export function toOctets(bytes) {
  const parts = [];
  for (let at = 0; at < bytes.length; at += 8192) parts.push(String.fromCharCode.apply(null, bytes.subarray(at, at + 8192)));
  return parts.join("");
}

/** The bytes that such a string stands for. */
export function fromOctets(octets) {
  const bytes = new Uint8Array(octets.length);
  for (let at = 0; at < bytes.length; at += 1) bytes[at] = octets.charCodeAt(at);
  return bytes;
}

/** Bytes of padded standard base64 with zero trailing bits, or `null`. */
export function fromBase64(text) {
  try {
    const octets = atob(text);
    // `atob` skips spaces and padding; what it read has one spelling.
    return btoa(octets) === text ? fromOctets(octets) : null;
  } catch {
    return null;
  }
}

/** A hash of 32 bytes in base64, or `null`. */
export function parseHash(text) {
  // The last digit has two trailing bits, which are zero.
  return /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/.test(text) ? fromOctets(atob(text)) : null;
}

/** An unsigned decimal number of at most 64 bits, without leading zeros, or `null`. */
export function parseDecimal(text) {
  const number = /^(0|[1-9][0-9]{0,19})$/.test(text) ? BigInt(text) : null;
  return number !== null && number < 1n << 64n ? number : null;
}

/** A number as eight bytes, big-endian. */
export function u64(number) {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, number);
  return bytes;
}

/** A number from eight bytes, big-endian. */
export const readU64 = (bytes) => new DataView(bytes.buffer, bytes.byteOffset, 8).getBigUint64(0);

/** Parts in one piece, each an array of bytes. */
export const concat = (...parts) => joined(parts);

/** Like `concat`, for more parts than a call has arguments. */
export function joined(parts) {
  const whole = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let end = 0;
  for (const part of parts) {
    whole.set(part, end);
    end += part.length;
  }
  return whole;
}

export function equal(one, other) {
  for (let at = 0; at < one.length; at += 1) if (one[at] !== other[at]) return false;
  return one.length === other.length;
}

const HEX_PAIRS = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

/** @returns {string} */
export const hex = (bytes) => bytes.reduce((text, byte) => text + HEX_PAIRS[byte], "");

/** @param {Uint8Array} bytes */
export const toBase64 = (bytes) => btoa(toOctets(bytes));

/** The bytes of a digest in lower-case hex, or `null`. @param {unknown} text */
export const parseHexHash = (text) => (typeof text === "string" && /^[0-9a-f]{64}$/.test(text) ? hexToBytes(text) : null);

/** @param {number} number */
export const u16 = (number) => u64(BigInt(number)).subarray(6);

/** @param {number} number */
export const u32 = (number) => u64(BigInt(number)).subarray(4);

/** A text after its length in one byte. @param {string} text */
export const prefixed = (text) => concat([utf8(text).length], utf8(text));

/**
 * The bytes of a text or buffer. Anything else has none, so that a missing receipt is an unreadable one.
 * @param {unknown} input
 * @returns {Uint8Array}
 */
export function toBytes(input) {
  if (typeof input === "string") return utf8(input);
  if (ArrayBuffer.isView(input)) return new Uint8Array(input.buffer, input.byteOffset, input.byteLength);
  return input instanceof ArrayBuffer ? new Uint8Array(input) : new Uint8Array();
}
