// Events of an audit log. Each becomes a salted record, of which the log gets only the digest (docs/formats.md).

import { hmacSha256 } from "#crypto";
import { hex, toBase64, toBytes, utf8 } from "./bytes.js";
import { signedMessage } from "./statement.js";

/** @import * as api from "./index.js" */

/** No log takes this payload type, so the signature under it is never published. */
const SALT_TYPE = "application/vnd.jurat.event-salt";

/** @implements {api.AuditEvent} */
export class AuditEvent {
  /** It is private, so that printing an event doesn't show its content. */
  #members;

  /** @param {string | number | bigint} id @param {unknown} content */
  constructor(id, content) {
    if (typeof id === "string" ? id === "" : typeof id !== "bigint" && !Number.isSafeInteger(id)) {
      throw new TypeError("an event's id is a whole number, or a string that is not empty");
    }
    this.id = id;
    const isBinary = content instanceof ArrayBuffer || ArrayBuffer.isView(content);
    const written = isBinary ? `"bytes":"${toBase64(toBytes(content))}"` : `"event":${sortedJson(content)}`;
    this.#members = inAscii(`"id":${JSON.stringify(String(id))},${written}`);
  }

  /** @param {Uint8Array} secret */
  recordWith(secret) {
    return `{${this.#members},"salt":"${hex(hmacSha256(secret, utf8(this.#members)))}"}\n`;
  }
}

/**
 * Like `JSON.stringify`, with members in the order of their names. It refuses what that would turn into `null` or `{}`.
 * @param {unknown} given
 * @returns {string}
 */
function sortedJson(given) {
  const value = typeof Object(given).toJSON === "function" ? Object(given).toJSON() : given;
  if (Array.isArray(value)) return `[${Array.from(value, sortedJson).join()}]`;
  if (typeof value === "bigint") return String(value);
  if (value === null || typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)) {
    return JSON.stringify(value);
  }
  if (Object.prototype.toString.call(value) !== "[object Object]") {
    throw new TypeError("an event is bytes, or a value that JSON can express");
  }
  const names = Object.keys(value).filter((name) => value[name] !== undefined);
  const members = names.sort().map((name) => `${JSON.stringify(name)}:${sortedJson(value[name])}`);
  return `{${members.join()}}`;
}

/** Some readers end a line at other characters than a line feed, but none of those is in ASCII. @param {string} json */
const inAscii = (json) =>
  json.replace(/[^ -~]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);

/**
 * Salts come from the key, so a retry after a crash finds the same ones, and nobody has to store them first.
 * @param {api.Key} key
 */
export const saltSecretOf = (key) => key.sign(signedMessage({ payloadType: SALT_TYPE, payload: new Uint8Array() }));
