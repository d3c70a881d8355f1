// Signs checkpoints with the keys in nodes' directories, as a thief of those keys would.

import { createHash, createPrivateKey, createPublicKey, hkdfSync, sign } from "node:crypto";
import { COSIGNER, LOG } from "../js/src/vkey.js";

const PKCS8_PREFIX = Buffer.from("302e020100300506032b657004220420", "hex");
const PUBLIC_KEY_BYTES = 32;

/**
 * Returns a note's line with a signature by one of a node's keys.
 * @param {Buffer} file The node's `node.key`.
 * @param {{ use: string, type: number, name: string }} key
 * @param {string} message
 * @param {Buffer} prefix
 */
function signatureLine(file, { use, type, name }, message, prefix = Buffer.alloc(0)) {
  const seed = Buffer.from(/^JURAT\+SEED\+[^+]*\+(.*)$/m.exec(String(file))[1], "base64");
  const secret = Buffer.from(hkdfSync("sha256", seed, "", `jurat/v1/key/${use}`, 32));
  const key = createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, secret]), format: "der", type: "pkcs8" });
  const raw = createPublicKey(key).export({ format: "der", type: "spki" }).subarray(-PUBLIC_KEY_BYTES);
  const id = createHash("sha256")
    .update(`${name}\n`)
    .update(Buffer.from([type]))
    .update(raw)
    .digest()
    .subarray(0, 4);
  return `\u2014 ${name} ${Buffer.concat([id, prefix, sign(null, Buffer.from(message), key)]).toString("base64")}\n`;
}

/**
 * Returns a checkpoint's note with one node's signature for the log, and a cosignature by each of `cosigners`.
 * @param {string} text
 * @param {Buffer} logKey
 * @param {{ name: string, key: Buffer, seconds: number }[]} cosigners
 */
export function signedNote(text, logKey, cosigners) {
  const [origin] = text.split("\n");
  const cosignatures = cosigners.map(({ name, key, seconds }) => {
    const time = Buffer.from(seconds.toString(16).padStart(16, "0"), "hex");
    const cosigner = { use: "cosign", type: COSIGNER, name: `${origin}/${name}` };
    return signatureLine(key, cosigner, `cosignature/v1\ntime ${seconds}\n${text}`, time);
  });
  return `${text}\n${signatureLine(logKey, { use: "log", type: LOG, name: origin }, text)}${cosignatures.join("")}`;
}
