// Named public keys as they are written everywhere (C2SP signed-note, "Verifier keys").

import { concat, fromBase64, hash, hex, toBase64, utf8 } from "./bytes.js";
import { isKey } from "./ed25519.js";
import { Recent } from "./recent.js";

/** What a key signs, the type byte of C2SP signed-note. */
export const LOG = 0x01;
export const COSIGNER = 0x04;
export const ML_DSA_COSIGNER = 0x06;

const KEY_BYTES = { [LOG]: 32, [COSIGNER]: 32, [ML_DSA_COSIGNER]: 1312 };
/** The longest name, id and key need less. */
const MAX_VKEY_CHARACTERS = 2048;

/** @type {Recent<Vkey | null>} */
const recent = new Recent(1024);

/** Whether a text can name a key: 1 to 255 bytes without white space, control character and `+`. */
export function isKeyName(name) {
  const length = utf8(name).length;
  return length > 0 && length < 256 && !/[\p{White_Space}\p{Cc}\p{Cs}+]/u.test(name);
}

/** A key with its name, type and id; `null` if the text is not a vkey. */
export const parseVkey = (text) => (text.length > MAX_VKEY_CHARACTERS ? null : recent.get(text, () => parse(text)));

function parse(text) {
  const [name, id, ...rest] = text.split("+");
  const typed = rest.length > 0 ? fromBase64(rest.join("+")) : null;
  if (!typed || !isKeyName(name)) return null;
  const [type, key] = [typed[0], typed.subarray(1)];
  if (key.length !== KEY_BYTES[type] || (type !== ML_DSA_COSIGNER && !isKey(key))) return null;
  const derived = hash(utf8(name), concat(utf8("\n"), typed)).subarray(0, 4);
  return hex(derived) === id ? { text, name, id, type, key } : null;
}

/** @typedef {{ text: string, name: string, id: string, type: number, key: Uint8Array }} Vkey */

/** @param {string} name @param {number} type @param {Uint8Array} key */
export function writeVkey(name, type, key) {
  const typed = concat([type], key);
  return `${name}+${hex(hash(utf8(`${name}\n`), typed).subarray(0, 4))}+${toBase64(typed)}`;
}
