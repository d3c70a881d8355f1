// Finding the photo in a screenshot: rectangles with long straight edges, and detail inside.

import { bounds, clamp, joined, onto, sizeOf, WHOLE, within } from "./area.js";
import { extent, greyAt } from "./picture.js";
import { bytePlane, meanAround, pixels, resample, rounded } from "./plane.js";

/** @import { Area } from "./area.js" */
/** @import { Picture } from "./picture.js" */
/** @import { BytePlane } from "./plane.js" */
/** @import { Steps } from "./steps.js" */
/** @typedef {{ at: number, edgesBefore: Int32Array }} Line It counts the pixels with an edge before each position. */

const MAX_FRAMES = 3;
const MAX_LINES = 12;
const CELL_PIXELS = 4;
/** The share of a frame's surroundings that must have one level of grey to count as an app's background. */
const MIN_BACKGROUND = 0.2;

/**
 * The most likely place of the photo in a screenshot. Ordinary photos have frames too, but no flat background around them.
 * @param {Picture} picture
 * @returns {Steps<Area | null>}
 */
export function* innerPicture(picture) {
  const [frame] = yield* frames(picture, WHOLE);
  if (!frame) return null;

  const { width, height, values } = picture.greys[0];
  const counts = new Uint32Array(256);
  for (let y = 0; y < height; y++) {
    const crossesFrame = y >= frame.top * height && y < frame.bottom * height;
    for (let x = 0; x < width; x++) {
      if (!crossesFrame || x < frame.left * width || x >= frame.right * width) counts[values[y * width + x]]++;
    }
  }
  return Math.max(...counts) >= MIN_BACKGROUND * width * height * (1 - sizeOf(frame)) ? frame : null;
}

/**
 * The rectangles in `outer` that most likely hold a photo, best first.
 * @param {Picture} picture
 * @param {Area} outer
 * @returns {Steps<Area[]>}
 */
export function* frames(picture, outer) {
  const [width, height] = extent(picture, outer).map(pixels);
  if (Math.min(width, height) < 16 * CELL_PIXELS) return [];
  const grey = rounded(greyAt(picture, outer, [width, height]));
  yield;
  const busyShare = busyCells(grey);
  yield;
  const across = pairs(yield* lines(grey), Math.floor(height / 8));
  const down = pairs(yield* lines(transposed(grey)), Math.floor(width / 5));

  const scored = [];
  for (const [top, bottom] of across) {
    for (const [left, right] of down) {
      const w = right.at - left.at;
      const h = bottom.at - top.at;
      const sides = [
        support(top, left, right),
        support(bottom, left, right),
        support(left, top, bottom),
        support(right, top, bottom),
      ];
      const isWhole = w * h > 0.97 * width * height;
      if (isWhole || w / h < 0.35 || w / h >= 3 || Math.min(...sides) < 0.25) continue;
      const detail = busyShare([left.at, top.at, right.at, bottom.at]);
      const frame = {
        left: left.at / width,
        top: top.at / height,
        right: right.at / width,
        bottom: bottom.at / height,
      };
      scored.push({ score: sides.reduce((a, b) => a * b) * detail * detail * Math.sqrt(w * h), frame });
    }
  }

  /** @type {Area[]} */
  const best = [];
  for (const { frame } of scored.sort((a, b) => b.score - a.score)) {
    const isNew = best.every((kept) => sizeOf(within(frame, kept)) < 0.95 * sizeOf(joined(frame, kept)));
    if (isNew && best.length < MAX_FRAMES) best.push(frame);
  }
  return best.map((frame) => bounds(onto(outer), frame));
}

/**
 * The share of a line between two others that shows an edge.
 * @type {(line: Line, from: Line, to: Line) => number}
 */
const support = ({ edgesBefore }, from, to) => (edgesBefore[to.at] - edgesBefore[from.at]) / (to.at - from.at);

