// One channel of a picture, and the filters that work on it.

import { chain, clamp, inverse } from "./area.js";

/** @import { Affine, Area } from "./area.js" */
/** @typedef {{ width: number, height: number, values: Float32Array }} Plane Values in rows, from the top left. */
/** @typedef {{ width: number, height: number, values: Uint8Array }} BytePlane */

/** @type {(width: number, height: number) => Plane} */
export const plane = (width, height) => ({ width, height, values: new Float32Array(width * height) });
/** @type {(width: number, height: number) => BytePlane} */
export const bytePlane = (width, height) => ({ width, height, values: new Uint8Array(width * height) });

/**
 * Rounds a length to at least one pixel.
 * @param {number} length
 */
export const pixels = (length) => Math.max(1, Math.round(length) || 0);

/** @param {Plane} source */
export function rounded({ width, height, values }) {
  const result = bytePlane(width, height);
  for (let n = 0; n < values.length; n++) result.values[n] = values[n] + 0.5;
  return result;
}

/**
 * Adds a multiple of one plane to another.
 * @param {Plane} first
 * @param {number} factor
 * @param {Plane} second
 */
export function plus({ width, height, values }, factor, second) {
  const sum = values.slice();
  addScaled(sum, 0, second.values, 0, sum.length, factor);
  return { width, height, values: sum };
}

/** @param {Plane} source */
export function squared({ width, height, values }) {
  const result = plane(width, height);
  for (let n = 0; n < values.length; n++) result.values[n] = values[n] * values[n];
  return result;
}

/**
 * @param {Float32Array} sums
 * @param {number} to
 * @param {Float32Array | Uint8Array} values
 * @param {number} from
 * @param {number} count
 * @param {number} weight
 */
export function addScaled(sums, to, values, from, count, weight) {
  for (let n = 0; n < count; n++) sums[to + n] += weight * values[from + n];
}

/**
 * Brings a part of a plane to a new size, by averaging areas.
 * @param {BytePlane} source
 * @param {Area} area
 * @param {number} width
 * @param {number} height
 */
export function resample(source, area, width, height) {
  const result = plane(width, height);
  const columns = shares(area.left, area.right, source.width, width);
  const line = new Float32Array(source.width);
  for (const [y, rows] of shares(area.top, area.bottom, source.height, height).entries()) {
    line.fill(0);
    for (let n = 0; n < rows.weights.length; n++) {
      addScaled(line, 0, source.values, (rows.first + n) * source.width, source.width, rows.weights[n]);
    }
    for (let x = 0; x < width; x++) {
      const { first, weights } = columns[x];
      let sum = 0;
      for (let n = 0; n < weights.length; n++) sum += weights[n] * line[first + n];
      result.values[y * width + x] = sum;
    }
  }
  return result;
}

/**
 * Divides a span of an axis into cells, and returns each one's first pixel and the weights of its pixels.
 * @param {number} from
 * @param {number} to
 * @param {number} length
 * @param {number} count
 */
function shares(from, to, length, count) {
  const step = ((to - from) * length) / count;
  return Array.from({ length: count }, (_, number) => {
    const start = from * length + number * step;
    const end = start + step;
    const first = clamp(Math.floor(start), 0, length - 1);
    const weights = new Float32Array(clamp(Math.ceil(end), first + 1, length) - first);
    for (let n = 0; n < weights.length; n++) {
      weights[n] = (Math.min(end, first + n + 1) - Math.max(start, first + n)) / step;
    }
    return { first, weights };
  });
}

/**
 * Blurs with a Gaussian.
 * @param {Plane} source
 * @param {number} sigma In pixels.
 */
export function blur(source, sigma) {
  const radius = Math.ceil(2.5 * sigma);
  const bell = (/** @type {number} */ distance) => Math.exp(-0.5 * (distance / sigma) ** 2);
  return smooth(
    source,
    Float64Array.from({ length: radius + 1 }, (_, distance) => bell(distance)),
  );
}

/**
 * The mean of the square around each pixel.
 * @type {(source: Plane, radius: number) => Plane}
 */
