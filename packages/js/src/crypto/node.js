// SHA-256 and Ed25519 from the OpenSSL in Node.js.

// @ts-expect-error: the package is checked without the types of Node.js, which browsers lack
import * as crypto from "node:crypto";
import * as portable from "./browser.js";

/** @type {typeof portable.hash} */
export function hash(...parts) {
  const octets = crypto.hash("sha256", portable.inScratch(parts), "latin1");
  const digest = new Uint8Array(octets.length);
  for (let at = 0; at < digest.length; at += 1) digest[at] = octets.charCodeAt(at);
  return digest;
}

/** @type {typeof portable.createSha256} */
export const createSha256 = () => crypto.createHash("sha256");

/** @type {typeof portable.signerFor} */
export function signerFor(secret) {
  const key = crypto.createPrivateKey({ key: secret, format: "raw-private", asymmetricKeyType: "ed25519" });
  return (message) => new Uint8Array(crypto.sign(null, message, key));
}

/**
 * OpenSSL omits the cofactor, so it accepts only what ZIP 215 does. It refuses more, but no honest signer's work.
 * @type {typeof portable.verifies}
 */
export const verifies = (signature, message, key) =>
  crypto.verify(
    null,
    message,
    crypto.createPublicKey({ key, format: "raw-public", asymmetricKeyType: "ed25519" }),
    signature,
  ) || portable.verifies(signature, message, key);

/** @type {typeof portable.hmacSha256} */
export const hmacSha256 = (secret, message) =>
  new Uint8Array(crypto.createHmac("sha256", secret).update(message).digest());
