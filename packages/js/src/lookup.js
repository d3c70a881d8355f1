// The entries of a log about a digest. A node or a look-up file says where to look; each entry is then proven.

import { equal, fromUtf8, hex, toBase64, utf8 } from "./bytes.js";
import { parseCheckpoint } from "./checkpoint.js";
import { proofPath, receiptPath } from "./evidence.js";
import { Failure, reportOf } from "./failure.js";
import { dateOf, readStanding } from "./identity.js";
import { fieldsOf, itemsOf, textOf } from "./json.js";
import { compareWithMemory } from "./memory.js";
import { parseNote } from "./note.js";
import { atMost, MOMENT_MS, PAUSE_MS } from "./poll.js";
import { checkProof, UNPROVEN } from "./proof.js";
import { readReceipt } from "./receipt.js";
import { Records } from "./records.js";
import { readStandIn, redactionAbout } from "./redaction.js";
import { restoreText } from "./saved.js";
import { objectIn, unusable } from "./source.js";
import { envelopeOf, leafHash, parseAttestation } from "./statement.js";
import { chainOf } from "./subject-map.js";
import { Batches } from "./theft.js";
import { Tiles, WIDTH } from "./tiles.js";

/** @import { Anchor } from "./anchor.js" */
/** @import { Checkpoint } from "./checkpoint.js" */
/** @import { Want } from "./evidence.js" */
/** @import { DatedStanding, Redacted, Text } from "./index.js" */
/** @import { Floor } from "./memory.js" */
/** @import { Source } from "./source.js" */
/** @import { Attestation } from "./statement.js" */
/** @import { Vkey } from "./vkey.js" */
/**
 * @typedef {object} Entry
 * @property {bigint} index
 * @property {Uint8Array} envelope
 * @property {Attestation} attestation
 * @property {Uint8Array[]} hashes Its inclusion proof, unless it comes from a receipt.
 * @property {Text} [receipt] The reader's receipt, from which it comes.
 */
/** @typedef {{ checkpoint: Checkpoint, note: string, proven: Pick<Proven, "log_size" | "as_of" | "dated_by"> }} Head */
/** @typedef {ReturnType<typeof checkProof>["proven"]} Proven */
/** @typedef {Awaited<ReturnType<Lookup["open"]>>} Search */

/** Any proof comes with a checkpoint, and this subject tells the source nothing. */
export const NO_SUBJECT = "0".repeat(64);
/** A reader does not read a longer list to its end, so it counts as incomplete. */
export const MAX_LISTED_ENTRIES = 10_000;
/** For a list of up to this many entries, a node sends all that their verdicts need. */
export const FOLLOWED_ENTRIES = 16;
const PAGE_ENTRIES = 1000;
/** Maximum number of pages without a result in one list. Each covers thousands of entries. */
const MAX_EMPTY_PAGES = 1000;
const RUN_ENTRIES = 65536n;
const RECORD_BYTES = 6;
const MAX_SCANNED_BUNDLES = 1024;
/** Erased entries may take only a part of these bundles, so that they never make a log too large to search. */
const MAX_SCANNED_ERASED = 256;

export class Lookup {
  /** @param {Source} source @param {Anchor} anchor @param {bigint} target The size that the log is known to have. */
  constructor(source, anchor, target = 0n) {
    this.source = source;
    this.anchor = anchor;
    this.target = target;
    /** What the client knows of the log's size from before. @type {Floor | null} */
    this.floor = null;
    /** The log's other nodes, which are asked only for the times of batches. @type {Source[]} */
    this.others = [];
    /** The tiles of the last checkpoint, which the next search usually shares. @type {Tiles | null} */
    this.tiles = null;
    /** The records of standing at that checkpoint. @type {Records | null} */
    this.records = null;
    /** Each key is asked about once, so the node can't change its word. @type {Map<string, DatedStanding | undefined>} */
    this.standings = new Map();
    /** A writer collects the passes over lists here, to tell why one is incomplete. @type {Listing[] | null} */
    this.passes = null;
    this.hasGarbledList = false;
    /** A node that is behind a change of the council is waited for only once. */
    this.mayWait = true;
    /** Whether the answers are a pack's: as of its date, free of requests, and about receipts that are proven already. */
    this.isPack = false;
  }

