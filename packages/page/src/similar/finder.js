// Finds the signed photos and disputed pictures that a copy resembles. The lists come to the reader, so the copy stays.

import { digest } from "jurat";
import { equal } from "../../../js/src/bytes.js";
import { Failure, isOutage } from "../../../js/src/failure.js";
import { filesToCompare } from "../../../js/src/photo.js";
import { checkHit, fetchRows } from "../../../js/src/photo-lists.js";
import { Source, unusable } from "../../../js/src/source.js";
import { Background } from "../background.js";
import { decode } from "../decoding.js";
import { messageOf } from "../dom.js";
import { MIB } from "../files.js";
import { ReaderError, say } from "../language.js";
import { distance, shapeOf } from "../photo/rows.js";
import { CLOSE_DISTANCE } from "../photo/search.js";
import { logAddresses, settings } from "../settings.js";
import { pins } from "../signer.js";
import { download, isAllowed, parseAddress } from "../verify/link.js";
import { withObjections } from "../verify/objections.js";
import { Sources } from "../verify/sources.js";

/** @import { Hit, Kind } from "../../../js/src/photo-lists.js" */
/** @import { Decoded } from "../decoding.js" */
/** @import { Task } from "../files.js" */
/** @import { Result } from "../headline.js" */
/** @import { Picture } from "../picture.js" */
/** @import { Area } from "../photo/area.js" */
/** @import { Comparison } from "../photo/comparison.js" */
/** @import { Row } from "../photo/rows.js" */

/** @typedef {Hit["photo"]["files"][number]} PhotoFile */
/** @typedef {Result & Hit} Proven An entry of the log, with all that was said about its photo since. */
/**
 * @typedef {object} Look What became of a photo's pixels.
 * @property {{ comparison: Comparison, preview: HTMLCanvasElement }} [confirmed]
 * @property {boolean} [isRefuted] Whether it was compared, and shows something else.
 * @property {Node} [obstacle] Why it couldn't be compared.
 */
/** @typedef {Proven & Look & { kind: Kind, bits: number }} Candidate `bits` is its hash's distance from the copy. */
/**
 * @typedef {object} List One source's answer.
 * @property {URL} url
 * @property {Uint8Array} [photos]
 * @property {Uint8Array} [findings]
 * @property {boolean} [isWhole]
 * @property {string} [reason] Why there is no answer.
 * @property {boolean} [outage] Whether the source is down.
 */
/**
 * @typedef {object} Found It grows while the search runs.
 * @property {List[]} lists
 * @property {Candidate[]} candidates
 * @property {number} unproven Rows for which no source proved an entry.
 * @property {Record<Kind, number>} leftOut Near rows beyond the limit of candidates.
 */

/** @type {Kind[]} */
const KINDS = ["photos", "findings"];

/** A signer chooses the address, and a reader may pay for each byte. */
const MAX_RENDITION_BYTES = 32 * MIB;
const MAX_FETCHED_PIXELS = 30_000_000;
const MAX_TRIED_FILES = 3;
/** Time that silent sources get, once another list has been searched. */
const GRACE_MS = 8000;

/** A page that pins nobody searches the same signers as a node's page. */
function demands() {
  const pinsNobody = settings.attestors.length + settings.federations.length === 0;
  return { ...pins(true), admitted: settings.admitted || pinsNobody };
}

/** A source that can be given up while the others go on. */
class ListSource extends Source {
  /** @param {URL} address @param {AbortSignal} signal */
  constructor(address, signal) {
    const control = new AbortController();
    super(address, control.signal);
    this.address = address;
    this.hasAnswered = false;
    this.close = () => control.abort();
    signal.addEventListener("abort", this.close);
  }

  /** @param {string} path */
  async request(path) {
    const answer = await super.request(path);
    this.hasAnswered = true;
    return answer;
  }
}

/** Keeps what it has loaded, so that a search with another frame needn't load it again. */
export class Finder {
  /** @param {Picture} copy @param {Task} task */
  constructor(copy, task) {
    this.copy = copy;
    this.task = task;
    /** @type {Decoded | undefined} */
    this.decoded = undefined;
    /** @type {Map<URL, List>} */
    this.wholeLists = new Map();
    /** Files by their digests. The reader's own may be a signed one. @type {Map<string | undefined, Blob>} */
    this.files = new Map([[copy.sha256, copy.content]]);
    /** The digests of the files that came from the reader. */
    this.supplied = new Set([copy.sha256]);
  }

