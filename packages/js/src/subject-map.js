// Proofs from the subject map: exactly which entries of a log are about a digest.

import { equal, fromUtf8, hash, hex, parseDecimal, parseHash, parseHexHash, u64 } from "./bytes.js";
import { parseCheckpoint } from "./checkpoint.js";
import { Failure, Unreadable } from "./failure.js";
import { parseNote } from "./note.js";
import { MAX_RECEIPT_BYTES } from "./receipt.js";
import { parseSaved } from "./saved.js";

/** @typedef {ReturnType<typeof parseProof>} SubjectProof */

const ROOT_LINE = "jurat.subjects ";
const KEY_BITS = 256;

/** @template T @param {T | null | false} value */
function required(value) {
  if (value === null || value === false) throw new Unreadable("receipt", "not a well-formed subject proof");
  return value;
}

/** @param {string} text */
const parseBit = (text) => required(required(parseDecimal(text)) < KEY_BITS && Number(text));

/** Keeps the first bits of a key, and clears the others. @param {Uint8Array} key @param {number} bits */
const prefixOf = (key, bits) => key.map((byte, at) => byte & (0xff00 >> Math.min(8, Math.max(0, bits - 8 * at))));

/** The hash by which the map commits to a subject's entries. @param {bigint[]} indexes @param {Uint8Array} earlier */
export const chainOf = (indexes, earlier = new Uint8Array(32)) =>
  indexes.reduce((chain, index) => hash([0x12], chain, u64(index)), earlier);

/** @param {Uint8Array} bytes @param {boolean} needsEpoch @returns {SubjectProof} */
export const readProof = (bytes, needsEpoch) =>
  parseSaved(required(bytes.length <= MAX_RECEIPT_BYTES && bytes), (/** @type {Uint8Array} */ saved) =>
    parseProof(saved, needsEpoch),
  );

/** @param {Uint8Array} bytes @param {boolean} needsEpoch */
function parseProof(bytes, needsEpoch) {
  const text = required(fromUtf8(bytes));
  const gap = required(text.includes("\n\n") && text.indexOf("\n\n"));
  const [header, named = "", end = "", ...lines] = text.slice(0, gap).split("\n");
  required(header === "jurat/v1/subject-proof" && named.startsWith("subject ") && lines.length <= KEY_BITS);

  const subject = required(parseHexHash(named.slice("subject ".length)));
  const key = hash([0x13], subject);
  const branchings = lines.map((line) => {
    const [, bit, sibling] = required(/^(\S+) (\S+)$/.exec(line));
    return { bit: parseBit(bit), sibling: required(parseHash(sibling)) };
  });
  required(branchings.slice(1).every(({ bit }, at) => bit < branchings[at].bit));

  const note = parseNote(text.slice(gap + 2));
  return {
    sha256: hex(subject),
    key,
    end: parseEnd(end, key),
    branchings,
    note,
    checkpoint: parseCheckpoint(note.text, needsEpoch),
  };
}

/**
 * Parses the node at which the search for a key ends. All keys below it begin with the first `bits` of `prefix`.
 * @param {string} line
 * @param {Uint8Array} key
 */
function parseEnd(line, key) {
  if (line === "absent") return null;

  const inner = /^absent inner (\S+) (\S+) (\S+) (\S+)$/.exec(line);
  if (inner) {
    const bits = parseBit(inner[1]);
    const prefix = required(parseHexHash(inner[2]));
    required(equal(prefix, prefixOf(prefix, bits)));
    const sides = inner.slice(3).map((side) => required(parseHash(side)));
    return { bits, prefix, hash: hash([0x11, bits], prefix, ...sides), entries: null };
  }

  const leaf = required(/^(?:present|absent leaf (\S+)) (\S+) (\S+) (\S+)$/.exec(line));
  const prefix = leaf[1] ? required(parseHexHash(leaf[1])) : key;
  const first = required(parseDecimal(leaf[2]));
  const count = required(parseDecimal(leaf[3]));
  const chain = required(parseHash(leaf[4]));
  const entries = leaf[1] ? null : { first, count, chain };
  return { bits: KEY_BITS, prefix, hash: hash([0x10], prefix, u64(first), u64(count), chain), entries };
}

/**
 * Checks that a proof leads to the map's root in its checkpoint, whose signatures are not checked.
 * @param {SubjectProof} proof
 */
export function checkPath(proof) {
  const lines = proof.checkpoint.extensions.filter((line) => line.startsWith(ROOT_LINE));
  if (lines.length === 0) throw new Failure("inclusion", "the checkpoint commits to no subject map");
  const root = required(lines.length === 1 && parseHash(lines[0].slice(ROOT_LINE.length)));
  if (!equal(rootOf(proof) ?? [], root)) throw new Failure("inclusion", "the proof does not lead to the map's root");
}

/** @param {SubjectProof} proof */
function rootOf({ key, end, branchings }) {
  if (!end) return branchings.length === 0 ? hash() : null;
  if (!end.entries && equal(prefixOf(key, end.bits), prefixOf(end.prefix, end.bits))) return null;

  let reached = end.hash;
  let below = end.bits;
  for (const { bit, sibling } of branchings) {
    if (bit >= below || !equal(prefixOf(key, bit + 1), prefixOf(end.prefix, bit + 1))) return null;
    const isRight = key[bit >> 3] & (0x80 >> (bit & 7));
    reached = hash([0x11, bit], prefixOf(key, bit), ...(isRight ? [sibling, reached] : [reached, sibling]));
    below = bit;
  }
  return reached;
}
