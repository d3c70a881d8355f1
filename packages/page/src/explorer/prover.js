// Proven entries and subjects, all under one checkpoint. Each response is verified before anything reads it.

import { equal, fromBase64, hash, utf8 } from "../../../js/src/bytes.js";
import { fieldsOf, itemsOf, textOf } from "../../../js/src/json.js";
import { checkProof } from "../../../js/src/proof.js";
import { readStandIn } from "../../../js/src/redaction.js";
import { unusable } from "../../../js/src/source.js";
import { chainOf } from "../../../js/src/subject-map.js";
import { isIncluded } from "../../../js/src/tree.js";
import { anchor } from "../trust.js";
import { Batch } from "./batch.js";
import { optional } from "./cache.js";
import { Contradiction, hashesIn, mustHold, verifyNote } from "./checkpoint.js";
import { isPrefix } from "./consistency.js";

/** @import { Source } from "../../../js/src/source.js" */
/** @import { Head } from "./checkpoint.js" */
/** @typedef {Record<string, unknown>} Fields */

/** The limits of `/records/proofs`. */
const MAX_ENTRIES = 20;
const MAX_SUBJECTS = 64;
const MAX_INDEXES = 32;
/** A date that is proven to within this time needs no reservation. */
const DATE_SLACK_MS = 10 * 60_000;

/** @param {string} key An entry's index, or a subject. */
const isSubject = (key) => key.length === 64;

export class Prover {
  /** @param {Source} source @param {Head} head @param {Set<string>} contradictions Receives the node's false responses. */
  constructor(source, head, contradictions) {
    this.source = source;
    this.head = head;
    this.createdAt = Date.now();
    this.contradictions = contradictions;
    /** @type {Batch<Fields | undefined>} */
    this.batch = new Batch((keys) => this.fetch(keys));
    /** @type {Map<string, Promise<unknown>>} */
    this.results = new Map();
    /** The roots of earlier checkpoints that are proven to lead to the head, by size. @type {Map<bigint, Uint8Array>} */
    this.roots = new Map([[head.checkpoint.size, head.checkpoint.root]]);
  }

  /**
   * Does a piece of work once, unless it fails. Contradictions are recorded, because the verifier takes them for gaps.
   * @template T
   * @param {string} key
   * @param {() => Promise<T>} work
   * @returns {Promise<T>}
   */
  once(key, work) {
    const known = /** @type {Promise<T> | undefined} */ (this.results.get(key));
    if (known) return known;
    const result = work();
    this.results.set(key, result);
    result.catch((error) => {
      this.results.delete(key);
      if (error instanceof Contradiction) this.contradictions.add(error.message);
    });
    return result;
  }

  /** @param {string[]} keys */
  async fetch(keys) {
    const indexes = keys.filter((key) => !isSubject(key)).slice(0, MAX_ENTRIES);
    const digests = keys.filter(isSubject).slice(0, MAX_SUBJECTS);
    const query = [`size=${this.head.checkpoint.size}`];
    if (indexes.length > 0) query.push(`entries=${indexes}`);
    if (digests.length > 0) query.push(`subjects=${digests}`);

    const response = await this.source.json(`records/proofs?${query.join("&")}`);
    const [entries, subjects] = [response.entries, response.subjects].map((list) => itemsOf(list).map(fieldsOf));
    /** @type {Map<string, Fields | undefined>} */
    const found = new Map();
    for (const key of indexes)
      found.set(
        key,
        entries.find(({ index }) => index === Number(key)),
      );
    for (const key of digests)
      found.set(
        key,
        subjects.find(({ proven }) => fieldsOf(proven).sha256 === key),
      );
    return found;
  }

  /** Returns an entry with its proofs, or null if the node gives none. @param {number | bigint} index */
  entry(index) {
    return this.once(`entry ${index}`, async () => {
      const fields = index < this.head.checkpoint.size && (await this.batch.get(String(index)));
      return fields ? this.verifyEntry(BigInt(index), fields) : null;
    });
  }

  /** Proves that the log has exactly these bytes at an index. @param {number | bigint} index @param {Uint8Array} bytes */
  prove(index, bytes) {
    return this.once(`bytes ${index} ${hash(bytes)}`, async () => {
      const proven = await this.entry(index);
      if (!proven?.first) throw unusable(`the node gives no proof of entry ${index}`);
      if (!equal(proven.bytes, bytes))
        throw new Contradiction(`it gave other content for entry ${index} than the log has`);
      return { ...proven, first: proven.first };
    });
  }

