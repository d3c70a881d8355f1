// Gathers all statements about a file, from its receipts and from the log, and has the rules decide.

import { accountOf, authorOf, bestByAuthor, lastWord, pivotalAmong, voucherAmong, wordsIn } from "./account.js";
import { bytesIn, inBatches } from "./batches.js";
import { hex, toBytes } from "./bytes.js";
import { checkLogged, withManifest, withPins } from "./claim.js";
import { Colleagues } from "./colleagues.js";
import { isOutage, refusalIn, reportOf } from "./failure.js";
import { fingerprintOf, Pins } from "./identity.js";
import { lookAhead, needsLookAhead } from "./look-ahead.js";
import { entryAt, Listing, onlyIndexIn, provenStanding } from "./lookup.js";
import { applyLoose, gapsInLoose } from "./loose.js";
import { MANIFEST_TYPE } from "./manifest.js";
import { mayBeBadNews, natureOf } from "./nature.js";
import { decide, decidingAmong, isStale, QUESTIONS, stands } from "./outcome.js";
import { digestsOfPhoto } from "./photo.js";
import { UNPROVEN } from "./proof.js";
import { readReceipt } from "./receipt.js";
import { signerOf } from "./redaction.js";
import { linksOf, photosAmong, sizesOf, withLooseFindings } from "./sizes.js";
import { leafHash, withdrawalSubject } from "./statement.js";
import { Batches } from "./theft.js";
import { checkHistory, consult } from "./withdrawal.js";
import { withYanks } from "./yank.js";

/** @import { Known } from "./account.js" */
/** @import { Claim, Genuine } from "./claim.js" */
/** @import { Want } from "./evidence.js" */
/** @import { Scope } from "./identity.js" */
/** @import * as api from "./index.js" */
/** @import { Entry, Lookup, Search } from "./lookup.js" */
/** @import { Statement } from "./outcome.js" */
/** @import { Loose } from "./loose.js" */
/** @import { Attestation } from "./statement.js" */

/**
 * @typedef {object} Evidence What the reader has.
 * @property {Claim[]} claims
 * @property {string | null} [sha256] The file's digest. A folder has none.
 * @property {boolean} [isPrivate] Whether a private manifest without a receipt may list the file.
 * @property {string[]} [unread] The digests of manifests that list the file, and whose entries are erased or withheld.
 * @property {Loose} [loose]
 */
/**
 * @typedef {object} Extras
 * @property {number} [limit] The number of strangers' statements to fetch.
 * @property {boolean} [needsOnlyVerdict] Whether the caller doesn't ask if the entry of a receipt at hand is erased or withheld.
 * @property {boolean} [arePinsProven] Whether the standings of the pinned keys come from a replay of the log.
 */
/** @typedef {api.Demands & Extras} Options */
/** @typedef {Omit<api.Found, "attestations" | "stale" | Exclude<keyof api.Judgement, "as_of">>} List */
/** @typedef {ReturnType<Inquiry["conclude"]>} Ruling */

/** @param {Evidence} evidence @param {Lookup | null} lookup @param {Options} options @param {Scope} [scope] */
export async function inquire(evidence, lookup, options, scope) {
  const inquiry = new Inquiry(evidence, options, scope);
  if (lookup) await inquiry.ask(lookup);
  else inquiry.takeBatchesAtHand();
  if (evidence.loose) inquiry.addLoose(evidence.loose);
  return inquiry.conclude();
}

/** @param {Ruling} ruling @returns {api.Judgement} */
export const judgementOf = ({ valid, outcome, reason, doubt, isAsked, asOf, notAsked, strangers, account }) => ({
  valid,
  outcome,
  outcome_reason: reason,
  doubt,
  log_asked: isAsked,
  as_of: asOf,
  not_asked: notAsked,
  strangers,
  account,
});

/** @param {Claim} claim @returns {claim is Genuine} */
const isGenuine = (claim) => claim.signed !== undefined;

