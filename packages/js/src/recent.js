// The results of recent calls. The receipts and proofs of one verdict share a few keys and checkpoints.

/** A map that forgets its least recently used entry. @template T */
export class Recent {
  /** @param {number} limit */
  constructor(limit) {
    this.limit = limit;
    /** @type {Map<string, T>} */
    this.results = new Map();
  }

  /** Returns the result for a key, which all callers share. An error is not kept. @param {string} key @param {() => T} compute */
  get(key, compute) {
    const { results } = this;
    const result = results.get(key) ?? compute();
    results.delete(key);
    results.set(key, result);
    if (results.size > this.limit) {
      const [oldest] = results.keys();
      results.delete(oldest);
    }
    return result;
  }
}
