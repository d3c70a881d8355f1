// GPS positions in the metadata of photos. All formats embed EXIF and XMP data as it is, so none has to be parsed.

import { joined } from "./bytes.js";
import { digest, digestWith } from "./digest.js";
import { fieldsOf } from "./json.js";
import { has, namesAPosition, readExif } from "./metadata.js";
import { quoted } from "./options.js";

/** @import * as api from "./index.js" */

/** Number of bytes at a file's start that are searched. */
const MAX_SEARCHED_BYTES = 256 * 1024 * 1024;
/** Number of EXIF headers that are followed. A photo has one for each embedded picture. */
const MAX_HEADERS = 64;
const ASTERISK = 0x2a;
/** The texts of a PNG file in which editors keep EXIF or XMP data, compressed or in hex. */
const PACKED_PROFILE = /Raw profile type (exif|APP1|xmp)|zTXtXML:com.adobe.xmp|iTXtXML:com.adobe.xmp\0[^\0]/i;

/**
 * Hashes a photo's file. If it gets an address, the same pass looks for a position, since a stream can't rewind.
 * @param {api.Content} file
 * @param {string | URL | undefined} url
 * @param {api.Options} options
 * @returns {Promise<{ sha256: string, warning?: string }>}
 */
export async function digestAndWarning(file, url, options) {
  if (url === undefined || fieldsOf(file).sha256) return { sha256: await digest(file, options) };
  /** @type {Uint8Array[]} */
  const pieces = [];
  let room = MAX_SEARCHED_BYTES;
  const sha256 = await digestWith(file, options, (/** @type {Uint8Array} */ piece) => {
    // A stream may fill the same buffer again.
    if (room > 0) pieces.push(new Uint8Array(piece.subarray(0, room)));
    room -= piece.length;
  });
  const finding = findingIn(joined(pieces));
  const advice = "which anyone can read if you serve it there: keep this file off your server, or take it down";
  return { sha256, warning: finding && `the file for ${quoted(String(url))} ${finding} a GPS position, ${advice}` };
}

/** @param {Uint8Array} data */
function findingIn(data) {
  if (headersIn(data).some((at) => readExif(data.subarray(at)).hasPosition) || namesAPosition(data)) return "has";
  return PACKED_PROFILE.test(new TextDecoder().decode(data)) ? "has packed metadata that may have" : undefined;
}

/** @param {Uint8Array} data */
function headersIn(data) {
  const starts = [];
  for (let at = data.indexOf(ASTERISK); at >= 0 && starts.length < MAX_HEADERS; at = data.indexOf(ASTERISK, at + 1)) {
    if (data[at + 1] === 0 && has(data, at - 2, "II")) starts.push(at - 2);
    if (data[at - 1] === 0 && has(data, at - 3, "MM")) starts.push(at - 3);
  }
  return starts;
}
