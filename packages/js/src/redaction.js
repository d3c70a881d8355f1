// Stand-ins for erased and withheld entries. An erasure is proven by its decision; a withholding is the source's word.

import { concat, fromUtf8, hash, hex, parseHexHash } from "./bytes.js";
import { fingerprint, fingerprintOf } from "./identity.js";
import { quoted } from "./options.js";
import { Reader } from "./reader.js";
import { unusable } from "./source.js";

/** @import * as api from "./index.js" */
/** @import { Tiles } from "./tiles.js" */

const DECISION = [1, 6];
const ERASED = 0x86;
const WITHHELD = 0x87;
const MAX_REASON_CHARACTERS = 500;

/**
 * Reads an item of a council's bundle, if it stands in for an entry about this digest.
 * @param {string} sha256
 * @param {bigint} index
 * @param {Uint8Array} item
 * @param {Tiles} tiles
 * @returns {Promise<api.Redacted | null>}
 */
export async function redactionAbout(sha256, index, item, tiles) {
  const standIn = readStandIn(item);
  if (!standIn) return null;
  if (standIn.index !== index) throw unusable(`the stand-in for entry ${index} describes another entry`);
  if (!standIn.isAbout(sha256)) return null;
  if (standIn.isWithheld) return withheld(index, fromUtf8(standIn.cause) ?? "");

  const { decision, isProven } = await decisionOn(standIn, tiles);
  if (!isProven) {
    return withheld(index, `the source names decision ${decision}, which its checkpoint does not prove`);
  }
  const reason = `erased by decision ${decision}`;
  return { index: Number(index), decision: Number(decision), reason, fingerprint: standIn.fingerprint };
}

/**
 * Proves the decision that erased an entry, unless it is past the checkpoint.
 * @param {{ cause: Uint8Array, tombstone: Uint8Array }} standIn
 * @param {Tiles} tiles
 */
export async function decisionOn({ cause, tombstone }, tiles) {
  const reader = new Reader(cause, "registry");
  const decision = reader.u64();
  const isProven = decision < tiles.size;
  if (isProven) await tiles.prove(decision, concat(DECISION, reader.bytes(32), tombstone));
  return { decision, isProven };
}

/** Returns a file's key in the subject map. @param {string} sha256 */
export const mapKeyOf = (sha256) => hex(hash([0x13], parseHexHash(sha256) ?? []));

/**
 * Returns the leaf that proves a stand-in: that of its decision or, if it is only withheld, the entry's own.
 * @param {NonNullable<ReturnType<typeof readStandIn>>} standIn
 */
export function provingLeaf({ index, isWithheld, leaf, tombstone, cause }) {
  if (isWithheld) return { index, leaf };
  const reader = new Reader(cause, "registry");
  return { index: reader.u64(), leaf: hash([0], DECISION, reader.bytes(32), tombstone) };
}

/** @param {bigint} index @param {string} text @returns {api.Redacted} */
function withheld(index, text) {
  const reason = `withheld: ${quoted(text, MAX_REASON_CHARACTERS)}`;
  return { index: Number(index), decision: null, reason, fingerprint: null };
}

/** Decodes an item if it is a stand-in. Nothing is verified. @param {Uint8Array} item */
export function readStandIn(item) {
  if (item[0] !== 1 || ![ERASED, WITHHELD].includes(item[1])) return null;
  const reader = new Reader(item.subarray(2), "registry");
  const start = reader.rest;
  const index = reader.u64();
  // A reader needs neither the entry's kind, length and other hash, nor the digest of its vkey.
  reader.bytes(2 + 2);
  const leaf = reader.bytes(32);
  reader.bytes(32);
  const signer = reader.bytes(32);
  reader.bytes(32);

  const keys = Array.from({ length: reader.number(2) }, () => hex(reader.bytes(32)));
  return {
    index,
    isWithheld: item[1] === WITHHELD,
    fingerprint: fingerprint(hex(signer)),
    leaf,
    /** Its subjects' keys in the subject map. */
    keys,
    tombstone: reader.since(start),
    cause: reader.rest,
    files: keys.length,
    /** @param {string} sha256 */
    isAbout: (sha256) => keys.includes(mapKeyOf(sha256)),
  };
}

/** Returns the signer's key in a stand-in, unchecked. @param {Uint8Array} standIn */
export const signerIn = (standIn) => standIn.subarray(78, 110);

/**
 * Returns the key that signed an erased entry. Its bundle may be fetched again, so the proven fingerprint checks it.
 * @param {Pick<api.Redacted, "index" | "fingerprint">} erased
 * @param {Tiles} tiles
 */
export async function signerOf({ index, fingerprint: proven }, tiles) {
  const key = signerIn(await tiles.entry(BigInt(index)));
  if (fingerprintOf(key) !== proven) throw unusable(`the node has changed the stand-in for entry ${index}`);
  return key;
}