  /** Takes a file from the reader, and returns false unless it is one of these. @param {Blob} file @param {PhotoFile[]} signed */
  async supply(file, signed) {
    const sha256 = await digest(file).catch(() => undefined);
    const isSigned = signed.some((one) => one.sha256 === sha256);
    if (!isSigned) return false;
    this.files.set(sha256, file);
    this.supplied.add(sha256);
    return true;
  }

  /**
   * Yields what it has found after each source's list, since any source may hide a photo or be slow.
   * @param {Area | undefined} frame
   * @param {AbortSignal} signal
   * @returns {AsyncGenerator<Found>}
   */
  async *search(frame, signal) {
    /** @param {number} share */
    const progress = (share) => this.task.report(signal, say("progress.picture"), 0.2 * share);
    progress(0);
    this.decoded ??= await decode(this.copy.content, signal, { progress });
    const worker = new Background(signal);
    try {
      if (!(await worker.run("start", this.decoded.picture, frame))) throw new ReaderError("picture.plain");
      yield* this.searchLists(worker, signal);
    } finally {
      worker.close();
    }
  }

  /** @param {Background} worker @param {AbortSignal} signal */
  async *searchLists(worker, signal) {
    const { task } = this;
    /** @type {Found} */
    const found = { lists: [], candidates: [], unproven: 0, leftOut: { photos: 0, findings: 0 } };
    const sources = new Sources(logAddresses, signal);
    const seen = new Set();
    for await (const list of this.lists(signal)) {
      task.report(signal, say("progress.searching", { host: list.url.host }), 0.3);
      const rows = await scan(list, found, worker);
      for (const [at, row] of rows.entries()) {
        const name = `${row.kind} ${row.index} ${row.hash}`;
        if (seen.has(name)) continue;
        seen.add(name);
        const share = 0.4 + (0.6 * at) / rows.length;
        task.report(signal, say("progress.comparing", { number: at + 1, total: rows.length }), share);
        const proven = await prove(row, sources, signal);
        if (!proven) found.unproven += 1;
        else if (!isClearedFinding(proven)) found.candidates.push(await this.examine(proven, worker, signal));
      }
      found.lists.push(list);
      yield found;
    }
  }

  /** Asks all sources at once, and yields their lists as they arrive. @param {AbortSignal} signal */
  async *lists(signal) {
    const sources = logAddresses.map((url) => new ListSource(url, signal));
    const pending = new Map(sources.map((source) => [source.address, this.load(source)]));
    let hasRows = false;
    while (pending.size > 0) {
      const [{ host }] = pending.keys();
      this.task.report(signal, say("progress.loading", { host }), hasRows ? 0.9 : 0.25);
      // A source that has begun to answer may be sending a long list over a slow line.
      const giveUp = () => {
        for (const source of sources) if (!source.hasAnswered) source.close();
      };
      const timer = hasRows ? setTimeout(giveUp, GRACE_MS) : undefined;
      const list = await Promise.race(pending.values());
      clearTimeout(timer);

      pending.delete(list.url);
      hasRows ||= list.photos !== undefined;
      yield list;
    }
  }

  /** @param {ListSource} source @returns {Promise<List>} */
  async load(source) {
    const url = source.address;
    const kept = this.wholeLists.get(url);
    if (kept) return kept;
    try {
      const { rows: photos, findings, isWhole } = await fetchRows(source, demands());
      const list = { url, photos, findings, isWhole };
      if (isWhole) this.wholeLists.set(url, list);
      return list;
    } catch (error) {
      if (source.signal?.aborted) return { url, reason: "the log can't be reached in time", outage: true };
      return { url, reason: messageOf(error), outage: isOutage(error) };
    }
  }

  /** @param {Proven} proven @param {Background} worker @param {AbortSignal} signal @returns {Promise<Candidate>} */
  async examine(proven, worker, signal) {
    const { pdq, width, height } = proven.photo;
    // Only the statement's own shape counts, whatever the list says.
    const bits = (await worker.run("distance", pdq, shapeOf(width, height))) ?? Infinity;
    const kind = proven.claim.verdict.finding ? "findings" : "photos";
    return { ...proven, kind, bits, ...(await this.compare(proven.photo, worker, signal)) };
  }

