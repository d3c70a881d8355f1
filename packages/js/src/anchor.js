// Whose signatures count: those in a policy, or those of the members of a checkpoint's epoch.

import { hash, toBytes } from "./bytes.js";
import { Failure, Unreadable, Unrelated, Unwitnessed } from "./failure.js";
import { epochOf, firstConflict, MAX_HISTORY_BYTES, policyOf, readHistory, soleOperator } from "./history.js";
import { signers } from "./note.js";
import { counted, membersAgree, missing, readPolicy, weakness } from "./policy.js";
import { parseSaved } from "./saved.js";
import { datedBy, formatMilliseconds, formatSeconds, provenTimes } from "./time.js";
import { Witnesses } from "./witnesses.js";

/** @import { Checkpoint } from "./checkpoint.js" */
/** @import { History } from "./history.js" */
/** @import * as api from "./index.js" */
/** @import { Memory } from "./memory.js" */
/** @import { Policy, Witness } from "./policy.js" */
/** @typedef {ReturnType<typeof import("./note.js").parseNote>} Note */

/** Bytes of white space, byte-order marks and UTF-16 that may come before a history's opening brace. */
const PADDING = [0x00, 0x09, 0x0a, 0x0d, 0x20, 0xbb, 0xbf, 0xef, 0xfe, 0xff];
const BRACE = 0x7b;

/** Too few known keys have signed, and none of them falsely. */
class TooFewSigners extends Failure {}

export class Anchor {
  /** @param {Uint8Array} bytes */
  constructor(bytes) {
    if (bytes.length > MAX_HISTORY_BYTES) throw new Unreadable("policy", "the policy or history is too long");
    /** @type {History | null} */
    this.history = bytes.find((byte) => !PADDING.includes(byte)) === BRACE ? parseSaved(bytes, readHistory) : null;
    /** A source usually serves the same history, which then needs no second check. */
    this.digest = hash(bytes);
    this.network = this.history?.network ?? null;
    this.epoch = this.history ? this.history.epochs.length - 1 : null;
    /** The log's size at the last change of the council, or 0 if it has never changed. */
    this.sizeAtLastChange = this.history?.epochs[this.history.epochs.length - 1].size ?? 0n;

    this.policy = this.history ? policyOf(this.history, this.history.epochs.length - 1) : readPolicy(bytes);
    this.origins = [...new Set(this.policy.logs.map(({ name }) => name))];
    this.witnesses = this.policy.witnesses.map(({ label }) => label);
    this.fewest = missing(this.policy, new Map());
    /** @type {Witnesses | null} The reader's demand on top of a history. */
    this.required = null;
    /** @type {Memory | null} */
    this.memory = null;
  }

  /** Whether the reader requires outside witnesses, which cosign only the checkpoint that is served to readers. */
  get isWitnessed() {
    return Boolean(this.required?.fewest);
  }

  /** @param {Memory | null} memory @returns {Anchor} */
  remembering(memory) {
    return memory === this.memory ? this : Object.assign(Object.create(Anchor.prototype), this, { memory });
  }

  /** Whether a checkpoint is from beyond this history, which so can't judge it. @param {Checkpoint} checkpoint */
  endsBefore({ batch, origin, size }) {
    const isLater = this.epoch !== null && (batch?.epoch ?? 0n) > this.epoch;
    return isLater && size > this.sizeAtLastChange && this.origins.includes(origin);
  }

  /** Whether the memory proves a change of the council that this history lacks. */
  remembersLaterEpoch() {
    const kept = this.memory?.largest;
    return Boolean(kept && this.endsBefore(kept.checkpoint));
  }

  /** Returns this history with another demand for witnesses. @param {Witnesses | null} required @returns {Anchor} */
  requiring(required) {
    if (required === this.required) return this;
    return Object.assign(Object.create(Anchor.prototype), this, {
      required,
      witnesses: [...this.policy.witnesses, ...(required?.keys ?? [])].map(({ label }) => label),
      fewest: missing(this.policy, new Map()) + (required?.fewest ?? 0),
    });
  }

