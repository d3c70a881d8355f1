// What a writer asks the log: the statements of its own key, and of the other keys of its federation.
//
// Each of them can bring bad news: that it was withdrawn, or outlives a withdrawal. A colleague's words and sizes count
// only if they were logged during that key's time in the federation.

import { captioned, wordsIn } from "./account.js";
import { FINAL } from "./answers.js";
import { equal, fromUtf8 } from "./bytes.js";
import { Failure, refusalIn, reportOf, Unreadable } from "./failure.js";
import { BEFORE_CHANGE, gapsIn, isSeenToStand, offersLookups, stalenessOf } from "./gaps.js";
import { fingerprint, publicKey } from "./identity.js";
import { inquire } from "./inquiry.js";
import { NO_SUBJECT, provenStanding } from "./lookup.js";
import { mayStand, stands } from "./outcome.js";
import { subjectOf, topics } from "./records.js";
import { isBrowser, unusable } from "./source.js";

/** @import { Known } from "./account.js" */
/** @import { Claim } from "./claim.js" */
/** @import { Want } from "./evidence.js" */
/** @import { Hidden } from "./gaps.js" */
/** @import * as api from "./index.js" */
/** @import { Ruling } from "./inquiry.js" */
/** @import { Lookup } from "./lookup.js" */
/** @import { Nodes } from "./nodes.js" */
/**
 * @typedef {object} Past What the log has about one file.
 * @property {Known[]} statements Those of the key and its colleagues, without findings, the oldest first.
 * @property {Known[]} [presumed] Those of keys that are colleagues only by the node's word. They can show that a file
 * still stands, but their words and sizes are never signed.
 * @property {Ruling} [ruling]
 * @property {api.Standing} [standing] That of the key, if it was needed and is proven.
 * @property {string} [gap] Why a statement of the author may be missing.
 * @property {number} [withheld] A withheld entry that is a stranger's, by the node's word.
 * @property {number} [entries] The number of entries about the file, if all that matter were read, with their fates.
 * @property {Hidden[]} [hidden] The author's entries that are erased or withheld.
 * @property {boolean} [isPruned] Whether the node has pruned entries about the file, which may be anybody's.
 */
/**
 * @typedef {object} Glimpse The result of a look-up that may have failed. It is no ground for a new statement.
 * @property {Past} found
 * @property {string} [outage] A failure that a later attempt may not have.
 * @property {api.Refusal | null} [refusal] The response that has caused it.
 * @property {boolean} [isDown] Whether a request has failed for another reason than that its route isn't served.
 */

/** A look-up has failed, so a file may have any past. */
export class UnknownPast extends Unreadable {
  /** @param {Glimpse} glimpse */
  constructor({ found, outage, refusal = null }) {
    const problem = "can't look up whether the file was withdrawn or has other sizes";
    super("registry", `${problem}, so it was skipped: ${outage}; try again`);
    this.refusal = refusal;
    // An error is often printed, and this member would fill the screen.
    this.found = () => found;
  }
}

/** Maximum number of strangers' statements that are read, to tell a key outside any federation whose file it is. */
const MAX_STRANGERS = 10;
/** Maximum number of statements that are read to find a colleague's, if the log doesn't prove whose a key is. */
const MAX_PRESUMED = 256;

/** The grade of an answer that another node may improve on. */
const OPEN = { ...FINAL, isUsable: false, isProven: false, reach: 0 };

/** Whether a statement lies between its key's enrolment and retirement, as far as those are known. @param {Known} statement */
export function isInTerm({ index, claim }) {
  const key = claim.verdict.attestor_key;
  return (key?.enrolled_index ?? 0) <= index && index < (key?.retired_index ?? Infinity);
}

/** Whether the federation's readers trust a statement. @param {Known} statement */
export const isVouched = (statement) =>
  statement.claim.verdict.attestor_key?.role === "attestor" && isInTerm(statement);

/** @param {Known} statement */
export const captionIn = ({ claim }) => wordsIn(claim.verdict).caption;

/** Says why a statement of the author may be missing. @param {Glimpse} glimpse */
export const gapIn = ({ found, outage }) => found.gap ?? outage;

/** Another node may prove that an undecided statement is older than the theft of its key. @param {Known} statement */
const mayVouch = (statement) => stands(statement) || (mayStand(statement) && Boolean(statement.claim.dating?.isOpen));

