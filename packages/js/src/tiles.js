// A log's tree, read from its tiles (C2SP tlog-tiles) and checked against a checkpoint.

import { equal, hash, parseHexHash } from "./bytes.js";
import { entryPath, readEntryPart } from "./evidence.js";
import { reportOf } from "./failure.js";
import { itemsOf } from "./json.js";
import { Reader } from "./reader.js";
import { unusable } from "./source.js";
import { isIncluded, isPrefix, node } from "./tree.js";

/** @import { Checkpoint } from "./checkpoint.js" */
/** @import { Source } from "./source.js" */

export const WIDTH = 256n;

/** Returns the size of the left subtree of a tree with at least two leaves. @param {bigint} size */
const leftSize = (size) => 1n << BigInt((size - 1n).toString(2).length - 1);

const mismatch = () => unusable("the log's tiles don't match its checkpoint");

/** Returns the root above a row of hashes, whose number is a power of two. @param {Uint8Array} row @returns {Uint8Array} */
const rootOf = (row) =>
  row.length === 32 ? row : node(rootOf(row.subarray(0, row.length / 2)), rootOf(row.subarray(row.length / 2)));

export class Tiles {
  /** @param {Source} source @param {Checkpoint} checkpoint */
  constructor(source, { size, root }) {
    this.source = source;
    this.size = size;
    this.root = root;
    /** Each tile is fetched once, so the log can't change a hash between two uses. @type {Map<string, Uint8Array>} */
    this.fetched = new Map();
    /** @type {{ number: bigint, entries: Uint8Array[] } | null} */
    this.bundle = null;
    /** The hashes of whole subtrees by their ranges. Neighbouring entries and sizes share most of them. @type {Map<string, Uint8Array>} */
    this.whole = new Map();
    this.roots = new Map([[size, root]]);
    /** The last entry that was taken from the evidence. @type {{ index: bigint, entry: Uint8Array, hashes: Uint8Array[] } | null} */
    this.prefilled = null;
  }

  /** Returns the root that the tree had at an earlier size, above 0. @param {bigint} size */
  async rootAt(size) {
    const known = this.roots.get(size);
    if (known) return known;
    if (!equal(await this.subtree(0n, this.size, size), this.root)) throw mismatch();
    const root = await this.subtree(0n, size);
    this.roots.set(size, root);
    return root;
  }

  /** Whether the tree extends an earlier one. Throws if the source proves neither that nor the opposite. @param {Checkpoint} earlier */
  async beginsWith(earlier) {
    try {
      return earlier.size === 0n || equal(await this.rootAt(earlier.size), earlier.root);
    } catch (error) {
      // A node that has pruned the tiles of an earlier size still gives a consistency proof.
      const path = `consistency-proof?old_size=${earlier.size}&size=${this.size}`;
      const { proof } = await this.source.json(path).catch((other) => Promise.reject(reportOf(other) && error));
      const hashes = itemsOf(proof).flatMap((text) => parseHexHash(text) ?? []);
      if (isPrefix(earlier, this, hashes)) return true;
      throw error;
    }
  }

  /** Returns the inclusion proof of an entry. @param {bigint} index @param {Uint8Array} entry */
  async prove(index, entry) {
    const known = this.fromEvidence(index);
    if (known && equal(known.entry, entry)) return known.hashes;
    const hashes = await this.siblingsOf(index);
    if (!this.includes(index, entry, hashes)) throw mismatch();
    return hashes;
  }

  /** @param {bigint} index @param {Uint8Array} entry @param {Uint8Array[]} hashes */
  includes(index, entry, hashes) {
    return isIncluded({ leaf: hash([0], entry), index, size: this.size, root: this.root, hashes });
  }

  /** Returns an entry that the node has sent with a proof, if that holds. @param {bigint} index */
  fromEvidence(index) {
    if (this.prefilled?.index === index) return this.prefilled;
    const part = this.source.prefill?.parts.get(entryPath(index, this.size));
    if (!part) return null;
    const { entry, hashes } = readEntryPart(part);
    if (entry.length === 0 || !this.includes(index, entry, hashes)) return null;
    this.prefilled = { index, entry, hashes };
    return this.prefilled;
  }

  /** Returns the hashes beside the path from a leaf to the root, unchecked. @param {bigint} index */
  async siblingsOf(index) {
    const hashes = [];
    let from = 0n;
    let to = this.size;
    while (to - from > 1n) {
      const middle = from + leftSize(to - from);
      hashes.unshift(await (index < middle ? this.subtree(middle, to) : this.subtree(from, middle)));
      if (index < middle) to = middle;
      else from = middle;
    }
    return hashes;
  }

  /** Returns an entry, unchecked. @param {bigint} index */
  async entry(index) {
    const known = this.fromEvidence(index);
    if (known) return known.entry;
    const number = index / WIDTH;
    if (this.bundle?.number !== number) {
      const reader = new Reader(await this.fetch("entries", number, this.size), "registry");
      const length = Math.min(Number(WIDTH), Number(this.size - number * WIDTH));
      this.bundle = { number, entries: Array.from({ length }, () => reader.block(2)) };
    }
    return this.bundle.entries[Number(index % WIDTH)];
  }

  /**
   * Returns the hash of a range of leaves, made of stored hashes of which none spans `cut`.
   * @param {bigint} from
   * @param {bigint} to
   * @returns {Promise<Uint8Array>}
   */
  async subtree(from, to, cut = 0n) {
    const span = to - from;
    if ((span & (span - 1n)) !== 0n || (from < cut && cut < to)) {
      const middle = from + leftSize(span);
      return node(await this.subtree(from, middle, cut), await this.subtree(middle, to, cut));
    }
    const root = this.whole.get(`${from}-${to}`) ?? rootOf(await this.stored(from, span));
    this.whole.set(`${from}-${to}`, root);
    return root;
  }

  /** Returns the highest row of stored hashes in a whole subtree. It lies in one tile. @param {bigint} from @param {bigint} span */
  async stored(from, span) {
    const level = BigInt(span.toString(2).length - 1) / 8n;
    const leaves = WIDTH ** level;
    const number = from / leaves / WIDTH;
    const name = `${level}/${number}`;
    const tile =
      this.fetched.get(name) ?? (await this.fetch(level, number, this.size / leaves)).slice(0, 32 * Number(WIDTH));
    this.fetched.set(name, tile);
    const row = new Reader(tile.subarray(32 * Number((from / leaves) % WIDTH)), "registry");
    return row.bytes(32 * Number(span / leaves));
  }

  /**
   * @param {bigint | "entries" | "redacted"} level
   * @param {bigint} number
   * @param {bigint} count of all items on this level
   * @returns {Promise<Uint8Array>}
   */
  async fetch(level, number, count) {
    const digits = String(number).padStart(3 * Math.ceil(String(number).length / 3), "0");
    const path = `tile/${level}/${digits.replace(/\d{3}(?=\d)/g, "x$&/")}`;
    const width = count - number * WIDTH;

    // A partial tile may disappear once the full one exists.
    const tile = (width < WIDTH && (await this.source.file(`${path}.p/${width}`))) || (await this.source.file(path));
    if (!tile && level === "entries") return this.fetch("redacted", number, count);
    if (!tile) throw unusable(`the log has no ${path.replace("redacted", "entries")}`);
    return tile;
  }
}
