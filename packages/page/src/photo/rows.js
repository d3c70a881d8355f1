// The rows of a list of photos: a hash, a shape and the index of an entry.

import { bitsApart, bitsOf, textOf } from "./hash.js";

/** @typedef {{ hash: string, shape: number, index: number }} Row */

export const ROW_BYTES = 40;

/**
 * The ratio of a width to a height, in 16 bits.
 * @type {(width: number, height: number) => number}
 */
export const shapeOf = (width, height) => Math.floor((65536 * width) / (width + height));

/**
 * The natural logarithm of the ratio.
 * @param {number} shape
 */
export const logarithm = (shape) => Math.log((shape + 0.5) / (65535.5 - shape));

/**
 * Whether two shapes are within 2 %, as those of a photo and an uncropped rendition are.
 * @type {(first: number, second: number) => boolean}
 */
export const isLike = (first, second) => Math.abs(logarithm(first) - logarithm(second)) <= 0.02;

/**
 * The number of bits in which two hashes differ.
 * @type {(first: string, second: string) => number}
 */
export const distance = (first, second) => bitsApart(bitsOf(first), bitsOf(second));

/**
 * @param {Uint8Array} list
 * @param {number} number
 * @returns {Row}
 */
export function rowAt(list, number) {
  const row = new DataView(list.buffer, list.byteOffset + number * ROW_BYTES, ROW_BYTES);
  const hash = textOf(new Int32Array(8).map((_, n) => row.getInt32(4 * n)));
  return { hash, shape: row.getUint16(32), index: row.getUint16(34) * 2 ** 32 + row.getUint32(36) };
}

/** @param {Row} row */
export function rowBytes({ hash, shape, index }) {
  const row = new DataView(new ArrayBuffer(ROW_BYTES));
  for (const [n, word] of bitsOf(hash).entries()) row.setInt32(4 * n, word);
  row.setUint16(32, shape);
  row.setUint16(34, Math.floor(index / 2 ** 32));
  row.setUint32(36, index % 2 ** 32);
  return new Uint8Array(row.buffer);
}
