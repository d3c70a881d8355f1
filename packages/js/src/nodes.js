// The nodes and published copies that are asked. The next one answers if one is silent, behind or can't prove its answer.

import { goesAround } from "#http";
import { updateAnchor } from "./anchor.js";
import { bestOf, FINAL } from "./answers.js";
import { equal, hash } from "./bytes.js";
import { COUNCIL_PATH, MAX_DIGESTS } from "./evidence.js";
import { reportOf } from "./failure.js";
import { Lookup, NO_SUBJECT } from "./lookup.js";
import { Floor } from "./memory.js";
import { atMost, event, GRACE_MS, PATIENCE_MS, Poll } from "./poll.js";
import { Responses } from "./responses.js";
import { failureOf, Refusal, Source, unusable, urlsOf } from "./source.js";
import { refuseStopped } from "./turns.js";

/** @import { Anchor } from "./anchor.js" */
/** @import { Grade } from "./answers.js" */
/** @import { Want } from "./evidence.js" */
/** @import * as api from "./index.js" */
/** @import { Signed } from "./memory.js" */
/** @import { Trust } from "./poll.js" */
/**
 * @typedef {object} Options
 * @property {AbortSignal} [signal]
 * @property {Date | number} [now]
 * @property {string[]} [spares]
 * @property {boolean} [comparesAll] Whether no node is used before its checkpoint was compared with the others'.
 * @property {boolean} [isWriter] A writer keeps its nodes no longer than one call, and so can keep their responses.
 */

/** Number of round trips that a chosen node gets on top of the usual patience, for the sake of slow lines. */
const ROUND_TRIPS = 4;
/** A proxy gives these statuses for a node that is down. */
const DOWN = [502, 503, 504];

/** One source, with what it has proven so far. */
class Contact extends Source {
  /** @param {string} url @param {number} patience @param {Responses} responses */
  constructor(url, patience, responses) {
    const control = new AbortController();
    super(url, control.signal, responses);
    this.patience = patience;
    this.close = () => control.abort();
    this.silence = event();
    this.isBusy = false;
    /** Whether a request of the last question has met an outage. */
    this.hadOutage = false;
    /** Once a request has failed, the others don't wait for their own time limits. @type {unknown} */
    this.failure = null;
    /** @type {Lookup | null} */
    this.lookup = null;
  }

  /** @param {string} path @param {string} [body] */
  async request(path, body) {
    const answer = await super.request(path, body);
    if (DOWN.includes(answer.status)) this.failure = failureOf(answer);
    return answer;
  }

