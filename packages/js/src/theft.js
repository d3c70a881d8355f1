// Whether an entry of a stolen key is from before the theft, from after it, or neither is proven.
//
// A receipt proves only that an entry existed by some time. A late one therefore says nothing about a theft, and a node
// can always make one. The proof of "after" is a batch's own time, which honest members accept only near their clocks.

import { dateOf } from "./anchor.js";
import { equal, hex, utf8 } from "./bytes.js";
import { parseCheckpoint } from "./checkpoint.js";
import { receiptPath } from "./evidence.js";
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
/** @typedef {{ size: number, sequence: bigint, time: number, date?: ReturnType<typeof dateOf> }} Stamp The batch that made the log grow to a size. */
/** @typedef {Pick<Lookup, "source" | "anchor">} Node */
/** @typedef {Pick<Search, "checkpoint" | "tiles">} Tree */
/** @typedef {{ batches: Batches, node: Node, tree: Tree }} AtNode */
/**
 * @typedef {object} Dating What the log's batches say about a signature.
 * @property {"clean" | "void" | "undecided"} status Hiding evidence can only make it undecided.
 * @property {boolean} isOpen Whether it is undecided, and another node may prove more.
 * @property {boolean} hasFailed Whether it is undecided, and the node gave no receipt for it.
 * @property {boolean} [isFormer] Whether it is void by the times of an ended epoch.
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

/** Returns the time that every batch dated `since` or later is proven to come after. @param {string} since */
const withoutSkew = (since) => new Date(Date.parse(since) - SKEW_MS).toJSON();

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
  /** What each node has proven, if all are asked. @type {Map<Source, AtNode>} */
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
    // The present council's date is final, whatever time former members give to an earlier batch.
    if (!mayBeStolen(standing, time) && index >= sizeAtChange) return datingOf(standing, time, false, false);
    if (!since) return this.date(standing, time, index);
    if (sizeAtChange === 0n) {
      if (search.proof && !search.isPacked) await this.fetchAround(lookup, search, index, since).catch(reportOf);
      return this.date(standing, time, index);
    }
    const stolen = { ...standing, stolen_since: since };
    if (!search.isPacked) return this.seekAtEveryNode(lookup, search, stolen, time, index);
    // A pack lacks the council's first batch, but has the receipt of each of the council's own entries.
    const isConfirmed = index < sizeAtChange || confirmsLate([this], lookup, search, index, since);
    return datingAfterChange([this], lookup, stolen, time, index, isConfirmed);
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
  async seekAtEveryNode({ source: own, others, anchor }, search, standing, time, index) {
    const since = standing.stolen_since;
    const atNodes = [own, ...others].map((source) => this.at({ source, anchor }, search, source === own));
    const times = [time];
    /** @param {AtNode} atNode */
    const ask = async ({ batches, node, tree }) => {
      const stamp = await batches.fetch(node, tree, index);
      if (!stamp || stamp.size <= index) return false;
      times.push(stamp.date?.no_later_than ?? null);
      if (!isLate(stamp, since)) {
        // The start of its batch contradicts a false date from before the theft.
        if (index < anchor.sizeAtLastChange) await batches.fetchAround(node, tree, index, withoutSkew(since));
        return true;
      }
      await batches.fetchAround(node, tree, index, since);
      if (!confirmsLate([batches], node, tree, index, since)) await batches.fetch(node, tree, firstOfCouncil(node));
      return true;
    };
    const results = await Promise.all(atNodes.map((atNode) => ask(atNode).catch((error) => reportOf(error) && false)));
    if (!results.includes(true)) return { status: "undecided", isOpen: true, hasFailed: true };

    const all = [this, ...atNodes.map(({ batches }) => batches)];
    const earliest = times.filter(Boolean).sort()[0] ?? null;
    const isConfirmed = confirmsLate(all, { anchor }, search, index, since);
    return datingAfterChange(all, { anchor }, standing, earliest, index, isConfirmed);
  }

  /** Whether no batch that covers an entry denies that it came after a time. @param {number} index @param {string} since */
  allowLate(index, since) {
    return [...this.stamps.values()].every((stamp) => stamp.size <= index || isLate(stamp, since));
  }

  /**
   * Returns what one node has proven. Its own tiles prove its checkpoints, so that no other can keep them out.
   * @param {Node} node
   * @param {Tree} search
   * @param {boolean} isSearched Whether the search is this node's.
   */
  at(node, { checkpoint, tiles }, isSearched) {
    const known = this.byNode.get(node.source) ?? {
      batches: new Batches(),
      node,
      tree: { checkpoint, tiles: isSearched ? tiles : new Tiles(node.source, checkpoint) },
    };
    this.byNode.set(node.source, known);
    return known;
  }

  /**
   * Returns the node's date for a receipt's entry, if it proves that the entry was ordered after the receipt's date. A
   * later receipt alone proves nothing, since any node can make one.
   * @param {Lookup} lookup
   * @param {Search} search
   * @param {Genuine} claim
   */
  async dateIfLater(lookup, search, { signed: { index }, verdict: { no_later_than: time, dated_by } }) {
    if (!time || !search.proof) return null;
    const { batches, node, tree } = this.at(lookup, search, true);
    const fetchAll = async () => {
      const own = await batches.fetch(node, tree, index);
      await batches.fetchAround(node, tree, index, time);
      return own;
    };
    const own = await fetchAll().catch((error) => reportOf(error) && null);
    if (!own?.date?.no_later_than || own.size <= index || !isLate(own, time)) return null;
    if (!batches.proveLate(index, time)) return null;
    return { ...own.date, dated_by: { ...own.date.dated_by, witnesses: dated_by.witnesses } };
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
      .json(receiptPath(hex(leaf)))
      .catch((error) => (refusalIn(error)?.status === 404 ? null : Promise.reject(error)));
    if (!answer) return null;

    const { note } = readReceipt(utf8(textOf(answer.receipt)));
    const checkpoint = parseCheckpoint(note.text);
    const { origin, size, root } = checkpoint;
    const endorsed = anchor.requiring(null).ruleFor(checkpoint)(note);
    const batch = endorsed.isAgreed && stampOf(checkpoint);
    const stamp = batch && { ...batch, date: dateOf(endorsed) };
    if (!stamp || origin !== head.origin || size === 0n || size > head.size) return null;
    if (!equal(await tiles.rootAt(size), root)) return null;
    this.add(stamp);
    this.receipts.set(index, stamp);
    return stamp;
  }
}