/** The receipt of a manifest, even of a public one, has only the manifest's digest. @param {Evidence} evidence */
function isKeptPrivate({ claims, isPrivate }) {
  const isPublished = claims.some((claim) => isGenuine(claim) && !claim.verdict.manifest);
  return !isPublished && Boolean(isPrivate || claims.some((claim) => claim.isPrivate));
}

/** If no receipt holds, one may belong to a private manifest that the reader left out. @param {Claim[]} claims */
const hasOnlyFlawed = (claims) => claims.length > 0 && !claims.some(isGenuine);

/**
 * Returns what an inquiry asks first. A private file's digest is not part of it.
 * @param {Evidence} evidence
 * @param {Extras} options
 * @returns {Want[]}
 */
export function wantsOf(evidence, { needsOnlyVerdict }) {
  const { sha256, claims, unread = [] } = evidence;
  const own = sha256 && !isKeptPrivate(evidence) && !hasOnlyFlawed(claims) ? sha256 : undefined;
  const ofReceipts = claims.filter(isGenuine).map(({ verdict, signed }) => ({
    subject: verdict.manifest?.sha256 ?? own,
    // The node's own receipt may prove an earlier time.
    receipt: hex(leafHash(signed.attestation)),
    tree: signed.checkpoint.size,
    held: needsOnlyVerdict ? signed.index : undefined,
  }));
  const others = [...(own ? [own] : []), ...unread].filter((one) => ofReceipts.every(({ subject }) => subject !== one));
  return [...others.map((subject) => ({ subject })), ...ofReceipts];
}

/** @param {Known} statement */
const isKeyUnproven = ({ claim }) => !claim.areKeysProven;

/** Whether a statement would be bad news, if a colleague had signed it. @param {api.Verdict} verdict */
const mayObject = (verdict) => verdict.finding || wordsIn(verdict).caption !== null;

class Inquiry {
  /** @param {Evidence} evidence @param {Options} options @param {Scope} [scope] */
  constructor(evidence, options, scope) {
    this.evidence = evidence;
    this.options = options;
    this.scope = scope;
    this.pins = new Pins(options, scope);
    this.signers = new Set(evidence.claims.filter(isGenuine).map(({ verdict }) => verdict.fingerprint));
    /** The signers of all statements that may count. */
    this.seen = new Set(this.signers);
    this.claims = [...evidence.claims];
    /** The first index of each statement. Anyone can log a copy later, under another name. @type {Map<string, number>} */
    this.firsts = new Map();
    for (const { signed } of this.claims.filter(isGenuine)) this.note(signed.id, signed.index);

    /** The originals of which the file is a size. @type {Set<string>} */
    this.originals = new Set();
    /** Their trusted photo statements that don't name the file, by id. @type {Map<string, Genuine>} */
    this.far = new Map();
    /** Entries that the rules count without their receipts. @type {Map<string, number>} */
    this.unfetched = new Map();
    /**
     * Those of them that a colleague may have signed. Strangers can log too much to keep the entries themselves.
     * @type {{ search: Search, index: number, key: Uint8Array, listing?: Genuine | "part", held?: Entry }[]}
     */
    this.deferred = [];
    this.colleagues = new Colleagues([]);
    /** @type {{ index: number, fingerprint: string | null }[]} */
    this.erased = [];
    /** @type {api.Doubt[]} */
    this.doubts = [];
    /** The times of the log's answers. @type {(string | null)[]} */
    this.times = [];
    this.batches = new Batches();
    /** The first search, whose checkpoint all later ones share. @type {Search | undefined} */
    this.head = undefined;
    /** The log's answer about the file's own digest. @type {List | undefined} */
    this.list = undefined;
    this.isAsked = false;
    this.isByPack = false;
    /** Whether the log was searched for statements about the file, or about the files of the folder. */
    this.isSearched = false;
    /** Whether a private manifest has prevented that search. */
    this.isSilenced = false;
  }

