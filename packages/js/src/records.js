// A node's proofs about keys: the last record of standing about each, or that there is none.

import { concat, equal, fromBase64, hash, hex, parseHexHash, prefixed, toBase64, toOctets, utf8 } from "./bytes.js";
import { proofPath } from "./evidence.js";
import { reportOf } from "./failure.js";
import { fieldsOf, itemsOf, textOf } from "./json.js";
import { Reader } from "./reader.js";
import { chainOf, checkPath, readProof } from "./subject-map.js";
import { formatMilliseconds } from "./time.js";
import { isIncluded } from "./tree.js";

/** @import { Checkpoint } from "./checkpoint.js" */
/** @import { DatedStanding } from "./index.js" */
/** @import { Source } from "./source.js" */
/** @import { Tiles } from "./tiles.js" */
/**
 * @typedef {object} Last
 * @property {number} index -1 if there is no entry.
 * @property {Uint8Array} [body]
 * @property {boolean} [areFifth]
 * @property {Uint8Array} [earlier] The chain over the entries before it.
 * @property {unknown[]} [before] Those entries, unchecked and the latest first, if the answer has them.
 */
/** @typedef {ReturnType<typeof readKey>} KeyRecord */

const [START, FEDERATION, KEY] = [0, 1, 2];
const ROLES = ["admin", "team", "attestor"];
const STATUSES = ["active", "suspended", "quarantined", "dissolved"];
/** The record of a key that was never registered or revoked has none of its eight fields. */
const BLANK = new Uint8Array(8);
/** An entry has its version, kind, subject and index before the record. */
const HEAD_BYTES = 42;
/** Maximum number of rotations that are followed to name a key's successor. No outcome depends on it. */
const MAX_ROTATIONS = 16;
/** Number of failures after which a node is asked for no more records. Strangers can bring thousands of keys. */
const MAX_FAILURES = 16;
/** Maximum number of a federation's earlier records that are read to find its end. */
const MAX_EARLIER = 16;

export const topics = {
  start: Uint8Array.of(START),
  federation: (/** @type {string} */ id) => concat([FEDERATION], prefixed(id)),
  key: (/** @type {Uint8Array} */ key) => concat([KEY], key),
};

/** @param {Uint8Array} topic */
export const subjectOf = (topic) => hex(concat(utf8("standing"), hash(topic).subarray(8)));

/** The records of a log at one certified checkpoint. */
export class Records {
  /** @param {Source} source @param {Checkpoint} checkpoint @param {Tiles} tiles */
  constructor(source, checkpoint, tiles) {
    this.source = source;
    this.checkpoint = checkpoint;
    /** @type {Map<string, Last | null>} */
    this.known = new Map();
    this.failures = 0;
    this.tiles = tiles;
    /** The ends of federations, by id; null if unproven. @type {Map<string, number | null>} */
    this.ends = new Map();
  }

  /** Whether the log is proven to have no records, so that no other node can prove one either. */
  get areAbsent() {
    return this.known.get(subjectOf(topics.start))?.index === -1;
  }

  /**
   * Returns a key's standing, if its federation and term are proven. `proven` says whether its revocation is too.
   * @param {Uint8Array} key
   * @param {string | null} asOf The time for which the members vouch.
   * @returns {Promise<DatedStanding | undefined>}
   */
  async standing(key, asOf) {
    const start = await this.last(topics.start);
    // Under the fifth rules, a log without records has accepted no operation.
    if (!start?.body && !start?.areFifth) return undefined;
    const record = await this.key(key, start);
    if (!record) return undefined;
    const { holder, revocation } = record;
    const last = holder && (await this.last(topics.federation(holder.id)));
    const federation = holder && last?.body ? readFederation(holder.id, last.body) : null;
    if (holder && !federation) return undefined;
    // The admins of a federation that has ended can't be relied on to retire a key or report it stolen.
    const end = last && federation && federation.status !== "active" ? await this.end(federation.id, last) : Infinity;
    if (end === null) return undefined;
    // A grace period belongs to the term, and no index ends it: the log itself refuses the key's entries afterwards.
    const hasGrace = revocation && revocation.at <= revocation.until;
    const retired = Math.min((hasGrace ? null : record.term.retired_index) ?? Infinity, end);

    const now = Math.max(Date.parse(asOf ?? "") || 0, Number(this.checkpoint.batch?.time));
    const revoked = revocation && (now <= revocation.until ? "in-grace" : "revoked");
    const hasGap = start.body?.[0] === 1;
    return {
      key: hex(key),
      standing: revoked ?? (holder ? "in-use" : "unknown"),
      federation,
      role: holder?.role ?? null,
      revoked_at: revocation && formatMilliseconds(revocation.at),
      grace_until: revocation && formatMilliseconds(revocation.until),
      ...prevailingClaim(record, federation?.admitted === true),
      successor: await this.successor(record, start),
      ...record.term,
      retired_index: retired === Infinity ? null : retired,
      as_of: asOf,
      log_size: Number(this.checkpoint.size),
      proven: Boolean(holder || revocation) || !hasGap,
    };
  }

  /** Returns the first of a federation's trailing records that are not active. @param {string} id @param {Last} last */
  async end(id, last) {
    if (!this.ends.has(id)) this.ends.set(id, await this.findEnd(id, last).catch((error) => reportOf(error) && null));
    return this.ends.get(id) ?? null;
  }

