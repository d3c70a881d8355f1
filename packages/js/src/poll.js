// The choice among the nodes of a log. All are asked for their checkpoints, which tells them nothing about the question.
// Only the first may be asked for the evidence at once, since it is usually the one that is chosen.
// The largest one that the anchor accepts is the target. Dates don't choose it, since an old one can be cosigned again.

import { fromUtf8, utf8 } from "./bytes.js";
import { parseCheckpoint } from "./checkpoint.js";
import { COUNCIL_PATH } from "./evidence.js";
import { Failure } from "./failure.js";
import { parseNote } from "./note.js";
import { isStale } from "./outcome.js";
import { Source } from "./source.js";

/** @import { Anchor } from "./anchor.js" */
/** @import { Want } from "./evidence.js" */
/** @import { Responses } from "./responses.js" */
/** @typedef {{ url: string, wants: Want[], responses: Responses }} Opening A request for evidence, and where that is kept. */
/** @typedef {{ size: bigint, isFresh: boolean }} Head A checkpoint that the anchor accepts. */
/**
 * @typedef {object} Trust The reader's anchor, which grows with the histories that nodes offer.
 * @property {() => Anchor} anchor
 * @property {(history: Uint8Array) => void} extend Throws a `Failure` for a history that doesn't continue the anchor.
 */

/** Time that the other nodes get once one has answered. */
export const GRACE_MS = 1400;
/** Time without an answer after which the next node is asked too. */
export const PATIENCE_MS = 2000;
/** Time that a preferred node gets to reach the target. The members of a busy council are always a little apart. */
export const MOMENT_MS = 400;
export const PAUSE_MS = 50;

/** Returns a promise with the function that fulfils it. */
export function event() {
  let raise = () => {};
  const raised = new Promise((done) => {
    raise = () => done(null);
  });
  return { raised, raise };
}

/** Waits for the first of some promises, and leaves no timer behind. @param {number} milliseconds @param {Promise<unknown>[]} promises */
export async function atMost(milliseconds, ...promises) {
  const end = event();
  const timer = setTimeout(end.raise, milliseconds);
  await Promise.race([end.raised, ...promises]).finally(() => clearTimeout(timer));
}

/** Sorts the better head first. @param {Head} one @param {Head} other */
const compare = (one, other) => Number(other.size - one.size) || Number(other.isFresh) - Number(one.isFresh);

/** @param {Uint8Array | null} bytes @param {Anchor} anchor @param {number} now @returns {Head | null} */
function headOf(bytes, anchor, now) {
  try {
    const note = parseNote((bytes && fromUtf8(bytes)) ?? "");
    const checkpoint = parseCheckpoint(note.text);
    const { size, origin } = checkpoint;
    // Nobody cosigns the checkpoint of an empty log.
    const asOf = size === 0n ? null : anchor.ruleFor(checkpoint)(note).asOf;
    // After a change, a checkpoint without a date has none by present members.
    const isFresh = asOf ? !isStale(asOf, now) : anchor.sizeAtLastChange === 0n;
    return anchor.origins.includes(origin) ? { size, isFresh } : null;
  } catch (error) {
    if (error instanceof Failure) return null;
    throw error;
  }
}

export class Poll {
  /** @param {Trust} trust @param {number} now @param {Opening} [opening] */
  constructor(trust, now, opening) {
    this.trust = trust;
    this.opening = opening;
    this.now = now;
    this.control = new AbortController();
    /** The checkpoint of each node that has answered, or `null` if it has failed. @type {Map<string, Uint8Array | null>} */
    this.notes = new Map();
    /** @type {Map<string, Head | null>} */
    this.heads = new Map();
    this.judgedBy = trust.anchor();
    /** @type {Promise<void>[]} */
    this.requests = [];
    this.answered = event();
    this.hasOtherLog = false;
    /** Time that the first good answer took. */
    this.latency = 0;
  }