  /** Returns the batches from which the dating of signatures starts. */
  knownBatches() {
    return new Batches();
  }

  /** Whether only former members vouch for one of the entries about a digest. A node proves each. @param {string} _sha256 */
  lacksInclusion(_sha256) {
    return false;
  }

  /** A reader can answer that it doesn't know. A writer would sign, so it makes every effort to read a list whole. */
  get isForWriter() {
    return this.passes !== null;
  }

  /** Asks for evidence in bulk, if the source has that route. Throws if it can't be reached. @param {Want[]} wants */
  async prefetch(wants) {
    await this.source.prefill?.fetch(this.source, this.anchor, wants);
  }

  /**
   * Gets a verified checkpoint, with a proof about the digest unless the log is only published.
   * @param {string} sha256
   * @param {Head & { setback?: string | null }} [first] The checkpoint of an earlier search, to which this one must keep.
   */
  async open(sha256, first) {
    let head = await this.headFor(sha256, first);
    // A node certifies the checkpoint of a change just after it has learnt of that change.
    const deadline = performance.now() + MOMENT_MS;
    while (!first && this.mayWait && head.checkpoint.size < this.anchor.sizeAtLastChange) {
      await atMost(PAUSE_MS);
      this.source.responses?.forget();
      this.mayWait = performance.now() < deadline;
      head = await this.headFor(sha256);
    }
    while (!first && this.floor && head.checkpoint.size < this.floor.size) {
      // Another node has shown enough, so this one only lags. Its bad news still counts.
      if (this.target >= this.floor.size) break;
      await this.floor.pause(head.checkpoint.size);
      head = await this.headFor(sha256);
    }

    const { size, root, extensions } = head.checkpoint;
    if (this.tiles?.size !== size || !equal(this.tiles.root, root)) {
      this.tiles = new Tiles(this.source, head.checkpoint);
      this.records = null;
    }
    // An ended epoch's quorum can sign the true tree at the change with a false subject map.
    if (this.records?.checkpoint.extensions.join("\n") !== extensions.join("\n")) this.records = null;
    // Only with a proof is it known that the members vouch for the subject map.
    if (head.proof !== null) this.records ??= new Records(this.source, head.checkpoint, this.tiles);
    const { tiles, records } = this;
    // The bad news in a log that has forked still counts, and so does the fork that a receipt proves.
    const setback = first ? first.setback : await compareWithMemory(this.anchor, head, tiles);
    return { ...head, sha256, tiles, records, setback, isPacked: this.isPack };
  }

  /** @param {string} sha256 @param {Head} [first] */
  async headFor(sha256, first) {
    const served =
      first ?? (await this.prefetchedHead(sha256)) ?? (this.anchor.isWitnessed ? await this.latest() : null);
    const proof = await this.proofAt(sha256, served);
    const head =
      proof === null
        ? headOf(served ?? (await this.latest()))
        : { ...checkProof(sha256, utf8(proof), this.anchor), note: noteIn(proof) };
    return { ...head, proof };
  }

  /** Asks for the evidence about a digest, and returns its checkpoint if the anchor accepts that. @param {string} sha256 */
  async prefetchedHead(sha256) {
    await this.prefetch([{ subject: sha256 }]);
    const { prefill } = this.source;
    try {
      return prefill?.note ? this.verified(prefill.note) : null;
    } catch (error) {
      reportOf(error);
      prefill?.discard();
      return null;
    }
  }