/** As for readers, a provenance doesn't outlast the last plain statement. @param {Known[]} statements An author's about a file. */
function stillVouching(statements) {
  const left = statements.filter(mayVouch);
  if (left.some(({ isPlain }) => isPlain)) return left;
  const gone = statements.filter((one) => one.isPlain && one.withdrawn !== "no");
  // A federation's readers don't see the withdrawal of a statement that they never trusted.
  return left.filter((other) => !gone.some((one) => isVouched(one) || !isVouched(other)));
}

/** Whether a node says that its log has no entries. Throws if the writer knows better. @param {Lookup} lookup */
async function isEmpty({ source, floor, anchor }) {
  const checkpoint = await source.file("checkpoint");
  const saysSo = checkpoint !== null && fromUtf8(checkpoint)?.split("\n")[1] === "0";
  if (saysSo && floor?.size) throw floor.failure(0n);
  if (saysSo && anchor.sizeAtLastChange > 0n) throw unusable(BEFORE_CHANGE);
  return saysSo;
}

export class Desk {
  /** @param {string} vkey @param {Nodes} nodes */
  constructor(vkey, nodes) {
    this.vkey = vkey;
    this.nodes = nodes;
    /** The last answer about each file. @type {Map<string, Past>} */
    this.pasts = new Map();
    /** @type {Promise<boolean> | undefined} */
    this.offers = undefined;
  }

  /** @param {{ claim: { verdict: api.Verdict } }} statement */
  isOwn = ({ claim }) => claim.verdict.fingerprint === fingerprint(this.vkey);

  /** Whether a statement's words and sizes count. @param {Known} statement */
  counts = (statement) => this.isOwn(statement) || isInTerm(statement);

  /** Whether the key has logged a statement before. @param {Uint8Array} payload @param {Past[]} pasts */
  hasLogged(payload, pasts) {
    const own = pasts.flatMap(({ statements }) => statements).filter(this.isOwn);
    return own.some(({ claim }) => equal(claim.signed.attestation.payload, payload));
  }

  /**
   * Whether the author has taken a file back: in all of its statements, or in all that its federation's readers trust.
   * @param {Past} past
   */
  isRetracted({ statements, presumed = [] }) {
    /** As for readers, a provenance doesn't stand in for a withdrawn plain statement. @param {Known[]} some */
    const areTakenBack = (some) => {
      const withdrawn = some.filter((one) => one.withdrawn !== "no");
      const deciding = withdrawn.some(({ isPlain }) => isPlain) ? some.filter(({ isPlain }) => isPlain) : some;
      return withdrawn.length > 0 && !deciding.filter(this.counts).some(stands);
    };
    return [statements, [...statements, ...presumed]].every((all) => [all, all.filter(isVouched)].some(areTakenBack));
  }

  /**
   * Returns the statement whose caption readers get. For a federation's readers, only its attestors correct each other.
   * @param {Past} past
   * @returns {Known | undefined}
   */
  lastWord({ statements }) {
    const all = captioned(statements.filter(this.counts));
    return all.find(isVouched) ?? all[0];
  }

  /** Whether the author has replaced or withdrawn a caption for any of some files. @param {unknown} caption @param {Past[]} pasts */
  isOutdated(caption, pasts) {
    return pasts.some((past) => {
      const current = this.lastWord(past);
      const same = past.statements.filter((one) => captionIn(one) === caption);
      if (!caption || (current && same.includes(current))) return false;
      return same.some(({ withdrawn, index }) => withdrawn !== "no" || (current && current.index > index));
    });
  }

  /** Returns a colleague's correction that a caption would replace, for any of some files. @param {unknown} caption @param {Past[]} pasts */
  correctionAgainst(caption, pasts) {
    const corrections = pasts.flatMap((past) => this.colleaguesCorrection(past) ?? []);
    return corrections.find((one) => captionIn(one) !== caption);
  }

  /** Returns the statement in which a colleague wrote the current caption, if it changed what was said before. @param {Past} past */
  colleaguesCorrection(past) {
    const current = this.lastWord(past);
    if (!current) return undefined;
    /** @param {Known} one */
    const differs = (one) => captionIn(one) !== captionIn(current);
    // A routine run copies the current caption to new sizes, which doesn't make it that key's own.
    let first = current;
    for (const one of captioned(past.statements.filter(this.counts))) {
      if (isVouched(one) !== isVouched(current)) continue;
      if (differs(one)) break;
      first = one;
    }
    const isCorrection = past.statements.some((one) => one.index < first.index && differs(one));
    return isCorrection && !this.isOwn(first) ? first : undefined;
  }

