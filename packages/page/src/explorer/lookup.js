// The package's verifier reads the log through a prover here, so every verdict holds at the page's checkpoint.

import { Lookup, receiptFromTiles } from "../../../js/src/lookup.js";
import { digestsOfPhoto } from "../../../js/src/photo.js";
import { Records, subjectOf, topics } from "../../../js/src/records.js";
import { readStandIn } from "../../../js/src/redaction.js";
import { Source, unusable } from "../../../js/src/source.js";
import { withdrawalSubject } from "../../../js/src/statement.js";
import { Tiles } from "../../../js/src/tiles.js";
import { anchor } from "../trust.js";
import { attestationIn } from "./data.js";

/** @import { Entry, Search } from "../../../js/src/lookup.js" */
/** @import { Attestation } from "../../../js/src/statement.js" */
/** @import { Vkey } from "../../../js/src/vkey.js" */
/** @import { Prover } from "./prover.js" */

/** Maximum number of entries about one subject that are proven one by one. */
const MAX_BATCHED = 200;

/** Asks early for the subjects that a verdict on a statement will need, so that they share a request. @param {Prover} prover @param {Attestation} attestation */
export function prefetch(prover, attestation) {
  if (!prover.hasSubjects) return;
  const standings = [topics.start, topics.key(attestation.attestor.key)].map(subjectOf);
  for (const subject of [...standings, withdrawalSubject(attestation), ...digestsOfPhoto(attestation)]) {
    prover.subject(subject);
  }
}

/** Takes subject proofs from the prover, and shares all other responses between the checks of a page. */
class SharedSource extends Source {
  /** @param {Prover} prover */
  constructor(prover) {
    super(prover.source.url, prover.source.signal);
    this.prover = prover;
  }

  /** @param {string} path */
  async json(path) {
    const [, subject, size] = /^api\/v1\/subjects\/(\w+)\/proof\?size=(\d+)$/.exec(path) ?? [];
    const isHeld = size === String(this.prover.head.checkpoint.size);
    return isHeld ? (await this.prover.subject(subject)).response : super.json(path);
  }

  /** @param {string} path */
  request(path) {
    // A bundle of entries may have 16 MiB, which is too much to keep.
    const isBundle = /^tile\/\D/.test(path);
    return isBundle ? super.request(path) : this.prover.once(`request ${path}`, () => super.request(path));
  }
}

/** Takes single entries from the prover. Tiles are cheaper only for a long list. */
class ProvenTiles extends Tiles {
  /** @param {Source} source @param {Prover} prover */
  constructor(source, prover) {
    super(source, prover.head.checkpoint);
    this.prover = prover;
    /** The entries of long lists. @type {Set<bigint>} */
    this.inBulk = new Set();
    /** The entries that were needed, and that the node withholds. @type {Set<number>} */
    this.withheld = new Set();
  }

  /** @param {bigint} size */
  async rootAt(size) {
    return this.prover.roots.get(size) ?? super.rootAt(size);
  }

  /** @param {bigint} index @param {Uint8Array} entry */
  async prove(index, entry) {
    return this.inBulk.has(index) ? super.prove(index, entry) : (await this.prover.prove(index, entry)).hashes;
  }

  /** @param {bigint} index */
  async entry(index) {
    const bytes = this.inBulk.has(index) ? await super.entry(index) : (await this.prover.entry(index))?.bytes;
    if (!bytes) throw unusable(`the node gives no proof of entry ${index}`);
    if (readStandIn(bytes)?.isWithheld) this.withheld.add(Number(index));
    return bytes;
  }
}

export class ProvenLookup extends Lookup {
  /** @param {Prover} prover */
  constructor(prover) {
    const { checkpoint } = prover.head;
    super(new SharedSource(prover), anchor(), checkpoint.size);
    this.prover = prover;
    this.provenTiles = new ProvenTiles(this.source, prover);
    this.provenRecords = new Records(this.source, checkpoint, this.provenTiles);
  }

  /** @param {string} sha256 */
  async open(sha256) {
    if (!this.prover.hasSubjects) throw unusable("the log's checkpoint commits to no subject map");
    const { checkpoint, note } = this.prover.head;
    const { proof, chain, proven, signed } = await this.prover.subject(sha256);
    return {
      checkpoint,
      note,
      chain,
      proven,
      signed,
      sha256,
      proof,
      tiles: this.provenTiles,
      records: this.provenRecords,
      setback: null,
      isPacked: false,
    };
  }

  /** @param {Search} search @param {Vkey} [attestor] */
  async *listed(search, attestor) {
    const { indexes: known, proven } = await this.prover.subject(search.sha256);
    const indexes = [...(known ?? [])];
    for await (const index of known ? [] : super.listed(search, attestor)) {
      if (proven.entries > MAX_BATCHED) {
        this.provenTiles.inBulk.add(index);
        yield index;
      } else if (indexes.push(index) > MAX_BATCHED) break;
    }

    const entries = await Promise.all(indexes.map((index) => this.prover.entry(index)));
    for (const entry of entries) {
      const attestation = entry && attestationIn(entry.bytes);
      if (attestation) prefetch(this.prover, attestation);
    }
    // A node may publish only its later entries. The verifier then finds the list incomplete.
    yield* indexes.filter((_, at) => entries[at]);
  }

  /** @param {Entry} entry */
  async receipt(entry) {
    prefetch(this.prover, entry.attestation);
    const first = (await this.prover.entry(entry.index))?.first;
    if (!first) throw unusable(`the node gives no proof of entry ${entry.index}`);
    return receiptOf(entry.index, entry.envelope, first);
  }
}

/** @param {bigint} index @param {Uint8Array} envelope @param {{ note: string, hashes: Uint8Array[] }} first */
export const receiptOf = (index, envelope, first) => receiptFromTiles(first, { index, envelope, hashes: first.hashes });