/**
 * Dates a signature by batches of which former members may have signed some. One that contradicts leaves it undecided.
 * @param {Batches[]} all
 * @param {Pick<Node, "anchor">} node
 * @param {Standing & { stolen_since: string }} standing
 * @param {string | null} time
 * @param {number} index
 * @param {boolean} isConfirmed Whether a proof that it is late needs no further word of the present council.
 * @returns {Dating}
 */
function datingAfterChange(all, { anchor }, standing, time, index, isConfirmed) {
  const since = standing.stolen_since;
  const isAfter = all.some((batches) => batches.proveLate(index, since));
  const isContradicted = mayBeStolen(standing, time)
    ? !isConfirmed || !all.every((batches) => batches.allowLate(index, since))
    : index < anchor.sizeAtLastChange && all.some((batches) => batches.proveLate(index, withoutSkew(since)));
  if (isContradicted) return { status: "undecided", isOpen: true, hasFailed: false };
  const dating = datingOf(standing, time, isAfter, false);
  return { ...dating, isFormer: dating.status === "void" && index < anchor.sizeAtLastChange };
}

/** @param {Pick<Node, "anchor">} node */
const firstOfCouncil = ({ anchor }) => Number(anchor.sizeAtLastChange);

/**
 * Whether the present council's own batches prove an entry to come after a theft. For an entry of an ended epoch, they must
 * prove that of the council's first entry, if it has one. So keys that were retired before a theft void nothing.
 * @param {Batches[]} all
 * @param {Pick<Node, "anchor">} node
 * @param {Tree} tree
 * @param {number} index
 * @param {string} since
 */
function confirmsLate(all, node, { checkpoint }, index, since) {
  const first = firstOfCouncil(node);
  if (checkpoint.size <= first) return true;
  const present = new Batches();
  present.add({ size: first, sequence: node.anchor.history?.epochs.slice(-1)[0].sequence ?? 0n, time: 0 });
  for (const stamp of all.flatMap(({ stamps }) => [...stamps.values()])) if (stamp.size > first) present.add(stamp);
  return present.proveLate(Math.max(index, first), since);
}