  /** @param {string} id @param {number} index */
  note(id, index) {
    this.firsts.set(id, Math.min(index, this.firsts.get(id) ?? index));
  }

  /** Whether the fate of a statement can change the outcome. @param {Attestation} attestation @param {number} index */
  matters({ attestor }, index) {
    const signer = fingerprintOf(attestor.key);
    return this.pins.isEmpty ? this.signers.has(signer) : this.pins.trusts(signer, index);
  }

  /**
   * Searches the log at one checkpoint. Proofs from several could add up to a verdict that was never true.
   * @param {Lookup} lookup
   * @param {string} sha256
   */
  async open(lookup, sha256) {
    const search = await lookup.open(sha256, this.head);
    this.head ??= search;
    return search;
  }

  /** @param {Lookup} lookup @param {Genuine} claim @param {boolean} isAtHand */
  consult(lookup, claim, isAtHand) {
    return consult(lookup, claim, isAtHand, {
      first: this.firsts.get(claim.signed.id) ?? claim.signed.index,
      federations: this.pins.ids,
      batches: this.batches,
      open: (sha256) => this.open(lookup, sha256),
    });
  }

  /** Without a log to compare them with, the receipts at hand are its history. */
  takeBatchesAtHand() {
    const { claims, loose } = this.evidence;
    for (const claim of [...claims.filter(isGenuine), ...(loose?.photos ?? []), ...(loose?.findings ?? [])]) {
      this.batches.note(claim);
    }
  }

  /** @param {Lookup} lookup */
  async ask(lookup) {
    const { sha256, claims } = this.evidence;
    const genuine = claims.filter(isGenuine);
    this.isAsked = true;
    this.isByPack = lookup.isPack;
    this.batches = lookup.knownBatches();
    await lookup.prefetch(wantsOf(this.evidence, this.options)).catch(reportOf);

    const isPrivate = !this.isByPack && isKeptPrivate(this.evidence);
    if (sha256 && !isPrivate && !hasOnlyFlawed(claims)) {
      this.list = await this.read(lookup, sha256);
      this.isSearched = true;
    }
    for (const [digest, claim] of new Map(genuine.map((claim) => [claim.verdict.manifest?.sha256, claim]))) {
      if (digest) await this.read(lookup, digest, claim);
    }
    for (const digest of this.evidence.unread ?? []) await this.read(lookup, digest, "part");

    // Without pins no finding decides anything, and only a pack has the answers at no cost.
    const parts = new Set(this.pins.isEmpty && !this.isByPack ? [] : genuine.flatMap((claim) => claim.parts ?? []));
    if (isPrivate) this.isSilenced = Boolean(sha256) || parts.size > 0;
    else await this.readParts(lookup, parts);

    await this.consultFrom(lookup, 0);
    const consulted = this.claims.length;
    this.findOriginals();
    await this.readParts(lookup, this.originals);
    await this.readParts(lookup, new Set(this.otherSizes().filter((size) => !this.originals.has(size))));
    if (!lookup.isForWriter) await this.readColleagues(lookup);
    await this.consultFrom(lookup, consulted);
  }

  /** Adds the findings and captions of the trusted signers' colleagues, and finds their erased entries. @param {Lookup} lookup */
  async readColleagues(lookup) {
    const { head, deferred } = this;
    const known = this.known();
    this.colleagues = new Colleagues(known);
    if (!head || this.colleagues.federations.size === 0) return;

    const fetched = known.filter(({ isTheirs, claim }) => !isTheirs && mayObject(claim.verdict));
    const keys = [
      ...fetched.map(({ claim }) => claim.signed.attestation.attestor.key),
      ...deferred.map(({ key }) => key),
    ];
    const gaps = this.erasedUnread().filter(({ index, fingerprint }) => !this.pins.trusts(fingerprint ?? "", index));
    try {
      for (const key of keys) if (!(await this.colleagues.identify(head, key))) this.doubts.push("key-unproven");
      for (const { search, index, listing, held } of deferred.filter((one) => this.isByColleague(one.key, one.index))) {
        await this.add(lookup, search, held ?? (await entryAt(search, index)), listing);
      }
      // One entry of each signer is enough to learn its key.
      for (const gap of new Map(gaps.map((one) => [one.fingerprint, one])).values()) {
        if (!(await this.colleagues.identify(head, await signerOf(gap, head.tiles)))) this.doubts.push("key-unproven");
      }
    } catch (error) {
      reportOf(error);
      this.doubts.push("incomplete");
    }
  }

