// Pictures that resemble photos. crates/photo/src/drawing.rs draws the same pixels.

import { crc32, deflateSync } from "node:zlib";

/** @typedef {{ width: number, height: number, data: Uint8Array }} Image RGBA. */
/** @import { Area } from "../src/photo/area.js" */

/** @type {(width: number, height: number, colour: (x: number, y: number) => ArrayLike<number>) => Image} */
function image(width, height, colour) {
  const data = new Uint8Array(4 * width * height).fill(255);
  for (let y = 0; y < height; y++) {
    for (let x = 0; x < width; x++) data.set(colour(x, y), 4 * (y * width + x));
  }
  return { width, height, data };
}

/** @type {(image: Image, x: number, y: number) => Uint8Array} */
const at = ({ width, data }, x, y) => data.subarray(4 * (y * width + x), 4 * (y * width + x + 1));

/** @type {(seed: number, x: number, y: number) => number} */
function random(seed, x, y) {
  let bits = Math.imul(seed, 0x9e3779b1) ^ Math.imul(x, 0x85ebca6b) ^ Math.imul(y, 0xc2b2ae35);
  bits = Math.imul(bits ^ (bits >>> 16), 0x7feb352d);
  bits = Math.imul(bits ^ (bits >>> 15), 0x846ca68b);
  return (bits >>> 8) / 16_777_216;
}

/** @type {(from: number, to: number, share: number) => number} */
const between = (from, to, share) => from + (to - from) * share;

/** @type {(seed: number, x: number, y: number) => number} */
function noise(seed, x, y) {
  const column = Math.floor(x);
  const row = Math.floor(y);
  const upper = between(random(seed, column, row), random(seed, column + 1, row), x - column);
  const lower = between(random(seed, column, row + 1), random(seed, column + 1, row + 1), x - column);
  return between(upper, lower, y - row);
}

const TEXTURES = [
  { cells: 5, depth: 70 },
  { cells: 13, depth: 50 },
  { cells: 31, depth: 36 },
  { cells: 73, depth: 24 },
];

/**
 * Draws a scene. It depends only on the seed and the shape, so two sizes are renditions of one photo.
 * @type {(seed: number, width: number, height: number) => Image}
 */
export function draw(seed, width, height) {
  const discs = Array.from({ length: 12 }, (_, disc) => {
    const [across, down, size, ...tint] = [0, 1, 2, 3, 4, 5].map((n) => random(seed, disc, n));
    return { across, down: down * (height / width), radius: 0.04 + 0.14 * size, tint };
  });
  return image(width, height, (column, row) => {
    const x = (column + 0.5) / width;
    const y = (row + 0.5) / width;
    const colour = [110, 125, 140];
    for (const { across, down, radius, tint } of discs) {
      const squared = (x - across) * (x - across) + (y - down) * (y - down);
      const cover = Math.min(0.8, ((radius * radius - squared) / radius) * 100);
      for (let n = 0; n < 3 && cover > 0; n++) colour[n] += cover * (40 + 170 * tint[n] - colour[n]);
    }
    let texture = 0;
    for (const { cells, depth } of TEXTURES) {
      texture += depth * (noise(Math.imul(seed, 101) + cells, x * cells, y * cells) - 0.5);
    }
    return colour.map((level) => Math.max(0, Math.min(255, level + texture)));
  });
}

/** @type {(image: Image, area: Area) => number[]} */
const bounds = ({ width, height }, { left, top, right, bottom }) =>
  [left * width, top * height, right * width, bottom * height].map(Math.round);

/** @type {(source: Image, area: Area) => Image} */
export function crop(source, area) {
  const [left, top, right, bottom] = bounds(source, area);
  return image(right - left, bottom - top, (x, y) => at(source, left + x, top + y));
}

/** @param {Image} source */
export const mirror = (source) => image(source.width, source.height, (x, y) => at(source, source.width - 1 - x, y));

/** @param {Image} source */
export const turn = (source) => image(source.height, source.width, (x, y) => at(source, y, source.height - 1 - x));

/** @type {(source: Image, area: Area, colour: (x: number, y: number) => ArrayLike<number>) => Image} */
function fill(source, area, colour) {
  const [left, top, right, bottom] = bounds(source, area);
  return image(source.width, source.height, (x, y) => {
    const isInside = x >= left && x < right && y >= top && y < bottom;
    return isInside ? colour((x - left + 0.5) / (right - left), (y - top + 0.5) / (bottom - top)) : at(source, x, y);
  });
}

/** @type {(source: Image, area: Area, colour: number[]) => Image} */
export const paint = (source, area, colour) => fill(source, area, () => colour);

/**
 * Fills a part with another image, which is stretched to fit.
 * @type {(source: Image, area: Area, other: Image) => Image}
 */
export const paste = (source, area, other) =>
  fill(source, area, (x, y) => at(other, Math.floor(x * other.width), Math.floor(y * other.height)));

/**
 * @param {Image} source
 * @param {Record<string, Uint8Array>} chunks Further chunks, by their names.
 */
export function png({ width, height, data }, chunks = {}) {
  /** @param {number} value */
  const word = (value) => Buffer.from(Uint32Array.of(value).buffer).reverse();
  const rows = Array.from({ length: height }, (_, y) => [
    Buffer.of(0),
    data.subarray(4 * width * y, 4 * width * (y + 1)),
  ]);
  const all = {
    IHDR: Buffer.concat([word(width), word(height), Buffer.of(8, 6, 0, 0, 0)]),
    ...chunks,
    IDAT: deflateSync(Buffer.concat(rows.flat()), { level: 1 }),
    IEND: Buffer.of(),
  };
  const parts = Object.entries(all).flatMap(([name, body]) => {
    const named = Buffer.concat([Buffer.from(name), body]);
    return [word(body.length), named, word(crc32(named))];
  });
  return Buffer.concat([Buffer.from("\x89PNG\r\n\x1a\n", "latin1"), ...parts]);
}