  /**
   * Returns the nodes in the order in which to ask them, those that have the target, and those that are silent.
   * Throws if two histories conflict.
   * @param {string[]} own
   * @param {string[]} spares They are asked only if the others fail or are stale.
   * @param {boolean} comparesAll A member that was cut off a minute ago still looks fresh, but may lack a withdrawal.
   * @param {() => bigint} known Returns the size that the client knows from before.
   */
  async choose(own, spares, comparesAll, known = () => 0n) {
    await this.ask(own, spares.length > 0);
    // If a node has another log, the anchor may be the mistake, and its members must get nothing.
    const best = this.best();
    const needsSpares =
      spares.length > 0 && (best ? !best.isFresh || comparesAll || best.size < known() : !this.hasOtherLog);
    if (needsSpares) await this.ask(spares, false);
    const asked = needsSpares ? [...own, ...spares] : own;

    const target = this.best();
    // The question itself says best what is wrong with these nodes.
    if (!target) return { order: own, current: [], silent: [], target: 0n };
    /** @param {string} url */
    const lag = (url) => Math.max(0, compare(this.heads.get(url) ?? target, target));
    const [preferred] = asked.filter((url) => this.heads.get(url));
    // A node certifies the checkpoint of a change just after it has learnt of that change.
    const isBeforeChange = () => (this.heads.get(preferred) ?? target).size < this.trust.anchor().sizeAtLastChange;
    const catchUp = async () => {
      for (let waited = 0; waited < MOMENT_MS && (lag(preferred) > 0 || isBeforeChange()); waited += PAUSE_MS) {
        await atMost(PAUSE_MS);
        await this.request(preferred);
      }
    };
    await atMost(MOMENT_MS, catchUp());

    const working = asked.filter((url) => this.heads.get(url)).sort((one, other) => lag(one) - lag(other));
    const silent = asked.filter((url) => !this.notes.has(url));
    const current = working.filter((url) => lag(url) === 0);
    const order = comparesAll ? working : [...working, ...silent, ...(needsSpares ? [] : spares)];
    return { order, current, silent, target: target.size };
  }

  /** @returns {Head | undefined} */
  best() {
    return [...this.heads.values()].flatMap((head) => head ?? []).sort(compare)[0];
  }

  /** Without spares, the first good answer may take as long as the line needs. @param {string[]} urls @param {boolean} hasSpares */
  async ask(urls, hasSpares) {
    const start = performance.now();
    this.requests.push(...urls.map((url) => this.request(url)));
    const all = Promise.all(this.requests);
    const first = Promise.race([all, this.answered.raised]);
    await (hasSpares ? atMost(PATIENCE_MS, first) : first);
    if (!this.best()) return;
    // After a stale answer, the spares need the time of the line too.
    const grace = GRACE_MS + this.latency;
    this.latency = Math.max(this.latency, performance.now() - start);
    await atMost(grace, all);
  }

  /** @param {string} url */
  async request(url) {
    const { trust } = this;
    const opening = url === this.opening?.url ? this.opening : undefined;
    // A node that is asked again was behind, and so is its evidence.
    const isRepeated = this.notes.has(url);
    if (isRepeated) opening?.responses.forget();
    const source = new Source(url, this.control.signal, isRepeated ? undefined : opening?.responses);
    try {
      if (opening) await source.prefill?.fetch(source, trust.anchor(), opening.wants);
      const shown = source.prefill?.note;
      const [history, certified] = await Promise.all([
        trust.anchor().network && source.file(COUNCIL_PATH).catch(() => null),
        shown ? utf8(shown) : source.file("checkpoint?certified"),
      ]);
      if (history) trust.extend(history);
      // Only the other checkpoint has the cosignatures of outside witnesses, and a published copy may have no other.
      const isAccepted = headOf(certified, trust.anchor(), this.now) !== null;
      this.note(url, isAccepted ? certified : await source.file("checkpoint"));
    } catch (error) {
      if (this.control.signal.aborted) return;
      if (!(error instanceof Failure) || error.check === "history") throw error;
      this.hasOtherLog ||= error.check === "policy";
      this.note(url, null);
    }
  }

  /** @param {string} url @param {Uint8Array | null} checkpoint */
  note(url, checkpoint) {
    const anchor = this.trust.anchor();
    this.notes.set(url, checkpoint);
    // One node's history can show that another's signers have left the council.
    for (const [node, bytes] of this.notes) {
      if (node === url || anchor !== this.judgedBy) this.heads.set(node, headOf(bytes, anchor, this.now));
    }
    this.judgedBy = anchor;
    if (this.best()) this.answered.raise();
  }
}
