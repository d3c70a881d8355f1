// The node's responses. Nothing here is verified.

import { fromBase64 } from "../../../js/src/bytes.js";
import { envelopeOf, parseAttestation, withdrawalSubject } from "../../../js/src/statement.js";
import { WITHDRAWAL_TYPE } from "../../../js/src/withdrawal.js";
import { ask } from "../node/api.js";
import { Batch } from "./batch.js";
import { FOR_EVER, optional, Pending } from "./cache.js";
import { visit } from "./visit.js";

/** @import { Attestation } from "../../../js/src/statement.js" */
/** @import * as api from "./types.js" */
/** @typedef {{ index: number, time: string, bytes: Uint8Array, attestation?: Attestation }} Entry */
/**
 * @typedef {object} Selection The parameters of `/records?order=newest`.
 * @property {number} [start]
 * @property {string} [kind]
 * @property {string} [key]
 * @property {string} [statement]
 * @property {string} [against]
 * @property {string} [words]
 * @property {string} [since]
 * @property {string} [until]
 * @property {number} [interval]
 */

export const PAGE_ROWS = 20;
/** Maximum number of keys, and of statement ids, in a request. */
export const MAX_LISTED = 100;
/** Maximum number of requests of a search before it stops and offers to go on. */
const SEARCH_REQUESTS = 16;
/** Number of entries in a response of which the browser keeps only some. */
const SIFTED_ROWS = 1024;
/** Maximum number of withdrawn statements that the page remembers. */
const MAX_TARGETS = 1024;
/** Responses that are large, or needed once for each row, are reloaded at most this often. */
export const SLOW_MS = 30_000;
/** A search is repeated at most this often while the log grows. */
export const SEARCH_MS = 5000;

/** @param {string} path Below `api/v1/`. */
export const get = (path, minAge = 0) => visit.responses.read(path, () => ask(`api/v1/${path}`), minAge);

/** @returns {api.Summary} */
export const summary = () => get("registry");

/** @param {string} id @returns {api.Proposal} */
export const proposal = (id, minAge = 0) => get(`proposals/${encodeURIComponent(id)}`, minAge);

/** @param {string} id @returns {api.Federation} */
export const federation = (id, minAge = 0) => get(`federations/${encodeURIComponent(id)}`, minAge);

/** @param {string} id @returns {api.AttestorPage} */
export const attestors = (id, skip = 0, minAge = 0) =>
  get(`federations/${encodeURIComponent(id)}/attestors?skip=${skip}&limit=100`, minAge);

/** Returns the pairs of federations that are flagged for collusion. @returns {[string, string][]} */
export const rings = () => get("collusion", SLOW_MS).rings;

/** @param {Selection} selection @param {number} count */
function pathOf({ start = Number.MAX_SAFE_INTEGER, ...filters }, count) {
  const query = new URLSearchParams({ order: "newest", start: String(start), count: String(count) });
  for (const [name, value] of Object.entries(filters)) if (value) query.set(name, String(value));
  return `records?${String(query).replaceAll("%2C", ",")}`;
}

/** Returns entries, the newest first. @param {Selection} selection @param {number} count */
export function entries(selection, count, minAge = 0) {
  const path = pathOf(selection, count);
  return visit.responses.read(path, async () => decodePage(await ask(path)), minAge);
}

/**
 * Follows a node's pages until it has enough entries, or has sent too many requests. `next` says where to go on.
 * @param {Selection} selection
 * @param {number} count
 * @param {{ minAge?: number, sift?: (rows: Entry[]) => Entry[] }} options `sift` is a filter that the node doesn't apply.
 * @returns {{ rows: Entry[], next: number | null, isRunning: boolean }}
 */
export function search(selection, count, { minAge = FOR_EVER, sift } = {}) {
  /** @type {Entry[]} */
  const rows = [];
  let { start } = selection;
  for (let requests = 1; ; requests += 1) {
    let page;
    try {
      page = entries({ ...selection, start }, sift ? SIFTED_ROWS : Math.min(SIFTED_ROWS, count - rows.length), minAge);
      rows.push(...(sift?.(page.rows) ?? page.rows));
    } catch (error) {
      if (error instanceof Pending && requests > 1) return { rows, next: start ?? null, isRunning: true };
      throw error;
    }
    if (rows.length > count) return { rows: rows.slice(0, count), next: rows[count].index, isRunning: false };
    if (rows.length === count || page.next === null || requests === SEARCH_REQUESTS) {
      return { rows, next: page.next, isRunning: false };
    }
    start = page.next;
  }
}

