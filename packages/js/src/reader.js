// A cursor over a binary layout.

import { fromUtf8, readU64 } from "./bytes.js";
import { Unreadable } from "./failure.js";

export class Reader {
  /**
   * @param {Uint8Array} data
   * @param {string} check the check that fails if the data doesn't have the layout
   */
  constructor(data, check) {
    this.rest = data;
    this.check = check;
  }

  /** @param {number} length */
  bytes(length) {
    if (length > this.rest.length) throw new Unreadable(this.check, "the data is cut short");
    const taken = this.rest.subarray(0, length);
    this.rest = this.rest.subarray(length);
    return taken;
  }

  /** @param {1 | 2 | 4} width in bytes */
  number(width) {
    return this.bytes(width).reduce((sum, byte) => sum * 256 + byte, 0);
  }

  u64() {
    return readU64(this.bytes(8));
  }

  /** Reads bytes that follow their length. @param {1 | 2 | 4} width of the length */
  block(width) {
    return this.bytes(this.number(width));
  }

  /** Reads a text that follows its length in one byte. */
  text() {
    const text = fromUtf8(this.block(1));
    if (text === null) throw new Unreadable(this.check, "a text is not UTF-8");
    return text;
  }

  /** Returns the bytes that were read since `rest` was `earlier`. @param {Uint8Array} earlier */
  since(earlier) {
    return earlier.subarray(0, earlier.length - this.rest.length);
  }

  end() {
    if (this.rest.length > 0) throw new Unreadable(this.check, "the data has bytes after its end");
  }
}
