// A file on a disk as content to hash. This module needs Node.js.

// @ts-expect-error: the package is checked without the types of Node.js, which browsers lack
import { openAsBlob } from "node:fs";
// @ts-expect-error: the package is checked without the types of Node.js
import { open, stat } from "node:fs/promises";

/** @import { Content } from "./index.js" */
/** @typedef {{ size: number, mtimeMs: number }} Version */

const PIECE_BYTES = 1024 * 1024;

/** Reading a file as a `Blob` takes several times as long as hashing it. @param {string} path @returns {Promise<Content>} */
export async function contentAt(path) {
  const status = await stat(path);
  if (!status.isFile()) return openAsBlob(path);
  const content = { isUnread: true, [Symbol.asyncIterator]: () => piecesAt(path, status) };
  return content;
}

/** Each piece overwrites the one before. Like a `Blob`, this throws if the file changes. @param {string} path @param {Version} version */
async function* piecesAt(path, { size, mtimeMs }) {
  const file = await open(path);
  try {
    const buffer = new Uint8Array(Math.min(size, PIECE_BYTES));
    let done = 0;
    while (done < size) {
      const { bytesRead } = await file.read(buffer);
      if (bytesRead === 0) break;
      done += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
    const after = await file.stat();
    if (done !== size || after.size !== size || after.mtimeMs !== mtimeMs) {
      throw new Error(`${path} has changed while it was read`);
    }
  } finally {
    await file.close();
  }
}
