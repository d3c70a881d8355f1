// The node's responses. Nothing here is verified.

import { fromBase64 } from "../../../js/src/bytes.js";
import { envelopeOf, parseAttestation } from "../../../js/src/statement.js";
import { ask } from "../node/api.js";
import { Cache, optional } from "./cache.js";

/** @import { Attestation } from "../../../js/src/statement.js" */
/** @import * as api from "./types.js" */
/** @typedef {{ index: number, time: string, bytes: Uint8Array, attestation?: Attestation }} Entry */
/** @typedef {{ start?: number, count: number, kind?: string, key?: string, interval?: number }} Selection */

export const PAGE_ROWS = 20;
/** The log has no index of names or words, so the browser searches this many of the newest statements for them. */
const SCANNED_STATEMENTS = 500;
/** Responses that are large, or needed once for each row, are reloaded at most this often. */
export const SLOW_MS = 30_000;

export const responses = new Cache(4);

/** @param {string} path Below `api/v1/`. */
export const get = (path, minAge = 0) => responses.read(path, () => ask(`api/v1/${path}`), minAge);

/** @returns {api.Summary} */
export const summary = () => get("registry");

/** @param {string} id @returns {api.Proposal} */
export const proposal = (id, minAge = 0) => get(`proposals/${encodeURIComponent(id)}`, minAge);

/** @param {string} id @returns {api.AttestorPage} */
export const attestors = (id, skip = 0) =>
  get(`federations/${encodeURIComponent(id)}/attestors?skip=${skip}&limit=100`);

/** Returns the pairs of federations that are flagged for collusion. @returns {[string, string][]} */
export const rings = () => get("collusion", SLOW_MS).rings;

/** Returns entries, the newest first. @param {Selection} selection */
export function entries({ start = Number.MAX_SAFE_INTEGER, ...filters }, minAge = 0) {
  const query = new URLSearchParams({ order: "newest", start: String(start) });
  for (const [name, value] of Object.entries(filters)) if (value) query.set(name, String(value));
  const path = `records?${query}`;
  return responses.read(path, async () => decodePage(await ask(path)), minAge);
}

/** @param {number} [start] */
export const recentStatements = (start) => entries({ start, count: SCANNED_STATEMENTS, kind: "statements" }, SLOW_MS);

/** @param {api.RecordPage} page */
function decodePage({ log_size: size, records, newest: { positions, next, growth } }) {
  /** @type {Entry[]} */
  const rows = positions.map(({ index, batch_time: time }, at) => {
    const bytes = fromBase64(records[at]) ?? new Uint8Array();
    return { index, time, bytes, attestation: attestationIn(bytes) };
  });
  return { size, rows, next, growth };
}

/** @param {Uint8Array} entry */
export const attestationIn = (entry) =>
  optional(() => {
    const envelope = envelopeOf(entry);
    return envelope ? parseAttestation(envelope) : undefined;
  });
