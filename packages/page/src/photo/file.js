// Walking through a picture's file without decoding it, to learn its size and metadata and to see that it is complete.

import { has, namesAPosition, numberAt, readExif } from "../../../js/src/metadata.js";

export const MAX_PIXELS = 120_000_000;
export const MAX_FILE_BYTES = 256 * 2 ** 20;
const MAX_SIDE_PIXELS = 65_535;

/** The reason for refusing a picture. */
export class PictureError extends Error {
  /**
   * @param {"not-a-picture" | "unsupported" | "too-large" | "damaged"} code
   * @param {{ format?: string, width?: number, height?: number }} facts
   */
  constructor(code, { format, width, height } = {}) {
    super(`the picture is refused: ${code}`);
    this.code = code;
    this.format = format;
    this.width = width;
    this.height = height;
  }
}

/**
 * Recognises a format by the first 32 bytes of a file.
 * @param {Uint8Array} bytes
 */
export function formatOf(bytes) {
  /** @param {string[]} brands */
  const hasBrand = (...brands) =>
    has(bytes, 4, "ftyp") && [8, 16, 20, 24, 28].some((at) => brands.some((brand) => has(bytes, at, brand)));
  if (has(bytes, 0, "\xff\xd8\xff")) return "JPEG";
  if (has(bytes, 0, "\x89PNG\r\n\x1a\n")) return "PNG";
  if (has(bytes, 0, "RIFF") && has(bytes, 8, "WEBP")) return "WebP";
  if (hasBrand("avif", "avis")) return "AVIF";
  if (hasBrand("heic", "heix", "mif1")) return "HEIC";
  if (has(bytes, 0, "II*\0") || has(bytes, 0, "MM\0*")) return "TIFF";
  if (has(bytes, 0, "GIF87a") || has(bytes, 0, "GIF89a")) return "GIF";
  if (has(bytes, 0, "\xff\x0a") || has(bytes, 0, "\0\0\0\x0cJXL ")) return "JPEG XL";
  return null;
}

/**
 * @param {number} width
 * @param {number} height
 * @param {string} [format]
 */
export function checkSize(width, height, format) {
  if (!(width * height > 0)) throw new PictureError("damaged", { format });
  if (Math.max(width, height) > MAX_SIDE_PIXELS || width * height > MAX_PIXELS) {
    throw new PictureError("too-large", { format, width, height });
  }
}

/**
 * Checks a file before a browser decodes it. The size is as stored, before the EXIF orientation (1 to 8) is applied.
 * A position in a compressed text of a PNG file is not seen.
 * @param {Uint8Array} file
 * @throws {PictureError}
 */
export function inspect(file) {
  const format = formatOf(file);
  if (format === null) throw new PictureError("not-a-picture");
  if (format !== "JPEG" && format !== "PNG" && format !== "WebP") throw new PictureError("unsupported", { format });
  if (file.length > MAX_FILE_BYTES) throw new PictureError("too-large", { format });

  const { walk, pixelsPerByte } = FORMATS[format];
  const headers = new Headers();
  const isComplete = walk(file, headers);
  const { width, height, hasPosition, orientation } = headers;
  checkSize(width, height, format);
  if (!isComplete || (width * height) / pixelsPerByte > file.length) throw new PictureError("damaged", { format });
  return { format, width, height, hasPosition, orientation: orientation >= 1 && orientation <= 8 ? orientation : 1 };
}

/** No file holds more pixels in a byte: JPEG needs a bit for each block, and PNG's compression ends at 1 : 1032. */
const FORMATS = {
  JPEG: { walk: walkJpeg, pixelsPerByte: 8 * 64 },
  PNG: { walk: walkPng, pixelsPerByte: 8 * 1032 },
  WebP: { walk: walkWebp, pixelsPerByte: Number.POSITIVE_INFINITY },
};

class Headers {
  width = 0;
  height = 0;
  orientation = Number.NaN;
  hasPosition = false;

  /**
   * The first size is the picture's. Returns false for a larger one after it, which would evade the limit.
   * @param {number} width
   * @param {number} height
   */
  noteSize(width, height) {
    if (this.width * this.height === 0) Object.assign(this, { width, height });
    return width <= this.width && height <= this.height;
  }

  /** @param {Uint8Array} data */
  noteExif(data) {
    const exif = readExif(data);
    if (Number.isNaN(this.orientation)) this.orientation = exif.orientation;
    this.hasPosition ||= exif.hasPosition;
  }

  /** @param {Uint8Array} text */
  noteText(text) {
    this.hasPosition ||= namesAPosition(text);
  }
}

/** @typedef {(file: Uint8Array, headers: Headers) => boolean} Walk Returns false if the file is incomplete. */

/** @type {Walk} */
function walkJpeg(file, headers) {
  for (let at = file.indexOf(0xff); at >= 0; at = file.indexOf(0xff, at)) {
    const marker = file[++at];
    // This passes over compressed data, with its escaped bytes and restart markers.
    if (marker <= 1 || marker === 0xff || (marker >= 0xd0 && marker <= 0xd8)) continue;
    if (marker === 0xd9) return true;
    const end = at + 1 + numberAt(file, at + 1, 2);
    if (!(end >= at + 3 && end <= file.length)) return false;
    const body = file.subarray(at + 3, end);
    const isFrame = marker >= 0xc0 && marker <= 0xcf && ![0xc4, 0xc8, 0xcc].includes(marker);
    if (isFrame && !headers.noteSize(numberAt(body, 3, 2), numberAt(body, 1, 2))) return false;
    if (marker === 0xe1 && has(body, 0, "Exif\0\0")) headers.noteExif(body);
    else if (marker === 0xe1) headers.noteText(body);
    at = end;
  }
  return false;
}

/** @type {Walk} */
function walkPng(file, headers) {
  for (let at = 8; ;) {
    const end = at + 8 + numberAt(file, at, 4);
    if (!(end <= file.length)) return false;
    const name = String.fromCharCode(...file.subarray(at + 4, at + 8));
    const body = file.subarray(at + 8, end);
    if (name === "IHDR" && !headers.noteSize(numberAt(body, 0, 4), numberAt(body, 4, 4))) return false;
    if (name === "eXIf") headers.noteExif(body);
    if (name === "iTXt" || name === "tEXt") headers.noteText(body);
    if (name === "IEND") return true;
    at = end + 4;
  }
}

/** @type {Walk} */
function walkWebp(file, headers) {
  const fileEnd = 8 + numberAt(file, 4, 4, true);
  if (fileEnd > file.length) return false;
  for (let at = 12; at + 8 <= fileEnd;) {
    const end = at + 8 + numberAt(file, at + 4, 4, true);
    if (end > fileEnd) return false;
    const name = String.fromCharCode(...file.subarray(at, at + 4));
    const body = file.subarray(at + 8, end);
    /** @type {(from: number, length: number) => number} */
    const field = (from, length) => numberAt(body, from, length, true);
    if (name === "VP8X" && !headers.noteSize(field(4, 3) + 1, field(7, 3) + 1)) return false;
    if (name === "VP8 " && !headers.noteSize(field(6, 2) % 0x4000, field(8, 2) % 0x4000)) return false;
    if (name === "VP8L" && !headers.noteSize((field(1, 4) % 0x4000) + 1, ((field(1, 4) >> 14) & 0x3fff) + 1))
      return false;
    if (name === "EXIF") headers.noteExif(body);
    if (name === "XMP ") headers.noteText(body);
    // A frame of an animation has chunks of its own, after 16 bytes.
    at = name === "ANMF" ? at + 24 : end + (body.length % 2);
  }
  return true;
}