  /** Returns the erased entries of which no receipt is at hand. */
  erasedUnread() {
    const atHand = new Set(this.evidence.claims.map(({ signed }) => signed?.index));
    return this.erased.filter(({ index }) => !atHand.has(index));
  }

  /** @param {Uint8Array} key @param {number} index */
  isByColleague(key, index) {
    return this.colleagues.has(fingerprintOf(key), index);
  }

  /** Asks what has become of the claims from a place on. @param {Lookup} lookup @param {number} from */
  async consultFrom(lookup, from) {
    for (const [at, claim] of this.claims.entries()) {
      if (at < from || !isGenuine(claim)) continue;
      const isAtHand = at < this.evidence.claims.length;
      this.claims[at] = await this.consult(lookup, withPins(claim, this.pins, this.options), isAtHand);
    }
  }

  /** Returns the photo statements that give the file its sizes, by default with those that only may. */
  links(withUndecided = true) {
    return linksOf(this.nearStatements(), this.farStatements(), withUndecided);
  }

  /** Returns the trusted keys' statements about the file, of any type. */
  nearStatements() {
    return this.known().filter(({ claim, index }) => this.pins.trusts(claim.verdict.fingerprint ?? "", index));
  }

  farStatements() {
    return Array.from(this.far.values(), (claim) => this.describe(claim));
  }

  findOriginals() {
    const originals = this.links().map(({ original }) => original);
    this.originals = new Set(originals.filter((digest) => digest !== this.evidence.sha256));
  }

  otherSizes() {
    const digests = sizesOf(this.links()).map(({ sha256 }) => sha256);
    return digests.filter((digest) => digest !== this.evidence.sha256);
  }

  /** Whether a new statement gives one of the file's originals other sizes. @param {Attestation} attestation */
  isFar(attestation) {
    const digests = this.originals.size > 0 ? digestsOfPhoto(attestation) : [];
    const isOfOriginal = this.originals.has(digests[0]) && !digests.includes(this.evidence.sha256 ?? "");
    return isOfOriginal && !this.firsts.has(withdrawalSubject(attestation));
  }

  /** @param {Lookup} lookup @param {Search} search @param {Entry} entry */
  async addFar(lookup, search, entry) {
    const first = Number(entry.index);
    this.note(withdrawalSubject(entry.attestation), first);
    await this.identify(search, entry.attestation.attestor.key);
    if (!this.matters(entry.attestation, first)) return;
    const logged = await checkLogged(lookup, search, entry, { ...this.options, name: null });
    const claim = await this.consult(lookup, logged, false);
    if (isGenuine(claim)) this.far.set(claim.signed.id, claim);
  }

  /** Looks for findings against the files of a folder or a photo. @param {Lookup} lookup @param {Set<string>} parts */
  async readParts(lookup, parts) {
    for await (const batch of inBatches(parts, bytesIn)) {
      if (this.head) await lookup.prefetch(batch.map((subject) => ({ subject }))).catch(reportOf);
      for (const part of batch) {
        this.isSearched = true;
        // A source that fails would do so for each of thousands of files. A pack shows all the bad news that it proves.
        const { complete, redacted } = await this.read(lookup, part, "part");
        if (!complete && redacted.length === 0 && !this.isByPack) return;
      }
    }
  }

