// A pack as a source: it answers as its log did at one checkpoint, so the rules for a node's answers give its verdicts.

import { utf8 } from "../../../js/src/bytes.js";
import { textOf } from "../../../js/src/json.js";
import { Lookup } from "../../../js/src/lookup.js";
import { Records } from "../../../js/src/records.js";
import { restoreText } from "../../../js/src/saved.js";
import { Source, unusable } from "../../../js/src/source.js";
import { entryOf } from "../../../js/src/statement.js";
import { Batches } from "../../../js/src/theft.js";
import { Tiles } from "../../../js/src/tiles.js";

/** @import { Standing } from "jurat" */
/** @import { Entry, Search } from "../../../js/src/lookup.js" */
/** @import { Recording } from "./completeness.js" */

/** A pack of an earlier release looks just like one from which a proof was removed. @param {string} proof */
const lacking = (proof) => unusable(`the pack lacks ${proof}; ask a node, or have the files packed again`);

export class PackLookup extends Lookup {
  /** @param {Recording} recording @param {Standing[]} pinned What the reader knows about keys. */
  constructor(recording, pinned) {
    super(new PackedAnswers(recording), recording.anchor);
    this.isPack = true;
    this.recording = recording;
    this.tiles = new PackedTiles(this.source, recording);
    this.records = new PackedRecords(this.source, recording.head.checkpoint, this.tiles, pinned);
    this.batches = new Batches();
    for (const claim of recording.entries.values()) this.batches.note(claim);
  }

  knownBatches() {
    return this.batches;
  }

  /** @param {string} sha256 */
  lacksInclusion(sha256) {
    return this.recording.unproven.has(sha256);
  }

  /** @param {string} sha256 */
  async open(sha256) {
    const proof = this.recording.proofs.get(sha256);
    if (!proof) throw lacking(`the proof about ${sha256}`);
    return { ...proof, sha256, tiles: this.tiles, records: this.records, setback: null, isPacked: true };
  }

  /** @param {Search} search */
  async *listed({ sha256 }) {
    yield* this.recording.list(sha256);
  }

  /** @param {Entry} entry */
  async receipt({ index }) {
    return restoreText(this.recording.contents.receipts.get(String(index)) ?? new Uint8Array());
  }
}

/** A node's answers about records, as a pack keeps them: without the checkpoint. It sends no request. */
class PackedAnswers extends Source {
  /** @param {Recording} recording */
  constructor(recording) {
    super("");
    this.recording = recording;
  }

  /** @param {string} path */
  async request(path) {
    const { contents, head } = this.recording;
    const answer = contents.records.get(/^api\/v1\/subjects\/(\w+)\/proof/.exec(path)?.[1] ?? "");
    const whole = { ...answer, proof: `${textOf(answer?.proof).trimEnd()}\n\n${head.note}` };
    return { status: answer ? 200 : 404, retryAfter: null, body: utf8(JSON.stringify(whole)) };
  }
}

/** The entries of a pack. Each was proven when the pack was opened. */
class PackedTiles extends Tiles {
  /** @param {Source} source @param {Recording} recording */
  constructor(source, recording) {
    super(source, recording.head.checkpoint);
    this.recording = recording;
  }

  /** @param {bigint} index */
  async entry(index) {
    const claim = this.recording.entries.get(index);
    const bytes = claim ? entryOf(claim.signed.attestation) : this.recording.standIns.get(index);
    if (!bytes) throw lacking(`entry ${index}`);
    return bytes;
  }

  async prove() {
    return [];
  }
}

class PackedRecords extends Records {
  /** @param {Source} source @param {Search["checkpoint"]} checkpoint @param {Tiles} tiles @param {Standing[]} pinned */
  constructor(source, checkpoint, tiles, pinned) {
    super(source, checkpoint, tiles);
    this.revoked = new Map(pinned.filter(({ revoked_by }) => revoked_by).map((standing) => [standing.key, standing]));
  }

  /** A page may be newer than the pack, and know of a later revocation. @param {Uint8Array} key @param {string | null} asOf */
  async standing(key, asOf) {
    const packed = await super.standing(key, asOf);
    const later = this.revoked.get(packed?.key ?? "");
    if (!packed || !later || packed.stolen_since || (packed.revoked_by && !later.stolen_since)) return packed;
    const { standing, revoked_at, grace_until, revoked_by, stolen_since } = later;
    return { ...packed, standing, revoked_at, grace_until, revoked_by, stolen_since };
  }

  /** A missing record costs no request, so it is no reason to stop asking for others. @param {Uint8Array} topic */
  last(topic) {
    this.failures = 0;
    return super.last(topic);
  }
}
