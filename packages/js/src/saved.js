// Text files as people have them: saved on Windows, sent by mail, opened in an editor.

import { fromOctets, toOctets, utf8 } from "./bytes.js";

/**
 * Parses a text file as it is and, if that fails, as it was before an editor, mail or Windows changed it. A file that
 * parses as it is always means what its bytes say.
 */
export function parseSaved(bytes, parse) {
  try {
    return parse(bytes);
  } catch (error) {
    try {
      return parse(restoreText(bytes));
    } catch {
      throw error;
    }
  }
}

/**
 * A text file as a plain editor would have saved it: in UTF-8 without a byte-order mark, with LF at the end of each
 * line, no blanks before it, and no empty lines at the start and end.
 */
export function restoreText(bytes) {
  const text = toOctets(decodeUtf16(bytes) ?? bytes).replace(/^(\xef\xbb\xbf)+/, "");
  const lines = text.split(text.includes("\n") ? "\n" : "\r").map(withoutTrailingBlanks);
  const isFilled = (line) => line !== "";
  const first = lines.findIndex(isFilled);
  if (first < 0) return new Uint8Array();
  const last = lines.length - 1 - [...lines].reverse().findIndex(isFilled);
  return fromOctets(`${lines.slice(first, last + 1).join("\n")}\n`);
}

/** A regular expression would start over at each blank, which takes quadratic time. @param {string} line */
function withoutTrailingBlanks(line) {
  let end = line.length;
  while (end > 0 && " \t\r".includes(line[end - 1])) end -= 1;
  return line.slice(0, end);
}

/** The bytes in UTF-8, if they are UTF-16. Without a mark, an ASCII character at the start gives it away. */
export function decodeUtf16(bytes) {
  const [first, second] = bytes;
  const isMarked = (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);
  const isLittle = isMarked ? first === 0xff : first > 0 && second === 0;
  if (!isMarked && !isLittle && !(first === 0 && second > 0)) return null;
  try {
    const decoder = new TextDecoder(isLittle ? "utf-16le" : "utf-16be", { fatal: true, ignoreBOM: true });
    return utf8(decoder.decode(bytes.subarray(isMarked ? 2 : 0)));
  } catch {
    return null;
  }
}
