// The responses that need no request: those that came in bulk, and those that a writer has got since it last logged an
// entry. The sizes of a photo lead to the same look-ups.

import { Prefill } from "./prefill.js";

/** @import { Answer } from "./source.js" */

/** Maximum size of the kept responses. Further ones are requested again. */
const MAX_BYTES = 8 * 1024 * 1024;
/** The statuses that a repeated request would get again: found, missing and withheld. */
const LASTING = [200, 404, 451];

export class Responses {
  /** @type {Map<string, Answer>} */
  kept = new Map();
  bytes = 0;
  /** By the node's URL. @type {Map<string, Prefill>} */
  prefills = new Map();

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
    const answer = this.kept.get(url) ?? (await send());
    const size = url.length + answer.body.length;
    if (this.keepsAll && LASTING.includes(answer.status) && !this.kept.has(url) && this.bytes + size <= MAX_BYTES) {
      this.kept.set(url, answer);
      this.bytes += size;
    }
    return answer;
  }

  /** @param {string} node Its URL. */
  prefillOf(node) {
    const prefill = this.prefills.get(node) ?? new Prefill();
    this.prefills.set(node, prefill);
    return prefill;
  }

  forget() {
    this.kept.clear();
    this.bytes = 0;
    this.prefills.clear();
  }
}