  /** @param {string} id @param {Last} last */
  async findEnd(id, last) {
    const topic = topics.federation(id);
    let later = last;
    for (let read = 0; read < MAX_EARLIER && later.earlier; read += 1) {
      const record = this.proven(last.before?.[read], topic, later.earlier);
      if (!record?.body) break;
      if (readFederation(id, record.body).status === "active") return later.index;
      later = record;
    }
    return null;
  }

  /** @param {Uint8Array} key @param {Last} start */
  async key(key, start) {
    const last = await this.last(topics.key(key));
    // Under earlier rules, anyone could attest a reserved subject.
    const body = last && last.index <= start.index ? BLANK : last?.body;
    return body && readKey(body);
  }

  /** @param {KeyRecord} record @param {Last} start */
  async successor(record, start) {
    let next = record.replacedBy;
    for (let rotations = 0; next && rotations < MAX_ROTATIONS; rotations += 1) {
      const later = await this.key(next, start);
      if (later && !later.revocation) return hex(next);
      next = later?.replacedBy ?? null;
    }
    return null;
  }

  /** @param {Uint8Array} topic */
  async last(topic) {
    const subject = subjectOf(topic);
    if (!this.known.has(subject) && this.failures < MAX_FAILURES) {
      const last = await this.ask(subject, topic).catch((error) => reportOf(error) && null);
      if (!last) this.failures += 1;
      this.known.set(subject, last);
    }
    return this.known.get(subject);
  }

  /** @param {string} subject @param {Uint8Array} topic @returns {Promise<Last | null>} */
  async ask(subject, topic) {
    const { checkpoint } = this;
    const answer = await this.source.json(proofPath(subject, checkpoint.size));
    const proof = readProof(utf8(textOf(answer.proof)), false);
    if (proof.sha256 !== subject) return null;
    checkPath({ ...proof, checkpoint });

    const entries = proof.end?.entries;
    if (!entries) {
      const input = fromBase64(textOf(answer.registry)) ?? BLANK;
      const isCertified = checkpoint.extensions.includes(`jurat.registry ${toBase64(hash(input))}`);
      return { index: -1, areFifth: isCertified && toOctets(input).startsWith("jurat/v5/registry\n") };
    }

    const last = this.proven(answer.last, topic, entries.chain);
    return last && Array.isArray(answer.before) ? { ...last, before: answer.before.slice(0, MAX_EARLIER) } : last;
  }

  /**
   * Returns an entry of an answer if a chain ends with its index. It has a body only if the checkpoint proves that.
   * @param {unknown} item
   * @param {Uint8Array} topic
   * @param {Uint8Array} chain
   * @returns {Last | null}
   */
  proven(item, topic, chain) {
    const last = readLast(item, topic, chain);
    if (!last) return null;
    const hashes = itemsOf(fieldsOf(item).hashes).map(parseHexHash);
    const inclusion = { ...this.checkpoint, leaf: hash([0], last.entry), index: BigInt(last.index), hashes };
    return !hashes.includes(null) && isIncluded(inclusion) ? last : { index: last.index };
  }
}

/**
 * Returns an entry of an answer if a chain ends with its index. Its bytes are not proven yet.
 * @param {unknown} item
 * @param {Uint8Array} topic
 * @param {Uint8Array} chain
 */
export function readLast(item, topic, chain) {
  const last = fieldsOf(item);
  const [index, earlier] = [last.index, parseHexHash(last.earlier)];
  if (typeof index !== "number" || !Number.isSafeInteger(index) || index < 0 || !earlier) return null;
  if (!equal(chainOf([BigInt(index)], earlier), chain)) return null;

  const entry = fromBase64(textOf(last.entry)) ?? BLANK;
  const end = HEAD_BYTES + topic.length;
  const isRecord = equal(entry.subarray(0, 2), [1, 7]) && equal(entry.subarray(HEAD_BYTES, end), topic);
  return { index, earlier, entry, body: isRecord ? entry.subarray(end) : undefined };
}

/** @param {string} id @param {Uint8Array} body */
export function readFederation(id, body) {
  const reader = new Reader(body, "registry");
  const name = reader.text();
  const [status, seat, admission] = reader.bytes(3);
  return { id, name, status: STATUSES[status], on_council: seat === 1, admitted: admission === 1 };
}

/** @param {Uint8Array} body */
export function readKey(body) {
  const reader = new Reader(body, "registry");
  /** @template T @param {() => T} read */
  const optional = (read) => (reader.number(1) ? read() : null);
  const index = () => optional(() => Number(reader.u64()));
  const record = {
    holder: optional(() => ({ id: reader.text(), role: ROLES[reader.number(1)] })),
    term: { enrolled_index: index(), ended_index: index(), retired_index: index() },
    replacedBy: optional(() => reader.bytes(32)),
    revocation: optional(() => ({ at: reader.u64(), until: reader.u64() })),
    /** The dates of theft in the revocations by the key and by its federation; 0 for none. */
    own: optional(() => reader.u64()),
    theirs: optional(() => reader.u64()),
  };
  reader.end();
  return record;
}

/**
 * A thief can't speak for an admitted federation. Otherwise the earlier date counts, and a retirement hides no theft.
 * @param {KeyRecord} record
 * @param {boolean} isAdmitted
 */
function prevailingClaim({ own, theirs }, isAdmitted) {
  const isOverruled = theirs && (isAdmitted || !own || theirs < own);
  const [by, since] = own !== null && !isOverruled ? ["itself", own] : ["federation", theirs];
  return { revoked_by: since === null ? null : by, stolen_since: since ? formatMilliseconds(since) : null };
}
