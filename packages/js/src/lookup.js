// The entries of a log about a digest. A node or a look-up file says where to look; each entry is then proven.

import { equal, fromUtf8, hex, toBase64, utf8 } from "./bytes.js";
import { parseCheckpoint } from "./checkpoint.js";
import { Failure } from "./failure.js";
import { dateOf, readStanding } from "./identity.js";
import { fieldsOf, itemsOf, textOf } from "./json.js";
import { parseNote } from "./note.js";
import { checkProof, UNPROVEN } from "./proof.js";
import { readReceipt } from "./receipt.js";
import { redactionAbout } from "./redaction.js";
import { objectIn, unusable } from "./source.js";
import { envelopeOf, leafHash, parseAttestation } from "./statement.js";
import { chainOf } from "./subject-map.js";
import { Tiles, WIDTH } from "./tiles.js";

/** @import { Anchor } from "./anchor.js" */
/** @import { Redacted } from "./index.js" */
/** @import { Source } from "./source.js" */
/** @import { Attestation } from "./statement.js" */
/** @import { Vkey } from "./vkey.js" */
/** @typedef {{ index: bigint, envelope: Uint8Array, attestation: Attestation, hashes: Uint8Array[] }} Entry */
/** @typedef {Awaited<ReturnType<Lookup["open"]>>} Search */

const PAGE_ENTRIES = 1000;
const RUN_ENTRIES = 65536n;
const RECORD_BYTES = 6;
const MAX_SCANNED_BUNDLES = 1024;
/** Erased entries may take only a part of these bundles, so that they never make a log too large to search. */
const MAX_SCANNED_ERASED = 256;

export class Lookup {
  /** @param {Source} source @param {Anchor} anchor */
  constructor(source, anchor) {
    this.source = source;
    this.anchor = anchor;
  }

  /**
   * Gets a verified checkpoint, with a proof about the digest unless the log is only published.
   * @param {string} sha256
   */
  async open(sha256) {
    const answer = await this.source.file(`api/v1/subjects/${sha256}/proof`);
    const proof = answer && textOf(objectIn(answer).proof);
    const head = proof === null ? await this.latest() : { ...checkProof(sha256, utf8(proof), this.anchor), note: null };
    return { ...head, sha256, proof, tiles: new Tiles(this.source, head.checkpoint) };
  }

  async latest() {
    const file = await this.source.file("checkpoint");
    if (!file) throw unusable("there is no log at this URL");
    const note = fromUtf8(file) ?? "";
    const signed = parseNote(note);
    const checkpoint = parseCheckpoint(signed.text);
    if (checkpoint.size === 0n) throw unusable("the log says that it is empty, which it can't prove");

    const { fields, asOf } = this.anchor.ruleFor(checkpoint)(signed);
    return { checkpoint, note, chain: null, proven: { ...UNPROVEN, log_size: fields.log_size, as_of: asOf } };
  }

  /**
   * Returns the oldest entries and stand-ins, and whether they are proven to be all, with none withheld.
   * @param {Search} search
   * @param {number} limit
   * @param {Vkey} [attestor] narrows a node's list
   */
  async entries(search, limit, attestor) {
    const { sha256, tiles, chain, checkpoint } = search;
    /** @type {Entry[]} */
    const entries = [];
    /** @type {Redacted[]} */
    const redacted = [];
    const indexes = [];
    for await (const index of chain ? this.listed(search, attestor) : this.scanned(search)) {
      if (indexes.length >= limit) break;
      const bytes = await tiles.entry(index);
      const missing = checkpoint.batch && (await redactionAbout(sha256, index, bytes, tiles));
      const found = attestationAbout(sha256, bytes);
      if (missing) redacted.push(missing);
      else if (found) entries.push({ ...found, index, hashes: await tiles.prove(index, bytes) });
      else if (chain) throw unusable(`the node lists entry ${index}, which is about something else`);
      else continue;
      indexes.push(index);
    }

    const withheld = redacted.find(({ decision }) => decision === null);
    return { entries, redacted, withheld, complete: !withheld && chain !== null && equal(chainOf(indexes), chain) };
  }

