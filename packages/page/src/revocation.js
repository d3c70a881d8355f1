// The date of a key's revocation. Its standing has only the time at which it first went out of use, which a thief may have
// chosen by rotating or revoking it.

import { equal, parseHexHash } from "../../js/src/bytes.js";
import { reportOf } from "../../js/src/failure.js";
import { Reader } from "../../js/src/reader.js";
import { readKey, readLast, subjectOf, topics } from "../../js/src/records.js";
import { formatMilliseconds } from "../../js/src/time.js";

/** @import { Standing } from "jurat" */
/** @import { Ruling } from "../../js/src/inquiry.js" */
/** @import { Last, Records } from "../../js/src/records.js" */
/** @import { Tiles } from "../../js/src/tiles.js" */
/** @typedef {{ time: string, wasRotated: boolean }} Revocation */

/** Maximum number of a key's earlier records that are read. */
const MAX_EARLIER = 4;
/** Maximum number of entries that are searched for the start of a batch. */
const MAX_BATCH = 4096;

/** The revocations that the log has proven during this visit. @type {Map<string, Revocation>} */
const proven = new Map();

/** @param {Standing} standing */
const idOf = ({ key, revoked_by: revoker, stolen_since: theft }) => `${key} ${revoker} ${theft}`;

/** Returns the revocation that a standing reports, if the page has a proof of its date. @param {Standing} standing */
export const revocationOf = (standing) => proven.get(idOf(standing));

/** Dates the revocations of the keys in a ruling. Strangers can bring many, so only the leading one counts. @param {Ruling} ruling @param {Records | null} records */
export async function dateRevocations({ claims, decisive }, records) {
  for (const claim of claims) {
    const { attestor_key: standing, pinned } = claim.verdict;
    if (standing && (pinned || claim === decisive)) await dateRevocation(standing, records);
  }
}

/** A failure leaves the revocation without a date. @param {Standing} standing @param {Records | null} records */
export async function dateRevocation(standing, records) {
  if (!records || !standing.revoked_by || !standing.ended_index || revocationOf(standing)) return;
  const found = await findRevocation(standing, records).catch((error) => reportOf(error) && null);
  if (found) proven.set(idOf(standing), found);
}

/** @param {Standing} standing @param {Records} records @returns {Promise<Revocation | null>} */
async function findRevocation({ key, revoked_by: revoker }, records) {
  const topic = topics.key(parseHexHash(key) ?? new Uint8Array());
  const claim = revoker === "itself" ? "own" : "theirs";
  let last = await records.last(topic);
  for (let steps = 0; last?.body && steps < MAX_EARLIER; steps += 1) {
    const record = readKey(last.body);
    // If both the key and its federation have revoked it, the last record may be that of the overruled claim.
    if (record.own !== null && record.theirs !== null) {
      const earlier = await recordBefore(topic, last, records);
      if (!earlier?.body) return null;
      if (readKey(earlier.body)[claim] === record[claim]) {
        last = earlier;
        continue;
      }
    }
    const start = await startOfBatch(last.index, records.tiles);
    return start && { time: start.time, wasRotated: record.replacedBy !== null };
  }
  return null;
}

/**
 * A node proves only a key's last record, so it is asked about the log without the later record's batch.
 * @param {Uint8Array} topic
 * @param {Last} later
 * @param {Records} records
 */
async function recordBefore(topic, later, { source, tiles }) {
  const start = await startOfBatch(later.index, tiles);
  if (!start || !later.earlier) return null;
  const answer = await source.json(`api/v1/subjects/${subjectOf(topic)}/proof?size=${start.index}`);
  const record = readLast(answer.last, topic, later.earlier);
  if (record) await tiles.prove(BigInt(record.index), record.entry);
  return record;
}

/** A batch that has a record begins with its ordered time. @param {number} index @param {Tiles} tiles */
async function startOfBatch(index, tiles) {
  for (let at = index - 1; at >= Math.max(0, index - MAX_BATCH); at -= 1) {
    const entry = await tiles.entry(BigInt(at));
    // Each entry is proven, or a node could hide the start and so backdate the revocation.
    await tiles.prove(BigInt(at), entry);
    if (equal(entry.subarray(0, 2), [1, 5]))
      return { index: at, time: formatMilliseconds(new Reader(entry.subarray(10), "registry").u64()) };
  }
  return null;
}