  /** Returns a node's proof about a digest, unchecked. @param {string} sha256 @param {Head | null} head */
  async proofAt(sha256, head) {
    /** @param {bigint} [size] */
    const get = async (size) => {
      const answer = await this.source.file(proofPath(sha256, size));
      return answer && textOf(objectIn(answer).proof);
    };
    if (!head) return get();
    const { size } = head.checkpoint;
    // A writer keeps its responses, and asks about each size of a photo again without naming a checkpoint.
    const latest = this.isForWriter && !this.source.prefill?.note ? await get() : null;
    const isOfHead = latest?.split("\n\n")[1]?.split("\n")[1] === String(size);
    const proof = isOfHead ? latest : await get(size);
    return proof && `${proof.split("\n\n")[0]}\n\n${head.note}`;
  }

  async latest(path = "checkpoint") {
    const file = await this.source.file(path);
    if (!file) throw unusable("there is no log at this URL");
    return this.verified(fromUtf8(file) ?? "");
  }

  /** @param {string} note A signed checkpoint. */
  verified(note) {
    const signed = parseNote(note);
    const checkpoint = parseCheckpoint(signed.text);
    if (checkpoint.size === 0n) throw unusable("the log says that it is empty, which it can't prove");

    const { fields, asOf } = this.anchor.ruleFor(checkpoint)(signed);
    return {
      checkpoint,
      note,
      chain: null,
      proven: { ...UNPROVEN, log_size: fields.log_size, as_of: asOf, dated_by: fields.dated_by },
    };
  }

  /** @param {Search} search @param {Vkey} [attestor] */
  async *listed({ sha256, checkpoint, proven }, attestor) {
    /** @type {Record<string, string>} */
    const filters = attestor ? { attestor: attestor.text } : {};
    let last = -1;
    let emptyPages = 0;
    let hasMore = proven.entries !== 0;
    while (hasMore) {
      const { attestations, redacted, next } = await this.source.json(listPath(sha256, filters));
      this.hasGarbledList ||= !Array.isArray(attestations);
      const indexes = indexesIn([...itemsOf(attestations), ...itemsOf(redacted)]);
      if (indexes.length > FOLLOWED_ENTRIES) await this.prefetchEntries(indexes.slice(0, PAGE_ENTRIES));
      for (const index of indexes) {
        if (index <= last || index >= checkpoint.size) return;
        last = index;
        yield BigInt(index);
      }
      // A page covers a limited number of entries, which may all be other keys'.
      const goesOn = attestor && indexes.length === 0 && Number(next) > last && emptyPages++ < MAX_EMPTY_PAGES;
      if (goesOn) last = Number(next);
      hasMore = Boolean(indexes.length > 0 || goesOn) && typeof next === "number";
      filters.after = String(last);
    }
  }

  /** Gets the entries that didn't fit into a response. A few that are missing are rather withheld. @param {number[]} indexes */
  async prefetchEntries(indexes) {
    const { prefill } = this.source;
    const missing = indexes.map((index) => ({ entry: BigInt(index) })).filter((want) => !prefill?.has(want));
    if (prefill?.isUseful && missing.length > FOLLOWED_ENTRIES) await this.prefetch(missing).catch(reportOf);
  }

  /**
   * Like `listed`, but a writer also reads the bundle of the first entry that the proof names. It then needs no search for
   * a single entry, and a list that begins too late doesn't pass for a pruned one.
   * @param {Search} search
   * @param {Vkey} [attestor]
   * @returns {AsyncGenerator<bigint>}
   */
  async *listedOrProven(search, attestor) {
    const { tiles, checkpoint, proven } = search;
    const first = this.isForWriter && !attestor && proven.entries ? BigInt(Number(proven.first_index)) : null;
    // If the node has pruned the entry, only its list tells that from an outage.
    const isServed = first !== null && (await tiles.entry(first).catch((error) => reportOf(error) && null));
    if (!isServed) return yield* this.listed(search, attestor);
    if (proven.entries === 1) return yield first;

    const servesList = await this.source.file(listPath(search.sha256));
    const listed = servesList ? this.listed(search) : this.found(search);
    const start = await listed.next();
    if (!this.hasGarbledList) yield* inBundle(search, first, start.done ? checkpoint.size : start.value);
    if (!start.done) yield start.value;
    yield* listed;
  }

