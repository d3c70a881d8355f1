// Data that views read synchronously. A missing value is loaded in the background, and the view is then drawn again.

/** Values are reloaded this often even if the log is idle, because proposals expire and entries can be withheld. */
const MAX_AGE_MS = 60_000;
const RETRY_MS = 5000;

/** The minimum age of a value that is never reloaded. */
export const FOR_EVER = Infinity;

/** Thrown by a read whose value has not arrived yet. */
export class Pending extends Error {}

/**
 * @typedef {object} Slot
 * @property {() => Promise<unknown>} load
 * @property {number} minAge Milliseconds for which a value is kept even if the log grows.
 * @property {{ value: unknown } | { error: unknown }} [result]
 * @property {number} loadedAt
 * @property {unknown} [version] The state of the log when the last load began.
 * @property {boolean} [isRead] Whether the current drawing has used it.
 * @property {boolean} [isLoading]
 */

export class Cache {
  /** @param {number} concurrency Maximum number of loads at a time. */
  constructor(concurrency) {
    this.concurrency = concurrency;
    /** @type {Map<string, Slot>} */
    this.slots = new Map();
    this.controller = new AbortController();
  }

  /**
   * Returns the last value, or throws the last error or `Pending`.
   * @template T
   * @param {string} key
   * @param {() => Promise<T>} load
   * @returns {T}
   */
  read(key, load, minAge = 0) {
    // A new value goes first, but the new rows of a busy log must not starve one that has expired.
    /** @type {Slot} */
    const slot = this.slots.get(key) ?? { load, minAge, loadedAt: Date.now() - MAX_AGE_MS };
    this.slots.set(key, Object.assign(slot, { load, minAge, isRead: true }));
    if (!slot.result) throw new Pending();
    if ("error" in slot.result) throw slot.result.error;
    return /** @type {T} */ (slot.result.value);
  }

  /** Whether a value that the view needs has not arrived yet. */
  get isWaiting() {
    return [...this.slots.values()].some(({ result }) => !result);
  }

  get isLoading() {
    return [...this.slots.values()].some(({ isLoading }) => isLoading);
  }

  /**
   * Ends a drawing: forgets the values that it didn't read, and loads those that are due, the oldest first.
   * @param {unknown} version The state of the log.
   * @param {() => void} onLoad
   */
  refresh(version, onLoad) {
    for (const [key, slot] of this.slots) {
      if (!slot.isRead && !slot.isLoading) this.slots.delete(key);
      slot.isRead = false;
    }
    const idle = [...this.slots.values()].filter(({ isLoading }) => !isLoading);
    const free = this.concurrency - (this.slots.size - idle.length);
    const due = idle.filter((slot) => isDue(slot, version)).sort((one, other) => one.loadedAt - other.loadedAt);
    for (const slot of due.slice(0, free)) fill(slot, version).then(onLoad);
  }

  /** Lets the values count as just loaded. */
  resetAges() {
    for (const slot of this.slots.values()) if (slot.result && "value" in slot.result) slot.loadedAt = Date.now();
  }

  /** Forgets all values, and aborts the loads that use the controller's signal. */
  clear() {
    this.controller.abort();
    this.controller = new AbortController();
    this.slots.clear();
  }
}

/** @param {Slot} slot @param {unknown} current */
function isDue({ result, loadedAt, version, minAge }, current) {
  const age = Math.abs(Date.now() - loadedAt);
  if (!result) return true;
  if ("error" in result) return age >= RETRY_MS;
  return age >= Math.max(minAge, version === current ? MAX_AGE_MS : 0);
}

/** @param {Slot} slot @param {unknown} version */
async function fill(slot, version) {
  Object.assign(slot, { version, isLoading: true });
  try {
    slot.result = { value: await slot.load() };
  } catch (error) {
    slot.result = { error };
  }
  Object.assign(slot, { loadedAt: Date.now(), isLoading: false });
}

/** Whether a check has ended without a result. @param {() => unknown} read */
export function isUnproven(read) {
  try {
    return !read();
  } catch (error) {
    return !(error instanceof Pending);
  }
}

/** Reads a value that a view can do without. @template T @param {() => T} read */
export function optional(read) {
  try {
    return read();
  } catch {
    return undefined;
  }
}