  /** Asks for a signer's federation, if the pins depend on it. @param {Search} search @param {Uint8Array} key */
  async identify(search, key) {
    const signer = fingerprintOf(key);
    this.seen.add(signer);
    const standing = this.pins.asksAbout(signer) && (await provenStanding(search, key));
    if (standing) this.pins.learn(standing);
  }

  /**
   * Reads the list about a digest to its end. Statements that were proven before a failure still count.
   * @param {Lookup} lookup
   * @param {string} sha256
   * @param {Genuine | "part"} [listing] The claim of the manifest that has this digest; "part" for a file of the folder or photo.
   * @returns {Promise<List>}
   */
  async read(lookup, sha256, listing) {
    try {
      const search = await this.open(lookup, sha256);
      this.times.push(search.proven.as_of);
      const atHand = this.evidence.claims.filter(isGenuine).map(({ signed }) => signed);
      if (listing !== "part")
        for (const { attestation } of atHand) await this.identify(search, attestation.attestor.key);
      const entries = new Listing(lookup, search);
      const held = this.options.needsOnlyVerdict ? await onlyEntryAmong(this.evidence.claims, search) : null;
      for await (const batch of inBatches(held ? entries.of(held) : entries, ({ envelope }) => envelope.length)) {
        if (needsLookAhead(lookup, batch)) await lookAhead(lookup, search, batch, this.interest()).catch(reportOf);
        for (const entry of batch) await this.add(lookup, search, entry, listing);
      }
      // An answer from before a receipt would hide what was logged in between.
      for (const { checkpoint } of atHand) await checkHistory(search, checkpoint);

      const { redacted, isComplete } = entries;
      for (const gap of redacted.filter(({ decision }) => decision !== null)) {
        this.erased.push(gap);
        if (!this.pins.asksAbout(gap.fingerprint ?? "")) continue;
        await this.identify(search, await signerOf(gap, search.tiles));
      }
      if (!entries.isCompleteWith(atHand.map(({ index }) => index))) this.doubts.push("incomplete");
      return {
        sha256,
        checked: true,
        failed: null,
        proof: search.proof,
        ...search.proven,
        // A node that is behind another proves no absence.
        absent: search.proven.absent && (isComplete || null),
        complete: isComplete,
        redacted,
      };
    } catch (error) {
      const { failed, reason } = reportOf(error);
      this.doubts.push("incomplete");
      const cause = { failed, reason, refusal: refusalIn(error), outage: isOutage(error) };
      return { sha256, checked: false, ...cause, proof: null, ...UNPROVEN, complete: false, redacted: [] };
    }
  }

  interest() {
    const { options, scope, signers, claims } = this;
    return { pins: new Pins(options, scope), signers, limit: (options.limit ?? 0) - claims.length };
  }

  /** @param {Lookup} lookup @param {Search} search @param {Entry} entry @param {Genuine | "part"} [listing] */
  async add(lookup, search, entry, listing) {
    const { attestation } = entry;
    if (this.isFar(attestation)) return this.addFar(lookup, search, entry);

    const { predicateType, predicate } = attestation.statement;
    const { finding } = natureOf(predicateType, predicate);
    const endorsed = predicateType === MANIFEST_TYPE && !finding && listing !== "part" ? listing : undefined;
    // Attesting a manifest as an ordinary file doesn't endorse its contents, nor does a file vouch for its folder.
    if (listing && !endorsed && !finding) return;

    const id = withdrawalSubject(attestation);
    const index = Number(entry.index);
    this.note(id, index);
    const { key } = attestation.attestor;
    await this.identify(search, key);
    const isFirst = this.firsts.get(id) === index;
    const isNeeded = isFirst && (this.matters(attestation, index) || this.isByColleague(key, index));
    if (isNeeded || this.claims.length < (this.options.limit ?? 0)) {
      const options = listing === "part" ? { ...this.options, name: null } : this.options;
      const claim = await checkLogged(lookup, search, entry, options);
      const known = this.evidence.claims.find(({ signed }) => signed?.id === id && signed.index === index);
      if (!known || isEarlier(claim, known)) this.claims.push(endorsed ? withManifest(claim, endorsed) : claim);
      return;
    }
    this.unfetched.set(id, index);
    // An entry from the reader's receipt is kept, since the log may have erased it.
    const held = entry.receipt ? entry : undefined;
    if (isFirst && (endorsed || mayBeBadNews(attestation.statement)))
      this.deferred.push({ search, index, key, listing, held });
  }

