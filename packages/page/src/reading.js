// Reading many small files. Each read, slice or question for a size is an exchange with the browser's main process,
// which costs more than hashing such a file.

import { joined } from "../../js/src/bytes.js";
import { piecesOf } from "../../js/src/streams.js";

/** A file of up to this size is read in one go. */
const SMALL_BYTES = 64 * 1024;
const MAX_PARALLEL_READS = 32;

/** Returns a small file whole, and more than `SMALL_BYTES` of any other. @param {Blob} file */
export async function readStart(file) {
  const pieces = [];
  let length = 0;
  for await (const piece of piecesOf(file.stream())) {
    pieces.push(piece);
    length += piece.length;
    if (length > SMALL_BYTES) break;
  }
  return { bytes: joined(pieces), isWhole: length <= SMALL_BYTES };
}

/**
 * Maps files with several reads under way.
 * @template File, Result
 * @param {File[]} files
 * @param {(file: File) => Promise<Result>} read
 */
export async function readEach(files, read) {
  /** @type {Result[]} */
  const results = [];
  for (let from = 0; from < files.length; from += MAX_PARALLEL_READS) {
    results.push(...(await Promise.all(files.slice(from, from + MAX_PARALLEL_READS).map(read))));
  }
  return results;
}
