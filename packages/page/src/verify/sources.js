// The nodes and published logs that a page asks. It turns to the next if one is silent, stale or can't prove its answer.

import { Lookup } from "../../../js/src/lookup.js";
import { Source, unusable } from "../../../js/src/source.js";
import { anchor, refreshHistory } from "../trust.js";
import { bestOf, gradeOf } from "./answers.js";

/** @import { Result } from "../headline.js" */
/** @import { Grade } from "./answers.js" */
/** @typedef {(lookup: Lookup) => Promise<Result | null>} Question */

/** After this time without an answer to a request, the next source is asked as well. */
const PATIENCE_MS = 3000;
/** Time that silent sources get to improve on an answer that is stale or unproven. */
const GRACE_MS = 4000;
/** A proxy gives these statuses for a node that is down. */
const DOWN = [502, 503, 504];

/** Returns a promise with the function that fulfils it. */
function event() {
  let raise = () => {};
  const raised = new Promise((done) => {
    raise = () => done(null);
  });
  return { raised, raise };
}

/** One source, with what it has proven so far. */
class Contact extends Source {
  /** @param {string} url */
  constructor(url) {
    const control = new AbortController();
    super(url, control.signal);
    this.close = () => control.abort();
    this.silence = event();
    this.isBusy = false;
    /** Once a request has failed, the others don't wait for their own time limits. @type {unknown} */
    this.failure = null;
    /** @type {Lookup | null} */
    this.lookup = null;
  }

  /** @param {string} path */
  async request(path) {
    if (this.failure) throw this.failure;
    const timer = setTimeout(this.silence.raise, PATIENCE_MS);
    try {
      const answer = await super.request(path);
      if (DOWN.includes(answer.status)) this.failure = unusable(`the log answers ${answer.status}`);
      return answer;
    } catch (error) {
      this.failure = error;
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  /** @param {Question} question */
  async ask(question) {
    this.silence = event();
    this.isBusy = true;
    try {
      if (!this.lookup) await refreshHistory(this);
      this.lookup ??= new Lookup(this, anchor());
      return await question(this.lookup);
    } finally {
      this.isBusy = false;
    }
  }
}

export class Sources {
  /** @param {URL[]} addresses @param {AbortSignal} signal */
  constructor(addresses, signal) {
    this.signal = signal;
    this.contacts = addresses.map(({ href }) => new Contact(href));
    signal.addEventListener("abort", () => {
      for (const contact of this.contacts) contact.close();
    });
  }

  /** Asks one source after the other, until an answer is proven and fresh. Returns the best. @param {Question} question */
  async ask(question) {
    /** @type {{ result: Result | null, grade: Grade, contact: Contact }[]} */
    const answers = [];
    /** @type {unknown[]} */
    const errors = [];
    const attempts = [];
    const settled = event();
    const usable = event();
    const isSettled = () => {
      const grade = bestOf(answers)?.grade;
      return this.signal.aborted || (grade?.isProven && grade.isFresh);
    };

    for (const contact of this.contacts) {
      if (isSettled()) break;
      const attempt = contact.ask(question).then(
        (result) => {
          const grade = gradeOf(result, Date.now());
          answers.push({ result, grade, contact });
          if (grade.isUsable) usable.raise();
          if (isSettled()) settled.raise();
        },
        (error) => errors.push(error),
      );
      attempts.push(attempt);
      // A silent source goes on working, since the reader's own connection may be the slow part.
      await Promise.race([attempt, contact.silence.raised, settled.raised]);
    }
    const grace = usable.raised.then(() => new Promise((done) => setTimeout(done, GRACE_MS)));
    await Promise.race([Promise.all(attempts), settled.raised, grace]);

    const best = bestOf(answers);
    if (!best || this.signal.aborted) throw errors[0];
    this.prefer(best.contact);
    return best.result;
  }

  /** Puts a source first for the next file, and starts afresh with those that failed or still work. @param {Contact} best */
  prefer(best) {
    this.contacts = [best, ...this.contacts.filter((contact) => contact !== best)].map((contact) => {
      if (!contact.isBusy && !contact.failure) return contact;
      contact.close();
      return new Contact(contact.url);
    });
  }
}