  /** @param {Loose} loose */
  addLoose(loose) {
    this.claims = this.claims.map((claim) => (isGenuine(claim) ? applyLoose(claim, loose) : claim));
    this.findOriginals();
    for (const photo of loose.photos ?? []) {
      const { id, index, attestation } = photo.signed;
      if (this.isFar(attestation) && this.matters(attestation, index)) this.far.set(id, applyLoose(photo, loose));
    }

    const sizes = new Set(this.otherSizes());
    for (const finding of loose.findings ?? []) {
      const { subjects } = finding.signed.attestation.statement;
      if (subjects.some(({ sha256 }) => sizes.has(sha256 ?? ""))) this.claims.push(applyLoose(finding, loose));
    }

    for (const sha256 of [this.evidence.sha256, ...sizes]) {
      const { isWithheld, erased } = gapsInLoose(loose, sha256, this.list);
      if (isWithheld) this.doubts.push("incomplete");
      this.erased.push(...erased);
    }
  }

  /** Returns each statement once, by its earliest receipt, the oldest first. */
  known() {
    /** @type {Map<string, Genuine>} */
    const earliest = new Map();
    for (const claim of this.claims.filter(isGenuine)) {
      const known = earliest.get(claim.signed.id);
      if (!known || isEarlier(claim, known)) earliest.set(claim.signed.id, claim);
    }
    const known = Array.from(earliest.values(), (claim) => this.describe(claim));
    known.sort((one, other) => one.index - other.index);
    return typeof this.options.type === "string" ? withYanks(known, !this.pins.isEmpty) : known;
  }

  /** Returns the strangers' statements whose receipts were not fetched. @param {Known[]} known @returns {Statement[]} */
  unknown(known) {
    const ids = new Set(known.map(({ claim }) => claim.signed.id));
    const blank = { isTheirs: false, isJudged: false, isFinding: false, isPlain: false, isStolen: false };
    return [...this.unfetched]
      .filter(([id]) => !ids.has(id))
      .map(([, index]) => ({ ...blank, index, withdrawn: "no" }));
  }

  /** @param {Genuine} claim @returns {Known} */
  describe(claim) {
    const { verdict, signed } = claim;
    const index = this.firsts.get(signed.id) ?? signed.index;
    const type = verdict.manifest?.predicate_type ?? verdict.predicate_type;
    const isWanted = verdict.finding || (this.options.type ?? type) === type;
    const matters = this.matters(signed.attestation, index);
    const isByColleague = !matters && this.colleagues.has(verdict.fingerprint, index) && mayObject(verdict);
    const isJudged = isWanted && (matters || (isByColleague && verdict.finding));
    const pin = this.options.arePinsProven ? this.pins.keys.get(verdict.fingerprint ?? "") : undefined;
    const byWhom = claim.isWithdrawnBySuspect ? "by-suspect" : "yes";
    const { status } = claim.dating ?? this.batches.date(verdict.attestor_key, verdict.no_later_than, index);
    return {
      claim,
      index,
      author: pin?.standing?.federation?.id ?? authorOf(verdict),
      isJudged,
      isTheirs: isJudged && !this.pins.isEmpty,
      isByColleague,
      isOfOtherType: matters && !isWanted,
      isFinding: verdict.finding,
      isPlain: verdict.plain,
      isStolen: status !== "clean",
      isUndecided: status === "undecided",
      withdrawn: verdict.withdrawal?.status === "withdrawn" ? byWhom : "no",
    };
  }

