// Long inputs in parts, so that a call holds only one part at a time.

export const MAX_BATCH_ITEMS = 1000;
/** A batch ends with the item that crosses this size. */
const MAX_BATCH_BYTES = 8 * 1024 * 1024;
/** Number of failed items after which a call takes no further batch, since its error has to list them all. */
export const MAX_FAILED_ITEMS = 10_000;

/**
 * If the input throws, the items before that are yielded first.
 * @template T
 * @param {Iterable<T> | AsyncIterable<T>} items
 * @param {(item: T) => number} bytesOf
 * @returns {AsyncGenerator<T[]>}
 */
export async function* inBatches(items, bytesOf) {
  let batch = [];
  let size = 0;
  try {
    for await (const item of items) {
      batch.push(item);
      size += bytesOf(item);
      if (batch.length < MAX_BATCH_ITEMS && size < MAX_BATCH_BYTES) continue;
      yield batch;
      batch = [];
      size = 0;
    }
  } catch (error) {
    if (batch.length > 0) yield batch;
    throw error;
  }
  if (batch.length > 0) yield batch;
}

/** The memory that an argument holds. A blob or a stream holds next to none. @param {unknown} content */
export function bytesIn(content) {
  if (typeof content === "string") return content.length;
  return ArrayBuffer.isView(content) || content instanceof ArrayBuffer ? content.byteLength : 0;
}

/** A string would pass for a list of its letters. @param {unknown} items */
export function refuseSingle(items) {
  if (typeof items === "string" || ArrayBuffer.isView(items)) {
    throw new TypeError("give a list or an iterator of items, not a single file");
  }
}
