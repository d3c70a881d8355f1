// The two facts that matter in EXIF and XMP data: the orientation, and whether there is a position.

const ORIENTATION = 0x0112;
const GPS_DIRECTORY = 0x8825;
const LATITUDE = 2;
const LONGITUDE = 4;

/**
 * Whether bytes have a text, in Latin-1, at a position.
 * @type {(bytes: Uint8Array, at: number, text: string) => boolean}
 */
export const has = (bytes, at, text) => [...text].every((letter, n) => bytes[at + n] === letter.charCodeAt(0));

/**
 * A whole number, or NaN if the bytes end before it.
 * @param {Uint8Array} bytes
 * @param {number} at
 * @param {number} length
 */
export function numberAt(bytes, at, length, isLittleEndian = false) {
  let number = 0;
  for (let n = 0; n < length; n++) number = 256 * number + bytes[at + (isLittleEndian ? length - 1 - n : n)];
  return number;
}

/** @param {Uint8Array} data With or without the label that it has in JPEG files. */
export function readExif(data) {
  const tiff = has(data, 0, "Exif\0\0") ? data.subarray(6) : data;
  const isLittleEndian = has(tiff, 0, "II");
  /** @type {(at: number, length: number) => number} */
  const number = (at, length) => numberAt(tiff, at, length, isLittleEndian);

  /**
   * Finds the value of a tag, in the directory whose offset is stored at `pointer`.
   * @type {(pointer: number, tag: number) => number}
   */
  const field = (pointer, tag) => {
    const directory = number(pointer, 4);
    const end = Math.min(tiff.length, directory + 2 + 12 * number(directory, 2));
    for (let at = directory + 2; at < end; at += 12) {
      if (number(at, 2) === tag) return at + 8;
    }
    return Number.NaN;
  };
  // Cameras without a fix write a directory without coordinates, and phones hide a position with zeros.
  const hasPosition = [LATITUDE, LONGITUDE].some((tag) => {
    const fractions = number(field(field(4, GPS_DIRECTORY), tag), 4);
    return fractions + 24 <= tiff.length && [0, 8, 16].some((at) => number(fractions + at, 4) > 0);
  });
  return { orientation: number(field(4, ORIENTATION), 2), hasPosition };
}

/**
 * Whether XMP data, or another text, has a field for a latitude.
 * @param {Uint8Array} text
 */
export const namesAPosition = (text) => /GPSLatitude/i.test(new TextDecoder().decode(text));