  /**
   * Returns every statement that a rule may use or set aside because of what the log said about it. The doubts come from
   * this list and not from what the rules keep, so that no failed look-up can drop a statement unnoticed.
   */
  consulted() {
    // A plain statement of any type may have been yanked.
    const isRead = (/** @type {Known} */ one) => one.isJudged || (one.isPlain && one.isOfOtherType);
    const judged = this.known().filter((one) => isRead(one) || one.isByColleague);
    const ofOtherTypes = this.nearStatements().filter((one) => !isRead(one));
    return [...judged, ...photosAmong(ofOtherTypes), ...this.farStatements()];
  }

  /** Notes what is unproven about a statement whose fate counts. @param {Known} statement */
  noteDoubts({ claim }) {
    const { withdrawal, fingerprint: signer } = claim.verdict;
    if (withdrawal?.status === "unknown") this.doubts.push("incomplete");
    if (withdrawal?.status === "not-withdrawn") this.times.push(withdrawal.as_of);

    // Without a proof, a node could be hiding a theft or an admin's withdrawal.
    const isProven = this.isAsked ? claim.areKeysProven : this.pins.knowsTerm(signer ?? "");
    if (!this.pins.isEmpty && !isProven) this.doubts.push("key-unproven");
  }

  /** @returns {api.Question[]} */
  notAsked() {
    const hasAnswered = this.isAsked && this.times.length > 0;
    if (!hasAnswered) return [...QUESTIONS];
    return this.isSearched ? [] : ["findings"];
  }

