// The parts of PNG and WebP files that hold EXIF data. Browsers differ in which of them they apply.

import { numberAt } from "../../js/src/metadata.js";

const PNG_SIGNATURE_BYTES = 8;
/** A chunk's length, name and checksum. */
const CHUNK_OVERHEAD_BYTES = 12;
/** The byte of a WebP file, and the bit in it, that announce EXIF data. */
const WEBP_FLAGS_AT = 20;
const WEBP_EXIF_FLAG = 0x08;

/** The beginnings of the PNG texts in which editors keep EXIF or XMP data, compressed or in hex. */
const PACKED_PROFILE = /^(....Raw profile type (exif|APP1|xmp)|zTXtXML:com.adobe.xmp|iTXtXML:com.adobe.xmp\0[^\0])/i;

/** Yields the place of each chunk, and its name with its first bytes. @param {Uint8Array} png */
function* chunksOf(png) {
  for (let start = PNG_SIGNATURE_BYTES; start + CHUNK_OVERHEAD_BYTES <= png.length;) {
    const end = start + CHUNK_OVERHEAD_BYTES + numberAt(png, start, 4);
    yield { start, end, beginning: String.fromCharCode(...png.subarray(start + 4, Math.min(end, start + 32))) };
    start = end;
  }
}

/** Whether a file has metadata in which the page would miss a GPS position. @param {Uint8Array} png */
export function hasPackedProfile(png) {
  for (const { beginning } of chunksOf(png)) if (PACKED_PROFILE.test(beginning)) return true;
  return false;
}

/** Returns a file that no browser turns. @param {Uint8Array<ArrayBuffer>} bytes @param {"PNG" | "WebP"} format */
export function withoutExif(bytes, format) {
  if (format === "WebP") {
    const start = bytes.slice(0, WEBP_FLAGS_AT + 1);
    start[WEBP_FLAGS_AT] &= ~WEBP_EXIF_FLAG;
    return new Blob([start, bytes.subarray(start.length)]);
  }

  const pieces = [];
  let kept = 0;
  for (const { start, end, beginning } of chunksOf(bytes)) {
    if (!beginning.startsWith("eXIf")) continue;
    pieces.push(bytes.subarray(kept, start));
    kept = end;
  }
  return new Blob([...pieces, bytes.subarray(kept)]);
}
