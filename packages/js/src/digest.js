// SHA-256 of a file of any size, read in pieces.

import { createSha256 } from "#crypto";
import { hex, utf8 } from "./bytes.js";

const PIECE_BYTES = 4 * 1024 * 1024;
const ADVICE = "give a new one, or the content itself";

/**
 * SHA-256 of a file's content in hex, unless it is known already. `progress` is called with the number of bytes hashed so far.
 * @type {typeof import("./index.js").digest}
 */
export const digest = (file, options = {}) => digestWith(file, options, () => {});

/** Like `digest`, and gives `observe` each piece that it hashes. @returns {Promise<string>} */
export async function digestWith(file, options, observe) {
  const { progress, signal } = options;
  if (typeof file.sha256 === "string") return file.sha256;
  const isFresh = isUnread(file);
  if (isFresh === false) throw new TypeError(`the stream was read already; ${ADVICE}`);
  const hasher = createSha256();
  let done = 0;
  for await (const piece of pieces(file)) {
    // `throwIfAborted` is younger than browsers that this has to work in.
    if (signal?.aborted) throw signal.reason ?? new DOMException("the reading was stopped", "AbortError");
    // A stream that decodes text has lost the file's bytes.
    if (!ArrayBuffer.isView(piece)) throw new TypeError("a stream has to give bytes: open it without an encoding");
    hasher.update(piece);
    observe(piece);
    done += piece.length;
    progress?.(done);
  }
  if (done === 0 && !isFresh) throw new TypeError(`the stream is empty, so it may have been read already; ${ADVICE}`);
  return hex(hasher.digest());
}

/** Whether a file will be read from its start. Returns `undefined` for an iterator, which doesn't tell. */
function isUnread(file) {
  // Each pass over a file on a disk opens it anew.
  if (file.isUnread === true) return true;
  if (typeof file.readableDidRead === "boolean") return !file.readableDidRead && !file.readableEnded;
  if (typeof file.getReader !== "function") return file.next || file[Symbol.asyncIterator] ? undefined : true;
  try {
    // A web stream tells only this constructor that it was read.
    return Boolean(new Response(file));
  } catch {
    return false;
  }
}

async function* pieces(file) {
  if (typeof file === "string") yield utf8(file);
  else if (file instanceof ArrayBuffer) yield new Uint8Array(file);
  else if (ArrayBuffer.isView(file)) yield new Uint8Array(file.buffer, file.byteOffset, file.byteLength);
  else if (file instanceof Blob) {
    for (let from = 0; from < file.size; from += PIECE_BYTES) {
      yield new Uint8Array(await file.slice(from, from + PIECE_BYTES).arrayBuffer());
    }
  } else yield* file;
}
