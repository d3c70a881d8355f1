// Whether an entry of a stolen key is from before the theft, from after it, or neither is proven.
//
// A receipt proves only that an entry existed by some time. A late one therefore says nothing about a theft, and a node
// can always make one. The proof of "after" is a batch's own time, which honest members accept only near their clocks.

import { equal, hex, utf8 } from "./bytes.js";
import { parseCheckpoint } from "./checkpoint.js";
import { refusalIn, reportOf } from "./failure.js";
import { mayBeStolen } from "./identity.js";
import { textOf } from "./json.js";
import { readReceipt } from "./receipt.js";
import { Tiles } from "./tiles.js";

/** @import { Checkpoint } from "./checkpoint.js" */
/** @import { Genuine } from "./claim.js" */
/** @import { Standing } from "./index.js" */
/** @import { Lookup, Search } from "./lookup.js" */
/** @import { Source } from "./source.js" */
/** @typedef {{ size: number, sequence: bigint, time: number, loggedBy?: string | null }} Stamp The batch that made the log grow to a size. */
/** @typedef {Pick<Lookup, "source" | "anchor">} Node */
/** @typedef {Pick<Search, "checkpoint" | "tiles">} Tree */
/**
 * @typedef {object} Dating What the log's batches say about a signature.
 * @property {"clean" | "void" | "undecided"} status Hiding evidence can only make it undecided.
 * @property {boolean} isOpen Whether it is undecided, and another node may prove more.
 * @property {boolean} hasFailed Whether it is undecided, and the node gave no receipt for it.
 */

/** Time by which honest members let a batch be dated ahead of their clocks. */
const SKEW_MS = 30_000;
/** Maximum number of earlier entries among which the start of a batch is sought. */
const MAX_BATCH = 4096;

/** @param {Checkpoint} checkpoint @returns {Stamp | null} */
const stampOf = ({ size, batch }) =>
  batch && { size: Number(size), sequence: batch.sequence, time: Number(batch.time) };

/** @param {Stamp} stamp @param {string} since */
const isLate = ({ time }, since) => time >= Date.parse(since) + SKEW_MS;

/**
 * @param {Standing | undefined} standing That of the signature's key.
 * @param {string | null} time By which it existed.
 * @param {boolean} isAfter Whether it is proven to come after the theft.
 * @param {boolean} lacksReceipt
 * @returns {Dating}
 */
function datingOf(standing, time, isAfter, lacksReceipt) {
  const isBefore = !mayBeStolen(standing, time);
  if (isBefore === isAfter)
    return { status: "undecided", isOpen: Boolean(standing?.stolen_since), hasFailed: lacksReceipt };
  // A thief can name an early date with the key, and would so undo its owner's corrections and links.
  const late = standing?.revoked_by === "itself" ? "undecided" : "void";
  return { status: isBefore ? "clean" : late, isOpen: false, hasFailed: false };
}

/** The batches that are proven to be in one log's history, with times on which its members agreed. */
export class Batches {
  /** By sequence. @type {Map<bigint, Stamp>} */
  stamps = new Map();
  /** The batch in the node's receipt for each entry that was asked about. @type {Map<number, Stamp | null>} */
  receipts = new Map();
  /** For each date of a theft, the first index that is proven to come after it. @type {Map<string, number>} */
  bounds = new Map();
  /** What each node has proven, if all are asked. @type {Map<Source, { batches: Batches, tiles: Tiles }>} */
  byNode = new Map();

  /** Takes the batch of a receipt that is known to be of the log's history. @param {Genuine} claim */
  note({ verdict, signed }) {
    const stamp = verdict.batch_time && stampOf(signed.checkpoint);
    if (stamp) this.add(stamp);
  }

  /** @param {Stamp} stamp */
  add(stamp) {
    this.stamps.set(stamp.sequence, stamp);
    const next = this.stamps.get(stamp.sequence + 1n);
    for (const since of this.bounds.keys()) this.lowerBound(since, next ? [stamp, next] : [stamp]);
  }

  /** A batch has its last entry, and all that follow the batch before it. @param {string} since @param {Iterable<Stamp>} stamps */
  lowerBound(since, stamps) {
    let bound = this.bounds.get(since) ?? Infinity;
    for (const stamp of stamps) {
      const first = this.stamps.get(stamp.sequence - 1n)?.size ?? stamp.size - 1;
      if (isLate(stamp, since)) bound = Math.min(bound, first);
    }
    this.bounds.set(since, bound);
    return bound;
  }

  /** Whether an entry's batch, or an earlier one, is proven to come after a theft. @param {number} index @param {string} since */
  proveLate(index, since) {
    return index >= (this.bounds.get(since) ?? this.lowerBound(since, this.stamps.values()));
  }

