// Keeps the evidence that a log gives, and everything that it answers about it.

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { hex, utf8 } from "../js/src/bytes.js";
import { readReceipt } from "../js/src/receipt.js";
import { subjectOf, topics } from "../js/src/records.js";
import { leafHash, parseAttestation, withdrawalSubject } from "../js/src/statement.js";
import { parseVkey } from "../js/src/vkey.js";

/** @import { Answer, Recorded } from "./table.js" */

/** Short pages make a verifier follow a list, without thousands of entries in it. */
const PAGE_ENTRIES = 50;
const MAX_WAITS = 1200;

/** @type {Recorded} */
export const recorded = { keys: {}, files: {}, federations: {}, sources: {} };

/** @param {string} receipt */
export const attestationIn = (receipt) => parseAttestation(readReceipt(utf8(receipt)).extra);

/** @param {string} vkey */
export const keyRoute = (vkey) => `/api/v1/registry/keys/${hex(parseVkey(vkey).key)}`;

/** @param {Uint8Array} topic */
export const topicRoute = (topic) => `/api/v1/subjects/${subjectOf(topic)}/proof`;

/** @param {string} vkey */
export const recordRoute = (vkey) => topicRoute(topics.key(parseVkey(vkey).key));

/** @param {string} url @returns {Promise<Answer>} */
export async function get(url) {
  const response = await fetch(url, { headers: { connection: "close" } });
  const body = Buffer.from(await response.arrayBuffer());
  assert.ok([200, 404, 451].includes(response.status), `${url}: ${response.status} ${body}`);
  if (!response.ok) return response.status;
  return url.includes("/tile/") ? { base64: body.toString("base64") } : body.toString();
}

/** @param {() => Promise<unknown>} condition */
export async function until(condition) {
  for (let waits = 0; !(await condition().catch(() => false)); waits += 1) {
    assert.ok(waits < MAX_WAITS, `still false: ${condition}`);
    await pause(100);
  }
}

/** @param {Answer} checkpoint */
export const sizeOf = (checkpoint) => Number(String(checkpoint).split("\n")[1]);

/** The files that any copy of a log of less than one tile has. @param {number} size */
export const staticRoutes = (size) => [
  "/checkpoint",
  "/api/v1/council",
  "/api/v1/redactions",
  ...["0", "entries", "redacted"].map((level) => `/tile/${level}/000.p/${size}`),
];

/**
 * Asks a node all that a verifier may ask about some receipts and further digests.
 * @param {string} url
 * @param {string[]} receipts
 * @param {string[]} digests
 */
export async function answersOf(url, receipts, digests = []) {
  const attestations = receipts.map(attestationIn);
  const subjects = new Set(digests);
  for (const attestation of attestations) {
    subjects.add(attestation.statement.subjects[0].sha256);
    if (!attestation.statement.predicateType.includes("withdrawal")) subjects.add(withdrawalSubject(attestation));
  }

  /** @type {Record<string, Answer>} */
  const answers = {};
  for (const route of [
    ...staticRoutes(sizeOf(await get(`${url}/checkpoint`))),
    ...attestations.flatMap((one) => [keyRoute(one.attestor.text), `/api/v1/receipts/${hex(leafHash(one))}`]),
    ...attestations.map((one) => recordRoute(one.attestor.text)),
    ...[topics.start, topics.federation("fed:paper"), topics.federation("fed:lab")].map(topicRoute),
    ...Array.from(subjects, (subject) => `/api/v1/subjects/${subject}/proof`),
  ]) {
    // Readers ask for a bundle with stand-ins only if the whole one is refused.
    if (route.includes("/redacted/") && answers[route.replace("redacted", "entries")].base64) continue;
    answers[route] ??= await get(url + route);
  }
  for (const subject of subjects) {
    for (let after = ""; after !== null;) {
      const route = `/api/v1/attestations?subject=${subject}${after}`;
      answers[route] = await get(`${url}${route}&limit=${PAGE_ENTRIES}`);
      const { next } = JSON.parse(answers[route]);
      after = typeof next === "number" ? `&after=${next}` : null;
    }
  }
  return answers;
}

/**
 * Adds a source. One with a base keeps only the answers that differ.
 * @param {string} name
 * @param {Record<string, Answer>} all
 * @param {string} [base]
 */
export function keepSource(name, all, base) {
  const known = recorded.sources[base]?.answers ?? {};
  const answers = Object.entries(all).filter(([route, answer]) => !isDeepStrictEqual(answer, known[route] ?? 404));
  assert.ok(answers.length > 0, `${name} differs from ${base}`);
  recorded.sources[name] = { base, time: Math.floor(Date.now() / 1000), answers: Object.fromEntries(answers) };
}