  /** Reads the log in place of a node's list, until it has as many entries as the proof counts. @param {Search} search */
  async *found(search) {
    let missing = Number(search.proven.entries);
    for await (const index of this.scanned(search)) {
      if (!(await isAbout(search, index))) continue;
      yield index;
      missing -= 1;
      if (missing === 0) return;
    }
  }

  /** Yields the indexes that look-up files lead to, and all indexes of runs that have none. @param {Search} search */
  async *scanned({ sha256, checkpoint: { size } }) {
    const bundles = new Set();
    const erased = size >= RUN_ENTRIES ? await this.erased() : [];
    for (let first = 0n; first < size; first += RUN_ENTRIES) {
      const isWhole = first + RUN_ENTRIES <= size;
      const file = isWhole && (await this.source.file(`find/${first / RUN_ENTRIES}/${sha256.slice(0, 2)}`));
      const length = Number(isWhole ? RUN_ENTRIES : size - first);
      const gaps = erased.map((index) => index - Number(first)).filter((place) => place >= 0 && place < length);
      for (const place of file ? placesIn(file, sha256, gaps) : Array(length).keys()) {
        const index = first + BigInt(place);
        if (bundles.add(index / WIDTH).size > MAX_SCANNED_BUNDLES) {
          throw unusable("the log is too large to search; ask a node");
        }
        yield index;
      }
    }
  }

  /** Returns the entries that a copy lists as erased. Look-up files that were made afterwards lack them. */
  async erased() {
    const file = await this.source.file("api/v1/redactions");
    const rows = itemsOf(file && objectIn(file).redacted).filter((row) => fieldsOf(row).decision);
    return indexesIn(rows).slice(0, MAX_SCANNED_ERASED);
  }

  /** Returns a node's receipt for an entry, unchecked. @param {Entry} entry */
  async receipt({ envelope, attestation }) {
    return receiptIn(await this.source.json(receiptPath(hex(leafHash(attestation)))), envelope);
  }

  /** Returns a node's word on a key, if it has this route. @param {{ key: Uint8Array }} vkey */
  async standing({ key }) {
    const name = hex(key);
    if (!this.standings.has(name)) {
      const file = await this.source.file(`api/v1/registry/keys/${name}`);
      this.standings.set(name, file ? { ...readStanding(objectIn(file)), ...dateOf(objectIn(file)) } : undefined);
    }
    return this.standings.get(name);
  }
}

/** Answers about keys as of one search: proofs, or else the node's word, which can only bring bad news. */
export class Keys {
  /** @param {Lookup} lookup @param {Search} search */
  constructor(lookup, search) {
    this.lookup = lookup;
    this.search = search;
    /** Whether all answers so far were proven. */
    this.areProven = true;
  }

  /** Returns a standing of which only the federation and the role are needed. @param {{ key: Uint8Array }} vkey */
  async role(vkey) {
    return (await provenStanding(this.search, vkey.key)) ?? this.standing(vkey);
  }

  /** @param {{ key: Uint8Array }} vkey */
  async standing(vkey) {
    const standing = await provenStanding(this.search, vkey.key);
    if (standing?.proven) return standing;
    this.areProven = false;
    return (await this.lookup.standing(vkey)) ?? standing;
  }
}

/** @param {Search} search @param {Uint8Array} key */
export const provenStanding = async ({ records, proven }, key) => records?.standing(key, proven.as_of);

/** Returns the index of a digest's entry, if the proof says that it has exactly one. @param {Search} search */
export const onlyIndexIn = ({ proven }) => (proven.entries === 1 ? BigInt(Number(proven.first_index)) : null);

