// PDQ in whole numbers, as docs/formats.md defines it.

/** @typedef {Int32Array} Bits A hash as eight words, in the order of its hex digits. */

export const SIDE_PIXELS = 512;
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
  for (let low = 0, high = 255; low < high; ) {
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
 * The hash and the quality of a square of `SIDE_PIXELS`.
 * @param {Uint32Array} square In thousandths of a grey level.
 */
export function hashSquare(square) {
  const samples = new Float64Array(SAMPLES * SAMPLES).map((_, n) =>
    sample(square, n % SAMPLES, Math.floor(n / SAMPLES)),
  );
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

const WEIGHTS = [3, 6, 9, 12, 9, 6, 3];
const LAST_WEIGHTS = [3, 6, 9, 13, 10, 7];

/**
 * @param {Uint32Array} square
 * @param {number} x
 * @param {number} y
 */
function sample(square, x, y) {
  const across = x === SAMPLES - 1 ? LAST_WEIGHTS : WEIGHTS;
  const down = y === SAMPLES - 1 ? LAST_WEIGHTS : WEIGHTS;
  let sum = 0;
  for (let row = 0; row < down.length; row++) {
    const start = (8 * y + 2 + row) * SIDE_PIXELS + 8 * x + 2;
    for (let n = 0; n < across.length; n++) sum += down[row] * across[n] * square[start + n];
  }
  return Math.floor(sum / (48 * 48));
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