  /**
   * Returns the key's own statements that repeated a colleague's correction, which was then withdrawn. A routine run signs
   * such a copy for a new size, and the colleague can't withdraw it.
   * @param {Past} past
   */
  copiesOfWithdrawnCorrections({ statements }) {
    const standing = captioned(statements.filter(this.counts));
    return statements.flatMap((taken) => {
      const caption = captionIn(taken);
      const isCorrection = caption && standing.some((one) => one.index < taken.index && captionIn(one) !== caption);
      if (!isCorrection || this.isOwn(taken)) return [];
      const withdrawal = taken.claim.verdict.withdrawal?.index ?? 0;
      const inForce = standing.filter(({ index }) => taken.index < index && index < withdrawal);
      return inForce.filter((one) => this.isOwn(one) && captionIn(one) === caption);
    });
  }

  /** Returns what the look-ups of some files begin with. @param {string[]} digests @returns {Want[]} */
  wantsAbout(digests) {
    const all = digests.length > 0 ? [...digests, subjectOf(topics.key(publicKey(this.vkey)))] : [];
    return all.map((subject) => ({ subject }));
  }

  /** Has the first request ask about some files, unless it was sent already. @param {string[]} digests */
  expect(digests) {
    this.nodes.expected = this.wantsAbout(digests);
  }

  /** Whether any node serves look-ups, or would but for an outage. */
  offersLookups() {
    this.offers ??= this.nodes.ask(offersLookups, (offers) => (offers ? FINAL : OPEN));
    return this.offers;
  }

  /** Returns `null` for an empty log, which can prove nothing. @param {Lookup} lookup @param {string} sha256 */
  async search(lookup, sha256) {
    // Browsers report each refused request as an error, so there the checkpoint comes first.
    if (isBrowser() && !lookup.source.prefill?.size && (await isEmpty(lookup))) return null;
    try {
      return await lookup.open(sha256);
    } catch (error) {
      if (error instanceof Failure && (await isEmpty(lookup))) return null;
      throw error;
    }
  }

  /**
   * Returns the proven number of entries about a digest, or `null` if the node is behind.
   * @param {string} sha256
   * @param {number} index An entry that the proof must cover.
   */
  entriesAbout(sha256, index) {
    return this.nodes.ask(async (lookup) => {
      const { checkpoint, proven, setback } = await lookup.open(sha256);
      return !setback && checkpoint.size > index && checkpoint.size >= lookup.target ? proven.entries : null;
    });
  }

  /**
   * Returns the number of a file's entries that are known to precede a statement, and each copy of it.
   * @param {string} sha256
   * @param {string} id
   * @param {number} index
   */
  entriesBefore(sha256, id, index) {
    const { entries = 0, ruling, statements = [] } = this.pasts.get(sha256) ?? {};
    const isNew = index >= (ruling?.list?.log_size ?? 0) && statements.every(({ claim }) => claim.signed.id !== id);
    // A gap about another size leaves the statement's fate open too.
    return isNew && [...this.pasts.values()].every((past) => past.entries !== undefined) ? entries : 0;
  }

  /** Returns the key's standing: proven, or else by the node's word. */
  async standing() {
    const key = publicKey(this.vkey);
    return this.nodes.ask(async (lookup) => {
      const search = await this.search(lookup, NO_SUBJECT);
      return (search && (await provenStanding(search, key))) ?? lookup.standing({ key });
    });
  }

  /**
   * Throws `UnknownPast` if the look-up fails. A log that serves none at all gives what it has, with a `gap`.
   * @param {string} sha256
   * @returns {Promise<Past>}
   */
  async pastOf(sha256) {
    const glimpse = await this.glimpseOf(sha256);
    if (glimpse.outage && (glimpse.isDown || (await this.offersLookups()))) throw new UnknownPast(glimpse);
    return glimpse.found;
  }

  /** @param {string} sha256 @param {Claim[]} claims The receipts at hand. @returns {Promise<Glimpse>} */
  async glimpseOf(sha256, claims = []) {
    const glimpse = await this.nodes.ask(
      async (lookup) => {
        const before = lookup.source.outages;
        return { ...(await this.glimpseAt(lookup, sha256, claims)), isDown: lookup.source.outages > before };
      },
      ({ found: { gap, withheld, statements, ruling }, outage }) =>
        gap || outage || withheld !== undefined
          ? { ...OPEN, size: statements.length }
          : { ...FINAL, reach: 0, undecided: ruling?.undecided ?? 0 },
    );
    this.pasts.set(sha256, glimpse.found);
    return glimpse;
  }