  /** @param {Hit["photo"]} photo @param {Background} worker @param {AbortSignal} signal @returns {Promise<Look>} */
  async compare(photo, worker, signal) {
    const atHand = photo.files.filter(({ sha256 }) => this.files.has(sha256));
    const fetchable = filesToCompare(photo).filter(({ url }) => isAllowed(parseAddress(url)));
    /** @type {Node | undefined} */
    let obstacle;
    /** @type {Look["confirmed"]} */
    let withCrop;
    for (const file of new Set([...atHand, ...fetchable.slice(0, MAX_TRIED_FILES)])) {
      try {
        const maxPixels = this.supplied.has(file.sha256) ? undefined : MAX_FETCHED_PIXELS;
        const { picture, preview } = await decode(await this.content(file, signal), signal, { maxPixels });
        const comparison = await worker.run("compare", picture);
        const confirmed = comparison.confirmed ? { comparison, preview } : undefined;
        // A site's crop may lack the part that the copy shows. It can have the photo's shape, but not its hash.
        const isWhole = file === photo.files[0] || distance(picture.hash, photo.pdq) <= CLOSE_DISTANCE;
        if (isWhole) return { confirmed: confirmed ?? withCrop, isRefuted: !confirmed };
        withCrop ??= confirmed;
        obstacle ??= say("compare.onlyCrop");
      } catch (error) {
        if (signal.aborted || !(error instanceof ReaderError)) throw error;
        obstacle ??= error.said;
      }
    }
    return { confirmed: withCrop, obstacle };
  }

  /** Returns the bytes that were signed, or throws. @param {PhotoFile} file @param {AbortSignal} signal */
  async content({ sha256, url }, signal) {
    const known = this.files.get(sha256);
    if (known) return known;

    const { file, host } = await download(new URL(url ?? ""), MAX_RENDITION_BYTES, signal);
    if ((await digest(file, { signal })) !== sha256) throw new ReaderError("compare.otherFile", { host });
    this.files.set(sha256, file);
    return file;
  }
}

/** Returns the nearest rows of each kind, unless an earlier list had the same. @param {List} list @param {Found} found @param {Background} worker */
async function scan(list, found, worker) {
  const nearest = [];
  for (const kind of KINDS) {
    const rows = list[kind];
    if (!rows || found.lists.some((earlier) => earlier[kind] && equal(earlier[kind], rows))) continue;
    const { kept, leftOut } = await worker.run("scan", rows);
    found.leftOut[kind] = Math.max(found.leftOut[kind], leftOut);
    nearest.push(...kept.map(({ row }) => ({ ...row, kind })));
  }
  return nearest;
}

/** Whether a finding was withdrawn, and not by a key that a thief may have. @param {Hit} hit */
function isClearedFinding({ ruling }) {
  const [{ verdict, isWithdrawnBySuspect }] = ruling.atHand;
  return verdict.finding && verdict.withdrawal?.status === "withdrawn" && !isWithdrawnBySuspect;
}

/**
 * Checks a row against its entry and receipt. The sources are asked as for a verdict, so a stale one hides no withdrawal.
 * @param {Row & { kind: Kind }} row
 * @param {Sources} sources
 * @param {AbortSignal} signal
 * @returns {Promise<Proven | null>}
 */
async function prove({ index, hash, kind }, sources, signal) {
  const options = { ...demands(), signal };
  try {
    const proven = await sources.ask(async (lookup) => {
      const hit = await checkHit(lookup, { index, pdq: hash, kind }, options);
      if (!hit) throw unusable(`entry ${index} is not the photo that the list names`);
      const { pinned, attestor_key: standing } = hit.claim.verdict;
      if (!pinned && !standing?.proven) throw unusable(`nothing proves whose key signed entry ${index}`);
      const evidence = { sha256: hit.photo.files[0].sha256, claims: [hit.claim] };
      return { path: "", ...hit, ...(await withObjections(hit.ruling, evidence, lookup, options)) };
    });
    return /** @type {Proven} */ (proven);
  } catch (error) {
    if (signal.aborted || !(error instanceof Failure)) throw error;
    return null;
  }
}
