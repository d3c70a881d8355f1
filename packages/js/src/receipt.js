// Receipts (C2SP tlog-proof): an attestation, its place in the log, and a checkpoint that covers it.

import { fromBase64, fromUtf8, parseDecimal, parseHash } from "./bytes.js";
import { Unreadable } from "./failure.js";
import { parseNote } from "./note.js";
import { parseSaved } from "./saved.js";

export const MAX_RECEIPT_BYTES = 1024 * 1024;
const MAX_HASHES = 63;

const malformed = (reason) => new Unreadable("receipt", reason);

/** Reads a receipt as people have it: its parts, well-formed but not checked. */
export const readReceipt = (bytes) =>
  parseSaved(bytes.subarray(0, MAX_RECEIPT_BYTES + 1), parseReceipt);

function parseReceipt(bytes) {
  if (bytes.length > MAX_RECEIPT_BYTES) throw malformed(`a receipt has at most ${MAX_RECEIPT_BYTES} bytes`);
  const text = fromUtf8(bytes);
  if (text === null) throw malformed("the receipt is not UTF-8");
  const end = text.indexOf("\n\n");
  const [header, ...lines] = text.slice(0, Math.max(end, 0)).split("\n");
  if (!text.startsWith("c2sp.org/tlog-proof@v1\n")) {
    throw malformed("not a receipt: the first line is not c2sp.org/tlog-proof@v1");
  }
  if (end < 0 || header === "") throw malformed("the receipt has no checkpoint");
  const extra = lines[0]?.startsWith("extra ") ? fromBase64(lines.shift().slice("extra ".length)) : new Uint8Array();
  if (!extra) throw malformed("the receipt's extra data is not base64");
  const index = lines[0]?.startsWith("index ") ? parseDecimal(lines.shift().slice("index ".length)) : null;
  if (index === null || index >= 2n ** 63n - 1n) throw malformed("the receipt has no index of an entry");
  const hashes = lines.map(parseHash);
  if (hashes.length > MAX_HASHES) throw malformed(`a proof has at most ${MAX_HASHES} hashes`);
  if (hashes.includes(null)) throw malformed("a hash of the receipt's proof is not 32 bytes in base64");
  return { extra, index, hashes, note: parseNote(text.slice(end + 2)) };
}