/** @type {(lines: Line[], leastGap: number) => Line[][]} */
const pairs = (lines, leastGap) =>
  lines.flatMap((first) => lines.filter(({ at }) => at >= first.at + leastGap).map((second) => [first, second]));

/** @param {BytePlane} source */
function transposed({ width, height, values }) {
  const result = bytePlane(height, width);
  for (let y = 0; y < height; y++) {
    for (let x = 0; x < width; x++) result.values[x * height + y] = values[y * width + x];
  }
  return result;
}

/**
 * The upper and lower border, and the horizontal lines with the longest runs of edges.
 * @param {BytePlane} grey
 * @returns {Steps<Line[]>}
 */
function* lines(grey) {
  const { width, height } = grey;
  const run = Math.floor(width / 12);
  const rows = [];
  for (let at = 1; at < height; at++) {
    const before = runningCount(edgesAbove(grey, at));
    let strength = 0;
    for (let x = run; x <= width; x++) strength += Number(5 * (before[x] - before[x - run]) > 4 * run);
    if (strength > run / 2) rows.push({ strength, at });
    if (at % 128 === 1) yield;
  }

  const found = [0, height].map((at) => ({ at, edgesBefore: runningCount(new Uint8Array(width).fill(1)) }));
  for (const { at } of rows.sort((a, b) => b.strength - a.strength)) {
    if (found.length < 2 + MAX_LINES && found.every((line) => Math.abs(line.at - at) > 3)) {
      // Resizing spreads an edge over neighbouring rows.
      const [above, own, below] = [at - 1, at, at + 1].map((y) => edgesAbove(grey, y));
      found.push({ at, edgesBefore: runningCount(own.map((edge, x) => edge | above[x] | below[x])) });
    }
  }
  return found;
}

/**
 * Tells which pixels of a row differ from the one above, by more than the pixels on one of the two sides do.
 * @param {BytePlane} grey
 * @param {number} y
 */
function edgesAbove({ width, height, values }, y) {
  const [above, own, below] = [y - 2, y, y + 2].map((row) => clamp(row, 1, height - 1) * width);
  const edges = new Uint8Array(width);
  for (let x = 0; x < width; x++) {
    const step = Math.abs(values[own + x] - values[own + x - width]);
    const stepAbove = Math.abs(values[above + x] - values[above + x - width]);
    const stepBelow = Math.abs(values[below + x] - values[below + x - width]);
    edges[x] = Number(step >= 4) & (Number(step > 2 * stepAbove) | Number(step > 2 * stepBelow));
  }
  return edges;
}

/** @param {Uint8Array} flags */
function runningCount(flags) {
  const counts = new Int32Array(flags.length + 1);
  for (let n = 0; n < flags.length; n++) counts[n + 1] = counts[n] + flags[n];
  return counts;
}

/**
 * Returns a function for the share of a rectangle that is not flat. Paper is flat, and a photo rarely is.
 * @param {BytePlane} grey
 * @returns {(edges: number[]) => number}
 */
function busyCells(grey) {
  const width = Math.floor(grey.width / CELL_PIXELS);
  const height = Math.floor(grey.height / CELL_PIXELS);
  const cells = resample(grey, WHOLE, width, height);
  const around = meanAround(cells, 1);
  const counts = [new Int32Array(width + 1)];
  for (let y = 0; y < height; y++) {
    const row = counts[y].slice();
    for (let x = 0, busy = 0; x < width; x++) {
      busy += Number(Math.abs(cells.values[y * width + x] - around.values[y * width + x]) > 0.25);
      row[x + 1] += busy;
    }
    counts.push(row);
  }
  return (edges) => {
    const [left, top, right, bottom] = edges.map((pixel) => Math.floor(pixel / CELL_PIXELS));
    const busy = counts[bottom][right] - counts[top][right] - counts[bottom][left] + counts[top][left];
    return busy / ((right - left) * (bottom - top));
  };
}
