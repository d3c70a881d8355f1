// PDQ in whole numbers, as docs/formats.md defines it.

/** @typedef {Int32Array} Bits A hash as eight words, in the order of its hex digits. */

const SIDE_PIXELS = 512;
const LEAST_SIDE_PIXELS = 5;
export const SAMPLES = 64;
export const FREQUENCIES = 16;
export const COSINE_SCALE = 2 ** 20;

/** The cosine transform without its constant term, by frequency and sample. */
export const COSINES = Array.from({ length: FREQUENCIES }, (_, k) =>
  Float64Array.from({ length: SAMPLES }, (_, n) =>
    Math.round(Math.cos((Math.PI / 128) * (k + 1) * (2 * n + 1)) * COSINE_SCALE),
  ),
);

/** @param {string} hash */
export function bitsOf(hash) {
  if (!/^[0-9a-f]{64}$/i.test(hash)) throw new RangeError("a PDQ hash has 64 hex digits");
  return new Int32Array(8).map((_, n) => Number.parseInt(hash.slice(8 * n, 8 * n + 8), 16));
}

/** @param {Bits} bits */
export const textOf = (bits) => Array.from(bits, (word) => (word >>> 0).toString(16).padStart(8, "0")).join("");

/**
 * @param {Bits} first
 * @param {Bits} second
 */
export function bitsApart(first, second) {
  let count = 0;
  for (let n = 0; n < 8; n++) {
    let word = first[n] ^ second[n];
    word -= (word >>> 1) & 0x55555555;
    word = (word & 0x33333333) + ((word >>> 2) & 0x33333333);
    count += Math.imul((word + (word >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
  }
  return count;
}

const NO_BITS = new Int32Array(8);

/**
 * Half of the bits are set, unless coefficients tie, as in a flat picture.
 * @param {Bits} bits
 */
export const isBalanced = (bits) => bitsApart(bits, NO_BITS) === 128;

/**
 * Sets the bits of the coefficients above the median.
 * @param {Float64Array} coefficients
 */
export function bitsAboveMedian(coefficients) {
  const median = lowerMedian(coefficients);
  const bits = new Int32Array(8);
  for (let bit = 0; bit < 256; bit++) bits[7 - (bit >> 5)] |= Number(coefficients[bit] > median) << (bit & 31);
  return bits;
}

const scratch = new Float64Array(256);

/**
 * Hoare's selection. Sorting would take most of the time of a guess.
 * @param {Float64Array} coefficients
 */
function lowerMedian(coefficients) {
  scratch.set(coefficients);
  for (let low = 0, high = 255; low < high;) {
    const pivot = scratch[127];
    let up = low;
    let down = high;
    while (up <= down) {
      while (scratch[up] < pivot) up++;
      while (scratch[down] > pivot) down--;
      if (up <= down) {
        const swapped = scratch[up];
        scratch[up++] = scratch[down];
        scratch[down--] = swapped;
      }
    }
    if (down < 127) low = up;
    if (up > 127) high = down;
  }
  return scratch[127];
}

/**
 * An empty plane of the size at which a picture is hashed. Like the reference, it leaves a small picture as it is.
 * @param {number} width
 * @param {number} height
 */
export function hashedPlane(width, height) {
  const size = Math.max(width, height) > SIDE_PIXELS ? { width: SIDE_PIXELS, height: SIDE_PIXELS } : { width, height };
  return { ...size, values: new Uint32Array(size.width * size.height) };
}

/**
 * The hash and the quality.
 * @param {ReturnType<typeof hashedPlane>} plane In thousandths of a grey level.
 */
export function hashPlane({ width, height, values }) {
  if (Math.min(width, height) < LEAST_SIDE_PIXELS) return { bits: new Int32Array(8), quality: 0 };
  const [across, down] = [width, height].map(taps);
  const samples = new Float64Array(SAMPLES * SAMPLES).map((_, n) => {
    let sum = 0;
    for (const row of down[Math.floor(n / SAMPLES)]) {
      for (const column of across[n % SAMPLES]) sum += row.weight * column.weight * values[row.at * width + column.at];
    }
    return Math.floor(sum / (144 * 144));
  });
  /** @type {(k: number, values: Float64Array, start: number, stride: number) => number} */
  const transform = (k, values, start, stride) =>
    COSINES[k].reduce((sum, cosine, n) => sum + cosine * values[start + n * stride], 0);
  const columns = new Float64Array(FREQUENCIES * SAMPLES).map((_, n) =>
    Math.floor(transform(Math.floor(n / SAMPLES), samples, n % SAMPLES, SAMPLES) / COSINE_SCALE),
  );
  const coefficients = new Float64Array(256).map((_, bit) =>
    transform(bit % FREQUENCIES, columns, Math.floor(bit / FREQUENCIES) * SAMPLES, 1),
  );
  return { bits: bitsAboveMedian(coefficients), quality: quality(samples) };
}

/**
 * PDQ blurs twice with a box, and keeps 64 pixels of an axis. These are the pixels that reach each kept one, with
 * their weights in 144ths.
 * @param {number} length
 */
function taps(length) {
  const side = Math.ceil(length / (2 * SAMPLES));
  /** @param {{ at: number, weight: number }} centre */
  const boxed = ({ at, weight }) => {
    const first = Math.max(0, at - ((side - 1) >> 1));
    const count = Math.min(length, at + (side >> 1) + 1) - first;
    return Array.from({ length: count }, (_, n) => ({ at: first + n, weight: weight / count }));
  };
  return Array.from({ length: SAMPLES }, (_, n) =>
    boxed({ at: Math.floor(((2 * n + 1) * length) / (2 * SAMPLES)), weight: 144 }).flatMap(boxed),
  );
}

/** @param {Float64Array} samples */
function quality(samples) {
  /** @type {(at: number, back: number) => number} */
  const step = (at, back) => Math.floor(Math.abs(samples[at] - samples[at - back]) / 2550);
  let steps = 0;
  for (let line = 0; line < SAMPLES; line++) {
    for (let n = 1; n < SAMPLES; n++) steps += step(line * SAMPLES + n, 1) + step(n * SAMPLES + line, SAMPLES);
  }
  return Math.min(100, Math.floor(steps / 90));
}
