// Long computations are generators that yield every few milliseconds, so that a page can stay usable meanwhile.
// The modules of this folder are twins of those in crates/photo, which explain the methods. Change both together.

/**
 * @template T
 * @typedef {Generator<undefined, T, unknown>} Steps
 */

/**
 * Runs a computation to its end.
 * @template T
 * @param {Steps<T>} steps
 */
export function finish(steps) {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/**
 * Maps a list, with one step for each item.
 * @template T, U
 * @param {T[]} items
 * @param {(item: T, index: number) => U} change
 * @returns {Steps<U[]>}
 */
export function* each(items, change) {
  const results = [];
  for (const [index, item] of items.entries()) {
    results.push(change(item, index));
    yield;
  }
  return results;
}
