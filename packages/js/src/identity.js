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

/** @param {Uint8Array} key */
export const fingerprintOf = (key) => hex(hash(key).subarray(0, 16)).replace(/.{4}(?=.)/g, "$& ");

/** @type {typeof api.fingerprint} */
export const fingerprint = (key) => fingerprintOf(publicKey(key));

/** The keys that a caller trusts, by fingerprint: anyone can choose any name. */
export class Pins {
  /** @param {api.Demands & { standings?: api.Standing[] }} demands A page knows the `standings` of its attestors. */
  constructor({ attestors, federations, strangers, standings = [] }) {
    /** A pin's term is a range of the log. @type {Map<string, { from?: number, to?: number, standing?: api.DatedStanding }>} */
    this.keys = new Map();
    for (const { keys, as_of = null, log_size = null } of federations ?? []) {
      for (const pin of keys) {
        if (typeof pin === "string") this.pinForEver(pin);
        else {
          const term = { from: pin.enrolled_index ?? undefined, to: pin.retired_index ?? undefined };
          this.keys.set(fingerprint(pin.key), { ...term, standing: { ...pin, as_of, log_size } });
        }
      }
    }
    for (const pin of [...(attestors ?? []), ...standings]) this.pinForEver(pin);

    this.isEmpty = !attestors?.length && !federations?.length;
    /** An empty list of pins accepts nobody. */
    this.refusesStrangers = Boolean(attestors || federations) && strangers !== "accept";
  }

  /** @param {string | api.Standing} pin */
  pinForEver(pin) {
    const signer = fingerprint(typeof pin === "string" ? pin : pin.key);
    const standing = typeof pin === "string" ? undefined : { as_of: null, log_size: null, ...pin };
    this.keys.set(signer, { from: 0, standing: this.keys.get(signer)?.standing ?? standing });
  }

  /** Whether a key is trusted for an entry, as far as its term is known. @param {string} signer @param {number} index */
  trusts(signer, index) {
    const pin = this.keys.get(signer);
    return pin !== undefined && (pin.from ?? 0) <= index && index < (pin.to ?? Infinity);
  }

  /** A node's list of a federation's keys doesn't say when they were enrolled. @param {string} signer */
  knowsTerm(signer) {
    return this.keys.get(signer)?.from !== undefined;
  }

  /** @param {Vkey} vkey @param {number} index */
  identify({ name, key }, index) {
    const signer = fingerprintOf(key);
    const pinned = this.trusts(signer, index);
    const problem = this.keys.has(signer)
      ? "outside its time in the federation"
      : "not by an attestor that you asked for";
    const reason = `the file was attested by a key that calls itself ${name} (${signer}), ${problem}`;
    const unwanted = !pinned && this.refusesStrangers ? new Failure("attestor", reason) : undefined;
    return { pinned, standing: this.keys.get(signer)?.standing, unwanted };
  }
}

/** An unknown time is before no other. @param {string | null} time @param {string | null} other */
const isBefore = (time, other) => Date.parse(time ?? "") < Date.parse(other ?? "");

/**
 * Whether a thief may have signed something. A key that revoked itself without a date may have been stolen at any time.
 * @param {api.Standing | undefined} standing
 * @param {string | null} time by which the signature existed
 */
export const mayBeStolen = (standing, time) =>
  standing?.stolen_since ? !isBefore(time, standing.stolen_since) : standing?.revoked_by === "itself";

/**
 * Whether a key may have been stolen or retired by some time. The log takes a retired key's entries only in its grace.
 * @param {api.Standing | undefined} standing
 * @param {string | null} time
 */
export function isSuspect(standing, time) {
  const retired = standing?.revoked_at;
  const hadGrace = retired && isBefore(retired, standing.grace_until);
  return mayBeStolen(standing, time) || Boolean(hadGrace && !isBefore(time, retired));
}

/** @template {api.Verdict} T @param {T} verdict @param {api.DatedStanding} [standing] @returns {T} */
export function withStanding(verdict, standing) {
  if (!standing) return verdict;
  const isLater = mayBeStolen(standing, verdict.no_later_than);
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
