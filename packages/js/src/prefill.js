// The evidence that one node has sent in bulk, under one checkpoint.
//
// It is kept as the responses that single look-ups would get. Those look-ups check them as they check any other, and
// request whatever is missing. So a node gains nothing by lying here, and a source needn't have the route.

import { fromUtf8, hex, parseDecimal } from "./bytes.js";
import { COUNCIL_PATH, entryPath, partsIn, proofPath, Query, queriesFor, receiptPath } from "./evidence.js";
import { Recent } from "./recent.js";

/** @import { Anchor } from "./anchor.js" */
/** @import { Want } from "./evidence.js" */
/** @import { Answer, Source } from "./source.js" */

const MAX_PARALLEL_REQUESTS = 16;
/** Beyond this size, the oldest parts are dropped. */
const MAX_BYTES = 32 * 1024 * 1024;
/** The memory that a part takes beside its path and body. */
const PART_BYTES = 128;
/** Time for which a source without the route is not asked for it again. Its node may be upgraded. */
const WITHOUT_ROUTE_MS = 10 * 60 * 1000;
/** A bucket that can't be listed answers 403, and some web servers answer every path with a page. */
const WITHOUT_ROUTE = [200, 403, 404];

/** By URL, for all calls of this process. @type {Recent<{ lacksRouteUntil: number }>} */
const sources = new Recent(256);

export class Prefill {
  /** @type {Map<string, Uint8Array>} */
  parts = new Map();
  bytes = 0;
  /** The node's latest checkpoint at the first request, unchecked. @type {string | null} */
  note = null;
  size = 0n;
  /** Whether the node has said that it has no other history than the reader. */
  hasSameHistory = false;
  /** Whether further requests are worth their round trips. */
  isUseful = false;
  /** @type {Promise<void> | undefined} */
  opening = undefined;

  /** Returns the response to a single request, if it is at hand. @param {string} path @returns {Answer | undefined} */
  answer(path) {
    const body = this.parts.get(path);
    if (body) return { status: 200, retryAfter: null, body };
    const isKnown = path === COUNCIL_PATH && this.hasSameHistory;
    return isKnown ? { status: 404, retryAfter: null, body: new Uint8Array() } : undefined;
  }

  /** Whether the main thing that is wanted is at hand. The rest comes with it. @param {Want} want */
  has({ subject, receipt, entry = 0n }) {
    if (subject) return this.parts.has(proofPath(subject, this.size));
    return this.parts.has(receipt ? receiptPath(receipt) : entryPath(entry, this.size));
  }

  /**
   * Gets what is not at hand yet. The first request also brings the latest checkpoint and the history. Throws only if the
   * node can't be reached.
   * @param {Source} source
   * @param {Anchor} anchor
   * @param {Want[]} wants
   */
  async fetch(source, anchor, wants) {
    const isOpened = this.opening !== undefined;
    if (isOpened) await this.opening;
    const queries = isOpened && !this.isUseful ? [] : queriesFor(wants.filter((want) => !this.has(want)));
    if (!isOpened) {
      const remembered = (anchor.memory?.seen ?? []).map(({ checkpoint }) => ({ tree: checkpoint.size }));
      const first = queries.shift() ?? new Query();
      for (const want of remembered) first.add(want);
      this.opening = this.open(source, anchor, first).catch((error) => {
        this.opening = undefined;
        throw error;
      });
      await this.opening;
    }

    const work = async () => {
      for (let query = queries.shift(); query && this.isUseful; query = queries.shift()) await this.ask(source, query);
    };
    await Promise.all(Array.from({ length: Math.min(queries.length, MAX_PARALLEL_REQUESTS) }, work));
  }

  /** @param {Source} source @param {Anchor} anchor @param {Query} query */
  async open(source, anchor, query) {
    const known = sources.get(source.url, () => ({ lacksRouteUntil: 0 }));
    if (performance.now() < known.lacksRouteUntil) return;
    const { isWitnessed, network, digest } = anchor;
    const fields = [...(network ? [`council=${hex(digest)}`] : []), ...(isWitnessed ? ["witnessed"] : [])];
    const answer = await source.attempt(query.path(fields));
    this.keep(answer);
    if (this.parts.size === 0 && answer && WITHOUT_ROUTE.includes(answer.status)) {
      known.lacksRouteUntil = performance.now() + WITHOUT_ROUTE_MS;
    }

    const checkpoint = this.parts.get(isWitnessed ? "checkpoint" : "checkpoint?certified");
    this.note = checkpoint ? fromUtf8(checkpoint) : null;
    // The lists would be older than the proofs that single requests get.
    if (!this.note) return this.discard();
    this.size = parseDecimal(this.note.split("\n")[1] ?? "") ?? 0n;
    this.hasSameHistory = !this.parts.has(COUNCIL_PATH);
    this.isUseful = this.size > 0n && this.answers(query);
  }

  /** @param {Source} source @param {Query} query */
  async ask(source, query) {
    // The node sends the tiles for its receipts only if some tree is named.
    if (query.trees.size === 0) query.add({ tree: this.size });
    const answer = await source.attempt(query.path([`size=${this.size}`]));
    if (!this.note) return;
    this.keep(answer);
    if (answer?.status !== 200 || !this.answers(query)) this.isUseful = false;
  }

  /** Whether the node has proven any subject of a request that names some. @param {Query} query */
  answers({ lists: { subjects } }) {
    return subjects.size === 0 || [...subjects].some((subject) => this.has({ subject }));
  }

  /** @param {Answer | null} answer */
  keep(answer) {
    const { parts } = this;
    for (const [path, body] of answer?.status === 200 ? partsIn(answer.body) : []) {
      if (parts.has(path)) continue;
      // A view would keep the whole response alive.
      parts.set(path, new Uint8Array(body));
      this.bytes += bytesOf(path, body);
    }
    for (const [path, body] of parts) {
      if (this.bytes <= MAX_BYTES) break;
      parts.delete(path);
      this.bytes -= bytesOf(path, body);
    }
  }

  /** Leaves everything to single requests. */
  discard() {
    this.parts.clear();
    Object.assign(this, { bytes: 0, note: null, hasSameHistory: false, isUseful: false });
  }
}

/** @param {string} path @param {Uint8Array} body */
const bytesOf = (path, body) => PART_BYTES + path.length + body.length;
