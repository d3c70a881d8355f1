// Stand-ins for erased and withheld entries. An erasure is proven by its decision; a withholding is the source's word.

import { concat, equal, fromUtf8, hash, hex, parseHexHash } from "./bytes.js";
import { fingerprint } from "./identity.js";
import { Reader } from "./reader.js";
import { unusable } from "./source.js";

/** @import * as api from "./index.js" */
/** @import { Tiles } from "./tiles.js" */
/** @typedef {{ shown: api.Redacted, withdrawer: Uint8Array | null }} Redaction */

const DECISION = [1, 6];
const ERASED = 0x86;
const WITHHELD = 0x87;
const WITHDRAWAL_BIT = 0x8000;
const MAX_REASON_CHARACTERS = 500;

/**
 * Reads an item of a council's bundle, if it stands in for an entry about this digest.
 * @param {string} sha256
 * @param {bigint} index
 * @param {Uint8Array} item
 * @param {Tiles} tiles
 * @returns {Promise<Redaction | null>}
 */
export async function redactionAbout(sha256, index, item, tiles) {
  if (item[0] !== 1 || ![ERASED, WITHHELD].includes(item[1])) return null;
  const reader = new Reader(item.subarray(2), "registry");
  const { bytes, signer, keys, isWithdrawal } = readTombstone(reader, index);
  const wanted = hash([0x13], parseHexHash(sha256) ?? []);
  if (!keys.some((key) => equal(key, wanted))) return null;
  if (item[1] === WITHHELD) return withheld(index, fromUtf8(reader.rest) ?? "");

  const decision = reader.u64();
  if (decision >= tiles.size) {
    return withheld(index, `the source names decision ${decision}, which its checkpoint does not prove`);
  }
  await tiles.prove(decision, concat(DECISION, reader.bytes(32), bytes));

  const reason = `erased by decision ${decision}`;
  return {
    shown: { index: Number(index), decision: Number(decision), reason, fingerprint: fingerprint(hex(signer)) },
    withdrawer: isWithdrawal ? signer : null,
  };
}

/** @param {bigint} index @param {string} text @returns {Redaction} */
function withheld(index, text) {
  const reason = `withheld: ${text.slice(0, MAX_REASON_CHARACTERS).replace(/\p{C}/gu, " ")}`;
  return { shown: { index: Number(index), decision: null, reason, fingerprint: null }, withdrawer: null };
}

/** @param {Reader} reader @param {bigint} index */
function readTombstone(reader, index) {
  const start = reader.rest;
  if (reader.u64() !== index) throw unusable(`the stand-in for entry ${index} describes another entry`);
  // A search needs neither the entry's kind, length and hashes, nor the digest of its vkey.
  reader.bytes(2 + 2 + 32 + 32);
  const signer = reader.bytes(32);
  reader.bytes(32);

  const count = reader.number(2);
  const keys = Array.from({ length: count % WITHDRAWAL_BIT }, () => reader.bytes(32));
  return { bytes: reader.since(start), signer, keys, isWithdrawal: count >= WITHDRAWAL_BIT };
}
