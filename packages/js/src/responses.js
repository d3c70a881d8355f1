// The responses that need no request: those that came in bulk, and those that a writer has got since it last logged an
// entry. The sizes of a photo lead to the same look-ups.

import { utf8 } from "./bytes.js";

/** @import { Answer } from "./source.js" */

/** Maximum size of the kept responses. Further ones are requested again. */
const MAX_BYTES = 8 * 1024 * 1024;
const MAX_PREFILLED_BYTES = 32 * 1024 * 1024;
/** The statuses that a repeated request would get again: found, missing and withheld. */
const LASTING = [200, 404, 451];

export class Responses {
  /** @type {Map<string, Answer>} */
  kept = new Map();
  bytes = 0;
  /** @type {Map<string, string>} */
  prefilled = new Map();
  prefilledBytes = 0;

  /** @param {boolean} keepsAll Only for nodes that are kept no longer than one call. */
  constructor(keepsAll) {
    this.keepsAll = keepsAll;
  }

  /**
   * Returns a kept response, or else sends the request.
   * @param {string} url
   * @param {boolean} isWrite After a write, whether it succeeds or not, any response may be outdated.
   * @param {() => Promise<Answer>} send
   * @returns {Promise<Answer>}
   */
  async get(url, isWrite, send) {
    if (isWrite) return send().finally(() => this.forget());
    const prefilled = this.prefilled.get(url);
    if (prefilled) return { status: 200, retryAfter: null, body: utf8(prefilled) };

    const answer = this.kept.get(url) ?? (await send());
    const size = url.length + answer.body.length;
    if (this.keepsAll && LASTING.includes(answer.status) && !this.kept.has(url) && this.bytes + size <= MAX_BYTES) {
      this.kept.set(url, answer);
      this.bytes += size;
    }
    return answer;
  }

  /** Takes the body for a URL, and returns whether it fits. @param {string} url @param {string} body */
  prefill(url, body) {
    this.prefilledBytes += url.length + body.length;
    const fits = this.prefilledBytes <= MAX_PREFILLED_BYTES;
    if (fits) this.prefilled.set(url, body);
    return fits;
  }

  forgetPrefilled() {
    this.prefilled.clear();
    this.prefilledBytes = 0;
  }

  forget() {
    this.kept.clear();
    this.bytes = 0;
    this.forgetPrefilled();
  }
}
