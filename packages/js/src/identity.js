// Who signed: fingerprints, the keys that a caller has pinned, and a key's standing in the registry.

import { hash, hex, parseHexHash } from "./bytes.js";
import { Failure } from "./failure.js";
import { fieldsOf, itemsOf, textOf } from "./json.js";
import { Source, unusable } from "./source.js";
import { LOG, parseVkey } from "./vkey.js";

/** @import * as api from "./index.js" */
/** @import { Vkey } from "./vkey.js" */

const STANDINGS = ["unknown", "in-use", "in-grace", "revoked"];
const MAX_PAGES = 1000;

/** The text is not quoted, because it may be a private key. @param {string} text */
function publicKey(text) {
  const vkey = parseVkey(text.trim());
  const key = vkey?.type === LOG ? vkey.key : parseHexHash(text.trim().toLowerCase());
  if (!key) throw new TypeError("an attestor is a public key: NAME+ID+KEY, or 64 hex digits");
  return key;
}

/** @type {typeof api.fingerprint} */
export const fingerprint = (key) => hex(hash(publicKey(key)).subarray(0, 16)).replace(/.{4}(?=.)/g, "$& ");

/**
 * Compares a signer with the pins, by public key: anyone can choose any name. An empty list of pins accepts nobody.
 * @param {Vkey} signer
 * @param {api.Demands} demands
 * @returns {{ pinned: boolean, standing?: api.DatedStanding }}
 */
export function identify(signer, { attestors, federations, strangers }) {
  const wanted = hex(signer.key);
  /** @param {string | api.Standing} pin */
  const isSigner = (pin) => (typeof pin === "string" ? hex(publicKey(pin)) : pin.key) === wanted;

  for (const { keys, as_of = null, log_size = null } of federations ?? []) {
    const pin = keys.find(isSigner);
    if (pin) return { pinned: true, standing: typeof pin === "string" ? undefined : { ...pin, as_of, log_size } };
  }
  const pinned = attestors?.some(isSigner) ?? false;
  if (!pinned && (attestors || federations) && strangers !== "accept") {
    const key = `a key that calls itself ${signer.name} (${fingerprint(wanted)})`;
    throw new Failure("attestor", `the file was attested by ${key}, not by an attestor that you asked for`);
  }
  return { pinned };
}

/** @param {api.Valid} verdict @param {api.DatedStanding} [standing] @returns {api.Valid} */
export function withStanding(verdict, standing) {
  if (!standing) return verdict;
  const signed = verdict.no_later_than;
  const isLater = !!standing.stolen_since && !(Date.parse(signed ?? "") <= Date.parse(standing.stolen_since));
  return { ...verdict, attestor_key: { ...standing, proven: false, signed_after_theft: isLater } };
}

/** @param {unknown} value @returns {api.Standing} */
export function readStanding(value) {
  const fields = fieldsOf(value);
  const text = (/** @type {string} */ name) => textOf(fields[name]) || null;
  const standing = STANDINGS.find((known) => known === fields.standing);
  if (!standing || !parseHexHash(fields.key)) throw unusable("the node's answer is not a key's standing");
  return {
    key: textOf(fields.key),
    standing,
    federation: fields.federation ? readVoucher(fields.federation) : null,
    role: text("role"),
    revoked_at: text("revoked_at"),
    grace_until: text("grace_until"),
    revoked_by: text("revoked_by"),
    stolen_since: text("stolen_since"),
    successor: text("successor"),
  };
}

/** @param {unknown} value */
function readVoucher(value) {
  const { id, name, status, on_council, admitted } = fieldsOf(value);
  return {
    id: textOf(id),
    name: textOf(name),
    status: textOf(status),
    on_council: on_council === true,
    admitted: admitted === true,
  };
}

/** Returns the state of the log that an answer of the registry is about. @param {Record<string, unknown>} answer */
export const dateOf = ({ time, log_size }) => ({
  as_of: textOf(time) || null,
  log_size: typeof log_size === "number" ? log_size : null,
});

/** @type {typeof api.fetchFederation} */
export async function fetchFederation(id, node, { signal } = {}) {
  const source = new Source(node, signal);
  const keys = [];
  for (let pages = 0; pages < MAX_PAGES; pages += 1) {
    const page = await source.json(`api/v1/federations/${encodeURIComponent(id)}/attestors?skip=${keys.length}`);
    const federation = readVoucher(page.federation);
    if (federation.id !== id) throw unusable("the node's answer is not about this federation");
    for (const key of itemsOf(page.attestors)) keys.push(readStanding(key));
    if (!page.next) return { ...federation, ...dateOf(page), keys };
  }
  throw unusable(`the federation's keys fill more than ${MAX_PAGES} pages`);
}