  /** @param {bigint} index @param {Fields} fields */
  verifyEntry(index, fields) {
    const { checkpoint } = this.head;
    const bytes = fromBase64(textOf(fields.record)) ?? new Uint8Array();
    const [leaf, hashes] = [hash([0], bytes), hashesIn(fields.hashes)];
    if (isIncluded({ ...checkpoint, leaf, index, hashes }))
      return { bytes, leaf, hashes, first: this.firstCheckpoint(index, leaf, fields) };
    // A placeholder is not in the tree. Whoever reads it has to prove its cause.
    if (optional(() => readStandIn(bytes)?.index) === index) return { bytes, leaf, hashes, first: null };
    throw new Contradiction(`its proof of entry ${index} doesn't lead to the checkpoint`);
  }

  /** Verifies the checkpoint that dates an entry. @param {bigint} index @param {Uint8Array} leaf @param {Fields} fields */
  firstCheckpoint(index, leaf, fields) {
    const note = textOf(fields.first_checkpoint);
    const verify = () => mustHold(`its date of entry ${index}`, () => verifyNote(note));
    // A policy knows only the present council, so a follower that has one can't verify the checkpoints of earlier ones.
    const first = anchor().history ? verify() : optional(verify);
    if (!first) return { ...this.head, hashes: hashesIn(fields.hashes), notBefore: 0 };

    const { checkpoint } = first;
    const hashes = hashesIn(fields.first_hashes);
    const isOurs = isPrefix(checkpoint, this.head.checkpoint, hashesIn(fields.consistency));
    if (!isOurs || !isIncluded({ ...checkpoint, leaf, index, hashes })) {
      throw new Contradiction(`its date of entry ${index} comes from a checkpoint that doesn't prove the entry`);
    }
    this.roots.set(checkpoint.size, checkpoint.root);
    return { ...first, hashes, notBefore: earliestTime(index, first, textOf(fields.previous_checkpoint)) };
  }

  /** Returns the proof of the entries about a digest. @param {string} sha256 */
  subject(sha256) {
    return this.once(`subject ${sha256}`, async () => {
      const listed = await this.batch.get(sha256);
      if (listed) return this.verifySubject(sha256, fieldsOf(listed.proven), itemsOf(listed.indexes));
      // A costly proof has a route of its own.
      const path = `api/v1/subjects/${sha256}/proof?size=${this.head.checkpoint.size}`;
      return this.verifySubject(sha256, await this.source.json(path), null);
    });
  }

  /** @param {string} sha256 @param {Fields} response @param {unknown[] | null} listed */
  verifySubject(sha256, response, listed) {
    const what = `its proof about ${sha256.slice(0, 16)}\u2026`;
    // The page's own checkpoint replaces that of the response, so a replayed proof leads to the wrong root.
    const proof = `${textOf(response.proof).split("\n\n")[0]}\n\n${this.head.note}`;
    const { checkpoint, chain, proven, signed } = mustHold(what, () => checkProof(sha256, utf8(proof), anchor()));

    const indexes = listed && proven.entries <= MAX_INDEXES ? listed.filter(isIndex).map(BigInt) : null;
    if (indexes && !equal(chainOf(indexes), chain)) throw new Contradiction(`${what} has other entries than its list`);

    const last = fieldsOf(response.last);
    const record = fromBase64(textOf(last.entry));
    if (record?.length && isIndex(last.index)) {
      const path = { leaf: hash([0], record), index: BigInt(last.index), hashes: hashesIn(last.hashes) };
      if (!isIncluded({ ...checkpoint, ...path }))
        throw new Contradiction(`${what} has a record that is not in the log`);
    }
    return { response: { ...response, proof }, proof, chain, proven, signed, indexes };
  }

  /** Whether the checkpoint commits to a subject map. Those of other programs' logs don't. */
  get hasSubjects() {
    return this.head.checkpoint.extensions.some((line) => line.startsWith("jurat.subjects "));
  }
}

/**
 * Returns the time before which an entry was not ordered, or 0. Any later checkpoint also covers the entry, so without
 * this bound a node could choose its date.
 * @param {bigint} index
 * @param {Head} first
 * @param {string} note The checkpoint before the first one.
 */
function earliestTime(index, { checkpoint: { size, batch }, batchTime }, note) {
  if (index === size - 1n || batch?.sequence === 1n) return batchTime || 0;
  const previous = optional(() => verifyNote(note));
  if (!previous || previous.checkpoint.size > index) return 0;
  const isAdjacent = batch && previous.checkpoint.batch?.sequence === batch.sequence - 1n;
  return (isAdjacent ? batchTime : previous.batchTime) || 0;
}

/** Whether an entry may be much older than its proven date. @param {{ noLaterThan: string | null, notBefore: number }} first */
export const isLooselyDated = ({ noLaterThan, notBefore }) => Date.parse(noLaterThan ?? "") - notBefore > DATE_SLACK_MS;

/** @param {unknown} value @returns {value is number} */
const isIndex = (value) => Number.isSafeInteger(value) && Number(value) >= 0;