  /**
   * Returns the check of a checkpoint's signatures. Fails at once if it contradicts the history.
   * @param {Checkpoint} checkpoint
   */
  ruleFor(checkpoint) {
    const { history } = this;
    const claimed = checkpoint.batch?.epoch ?? 0n;
    if (!history) {
      const advice = `; the checkpoint is of epoch ${claimed}: if the policy is of another, use council.json`;
      // A history would drop the reader's demand for outside witnesses.
      const hasOnlyMembers = this.policy.witnesses.every(({ name }) => name.startsWith(`${checkpoint.origin}/`));
      const hint = claimed || (checkpoint.batch && hasOnlyMembers) ? advice : "";
      return (/** @type {Note} */ note) => ({ ...endorse(note, checkpoint, this.policy, hint, null), council: {} });
    }

    const epoch = epochOf(history, checkpoint);
    return (/** @type {Note} */ note) => {
      try {
        const policy = epoch === this.epoch ? this.policy : policyOf(history, epoch);
        const endorsed = endorse(note, checkpoint, policy, "", this.required);
        return { ...endorsed, ...recency(this, checkpoint, endorsed), council: { epoch, network: history.network } };
      } catch (error) {
        if (!(error instanceof TooFewSigners) || claimed <= epoch) throw error;
        const problem = `the checkpoint claims epoch ${claimed}, and this history ends with epoch ${epoch}`;
        throw new Unreadable("epoch", `${problem}: don't rely on it yet; get a newer history from /api/v1/council`);
      }
    };
  }
}

/** @param {api.Text | api.Anchor} given @param {{ network?: string }} options */
export function readAnchor(given, { network } = {}) {
  const anchor = given instanceof Anchor ? given : new Anchor(toBytes(given));
  if (network !== undefined && network.toLowerCase() !== anchor.network) {
    throw new Unreadable("policy", "this is not the history of the network that you asked for");
  }
  return anchor;
}

/** @param {api.Text | api.Anchor} anchor @param {api.Text | api.Anchor} history */
export function updateAnchor(anchor, history) {
  const known = readAnchor(anchor);
  const offered = readAnchor(history, { network: known.network ?? undefined });
  if (!known.history || !offered.history) throw new Unreadable("policy", "only a council's history can be updated");

  const epoch = firstConflict(known.history, offered.history);
  if (epoch >= 0) throw new Failure("history", `the histories conflict from epoch ${epoch} on: keep both as evidence`);
  if (offered.history.epochs.length <= known.history.epochs.length) return known;
  return offered.requiring(known.required).remembering(known.memory);
}

/** @param {api.Text | api.Anchor} anchor @param {Memory} memory */
export const withMemory = (anchor, memory) => readAnchor(anchor).remembering(memory);

/** @param {api.Text | api.Anchor} history @param {api.Text | api.Anchor} policy */
export function requireWitnesses(history, policy) {
  const known = readAnchor(history);
  const added = readAnchor(policy);
  if (!known.history || known.required || added.history) {
    throw new Unreadable("policy", "requiring witnesses takes one history and one policy");
  }
  return known.requiring(new Witnesses(added.policy, known.history));
}

/** @type {typeof api.describePolicy} */
export function describePolicy(anchor) {
  const { origins, witnesses, fewest } = readAnchor(anchor);
  return { origins, witnesses, fewest };
}

/**
 * Returns the time at which a checkpoint was the log's latest. The keys of an ended epoch may have leaked since, and can
 * cosign a genuine checkpoint with today's date. So `asOf` rests on present members alone, and the word of the others
 * is only good for a saved proof, as `formerAsOf`. `isFormer` says that the date of its entries rests on them too.
 * @param {Anchor} anchor
 * @param {Checkpoint} checkpoint
 * @param {ReturnType<typeof endorse>} endorsed
 * @returns {{ asOf: string | null, formerAsOf: string | null, isFormer: boolean }}
 */
function recency(anchor, checkpoint, endorsed) {
  const known = recencyByHistory(anchor, checkpoint, endorsed);
  // The keys of this history's last epoch are retired, and can sign a tree of any size.
  return anchor.remembersLaterEpoch() ? { ...known, asOf: null, formerAsOf: known.asOf ?? known.formerAsOf } : known;
}

/** @type {typeof recency} */
function recencyByHistory({ history, policy, sizeAtLastChange }, checkpoint, { asOf, cosigned, isAgreed }) {
  const { size } = checkpoint;
  if (sizeAtLastChange === 0n || size > sizeAtLastChange) return { asOf, formerAsOf: null, isFormer: false };

  // Of f + 1 present members one is honest, so their dates show that the checkpoint is genuine.
  const confirmed = provenTimes(policy, checkpoint, cosigned, isAgreed).asOf;
  // Until the next entry, the head is of the ended epoch, and the members that have stayed keep cosigning it.
  const present = size === sizeAtLastChange ? confirmed : null;
  // The one key of a grown log's founder can sign any tree for the solo days, so its date is not even reported.
  const isSolo = Boolean(soleOperator(history, size));
  return { asOf: present, formerAsOf: present || isSolo ? null : asOf, isFormer: !confirmed && !isSolo };
}

