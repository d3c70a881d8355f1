// Who signed: fingerprints, the keys that a caller has pinned, and a key's standing in the registry.

import { hash, hex, parseHexHash } from "./bytes.js";
import { Failure } from "./failure.js";
import { fieldsOf, textOf } from "./json.js";
import { unusable } from "./source.js";
import { LOG, parseVkey } from "./vkey.js";

/** @import * as api from "./index.js" */
/** @import { Vkey } from "./vkey.js" */

/**
 * The keys of a federation that count. Readers trust its attestors during their terms. Writers ask about all of its keys.
 * @typedef {"attestors" | "all-keys"} Scope
 */

const STANDINGS = ["unknown", "in-use", "in-grace", "revoked"];

/** The text is not quoted, because it may be a private key. @param {string} text */
export function publicKey(text) {
  // `trim` also removes U+FEFF, which may be a file's byte-order mark or the start of the name. The key's id tells which.
  const vkey = parseVkey(text.trim()) ?? parseVkey(text.trimEnd().replace(/^\p{White_Space}+/u, ""));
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
  /**
   * A page knows the `standings` of its attestors.
   * @param {api.Demands & { standings?: api.Standing[] }} demands
   * @param {Scope} [scope]
   */
  constructor(
    { attestors, federations, admitted = false, strangers, atLeast = 1, standings = [] },
    scope = "attestors",
  ) {
    if (!Number.isInteger(atLeast) || atLeast < 1) throw new TypeError("atLeast is a number of authors: 1 or more");
    /** The number of authors who must vouch. */
    this.atLeast = atLeast;
    /** A pin's term is a range of the log. @type {Map<string, { from?: number, to?: number, standing?: api.DatedStanding }>} */
    this.keys = new Map();
    /** The keys that are trusted whatever their federation. @type {Set<string>} */
    this.forEver = new Set();
    /** The federations whose keys the log decides, if it is asked. */
    this.ids = new Set(federations?.filter((pin) => typeof pin === "string"));
    this.trustsAdmitted = admitted;
    this.trustsAllKeys = scope === "all-keys";
    /** Whether some trusted keys are in no list. */
    this.needsLog = admitted || this.ids.size > 0;
    /** The size of the log at which each key's federation was proven. @type {Map<string, number>} */
    this.proven = new Map();

    const lists = federations?.filter((pin) => typeof pin !== "string") ?? [];
    for (const { id, keys, as_of = null, log_size = null } of lists) {
      // A list of bare keys may have any label as its id, which a stranger could register.
      if (log_size !== null || keys.some((pin) => typeof pin !== "string")) this.ids.add(id);
      for (const pin of keys) {
        if (typeof pin === "string") this.pinForEver(pin);
        else this.pinForTerm({ ...pin, as_of, log_size, proven: false });
      }
    }
    for (const pin of [...(attestors ?? []), ...standings]) this.pinForEver(pin);

    this.isEmpty = !attestors?.length && !federations?.length && !admitted;
    /** An empty list of pins accepts nobody. */
    this.refusesStrangers = Boolean(attestors || federations || admitted) && strangers !== "accept";
  }

  /** @param {api.DatedStanding} standing */
  pinForTerm(standing) {
    const term = { from: standing.enrolled_index ?? undefined, to: standing.retired_index ?? undefined };
    this.keys.set(fingerprint(standing.key), { ...term, standing });
  }

  /** Whether the trust in a key depends on its federation. @param {string} signer */
  asksAbout(signer) {
    return (this.trustsAdmitted || this.ids.size > 0) && !this.forEver.has(signer);
  }

  /** Whether only a proof that is missing could tell if a key is trusted. @param {string} signer @param {boolean} isAsked */
  isOpen(signer, isAsked) {
    return this.asksAbout(signer) && !this.proven.has(signer) && (isAsked || (this.needsLog && !this.keys.has(signer)));
  }

  /** Takes a key's proven federation and term, unless a later proof is known. @param {api.DatedStanding} standing */
  learn(standing) {
    const { key, role, federation, log_size } = standing;
    const signer = fingerprint(key);
    if (Number(log_size) < (this.proven.get(signer) ?? 0)) return;
    this.proven.set(signer, Number(log_size));

    const isTrusted = federation && (this.ids.has(federation.id) || (this.trustsAdmitted && federation.admitted));
    if (isTrusted && this.trustsAllKeys) this.keys.set(signer, { from: 0, standing });
    else if (isTrusted && role === "attestor") this.pinForTerm(standing);
    else this.keys.delete(signer);
  }

  /** @param {string | api.Standing} pin */
  pinForEver(pin) {
    const signer = fingerprint(typeof pin === "string" ? pin : pin.key);
    const standing = typeof pin === "string" ? undefined : { as_of: null, log_size: null, ...pin, proven: false };
    this.forEver.add(signer);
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
    // As in the program, the receipt of a proven attestor stays valid outside its term. Only the outcome tells.
    const isAttestor = this.proven.has(signer) && this.keys.has(signer);
    const unwanted = !pinned && !isAttestor && this.refusesStrangers ? this.refusalOf(name, signer) : undefined;
    return { pinned, standing: this.keys.get(signer)?.standing, unwanted };
  }

  /** @param {string} name @param {string} signer */
  refusalOf(name, signer) {
    if (this.isOpen(signer, false)) {
      return unusable(`nothing proves the federation of the key that calls itself ${name} (${signer})`);
    }
    const problem = this.keys.has(signer)
      ? "outside its time in the federation"
      : "not by an attestor that you asked for";
    return new Failure("attestor", `the file was attested by a key that calls itself ${name} (${signer}), ${problem}`);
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
 * @param {number} index of the entry that it signed
 */
export function isSuspect(standing, time, index) {
  if ((standing?.retired_index ?? Infinity) <= index) return true;
  if (standing?.ended_index) return mayBeStolen(standing, time) || standing.ended_index < index;
  const retired = standing?.revoked_at;
  const hadGrace = retired && isBefore(retired, standing.grace_until);
  return mayBeStolen(standing, time) || Boolean(hadGrace && !isBefore(time, retired));
}

/** @template {api.Verdict} T @param {T} verdict @param {api.DatedStanding} [standing] @returns {T} */
export function withStanding(verdict, standing) {
  if (!standing) return verdict;
  const isLater = mayBeStolen(standing, verdict.no_later_than);
  const enrolment = (standing.enrolled_index ?? 0) > (verdict.index ?? Infinity) && { enrolled_later: true };
  return { ...verdict, attestor_key: { proven: false, ...standing, signed_after_theft: isLater, ...enrolment } };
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
export function readVoucher(value) {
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
