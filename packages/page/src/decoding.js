// The pixels of a picture file. The browser decodes it, but only after its header has passed.

import { inSlices } from "./background.js";
import { element } from "./dom.js";
import { hasPackedProfile, withoutExif } from "./exif.js";
import { MIB } from "./files.js";
import { ReaderError } from "./language.js";
import { inspect, MAX_FILE_BYTES, MAX_PIXELS, PictureError } from "./photo/file.js";
import { readPicture } from "./photo/picture.js";

/** @import { Area } from "./photo/area.js" */
/** @import { Picture } from "./photo/picture.js" */

/**
 * @typedef {object} Header
 * @property {number} width
 * @property {number} height
 * @property {boolean} [hasPosition]
 * @property {boolean} [mayHavePosition] Whether it has metadata that the page can't read.
 * @property {{ file: Blob, orientation: number }} [unturned] Set if the page has to apply the EXIF turn itself.
 */
/** @typedef {Awaited<ReturnType<typeof decode>>} Decoded */

/** Some browsers have no wider canvas, and give black pixels for one. */
const MAX_WIDTH = 32_767;
/** Noise up to this level, of 255, doesn't disturb a search. */
const MAX_NOISE = 3;
const PATTERN_SIDE = 64;
const PREVIEW_SIDE = 1200;

/** Each browser applies colour profiles in its own way, which would change the hash. @type {ImageBitmapOptions} */
const AS_STORED = { colorSpaceConversion: "none" };

/** The canvas transformation that undoes each EXIF orientation, from 1 to 8. */
const TURNS = [
  [1, 0, 0, 1],
  [-1, 0, 0, 1],
  [-1, 0, 0, -1],
  [1, 0, 0, -1],
  [0, 1, 1, 0],
  [0, 1, -1, 0],
  [0, -1, -1, 0],
  [0, -1, 1, 0],
];

export class Unsupported extends ReaderError {}

/**
 * @param {Blob} file
 * @param {AbortSignal} signal
 * @param {object} options
 * @param {boolean} [options.isExact] A hash that gets logged needs the formats and pixels that the program has.
 * @param {number} [options.maxPixels]
 * @param {(share: number) => void} [options.progress]
 */
export async function decode(file, signal, { isExact = false, maxPixels = MAX_PIXELS, progress } = {}) {
  const { width, height, hasPosition, mayHavePosition, unturned } = await readHeader(file, isExact);
  if (width * height > maxPixels || Math.max(width, height) > MAX_WIDTH) throw tooLarge({ width, height }, maxPixels);
  if ((await canvasNoise()) > (isExact ? 0 : MAX_NOISE)) throw new ReaderError("picture.falsified");

  const bitmap = await createImageBitmap(unturned?.file ?? file, AS_STORED).catch(() => {
    throw new ReaderError("picture.damaged");
  });
  try {
    const upright = stripsOf(bitmap, unturned?.orientation ?? 1);
    const steps = readPicture(upright.width, upright.height, (top, count) => {
      progress?.(top / upright.height);
      return upright.read(top, count);
    });
    const picture = await inSlices(steps, signal);
    return { picture, hasPosition, mayHavePosition, preview: await inSlices(previewOf(picture), signal) };
  } finally {
    bitmap.close();
  }
}

/** Returns a part of a picture as a PNG file, without metadata. @param {Blob} file @param {Area} area @returns {Promise<Blob>} */
export async function cropToPng(file, { left, top, right, bottom }) {
  const { signal } = new AbortController();
  const { picture } = await decode(file, signal, { isExact: true });
  const whole = await inSlices(canvasOf(picture), signal);
  const part = contextOf(Math.round((right - left) * whole.width), Math.round((bottom - top) * whole.height));
  part.drawImage(whole, -Math.round(left * whole.width), -Math.round(top * whole.height));
  return new Promise((resolve, reject) => {
    part.canvas.toBlob((png) => (png ? resolve(png) : reject(new ReaderError("picture.falsified"))));
  });
}

/** @param {Partial<Header>} header */
const tooLarge = ({ width, height }, maxPixels = MAX_PIXELS) =>
  new ReaderError("picture.tooLarge", { width, height, limit: maxPixels / 1e6 });