/** @param {api.RecordPage} page */
function decodePage({ log_size: size, records, newest }) {
  const indexes = [...(newest?.positions ?? []).map(({ index }) => index), newest?.next ?? -1];
  const descends = indexes.every((index, at) => Number.isSafeInteger(index) && index < (indexes[at - 1] ?? Infinity));
  if (!newest || !descends || records.length !== indexes.length - 1) throw new Error("the node's list is malformed");

  /** @type {Entry[]} */
  const rows = newest.positions.map(({ index, batch_time: time }, at) => {
    const bytes = fromBase64(records[at]) ?? new Uint8Array();
    return { index, time, bytes, attestation: attestationIn(bytes) };
  });
  return { size, rows, next: newest.next, growth: newest.growth };
}

/** Asks for the statements with some ids, until all are found. A statement's id proves itself. @param {string[]} wanted @param {string} [words] */
async function findStatements(wanted, words) {
  /** @type {Map<string, Entry | undefined>} */
  const found = new Map(wanted.slice(0, MAX_LISTED).map((id) => [id, undefined]));
  /** @type {number | null | undefined} */
  let start;
  for (let requests = 0; requests < SEARCH_REQUESTS && start !== null; requests += 1) {
    const missing = [...found.keys()].filter((id) => !found.get(id));
    if (missing.length === 0) break;
    const page = decodePage(await ask(pathOf({ start, words, statement: missing.join() }, missing.length)));
    for (const entry of page.rows) {
      if (entry.attestation && found.has(idOf(entry.attestation))) found.set(idOf(entry.attestation), entry);
    }
    start = page.next;
  }
  return found;
}

/** @type {WeakMap<object, Batch<Entry | undefined>>} */
const targets = new WeakMap();

/** Returns the statement that a withdrawal names by this id, if the node finds it. @param {string} id */
export function statementWithId(id) {
  const batch = targets.get(visit) ?? new Batch(findStatements);
  targets.set(visit, batch);
  if (batch.results.size > MAX_TARGETS && batch.waiting.size === 0) batch.results.clear();
  return batch.get(id);
}

/** Returns the withdrawals that have the words in their reason, or in a statement that they name. @param {string} words @param {Entry[]} rows */
export function withdrawalsWith(words, rows) {
  async function load() {
    const batch = new Batch((ids) => findStatements(ids, words));
    /** @param {Entry} entry */
    function search({ attestation }) {
      const ids = attestation ? [idOf(attestation), ...targetsOf(attestation)] : [];
      return Promise.all(ids.slice(0, MAX_LISTED).map((id) => batch.get(id)));
    }
    const found = await Promise.all(rows.map(search));
    return rows.filter((_, at) => found[at].some(Boolean));
  }
  return visit.responses.read(`withdrawals ${rows.map(({ index }) => index)} ${words}`, load, SLOW_MS);
}

/** @param {Uint8Array} entry */
export const attestationIn = (entry) =>
  optional(() => {
    const envelope = envelopeOf(entry);
    return envelope ? parseAttestation(envelope) : undefined;
  });

/** @param {Attestation} attestation */
export const isWithdrawal = ({ statement }) => statement.predicateType === WITHDRAWAL_TYPE;

/** Returns the ids of the statements that a withdrawal names. @param {Attestation} attestation */
export const targetsOf = (attestation) =>
  isWithdrawal(attestation) ? [...new Set(attestation.statement.subjects.flatMap(({ sha256 }) => sha256 ?? []))] : [];

/** Returns the digest of a statement's first file. @param {Attestation} attestation */
export const fileOf = ({ statement }) => statement.subjects.find(({ sha256 }) => sha256)?.sha256;

/** Returns the id by which a withdrawal names a statement. */
export const idOf = withdrawalSubject;