/** One pass over the proven entries about a digest, the oldest first. Strangers can log many, so none is kept. */
export class Listing {
  /** @param {Lookup} lookup @param {Search} search @param {Vkey} [attestor] narrows a node's list */
  constructor(lookup, search, attestor) {
    this.lookup = lookup;
    this.search = search;
    this.attestor = attestor;
    /** @type {bigint[]} */
    this.indexes = [];
    /** @type {Redacted[]} */
    this.redacted = [];
    this.isCutShort = false;
    this.isFinished = false;
    lookup.passes?.push(this);
  }

  /** @returns {AsyncGenerator<Entry>} */
  async *[Symbol.asyncIterator]() {
    yield* this.entries();
    if (this.search.setback) throw unusable(this.search.setback);
  }

  /** @returns {AsyncGenerator<Entry>} */
  async *entries() {
    const { lookup, search } = this;
    const { sha256, tiles, chain, checkpoint } = search;
    for await (const index of chain ? lookup.listedOrProven(search, this.attestor) : lookup.scanned(search)) {
      this.isCutShort = !lookup.isForWriter && this.indexes.length >= MAX_LISTED_ENTRIES;
      if (this.isCutShort) break;

      const bytes = await tiles.entry(index);
      const missing = checkpoint.batch && (await redactionAbout(sha256, index, bytes, tiles));
      const found = attestationAbout(sha256, bytes);
      if (missing) this.redacted.push(missing);
      else if (found) yield { ...found, index, hashes: await tiles.prove(index, bytes) };
      else if (chain) throw unusable(`the node lists entry ${index}, which is about something else`);
      else continue;
      this.indexes.push(index);
    }
    this.isFinished = true;
  }

  /**
   * Strangers can fill a list, but that must not hide the entries of one key. If the search fails, a writer
   * still looks for bad news in the tiles.
   * @param {Vkey} signer
   * @returns {AsyncGenerator<Entry>}
   */
  async *withThoseOf(signer) {
    const { lookup, search } = this;
    try {
      yield* this.entries();
    } catch (error) {
      const mayScan = error instanceof Failure && lookup.isForWriter && search.chain;
      if (mayScan) yield* new Listing(lookup, withoutProof(search)).entries();
      throw error;
    }
    if (this.isCutShort) yield* new Listing(lookup, search, signer).entries();
  }

  /** Makes the pass without a request, for a reader who has the digest's only entry. @param {Entry} entry */
  *of(entry) {
    yield entry;
    this.indexes = [entry.index];
    this.isFinished = true;
  }

  get withheld() {
    return this.redacted.find(({ decision }) => decision === null);
  }

  /** Whether the source is known to have left an index out of its list, or to lack entries that the log has had. */
  get lacksIndexes() {
    const { chain, checkpoint, sha256, setback } = this.search;
    if (setback || checkpoint.size < this.lookup.target || this.lookup.lacksInclusion(sha256)) return true;
    return this.isCutShort || (chain !== null && !equal(chainOf(this.indexes), chain));
  }

  /** Whether the pass is known to have missed an entry. */
  get isBroken() {
    return this.lacksIndexes || Boolean(this.withheld);
  }

  /** Whether the pass is proven to have missed no entry. */
  get isComplete() {
    return this.isCompleteWith([]);
  }

  /** Like `isComplete`, for a reader who has the receipts of these entries, withheld or not. @param {number[]} atHand */
  isCompleteWith(atHand) {
    const hasGap = this.redacted.some(({ index, decision }) => decision === null && !atHand.includes(index));
    return this.search.chain !== null && !this.lacksIndexes && !hasGap;
  }
}

/** Reads an entry of a search's list again, and proves it. @param {Search} search @param {number} place @returns {Promise<Entry>} */
export async function entryAt({ sha256, tiles }, place) {
  const index = BigInt(place);
  const bytes = await tiles.entry(index);
  const found = attestationAbout(sha256, bytes);
  if (!found) throw unusable(`the node no longer serves entry ${index}`);
  return { ...found, index, hashes: await tiles.prove(index, bytes) };
}