  /** @param {Lookup} lookup @param {string} sha256 @param {Claim[]} claims @returns {Promise<Glimpse>} */
  async glimpseAt(lookup, sha256, claims) {
    const { vkey } = this;
    try {
      // One proof settles the usual case, a file's first statement.
      const search = await this.search(lookup, sha256);
      if (search?.setback) throw unusable(search.setback);
      if ((search?.checkpoint.size ?? 0n) < lookup.target) throw unusable("the node is behind another");
      const staleness = search ? stalenessOf(lookup, search, claims.length > 0) : undefined;
      if (!search || search.proven.entries === 0) {
        if (staleness) throw unusable(staleness);
        return { found: { statements: [], entries: 0 } };
      }

      const standing = await provenStanding(search, publicKey(vkey));
      const others = standing?.federation ? { federations: [standing.federation.id] } : { limit: MAX_STRANGERS };
      const options = { attestors: [vkey], ...others };
      lookup.passes = [];
      const ruling = await inquire({ sha256, claims }, lookup, options, "all-keys");
      const statements = ruling.statements.filter(({ isTheirs, isFinding }) => isTheirs && !isFinding);
      const gap = ruling.list?.complete ? undefined : (ruling.list?.reason ?? "the node doesn't list them all");
      const passes = [...lookup.passes];
      const maySkip = this.isRetracted({ statements }) || ruling.list?.redacted.length;
      const presumed = maySkip && !standing ? await this.presumedColleagues(lookup, sha256) : [];
      const { hidden, hasFailed, isPruned } = await gapsIn(sha256, { statements, presumed }, passes, publicKey(vkey));
      const outage = hasFailed || search.records?.failures ? (gap ?? "a request has failed") : staleness;
      const isWhole = !gap && !outage && ruling.doubt !== "incomplete" && hidden.length === 0;
      const entries = isWhole ? (ruling.list?.entries ?? undefined) : undefined;
      const unread = (ruling.list?.redacted ?? []).filter(({ decision }) => decision === null);
      const areStrangers =
        !outage && !isPruned && unread.every(({ index }) => hidden.every((own) => own.index !== index));
      const withheld = areStrangers ? unread[0]?.index : undefined;
      const found = { statements, presumed, ruling, standing, hidden, isPruned, entries };
      return {
        found: withheld === undefined ? { ...found, gap } : { ...found, withheld },
        outage,
        refusal: ruling.list?.refusal,
      };
    } catch (error) {
      const { reason } = reportOf(error);
      return { found: { statements: [], gap: reason }, outage: reason, refusal: refusalIn(error) };
    }
  }

  /** Returns the statements of the keys that a node calls colleagues. @param {Lookup} lookup @param {string} sha256 */
  async presumedColleagues(lookup, sha256) {
    const own = await lookup.standing({ key: publicKey(this.vkey) }).catch((error) => reportOf(error) && null);
    const id = own?.federation?.id;
    if (!id) return [];
    const options = { attestors: [this.vkey], limit: MAX_PRESUMED };
    const { statements } = await inquire({ sha256, claims: [] }, lookup, options);
    const others = statements.filter((one) => !this.isOwn(one) && !one.isFinding);
    // A withheld entry or a failed request may hide a withdrawal.
    const settled = others.filter((one) => one.withdrawn !== "no" || isSeenToStand(one));
    return settled.filter(({ claim }) => claim.verdict.attestor_key?.federation?.id === id);
  }

  /** @param {Known} statement */
  standsByColleague = (statement) => mayVouch(statement) && !this.isOwn(statement);

  /**
   * Whether no colleague vouched for a file at the last look, and it has got no entry since, up to an index.
   * @param {string} sha256
   * @param {number} index
   */
  async staysWithoutColleagues(sha256, index) {
    const { entries, statements = [] } = this.pasts.get(sha256) ?? {};
    if (entries === undefined || statements.some(this.standsByColleague)) return false;
    return entries === (await this.entriesAbout(sha256, index).catch((error) => reportOf(error) && null));
  }

  /**
   * Returns the colleagues' statements that stand for any of some files, each once.
   * @param {Iterable<string>} digests
   * @param {number} index That of the writer's last withdrawal.
   */
  async standingByColleagues(digests, index) {
    const glimpses = [];
    const distinct = [...new Set(digests)];
    await this.nodes.prefetch(this.wantsAbout(distinct));
    for (const sha256 of distinct) {
      if (!(await this.staysWithoutColleagues(sha256, index))) glimpses.push(await this.glimpseOf(sha256));
    }
    const all = glimpses.flatMap(({ found }) => stillVouching(found.statements)).filter((one) => !this.isOwn(one));
    const byIndex = new Map(all.map((one) => [one.index, one]));
    const statements = [...byIndex.values()].sort((one, other) => one.index - other.index);
    return { statements, gap: glimpses.map(gapIn).find(Boolean) };
  }
}
