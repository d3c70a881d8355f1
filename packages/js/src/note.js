// Signed notes (C2SP signed-note), and the lines by which logs and witnesses sign checkpoints.

import { ml_dsa44 } from "@noble/post-quantum/ml-dsa.js";
import { concat, fromBase64, hash, hex, readU64, u64, utf8 } from "./bytes.js";
import { parseCheckpoint, RECENT_CHECKPOINTS } from "./checkpoint.js";
import { holds } from "./ed25519.js";
import { Unreadable } from "./failure.js";
import { Recent } from "./recent.js";
import { cached } from "./signature-cache.js";
import { COSIGNER, LOG, isKeyName } from "./vkey.js";

const MAX_NOTE_BYTES = 512 * 1024;
const MAX_TEXT_BYTES = 64 * 1024;
const MAX_LINE_BYTES = 8 * 1024;
const MAX_SIGNATURES = 100;

const mlDsaHolds = cached((signature, message, key) => ml_dsa44.verify(signature, message, key));

const malformed = (reason) => new Unreadable("receipt", reason);

/** @type {Recent<ReturnType<typeof parse>>} */
const recent = new Recent(RECENT_CHECKPOINTS);

/** A note's text and signature lines, none of them checked. */
export const parseNote = (note) => recent.get(note, () => parse(note));

function parse(note) {
  if (utf8(note).length > MAX_NOTE_BYTES) throw malformed("the checkpoint's note is too long");
  const end = note.lastIndexOf("\n\n");
  if (end < 0) throw malformed("the note has no empty line between text and signatures");
  const [text, lines] = [note.slice(0, end + 1), note.slice(end + 2).split("\n")];
  if (utf8(text).length > MAX_TEXT_BYTES) throw malformed("the note's text is too long");
  if (/[\x00-\x09\x0b-\x1f]/.test(text)) throw malformed("the note has a control character; only LF may occur");
  if (lines.pop() !== "") throw malformed("the note's last line has no line feed; the receipt may be cut off");
  if (lines.length === 0) throw malformed("the note has no signature");
  if (lines.length > MAX_SIGNATURES) throw malformed(`a note has at most ${MAX_SIGNATURES} signatures`);
  return { text, signatures: lines.map(parseLine), whole: note };
}

function parseLine(line) {
  const [, name, base64] = /^\u2014 ([^ ]*) (.*)$/s.exec(line) ?? [];
  const bytes = base64 === undefined ? null : fromBase64(base64);
  if (!bytes || bytes.length < 5 || !isKeyName(name) || utf8(line).length > MAX_LINE_BYTES) {
    throw malformed("a signature line is an em dash, a name and base64, with single spaces between");
  }
  return { name, id: hex(bytes.subarray(0, 4)), bytes: bytes.subarray(4) };
}

/**
 * The listed keys that have signed a note, each once with its earliest time.
 *
 * Lines by other keys are ignored; for one by a listed key that does not hold, `refuse` makes the error.
 * The keys in `outside` may also have cosigned the plain checkpoint, without its extension lines.
 */
export function signers({ text, signatures }, keys, refuse, outside = []) {
  const signed = new Map();
  for (const line of signatures) {
    // Names and ids can collide; the line holds if it does for one of the keys that it names.
    const isPlain = (key) => outside.includes(key) && key.type === COSIGNER && plainId(key) === line.id;
    const named = keys.filter((key) => key.name === line.name && (key.id === line.id || isPlain(key)));
    const signer = named.find((key) => lineHolds(line.bytes, key.id === line.id ? text : plainText(text), key));
    if (signer) {
      const time = signer.type === LOG ? null : readU64(line.bytes);
      if (!signed.has(signer) || time < signed.get(signer)) signed.set(signer, time);
    } else if (named.length > 0) {
      throw refuse(named[named.length - 1]);
    }
  }
  return signed;
}

/** @param {string} text */
const plainText = (text) => `${text.split("\n", 3).join("\n")}\n`;

/**
 * The key id under which a note carries a cosignature of the plain checkpoint.
 * @param {import("./vkey.js").Vkey} vkey
 */
const plainId = ({ name, key }) => hex(hash(utf8(`${name}\n`), [0xff], utf8("jurat/v1/plain-cosignature"), key).subarray(0, 4));

function lineHolds(bytes, text, { type, name, key }) {
  if (type === LOG) return holds(bytes, utf8(text), key);
  if (bytes.length < 8 || readU64(bytes) >> 63n !== 0n) return false;
  const [time, signature] = [readU64(bytes), bytes.subarray(8)];
  if (type === COSIGNER) return holds(signature, utf8(`cosignature/v1\ntime ${time}\n${text}`), key);
  return signature.length === 2420 && mlDsaHolds(signature, subtreeMessage(text, name, time), key);
}

/** What an ML-DSA cosigner signs: the whole tree, without the checkpoint's extension lines. */
function subtreeMessage(text, cosigner, time) {
  const { origin, size, root } = parseCheckpoint(text);
  const named = (name) => concat([utf8(name).length], utf8(name));
  return concat(utf8("subtree/v1\n\0"), named(cosigner), u64(time), named(origin), u64(0n), u64(size), root);
}