/** Yields the indexes of a digest's entries in a range, up to the end of the first bundle. @param {Search} search @param {bigint} from @param {bigint} to */
async function* inBundle(search, from, to) {
  for (let index = from; index < to && index / WIDTH === from / WIDTH; index += 1n) {
    if (await isAbout(search, index)) yield index;
  }
}

/** Whether an entry, or its stand-in, is about the digest of a search. @param {Search} search @param {bigint} index */
async function isAbout({ sha256, tiles }, index) {
  const bytes = await tiles.entry(index);
  return Boolean(attestationAbout(sha256, bytes) || readStandIn(bytes)?.isAbout(sha256));
}

/** @param {string} sha256 @param {Record<string, string>} [filters] */
const listPath = (sha256, filters) =>
  `api/v1/attestations?${new URLSearchParams({ subject: sha256, limit: String(PAGE_ENTRIES), ...filters })}`;

/** Returns a checkpoint without any proof about a digest. @param {Head} head */
function headOf({ checkpoint, note, proven: { log_size, as_of, dated_by } }) {
  return { checkpoint, note, chain: null, proven: { ...UNPROVEN, log_size, as_of, dated_by } };
}

/** Returns a search that scans the tiles, as that of a published log does. @param {Search} search */
const withoutProof = (search) => ({ ...search, ...headOf(search) });

/** Returns the signed checkpoint at the end of a verified proof. @param {string} proof */
function noteIn(proof) {
  const text = restoreText(utf8(proof));
  return text.slice(text.indexOf("\n\n") + 2);
}

/** Such a receipt has the time of the latest checkpoint. @param {{ note: string }} search @param {Omit<Entry, "attestation">} entry */
export function receiptFromTiles({ note }, { index, envelope, hashes }) {
  const head = ["c2sp.org/tlog-proof@v1", `extra ${toBase64(envelope)}`, `index ${index}`];
  return [...head, ...hashes.map(toBase64), "", note].join("\n");
}

/** @param {Record<string, unknown>} answer @param {Uint8Array} envelope */
function receiptIn(answer, envelope) {
  const receipt = textOf(answer.receipt);
  if (!equal(readReceipt(utf8(receipt)).extra, envelope)) throw unusable("the node sent another entry's receipt");
  return receipt;
}

/** Returns the indexes in a node's rows, ascending. @param {unknown[]} rows */
function indexesIn(rows) {
  const indexes = rows.map((row) => fieldsOf(row).index).filter(Number.isInteger);
  return indexes.map(Number).sort((one, other) => one - other);
}

/** @param {Uint8Array} file @param {string} sha256 @param {number[]} gaps Places that the file may lack. */
function placesIn(file, sha256, gaps) {
  const records = new DataView(file.buffer, file.byteOffset, file.length);
  const wanted = Number.parseInt(sha256.slice(2, 10), 16);
  const places = new Set(gaps);
  for (let at = 0; at + RECORD_BYTES <= file.length; at += RECORD_BYTES) {
    if (records.getUint32(at) === wanted) places.add(records.getUint16(at + 4));
  }
  return Uint16Array.from(places).sort();
}

/** @param {string} sha256 @param {Uint8Array} entry */
function attestationAbout(sha256, entry) {
  // Parsing is slow, and a digest is written either out or with escapes.
  const text = new TextDecoder().decode(entry);
  if (!text.includes(sha256) && !text.includes("\\u00")) return null;
  try {
    const envelope = envelopeOf(entry);
    if (!envelope) return null;
    const attestation = parseAttestation(envelope);
    return attestation.statement.subjects.some((subject) => subject.sha256 === sha256)
      ? { envelope, attestation }
      : null;
  } catch (error) {
    if (error instanceof Failure) return null;
    throw error;
  }
}