  conclude() {
    const links = this.links(false);
    const known = withLooseFindings(this.known(), links, this.links(), this.evidence.sha256);
    const judged = known.filter(({ isJudged }) => isJudged);
    const statements = [...known, ...this.unknown(known)];
    const consulted = this.isAsked ? this.consulted() : judged;
    for (const statement of consulted) this.noteDoubts(statement);
    const signers = [...this.seen, ...this.erased.map(({ fingerprint }) => fingerprint)];
    if (signers.some((signer) => this.pins.isOpen(signer ?? "", this.isAsked))) this.doubts.push("key-unproven");
    // Only the log proves that two keys have different owners.
    if (this.pins.atLeast > 1 && !this.isAsked) this.doubts.push("key-unproven");
    // Anyone can leave a private manifest beside a file, and only its own signer vouches without a search.
    const privateStands = known.some((one) => one.isTheirs && stands(one) && one.claim.verdict.manifest?.private);
    if (this.isSilenced && !this.pins.isEmpty && !privateStands) this.doubts.push("incomplete");
    const now = Number(this.options.now ?? Date.now());
    if (!this.isByPack && this.times.some((time) => isStale(time, now))) this.doubts.push("stale");

    // Beside a receipt that holds, those of earlier content or of another log say nothing against the file.
    const atHand = this.claims.slice(0, this.evidence.claims.length);
    const holds = atHand.some(isGenuine);
    const flawed = atHand.filter((claim) => !isGenuine(claim) && !(holds && claim.isUnrelated));
    const refuting = flawed.find(({ verdict }) => verdict.checked);
    const lacksAnchor = !holds && flawed.some(({ verdict }) => verdict.failed === "policy");
    if (flawed.length > 0) this.doubts.push("no-evidence");

    const erased = this.erasedUnread()
      .filter(({ index, fingerprint: by }) => this.pins.trusts(by ?? "", index) || this.colleagues.has(by, index))
      .map(({ index }) => index);
    const wantsType = typeof this.options.type === "string";
    const deciding = decidingAmong(known, wantsType);
    const facts = { statements, isRefuted: Boolean(refuting), erased, doubts: this.doubts, wantsType };
    const vouchers = bestByAuthor(deciding.filter((one) => stands(one) && (wantsType || one.isPlain)));
    const authors = { found: vouchers.length, needed: this.pins.atLeast };
    const decision = decide({ ...facts, authors, pivotal: pivotalAmong(deciding) });
    const voucher = decision.outcome === "trusted" ? voucherAmong(deciding.filter(stands)) : undefined;
    const named = vouchers.filter(({ claim }) => !claim.verdict.renamed);
    const chosen = known.find((one) => one === decision.decisive);
    const leading = chosen?.isJudged ? lastWord(chosen, judged) : chosen;
    const decisive = refuting ?? (decision.doubt === "no-evidence" ? flawed[0] : leading?.claim);

    // Without pins an unproven key is no doubt, but another node may still prove that it was stolen.
    const lacksKeys = this.isAsked && !this.head?.records?.areAbsent && consulted.some(isKeyUnproven);

    const theirs = known.filter(({ isTheirs, isLoose }) => isTheirs || isLoose).map(({ claim }) => claim);
    const claims = [
      ...new Set([...(decisive ? [decisive] : []), ...theirs, ...this.claims.filter(isGenuine), ...flawed]),
    ];
    return {
      ...decision,
      /** The statement that vouches best for a trusted file. */
      voucher,
      /** A statement under another name, if too few authors vouch without it. One must not lend the name to the others. */
      renamed: named.length < this.pins.atLeast ? vouchers.find((one) => !named.includes(one)) : undefined,
      valid: voucher !== undefined && (voucher.isPlain || wantsType),
      decisive,
      /** The decisive claim, then theirs, then all others. */
      claims,
      atHand,
      /** Each statement whose receipt was checked, the oldest first. */
      statements: known,
      far: this.farStatements(),
      account: refuting || lacksAnchor ? null : accountOf(known, links, !this.notAsked().includes("findings")),
      /** The outcome that each genuine claim would give alone. @type {Map<Claim, api.Outcome>} */
      alone: new Map(
        claims.filter(isGenuine).map((one) => [one, decide({ statements: [this.describe(one)] }).outcome]),
      ),
      /** Whether the source left out or failed to prove something, even if that didn't decide the outcome. */
      hasGaps: lacksKeys || this.doubts.some((doubt) => doubt === "incomplete" || doubt === "key-unproven"),
      /** The number of statements whose date or withdrawal another node may prove. */
      undecided: consulted.filter(({ claim }) => claim.dating?.isOpen || claim.isWithdrawalOpen).length,
      list: this.list,
      isAsked: this.isAsked,
      asOf: this.times.includes(null) ? null : ([...this.times].sort()[0] ?? null),
      notAsked: this.notAsked(),
      strangers: statements.length - theirs.length,
    };
  }
}

/**
 * Returns a digest's entry from the reader's receipts, if the proof says that there is no other.
 * @param {Claim[]} claims
 * @param {Search} search
 * @returns {Promise<Entry | null>}
 */
async function onlyEntryAmong(claims, search) {
  const claim = claims.filter(isGenuine).find(({ signed }) => BigInt(signed.index) === onlyIndexIn(search));
  if (!claim) return null;
  const { receipt, signed } = claim;
  try {
    await checkHistory(search, signed.checkpoint);
  } catch (error) {
    // The log may have another entry at this index.
    return reportOf(error) && null;
  }
  const envelope = readReceipt(toBytes(receipt)).extra;
  return { index: BigInt(signed.index), envelope, attestation: signed.attestation, hashes: [], receipt };
}

/** Whether a receipt proves an earlier time than another. @param {Claim} one @param {Claim} other */
function isEarlier(one, other) {
  const [first, second] = [one, other].map(({ verdict }) => Date.parse(verdict.no_later_than ?? "") || Infinity);
  return first < second;
}
