// Many small questions in few requests. Checks run side by side, and whatever they wait for is sent together.

/** @template T */
export class Batch {
  /**
   * @param {(keys: string[]) => Promise<Map<string, T>>} send Answers at least one of the keys. The others are sent again.
   */
  constructor(send) {
    this.send = send;
    /** @type {Map<string, Promise<T>>} */
    this.results = new Map();
    /** @type {Map<string, { resolve: (value: T) => void, reject: (error: unknown) => void }>} */
    this.waiting = new Map();
  }

  /** @param {string} key @returns {Promise<T>} */
  get(key) {
    const known = this.results.get(key);
    if (known) return known;

    /** @type {Promise<T>} */
    const result = new Promise((resolve, reject) => this.waiting.set(key, { resolve, reject }));
    this.results.set(key, result);
    // A key may be asked for ahead of its use, and then never be awaited.
    result.catch(() => {});
    if (this.waiting.size === 1) this.drain();
    return result;
  }

  async drain() {
    do {
      // The checks that the last response has woken add their keys during this pause.
      await new Promise((wake) => setTimeout(wake));
      const keys = [...this.waiting.keys()];
      try {
        for (const [key, value] of await this.send(keys)) this.take(key)?.resolve(value);
      } catch (error) {
        for (const key of keys) {
          this.results.delete(key);
          this.take(key)?.reject(error);
        }
      }
    } while (this.waiting.size > 0);
  }

  /** @param {string} key */
  take(key) {
    const waiter = this.waiting.get(key);
    this.waiting.delete(key);
    return waiter;
  }
}