/** @param {Blob} file @param {boolean} isExact @returns {Promise<Header>} */
async function readHeader(file, isExact) {
  if (file.size > MAX_FILE_BYTES) throw new ReaderError("picture.tooLong", { limit: MAX_FILE_BYTES / MIB });
  const buffer = await file.arrayBuffer().catch(() => {
    throw new ReaderError("file.unreadable.advice");
  });

  try {
    const bytes = new Uint8Array(buffer);
    const { format, orientation, ...header } = inspect(bytes);
    // All browsers turn a JPEG file, but they differ for the other formats.
    const needsTurn = orientation !== 1 && (format === "PNG" || format === "WebP");
    return {
      ...header,
      mayHavePosition: format === "PNG" && hasPackedProfile(bytes),
      unturned: needsTurn ? { file: withoutExif(bytes, format), orientation } : undefined,
    };
  } catch (error) {
    if (!(error instanceof PictureError)) throw error;
    if (error.code === "too-large") throw tooLarge(error);
    if (error.code !== "unsupported") throw new ReaderError("picture.damaged");

    const header = !isExact && (await headerByBrowser(file));
    if (header) return header;
    throw new Unsupported("picture.unsupported", { format: error.format });
  }
}

/** A browser reads only the header of an image that isn't shown. @param {Blob} file @returns {Promise<Header | null>} */
function headerByBrowser(file) {
  const image = element("img", { src: URL.createObjectURL(file) });
  return new Promise((resolve) => {
    image.onload = () => resolve({ width: image.naturalWidth, height: image.naturalHeight });
    image.onerror = () => resolve(null);
  }).finally(() => URL.revokeObjectURL(image.src));
}

/** @param {number} width @param {number} height */
function contextOf(width, height) {
  const context = element("canvas", { width, height }).getContext("2d", { willReadFrequently: true });
  if (!context) throw new ReaderError("picture.falsified");
  return context;
}

/** A phone has no canvas for a whole photo, so it is read in strips. @param {ImageBitmap} bitmap @param {number} orientation */
function stripsOf(bitmap, orientation) {
  const [a, b, c, d] = TURNS[orientation - 1];
  const [width, height] = a === 0 ? [bitmap.height, bitmap.width] : [bitmap.width, bitmap.height];
  const context = contextOf(width, 1);
  /** @param {number} top @param {number} count */
  function read(top, count) {
    if (context.canvas.height < count) context.canvas.height = count;
    context.setTransform(a, b, c, d, a + c < 0 ? width : 0, (b + d < 0 ? height : 0) - top);
    context.clearRect(0, 0, bitmap.width, bitmap.height);
    context.drawImage(bitmap, 0, 0);
    return context.getImageData(0, 0, width, count).data;
  }
  return { width, height, read };
}

/** Returns the largest error in a known pattern. Some browsers falsify canvas pixels to prevent tracking. */
async function canvasNoise() {
  const pattern = new ImageData(PATTERN_SIDE, PATTERN_SIDE);
  pattern.data.set(pattern.data.map((_, at) => (at % 4 === 3 ? 255 : (at * 37) % 251)));
  const bitmap = await createImageBitmap(pattern, AS_STORED);
  try {
    const read = stripsOf(bitmap, 1).read(0, PATTERN_SIDE);
    return pattern.data.reduce((largest, value, at) => Math.max(largest, Math.abs(value - read[at])), 0);
  } catch {
    return Infinity;
  } finally {
    bitmap.close();
  }
}

/** @param {Picture} picture */
function* canvasOf({ colours }) {
  const [{ width, height }] = colours;
  const [red, green, blue] = colours.map(({ values }) => values);
  const image = new ImageData(width, height);
  const { data } = image;
  for (let y = 0; y < height; y += 1) {
    for (let at = y * width; at < (y + 1) * width; at += 1) {
      data[4 * at] = red[at];
      data[4 * at + 1] = green[at];
      data[4 * at + 2] = blue[at];
      data[4 * at + 3] = 255;
    }
    yield;
  }
  const whole = contextOf(width, height);
  whole.putImageData(image, 0, 0);
  yield;
  return whole.canvas;
}

/** Readers see the pixels that were compared, even if the file is animated. @param {Picture} picture */
function* previewOf(picture) {
  const whole = yield* canvasOf(picture);
  const { width, height } = whole;
  const scale = Math.min(1, PREVIEW_SIDE / Math.max(width, height));
  const small = contextOf(Math.ceil(width * scale), Math.ceil(height * scale));
  small.drawImage(whole, 0, 0, small.canvas.width, small.canvas.height);
  return small.canvas;
}
