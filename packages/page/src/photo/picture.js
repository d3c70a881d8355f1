// A decoded picture: its hash, and its pixels at a size that suffices for comparing.

import { heightOf, WHOLE, widthOf } from "./area.js";
import { Averager } from "./averaging.js";
import { checkSize } from "./file.js";
import { hashedPlane, hashPlane, isBalanced, textOf } from "./hash.js";
import { bytePlane, pixels, resample, rounded } from "./plane.js";
import { shapeOf } from "./rows.js";
import { each } from "./steps.js";

/** @import { Area } from "./area.js" */
/** @import { BytePlane } from "./plane.js" */
/** @import { Steps } from "./steps.js" */

/**
 * An upright picture, with white behind its transparent parts.
 * @typedef {object} Picture
 * @property {number} width
 * @property {number} height
 * @property {number} shape
 * @property {string} hash PDQ's 64 hex digits.
 * @property {number} quality PDQ's measure of detail, from 0 to 100.
 * @property {boolean} plain Whether it has too little detail to be found.
 * @property {BytePlane[]} colours Red, green and blue.
 * @property {BytePlane[]} greys At the size of the colours, and at a quarter of their width and height.
 */

const KEPT_SIDE_PIXELS = 2048;
const LEAST_QUALITY = 5;
/** The number of pixels that are read in one step. */
const STEP_PIXELS = 1 << 18;

/**
 * Reads an upright picture in strips, so that a large one is never in memory as a whole.
 * @param {number} width
 * @param {number} height
 * @param {(top: number, count: number) => Uint8Array | Uint8ClampedArray} readRows RGBA, not premultiplied.
 * @returns {Steps<Picture>}
 */
export function* readPicture(width, height, readRows) {
  checkSize(width, height);
  const scale = Math.min(1, KEPT_SIDE_PIXELS / Math.max(width, height));
  const colours = [0, 1, 2].map(() => bytePlane(pixels(width * scale), pixels(height * scale)));
  const brightness = hashedPlane(width, height);
  const averagers = colours.map((channel) => new Averager({ width, height }, channel, 0.5));
  averagers.push(new Averager({ width, height }, brightness, 0));

  const lines = averagers.map(() => new Uint32Array(width));
  const strip = Math.floor(STEP_PIXELS / width);
  for (let top = 0; top < height; top += strip) {
    const count = Math.min(strip, height - top);
    const rgba = readRows(top, count);
    if (rgba.length !== 4 * width * count) throw new RangeError("a picture has four bytes for each pixel");
    for (let y = 0; y < count; y++) {
      splitRow(rgba, 4 * width * y, lines);
      for (const [n, averager] of averagers.entries()) averager.addRow(lines[n]);
    }
    yield;
  }

  const { bits, quality } = hashPlane(brightness);
  yield;
  const grey = greyOf(colours);
  yield;
  const greys = [grey, rounded(resample(grey, WHOLE, Math.ceil(grey.width / 4), Math.ceil(grey.height / 4)))];
  const plain = quality < LEAST_QUALITY || !isBalanced(bits);
  return { width, height, shape: shapeOf(width, height), hash: textOf(bits), quality, plain, colours, greys };
}

/** @param {{ width: number, height: number, data: Uint8Array | Uint8ClampedArray }} image */
export const pictureOf = ({ width, height, data }) =>
  readPicture(width, height, (top, count) => data.subarray(4 * width * top, 4 * width * (top + count)));

/** @type {(value: number, opacity: number) => number} */
const onWhite = (value, opacity) => (opacity === 255 ? value : 255 - Math.floor(((255 - value) * opacity + 127) / 255));

/**
 * The brightness in thousandths of a level.
 * @type {(red: number, green: number, blue: number) => number}
 */
const luma = (red, green, blue) => 299 * red + 587 * green + 114 * blue;

/**
 * @param {Uint8Array | Uint8ClampedArray} rgba
 * @param {number} start
 * @param {Uint32Array[]} lines
 */
function splitRow(rgba, start, [red, green, blue, light]) {
  for (let x = 0, at = start; x < red.length; x++, at += 4) {
    red[x] = onWhite(rgba[at], rgba[at + 3]);
    green[x] = onWhite(rgba[at + 1], rgba[at + 3]);
    blue[x] = onWhite(rgba[at + 2], rgba[at + 3]);
    light[x] = luma(red[x], green[x], blue[x]);
  }
}

/** @param {BytePlane[]} colours */
function greyOf(colours) {
  const [red, green, blue] = colours.map((channel) => channel.values);
  const grey = bytePlane(colours[0].width, colours[0].height);
  for (let n = 0; n < red.length; n++) grey.values[n] = (luma(red[n], green[n], blue[n]) + 500) / 1000;
  return grey;
}

/**
 * The width and height of an area, in the pixels that are kept.
 * @type {(picture: Picture, area: Area) => number[]}
 */
export const extent = ({ greys }, area) => [greys[0].width * widthOf(area), greys[0].height * heightOf(area)];

/**
 * An area in grey, at a new size.
 * @param {Picture} picture
 * @param {Area} area
 * @param {number[]} size
 */
export function greyAt(picture, area, [width, height]) {
  const [ownWidth, ownHeight] = extent(picture, area);
  const smallSuffices = ownWidth >= 6 * width && ownHeight >= 6 * height;
  return resample(picture.greys[smallSuffices ? 1 : 0], area, width, height);
}

/**
 * An area in red, green and blue, at a new size.
 * @param {Picture} picture
 * @param {Area} area
 * @param {number[]} size
 */
export const coloursAt = (picture, area, [width, height]) =>
  each(picture.colours, (channel) => resample(channel, area, width, height));