export const meanAround = (source, radius) => smooth(source, new Float64Array(radius + 1).fill(1));

/**
 * @param {Plane} source
 * @param {Float64Array} weights By the distance from the centre.
 */
function smooth(source, weights) {
  const total = 2 * weights.reduce((sum, weight) => sum + weight) - weights[0];
  return filter(source, weights.length - 1, (line, count, result, start, stride) => {
    for (let n = 0, centre = weights.length - 1; n < count; n++, centre++) {
      let sum = weights[0] * line[centre];
      for (let tap = 1; tap < weights.length; tap++) sum += weights[tap] * (line[centre - tap] + line[centre + tap]);
      result[start + n * stride] = sum / total;
    }
  });
}

/**
 * The largest value in the square around each pixel.
 * @param {Plane} source
 * @param {number} radius
 */
export function mostAround(source, radius) {
  return filter(source, radius, (line, count, result, start, stride) => {
    for (let n = 0; n < count; n++) {
      let most = line[n];
      for (let tap = 1; tap <= 2 * radius; tap++) most = Math.max(most, line[n + tap]);
      result[start + n * stride] = most;
    }
  });
}

/**
 * Filters the rows, and then the columns. Each pass transposes, so both read along rows. The edges are continued.
 * @param {Plane} source
 * @param {number} radius
 * @param {(line: Float32Array, count: number, result: Float32Array, start: number, stride: number) => void} along
 */
function filter(source, radius, along) {
  const pass = (/** @type {Plane} */ { width, height, values }) => {
    const result = plane(height, width);
    const line = new Float32Array(width + 2 * radius);
    for (let y = 0; y < height; y++) {
      line.set(values.subarray(y * width, (y + 1) * width), radius);
      line.fill(line[radius], 0, radius).fill(line[radius + width - 1], radius + width);
      along(line, width, result.values, y, height);
    }
    return result;
  };
  return pass(pass(source));
}

/**
 * A new plane, whose fractions `map` takes to fractions of the source. The edges are continued.
 * @param {Plane} source
 * @param {Affine} map
 * @param {number} width
 * @param {number} height
 */
export function warp(source, map, width, height) {
  const [a, b, c, d, e, f] = pixelMap(source, map, width, height);
  const result = plane(width, height);
  const { values } = source;
  for (let y = 0; y < height; y++) {
    for (let x = 0; x < width; x++) {
      const u = clamp(a * x + b * y + c, 0, source.width - 1);
      const v = clamp(d * x + e * y + f, 0, source.height - 1);
      const column = u | 0;
      const row = v | 0;
      const above = row * source.width + column;
      const below = row + 1 < source.height ? above + source.width : above;
      const next = column + 1 < source.width ? 1 : 0;
      const upper = values[above] + (u - column) * (values[above + next] - values[above]);
      const lower = values[below] + (u - column) * (values[below + next] - values[below]);
      result.values[y * width + x] = upper + (v - row) * (lower - upper);
    }
  }
  return result;
}

/**
 * Tells which pixels of a warp are at least `margin` pixels from the edges of both planes.
 * @param {Plane} source
 * @param {Affine} map
 * @param {number} width
 * @param {number} height
 * @param {number} margin
 */
export function covered(source, map, width, height, margin) {
  const [a, b, c, d, e, f] = pixelMap(source, map, width, height);
  const result = new Uint8Array(width * height);
  /** @type {(at: number, length: number) => boolean} */
  const isInside = (at, length) => at >= margin - 0.5 && at <= length - 0.5 - margin;
  for (let y = margin; y < height - margin; y++) {
    for (let x = margin; x < width - margin; x++) {
      const isCovered = isInside(a * x + b * y + c, source.width) && isInside(d * x + e * y + f, source.height);
      result[y * width + x] = isCovered ? 1 : 0;
    }
  }
  return result;
}

/** @type {(source: Plane, map: Affine, width: number, height: number) => Affine} */
const pixelMap = (source, map, width, height) =>
  chain(inverse([width, 0, -0.5, 0, height, -0.5]), map, [source.width, 0, -0.5, 0, source.height, -0.5]);