/** The last endorsement of each parsed note. @type {WeakMap<Note, { terms: unknown[], endorsed: ReturnType<typeof endorseAnew> }>} */
const endorsements = new WeakMap();

/** Like `endorseAnew`, which it calls once for the many receipts that share a checkpoint. @type {typeof endorseAnew} */
function endorse(note, ...terms) {
  let last = endorsements.get(note);
  if (!last?.terms.every((term, at) => term === terms[at])) {
    last = { terms, endorsed: endorseAnew(note, ...terms) };
    endorsements.set(note, last);
  }
  // Callers hand these out, so they must not share them.
  const { fields } = last.endorsed;
  const dated_by = { ...fields.dated_by, witnesses: fields.dated_by.witnesses.map((one) => ({ ...one })) };
  const cosignatures = fields.cosignatures.map((one) => ({ ...one }));
  return { ...last.endorsed, fields: { ...fields, dated_by, cosignatures, cosigners: [...fields.cosigners] } };
}

/**
 * Checks that the log and a quorum of the policy's witnesses have signed, and returns what that proves.
 * @param {Note} note
 * @param {Checkpoint} checkpoint
 * @param {Policy} policy
 * @param {string} hint
 * @param {Witnesses | null} required
 */
function endorseAnew(note, checkpoint, policy, hint, required) {
  const { origin, size, batch } = checkpoint;
  if (!policy.logs.some(({ name }) => name === origin)) {
    throw new Unrelated("log-signature", `the policy lists no log ${origin}`);
  }
  const outside = policy.witnesses.filter(({ name }) => !name.startsWith(`${origin}/`));
  const logs = [...signers(note, policy.logs, refusal("log-signature")).keys()];
  /** @type {Map<Witness, bigint>} */
  const cosigned = signers(note, policy.witnesses, refusal("quorum"), outside);

  if (!logs.some(({ name }) => name === origin)) {
    throw new TooFewSigners(
      "log-signature",
      `no key that the policy lists for ${origin} has signed the checkpoint${hint}`,
    );
  }
  const have = counted(policy, cosigned);
  const more = missing(policy, cosigned);
  const hasOutsiders = outside.some(({ name }) => !policy.logs.some((log) => name.startsWith(`${log.name}/`)));
  const Shortage = hasOutsiders ? Unwitnessed : TooFewSigners;
  if (more > 0) throw new Shortage("quorum", `${have} of the ${have + more} needed cosignatures${hint}`);
  const weak = weakness(policy);
  if (weak) throw new Failure("policy", weak);

  const isAgreed = membersAgree(policy, origin, logs, cosigned);
  const lines = Array.from(cosigned, ([{ label }, time]) => ({ name: label, time }));
  const witnessed = required?.check(note, origin) ?? [];
  for (const [{ name, text }, time] of witnessed) {
    if (!policy.witnesses.some((member) => member.text === text)) lines.push({ name, time });
  }
  const times = provenTimes(policy, checkpoint, [...cosigned], isAgreed);
  const fields = {
    origin,
    log_size: Number(size),
    batch_time: batch && isAgreed ? formatMilliseconds(batch.time) : null,
    dated_by: datedBy(origin, [...cosigned, ...witnessed], times.noLaterThan !== null),
    cosigners: lines.map(({ name }) => name),
    cosignatures: lines.map(({ name, time }) => ({ name, time: time ? formatSeconds(time) : null })),
  };
  const formerAsOf = /** @type {string | null} */ (null);
  return { fields, isAgreed, cosigned: [...cosigned], ...times, formerAsOf, isFormer: false };
}

/**
 * Returns the date that a checkpoint proves for its entries.
 * @param {{ noLaterThan: string | null, fields: { dated_by: api.DatedBy }, isFormer: boolean }} endorsed
 * @returns {Pick<api.Valid, "no_later_than" | "dated_by">}
 */
export const dateOf = ({ noLaterThan, fields, isFormer }) => ({
  no_later_than: noLaterThan,
  dated_by: { ...fields.dated_by, ...(isFormer && { former_members: true }) },
});

/** @param {string} check @returns {(key: { text: string }) => Failure} */
const refusal = (check) => (key) => new Failure(check, `the signature in the name of ${key.text} does not verify`);