  /** @param {Search} search @param {Vkey} [attestor] */
  async *listed({ sha256, checkpoint, proven }, attestor) {
    const query = new URLSearchParams({ subject: sha256, limit: String(PAGE_ENTRIES) });
    if (attestor) query.set("attestor", attestor.text);
    let last = -1;
    let hasMore = proven.entries !== 0;
    while (hasMore) {
      const { attestations, redacted, next } = await this.source.json(`api/v1/attestations?${query}`);
      const indexes = indexesIn([...itemsOf(attestations), ...itemsOf(redacted)]);
      for (const index of indexes) {
        if (index <= last || index >= checkpoint.size) return;
        last = index;
        yield BigInt(index);
      }
      hasMore = indexes.length > 0 && typeof next === "number";
      query.set("after", String(last));
    }
  }

  /** Yields the indexes that look-up files lead to, and all indexes of runs that have none. @param {Search} search */
  async *scanned({ sha256, checkpoint: { size } }) {
    const bundles = new Set();
    const erased = size >= RUN_ENTRIES ? await this.erased() : [];
    for (let first = 0n; first < size; first += RUN_ENTRIES) {
      const isWhole = first + RUN_ENTRIES <= size;
      const file = isWhole && (await this.source.file(`find/${first / RUN_ENTRIES}/${sha256.slice(0, 2)}`));
      const length = Number(isWhole ? RUN_ENTRIES : size - first);
      const gaps = erased.map((index) => index - Number(first)).filter((place) => place >= 0 && place < length);
      for (const place of file ? placesIn(file, sha256, gaps) : Array(length).keys()) {
        const index = first + BigInt(place);
        if (bundles.add(index / WIDTH).size > MAX_SCANNED_BUNDLES) {
          throw unusable("the log is too large to search; ask a node");
        }
        yield index;
      }
    }
  }

  /** Returns the entries that a copy lists as erased. Look-up files that were made afterwards lack them. */
  async erased() {
    const file = await this.source.file("api/v1/redactions");
    const rows = itemsOf(file && objectIn(file).redacted).filter((row) => fieldsOf(row).decision);
    return indexesIn(rows).slice(0, MAX_SCANNED_ERASED);
  }

  /**
   * Returns an entry's receipt: a node's, which has the earliest time, or one made from tiles.
   * @param {Search} search
   * @param {Entry} entry
   */
  async receipt({ note }, { index, envelope, attestation, hashes }) {
    if (note) {
      const head = ["c2sp.org/tlog-proof@v1", `extra ${toBase64(envelope)}`, `index ${index}`];
      return [...head, ...hashes.map(toBase64), "", note].join("\n");
    }
    return receiptIn(await this.source.json(`api/v1/receipts/${hex(leafHash(attestation))}`), envelope);
  }

  /** Returns a node's word on a key, if it has this route. @param {{ key: Uint8Array }} vkey */
  async standing({ key }) {
    const file = await this.source.file(`api/v1/registry/keys/${hex(key)}`);
    return file ? { ...readStanding(objectIn(file)), ...dateOf(objectIn(file)) } : undefined;
  }
}

/** @param {Record<string, unknown>} answer @param {Uint8Array} envelope */
export function receiptIn(answer, envelope) {
  const receipt = textOf(answer.receipt);
  if (!equal(readReceipt(utf8(receipt)).extra, envelope)) throw unusable("the node sent another entry's receipt");
  return receipt;
}

/** Returns the indexes in a node's rows, ascending. @param {unknown[]} rows */
function indexesIn(rows) {
  const indexes = rows.map((row) => fieldsOf(row).index).filter(Number.isInteger);
  return indexes.map(Number).sort((one, other) => one - other);
}

/** @param {Uint8Array} file @param {string} sha256 @param {number[]} gaps Places that the file may lack. */
function placesIn(file, sha256, gaps) {
  const records = new DataView(file.buffer, file.byteOffset, file.length);
  const wanted = Number.parseInt(sha256.slice(2, 10), 16);
  const places = new Set(gaps);
  for (let at = 0; at + RECORD_BYTES <= file.length; at += RECORD_BYTES) {
    if (records.getUint32(at) === wanted) places.add(records.getUint16(at + 4));
  }
  return Uint16Array.from(places).sort();
}

/** @param {string} sha256 @param {Uint8Array} entry */
function attestationAbout(sha256, entry) {
  // Parsing is slow, and a digest is written either out or with escapes.
  const text = new TextDecoder().decode(entry);
  if (!text.includes(sha256) && !text.includes("\\u00")) return null;
  try {
    const envelope = envelopeOf(entry);
    if (!envelope) return null;
    const attestation = parseAttestation(envelope);
    return attestation.statement.subjects.some((subject) => subject.sha256 === sha256)
      ? { envelope, attestation }
      : null;
  } catch (error) {
    if (error instanceof Failure) return null;
    throw error;
  }
}