  /** @template T @param {() => Promise<T>} request */
  async watch(request) {
    if (this.failure) throw this.failure;
    const timer = setTimeout(this.silence.raise, this.patience);
    try {
      return await super.watch(request);
    } catch (error) {
      this.failure = error;
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  /** @template T @param {(lookup: Lookup) => Promise<T>} question @param {Anchor} anchor @param {bigint} target @param {Contact[]} all @param {Floor} floor */
  async ask(question, anchor, target, all, floor) {
    this.silence = event();
    this.isBusy = true;
    const { outages } = this;
    try {
      if (this.lookup?.anchor !== anchor) this.lookup = new Lookup(this, anchor, target);
      this.lookup.floor = floor;
      this.lookup.others = all.filter((other) => other !== this);
      return await question(this.lookup);
    } finally {
      this.isBusy = false;
      this.hadOutage = this.outages > outages;
    }
  }
}

/** Keeps an anchor for the length of one call. @param {Anchor} known @returns {Trust} */
export function trustIn(known) {
  let anchor = known;
  return {
    anchor: () => anchor,
    extend(history) {
      if (!equal(hash(history), anchor.digest)) anchor = updateAnchor(anchor, history);
    },
  };
}

export class Nodes {
  /**
   * @param {api.Nodes} urls
   * @param {Trust} trust
   * @param {Options} options
   */
  constructor(urls, trust, { signal, now, spares = [], comparesAll = false, isWriter = false }) {
    this.comparesAll = comparesAll;
    this.responses = new Responses(isWriter);
    /** Whether the last question has met an outage at its best source, or found none at all. */
    this.isDown = false;
    this.own = urlsOf(urls);
    this.spares = spares.flatMap(urlsOf).filter((url) => !this.own.includes(url) && !goesAround(this.own[0], url));
    this.trust = trust;
    this.signal = signal;
    this.now = now;
    /** @type {Contact[]} */
    this.contacts = [];
    /** The nodes that showed no checkpoint in time. @type {string[]} */
    this.silent = [];
    /** The nodes that showed the target. @type {string[]} */
    this.current = [];
    /** The size that the log is known to have. An answer about fewer entries is incomplete. */
    this.target = 0n;
    /** The checkpoints of a writer's receipts at hand. @type {Signed[]} */
    this.receipts = [];
    /** It is set at the first question, when a reader's receipts are in the memory. @type {Floor | undefined} */
    this.floor = undefined;
    /** What the first node is asked for together with its checkpoint, if that is known before `open`. @type {Want[] | undefined} */
    this.expected = undefined;
    /** @type {Promise<void> | undefined} */
    this.chosen = undefined;
  }

  /** Chooses the node, once. Returns the anchor with the later epochs, and throws only if two histories conflict. */
  async open() {
    this.chosen ??= this.own.length + this.spares.length > 1 ? this.poll() : this.greet();
    await this.chosen;
    return this.trust.anchor();
  }

  async poll() {
    const { expected, responses } = this;
    const poll = new Poll(
      this.trust,
      Number(this.now ?? Date.now()),
      expected && { url: this.own[0], wants: expected, responses },
    );
    const stop = () => poll.control.abort();
    const known = () => new Floor(this.trust.anchor(), this.receipts).size;
    const choose = () => poll.choose(this.own, this.spares, this.comparesAll, known);
    const { order, current, silent, target } = await this.unlessStopped(stop, choose).finally(stop);
    this.contacts = order.map((url) => new Contact(url, PATIENCE_MS + ROUND_TRIPS * poll.latency, this.responses));
    this.current = current;
    this.silent = silent;
    this.target = target;
  }

  /** A single node has no checkpoint to compare, but its history may be longer. */
  async greet() {
    const only = new Contact(this.own[0], PATIENCE_MS, this.responses);
    this.contacts = [only];
    const anchor = this.trust.anchor();
    if (!anchor.network) return;
    try {
      const history = await this.unlessStopped(only.close, async () => {
        if (this.expected) await only.prefill?.fetch(only, anchor, this.expected);
        return only.file(COUNCIL_PATH);
      });
      if (history) this.trust.extend(history);
    } catch (error) {
      // The known history still holds, and a verdict that needs a newer one says so.
      if (reportOf(error).failed === "history") throw error;
    }
  }

  /**
   * Asks one source after the other, until an answer is proven and fresh, and leaves nothing undecided. Returns the best.
   * @template T
   * @param {(lookup: Lookup) => Promise<T>} question
   * @param {(result: T) => Grade} gradeOf By default, any result will do.
   * @returns {Promise<T>}
   */
  async ask(question, gradeOf = () => FINAL) {
    await this.open();
    const closeAll = () => {
      for (const contact of this.contacts) contact.close();
    };
    const { best, error } = await this.unlessStopped(closeAll, () => this.collect(question, gradeOf));
    this.isDown = !best || best.contact.hadOutage;
    this.prefer(best?.contact);
    if (!best) throw error ?? unusable("no node has answered");
    return best.result;
  }

  /**
   * Like `ask`, for an answer that nothing proves complete. Returns those of all nodes that have shown the target.
   * @template T
   * @param {(lookup: Lookup) => Promise<T>} question
   */
  async gather(question) {
    /** @type {Map<string, T>} */
    const answers = new Map();
    const asked = new Set();
    /** @param {Lookup} lookup */
    async function collect(lookup) {
      asked.add(lookup.source.url);
      answers.set(lookup.source.url, await question(lookup));
    }
    await this.ask(collect, () => ({ ...FINAL, isProven: this.current.every((url) => asked.has(url)) }));
    return [...answers.values()];
  }

  /** Saves the next questions their requests. They report any failure themselves. @param {Want[]} wants */
  async prefetch(wants) {
    if (wants.length === 0) return;
    /** @param {Lookup} lookup */
    async function question(lookup) {
      // A node that lags is waited for first, since that wait outdates all evidence.
      if (wants.length > MAX_DIGESTS) await lookup.open(NO_SUBJECT);
      await lookup.prefetch(wants);
    }
    await this.ask(question).catch(reportOf);
  }

  /** @template T @param {(lookup: Lookup) => Promise<T>} question @param {(result: T) => Grade} gradeOf */
  async collect(question, gradeOf) {
    /** @type {{ result: T, grade: Grade, contact: Contact }[]} */
    const answers = [];
    /** @type {unknown[]} */
    const errors = [];
    const attempts = [];
    this.floor ??= new Floor(this.trust.anchor(), this.receipts, this.responses);
    const settled = event();
    const usable = event();
    const refusal = () => errors.find((error) => error instanceof Refusal);
    const isSettled = () => {
      const grade = bestOf(answers)?.grade;
      return this.signal?.aborted || (grade?.isProven && grade.isFresh && grade.undecided === 0);
    };

    for (const contact of this.contacts) {
      if (isSettled()) break;
      // Nothing proves a refusal, but only a node that knows as much may overrule it.
      if (refusal() && !this.current.includes(contact.url)) continue;
      if (this.silent.includes(contact.url) && answers.some(({ grade }) => grade.isUsable)) continue;
      const attempt = contact.ask(question, this.trust.anchor(), this.target, this.contacts, this.floor).then(
        (result) => {
          const grade = gradeOf(result);
          answers.push({ result, grade, contact });
          // A source that is behind is no reason to stop waiting for a slow one that isn't.
          if (grade.isUsable && grade.reach >= this.target) usable.raise();
          if (isSettled()) settled.raise();
        },
        (error) => {
          errors.push(error);
          if (error instanceof Refusal) usable.raise();
        },
      );
      attempts.push(attempt);
      // A silent source goes on working, since the reader's own connection may be the slow part.
      await Promise.race([attempt, contact.silence.raised, settled.raised]);
    }
    const end = Promise.race([Promise.all(attempts), settled.raised]);
    await Promise.race([end, usable.raised]);
    await atMost(GRACE_MS, end);
    return { best: bestOf(answers), error: refusal() ?? errors[0] };
  }

  /** Puts a source first for the next question, and starts afresh with those that failed or still work. @param {Contact} [best] */
  prefer(best) {
    this.contacts.sort((one, other) => Number(other === best) - Number(one === best));
    this.contacts = this.contacts.map((contact) => {
      if (!contact.isBusy && !contact.failure) return contact;
      contact.close();
      return new Contact(contact.url, contact.patience, this.responses);
    });
  }

  /** Runs an action that `stop` ends when the caller's signal aborts. @template T @param {() => void} stop @param {() => Promise<T>} action */
  async unlessStopped(stop, action) {
    const { signal } = this;
    refuseStopped(signal);
    signal?.addEventListener("abort", stop);
    try {
      return await action();
    } finally {
      signal?.removeEventListener("abort", stop);
      refuseStopped(signal);
    }
  }
}
