// Text files as people have them: saved on Windows, sent by mail, opened in an editor.

import { utf8 } from "./bytes.js";
import { Failure, Unreadable } from "./failure.js";

/** A file is not text in a known encoding. */
export class Undecodable extends Error {}

/**
 * Parses a text file as it is and, if that fails, as it was before an editor, mail or Windows changed it. A file that
 * parses as it is always means what its bytes say.
 * @template T
 * @param {Uint8Array} bytes
 * @param {(bytes: Uint8Array) => T} parse
 */
export function parseSaved(bytes, parse) {
  try {
    return parse(bytes);
  } catch (error) {
    try {
      return parse(utf8(restoreText(bytes)));
    } catch (cause) {
      if (cause instanceof Undecodable && error instanceof Failure) throw new Unreadable(error.check, cause.message);
      throw error;
    }
  }
}

/**
 * Returns a text file as a plain editor would have saved it: with LF at the end of each line, no blanks before it, and
 * no empty lines at the start and end.
 * @param {Uint8Array} bytes
 */
export function restoreText(bytes) {
  const text = decodeText(bytes);
  const lines = text.split(text.includes("\n") ? "\n" : "\r").map(withoutTrailingBlanks);
  const first = lines.findIndex(Boolean);
  if (first < 0) return "";
  const last = lines.length - 1 - [...lines].reverse().findIndex(Boolean);
  return `${lines.slice(first, last + 1).join("\n")}\n`;
}

/** A regular expression would start over at each blank, which takes quadratic time. @param {string} line */
function withoutTrailingBlanks(line) {
  let end = line.length;
  while (end > 0 && " \t\r".includes(line[end - 1])) end -= 1;
  return line.slice(0, end);
}

/** Only a byte-order mark makes a file UTF-16. @param {Uint8Array} bytes */
export function encodingOf([first, second]) {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}

/** Returns a file's text without its byte-order marks. Throws `Undecodable`. @param {Uint8Array} bytes */
export function decodeText(bytes) {
  const encoding = encodingOf(bytes);
  // UTF-32 begins with the same mark as UTF-16, and then has zeros.
  const isUtf32 = encoding !== "utf-8" && bytes[2] === 0 && bytes[3] === 0;
  if (isUtf32 || (encoding === "utf-8" && bytes.subarray(0, 2).includes(0))) {
    throw new Undecodable("the file looks like UTF-16 without a byte-order mark, or UTF-32; save it as UTF-8");
  }
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes).replace(/^\ufeff+/, "");
  } catch {
    throw new Undecodable(`the file is not valid ${encoding.toUpperCase()}; save it as UTF-8`);
  }
}
