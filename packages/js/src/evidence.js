// The format of the evidence route, which answers with the responses to many single requests at once.

import { toOctets } from "./bytes.js";

/**
 * @typedef {object} Want Things that go into one request together.
 * @property {string} [subject] A digest. The node adds whatever a verdict on its first and last entries needs.
 * @property {string} [receipt] The leaf hash of an entry whose receipt is wanted.
 * @property {bigint} [entry] The index of an entry that is wanted.
 * @property {number} [held] The index of an entry about the subject, which the reader has.
 * @property {bigint} [tree] An earlier size of the log, whose root the reader will compute.
 */

/** The route's limits. Subjects and receipts share one. */
export const MAX_DIGESTS = 64;
const MAX_INDEXES = 256;
const MAX_TREES = 32;
const TILE_WIDTH = 256n;
const LINE_FEED = 10;
const MAX_HEADER_BYTES = 256;
/** An honest response has fewer parts, since it ends at 2 MiB. Each takes memory beyond its bytes. */
const MAX_PARTS = 8192;

/** The wants of one request. */
export class Query {
  /** @type {{ subjects: Set<string>, receipts: Set<string>, entries: Set<bigint>, held: Set<number> }} */
  lists = { subjects: new Set(), receipts: new Set(), entries: new Set(), held: new Set() };
  /** One size for each tile, since sizes that end in the same tile need the same ones above it. @type {Map<bigint, bigint>} */
  trees = new Map();

  /** Adds a want, and returns whether there was room. @param {Want} want */
  add({ subject, receipt, entry, held, tree }) {
    const { lists } = this;
    const digests = lists.subjects.size + lists.receipts.size + Number(Boolean(subject)) + Number(Boolean(receipt));
    const isFull = Math.max(lists.entries.size, lists.held.size) === MAX_INDEXES || this.trees.size === MAX_TREES;
    if (digests > MAX_DIGESTS || isFull) return false;

    if (subject) lists.subjects.add(subject);
    if (receipt) lists.receipts.add(receipt);
    if (entry !== undefined) lists.entries.add(entry);
    if (held !== undefined) lists.held.add(held);
    if (tree) this.trees.set(tree % TILE_WIDTH ? tree / TILE_WIDTH : -tree, tree);
    return true;
  }

  /** @param {string[]} fields Further ones, such as `size=7`. */
  path(fields) {
    const lists = Object.entries({ ...this.lists, trees: new Set(this.trees.values()) });
    const named = lists.flatMap(([name, items]) => (items.size > 0 ? `${name}=${[...items].join()}` : []));
    return `api/v1/evidence?${[...named, ...fields].join("&")}`;
  }
}

/** Returns as few requests as the limits allow. @param {Want[]} wants */
export function queriesFor(wants) {
  /** @type {Query[]} */
  const queries = [];
  for (const want of wants) {
    if (queries[queries.length - 1]?.add(want)) continue;
    queries.push(new Query());
    queries[queries.length - 1].add(want);
  }
  return queries;
}

/** Yields the paths and bodies in a response, up to the first malformed part. @param {Uint8Array} response @returns {Generator<[string, Uint8Array]>} */
export function* partsIn(response) {
  for (let rest = response, count = 0; count < MAX_PARTS; count += 1) {
    const start = rest.subarray(0, MAX_HEADER_BYTES).indexOf(LINE_FEED) + 1;
    const [, length, path] = /^(\d+) (\S+)\n$/.exec(toOctets(rest.subarray(0, start))) ?? [];
    const end = start + Number(length);
    if (!path || end > rest.length) return;
    yield [path, rest.subarray(start, end)];
    rest = rest.subarray(end);
  }
}

/** Splits an entry's part into the entry and its inclusion proof. Nothing is verified. @param {Uint8Array} part */
export function readEntryPart(part) {
  const hashes = Array.from({ length: part[0] }, (_, at) => part.subarray(1 + 32 * at, 33 + 32 * at));
  return { hashes, entry: part.subarray(1 + 32 * hashes.length) };
}

export const COUNCIL_PATH = "api/v1/council";

/** Without a size, the proof is at the latest checkpoint. @param {string} sha256 @param {bigint} [size] */
export const proofPath = (sha256, size) => `api/v1/subjects/${sha256}/proof${size ? `?size=${size}` : ""}`;

/** @param {string} leaf Its hash, in hex. */
export const receiptPath = (leaf) => `api/v1/receipts/${leaf}`;

/** Only the evidence has such a part. @param {bigint} index @param {bigint} size */
export const entryPath = (index, size) => `entry/${index}?size=${size}`;