  /**
   * Dates a signature by the batches that are known.
   * @param {Standing | undefined} standing That of its key.
   * @param {string | null} time By which it existed.
   * @param {number} index At which it was first logged.
   * @returns {Dating}
   */
  date(standing, time, index) {
    const since = standing?.stolen_since;
    return datingOf(standing, time, Boolean(since && this.proveLate(index, since)), this.receipts.get(index) === null);
  }

  /**
   * Dates a signature, and asks a node for the batches that this takes.
   * @param {Lookup} lookup
   * @param {Search} search
   * @param {Standing | undefined} standing That of its key.
   * @param {string | null} time By which it existed.
   * @param {number} index At which it was first logged.
   */
  async seek(lookup, search, standing, time, index) {
    const since = standing?.stolen_since;
    const sizeAtChange = lookup.anchor.sizeAtLastChange;
    const isSettled = !mayBeStolen(standing, time) && index >= sizeAtChange;
    if (!since || isSettled) return this.date(standing, time, index);
    if (sizeAtChange > 0n)
      return this.seekAtEveryNode(lookup, search, { ...standing, stolen_since: since }, time, index);
    if (search.proof) await this.fetchAround(lookup, search, index, since).catch(reportOf);
    return this.date(standing, time, index);
  }

  /**
   * Like `seek`, after a change of the council. Former members can sign a true tree with another time, so no node's word
   * is final. One that is down contradicts nothing.
   * @param {Lookup} lookup
   * @param {Search} search
   * @param {Standing & { stolen_since: string }} standing
   * @param {string | null} time
   * @param {number} index
   * @returns {Promise<Dating>}
   */
  async seekAtEveryNode({ source: own, others, anchor }, { checkpoint, tiles: ownTiles }, standing, time, index) {
    const since = standing.stolen_since;
    let isAfter = this.proveLate(index, since);
    const times = [time];
    /** @param {Source} source */
    const ask = async (source) => {
      // Each node's own tiles prove its checkpoints, so that no other can keep them out.
      const fresh = () => ({
        batches: new Batches(),
        tiles: source === own ? ownTiles : new Tiles(source, checkpoint),
      });
      const { batches, tiles } = this.byNode.get(source) ?? fresh();
      this.byNode.set(source, { batches, tiles });
      try {
        const stamp = await batches.fetch({ source, anchor }, { checkpoint, tiles }, index);
        if (!stamp || stamp.size <= index) return false;
        times.push(stamp.loggedBy ?? null);
        await batches.fetchAround({ source, anchor }, { checkpoint, tiles }, index, since);
        return true;
      } catch (error) {
        return reportOf(error) && false;
      } finally {
        isAfter ||= batches.proveLate(index, since);
      }
    };
    const hasSucceeded = (await Promise.all([own, ...others].map(ask))).includes(true);
    if (!hasSucceeded) return { status: "undecided", isOpen: true, hasFailed: true };
    return datingOf(standing, times.filter(Boolean).sort()[0] ?? null, isAfter, false);
  }

  /** Gets an entry's batch, and bisects the earlier entries for the one before. @param {Node} lookup @param {Tree} search @param {number} index @param {string} since */
  async fetchAround(lookup, search, index, since) {
    if (this.proveLate(index, since)) return;
    const own = await this.fetch(lookup, search, index);
    if (!own || !isLate(own, since)) return;

    let low = Math.max(0, index - MAX_BATCH);
    let high = index;
    // Most batches are small, so the entry just before comes first.
    for (let at = index - 1; low < high && !this.proveLate(index, since); at = Math.floor((low + high) / 2)) {
      const stamp = await this.fetch(lookup, search, at);
      if (stamp && stamp.size <= index) low = Math.max(stamp.size, at + 1);
      else high = at;
    }
  }

  /** Returns the batch in a node's receipt for any entry, if the node has one. @param {Node} lookup @param {Tree} search @param {number} index */
  async fetch({ source, anchor }, { checkpoint: head, tiles }, index) {
    if (this.receipts.has(index)) return this.receipts.get(index);
    this.receipts.set(index, null);
    const leaf = await tiles.subtree(BigInt(index), BigInt(index + 1));
    const answer = await source
      .json(`api/v1/receipts/${hex(leaf)}`)
      .catch((error) => (refusalIn(error)?.status === 404 ? null : Promise.reject(error)));
    if (!answer) return null;

    const { note } = readReceipt(utf8(textOf(answer.receipt)));
    const checkpoint = parseCheckpoint(note.text);
    const { origin, size, root } = checkpoint;
    const { isAgreed, noLaterThan } = anchor.requiring(null).ruleFor(checkpoint)(note);
    const batch = isAgreed && stampOf(checkpoint);
    const stamp = batch && { ...batch, loggedBy: noLaterThan };
    if (!stamp || origin !== head.origin || size === 0n || size > head.size) return null;
    if (!equal(await tiles.rootAt(size), root)) return null;
    this.add(stamp);
    this.receipts.set(index, stamp);
    return stamp;
  }
}
