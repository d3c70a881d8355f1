// An attestor's key, and its file as `jurat keygen` writes it. No error quotes the file.

import { chacha20poly1305 } from "@noble/ciphers/chacha.js";
import { ed25519 } from "@noble/curves/ed25519.js";
import { argon2idAsync } from "@noble/hashes/argon2.js";
import { randomBytes } from "@noble/hashes/utils.js";
import { signerFor } from "#crypto";
import { concat, fromBase64, toBase64, toBytes, u32, utf8 } from "./bytes.js";
import { refuseUnknown } from "./options.js";
import { Reader } from "./reader.js";
import { restoreText } from "./saved.js";
import { isKeyName, LOG, writeVkey } from "./vkey.js";

/** @import * as api from "./index.js" */

const PLAIN = /^PRIVATE\+KEY\+([^+]+)\+([^+]+)\+(.+)$/;
const SEALED = /^JURAT\+SEALED\+([^+]+)\+(.+)$/;
const MAX_FILE_BYTES = 4096;
const HEADER_BYTES = 37;
const MEMORY_KIB = 64 * 1024;
const MAX_MEMORY_KIB = 1024 * 1024;
const PASSES = 3;
const MAX_PASSES = 16;

/** @type {typeof api.generateKey} */
export function generateKey(name) {
  if (!isKeyName(name)) throw new Error("a key's name has 1 to 255 bytes, without spaces or plus signs");
  return keyOf(name, randomBytes(32));
}

/** @type {typeof api.readKey} */
export async function readKey(file, options = {}) {
  refuseUnknown("readKey", options);
  const { passphrase } = options;
  const line = keyLine(toBytes(file));
  const [, name, id, base64] = PLAIN.exec(SEALED.test(line) ? await unseal(line, passphrase) : line) ?? [];
  const typed = fromBase64(base64 ?? "");
  if (typed?.length !== 33 || typed[0] !== LOG || !isKeyName(name)) throw new Error("not an attestor's key file");

  const key = keyOf(name, typed.subarray(1));
  if (!key.vkey.startsWith(`${name}+${id}+`)) throw new Error("the key file is damaged: its key id does not match");
  return key;
}

/**
 * The secret lives only in closures, so that logging a key doesn't show it.
 * @param {string} name
 * @param {Uint8Array} secret
 * @returns {api.Key}
 */
function keyOf(name, secret) {
  const vkey = writeVkey(name, LOG, ed25519.getPublicKey(secret));
  const line = `PRIVATE+KEY+${name}+${vkey.split("+")[1]}+${toBase64(concat([LOG], secret))}\n`;
  return {
    name,
    vkey,
    sign: signerFor(secret),
    async export(options = {}) {
      refuseUnknown("export", options);
      return options.passphrase === undefined ? line : seal(name, line, options.passphrase);
    },
  };
}

/** Returns the only line that is not a comment, or nothing. @param {Uint8Array} file */
function keyLine(file) {
  const text = file.length > MAX_FILE_BYTES ? "" : restoreText(file);
  const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  return lines.length === 1 ? lines[0] : "";
}

/** @param {string} name @param {string} line @param {string} passphrase */
async function seal(name, line, passphrase) {
  if (!passphrase) throw new Error("the passphrase is empty");
  const header = concat([1], u32(MEMORY_KIB), u32(PASSES), randomBytes(16), randomBytes(12));
  const cipher = await cipherOf(header, name, passphrase.normalize());
  return `JURAT+SEALED+${name}+${toBase64(concat(header, cipher.encrypt(utf8(line))))}\n`;
}

/** @param {string} line @param {string} [passphrase] */
async function unseal(line, passphrase) {
  if (!passphrase) throw new Error("the key needs its passphrase");
  const [, name, base64] = SEALED.exec(line) ?? [];
  const sealed = fromBase64(base64) ?? new Uint8Array();
  // Systems type an accent in different ways. Older keys were sealed with the passphrase as it was typed.
  for (const spelling of new Set([passphrase.normalize(), passphrase])) {
    const opened = await cipherOf(sealed.subarray(0, HEADER_BYTES), name, spelling)
      .then((cipher) => cipher.decrypt(sealed.subarray(HEADER_BYTES)))
      .catch(() => null);
    if (opened) return keyLine(opened);
  }
  throw new Error("the passphrase is wrong, or the key file is damaged");
}

/** @param {Uint8Array} header @param {string} name @param {string} passphrase */
async function cipherOf(header, name, passphrase) {
  const fields = new Reader(header, "key");
  const version = fields.number(1);
  const memory = fields.number(4);
  const passes = fields.number(4);
  if (version !== 1 || memory > MAX_MEMORY_KIB || passes > MAX_PASSES) throw new Error("the key file is damaged");

  const key = await argon2idAsync(utf8(passphrase), fields.bytes(16), { m: memory, t: passes, p: 1, dkLen: 32 });
  return chacha20poly1305(key, fields.bytes(12), concat(header, utf8(name)));
}
